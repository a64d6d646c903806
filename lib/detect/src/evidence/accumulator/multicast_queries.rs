//! Remembers monitored hosts that send a query to a whole link (SSDP, WS-Discovery, mDNS, NetBIOS). The answers come
//! from hosts to which no packet was sent, and are solicited all the same.

use super::*;

/// Number of remembered hosts and ports, at some 60 bytes each. The one with the oldest query is evicted.
const MAX_QUERIES: usize = 1_024;
/// Programs that look for devices repeat their queries: Windows and routers do so every few minutes.
const RETENTION: Duration = Duration::from_secs(300);

/// Time of the last query of each host and port.
#[derive(Debug)]
pub(super) struct MulticastQueries(LaneTable<(u128, u16), Timestamp, 1>);

impl MulticastQueries {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    fn record(&mut self, from: (u128, u16), at: Timestamp) {
        if let Some(last) = self.0.renew(from, MAX_QUERIES, || at) {
            *last = at;
        }
    }

    fn is_recent(&self, by: (u128, u16), at: Timestamp) -> bool {
        let last = self.0.find(&by).and_then(|slot| self.0.get(slot));
        last.is_some_and(|last| at.since(*last) < RETENTION)
    }
}

impl Accumulator {
    /// Remembers a datagram if it is a query that a monitored host sends to a whole link.
    pub(super) fn record_multicast_query(&mut self, first: &FlowStart) {
        if self.monitored.roles(first.source).1 && self.monitored.is_group_address(first.destination) {
            self.multicast_queries.record((first.source, first.source_port), first.at);
        }
    }

    /// Whether an answer comes from a neighbour and follows such a query of a monitored host. Hosts outside of the
    /// link cannot receive the query.
    pub(super) fn answers_multicast_query(&self, from: IpAddr, to: (u128, u16), at: Timestamp) -> bool {
        self.multicast_queries.is_recent(to, at) && self.monitored.may_be_on_link(from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_are_remembered_for_a_while_and_bounded() {
        let mut questions = MulticastQueries::new(1);
        let at = Timestamp::from_secs(10_000);
        questions.record((7, 50_000), at);
        assert!(questions.is_recent((7, 50_000), at.saturating_add(Duration::from_secs(299))));
        assert!(!questions.is_recent((7, 50_000), at.saturating_add(RETENTION)));
        assert!(!questions.is_recent((7, 50_001), at));
        (0..20_000).for_each(|port| questions.record((8, port), at));
        assert_eq!(questions.0.len(), MAX_QUERIES);
    }
}
