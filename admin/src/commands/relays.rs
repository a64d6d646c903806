//! `relays`: lists the relays, and revokes them.

use super::agents;
use crate::{
    Failure,
    args::AgentCommand,
    cluster::{Cluster, Retry},
    moment::time_left,
    output::{Output, View, table},
};
use netguard_proto::{
    json::Relays,
    v1::{ListAgentsRequest, ListOutputsRequest},
};

const ROLE: &str = "relay";

impl View for Relays {
    fn text(&self, now: u64) -> String {
        let rows = self.relays.iter().map(|relay| {
            let state = match relay {
                relay if relay.revoked => "revoked",
                relay if relay.sends => "sends",
                relay if relay.gone => "gone",
                _ => "does not send",
            };
            [relay.id.clone(), state.to_owned(), time_left(relay.certificate_expires_at_us, now)]
        });
        table(["RELAY", "STATE", "CERTIFICATE"], rows)
    }
}

pub(super) async fn execute(
    command: Option<AgentCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(AgentCommand::List) {
        AgentCommand::List => list(cluster, output).await,
        AgentCommand::Revoke { id, reason } => agents::revoke(ROLE, id, reason, cluster, output).await,
    }
}

async fn list(cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    let request = ListAgentsRequest { role: ROLE.to_owned(), hosts: None };
    let enrolled =
        cluster.call(Retry::Safe, async |mut client| client.list_agents(request.clone()).await).await?;
    let outputs = cluster
        .call(Retry::Safe, async |mut client| client.list_outputs(ListOutputsRequest {}).await)
        .await?;
    output.show(&Relays::new(enrolled, &outputs.relay))
}
