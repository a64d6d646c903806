//! `AlertService`: gives relays the alerts to send, and records their messages.
//!
//! Invariant: only the relay with the lease records messages. Its name comes from its certificate. A relay receives
//! a new alert as soon as this coordinator has applied it.

use crate::{
    api::refusal::{propose_status, status_of},
    caller::Caller,
    installation, single_host,
};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    alert::{AlertId, Alerts, MessageAlert, MessageResult, Route, SentMessages, Silence, Silences},
    identity::SpiffeId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Actor, AlertCommand, BegunMessage, Command, Ledger, Outcome, RequestId};
use netguard_proto::{
    convert::{message_severity, write_alert_sent, write_sent_message},
    v1::{self, alert_service_server::AlertService},
};
use std::{pin::Pin, sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    time::{Instant, sleep, timeout, timeout_at},
};
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tonic::{Request, Response, Status};

/// The most relays that can watch the alerts of one coordinator.
const MAX_WATCHES: usize = 32;
/// Maximum number of alerts in an update, and of entries about sent messages. An alert has at most 2 KiB.
const MAX_ITEMS: usize = 1_000;
/// Updates that may wait for the connection.
const MAX_QUEUED: usize = 2;
/// Pause after an update, as a multiple of the time that it took to make it. A long attack changes its alert
/// continuously, and this takes at most a tenth of a core for each relay.
const PAUSE_FACTOR: u32 = 9;
/// How long a relay waits for its next update while its channels are recorded.
const ROUTES_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval of updates without changes. They contain the time, and show that the connection works.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// The service for relays, which is reached through the agents' listener.
#[derive(Debug, Clone)]
pub struct AlertApi {
    consensus: Consensus,
    cluster: String,
    watches: Arc<Semaphore>,
}

impl AlertApi {
    #[must_use]
    pub fn new(consensus: Consensus, cluster: String) -> Self {
        Self { consensus, cluster, watches: Arc::new(Semaphore::new(MAX_WATCHES)) }
    }

    /// Commits a command of the relay with the lease. Returns whether it had an effect.
    async fn commit(&self, caller: &Caller, command: AlertCommand) -> Result<bool, Status> {
        let (id, actor) = (RequestId(rand::random()), Actor::Identity(caller.spiffe.clone()));
        let proposed =
            self.consensus.propose(id, actor, TraceParent::default(), Command::Alert(command)).await;
        let applied = proposed.map_err(|error| propose_status(&error))?;
        let outcome = applied.outcome.map_err(|refusal| status_of(&refusal))?;
        Ok(outcome == Outcome::Done)
    }
}

impl AlertService for AlertApi {
    type WatchAlertsStream = Pin<Box<dyn Stream<Item = Result<v1::AlertUpdate, Status>> + Send>>;

    async fn watch_alerts(
        &self,
        request: Request<v1::WatchAlertsRequest>,
    ) -> Result<Response<Self::WatchAlertsStream>, Status> {
        let caller = Caller::of(&request)?;
        let permit = self.watches.clone().try_acquire_owned().map_err(|_| {
            Status::resource_exhausted(
                "too many relays watch the alerts of this coordinator: use another one",
            )
        })?;
        let v1::WatchAlertsRequest { routes, added } = request.into_inner();
        let watch = AlertWatch {
            consensus: self.consensus.clone(),
            cluster: self.cluster.clone(),
            caller: caller.spiffe.clone(),
            routes: read_routes(routes),
            added,
            known: None,
            _permit: permit,
        };
        let (sender, updates) = mpsc::channel(MAX_QUEUED);
        tokio::spawn(async move {
            tokio::select! {
                () = sender.closed() => {}
                () = caller.ended() => {}
                () = watch.run(&sender) => {}
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(updates))))
    }

    async fn begin_message(
        &self,
        request: Request<v1::BeginMessageRequest>,
    ) -> Result<Response<v1::BeginMessageResponse>, Status> {
        let caller = Caller::of(&request)?;
        let request = request.into_inner();
        let severity = message_severity(request.severity())?;
        let v1::BeginMessageRequest { channel, kind, number, alerts, continues, is_added, .. } = request;
        if is_added && self.consensus.ledger().added_channel(&channel).is_none() {
            return Ok(Response::new(v1::BeginMessageResponse { may_send: false }));
        }
        let alerts = alerts.into_iter().map(MessageAlert::from).collect();
        let holder = caller.spiffe.id.clone();
        let message = BegunMessage { holder, channel, kind, number, severity, alerts, continues };
        let may_send = self.commit(&caller, AlertCommand::Begin(message)).await?;
        Ok(Response::new(v1::BeginMessageResponse { may_send }))
    }

    async fn finish_message(
        &self,
        request: Request<v1::FinishMessageRequest>,
    ) -> Result<Response<v1::FinishMessageResponse>, Status> {
        let caller = Caller::of(&request)?;
        let request = request.into_inner();
        let result = MessageResult::from(&request);
        let v1::FinishMessageRequest { channel, kind, number, .. } = request;
        let holder = caller.spiffe.id.clone();
        // If the command has no effect, another relay has finished the message.
        self.commit(&caller, AlertCommand::Finish { holder, channel, kind, number, result }).await?;
        Ok(Response::new(v1::FinishMessageResponse {}))
    }
}

/// Sends alerts to one relay.
struct AlertWatch {
    consensus: Consensus,
    cluster: String,
    /// The relay.
    caller: SpiffeId,
    routes: Vec<Route>,
    /// The names of the routes that end when a person removes their channel.
    added: Vec<String>,
    /// The state that the relay has received.
    known: Option<Known>,
    _permit: OwnedSemaphorePermit,
}

/// The parts of the ledger that relays receive. A clone takes constant time.
#[derive(Clone, Default)]
struct Known {
    alerts: Alerts,
    silences: Silences,
    sent: SentMessages,
    /// Number of changes up to this state.
    changes: u64,
    sends: bool,
    is_current: bool,
}

impl Known {
    fn state(&self) -> (u64, bool, bool) {
        (self.changes, self.sends, self.is_current)
    }
}

impl AlertWatch {
    /// Runs until the relay has disconnected, or the coordinator stops.
    async fn run(mut self, sender: &mpsc::Sender<Result<v1::AlertUpdate, Status>>) {
        let mut applied = self.consensus.applied();
        let mut sent_at = Instant::now();
        loop {
            applied.mark_unchanged();
            let current = self.current(&self.consensus.ledger());
            let is_same = self.known.as_ref().is_some_and(|known| known.state() == current.state());
            if !is_same || sent_at.elapsed() >= IDLE_INTERVAL {
                let began = Instant::now();
                let updates = updates(self.known.as_ref(), &current, now());
                let pause = began.elapsed() * PAUSE_FACTOR;
                for update in updates {
                    let update = self.with_names(update);
                    if sender.send(Ok(update)).await.is_err() {
                        return;
                    }
                }
                self.known = Some(current);
                sent_at = Instant::now();
                self.record_routes().await;
                sleep(pause).await;
            }
            // Contact with the majority can be lost without a change of the ledger.
            if matches!(timeout_at(sent_at + IDLE_INTERVAL, applied.changed()).await, Ok(Err(_))) {
                return;
            }
        }
    }

    /// Records the channels of the relay while it has the lease. After a failure, this is repeated with the next update.
    async fn record_routes(&self) {
        let ledger = self.consensus.ledger();
        let (holder, mut routes) = (self.caller.id.clone(), self.routes.clone());
        routes.retain(|it| !self.added.contains(&it.channel) || ledger.added_channel(&it.channel).is_some());
        if !ledger.relay().is_held_by(&holder, now()) || ledger.alert_routes() == routes {
            return;
        }
        let command = Command::Alert(AlertCommand::Routes { holder, routes });
        let (id, actor) = (RequestId(rand::random()), Actor::Identity(self.caller.clone()));
        let recorded = self.consensus.propose(id, actor, TraceParent::default(), command);
        if !matches!(timeout(ROUTES_TIMEOUT, recorded).await, Ok(Ok(_))) {
            tracing::debug!(relay = self.caller.id, "the channels of the relay cannot be recorded yet");
        }
    }

    /// Adds the names by which people and programs recognise this cluster.
    fn with_names(&self, update: v1::AlertUpdate) -> v1::AlertUpdate {
        let ledger = self.consensus.ledger();
        v1::AlertUpdate {
            cluster: self.cluster.clone(),
            installation: installation::id(&ledger),
            single_host: single_host::name(&ledger).unwrap_or_default().to_owned(),
            console_url: ledger.people().console_url().to_owned(),
            ..update
        }
    }

    fn current(&self, ledger: &Ledger) -> Known {
        let has_leader = self.consensus.cluster().borrow().leader.is_some();
        Known {
            alerts: ledger.alerts().clone(),
            silences: ledger.silences().clone(),
            sent: ledger.sent_messages().clone(),
            changes: ledger.alert_changes(),
            sends: ledger.relay().is_held_by(&self.caller.id, now()),
            is_current: has_leader && !*self.consensus.isolated().borrow(),
        }
    }
}

/// Returns the routes of a relay. If one is unknown or they are too long, the relay records each message itself.
fn read_routes(routes: Vec<v1::AlertRoute>) -> Vec<Route> {
    let routes = routes.into_iter().map(Route::try_from).collect::<Result<Vec<_>, _>>();
    Route::storable(routes.unwrap_or_default())
}

/// Returns the changes in messages of limited size: at least one message.
fn updates(known: Option<&Known>, current: &Known, now: Timestamp) -> Vec<v1::AlertUpdate> {
    let nothing = Known::default();
    let before = known.unwrap_or(&nothing);
    let changed = current.alerts.iter().filter(|alert| before.alerts.get(alert.id) != Some(*alert));
    let alerts: Vec<v1::Alert> = changed.map(Into::into).collect();
    let is_removed = |id: &u64| current.alerts.get(AlertId(*id)).is_none();
    let removed = before.alerts.iter().map(|alert| alert.id.0).filter(is_removed).collect();
    let messages = current.sent.messages();
    let messages = messages
        .filter(|(channel, kind, message)| before.sent.message(channel, kind) != Some(*message))
        .map(|(channel, kind, message)| write_sent_message(channel, kind, message));
    let sent = current.sent.alerts();
    let sent = sent
        .filter(|(alert, channel, sent)| before.sent.about(*alert, channel) != Some(*sent))
        .map(|(alert, channel, sent)| write_alert_sent(alert, channel, sent));
    let silences = (known.is_none() || before.silences != current.silences).then(|| v1::SilenceList {
        silences: current.silences.current(now).map(|silence: &Silence| silence.into()).collect(),
    });
    let first = v1::AlertUpdate { is_first: known.is_none(), removed, silences, ..Default::default() };
    let mut updates = vec![first];
    let mut add = |update| updates.push(update);
    chunks(alerts).for_each(|alerts| add(v1::AlertUpdate { alerts, ..Default::default() }));
    chunks(messages.collect()).for_each(|messages| add(v1::AlertUpdate { messages, ..Default::default() }));
    chunks(sent.collect()).for_each(|sent| add(v1::AlertUpdate { sent, ..Default::default() }));
    let last = updates.len() - 1;
    for (place, update) in updates.iter_mut().enumerate() {
        update.has_more = place < last;
        update.now = now.as_micros();
        update.sends = current.sends;
        update.is_current = current.is_current;
    }
    updates
}

/// Splits a list so that each part fits into a message.
fn chunks<T>(items: Vec<T>) -> impl Iterator<Item = Vec<T>> {
    let mut rest = items.into_iter();
    std::iter::from_fn(move || {
        let chunk: Vec<T> = rest.by_ref().take(MAX_ITEMS).collect();
        (!chunk.is_empty()).then_some(chunk)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        alert::{Acknowledgement, Alert, Basis, Concern},
        event::Severity,
    };
    use prost::Message as _;

    const NOW: Timestamp = Timestamp::from_secs(1_000);

    fn alert(id: u64) -> Alert {
        Alert {
            id: AlertId(id),
            kind: "port_scan".into(),
            concern: Concern::Host("x".repeat(63)),
            severity: Severity::Warning,
            summary: "y".repeat(1_024),
            sources: 9,
            named_sources: vec!["2001:db8:1111:2222:3333:4444:5555:6666".into(); 5],
            first_at: NOW,
            last_at: NOW,
            basis: Basis::Occurrence,
            ends_at: Some(NOW),
            version: 1,
            audible_version: 1,
            acknowledged: None,
            ended: None,
        }
    }

    #[test]
    fn a_relay_first_gets_everything_and_then_what_changed() {
        let alerts = |acknowledged: Option<Acknowledgement>, count: u64| -> Alerts {
            let mut alerts: Vec<Alert> = (1..=count).map(alert).collect();
            alerts[0].acknowledged = acknowledged;
            alerts.into_iter().collect()
        };
        let known = Known { alerts: alerts(None, 2_500), sends: true, ..Known::default() };
        let first = updates(None, &known, NOW);
        let counts: Vec<_> = first.iter().map(|update| (update.alerts.len(), update.has_more)).collect();
        assert_eq!(counts, [(0, true), (1_000, true), (1_000, true), (500, false)]);
        assert!(first[0].is_first && first[0].silences.is_some() && first.iter().all(|update| update.sends));
        let largest = first.iter().map(prost::Message::encoded_len).max().unwrap();
        assert!(largest < netguard_proto::MAX_MESSAGE_BYTES / 2, "{largest} bytes");

        let by = "alice".to_owned();
        let acknowledged = Acknowledgement { by, at: NOW, until: None, severity: Severity::Warning };
        let current = Known { alerts: alerts(Some(acknowledged), 2_499), ..known.clone() };
        let later = updates(Some(&known), &current, NOW);
        let changed: Vec<u64> =
            later.iter().flat_map(|update| &update.alerts).map(|alert| alert.id).collect();
        assert_eq!((changed, later[0].removed.clone()), (vec![1], vec![2_500]));
        assert!(!later[0].is_first && later[0].silences.is_none());

        let idle = updates(Some(&current), &current, NOW);
        assert_eq!(idle.len(), 1);
        assert!(idle[0].encoded_len() < 32 && !idle[0].has_more);
    }
}
