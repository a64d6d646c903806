//! `consoles`: lists the web consoles, and revokes them.

use super::agents;
use crate::{
    Failure,
    args::AgentCommand,
    cluster::{Cluster, Retry},
    moment::time_left,
    output::{Output, View, table},
};
use netguard_proto::{json::Consoles, v1::ListAgentsRequest};

const ROLE: &str = "console";

impl View for Consoles {
    fn text(&self, now: u64) -> String {
        let rows = self.consoles.iter().map(|console| {
            let state = match (console.revoked, console.gone) {
                (true, _) => "revoked",
                (false, true) => "gone",
                (false, false) => "enrolled",
            };
            [console.id.clone(), state.to_owned(), time_left(console.certificate_expires_at_us, now)]
        });
        table(["CONSOLE", "STATE", "CERTIFICATE"], rows)
    }
}

pub(super) async fn execute(
    command: Option<AgentCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(AgentCommand::List) {
        AgentCommand::List => {
            let request = ListAgentsRequest { role: ROLE.to_owned(), hosts: None };
            let enrolled = cluster
                .call(Retry::Safe, async |mut client| client.list_agents(request.clone()).await)
                .await?;
            output.show(&Consoles::from(enrolled))
        }
        AgentCommand::Revoke { id, reason } => agents::revoke(ROLE, id, reason, cluster, output).await,
    }
}
