//! Turns events into alerts, on the leader.
//!
//! Invariant: each event counts once. The ledger has the position up to which events were read, and a new leader
//! continues there; the history has the events since then.

mod comparison;
mod current;
mod honeytokens;
mod standing;
mod stopped_calls;
mod widespread;

use crate::{
    content::ContentHub,
    enforcement::agents::Agents,
    events::{EventHub, EventStream},
    history::Cursor,
};
use comparison::Comparison;
use current::CurrentState;
use netguard_cluster::{raft::Consensus, wall_clock};
use netguard_core::{
    alert::{AlertChange, Collector},
    trace::TraceParent,
};
use netguard_kubernetes::ClusterMap;
use netguard_ledger::{Actor, AlertCommand, Command, Outcome, RequestId};
use std::time::Duration;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};
use tokio_stream::StreamExt as _;

/// Pause between two commands, unless there is a new problem. A long attack changes its alert all the time.
const COMMAND_PAUSE: Duration = Duration::from_secs(1);
/// Interval at which the position is stored while events change no alert, so that a new leader does not read many
/// of them again.
const POSITION_INTERVAL: Duration = Duration::from_secs(60);
/// Pause after a failure, such as a lost majority.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Maximum age of the first events, if the cluster has recorded no alert yet.
const FIRST_EVENTS: Duration = Duration::from_secs(60);
/// Maximum number of changes in one command that result from a comparison.
const MAX_CHANGES: usize = 60;

/// Records alerts while this coordinator is the leader.
pub(crate) async fn record(
    consensus: Consensus,
    agents: Agents,
    events: EventHub,
    content: ContentHub,
    cluster_map: watch::Receiver<ClusterMap>,
) {
    let (mut applied, mut cluster) = (consensus.applied(), consensus.cluster());
    loop {
        applied.mark_unchanged();
        cluster.mark_unchanged();
        if is_leader(&consensus) {
            // The position has to include the events that an earlier leader recorded.
            if consensus.ensure_linearizable().await.is_ok() {
                let (recorder, stream) =
                    Recorder::start(&consensus, &agents, &events, &content, &cluster_map);
                recorder.run(stream).await;
            }
            sleep(RETRY_PAUSE).await;
            continue;
        }
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            changed = cluster.changed() => if changed.is_err() { return },
        }
    }
}

fn is_leader(consensus: &Consensus) -> bool {
    let cluster = consensus.cluster();
    let view = cluster.borrow();
    view.leader == Some(view.node_id)
}

/// Reads events and records the resulting alerts, until an error occurs or another coordinator leads.
struct Recorder {
    consensus: Consensus,
    /// The position in the ledger.
    stored: String,
    /// The position after the last event in `collector`.
    read_to: Option<Cursor>,
    collector: Collector,
    stored_at: Instant,
    comparison: Comparison,
}

/// The ledger has another position than expected, or it is unknown whether a command was applied.
struct Interrupted;

impl Recorder {
    fn start(
        consensus: &Consensus,
        agents: &Agents,
        events: &EventHub,
        content: &ContentHub,
        cluster_map: &watch::Receiver<ClusterMap>,
    ) -> (Self, EventStream) {
        let stored = consensus.ledger().alerts_read_to().to_owned();
        let stream = match stored.parse() {
            Ok(position) => events.subscribe(Some(position)),
            Err(_) => events.subscribe_since(wall_clock::now().saturating_sub(FIRST_EVENTS)),
        };
        let current = CurrentState::new(
            consensus.clone(),
            agents.clone(),
            events.clone(),
            content.clone(),
            cluster_map.clone(),
        );
        let recorder = Self {
            consensus: consensus.clone(),
            stored,
            read_to: None,
            collector: Collector::default(),
            stored_at: Instant::now(),
            comparison: Comparison::start(consensus.clone(), current),
        };
        (recorder, stream)
    }

    async fn run(mut self, mut events: EventStream) {
        while is_leader(&self.consensus) {
            let store_at = self.store_at();
            let result = tokio::select! {
                event = events.next(), if !self.collector.is_full() => {
                    let Some(watched) = event else { return };
                    let silences = self.consensus.ledger();
                    self.collector.joins_signs = silences.collects_signs();
                    self.collector.add(&watched.event, silences.silences(), wall_clock::now());
                    self.read_to = Some(watched.cursor);
                    let mut signs = stopped_calls::commands(&watched.event, &silences);
                    signs.extend(honeytokens::sign(&watched.event, &silences));
                    self.record_signs(signs).await
                }
                () = sleep_until(store_at) => self.store().await,
                changes = self.comparison.changes() => self.change(changes).await,
            };
            if let Err(Interrupted) = result {
                return;
            }
        }
    }

    /// Returns the time at which the changes are stored. People should be notified of a new problem immediately.
    fn store_at(&self) -> Instant {
        if self.collector.is_empty() {
            let is_first = self.stored.is_empty() && self.read_to.is_some();
            return if is_first { Instant::now() } else { self.stored_at + POSITION_INTERVAL };
        }
        let is_urgent = || self.collector.is_urgent(self.consensus.ledger().alerts(), wall_clock::now());
        if self.collector.is_full() || is_urgent() { Instant::now() } else { self.stored_at + COMMAND_PAUSE }
    }

    /// Stores the changes of the events that were read, with the position.
    async fn store(&mut self) -> Result<(), Interrupted> {
        self.stored_at = Instant::now();
        let collector = std::mem::take(&mut self.collector);
        if collector.has_lifted() {
            self.comparison.search_lifted();
        }
        let Some(read_to) = self.read_to.take() else { return Ok(()) };
        self.commit(read_to.to_string(), self.fold(collector.into_changes())).await
    }

    async fn record_signs(&mut self, commands: Vec<Command>) -> Result<(), Interrupted> {
        for command in commands {
            let (id, actor) = (RequestId(rand::random()), Actor::Leader(self.consensus.node_id()));
            self.consensus
                .propose(id, actor, TraceParent::default(), command)
                .await
                .map_err(|_| Interrupted)?;
        }
        Ok(())
    }

    /// Ends or creates alerts for changes without an event.
    async fn change(&mut self, changes: Vec<AlertChange>) -> Result<(), Interrupted> {
        let mut changes = self.fold(changes).into_iter().peekable();
        while changes.peek().is_some() {
            let some = changes.by_ref().take(MAX_CHANGES).collect();
            self.commit(self.stored.clone(), some).await?;
        }
        Ok(())
    }

    fn fold(&self, changes: Vec<AlertChange>) -> Vec<AlertChange> {
        let ledger = self.consensus.ledger();
        if widespread::is_large(&ledger) {
            let routed: Vec<_> =
                ledger.alert_routes().iter().flat_map(|it| &it.hosts).map(String::as_str).collect();
            widespread::fold(changes, ledger.alerts(), &routed, wall_clock::now())
        } else {
            changes
        }
    }

    async fn commit(&mut self, read_to: String, changes: Vec<AlertChange>) -> Result<(), Interrupted> {
        let read_from = self.stored.clone();
        let command = AlertCommand::Record { read_from, read_to: read_to.clone(), changes };
        let (id, actor) = (RequestId(rand::random()), Actor::Leader(self.consensus.node_id()));
        let proposed =
            self.consensus.propose(id, actor, TraceParent::default(), Command::Alert(command)).await;
        match proposed.map(|applied| applied.outcome) {
            Ok(Ok(Outcome::Done)) => {
                self.stored = read_to;
                Ok(())
            }
            Ok(outcome) => {
                tracing::debug!(?outcome, "another coordinator has recorded these events");
                Err(Interrupted)
            }
            Err(error) => {
                tracing::debug!(%error, "cannot record alerts yet");
                Err(Interrupted)
            }
        }
    }
}
