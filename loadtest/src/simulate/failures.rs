//! Injects failures of machines, disks, clocks and links.

use super::{
    cluster::Cluster,
    membership::LostMachine,
    repairs::{Repair, Repairs},
};
use netguard_cluster::simulation::Noise;
use netguard_core::shard::NodeId;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// Shortest and longest pause between two failures.
const PAUSE: [Duration; 2] = [Duration::from_millis(200), Duration::from_millis(1_300)];
/// Shortest and longest time for which a machine stays off.
const DOWNTIME: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(2_500)];
/// Shortest and longest time for which links are cut, disks are slow or full, and clocks are wrong.
const DURATION: [Duration; 2] = [Duration::from_millis(500), Duration::from_millis(4_500)];
/// Shortest and longest time for which a leader is cut off. The others need about a second to elect the next one.
const LEADER_CUT_OFF: [Duration; 2] = [Duration::from_millis(2_500), Duration::from_millis(4_000)];
/// Largest number of writes after which the power fails in the middle of a sync. A sync has about ten.
const MAX_WRITES_BEFORE_FAILURE: usize = 60;
const HOUR: i64 = 3_600_000_000;

/// Number of injected failures of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FailureCounts {
    pub(super) crashes: u64,
    pub(super) partitions: u64,
    pub(super) slow_disks: u64,
    pub(super) full_disks: u64,
    pub(super) clock_jumps: u64,
    pub(super) lost_machines: u64,
    /// Power cuts that lost or tore unsynced writes.
    pub(super) lost_writes: u64,
    /// Power cuts in the middle of a sync.
    pub(super) torn_syncs: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Failure {
    IsolateLeader,
    IsolateAny,
    Split,
    CutOneDirection,
    PowerCut,
    PowerCutOfAll,
    /// Power cut in the middle of a sync.
    TornWrite,
    /// Power cut of the next machine that enters a new term.
    PowerCutAtElection,
    SlowDisk,
    FullDisk,
    ClockJump,
    /// A machine is destroyed, and a new one takes its address.
    LoseMachine,
}

const WEIGHTS: &[(usize, Failure)] = &[
    (1, Failure::IsolateLeader),
    (2, Failure::IsolateAny),
    (1, Failure::Split),
    (2, Failure::CutOneDirection),
    (3, Failure::PowerCut),
    (2, Failure::PowerCutOfAll),
    (2, Failure::TornWrite),
    (3, Failure::PowerCutAtElection),
    (1, Failure::SlowDisk),
    (2, Failure::FullDisk),
    (2, Failure::ClockJump),
    (4, Failure::LoseMachine),
];

#[derive(Debug, Default)]
pub(super) struct FailureInjector {
    pub(super) counts: FailureCounts,
    next_at: Duration,
    /// The first failures of the run, the last one first.
    planned: Vec<Failure>,
    repairs: Repairs,
    awaits_election: bool,
    /// The last observed term of each machine.
    terms: BTreeMap<NodeId, u64>,
    lost: Option<LostMachine>,
}

impl FailureInjector {
    /// Draws the delay and the loss of messages for the whole run, and its first failures.
    ///
    /// Every run cuts the leader off while the cluster is still whole. Later the machines often have no leader for
    /// seconds, so that clients would rarely use an old leader and a new one at the same time.
    pub(super) fn draw(&mut self, cluster: &mut Cluster) {
        self.planned = vec![Failure::IsolateLeader];
        if cluster.random.below(3) == 0 {
            self.planned.push(Failure::PowerCutAtElection);
        }
        if cluster.random.below(2) == 0 {
            self.planned.push(Failure::ClockJump);
        }
        let max_delay = [2, 10, 40].get(cluster.random.below(3)).copied().unwrap_or_default();
        let noise = Noise {
            max_delay: Duration::from_millis(max_delay),
            lost_percent: u8::try_from(cluster.random.below(4)).unwrap_or_default(),
            repeated_percent: u8::try_from(cluster.random.below(12)).unwrap_or_default(),
        };
        cluster.note(&format!("each message {noise:?}"));
        cluster.network.set_noise(noise);
    }

    /// Repairs the failures that are due, and restarts coordinators that had to stop.
    ///
    /// Errors: a coordinator has stopped without a reason.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Result<(), String> {
        self.repairs.make_due(cluster)?;
        let failed = cluster.machines.iter().filter_map(|(id, machine)| {
            let has_no_power = machine.disk().has_failed();
            let why = if has_no_power { "its power failed" } else { machine.failure()? };
            Some((*id, has_no_power || machine.disk().has_refused_writes(), why.to_owned()))
        });
        for (id, has_reason, why) in failed.collect::<Vec<_>>() {
            if !has_reason {
                return Err(format!("coordinator {id} stopped by itself: {why}"));
            }
            cluster.note(&format!("coordinator {id} stops: {why}"));
            self.cut_power(cluster, id);
        }
        match &mut self.lost {
            Some(lost) => lost.step(cluster),
            None => Ok(()),
        }
    }

    /// Injects the next failure when it is due.
    pub(super) fn inject_due(&mut self, cluster: &mut Cluster) {
        let terms: BTreeMap<NodeId, u64> = cluster.views().map(|(id, view)| (id, view.term)).collect();
        let has_risen =
            |id: &NodeId, term: u64| self.terms.get(id).is_some_and(|known| (1..term).contains(known));
        let risen = terms.iter().find(|(id, term)| has_risen(id, **term)).map(|(id, _)| *id);
        self.terms = terms;
        if self.awaits_election
            && let Some(id) = risen
        {
            self.awaits_election = false;
            cluster.note(&format!("power cut of {id}, which has just entered a new term"));
            self.cut_power(cluster, id);
        }
        if cluster.now < self.next_at {
            return;
        }
        self.next_at = cluster.now + cluster.random.duration(PAUSE[0], PAUSE[1]);
        if let Some(failure) = self.planned.pop().or_else(|| cluster.random.weighted(WEIGHTS)) {
            self.begin(cluster, failure);
        }
    }

    fn begin(&mut self, cluster: &mut Cluster, failure: Failure) {
        let Some(any) = cluster.random_running() else { return };
        match failure {
            Failure::IsolateLeader => {
                let leader = cluster.leader().unwrap_or(any);
                // Nothing else fails meanwhile, so that clients use this leader and the next one.
                self.next_at = self.cut_between(cluster, &[leader], LEADER_CUT_OFF);
            }
            Failure::IsolateAny => _ = self.cut_between(cluster, &[any], DURATION),
            Failure::Split => {
                let running = cluster.running();
                let half = running.get(..running.len() / 2).unwrap_or_default();
                self.cut_between(cluster, half, DURATION);
            }
            Failure::CutOneDirection => {
                let Some(other) = cluster.random_running().filter(|other| *other != any) else { return };
                cluster.note(&format!("nothing arrives from {any} at {other}"));
                self.begin_partition(cluster, DURATION);
                cluster.network.cut(any, other);
            }
            Failure::PowerCut => {
                cluster.note(&format!("power cut of {any}"));
                self.cut_power(cluster, any);
            }
            Failure::PowerCutOfAll => {
                cluster.note("power cut of all machines");
                let all: Vec<NodeId> = cluster.machines.keys().copied().collect();
                all.into_iter().for_each(|id| self.cut_power(cluster, id));
            }
            Failure::TornWrite => {
                let writes =
                    u32::try_from(cluster.random.below(MAX_WRITES_BEFORE_FAILURE)).unwrap_or_default();
                if let Some(machine) = cluster.machines.get(&any) {
                    machine.disk().fail_after(Some(writes));
                }
            }
            Failure::PowerCutAtElection => self.awaits_election = true,
            Failure::SlowDisk | Failure::FullDisk => self.impair_disk(cluster, any, failure),
            Failure::ClockJump => self.set_clock(cluster, any),
            Failure::LoseMachine => self.lose_machine(cluster, any),
        }
    }

    /// Cuts all links between some machines and all others. Returns when they are restored.
    fn cut_between(&mut self, cluster: &mut Cluster, some: &[NodeId], duration: [Duration; 2]) -> Duration {
        cluster.note(&format!("{some:?} cut off from all others"));
        let end = self.begin_partition(cluster, duration);
        for other in cluster.machines.keys().filter(|other| !some.contains(other)) {
            for one in some {
                cluster.network.cut(*one, *other);
                cluster.network.cut(*other, *one);
            }
        }
        end
    }

    /// Ends the previous partition, and returns when the next one ends.
    fn begin_partition(&mut self, cluster: &mut Cluster, duration: [Duration; 2]) -> Duration {
        cluster.network.restore_links();
        self.repairs.cancel(Repair::RestoreLinks);
        self.counts.partitions += 1;
        self.repairs.schedule(cluster, duration, Repair::RestoreLinks)
    }

    fn cut_power(&mut self, cluster: &mut Cluster, id: NodeId) {
        let Some(machine) = cluster.machines.get_mut(&id).filter(|machine| machine.is_on()) else { return };
        let losses = machine.disk().losses();
        self.counts.torn_syncs += u64::from(machine.disk().has_failed());
        machine.cut_power();
        self.counts.lost_writes += machine.disk().losses() - losses;
        self.counts.crashes += 1;
        self.repairs.schedule(cluster, DOWNTIME, Repair::Start(id));
    }

    fn impair_disk(&mut self, cluster: &mut Cluster, id: NodeId, failure: Failure) {
        let Some(machine) = cluster.machines.get(&id) else { return };
        if failure == Failure::FullDisk {
            machine.disk().set_full(true);
            cluster.note(&format!("the disk of {id} is full"));
            self.counts.full_disks += 1;
            self.repairs.schedule(cluster, DURATION, Repair::FreeDisk(id));
        } else {
            machine.disk().set_slow(true);
            cluster.note(&format!("the disk of {id} is slow"));
            self.counts.slow_disks += 1;
            self.repairs.schedule(cluster, DURATION, Repair::SpeedUpDisk(id));
        }
    }

    /// Changes the clock of a machine by up to a year. Only one clock is wrong at a time, because the cluster relies on
    /// a majority of them.
    fn set_clock(&mut self, cluster: &mut Cluster, any: NodeId) {
        if self.repairs.include_clock() {
            return;
        }
        let id = cluster.leader().unwrap_or(any);
        let hours = [-8_760, -2, 1, 8, 8_760].get(cluster.random.below(5)).copied().unwrap_or(1);
        if let Some(machine) = cluster.machines.get(&id) {
            machine.advance_clock(hours * HOUR);
            cluster.note(&format!("the clock of {id} jumps by {hours} h"));
            self.counts.clock_jumps += 1;
            self.repairs.schedule(cluster, DURATION, Repair::CorrectClock(id, -hours * HOUR));
        }
    }

    /// Destroys a machine, but only one in each run: with two lost disks, acknowledged data could be gone.
    fn lose_machine(&mut self, cluster: &mut Cluster, id: NodeId) {
        if self.lost.is_none() && cluster.running().len() >= 3 {
            cluster.note(&format!("machine {id} is destroyed"));
            self.counts.lost_machines += 1;
            self.lost = LostMachine::destroy(cluster, id);
        }
    }

    /// Repairs all failures, and switches the machine `except` off.
    pub(super) fn end_all(&mut self, cluster: &mut Cluster, except: Option<NodeId>) -> Result<(), String> {
        cluster.note("all failures end");
        (self.awaits_election, self.next_at) = (false, Duration::MAX);
        cluster.network.set_noise(Noise::default());
        cluster.machines.values().for_each(|machine| machine.disk().fail_after(None));
        self.repairs.make_all(cluster)?;
        if let Some(machine) = except.and_then(|id| cluster.machines.get_mut(&id)) {
            machine.cut_power();
        }
        Ok(())
    }

    /// Returns whether a machine that was destroyed still has to be replaced.
    pub(super) fn awaits_replacement(&self) -> bool {
        self.lost.as_ref().is_some_and(|lost| !lost.is_replaced)
    }
}
