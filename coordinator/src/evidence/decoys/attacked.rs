//! Finds the TCP ports of the fleet to which the connections of most sources fail.

use super::DecoyHub;
use crate::enforcement::agents::query_peers;
use netguard_cluster::wall_clock::now;
use netguard_core::{conversations::ConnState, decision::Verb, feed::Listings, net::Protocol};
use netguard_proto::{
    convert::{FlowEntry, address, address_bytes},
    peer, v1,
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};
use tokio::task::spawn_blocking;

const PERIOD: Duration = Duration::from_secs(3600);

/// Most ports, and most sources of each that a coordinator names: together about 1 MiB.
const MAX_PORTS: usize = 64;
const MAX_SOURCES: usize = 1_000;

type SourcesByPort = BTreeMap<u32, BTreeSet<IpAddr>>;

impl DecoyHub {
    /// Returns what the sensors of this coordinator saw.
    pub(crate) async fn failed_ports(&self) -> peer::FailedPorts {
        let (summaries, own) = (self.summaries.clone(), self.own_networks());
        let ports = spawn_blocking(move || {
            let mut failed = SourcesByPort::new();
            summaries.for_each_since(now().saturating_sub(PERIOD), |entry| {
                if has_failed(entry) && own.contains(entry.destination) {
                    failed.entry(entry.port.into()).or_default().insert(entry.source);
                }
            });
            let ports =
                highest(failed, |(_, sources)| sources.len()).map(|(port, sources)| peer::FailedPort {
                    port,
                    sources: sources.into_iter().take(MAX_SOURCES).map(address_bytes).collect(),
                });
            ports.collect()
        });
        // This only fails if the whole process stops.
        peer::FailedPorts { ports: ports.await.unwrap_or_default() }
    }

    /// Returns the ports of the whole fleet. A source counts once, or twice with a decision or a listing.
    pub(super) async fn attacked_ports(&self) -> Vec<v1::AttackedPort> {
        let remote = query_peers(&self.consensus, |mut client| async move {
            client.get_failed_ports(peer::GetFailedPortsRequest {}).await
        });
        let (local, remote) = tokio::join!(self.failed_ports(), remote);
        let (ledger, feeds, now) = (self.consensus.ledger(), self.feeds.current(), now());
        let weight = move |source: IpAddr| {
            let has = |verb| ledger.decisions_covering(source, verb).next().is_some();
            1 + u32::from(
                has(Verb::Block) || has(Verb::Throttle) || Listings::address(&*feeds, source, now).is_some(),
            )
        };
        let ports = spawn_blocking(move || {
            let mut failed = SourcesByPort::new();
            for found in remote.into_iter().filter_map(|(_, it)| it).chain([local]).flat_map(|it| it.ports) {
                let sources = found.sources.iter().filter_map(|source| address("sources", source).ok());
                failed.entry(found.port).or_default().extend(sources);
            }
            let ports = failed.into_iter().map(|(port, sources)| v1::AttackedPort {
                port,
                sources: sources.into_iter().map(&weight).sum(),
            });
            highest(ports, |port| port.sources).collect()
        });
        ports.await.unwrap_or_default()
    }
}

fn has_failed(entry: &FlowEntry) -> bool {
    let is_failure = |(state, flows)| flows > 0 && matches!(state, ConnState::S0 | ConnState::Rej);
    entry.protocol == Protocol::TCP && entry.totals.states.iter().any(is_failure)
}

fn highest<T, K: Ord>(ports: impl IntoIterator<Item = T>, key: fn(&T) -> K) -> impl Iterator<Item = T> {
    let mut ports = Vec::from_iter(ports);
    ports.sort_by_key(|port| Reverse(key(port)));
    ports.into_iter().take(MAX_PORTS)
}
