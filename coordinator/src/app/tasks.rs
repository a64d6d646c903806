//! The tasks that a coordinator runs besides its services.

use super::Components;
use crate::{
    audit_heads, backups::Backups, caller::Sessions, cluster_map, deleted_nodes, departures::Departures,
    feeds, never_block::NeverBlockPublisher,
};
use netguard_client::known_coordinators::KnownCoordinators;
use netguard_cluster::{
    admission, issued_admins, kubernetes, node::Node, raft::Consensus, rotation::Rotator, wall_clock::now,
};
use netguard_daemon::{
    drain::Drain,
    readiness::{Blocker, Readiness},
};

impl Components<'_> {
    /// Starts what keeps certificates, the audit trail, the feeds and the never-block list up to date.
    pub(super) fn start_tasks(&self) {
        let Self { config, consensus, node, ring, own, access, drain, .. } = *self;
        drain.spawn_until_drain(Rotator::new(consensus.clone(), ring.clone(), own.clone()).run());
        drain.spawn_until_drain(issued_admins::record(
            consensus.clone(),
            ring.clone(),
            config.data_dir.clone(),
        ));
        let [_, for_peers] = own.current.clone();
        if config.advertise.agents.is_some() && config.advertise.peers.is_some() {
            let announce =
                admission::announce(consensus.clone(), node.clone(), for_peers.clone(), &config.data_dir);
            drain.spawn_until_drain(announce);
        }
        let backups = self.backups();
        drain.spawn_until_drain(super::replaced::watch(
            consensus.clone(),
            backups.components.clone(),
            config.data_dir.clone(),
        ));
        drain.spawn_until_drain(backups.run());
        drain.spawn_until_drain(admission::request(
            consensus.clone(),
            node.clone(),
            for_peers,
            &config.data_dir,
        ));
        let members = KnownCoordinators::beside_identity(&config.data_dir);
        drain.spawn_until_drain(remember_members(consensus.clone(), members));
        let heads_every = config.audit.heads_every.0;
        drain.spawn_until_drain(audit_heads::sign_heads(consensus.clone(), ring.clone(), heads_every));
        if let Some(file) = config.audit.heads_file.clone() {
            drain.spawn_until_drain(audit_heads::write_heads(consensus.clone(), file));
        }
        let (sets, components) =
            (self.pipeline.feed_sets().clone(), self.pipeline.agents().components().clone());
        let (agents, locations) =
            (self.pipeline.agents().clone(), self.pipeline.events().locations().clone());
        drain.spawn_until_drain(crate::access::lead(consensus.clone(), agents, sets.clone(), locations));
        drain.spawn_until_drain(feeds::lead(consensus.clone(), sets, components, config.feeds.clone()));
        let never_block = NeverBlockPublisher::new(
            consensus.clone(),
            node.clone(),
            config.never_block.iter().map(|entry| entry.0).collect(),
            access.recent_callers.clone(),
            access.sessions.clone(),
        );
        drain.spawn(never_block.run(drain.token()));
        drain.spawn_until_drain(self.departures().follow());
        drain.spawn_until_drain(super::upgrade::raise_old_ledger(consensus.clone()));
    }

    pub(super) fn backups(&self) -> Backups {
        Backups::new(self.consensus, self.ring, self.pipeline, &self.config.into())
    }

    pub(super) fn departures(&self) -> Departures {
        Departures { consensus: self.consensus.clone(), agents: self.pipeline.agents().clone() }
    }

    /// Starts what a coordinator in a pod does instead of an operator, if this is one.
    pub(super) fn start_kubernetes_tasks(&self) {
        let Self { config, consensus, node, ring, drain, .. } = *self;
        let Some(kubernetes) = &config.kubernetes else { return };
        // Without a client, the service for enrolment has stopped the start already.
        let Ok(client) = kubernetes::client(kubernetes) else { return };
        let (map, agents) = (self.pipeline.cluster_map(), self.pipeline.agents());
        self.pipeline.judge.pod_events.get_or_init(|| netguard_kubernetes::PodEvents::new(client.clone()));
        drain.spawn_until_drain(netguard_kubernetes::watch(client, self.pipeline.cluster_map.clone(), now));
        drain.spawn_until_drain(cluster_map::report_faults(
            map.clone(),
            agents.components().clone(),
            node.node_id,
        ));
        drain.spawn_until_drain(cluster_map::report_left_out(
            self.pipeline.exposure.clone(),
            agents.components().clone(),
            node.node_id,
        ));
        drain.spawn_until_drain(deleted_nodes::follow(map, consensus.clone(), agents.clone()));
        drain.spawn_until_drain(kubernetes::keep_ca_published(kubernetes.clone(), ring.clone()));
        drain.spawn_until_drain(kubernetes::keep_owner_renewed(config.data_dir.clone(), node.clone()));
        drain.spawn_until_drain(kubernetes::become_member(
            consensus.clone(),
            node.clone(),
            kubernetes.clone(),
            kubernetes::owner_dir(&config.data_dir),
        ));
    }
}

/// Keeps the addresses of the members on the disk, where `netguard-admin` finds them while this coordinator is down.
async fn remember_members(consensus: Consensus, members: KnownCoordinators) {
    let mut cluster = consensus.cluster();
    loop {
        let addresses = cluster.borrow_and_update().agent_addresses();
        members.remember(&addresses);
        if cluster.changed().await.is_err() {
            return;
        }
    }
}

/// Reports the coordinator as ready while it follows a leader and is in contact with the majority; otherwise its
/// agents are sent to another coordinator. Logs once that a new node waits to be added.
pub(super) async fn track_cluster_contact(
    consensus: Consensus,
    node: Node,
    sessions: Sessions,
    readiness: Readiness,
    without_leader: Blocker,
) {
    let (mut cluster, mut isolated) = (consensus.cluster(), consensus.isolated());
    if !node.first && cluster.borrow().addresses.is_empty() {
        tracing::info!(
            "waiting to be added: unless `netguard join` has set it up, run `netguard coordinators add {} {} {}`",
            node.node_id,
            node.advertise_peers,
            node.advertise_agents
        );
    }
    let mut blocker = Some(without_leader);
    loop {
        let is_isolated = *isolated.borrow_and_update();
        let is_led = cluster.borrow_and_update().leader.is_some();
        sessions.set_isolated(is_isolated);
        if is_isolated && blocker.is_none() {
            tracing::warn!(
                "no contact with the majority of the coordinators: agents are sent to another one; check the network between the \
                 coordinators (port 7444)"
            );
            blocker = Some(readiness.block("leader"));
        } else if is_led && !is_isolated && blocker.take().is_some() {
            tracing::info!("this coordinator is in contact with the cluster");
        }
        // An error means that consensus has stopped, and the process stops with it.
        tokio::select! {
            Ok(()) = isolated.changed() => {}
            Ok(()) = cluster.changed() => {}
            else => return,
        }
    }
}

/// Ends all streams when the coordinator stops, so that agents connect to another one. Streams never end by themselves.
pub(super) async fn end_streams_on_stop(sessions: Sessions, readiness: Readiness, drain: Drain) {
    drain.started().await;
    // The coordinator does not become ready again: leak the guard.
    std::mem::forget(readiness.block("stopping"));
    sessions.end_all();
}
