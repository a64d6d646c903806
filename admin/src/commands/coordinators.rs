//! `cluster`: shows, adds, replaces and removes coordinators.

use super::status;
use crate::{
    Failure,
    args::ClusterCommand,
    cluster::{Client, Cluster, Retry},
    output::{Output, View, table},
};
use netguard_client::progress::Progress;
use netguard_proto::{
    json::{Coordinator, Coordinators, WriteResult},
    v1::{AddCoordinatorRequest, RemoveCoordinatorRequest, ReplaceCoordinatorRequest, UpgradeClusterRequest},
};
use std::time::Duration;

/// Longest wait until a new coordinator is a member: it may take 30 s to load all data.
const JOIN_TIMEOUT: Duration = Duration::from_secs(50);

/// Describes the version in use, and the one that could be enabled.
fn versions(coordinators: &Coordinators) -> String {
    let in_use = format!("protocol version {} is in use", coordinators.version);
    match coordinators.common_version {
        Some(common) if common > coordinators.version => format!(
            "{in_use}; all coordinators support version {common}, which is enabled after an hour, or at once with \
             `netguard coordinators upgrade`"
        ),
        _ => in_use,
    }
}

impl View for Coordinators {
    fn text(&self, _: u64) -> String {
        let knows_logs = self.coordinators.iter().any(|coordinator| coordinator.matched > 0);
        let hint =
            if knows_logs { "" } else { "\nonly the leader knows LOG: run this command there to see it" };
        format!("{}\n{}{hint}", coordinators_table(&self.coordinators), versions(self))
    }
}

fn coordinators_table(coordinators: &[Coordinator]) -> String {
    let rows = coordinators.iter().map(|coordinator| {
        [
            coordinator.id.to_string(),
            if coordinator.leader { "leader" } else { "" }.to_owned(),
            coordinator.membership.clone(),
            if coordinator.live { "yes" } else { "NO" }.to_owned(),
            if coordinator.matched == 0 { String::new() } else { coordinator.matched.to_string() },
            coordinator.peer_address.clone(),
            coordinator.agent_address.clone(),
            coordinator.newest_version.map(|version| version.to_string()).unwrap_or_default(),
            coordinator.host.clone(),
        ]
    });
    let header = [
        "COORDINATOR",
        "ROLE",
        "MEMBERSHIP",
        "LIVE",
        "LOG",
        "PEER ADDRESS",
        "AGENT ADDRESS",
        "SUPPORTS VERSION",
        "HOST",
    ];
    table(header, rows)
}

pub(super) async fn execute(
    command: ClusterCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let written = match command {
        ClusterCommand::Status | ClusterCommand::Upgrade { check: true } => {
            return output.show(&Coordinators::from(status::fetch(cluster).await?));
        }
        ClusterCommand::Upgrade { check: false } => {
            // Has no effect if the version is already enabled.
            cluster
                .call(Retry::Safe, async |mut client| client.upgrade_cluster(UpgradeClusterRequest {}).await)
                .await?
        }
        ClusterCommand::Add { id, peer_address, agent_address } => {
            // Has no effect if the coordinator is already a member.
            let request = AddCoordinatorRequest { id, peer_address, agent_address };
            let add = async |mut client: Client| client.add_coordinator(request.clone()).await;
            Progress::during(
                "waiting for the coordinator to catch up",
                cluster.call_within(JOIN_TIMEOUT, Retry::Safe, add),
            )
            .await?
        }
        ClusterCommand::Replace { dead_id, new_id, peer_address, agent_address, force } => {
            let (replaced, id) = (dead_id, new_id);
            let request = ReplaceCoordinatorRequest { replaced, id, peer_address, agent_address, force };
            let replace = async |mut client: Client| client.replace_coordinator(request.clone()).await;
            Progress::during(
                "waiting for the coordinator to catch up",
                cluster.call_within(JOIN_TIMEOUT, Retry::Safe, replace),
            )
            .await?
        }
        ClusterCommand::Remove { id } => {
            let request = RemoveCoordinatorRequest { id };
            cluster.call(Retry::Safe, async |mut client| client.remove_coordinator(request).await).await?
        }
    };
    output.show(&WriteResult::from(written))
}
