//! Lists the peers that communicated with protected hosts lately, and that a block would cut off.

use crate::{
    evidence::flow_summaries::FlowQuery,
    service::{Service, flows::FlowList},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{decision::Verb, net::Prefix, shard::NodeId, time::Timestamp};
use netguard_ledger::Ledger;
use netguard_proto::convert::FlowEntry;
use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap},
    net::IpAddr,
    sync::Arc,
    time::Duration,
};

/// Conversations of this period are taken into account.
const PERIOD: Duration = Duration::from_secs(24 * 3_600);
/// Maximum number of conversations that are read in each direction, and that are listed.
const MAX_READ: usize = 1_000;
const MAX_LISTED: usize = 10;

/// The addresses within a source that communicated with protected hosts.
#[derive(Debug, Default)]
pub(crate) struct AffectedPeers {
    /// The largest conversations, each with the sensor that saw it.
    pub(crate) conversations: Vec<(Arc<str>, FlowEntry)>,
    /// Number of addresses that are not blocked yet.
    pub(crate) addresses: usize,
    /// Whether there can be more addresses, because not all conversations were read.
    pub(crate) has_more: bool,
    /// Time of the oldest flow that the coordinators have.
    pub(crate) since: Option<Timestamp>,
    /// Coordinators that did not answer.
    pub(crate) silent: Vec<NodeId>,
}

impl Service {
    /// Returns the addresses within `source` that communicated in the last day, in conversations opened by either side.
    pub(super) async fn peers_within(&self, source: Prefix) -> AffectedPeers {
        let query = FlowQuery { since: now().saturating_sub(PERIOD), top: MAX_READ, ..FlowQuery::default() };
        let opened = self.flows(FlowQuery { source: Some(source), ..query.clone() });
        let answered = self.flows(FlowQuery { destination: Some(source), ..query });
        let (opened, answered) = tokio::join!(opened, answered);
        affected(source, opened, answered, &self.ledger())
    }
}

/// Selects the conversations of addresses that are not blocked yet.
fn affected(source: Prefix, opened: FlowList, answered: FlowList, ledger: &Ledger) -> AffectedPeers {
    let mut peers = AffectedPeers {
        has_more: opened.flows.rest.flows + answered.flows.rest.flows > 0,
        since: opened.flows.oldest.into_iter().chain(answered.flows.oldest).min(),
        silent: opened.silent.into_iter().chain(answered.silent).collect(),
        ..AffectedPeers::default()
    };
    peers.silent.sort_unstable();
    peers.silent.dedup();
    // Both lists contain the conversations within the source.
    let answered = answered.flows.rows.into_iter().filter(|(_, entry)| !source.contains(entry.source));
    let answered = answered.map(|row| (row.1.destination, row));
    let rows = opened.flows.rows.into_iter().map(|row| (row.1.source, row)).chain(answered);
    let mut known: HashMap<IpAddr, bool> = HashMap::new();
    let mut rows: Vec<_> =
        rows.filter(|(peer, _)| !*known.entry(*peer).or_insert_with(|| is_blocked(ledger, *peer))).collect();
    peers.addresses = rows.iter().map(|(peer, _)| *peer).collect::<BTreeSet<_>>().len();
    rows.sort_by_key(|(_, (_, entry))| Reverse(entry.totals.bytes()));
    peers.conversations = rows.into_iter().take(MAX_LISTED).map(|(_, row)| row).collect();
    peers
}

fn is_blocked(ledger: &Ledger, address: IpAddr) -> bool {
    ledger.decisions_covering(address, Verb::Block).any(|decision| !decision.is_simulated())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{evidence::flow_summaries::FlowQueryResult, service::decisions::tests::ledger_with_blocks};
    use netguard_core::{conversations::ConversationTotals, net::Protocol};

    fn flows(rows: &[(&str, &str, u64)]) -> FlowList {
        let entry = |(source, destination, bytes): &(&str, &str, u64)| FlowEntry {
            source: source.parse().unwrap(),
            destination: destination.parse().unwrap(),
            port: 443,
            protocol: Protocol::TCP,
            service: String::new(),
            totals: ConversationTotals { flows: 1, bytes_to_server: *bytes, ..ConversationTotals::default() },
        };
        let rows = rows.iter().map(|row| (Arc::from("web-1"), entry(row))).collect();
        FlowList { flows: FlowQueryResult { rows, ..FlowQueryResult::default() }, silent: vec![2] }
    }

    #[test]
    fn only_peers_that_nothing_blocks_yet_are_affected() {
        // The ledger blocks 192.0.2.0, and throttles 192.0.2.1.
        let ledger = ledger_with_blocks(2);
        let opened = flows(&[
            ("192.0.2.0", "10.0.0.1", 900),
            ("192.0.2.1", "10.0.0.1", 5),
            ("192.0.2.9", "192.0.2.10", 7),
        ]);
        let answered = flows(&[("10.0.0.2", "192.0.2.1", 70), ("192.0.2.9", "192.0.2.10", 7)]);
        let found = affected("192.0.2.0/24".parse().unwrap(), opened, answered, &ledger);
        let sizes: Vec<u64> = found.conversations.iter().map(|(_, entry)| entry.totals.bytes()).collect();
        assert_eq!((sizes, found.addresses), (vec![70, 7, 5], 2));
        assert_eq!((found.has_more, found.silent), (false, vec![2]));
    }
}
