//! Decides which networks a sensor may report about: those that it names as its own, as far as the ledger accepts them.

use netguard_cluster::raft::Consensus;
use netguard_core::{identity::Role, trace::TraceParent};
use netguard_ledger::{Actor, Command, ReportedNetworks, RequestId, SensorLocation};
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// The most commands to the ledger about one sensor per [`WINDOW`], however often it changes the networks that it
/// names.
const MAX_COMMANDS: u32 = 5;
const WINDOW: Duration = Duration::from_secs(60);

/// The networks that a sensor names, and the address from which it connects.
#[derive(Debug, Clone)]
pub(super) struct NamedNetworks {
    pub(super) sensor: Arc<str>,
    pub(super) from: IpAddr,
    pub(super) own: ReportedNetworks,
}

/// For each sensor: the start of the current period, and the number of commands in it.
type CommandCounts = HashMap<Arc<str>, (Instant, u32)>;

/// Reads the accepted networks from the ledger, and sends it changes. Clones share the same limits.
#[derive(Debug, Clone)]
pub(super) struct AcceptedNetworks {
    consensus: Consensus,
    command_counts: Arc<Mutex<CommandCounts>>,
}

impl AcceptedNetworks {
    pub(super) fn new(consensus: Consensus) -> Self {
        Self { consensus, command_counts: Arc::default() }
    }

    /// Returns the networks that are accepted for the sensor.
    pub(super) fn accepted_place(&self, named: &NamedNetworks) -> SensorLocation {
        let ledger = self.consensus.ledger();
        let place = ledger.locate_sensor(&named.sensor, named.from, named.own.clone());
        let known = ledger.agent(Role::Sensor, &named.sensor);
        if known.is_some_and(|agent| agent.place.as_ref() != Some(&place)) && self.may_propose(&named.sensor)
        {
            self.propose(named.clone());
        }
        place
    }

    fn may_propose(&self, sensor: &Arc<str>) -> bool {
        let mut counts = self.command_counts.lock().unwrap_or_else(PoisonError::into_inner);
        if counts.len() == counts.capacity() {
            counts.retain(|_, (since, _)| since.elapsed() < WINDOW);
            let kept = counts.len();
            counts.reserve(kept);
        }
        let (since, count) = counts.entry(sensor.clone()).or_insert_with(|| (Instant::now(), 0));
        if since.elapsed() >= WINDOW {
            (*since, *count) = (Instant::now(), 0);
        }
        *count += 1;
        *count <= MAX_COMMANDS
    }

    /// Runs in a task of its own, so that evidence does not wait for a majority.
    fn propose(&self, NamedNetworks { sensor, from, own }: NamedNetworks) {
        let consensus = self.consensus.clone();
        let actor = Actor::Leader(consensus.node_id());
        let command = Command::SensorNetworks { sensor: sensor.to_string(), from, named: Box::new(own) };
        tokio::spawn(async move {
            let id = RequestId(rand::random());
            if let Err(error) = consensus.propose(id, actor, TraceParent::default(), command).await {
                tracing::debug!(%sensor, %error, "cannot record a sensor's networks in the ledger yet");
            }
        });
    }
}
