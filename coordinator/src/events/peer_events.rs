//! Copies the local events of the other coordinators to the history of this one, while they happen.

use super::hub::EventHub;
use crate::history::{Cursor, LogPosition};
use netguard_cluster::peer_client::{PeerClient, peer_client};
use netguard_core::{event::EventId, shard::NodeId};
use netguard_daemon::backoff::Backoff;
use netguard_proto::peer;
use std::collections::{BTreeMap, HashMap};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;

/// Receives the events of every live peer.
pub(super) async fn receive_from_peers(hub: EventHub) {
    let mut cluster = hub.shared.consensus.cluster();
    let mut is_copying = hub.shared.copying.is_active.subscribe();
    let mut connections: HashMap<NodeId, AbortOnDropHandle<()>> = HashMap::new();
    loop {
        let live = cluster.borrow_and_update().live.clone();
        let wanted = if *is_copying.borrow_and_update() { Vec::new() } else { live };
        connections.retain(|node, _| wanted.contains(node));
        for node in wanted {
            if node != hub.shared.node {
                let receive = || AbortOnDropHandle::new(tokio::spawn(receive_from(hub.clone(), node)));
                connections.entry(node).or_insert_with(receive);
            }
        }
        let is_running = tokio::select! {
            changed = is_copying.changed() => changed.is_ok(),
            changed = cluster.changed() => changed.is_ok(),
        };
        if !is_running {
            return;
        }
    }
}

async fn receive_from(hub: EventHub, node: NodeId) {
    let _connection = hub.shared.copying.connections.clone().read_owned().await;
    let mut backoff = Backoff::new();
    loop {
        if let Some(client) = peer_client(&hub.shared.consensus, node)
            && follow(&hub, node, client).await.is_ok()
        {
            backoff.reset();
        }
        backoff.wait().await;
    }
}

/// Copies the events of another coordinator after the last one that is here, until the connection ends.
async fn follow(hub: &EventHub, node: NodeId, mut client: PeerClient) -> Result<(), Status> {
    let after = hub.position_of(node).to_string();
    let mut parts = client.read_history(peer::ReadHistoryRequest { after, follow: true }).await?.into_inner();
    while let Ok(Some(part)) = parts.message().await {
        hub.shared.history.wait_for_room().await;
        for record in hub.accept(node, part) {
            match record.event.as_ref().and_then(|event| event.id()) {
                // A position in the log, or an event of a third coordinator, would hide those that are still to come.
                Some(EventId::Local { node: of, .. }) if of == node => hub.record_copied(record),
                None if record.log_index == 0 => hub.record_copied(record),
                _ => hub.shared.metrics.count_dropped("events", "peer_event_malformed", 1),
            }
        }
    }
    Ok(())
}

impl EventHub {
    /// Returns the position of a reader who has all replicated events, and of the local ones those of `node` that
    /// are here. It gets the other ones of that coordinator only.
    pub(super) fn position_of(&self, node: NodeId) -> Cursor {
        let read = self.position().local.get(&node).copied().unwrap_or_default();
        Cursor { log: LogPosition::END, local: BTreeMap::from([(node, read)]) }
    }
}
