//! Keeps the cluster's time.
//!
//! Wall clocks may be wrong, and may jump. So the cluster's time follows the steady clock of the leader's machine,
//! and is slewed to the wall clocks of the majority. If these differ from it by more than [`TOLERANCE`] for
//! [`SETTLE_TIME`], the leader proposes a command that sets the ledger's clock, which leaves decisions as much time
//! as they had. Wall clocks are trusted immediately only after a start, when no node knows how much time has
//! passed, and never before a majority has answered.

use super::machine_time as clock;
use crate::simulation::{PlantedFault, is_planted};
use netguard_core::{shard::NodeId, time::Timestamp};
use netguard_ledger::Ledger;
use netguard_proto::peer::PingResponse;
use std::{
    cmp::Ordering,
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicI64, Ordering::Relaxed},
    },
    time::Duration,
};

/// Microseconds, as differences between clocks have them.
type Micros = i64;

const SECOND: Micros = 1_000_000;
/// Largest difference between clocks that agree. The cluster's time is slewed by up to this difference; beyond it
/// the ledger's clock is set.
pub(super) const TOLERANCE: Micros = 5 * SECOND;
/// The cluster's time is slewed by at most one part in this many of the time that passes. No quartz clock drifts
/// that fast.
const SLEW_DIVISOR: Micros = 1_000;
/// Time for which the majority's clocks have to agree before the ledger's clock is set to theirs.
const SETTLE_TIME: Micros = 10 * SECOND;
/// Time after which the last known wall clock of a member is dropped.
const CLOCK_EXPIRY: Micros = 3 * SECOND;
/// Time for which a new leader waits for a majority that agrees after a start. Then it takes the earliest clock of a
/// majority.
const MAJORITY_WAIT: Micros = SECOND;

/// The clocks of one machine. Tests can change the wall clock.
#[derive(Debug, Clone, Default)]
pub struct MachineClock {
    offset: Arc<AtomicI64>,
}

impl MachineClock {
    /// Returns by how much the wall clock is ahead of the steady one.
    fn wall_ahead(&self) -> Micros {
        clock::wall() - clock::steady() + self.offset.load(Relaxed)
    }

    /// Changes the wall clock by some microseconds.
    #[cfg(any(test, feature = "simulation"))]
    pub fn advance(&self, by: Micros) {
        self.offset.fetch_add(by, Relaxed);
    }
}

/// The differences between the members' wall clocks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClockDifferences {
    /// Whether a majority agrees.
    pub has_majority: bool,
    /// Microseconds by which each known clock is ahead of the majority's, or of the cluster's time if no majority
    /// agrees.
    pub ahead: BTreeMap<NodeId, i64>,
}

impl ClockDifferences {
    /// Returns whether a member's clock differs from those of an agreeing majority.
    #[must_use]
    pub fn is_off(&self, node: NodeId) -> bool {
        self.has_majority && self.ahead.get(&node).is_some_and(|ahead| ahead.abs() > TOLERANCE)
    }
}

/// One node's view of the cluster's time.
#[derive(Debug)]
pub(super) struct ClusterClock {
    node_id: NodeId,
    machine: MachineClock,
    state: Mutex<ClockState>,
}

/// Times of other clocks are stored as microseconds ahead of this machine's steady clock.
#[derive(Debug, Default)]
struct ClockState {
    /// The cluster's time; `None` until this node knows it after its start.
    time: Option<Micros>,
    /// The time before a command that sets the clock was written; `None` once that command is applied.
    time_before_set: Option<Micros>,
    /// [`Ledger::clock_set_at`] that `time` belongs to.
    clock_set_at: u64,
    /// Wall clocks of other members, and when each was received by the steady clock.
    wall_clocks: BTreeMap<NodeId, (Micros, Micros)>,
    agreed: Option<Agreement>,
    updated_at: Option<Micros>,
    leads_since: Option<Micros>,
    /// When a command that sets the ledger's clock was last proposed.
    proposed_at: Option<Micros>,
    clocks: ClockDifferences,
}

#[derive(Debug, Clone, Copy)]
struct Agreement {
    ahead: Micros,
    /// Since when the majority's clocks have agreed on this.
    since: Micros,
}

impl ClusterClock {
    pub(super) fn new(own: NodeId, machine: MachineClock) -> Self {
        Self { node_id: own, machine, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, ClockState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the time stamp for a new command, or `None` while this node does not know the cluster's time.
    pub(super) fn stamp(&self) -> Option<Timestamp> {
        if is_planted(PlantedFault::ExpiryByLocalClock) {
            return Some(timestamp(clock::steady() + self.machine.wall_ahead()));
        }
        self.state().time.map(|ahead| timestamp(clock::steady() + ahead))
    }

    /// Returns the cluster's time, or that of this machine's wall clock while the cluster's is unknown.
    pub(super) fn now(&self) -> Timestamp {
        timestamp(clock::steady() + self.ahead())
    }

    /// Returns the time that decides which decisions in `ledger` have ended. This node must have applied that ledger.
    /// `None` while this node does not know the time.
    pub(super) fn time_for_ledger(&self, ledger: &Ledger) -> Option<Timestamp> {
        let state = self.state();
        let time = state.time?;
        let ahead = match ledger.clock_set_at().cmp(&state.clock_set_at) {
            // A command that sets the clock may be written but not applied yet. Until then the ends are those of
            // the old time.
            Ordering::Equal => state.time_before_set.unwrap_or(time),
            // That command was just applied, and `follow_ledger` has not run yet.
            Ordering::Greater if state.time_before_set.is_some() => time,
            Ordering::Greater => return Some(ledger.now()),
            Ordering::Less => return None,
        };
        Some(timestamp(clock::steady() + ahead))
    }

    /// Returns by how many microseconds the cluster's time is ahead of the steady clock of this machine.
    pub(super) fn ahead(&self) -> Micros {
        self.state().time.unwrap_or_else(|| self.machine.wall_ahead())
    }

    pub(super) fn differences(&self) -> ClockDifferences {
        self.state().clocks.clone()
    }

    /// Returns this machine's wall clock and the cluster's time, for the response to a ping.
    pub(super) fn current_times(&self) -> (u64, Option<u64>) {
        let micros = |at: Micros| u64::try_from(at).unwrap_or_default();
        let steady = clock::steady();
        (micros(steady + self.machine.wall_ahead()), self.state().time.map(|ahead| micros(steady + ahead)))
    }

    /// Takes the clocks from a member's response to a ping. `took` is the round-trip time.
    pub(super) fn observe_ping(&self, node: NodeId, answer: &PingResponse, took: Duration) {
        let steady = clock::steady();
        // The clocks were read at an unknown moment within the round trip; its middle has the smallest error.
        let uncertain = Micros::try_from(took.as_micros() / 2).unwrap_or_default();
        let then = steady - uncertain;
        let mut state = self.state();
        if let Some(wall) = answer.wall_clock.and_then(|wall| Micros::try_from(wall).ok()) {
            state.wall_clocks.insert(node, (wall - then, steady));
        }
        if let Some(time) = answer.cluster_time.and_then(|time| Micros::try_from(time).ok())
            && answer.leader == node
            && state.leads_since.is_none()
            && answer.clock_set_at == state.clock_set_at
        {
            let reported = time - then;
            if state.time.is_none_or(|known| (known - reported).abs() > uncertain) {
                state.time = Some(reported);
            }
        }
    }

    /// Compares the clocks and, on the leader, slews the cluster's time to the majority's. Returns the time to
    /// which the leader has to set the ledger's clock, if it has to.
    pub(super) fn update(&self, voters: &[NodeId], leads: bool, ledger: &Ledger) -> Option<Timestamp> {
        let (steady, wall) = (clock::steady(), self.machine.wall_ahead());
        let mut state = self.state();
        let passed = steady - state.updated_at.replace(steady).unwrap_or(steady);
        state.compare(self.node_id, wall, voters, steady);
        state.follow_ledger(leads, ledger, steady);
        if !leads {
            state.leads_since = None;
            return None;
        }
        let since = *state.leads_since.get_or_insert(steady);
        let committed = micros(ledger.now()) - steady;
        let Some(time) = state.time else {
            state.time = match state.agreed {
                Some(agreed) => Some(agreed.ahead.max(committed)),
                None if steady - since < MAJORITY_WAIT => None,
                // A former leader leads again at its start, even alone, and perhaps with the only wrong clock.
                None if !state.has_heard_majority(self.node_id, voters) => None,
                // A time that is too early prolongs decisions; one that is too late would end them at once.
                None => {
                    let walls = state.wall_clocks.values().map(|(ahead, _)| *ahead).chain([wall]);
                    Some(walls.min().unwrap_or(wall).max(committed))
                }
            };
            return None;
        };
        let agreed = state.agreed?;
        let difference = agreed.ahead - time.max(committed);
        if difference.abs() <= TOLERANCE {
            let most = passed / SLEW_DIVISOR;
            state.time = Some(time + (agreed.ahead - time).clamp(-most, most));
        }
        let may_set = ledger.version() >= 4
            && state.time_before_set.is_none()
            && state.proposed_at.is_none_or(|proposed_at| steady - proposed_at >= SETTLE_TIME);
        // A ledger whose clock was never set gets one such command even if its time is right. It marks the log index
        // from which this module keeps the time.
        let to = match difference.abs() <= TOLERANCE {
            true if ledger.clock_set_at() == 0 => time,
            false if steady - agreed.since >= SETTLE_TIME => agreed.ahead,
            _ => return None,
        };
        may_set.then(|| {
            state.proposed_at = Some(steady);
            timestamp(steady + to)
        })
    }

    /// Switches to the new time when a command that sets the ledger's clock is written, so that later commands get it.
    pub(super) fn switch_to(&self, to: Timestamp) {
        let mut state = self.state();
        state.time_before_set = state.time;
        state.time = Some(micros(to) - clock::steady());
    }
}

impl ClockState {
    fn compare(&mut self, own: NodeId, wall: Micros, voters: &[NodeId], steady: Micros) {
        self.wall_clocks.retain(|node, (_, heard)| voters.contains(node) && steady - *heard <= CLOCK_EXPIRY);
        let mut clocks: BTreeMap<NodeId, Micros> =
            self.wall_clocks.iter().map(|(node, (ahead, _))| (*node, *ahead)).collect();
        if voters.contains(&own) {
            clocks.insert(own, wall);
        }
        self.agreed = majority(clocks.values().copied().collect(), voters.len()).map(|ahead| {
            let before = self.agreed.filter(|before| (before.ahead - ahead).abs() <= SECOND);
            Agreement { ahead, since: before.map_or(steady, |before| before.since) }
        });
        let reference = self.agreed.map(|agreed| agreed.ahead).or(self.time).unwrap_or(wall);
        clocks.values_mut().for_each(|ahead| *ahead -= reference);
        self.clocks = ClockDifferences { has_majority: self.agreed.is_some(), ahead: clocks };
    }

    /// Returns whether this node and those that have answered are a majority.
    fn has_heard_majority(&self, own: NodeId, voters: &[NodeId]) -> bool {
        let is_heard = |node: &&NodeId| **node == own || self.wall_clocks.contains_key(node);
        voters.iter().filter(is_heard).count() * 2 > voters.len()
    }

    /// Adopts the ledger's clock after a command has set it, and goes back to the old time if such a command was
    /// lost when this node stopped leading.
    fn follow_ledger(&mut self, leads: bool, ledger: &Ledger, steady: Micros) {
        if self.clock_set_at != ledger.clock_set_at() {
            self.clock_set_at = ledger.clock_set_at();
            if self.time.is_some() && self.time_before_set.take().is_none() {
                self.time = Some(micros(ledger.now()) - steady);
            }
        } else if !leads && let Some(before) = self.time_before_set.take() {
            self.time = Some(before);
        }
    }
}

/// Returns the median of the largest group of clocks that agree, if it is a majority of `members`.
fn majority(mut clocks: Vec<Micros>, members: usize) -> Option<Micros> {
    clocks.sort_unstable();
    let agree = |from: usize| {
        let rest = clocks.get(from..).unwrap_or_default();
        let end = rest.partition_point(|clock| Some(clock - TOLERANCE) <= rest.first().copied());
        rest.get(..end).unwrap_or_default()
    };
    let most = (0..clocks.len()).map(agree).max_by_key(|agreeing| agreeing.len())?;
    (most.len() * 2 > members).then(|| most.get(most.len() / 2).copied())?
}

fn micros(at: Timestamp) -> Micros {
    Micros::try_from(at.as_micros()).unwrap_or(Micros::MAX)
}

/// A clock before 1970 counts as 1970: the ledger knows no earlier time.
fn timestamp(at: Micros) -> Timestamp {
    Timestamp::from_micros(u64::try_from(at).unwrap_or_default()).min(Timestamp::MAX_SANE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::trace::TraceParent;
    use netguard_ledger::{Actor, Command, Request, RequestId};

    #[test]
    fn the_time_of_a_ledger_fits_its_decisions_while_the_clock_is_set() {
        let hour = 3_600 * SECOND;
        let (clock, follower) =
            (ClusterClock::new(1, MachineClock::default()), ClusterClock::new(2, MachineClock::default()));
        let mut ledger = Ledger::new();
        assert_eq!(clock.time_for_ledger(&ledger), None, "not known yet");
        clock.state().time = Some(hour);
        follower.state().time = Some(hour);
        let hours = |clock: &ClusterClock, ledger: &Ledger| {
            let ahead = micros(clock.time_for_ledger(ledger).unwrap()) - clock::steady();
            (ahead + hour / 2) / hour
        };
        let to = timestamp(clock::steady() + 5 * hour);
        clock.switch_to(to);
        assert_eq!(hours(&clock, &ledger), 1, "the command is not applied yet");
        let set = Request {
            id: RequestId(1),
            at: timestamp(clock::steady() + hour),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command: Command::SetClock { to },
        };
        ledger.apply(7, &set);
        assert_eq!((hours(&clock, &ledger), hours(&follower, &ledger)), (5, 5));
    }

    #[test]
    fn after_a_start_a_leader_does_not_trust_its_own_clock_alone() {
        let hour = 3_600 * SECOND;
        let hours_ahead = |answer: Option<PingResponse>| {
            let machine = MachineClock::default();
            machine.advance(8 * hour);
            let leader = ClusterClock::new(1, machine);
            leader.state().leads_since = Some(clock::steady() - 2 * MAJORITY_WAIT);
            if let Some(answer) = answer {
                leader.observe_ping(2, &answer, Duration::ZERO);
            }
            leader.update(&[1, 2, 3], true, &Ledger::new());
            leader.stamp().map(|time| (micros(time) - clock::wall() + hour / 2) / hour)
        };
        assert_eq!(hours_ahead(None), None);
        let wall_clock = u64::try_from(clock::wall()).ok();
        assert_eq!(hours_ahead(Some(PingResponse { wall_clock, ..PingResponse::default() })), Some(0));
    }

    #[test]
    fn only_clocks_of_an_agreeing_majority_count() {
        let hour = 3_600 * SECOND;
        assert_eq!(majority(vec![7], 1), Some(7));
        assert_eq!(majority(vec![0, 100, hour], 3), Some(100));
        assert_eq!(majority(vec![-hour, 0, 100], 3), Some(100));
        assert_eq!(majority(vec![0, 100], 3), Some(100), "one clock is missing");
        assert_eq!(majority(vec![0, hour], 3), None, "no majority agrees");
        assert_eq!(majority(vec![0, hour], 2), None);
        assert_eq!(majority(vec![0, hour, 2 * hour], 3), None);
        assert_eq!(majority(vec![0, 1, hour, hour + 1], 4), None);
        assert_eq!(majority(vec![], 0), None);
    }
}
