//! Flow summaries that have not been sent. Their memory is limited, and the coordinator limits their bandwidth.
//!
//! Invariants: evidence has priority; summaries that cannot be sent in time are merged to a longer window with less
//! detail, which takes no more memory.

use netguard_core::conversations::ConversationWindow;
use netguard_proto::v1;
use prost::Message as _;
use std::time::{Duration, Instant};

/// Length of the window over which a producer adds up flows.
pub const SUMMARY_WINDOW: Duration = Duration::from_secs(10);
/// Most conversations in one window, for a thread of the producer and for the uplink. As many fit into the limit on
/// bytes within the duration of a window.
pub const MAX_CONVERSATIONS: usize = 512;
/// Most encoded bytes a second, whatever the coordinator accepts: a two-thousandth of a slow uplink.
const MAX_BYTES_PER_SECOND: u32 = 4_096;
/// Unused budget expires after this time.
const MAX_CREDIT: Duration = Duration::from_secs(60);

/// The flow summaries that wait to be sent to a coordinator.
#[derive(Debug)]
pub(crate) struct SummaryOutbox {
    window: Option<ConversationWindow>,
    /// Number of bytes a second that the coordinator accepts. `None` until it has reported it.
    pub(crate) budget: Option<u32>,
    sent: Instant,
}

impl Default for SummaryOutbox {
    fn default() -> Self {
        Self { window: None, budget: None, sent: Instant::now() }
    }
}

impl SummaryOutbox {
    pub(crate) fn add(&mut self, window: ConversationWindow) {
        match &mut self.window {
            Some(waiting) => waiting.merge(window, MAX_CONVERSATIONS),
            None => self.window = Some(window),
        }
    }

    /// Returns the summaries to send now, within the budget since the last call.
    pub(crate) fn take(&mut self, now: Instant) -> Option<v1::FlowWindow> {
        let budget = self.budget?.min(MAX_BYTES_PER_SECOND);
        let mut window = self.window.take()?;
        let passed = now.saturating_duration_since(self.sent).min(MAX_CREDIT).max(SUMMARY_WINDOW);
        self.sent = now;
        let max_bytes = u128::from(budget) * passed.as_millis() / 1_000;
        let max_bytes = usize::try_from(max_bytes).unwrap_or(usize::MAX);
        loop {
            let wire = v1::FlowWindow::from(&window);
            let listed = window.conversations.len();
            if wire.encoded_len() <= max_bytes || listed == 0 {
                return Some(wire);
            }
            window.truncate((listed * max_bytes / wire.encoded_len().max(1)).min(listed - 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        conversations::{Conversation, ConversationTotals},
        net::Protocol,
        time::Timestamp,
    };

    fn window(from: u16, count: u16) -> ConversationWindow {
        let entries = (from..from + count).map(|n| {
            let conversation = Conversation {
                source: std::net::Ipv4Addr::from(0x0a01_0000 + u32::from(n)).into(),
                destination: [10, 0, 0, 1].into(),
                port: 443,
                protocol: Protocol::TCP,
                service: Some("ssl"),
            };
            let at = Timestamp::from_secs(1_700_000_000);
            let totals = ConversationTotals {
                flows: 1,
                packets_to_server: 9,
                bytes_to_server: 1_000 + u64::from(n),
                first: at,
                last: at,
                ..ConversationTotals::default()
            };
            (conversation, totals)
        });
        let (start, end) = (Timestamp::from_secs(1_700_000_000), Timestamp::from_secs(1_700_000_010));
        ConversationWindow {
            start,
            end,
            conversations: entries.collect(),
            other: ConversationTotals::default(),
        }
    }

    fn flows(wire: &v1::FlowWindow) -> u64 {
        wire.conversations.iter().chain(&wire.other).map(|conversation| conversation.flows).sum()
    }

    #[test]
    fn summaries_are_sent_only_within_the_budget() {
        let mut outbox = SummaryOutbox::default();
        outbox.add(window(0, 500));
        let later = outbox.sent + SUMMARY_WINDOW;
        assert_eq!(outbox.take(later), None);
        outbox.budget = Some(1_000);
        let wire = outbox.take(later).unwrap();
        assert!(wire.encoded_len() <= 10_000 && wire.conversations.len() > 50, "{}", wire.encoded_len());
        assert_eq!(flows(&wire), 500, "what is not listed is added up");
        assert_eq!(wire.conversations[0].bytes_to_server, 1_499, "the largest are listed");
        assert_eq!(outbox.take(later), None);
    }

    #[test]
    fn a_long_interruption_makes_one_longer_window_of_bounded_size() {
        let mut outbox = SummaryOutbox { budget: Some(u32::MAX), ..SummaryOutbox::default() };
        for n in 0..60 {
            outbox.add(window(n * 100, 500));
            assert!(outbox.window.as_ref().unwrap().conversations.len() <= MAX_CONVERSATIONS);
        }
        let wire = outbox.take(outbox.sent + Duration::from_secs(3_600)).unwrap();
        assert!(wire.encoded_len() <= 60 * 4_096, "{}", wire.encoded_len());
        assert_eq!(flows(&wire), 60 * 500);
    }
}
