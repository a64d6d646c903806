//! `RelayService`: the calls of relays. It only converts.

use crate::{
    caller::Caller,
    enforcement::agents::ComponentCondition,
    events::{EventStream, StreamStart, WatchedEvent},
    history::Cursor,
    service::{
        Service,
        relay::{Instructions, Report},
    },
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{Decision, DecisionId},
    escape::beginning,
    event::{DecisionEvent, Event, EventContext, EventRecord},
    identity::is_name,
    location::Location,
    time::Timestamp,
};
use netguard_ledger::{OutputActivity, OutputProgress, OutputState, RefusedEvent, RelayAction, RelayRequest};
use netguard_proto::{
    convert::{Condition, ConvertError, request_id},
    v1::{self, output_activity::State, relay_request::Action, relay_service_server},
};
use std::{pin::Pin, time::Duration};
use tokio::sync::mpsc;
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tonic::{Request, Response, Status};

/// Maximum number of events in a message, and of their bytes: a quarter of the largest message.
const MAX_EVENTS: usize = 256;
const MAX_BYTES: usize = 1 << 20;
/// Maximum length of a text from a target, in bytes. The ledger stores no longer ones, and they would not fit into the
/// log.
const MAX_TEXT: usize = 512;
/// Messages that may wait for the connection.
const MAX_QUEUED: usize = 2;

/// The service for relays, which is reached through the agents' listener.
#[derive(Debug, Clone)]
pub struct RelayApi {
    service: Service,
}

impl RelayApi {
    pub(crate) const fn new(service: Service) -> Self {
        Self { service }
    }
}

impl relay_service_server::RelayService for RelayApi {
    type ReadEventsStream = Pin<Box<dyn Stream<Item = Result<v1::EventBatch, Status>> + Send>>;

    async fn store_channels(
        &self,
        request: Request<v1::ChannelBackup>,
    ) -> Result<Response<v1::StoreChannelsResponse>, Status> {
        self.service.store_channels(request.into_inner())?;
        Ok(Response::new(v1::StoreChannelsResponse {}))
    }

    async fn read_channels(
        &self,
        request: Request<v1::ReadChannelsRequest>,
    ) -> Result<Response<v1::FleetChannels>, Status> {
        let mut answer = self.service.added_channels();
        if !request.get_ref().only_added {
            v1::FleetChannels { channels: answer.channels, first_rank: answer.first_rank, .. } =
                self.service.fleet_channels().await?;
        }
        Ok(Response::new(answer))
    }

    async fn read_events(
        &self,
        request: Request<v1::ReadEventsRequest>,
    ) -> Result<Response<Self::ReadEventsStream>, Status> {
        let v1::ReadEventsRequest { after, since_seconds } = request.into_inner();
        let start = if after.is_empty() {
            StreamStart::Since(before_now(since_seconds))
        } else {
            let position = after.parse::<Cursor>();
            StreamStart::After(position.map_err(|_| Status::invalid_argument("`after` is not a cursor"))?)
        };
        let mut reading = self.service.read_events(start)?;
        let (sender, batches) = mpsc::channel(MAX_QUEUED);
        let service = self.service.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = sender.closed() => {}
                () = send_batches(&service, &mut reading.events, &sender) => {}
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(batches))))
    }

    async fn report(
        &self,
        request: Request<v1::RelayReport>,
    ) -> Result<Response<v1::RelayInstructions>, Status> {
        let caller = Caller::of(&request)?;
        let report = read_report(request.into_inner())?;
        let instructions = v1::RelayInstructions::from(self.service.report(&caller, report).await?);
        Ok(Response::new(v1::RelayInstructions { installation: self.service.installation(), ..instructions }))
    }

    async fn find_events(
        &self,
        request: Request<v1::FindEventsRequest>,
    ) -> Result<Response<v1::FindEventsResponse>, Status> {
        let found = self.service.find_events(&request.get_ref().ids).await?;
        let events = found.iter().map(|event| event.to_wire(String::new())).collect();
        Ok(Response::new(v1::FindEventsResponse { events, installation: self.service.installation() }))
    }

    async fn read_report(
        &self,
        request: Request<v1::GetReportRequest>,
    ) -> Result<Response<v1::Report>, Status> {
        self.service.require_current_read().await?;
        Ok(Response::new(self.service.past_report(request.into_inner()).await?))
    }

    async fn read_decisions(
        &self,
        request: Request<v1::ReadDecisionsRequest>,
    ) -> Result<Response<v1::ReadDecisionsResponse>, Status> {
        let after = Some(request.into_inner().after).filter(|after| !after.is_empty());
        let after = after.map(|after| after.parse::<DecisionId>()).transpose();
        let after = after.map_err(|_| Status::invalid_argument("`after` is not the id of a decision"))?;
        let decisions = self.service.decisions_in_force(after).await?;
        Ok(Response::new(v1::ReadDecisionsResponse {
            events: decisions.iter().map(decision_event).collect(),
            next: decisions.last().map(|last| last.id.to_string()).unwrap_or_default(),
        }))
    }
}

/// Describes a decision in force as the event with which it could have begun.
fn decision_event(decision: &Decision) -> v1::Event {
    let event = Event::Decision(DecisionEvent {
        decision: decision.into(),
        extended: None,
        location: Location::default(),
    });
    let record = EventRecord::new(decision.created_at, EventContext::default(), event);
    v1::Event {
        cursor: String::new(),
        json: record.to_json(),
        severity: v1::Severity::from(record.severity()).into(),
        id: format!("decision.{}", decision.id),
    }
}

/// Sends events in messages of limited size, until there are no more or the client has gone.
async fn send_batches(
    service: &Service,
    events: &mut EventStream,
    sender: &mpsc::Sender<Result<v1::EventBatch, Status>>,
) {
    loop {
        let received = events.next_many(MAX_EVENTS).await;
        if received.is_empty() {
            return;
        }
        let mut rest = received.as_slice();
        while !rest.is_empty() {
            let (batch, later) = rest.split_at(fitting(rest));
            rest = later;
            if sender.send(Ok(to_batch(batch, service.installation()))).await.is_err() {
                return;
            }
        }
    }
}

/// Returns how many events fit into a message: at least one.
fn fitting(events: &[WatchedEvent]) -> usize {
    let mut bytes = 0;
    let fits = events.iter().take_while(|watched| {
        bytes += watched.event.json().len();
        bytes <= MAX_BYTES
    });
    fits.count().max(1)
}

fn to_batch(events: &[WatchedEvent], installation: String) -> v1::EventBatch {
    v1::EventBatch {
        installation,
        events: events.iter().map(|watched| watched.event.to_wire(String::new())).collect(),
        cursor: events.last().map(|last| last.cursor.to_string()).unwrap_or_default(),
    }
}

fn before_now(seconds: u64) -> Timestamp {
    now().saturating_sub(Duration::from_secs(seconds))
}

fn read_report(report: v1::RelayReport) -> Result<Report, ConvertError> {
    Ok(Report {
        request_id: request_id("request_id", &report.request_id)?,
        ends: report.ends,
        rank: report.rank(),
        added_version: report.added_version,
        idle_outputs: report.idle_outputs.into_iter().filter(|name| is_name(name)).collect(),
        conditions: report.conditions.into_iter().filter_map(read_condition).collect(),
        outputs: report.outputs.into_iter().map(read_output).collect(),
        answers: report
            .answers
            .into_iter()
            .map(|answer| (answer.id, beginning(&answer.text, MAX_TEXT).to_owned(), answer.has_failed))
            .collect(),
    })
}

/// Returns `None` unless the name is `stage.reason`, so that a relay cannot raise the alert of an attack.
fn read_condition(wire: v1::RelayCondition) -> Option<ComponentCondition> {
    let v1::RelayCondition { component, name, what } = wire;
    let shorten = |text: &str| beginning(&netguard_core::escape::one_line(text), MAX_TEXT).to_owned();
    (is_name(&name) && name.contains('.'))
        .then(|| (shorten(&component), Condition { name, what: shorten(&what) }))
}

fn read_output(report: v1::OutputReport) -> OutputProgress {
    let refused = report.refused.into_iter().map(|event| RefusedEvent {
        id: event.id,
        reason: beginning(&event.reason, MAX_TEXT).to_owned(),
        at: now(),
    });
    OutputProgress {
        name: report.name,
        position: Some(report.position).filter(|position| !position.is_empty()),
        since: report.since_seconds.map(before_now),
        activity: report.activity.and_then(read_activity),
        delivered: report.delivered,
        refused: refused.collect(),
        accepted: report.accepted,
    }
}

/// Returns `None` for a state that only newer versions know.
fn read_activity(activity: v1::OutputActivity) -> Option<OutputActivity> {
    let state = activity.state();
    let why = beginning(&activity.why, MAX_TEXT).to_owned();
    match state {
        State::Unspecified => None,
        State::Sending => Some(OutputActivity::Sending),
        State::Waiting => Some(OutputActivity::Waiting { why }),
        State::Paused => Some(OutputActivity::Paused { why }),
    }
}

impl From<Instructions> for v1::RelayInstructions {
    fn from(instructions: Instructions) -> Self {
        let Instructions { sends, holder, left, now, outputs, requests } = instructions;
        let refused = |name: &str| {
            let output = outputs.iter().find(|(known, _)| known == name).map(|(_, output)| output);
            output.into_iter().flat_map(|output| output.refused.keys().cloned()).collect()
        };
        Self {
            sends,
            holder,
            installation: String::new(),
            lease_ms: u64::try_from(left.as_millis()).unwrap_or(u64::MAX),
            requests: requests
                .iter()
                .map(|request| write_request(request, now, refused(&request.name)))
                .collect(),
            outputs: outputs.iter().map(|(name, output)| write_start(name, output, now)).collect(),
        }
    }
}

/// Returns for how many seconds a time is past, rounded up.
fn seconds_since(at: Timestamp, now: Timestamp) -> u64 {
    now.since(at).as_secs() + 1
}

fn write_start(name: &str, output: &OutputState, now: Timestamp) -> v1::OutputStart {
    v1::OutputStart {
        name: name.to_owned(),
        position: output.position.clone(),
        since_seconds: seconds_since(output.since, now),
        refused: u32::try_from(output.refused.size()).unwrap_or(u32::MAX),
    }
}

fn write_request(request: &RelayRequest, now: Timestamp, refused: Vec<String>) -> v1::RelayRequest {
    let (action, since) = match request.action {
        RelayAction::TestOutput => (Action::TestOutput, None),
        RelayAction::TestChannel => (Action::TestChannel, None),
        RelayAction::Retry => (Action::Retry, None),
        RelayAction::Replay { since } => (Action::Replay, Some(since)),
        RelayAction::Forget => (Action::Forget, None),
    };
    v1::RelayRequest {
        id: request.id,
        action: action.into(),
        name: request.name.clone(),
        since_seconds: since.map_or(0, |since| seconds_since(since, now)),
        refused: if matches!(action, Action::Retry | Action::Forget) { refused } else { Vec::new() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_of_a_target_do_not_keep_a_report_out_of_the_log() {
        let long = "é".repeat(100_000);
        let activity = v1::OutputActivity { state: State::Paused.into(), why: long.clone() };
        let refused = v1::RefusedEvent { id: "41.1".into(), reason: long.clone(), at: 0 };
        let output = v1::OutputReport {
            activity: Some(activity),
            refused: vec![refused],
            ..v1::OutputReport::default()
        };
        let answer = v1::RelayAnswer { id: 1, text: long, has_failed: true };
        let report = v1::RelayReport {
            request_id: vec![7; 16],
            outputs: vec![output],
            answers: vec![answer],
            ..v1::RelayReport::default()
        };
        let report = read_report(report).unwrap();
        let output = &report.outputs[0];
        for text in [output.activity.as_ref().unwrap().why(), &output.refused[0].reason, &report.answers[0].1]
        {
            assert_eq!(text, "é".repeat(MAX_TEXT / 2));
        }
    }
}
