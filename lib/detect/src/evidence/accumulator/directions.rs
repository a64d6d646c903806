//! Recognises a sensor that sees only one direction of the traffic: behind asymmetric routing, or at a mirror port.
//!
//! Every request then seems unanswered, and every answer unsolicited. Connections reveal it, because they continue
//! although one side sends nothing. An attacker can imitate such connections, but cannot hide the conversations of
//! others, and a single one of them shows that both directions are seen.

use super::*;
use crate::flow::UNANSWERED_BATCH;

/// Number of connections with one silent side that reveal a missing direction. A single one may belong to a client
/// that does not wait for the answer.
const MIN_ONE_SIDED: u32 = 3;
/// For how long a conversation shows that both directions are seen: the window in which scans and sweeps are
/// counted.
const RETENTION: Duration = Duration::from_secs(300);
/// One in this number of datagrams counts as unanswered or unsolicited while a direction is missing, since most are
/// ordinary. The threshold for unanswered flows is then 5,000 a second; FastNetMon, which counts ordinary flows as
/// well, bans a host from 3,500 on.
const COUNTED_FRACTION: u32 = 10;
/// Ports of services that send thousands of datagrams a second in one flow: QUIC, TURN, and IPsec behind NAT.
const STREAMING_PORTS: [u16; 3] = [443, 3_478, 4_500];

#[derive(Debug, Default)]
pub(super) struct SeenDirections {
    /// Number of connections with one silent side since the last conversation.
    one_sided: u32,
    last_conversation: Timestamp,
    /// Number of datagrams since the last one that counted.
    left_out: u32,
}

impl SeenDirections {
    /// Records what an event shows about the directions that are seen.
    #[inline]
    pub(super) fn record(&mut self, observation: &Observation) {
        let Observation { at, event, flow, .. } = observation;
        match event {
            FlowEvent::OneSided | FlowEvent::UnsolicitedRetracted => {
                self.one_sided = self.one_sided.saturating_add(1);
            }
            FlowEvent::SynAck | FlowEvent::Answered => self.on_conversation(*at),
            // The refusal of a datagram may be seen without the datagram.
            FlowEvent::Refused if flow.protocol == Protocol::TCP => self.on_conversation(*at),
            _ => {}
        }
    }

    fn on_conversation(&mut self, at: Timestamp) {
        self.one_sided = 0;
        self.last_conversation = self.last_conversation.max(at);
    }

    /// Whether one direction is missing.
    #[inline]
    pub(super) fn is_one_missing(&self, at: Timestamp) -> bool {
        self.one_sided >= MIN_ONE_SIDED && at.since(self.last_conversation) >= RETENTION
    }

    /// Whether a datagram or ping that seems unanswered may have an answer in the missing direction. Of a TCP
    /// connection the next segment shows it.
    pub(super) fn hides_answer(&self, observation: &Observation) -> bool {
        matches!(observation.flow.protocol, Protocol::UDP | Protocol::ICMP | Protocol::ICMPV6)
            && self.is_one_missing(observation.at)
    }

    /// Whether `number` answers that were reported together belong to a download or a call whose requests are in the
    /// missing direction. The first answers of each flow still count, so a flood from many servers is seen.
    pub(super) fn is_stream(&self, number: u32, from_port: u16, at: Timestamp) -> bool {
        number == UNANSWERED_BATCH && STREAMING_PORTS.contains(&from_port) && self.is_one_missing(at)
    }

    /// Whether a datagram counts that seems unanswered or unsolicited.
    #[inline]
    pub(super) fn counts_datagram(&mut self, at: Timestamp) -> bool {
        if !self.is_one_missing(at) {
            return true;
        }
        self.left_out = (self.left_out + 1) % COUNTED_FRACTION;
        self.left_out == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_direction_is_missing_until_both_sides_of_a_conversation_are_seen() {
        let mut directions = SeenDirections::default();
        let at = |second: u64| Timestamp::from_secs(1_700_000_000 + second);
        let flow = FiveTuple {
            source: IpAddr::from([198, 51, 100, 7]),
            destination: IpAddr::from([192, 0, 2, 1]),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: 443,
        };
        let record = |directions: &mut SeenDirections, event, second| {
            let at = at(second);
            directions.record(&Observation { at, since: at, flow, event, packets: 1, bytes: 40 });
        };
        let counted = |directions: &mut SeenDirections, second| {
            (0..100).filter(|_| directions.counts_datagram(at(second))).count()
        };
        (0..2).for_each(|_| record(&mut directions, FlowEvent::OneSided, 0));
        assert_eq!(counted(&mut directions, 0), 100, "clients that do not wait");
        record(&mut directions, FlowEvent::UnsolicitedRetracted, 1);
        assert_eq!(counted(&mut directions, 1), 10);
        record(&mut directions, FlowEvent::SynAck, 2);
        // Somebody imitates connections with one side.
        (0..1_000).for_each(|_| record(&mut directions, FlowEvent::OneSided, 3));
        assert_eq!((counted(&mut directions, 3), counted(&mut directions, 301)), (100, 100));
        assert_eq!(counted(&mut directions, 302), 10);
    }
}
