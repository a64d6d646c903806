//! The newest sessions at decoys, each as its last event describes it.

use netguard_proto::v1::DecoySession;
use prost::Message as _;
use std::collections::{BTreeMap, HashMap};

/// The memory for sessions: about 35,000 with one login, or 4,000 of the largest.
const MAX_BYTES: usize = 32 << 20;
/// The memory of a session and of each of its texts, besides their content.
const SESSION_BYTES: usize = 700;
const TEXT_BYTES: usize = 48;

/// Times are microseconds since 1970.
#[derive(Debug, Default)]
pub(crate) struct PastSessions {
    /// By the number of the event, with its time and the decoy's name.
    sessions: BTreeMap<u64, (u64, String, DecoySession)>,
    /// The number for each decoy and id, so that no decoy replaces a session of another.
    numbers: HashMap<(String, String), u64>,
    bytes: usize,
    /// The time of the last event for which there was no more room.
    pub(crate) dropped_until: Option<u64>,
}

impl PastSessions {
    pub(super) fn add(&mut self, number: u64, at: u64, decoy: String, session: DecoySession) {
        let key = (decoy.clone(), session.id.clone());
        if let Some(&earlier) = self.numbers.get(&key) {
            // Events that passed through different coordinators can overtake each other.
            if session.open && self.sessions.get(&earlier).is_some_and(|(.., known)| !known.open) {
                return;
            }
            self.remove(earlier);
        }
        self.bytes += memory(&session);
        self.numbers.insert(key, number);
        self.sessions.insert(number, (at, decoy, session));
        while self.bytes > MAX_BYTES
            && let Some((&oldest, &(at, ..))) = self.sessions.first_key_value()
        {
            self.dropped_until = self.dropped_until.max(Some(at));
            self.remove(oldest);
        }
    }

    /// Removes the sessions whose events have lower numbers.
    pub(super) fn forget_before(&mut self, first: u64) {
        while let Some((&oldest, _)) = self.sessions.range(..first).next() {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, number: u64) {
        if let Some((_, decoy, session)) = self.sessions.remove(&number) {
            self.bytes -= memory(&session);
            self.numbers.remove(&(decoy, session.id));
        }
    }

    /// Iterates over the sessions with the names of their decoys.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &DecoySession)> {
        self.sessions.values().map(|(_, decoy, session)| (decoy.as_str(), session))
    }
}

fn memory(session: &DecoySession) -> usize {
    let texts =
        2 * (session.logins.len() + session.files.len()) + session.commands.len() + session.urls.len();
    SESSION_BYTES + session.encoded_len() + texts * TEXT_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_event_of_a_session_counts_and_only_for_its_own_decoy() {
        let mut past = PastSessions::default();
        let events = [("a", true, 1), ("a", false, 3), ("a", true, 2), ("b", true, 9)];
        for (number, (decoy, open, command_count)) in (1..).zip(events) {
            past.add(number, 0, decoy.into(), DecoySession { open, command_count, ..Default::default() });
        }
        let kept: Vec<_> = past.iter().map(|(decoy, session)| (decoy, session.command_count)).collect();
        assert_eq!((kept, past.dropped_until), (vec![("a", 3), ("b", 9)], None));
    }

    #[test]
    fn the_oldest_sessions_give_way() {
        let mut past = PastSessions::default();
        for number in 1..=10_000 {
            let session =
                DecoySession { id: number.to_string(), client: "x".repeat(4_000), ..Default::default() };
            past.add(number, number, "a".into(), session);
        }
        let kept = past.iter().count();
        assert!((6_000..8_000).contains(&kept), "{kept}");
        assert_eq!(past.dropped_until, Some(10_000 - kept as u64));
        past.forget_before(10_001);
        assert_eq!((past.bytes, past.numbers.len()), (0, 0));
    }
}
