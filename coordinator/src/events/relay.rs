//! Sends events to the operator's logs: journald and syslog.
//!
//! Invariants: only the leader sends events, unless every node is configured to; each receiver gets every event in
//! order, however long it was unavailable, as far as the history reaches back. What is sent twice after a leader
//! failed is at most what was sent in the last second, and has the same `event_id`.

mod journald;
mod position;
mod receiver;
mod settings;
#[cfg(test)]
mod tests;

pub use settings::{EmitFrom, EventsConfig, InvalidSyslog, Syslog};

use super::{hub::EventHub, watched_event::WatchedEvent};
use crate::history::{Cursor, EmittedEvent};
use netguard_cluster::raft::{ClusterView, Consensus};
use netguard_core::event::LogRecord;
use netguard_daemon::{
    backoff::Backoff,
    metrics::{DropCounters, Metrics},
    syslog::SendError,
    ticks::Ticks,
};
use position::StoredPosition;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
};
use receiver::Receiver;
use std::time::Duration;
use tokio::{sync::watch, time::timeout};
use tokio_stream::{Stream, StreamExt as _};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// The longest pause between attempts to reach an unavailable receiver.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(5);
/// How often the position of a receiver is stored.
const STORE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a relay that stops tries to store its position.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);
/// The stage under which dropped events are counted.
const STAGE: &str = "event_relay";

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReceiverLabel {
    to: &'static str,
}

/// Returns an event in the form that logs use.
fn log_record(event: &EmittedEvent) -> LogRecord {
    LogRecord::new(event, event.id().map(|id| id.to_string()).as_deref())
}

/// The metrics of one receiver.
#[derive(Debug, Clone)]
struct ReceiverMetrics {
    sent: Counter,
    unavailable: Gauge,
    dropped: DropCounters,
}

/// Sends events to one receiver.
struct Relay {
    receiver: Receiver,
    types: Vec<String>,
    /// Whether this node should send events now. Checked before each event, and while the receiver is unavailable.
    is_emitter: Box<dyn Fn() -> bool + Send + Sync>,
    metrics: ReceiverMetrics,
    /// Behind the last event that was sent, or that is not selected.
    position: Cursor,
    /// Missing in tests.
    store: Option<StoredPosition>,
}

/// The running relays.
#[derive(Debug, Clone)]
pub(crate) struct Relays {
    stop: CancellationToken,
    tasks: TaskTracker,
}

impl Relays {
    /// Stops all relays. The next leader continues exactly behind their last events.
    pub(crate) async fn stop(&self) {
        self.stop.cancel();
        self.tasks.wait().await;
    }
}

/// Sends events to every receiver in `config` until `stop`. The receivers do not delay each other.
pub(crate) fn start(
    config: &EventsConfig,
    events: &EventHub,
    consensus: &Consensus,
    metrics: &mut Metrics,
    stop: &CancellationToken,
) -> Relays {
    let (sent, unavailable) =
        (Family::<ReceiverLabel, Counter>::default(), Family::<ReceiverLabel, Gauge>::default());
    let registry = &mut metrics.registry;
    registry.register("coordinator_events_relayed", "Events sent to journald or syslog", sent.clone());
    let help = "Whether journald or syslog is unavailable: 1 while the relay waits for it";
    registry.register("coordinator_event_receiver_away", help, unavailable.clone());
    let relays = Relays { stop: stop.child_token(), tasks: TaskTracker::new() };
    let syslog = config.syslog.iter().map(|syslog| Receiver::syslog(syslog.clone()));
    for receiver in config.journald.then(Receiver::journald).into_iter().chain(syslog) {
        let to = ReceiverLabel { to: receiver.name() };
        let cluster = consensus.cluster();
        let sends_from_every_node = config.from == EmitFrom::Each;
        let output = match config.from {
            EmitFrom::Leader => format!("coordinator.{}", receiver.name()),
            EmitFrom::Each => format!("coordinator.{}.{}", receiver.name(), consensus.node_id()),
        };
        let relay = Relay {
            receiver,
            types: config.types.clone(),
            is_emitter: Box::new(move || {
                let view = cluster.borrow();
                sends_from_every_node || view.leader == Some(view.node_id)
            }),
            metrics: ReceiverMetrics {
                sent: sent.get_or_create_owned(&to),
                unavailable: unavailable.get_or_create_owned(&to),
                dropped: metrics.dropped(),
            },
            position: events.position(),
            store: Some(StoredPosition::new(consensus.clone(), output)),
        };
        relays.tasks.spawn(relay.run(events.clone(), consensus.cluster(), relays.stop.clone()));
    }
    relays.tasks.close();
    relays
}

impl Relay {
    /// Sends events whenever this node has to, until `stop`.
    async fn run(
        mut self,
        events: EventHub,
        mut cluster: watch::Receiver<ClusterView>,
        stop: CancellationToken,
    ) {
        while let Some(true) = stop.run_until_cancelled(self.find_position(&events, &mut cluster)).await {
            let unread = events.subscribe(Some(self.position.clone()));
            stop.run_until_cancelled(self.send_all(unread)).await;
        }
        // An error means that the next relay sends the events of the last second again.
        let _ = timeout(STORE_TIMEOUT, self.store_position()).await;
    }

    /// Waits until this node has to send events, and finds the first one. Returns `false` if the node stops.
    async fn find_position(&mut self, events: &EventHub, cluster: &mut watch::Receiver<ClusterView>) -> bool {
        while !(self.is_emitter)() {
            if cluster.changed().await.is_err() {
                return false;
            }
        }
        let stored = match &mut self.store {
            Some(store) => store.load().await,
            None => None,
        };
        let is_only_voter = cluster.borrow().voters.len() <= 1;
        if let Some(stored) = stored {
            self.position = stored;
        } else if !is_only_voter {
            // Another leader has sent what happened until now.
            self.position = events.position();
        }
        true
    }

    /// Sends events until there are no more, or until another node has to send them.
    async fn send_all(&mut self, mut events: impl Stream<Item = WatchedEvent> + Unpin) {
        let mut store_ticks = Ticks::every(STORE_INTERVAL);
        loop {
            let next = tokio::select! {
                next = events.next() => next,
                _ = store_ticks.tick() => {
                    if !(self.is_emitter)() {
                        return;
                    }
                    self.store_position().await;
                    continue;
                }
            };
            let Some(WatchedEvent { cursor, event }) = next else { return };
            if !(self.is_emitter)() {
                return;
            }
            if event.is_selected(&self.types) {
                let installation = self.store.as_ref().map(StoredPosition::installation);
                let record = log_record(&event).of_installation(installation.as_deref());
                if !self.send_or_wait(&record).await {
                    return;
                }
            }
            self.position = cursor;
        }
    }

    /// Stores the position if this node still has to send events. Otherwise another one has a newer position.
    async fn store_position(&mut self) {
        if let Some(store) = self.store.as_mut().filter(|_| (self.is_emitter)()) {
            store.store(&self.position).await;
        }
    }

    /// Returns `true` when the event is finished, and `false` when another node has to send it.
    async fn send_or_wait(&mut self, record: &LogRecord) -> bool {
        let mut pause = Backoff::between(Duration::from_millis(100), MAX_RETRY_PAUSE);
        loop {
            match self.receiver.send(record).await {
                Ok(()) => {
                    if self.metrics.unavailable.set(0) != 0 {
                        tracing::info!(receiver = self.receiver.name(), "the receiver accepts events again");
                    }
                    self.metrics.sent.inc();
                    return true;
                }
                Err(SendError::TooLong) => {
                    self.metrics.dropped.count(STAGE, "too_long");
                    return true;
                }
                Err(error) => {
                    if self.metrics.unavailable.set(1) == 0 {
                        tracing::warn!(
                            receiver = self.receiver.name(),
                            %error,
                            "the receiver does not accept events, which wait for it: check that it runs, and the `events` section of the configuration"
                        );
                    }
                }
            }
            self.store_position().await;
            pause.wait().await;
            if !(self.is_emitter)() {
                self.metrics.unavailable.set(0);
                return false;
            }
        }
    }
}
