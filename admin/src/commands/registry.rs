//! `agents`: the cluster's registry of sensors and responders.

use crate::{
    Failure,
    args::RegistryCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_core::plural::counted;
use netguard_proto::{
    json::{PruneResult, WriteResult},
    v1::{AcceptNetworksRequest, PruneAgentsRequest},
};

/// Longest wait for pruning: a full registry takes a hundred commits.
const PRUNE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(60);

impl View for PruneResult {
    fn text(&self, now: u64) -> String {
        let summary = match (self.count, self.dry_run) {
            (0, _) => return "no agent has been gone for long enough to be removed".to_owned(),
            (count, true) => {
                format!(
                    "{} would be removed from the registry (dry run: nothing was changed)",
                    counted(count, "agent")
                )
            }
            (count, false) => format!("{} removed from the registry", counted(count, "agent")),
        };
        let rows = self.agents.iter().map(|gone| {
            let state = if gone.revoked { "revoked" } else { "gone" };
            [gone.role.clone(), gone.id.clone(), state.to_owned(), ago(gone.certificate_expired_at_us, now)]
        });
        format!("{summary}\n{}", table(["ROLE", "AGENT", "STATE", "CERTIFICATE EXPIRED"], rows))
    }
}

pub(super) async fn execute(
    command: RegistryCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        RegistryCommand::Prune { dry_run } => {
            let request = PruneAgentsRequest { dry_run };
            let answer = cluster
                .call_within(PRUNE_TIMEOUT, Retry::Safe, async |mut client| {
                    client.prune_agents(request).await
                })
                .await?;
            output.show(&PruneResult::new(dry_run, answer))
        }
        RegistryCommand::AcceptNetworks { id, networks } => {
            let request = AcceptNetworksRequest { id, networks };
            let written = cluster
                .call(Retry::Safe, async |mut client| client.accept_networks(request.clone()).await)
                .await?;
            output.show(&WriteResult::from(written))
        }
    }
}
