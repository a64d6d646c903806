//! The machines of a simulated cluster, and their common time.

use netguard_cluster::{
    raft::Consensus,
    simulation::{self, Network},
};
use netguard_coordinator::simulation::Machine;
use netguard_core::shard::NodeId;
use netguard_ledger::RequestId;
use netguard_testkit::random::SeededRandom;
use std::{collections::BTreeMap, future::Future, time::Duration};
use tokio::sync::oneshot;

/// Time for which each machine runs before it is the turn of the next one. It is also the shortest delay of a message.
const TICK: Duration = Duration::from_millis(5);
/// The time at which every simulation begins, in microseconds since the Unix epoch: 2027-01-01.
const BEGIN: i64 = 1_798_761_600_000_000;

/// The leader and the term in the state of one coordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct View {
    /// `None` without a majority.
    pub(super) leader: Option<NodeId>,
    pub(super) term: u64,
}

#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) machines: BTreeMap<NodeId, Machine>,
    pub(super) network: Network,
    pub(super) random: SeededRandom,
    /// Time since the simulation began.
    pub(super) now: Duration,
    /// The events of the run with their times, for people who debug it.
    pub(super) timeline: Vec<String>,
}

impl Cluster {
    pub(super) fn new(seed: u64) -> Self {
        let mut cluster = Self {
            machines: BTreeMap::new(),
            network: Network::default(),
            random: SeededRandom::new(seed),
            now: Duration::ZERO,
            timeline: Vec::new(),
        };
        cluster.tick();
        cluster
    }

    /// Runs each machine for [`TICK`].
    pub(super) fn tick(&mut self) {
        self.now += TICK;
        let passed = i64::try_from(self.now.as_micros()).unwrap_or(i64::MAX);
        simulation::set_time(BEGIN.saturating_add(passed));
        for machine in self.machines.values_mut() {
            machine.run_for(TICK);
        }
    }

    pub(super) fn note(&mut self, what: &str) {
        let line = format!("{:8.3} s  {what}", self.now.as_secs_f64());
        // A run that hangs returns no report, so its timeline is also printed.
        eprintln!("{line}");
        self.timeline.push(line);
    }

    /// Adds a machine with an empty disk and starts it.
    pub(super) fn add(&mut self, id: NodeId, address: String) -> Result<(), String> {
        let machine = Machine::new(id, address, &self.network);
        self.machines.insert(id, machine);
        self.start(id)
    }

    /// Switches a machine on, unless it is on or was removed.
    pub(super) fn start(&mut self, id: NodeId) -> Result<(), String> {
        match self.machines.get_mut(&id) {
            Some(machine) if !machine.is_on() => {
                machine.start().map_err(|error| format!("machine {id} has no runtime: {error:#}"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the coordinators that have started.
    pub(super) fn running(&self) -> Vec<NodeId> {
        let running = self.machines.iter().filter(|(_, machine)| machine.consensus().is_some());
        running.map(|(id, _)| *id).collect()
    }

    pub(super) fn random_running(&mut self) -> Option<NodeId> {
        let running = self.running();
        running.get(self.random.below(running.len())).copied()
    }

    /// Returns a running coordinator that has joined the cluster. Clients connect to no others.
    pub(super) fn random_member(&mut self) -> Option<NodeId> {
        let is_member = |machine: &Machine| {
            machine.consensus().is_some_and(|consensus| !consensus.cluster().borrow().voters.is_empty())
        };
        let members: Vec<NodeId> =
            self.machines.iter().filter(|(_, machine)| is_member(machine)).map(|(id, _)| *id).collect();
        members.get(self.random.below(members.len())).copied()
    }

    /// Returns the leader and the term of each running coordinator.
    pub(super) fn views(&self) -> impl Iterator<Item = (NodeId, View)> + '_ {
        self.machines.iter().filter_map(|(id, machine)| {
            let cluster = machine.consensus()?.cluster();
            let view = cluster.borrow();
            Some((*id, View { leader: view.leader, term: view.term }))
        })
    }

    /// Returns the coordinator that considers itself the leader, in the newest term.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let leaders = self.views().filter(|(id, view)| view.leader == Some(*id));
        leaders.max_by_key(|(_, view)| view.term).map(|(id, _)| id)
    }

    /// Runs work on a machine, see [`Machine::run`].
    pub(super) fn run<T, F>(
        &self,
        id: NodeId,
        work: impl FnOnce(Consensus) -> F,
    ) -> Option<oneshot::Receiver<T>>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        self.machines.get(&id)?.run(work)
    }

    pub(super) fn request_id(&mut self) -> RequestId {
        RequestId(u128::from(self.random.number()) << 64 | u128::from(self.random.number()))
    }
}

/// Returns the address of a machine for other coordinators.
pub(super) fn peer_address(id: NodeId) -> String {
    format!("machine-{id}.test:7444")
}

/// Returns the address of a coordinator for agents. Nobody connects to it.
pub(super) fn agent_address(id: NodeId) -> String {
    format!("machine-{id}.test:7443")
}
