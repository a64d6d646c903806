//! `outputs`: the systems to which the relay sends events.

use crate::{
    Failure,
    args::OutputCommand,
    cluster::{Client, Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_client::progress::Progress;
use netguard_proto::{
    json::{Outputs, RefusedEvents, WriteResult},
    v1::{ChangeOutputRequest, ListOutputsRequest, ListRefusedEventsRequest, WriteResponse},
};
use std::time::Duration;
use tonic::{Response, Status};

/// How long to wait for the relay, which waits for the target.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(50);

impl View for Outputs {
    fn text(&self, now: u64) -> String {
        let rows = self.outputs.iter().map(|output| {
            let state = match output.why.as_str() {
                "" => output.state.to_owned(),
                why => format!("{}: {why}", output.state),
            };
            [
                output.name.clone(),
                output.waiting.to_string(),
                ago(output.oldest_waiting_us, now),
                output.delivered.to_string(),
                output.refused.to_string(),
                state,
            ]
        });
        let table = table(["OUTPUT", "WAITING", "SINCE", "DELIVERED", "REFUSED", "STATE"], rows);
        match &self.relay {
            Some(_) => table,
            None if self.outputs.is_empty() => {
                format!("{table}\nno relay is sending: see `outputs` in /etc/netguard/netguard.yaml")
            }
            None => format!("{table}\nno relay is sending, so nothing is sent: start netguard-relay"),
        }
    }
}

impl View for RefusedEvents {
    fn text(&self, now: u64) -> String {
        let rows =
            self.events.iter().map(|event| [event.id.clone(), ago(event.at_us, now), event.reason.clone()]);
        table(["EVENT", "REFUSED", "REASON"], rows)
    }
}

pub(super) async fn execute(
    command: Option<OutputCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(OutputCommand::List) {
        OutputCommand::List => {
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_outputs(ListOutputsRequest {}).await)
                .await?;
            output.show(&Outputs::from(listed))
        }
        OutputCommand::Refused { name } => {
            let request = ListRefusedEventsRequest { output: name };
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_refused_events(request.clone()).await)
                .await?;
            output.show(&RefusedEvents::from(listed))
        }
        OutputCommand::Retry { name } => {
            let request = ChangeOutputRequest { name, ..ChangeOutputRequest::default() };
            change(cluster, output, async |mut client| client.retry_output(request.clone()).await).await
        }
        OutputCommand::Forget { name } => {
            let request = ChangeOutputRequest { name, forget: true, ..ChangeOutputRequest::default() };
            change(cluster, output, async |mut client| client.retry_output(request.clone()).await).await
        }
        OutputCommand::Test { name } => {
            let request = ChangeOutputRequest { name, ..ChangeOutputRequest::default() };
            change(cluster, output, async |mut client| client.test_output(request.clone()).await).await
        }
        OutputCommand::Replay { name, since } => {
            let request =
                ChangeOutputRequest { name, since_seconds: since, ..ChangeOutputRequest::default() };
            change(cluster, output, async |mut client| client.replay_output(request.clone()).await).await
        }
    }
}

/// Sends a request that the relay carries out, and shows its answer.
async fn change<F: Future<Output = Result<Response<WriteResponse>, Status>> + Send>(
    cluster: &mut Cluster,
    output: &mut Output<'_>,
    request: impl Fn(Client) -> F + Sync,
) -> Result<(), Failure> {
    // A repeated request is safe, since events that are sent twice have the same id.
    let written =
        Progress::during("waiting for the relay", cluster.call_within(ANSWER_TIMEOUT, Retry::Safe, request))
            .await?;
    output.show(&WriteResult::from(written))
}
