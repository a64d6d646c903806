//! Stores the reports of hundreds or thousands of sensors about one subject, so that the work for a record does not
//! grow with their number.

use super::{compact_time::CompactTime, dedup::SequenceRun, sensor_history::SensorHistory, silent_sensors};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Number of sensors in a new group. It may double, which leaves three runs to each sensor.
const GROUP_SIZE: usize = 16;
/// Resolution in seconds of recent times, and the age up to which they are recent: as in the rings of sources.
const FINE_WIDTH: u32 = 10;
const FINE_FOR: u32 = 360;

/// Sums over the histories of sensors.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Totals {
    pub(super) sensors: i32,
    pub(super) familiar: i32,
    pub(super) scanned: i32,
    pub(super) working_sessions: i32,
    pub(super) failed_ports: i32,
}

impl Totals {
    pub(super) fn of(history: &SensorHistory) -> Self {
        Self {
            sensors: 1,
            familiar: history.is_familiar().into(),
            scanned: history.is_scan().into(),
            working_sessions: u16::try_from(history.sessions.working()).unwrap_or(u16::MAX).into(),
            failed_ports: history.failed_ports.count_ones().cast_signed(),
        }
    }

    /// Adds the other sums, or subtracts them if `sign` is -1.
    pub(super) fn add(&mut self, other: &Self, sign: i32) {
        let add = |own: &mut i32, other: i32| *own = own.saturating_add(other.saturating_mul(sign));
        add(&mut self.sensors, other.sensors);
        add(&mut self.familiar, other.familiar);
        add(&mut self.scanned, other.scanned);
        add(&mut self.working_sessions, other.working_sessions);
        add(&mut self.failed_ports, other.failed_ports);
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct ManySensors {
    /// Sorted runs, by the remainder of their sensor's number.
    pub(super) groups: Vec<Vec<SequenceRun>>,
    /// The sensors by the time of their last report, their last failure and their last login.
    by_time: [BTreeMap<CompactTime, Totals>; 3],
    pub(super) built_at: CompactTime,
    sensors: usize,
    /// Capacity of all groups, in runs.
    pub(super) capacity: usize,
}

impl ManySensors {
    /// Distributes sorted runs. `histories` has an entry for each sensor, also for silent ones.
    pub(super) fn new(runs: Vec<SequenceRun>, histories: &[SensorHistory], built_at: CompactTime) -> Self {
        // An odd number also spreads every second or every fourth sensor.
        let groups = vec![Vec::new(); (histories.len() / GROUP_SIZE) | 1];
        let mut many = Self { groups, built_at, capacity: runs.len(), ..Self::default() };
        for run in runs {
            if let Some(group) = many.group_mut(run.reporter.sensor()) {
                group.push(run);
            }
        }
        many.groups.iter_mut().for_each(Vec::shrink_to_fit);
        histories.iter().for_each(|history| many.count(history, 1));
        many
    }

    pub(super) fn group(&self, sensor: usize) -> Option<&Vec<SequenceRun>> {
        self.groups.get(sensor.checked_rem(self.groups.len())?)
    }

    pub(super) fn group_mut(&mut self, sensor: usize) -> Option<&mut Vec<SequenceRun>> {
        let place = sensor.checked_rem(self.groups.len())?;
        self.groups.get_mut(place)
    }

    pub(super) fn needs_more_groups(&self) -> bool {
        self.sensors > 2 * GROUP_SIZE * self.groups.len()
    }

    /// Adds a sensor's history to the sums, or takes it back if `sign` is -1.
    pub(super) fn count(&mut self, history: &SensorHistory, sign: i8) {
        self.sensors = self.sensors.saturating_add_signed(sign.into());
        let times = [history.last, history.last_failed, history.last_login].map(|at| self.rounded(at));
        for (totals, at) in self.by_time.iter_mut().zip(times).filter(|(_, at)| *at > CompactTime::NEVER) {
            totals.entry(at).or_default().add(&Totals::of(history), sign.into());
        }
    }

    fn rounded(&self, at: CompactTime) -> CompactTime {
        let is_recent = at >= self.built_at.before(FINE_FOR).floor(silent_sensors::WIDTH);
        at.floor(if is_recent { FINE_WIDTH } else { silent_sensors::WIDTH })
    }

    /// Returns the sums of the sensors that reported since then. `filter` is a position in `by_time`.
    pub(super) fn totals(&self, filter: usize, since: CompactTime) -> Totals {
        let mut sum = Totals::default();
        if let Some(by_time) = self.by_time.get(filter) {
            by_time.range(self.rounded(since)..).for_each(|(_, totals)| sum.add(totals, 1));
        }
        sum
    }

    pub(super) fn weight(&self) -> usize {
        size_of::<Self>()
            + self.groups.len() * size_of::<Vec<SequenceRun>>()
            + self.capacity * size_of::<SequenceRun>()
            + self.by_time.iter().map(BTreeMap::len).sum::<usize>() * 2 * size_of::<Totals>()
    }
}
