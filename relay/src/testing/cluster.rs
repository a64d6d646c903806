//! What the fake coordinator knows and answers in tests of relays: events, one lease and the state of outputs.

mod alerts;

use alerts::Book;
use netguard_client::testing::{self, Ca, coordinator::FakeCoordinator};
use netguard_proto::v1::{
    self, OutputActivity, OutputReport, OutputStart, RelayAnswer, RelayInstructions, RelayReport,
    RelayRequest, relay_request::Action,
};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::Path,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// Maximum number of events in a message.
const MAX_EVENTS: usize = 20;
const INSTALLATION: &str = crate::format::samples::INSTALLATIONS[0];

/// The state of an output in the cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct StoredOutput {
    /// The number of the next event.
    pub(crate) next: usize,
    pub(crate) delivered: u64,
    pub(crate) activity: OutputActivity,
    pub(crate) refused: BTreeMap<String, String>,
}

#[derive(Debug, Default)]
struct Stored {
    holder: Option<String>,
    outputs: BTreeMap<String, StoredOutput>,
    requests: Vec<RelayRequest>,
    answers: Vec<RelayAnswer>,
    /// The decisions in force, which are older than the events.
    decisions: Vec<v1::Event>,
    /// The id of the last report. The same report again changes nothing.
    last_report: Vec<u8>,
}

/// The cluster. Its events have the ids `1.1`, `2.1` and so on.
pub(crate) struct Cluster {
    pub(crate) address: SocketAddr,
    ca: Ca,
    service: Service,
}

#[derive(Debug, Clone)]
struct Service {
    events: Arc<watch::Sender<Vec<v1::Event>>>,
    stored: Arc<Mutex<Stored>>,
    /// The alerts.
    book: Arc<Book>,
}

impl Cluster {
    pub(crate) async fn start() -> Self {
        let ca = Ca::new();
        let service = Service {
            events: Arc::new(watch::Sender::new(Vec::new())),
            stored: Arc::default(),
            book: Arc::default(),
        };
        let coordinator = FakeCoordinator::start(Some(&ca));
        service.answer_relay_calls(&coordinator);
        service.answer_alert_calls(&coordinator);
        Self { address: coordinator.address, ca, service }
    }

    /// Stores the identity of an enrolled relay in a data directory.
    pub(crate) fn enrol(&self, id: &str, data_dir: &Path) {
        let mut parameters = testing::agent(id);
        parameters.subject_alt_names = vec![testing::uri(&format!("spiffe://test/relay/{id}"))];
        self.ca.identity(&parameters).store(&data_dir.join("identity")).unwrap();
    }

    /// Creates events.
    pub(crate) fn emit(&self, count: usize) {
        self.service.events.send_modify(|events| {
            for _ in 0..count {
                let id = format!("{}.1", events.len() + 1);
                let json = format!(
                    r#"{{"event_type":"quota","netguard":{{"n":{}}},"timestamp":"2026-01-01T12:00:00.000000+0000"}}"#,
                    events.len() + 1
                );
                events.push(v1::Event { id, json, ..v1::Event::default() });
            }
        });
    }

    /// Adds a decision in force, without an event in the history.
    pub(crate) fn add_decision(&self, event: &crate::event::RelayEvent) {
        let event =
            v1::Event { id: event.id().to_owned(), json: event.json().to_owned(), ..v1::Event::default() };
        self.service.stored().decisions.push(event);
    }

    pub(crate) fn holder(&self) -> Option<String> {
        self.service.stored().holder.clone()
    }

    /// Lets the lease end, as after 15 s without a renewal.
    pub(crate) fn end_lease(&self) {
        self.service.stored().holder = None;
    }

    pub(crate) fn output(&self, name: &str) -> StoredOutput {
        self.service.stored().outputs.get(name).cloned().unwrap_or_default()
    }

    /// Sends a request to the relay, and returns the number of the request.
    pub(crate) fn request(&self, action: Action, name: &str) -> u64 {
        let mut stored = self.service.stored();
        let id = (stored.requests.len() + stored.answers.len() + 1) as u64;
        let refused = stored.outputs.get(name).map(|output| output.refused.keys().cloned().collect());
        stored.requests.push(RelayRequest {
            id,
            action: action.into(),
            name: name.to_owned(),
            since_seconds: 3_600,
            refused: refused.unwrap_or_default(),
        });
        id
    }

    pub(crate) fn answer(&self, id: u64) -> Option<RelayAnswer> {
        self.service.stored().answers.iter().find(|answer| answer.id == id).cloned()
    }
}

impl Service {
    fn stored(&self) -> MutexGuard<'_, Stored> {
        self.stored.lock().unwrap()
    }

    fn record(&self, stored: &mut Stored, report: OutputReport) {
        let output = stored.outputs.entry(report.name).or_default();
        if let Some(seconds) = report.since_seconds {
            output.next = if seconds == 0 { self.events.borrow().len() } else { 0 };
        }
        if !report.position.is_empty() {
            output.next = report.position.parse().unwrap();
        }
        output.activity = report.activity.unwrap_or_default();
        output.delivered += report.delivered;
        output.refused.retain(|id, _| !report.accepted.contains(id));
        output.refused.extend(report.refused.into_iter().map(|event| (event.id, event.reason)));
    }

    fn answer_relay_calls(&self, coordinator: &FakeCoordinator) {
        coordinator.answer("ReadChannels", |()| Ok(()));
        coordinator.answer("StoreChannels", |()| Ok(()));
        coordinator.answer("ReadReport", |request| Ok(read_report(request)));
        let service = self.clone();
        coordinator.stream_to_caller("ReadEvents", move |_, request| Ok(service.read_events(request)));
        let service = self.clone();
        coordinator.answer_caller("Report", move |caller, report| Ok(service.report(caller, report)));
        let service = self.clone();
        coordinator.answer("FindEvents", move |request| Ok(service.find_events(request)));
        let service = self.clone();
        coordinator.answer("ReadDecisions", move |request| Ok(service.read_decisions(request)));
    }

    fn read_events(&self, request: v1::ReadEventsRequest) -> ReceiverStream<Result<v1::EventBatch, Status>> {
        let v1::ReadEventsRequest { after, since_seconds } = request;
        let mut events = self.events.subscribe();
        let mut next = match after.parse::<usize>() {
            Ok(next) => next,
            Err(_) if since_seconds <= 1 => events.borrow().len(),
            Err(_) => 0,
        };
        let (sender, batches) = mpsc::channel(2);
        tokio::spawn(async move {
            while events.wait_for(|events| events.len() > next).await.is_ok() {
                let batch: Vec<_> = events.borrow().iter().skip(next).take(MAX_EVENTS).cloned().collect();
                next += batch.len();
                if sender
                    .send(Ok(v1::EventBatch {
                        events: batch,
                        cursor: next.to_string(),
                        installation: INSTALLATION.to_owned(),
                    }))
                    .await
                    .is_err()
                {
                    return;
                }
            }
        });
        ReceiverStream::new(batches)
    }

    fn report(&self, caller: &str, report: RelayReport) -> RelayInstructions {
        let mut stored = self.stored();
        let holder = stored.holder.get_or_insert(caller.to_owned()).clone();
        if holder != caller {
            return RelayInstructions { holder, ..RelayInstructions::default() };
        }
        if stored.last_report != report.request_id {
            stored.last_report = report.request_id;
            for output in report.outputs {
                self.record(&mut stored, output);
            }
        }
        stored.requests.retain(|request| report.answers.iter().all(|answer| answer.id != request.id));
        stored.answers.extend(report.answers);
        if report.ends {
            stored.holder = None;
            return RelayInstructions::default();
        }
        let outputs = stored.outputs.iter().map(|(name, output)| OutputStart {
            name: name.clone(),
            position: output.next.to_string(),
            since_seconds: 0,
            refused: u32::try_from(output.refused.len()).unwrap(),
        });
        let (outputs, requests) = (outputs.collect(), stored.requests.clone());
        RelayInstructions {
            sends: true,
            holder,
            lease_ms: 15_000,
            outputs,
            requests,
            installation: INSTALLATION.to_owned(),
        }
    }

    fn find_events(&self, request: v1::FindEventsRequest) -> v1::FindEventsResponse {
        let ids = request.ids;
        let events = self.events.borrow().iter().filter(|event| ids.contains(&event.id)).cloned().collect();
        v1::FindEventsResponse { events, installation: INSTALLATION.to_owned() }
    }

    /// Returns one decision in each page.
    fn read_decisions(&self, request: v1::ReadDecisionsRequest) -> v1::ReadDecisionsResponse {
        let number: usize = request.after.parse().unwrap_or(0);
        let events: Vec<_> = self.stored().decisions.get(number).cloned().into_iter().collect();
        let next = if events.is_empty() { String::new() } else { (number + 1).to_string() };
        v1::ReadDecisionsResponse { events, next }
    }
}

fn read_report(request: v1::GetReportRequest) -> v1::Report {
    let v1::Period { since, until, .. } = request.period.unwrap();
    let total = Some(v1::Tally { decisions: 3, attackers: 2, ..v1::Tally::default() });
    v1::Report { since, until, total, ..v1::Report::default() }
}
