//! `AlertService` on a real ledger, whose clock a test can advance.

use super::{Cluster, Service};
use netguard_client::testing::coordinator::FakeCoordinator;
use netguard_core::{
    alert::{AlertChange, AlertNews, Basis, Concern, MessageResult, Route, Sighting},
    event::Severity,
    request_id::RequestId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Actor, AlertCommand, BegunMessage, Command, Ledger, Outcome, RelayCommand, Request};
use netguard_proto::{
    convert::{message_severity, write_alert_sent, write_sent_message},
    v1,
};
use std::{
    sync::{Mutex, MutexGuard},
    time::Duration,
};
use tokio::{sync::mpsc, time::sleep};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// Interval at which a relay receives the state.
const INTERVAL: Duration = Duration::from_millis(20);

/// The ledger of a cluster.
#[derive(Debug, Default)]
pub(super) struct Book(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    ledger: Ledger,
    log_index: u64,
    /// Number of messages that relays have recorded.
    begun: usize,
    /// The time by which the cluster's clock is ahead.
    ahead: Duration,
}

impl State {
    fn now(&self) -> Timestamp {
        crate::alert::now().saturating_add(self.ahead)
    }

    fn apply(&mut self, command: Command) -> Outcome {
        self.log_index += 1;
        let request = Request {
            id: RequestId(self.log_index.into()),
            at: self.now(),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command,
        };
        self.ledger.apply(self.log_index, &request).0.outcome.unwrap()
    }

    /// Applies a command of the relay with the lease.
    fn apply_for(&mut self, holder: &str, command: AlertCommand) -> bool {
        self.apply(Command::Relay(RelayCommand::Lease { holder: holder.to_owned() }));
        self.apply(Command::Alert(command)) == Outcome::Done
    }

    fn update(&self, sends: bool) -> v1::AlertUpdate {
        let sent = self.ledger.sent_messages();
        let messages = sent.messages().map(|(channel, kind, last)| write_sent_message(channel, kind, last));
        let about = sent.alerts().map(|(alert, channel, sent)| write_alert_sent(alert, channel, sent));
        v1::AlertUpdate {
            is_first: true,
            alerts: self.ledger.alerts().iter().map(Into::into).collect(),
            messages: messages.collect(),
            sent: about.collect(),
            now: self.now().as_micros(),
            sends,
            cluster: "prod".to_owned(),
            is_current: true,
            ..v1::AlertUpdate::default()
        }
    }
}

impl Book {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

impl Cluster {
    /// Records a problem of a host, or its end.
    pub(crate) fn record(&self, kind: &str, host: &str, is_over: bool) {
        let mut state = self.service.book.lock();
        let now = state.now();
        let sighting = Sighting {
            severity: Severity::Warning,
            summary: format!("{kind} on {host}"),
            sources: 0,
            new_sources: 0,
            named_sources: Vec::new(),
            first_at: now,
            last_at: now,
            basis: Basis::Condition,
            ends_at: None,
            is_silenced: false,
        };
        let news = if is_over { AlertNews::Over } else { AlertNews::Seen(sighting) };
        let change = AlertChange { kind: kind.to_owned(), concern: Concern::Host(host.to_owned()), news };
        let position = state.ledger.alerts_read_to().to_owned();
        state.apply(Command::Alert(AlertCommand::Record {
            read_from: position.clone(),
            read_to: position,
            changes: vec![change],
        }));
    }

    /// Advances the cluster's clock.
    pub(crate) fn advance(&self, time: Duration) {
        self.service.book.lock().ahead += time;
    }

    /// Returns how many messages relays have recorded. The ledger records others itself.
    pub(crate) fn begun_messages(&self) -> usize {
        self.service.book.lock().begun
    }

    pub(crate) fn ledger(&self) -> Ledger {
        self.service.book.lock().ledger.clone()
    }
}

impl Service {
    pub(super) fn answer_alert_calls(&self, coordinator: &FakeCoordinator) {
        let service = self.clone();
        coordinator
            .stream_to_caller("WatchAlerts", move |caller, request| service.watch_alerts(caller, request));
        let service = self.clone();
        coordinator
            .answer_caller("BeginMessage", move |caller, request| service.begin_message(caller, request));
        let service = self.clone();
        coordinator.answer_caller("FinishMessage", move |caller, request| {
            service.finish_message(caller, request);
            Ok(())
        });
    }

    fn watch_alerts(
        &self,
        caller: &str,
        request: v1::WatchAlertsRequest,
    ) -> Result<ReceiverStream<Result<v1::AlertUpdate, Status>>, Status> {
        let (caller, service) = (caller.to_owned(), self.clone());
        let routes = request.routes.into_iter().map(Route::try_from);
        let routes = routes.collect::<Result<Vec<_>, _>>()?;
        let (sender, updates) = mpsc::channel(1);
        tokio::spawn(async move {
            loop {
                let sends = service.stored().holder.as_ref() == Some(&caller);
                let update = {
                    let mut state = service.book.lock();
                    if sends {
                        state.apply(Command::Relay(RelayCommand::Lease { holder: caller.clone() }));
                    }
                    if sends && state.ledger.alert_routes() != routes {
                        let (holder, routes) = (caller.clone(), routes.clone());
                        state.apply(Command::Alert(AlertCommand::Routes { holder, routes }));
                    }
                    state.update(sends)
                };
                if sender.send(Ok(update)).await.is_err() {
                    return;
                }
                sleep(INTERVAL).await;
            }
        });
        Ok(ReceiverStream::new(updates))
    }

    fn begin_message(
        &self,
        holder: &str,
        request: v1::BeginMessageRequest,
    ) -> Result<v1::BeginMessageResponse, Status> {
        let has_lease = self.stored().holder.as_deref() == Some(holder);
        let message = BegunMessage {
            holder: holder.to_owned(),
            severity: message_severity(request.severity())?,
            channel: request.channel,
            kind: request.kind,
            number: request.number,
            alerts: request.alerts.into_iter().map(Into::into).collect(),
            continues: request.continues,
        };
        let mut state = self.book.lock();
        let may_send = has_lease && state.apply_for(holder, AlertCommand::Begin(message));
        state.begun += usize::from(may_send);
        Ok(v1::BeginMessageResponse { may_send })
    }

    fn finish_message(&self, holder: &str, request: v1::FinishMessageRequest) {
        let result = MessageResult::from(&request);
        let v1::FinishMessageRequest { channel, kind, number, .. } = request;
        let command = AlertCommand::Finish { holder: holder.to_owned(), channel, kind, number, result };
        if self.stored().holder.as_deref() == Some(holder) {
            self.book.lock().apply_for(holder, command);
        }
    }
}
