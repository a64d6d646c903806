//! Shows the outputs of the relay, and passes requests about them to it.

use super::{
    Service,
    error::ServiceError,
    text::{escape_input, format_time},
    to_u32,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, events::Backlog};
use netguard_cluster::wall_clock::now;
use netguard_core::time::Timestamp;
use netguard_ledger::{
    COORDINATOR_OUTPUTS, Command, Outcome, OutputActivity, OutputState, RefusedEvent, Relay, RelayAction,
    RelayAnswer, RelayCommand,
};
use netguard_proto::{
    convert::wire_time,
    v1::{self, output_activity::State},
};
use std::time::Duration;
use tokio::time::timeout;

/// Time limit for the relay's answer. The relay requests new tasks every second, and a target has 30 s to answer
/// it.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(40);
/// Time for which an output is listed that the running relay does not have.
const LISTED_FOR: Duration = Duration::from_secs(7 * 86_400);

impl Service {
    pub(crate) async fn list_outputs(
        &self,
        _: &Caller,
        _: v1::ListOutputsRequest,
    ) -> Result<v1::ListOutputsResponse, ServiceError> {
        let (ledger, now) = (self.ledger(), now());
        let mut outputs = Vec::new();
        for (name, state) in listed(ledger.relay(), now) {
            let backlog = self.backlog_of(&state).await;
            outputs.push(v1::Output {
                name,
                activity: Some(write_activity(&state.activity)),
                delivered: state.delivered,
                waiting: backlog.events,
                oldest_waiting: wire_time(backlog.oldest),
                refused: to_u32(state.refused.size()),
                reported_at: state.reported_at.as_micros(),
            });
        }
        let relay = ledger.relay().lease(now).map(|lease| lease.holder.clone()).unwrap_or_default();
        Ok(v1::ListOutputsResponse { outputs, relay })
    }

    async fn backlog_of(&self, output: &OutputState) -> Backlog {
        let events = self.shared.pipeline.events();
        let unfinished = events.unfinished(output).await;
        events.backlog(&unfinished).await
    }

    /// Returns the events that the target of an output refused, oldest first.
    pub(crate) async fn list_refused_events(
        &self,
        _: &Caller,
        request: v1::ListRefusedEventsRequest,
    ) -> Result<v1::ListRefusedEventsResponse, ServiceError> {
        let output = &request.output;
        let ledger = self.ledger();
        let known = ledger.relay().output(output).ok_or_else(|| unknown_output(output))?;
        let mut refused: Vec<_> = known.refused.values().cloned().collect();
        refused.sort_by_key(|event| event.at);
        Ok(v1::ListRefusedEventsResponse { events: refused.into_iter().map(write_refused).collect() })
    }

    pub(crate) async fn test_output(
        &self,
        by: ChangeContext,
        request: v1::ChangeOutputRequest,
    ) -> Result<Written, ServiceError> {
        self.request_of_output(by, request.name, RelayAction::TestOutput).await
    }

    pub(crate) async fn retry_output(
        &self,
        by: ChangeContext,
        request: v1::ChangeOutputRequest,
    ) -> Result<Written, ServiceError> {
        let action = if request.forget { RelayAction::Forget } else { RelayAction::Retry };
        self.request_of_output(by, request.name, action).await
    }

    pub(crate) async fn replay_output(
        &self,
        by: ChangeContext,
        request: v1::ChangeOutputRequest,
    ) -> Result<Written, ServiceError> {
        let since = now().saturating_sub(Duration::from_secs(request.since_seconds));
        self.request_of_output(by, request.name, RelayAction::Replay { since }).await
    }

    /// Makes the relay carry out a request about an output, and returns its answer.
    ///
    /// Errors: there is no such output, or a replay would skip events; see also [`Self::request_of_relay`].
    async fn request_of_output(
        &self,
        by: ChangeContext,
        name: String,
        action: RelayAction,
    ) -> Result<Written, ServiceError> {
        let output = self.ledger().relay().output(&name).cloned();
        let Some(output) = output.filter(|_| !name.starts_with(COORDINATOR_OUTPUTS)) else {
            return Err(unknown_output(&name));
        };
        if let RelayAction::Replay { since } = action {
            self.check_replay(&name, &output, since).await?;
        }
        self.request_of_relay(by, name, action).await
    }

    /// Errors: older events than the requested ones still wait for the output. They would never be sent, and the
    /// requested ones follow after them anyway.
    async fn check_replay(
        &self,
        name: &str,
        output: &OutputState,
        since: Timestamp,
    ) -> Result<(), ServiceError> {
        match self.backlog_of(output).await.oldest {
            Some(oldest) if oldest < since => Err(ServiceError::precondition(format!(
                "the output {name} has not sent the events since {} yet: it sends them and all later ones",
                format_time(oldest)
            ))),
            _ => Ok(()),
        }
    }

    /// Makes the relay that sends carry out a request, and returns its answer.
    ///
    /// Errors: there is no relay, or the request failed.
    pub(super) async fn request_of_relay(
        &self,
        by: ChangeContext,
        name: String,
        action: RelayAction,
    ) -> Result<Written, ServiceError> {
        if self.ledger().relay().lease(now()).is_none() {
            let remedy = match self.shared.pipeline.agents().components().settings_file() {
                _ if self.ledger().added_channel(&name).is_some() => crate::conditions::START_RELAY.to_owned(),
                Some(file) => format!("restart netguard, which reads `alerts` and `outputs` in {file} at its start"),
                None => "start `netguard-relay` on a host that has its configuration, or restart it after a change".to_owned(),
            };
            return Err(ServiceError::precondition(format!("no relay is sending: {remedy}")));
        }
        let command = Command::Relay(RelayCommand::Request { action, name });
        let (applied, outcome) = self.writer(action.name(), by).commit(command).await?;
        let Outcome::Created(id) = outcome else {
            return Err(ServiceError::internal("the ledger did not store the request"));
        };
        match self.answer_of_relay(id).await {
            Some(RelayAnswer { text, has_failed: false, .. }) => {
                Ok(Written::without_decisions(applied.revision, applied.log_index, text))
            }
            Some(RelayAnswer { text, .. }) => Err(ServiceError::precondition(text)),
            None => Err(ServiceError::precondition(format!(
                "the relay has not answered for {} s: check its log",
                ANSWER_TIMEOUT.as_secs()
            ))),
        }
    }

    /// Waits for the relay's answer to a request.
    async fn answer_of_relay(&self, id: u64) -> Option<RelayAnswer> {
        let consensus = &self.shared.consensus;
        let mut applied = consensus.applied();
        let answered = async {
            loop {
                applied.mark_unchanged();
                let answer =
                    consensus.ledger().relay().request(id).and_then(|request| request.answer.clone());
                if answer.is_some() || applied.changed().await.is_err() {
                    return answer;
                }
            }
        };
        timeout(ANSWER_TIMEOUT, answered).await.ok().flatten()
    }
}

/// Returns the outputs of relays. One that the running relay does not have stays in the list for some time: perhaps its
/// settings differ from those of another relay.
fn listed(relay: &Relay, now: Timestamp) -> Vec<(String, OutputState)> {
    let outputs = relay.outputs().filter(|(name, _)| !name.starts_with(COORDINATOR_OUTPUTS));
    let outputs = outputs.filter_map(|(name, output)| {
        let why = match relay.lease(now) {
            Some(_) if relay.may_serve(name, output, now) => return Some((name.to_owned(), output.clone())),
            Some(lease) => format!(
                "{} has no such output: it was removed, or its settings are not the same",
                lease.holder
            ),
            None => "no running relay has this output: it was removed, or its relay has stopped".to_owned(),
        };
        let output = OutputState { activity: OutputActivity::Waiting { why }, ..output.clone() };
        let is_listed = relay.may_serve(name, &output, now) || now.since(output.reported_at) < LISTED_FOR;
        is_listed.then(|| (name.to_owned(), output))
    });
    outputs.collect()
}

fn unknown_output(name: &str) -> ServiceError {
    ServiceError::not_found(format!(
        "no relay has an output `{}`: `netguard outputs` lists them",
        escape_input(name)
    ))
}

/// Converts what an output does.
fn write_activity(activity: &OutputActivity) -> v1::OutputActivity {
    let state = match activity {
        OutputActivity::Sending => State::Sending,
        OutputActivity::Waiting { .. } => State::Waiting,
        OutputActivity::Paused { .. } => State::Paused,
    };
    v1::OutputActivity { state: state.into(), why: activity.why().to_owned() }
}

/// Converts an event that a target refused.
fn write_refused(event: RefusedEvent) -> v1::RefusedEvent {
    v1::RefusedEvent { id: event.id, reason: event.reason, at: event.at.as_micros() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::trace::TraceParent;
    use netguard_ledger::{Actor, Ledger, OutputProgress, Request, RequestId};

    #[test]
    fn an_output_that_the_running_relay_does_not_have_is_listed_with_the_reason_for_some_days() {
        let mut ledger = Ledger::new();
        let mut apply = |index: u64, seconds: u64, command: RelayCommand| {
            let (id, at) = (RequestId(index.into()), Timestamp::from_secs(seconds));
            let (actor, trace, command) = (Actor::Leader(1), TraceParent::default(), Command::Relay(command));
            ledger.apply(index, &Request { id, at, actor, trace, command }).0.outcome.unwrap();
            let shown = listed(ledger.relay(), at).into_iter();
            shown.map(|(name, output)| format!("{name}: {}", output.activity.why())).collect::<Vec<_>>()
        };
        let search = OutputProgress { name: "search".to_owned(), ..OutputProgress::default() };
        let lease = || RelayCommand::Lease { holder: "relay-2".to_owned() };
        let progress = RelayCommand::Progress { holder: None, outputs: vec![search] };
        assert!(apply(1, 1_000, progress)[0].starts_with("search: no running relay has this output"));
        assert!(apply(2, 100_000, lease())[0].starts_with("search: relay-2 has no such output"));
        assert!(apply(3, 1_000_000, lease()).is_empty());
    }
}
