//! Fetches the events that this coordinator had sent to others, but not stored, when it was killed.
//!
//! Invariant: the events of a coordinator are recorded in their order. So new ones are held until the old ones are here.

use super::hub::EventHub;
use netguard_cluster::peer_client::peer_client;
use netguard_core::{event::EventId, shard::NodeId};
use netguard_proto::peer;
use std::time::Duration;
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};
use tonic::Status;

/// The longest delay of new events. Coordinators that start together reach each other within it.
const PATIENCE: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Fetches the events, and then records the held ones.
pub(super) async fn recover(hub: EventHub) {
    if hub.is_holding() && timeout(PATIENCE, fetch_from_all(&hub)).await.is_err() {
        tracing::debug!("not all coordinators were reached for the last events before the start");
    }
    hub.release_held();
}

/// Fetches from all other members at once, since each may have received further events.
async fn fetch_from_all(hub: &EventHub) {
    let mut cluster = hub.shared.consensus.cluster();
    let members = cluster.wait_for(|view| !view.addresses.is_empty()).await;
    let members: Vec<NodeId> =
        members.map(|view| view.addresses.keys().copied().collect()).unwrap_or_default();
    let mut fetching = JoinSet::new();
    for node in members.into_iter().filter(|node| *node != hub.shared.node) {
        let hub = hub.clone();
        fetching.spawn(async move {
            while fetch(&hub, node).await.is_err() {
                sleep(RETRY_INTERVAL).await;
            }
        });
    }
    fetching.join_all().await;
}

async fn fetch(hub: &EventHub, from: NodeId) -> Result<(), Status> {
    let Some(mut client) = peer_client(&hub.shared.consensus, from) else { return Ok(()) };
    let after = hub.position_of(hub.shared.node).to_string();
    let mut parts =
        client.read_history(peer::ReadHistoryRequest { after, follow: false }).await?.into_inner();
    while let Some(part) = parts.message().await? {
        for record in hub.accept(from, part) {
            // An event of this or a later start would hide those that are still to come.
            if let Some(EventId::Local { node, epoch, .. }) =
                record.event.as_ref().and_then(|event| event.id())
                && node == hub.shared.node
                && epoch < hub.shared.epoch
            {
                hub.record_copied(record);
            }
        }
    }
    Ok(())
}
