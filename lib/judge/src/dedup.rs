//! Recognises evidence that was sent twice: for each subject, the batches of each sensor that were already counted.

use super::{
    BatchId, MAX_BATCHES,
    compact_time::CompactTime,
    counts::Counts,
    sensor_history::{ALL_PORTS, PORT_BITS, SensorHistory},
    sensors::{SensorEpoch, SensorRegistry},
    sessions::{PackedSessions, Sessions},
    silent_sensors::SilentSensors,
};
use netguard_core::{
    evidence::{DistinctValues, EvidenceRecord, Fact},
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Maximum number of runs for each sensor and subject. A subject that is in every batch needs one run; one that comes
/// and goes needs more. When there are too many, the batches in one gap count as seen.
const MAX_RUNS: usize = 24;
/// Number of runs in one list, which take 2.1 KiB. Beyond it, the batches in one gap count as seen for each new run.
pub(super) const MAX_RUNS_OF_ALL: usize = 108;
/// For how long batches may be sent again. A sensor keeps them for five minutes (`lib/evidence/src/retained.rs`),
/// plus half a minute for the transport. After that time, a gap can no longer be filled.
pub(super) const RETRANSMISSION_TIME: Duration = Duration::from_secs(330);
/// Value of [`SequenceRun::earlier`] for a run that covers all earlier batches. Also used for longer runs, because no
/// sensor keeps that many batches.
const ALL_EARLIER: u16 = u16::MAX;
/// Resolution in seconds for the times of the last failure and login. 254 units cover more than the hour that the
/// policy's windows need.
const WIDTH: u32 = 16;
/// An age of this number of units or more.
const MAX_AGE: u8 = u8::MAX - 1;
const NEVER: u8 = u8::MAX;
/// Up to this number of sensors are never moved to the compact form.
const MAX_UNCOMPACTED: usize = 6;

/// The evidence from one run of successive batches of a sensor. Small, because every sensor of a fleet may report the
/// same subject.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SequenceRun {
    pub(super) reporter: SensorEpoch,
    /// The last batch, and the number of batches before it; [`ALL_EARLIER`] if gaps are included.
    end: u32,
    pub(super) last: CompactTime,
    earlier: u16,
    /// Age of the last failure and the last login relative to `last`, in units of [`WIDTH`], or [`NEVER`].
    failure_age: u8,
    login_age: u8,
    /// A bit for each failed port, so that repeated failures on the same port are recognised. Two ports may share a
    /// bit.
    failed_ports: [u8; 3],
    sessions: PackedSessions,
}

impl SequenceRun {
    fn new(reporter: SensorEpoch, end: u32, earlier: u16, last: CompactTime) -> Self {
        Self {
            reporter,
            end,
            last,
            earlier,
            failure_age: NEVER,
            login_age: NEVER,
            failed_ports: [0; 3],
            sessions: PackedSessions::default(),
        }
    }

    fn start(&self) -> u32 {
        if self.earlier == ALL_EARLIER { 0 } else { self.end.saturating_sub(self.earlier.into()) }
    }

    /// Adds a record of this run.
    pub(super) fn add_record(&mut self, record: &EvidenceRecord, counts: &Counts, at: Timestamp) {
        let at = CompactTime::of(at);
        let time_if = |has_happened: bool| if has_happened { at } else { CompactTime::default() };
        let ports = match record.failed_ports.values() {
            DistinctValues::Exact(ports) => ports.iter().fold(0, |bits, port| bits | bit_of(*port)),
            DistinctValues::Sketch(_) => ALL_PORTS,
        };
        let sessions = Sessions {
            with_payload: record.counters.get(Fact::PayloadSession),
            checks: u64::from(counts.failed == 0 && record.counters.get(Fact::EmptySession) > 0),
        };
        self.add(at, time_if(counts.failed > 0), time_if(counts.short_sessions > 0), ports, sessions);
    }

    fn add(
        &mut self,
        last: CompactTime,
        failed: CompactTime,
        login: CompactTime,
        ports: u32,
        sessions: Sessions,
    ) {
        let (failed, login) = (self.last_failed().max(failed), self.last_login().max(login));
        self.last = self.last.max(last);
        let age_of = |at: CompactTime| match at {
            CompactTime::NEVER => NEVER,
            at => u8::try_from(at.sub_windows_until(WIDTH, self.last)).unwrap_or(MAX_AGE).min(MAX_AGE),
        };
        (self.failure_age, self.login_age) = (age_of(failed), age_of(login));
        let [first, second, third, _] = (self.failed_ports() | ports).to_le_bytes();
        self.failed_ports = [first, second, third];
        self.sessions = sessions.plus(self.sessions.into()).into();
    }

    fn failed_ports(&self) -> u32 {
        let [first, second, third] = self.failed_ports;
        u32::from_le_bytes([first, second, third, 0])
    }

    /// Returns the time for an age: the end of that unit, so that nothing appears older than it is.
    fn time_of_age(&self, age: u8) -> CompactTime {
        match age {
            NEVER => CompactTime::NEVER,
            0 => self.last,
            age => self.last.floor(WIDTH).before((u32::from(age) - 1) * WIDTH + 1),
        }
    }

    pub(super) fn last_failed(&self) -> CompactTime {
        self.time_of_age(self.failure_age)
    }

    pub(super) fn last_login(&self) -> CompactTime {
        self.time_of_age(self.login_age)
    }

    /// Adds the history of a sensor that was among the silent ones.
    pub(super) fn add_history(&mut self, history: &SensorHistory) {
        self.add(
            history.last,
            history.last_failed,
            history.last_login,
            history.failed_ports,
            history.sessions,
        );
    }

    /// Returns the number of batches that are known to exist. Of a run that includes gaps only the last one is.
    fn batches(&self) -> u64 {
        match self.earlier {
            ALL_EARLIER => u64::from(self.end > 0),
            earlier => u64::from(earlier) + 1,
        }
    }
}

/// Returns the bit of a port, chosen by Fibonacci hashing.
fn bit_of(port: u64) -> u32 {
    let hash = port.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
    1 << ((hash * u64::from(PORT_BITS)) >> 32)
}

impl SensorHistory {
    pub(super) fn of(sensor: &[SequenceRun]) -> Self {
        sensor.iter().fold(Self::default(), |sum, run| Self {
            last: sum.last.max(run.last),
            last_failed: sum.last_failed.max(run.last_failed()),
            last_login: sum.last_login.max(run.last_login()),
            sessions: sum.sessions.plus(run.sessions.into()),
            failed_ports: sum.failed_ports | run.failed_ports(),
        })
    }
}

/// Adds a batch with evidence of the time `at`, and returns its run. Returns `None` if the batch was already counted.
/// The runs are sorted by sensor, epoch and sequence number.
pub(super) fn accept(
    all: &mut Vec<SequenceRun>,
    reporter: SensorEpoch,
    sequence: u64,
    at: CompactTime,
) -> Option<&mut SequenceRun> {
    // No sensor sends that many batches in one epoch: ten a second take 13 years.
    let sequence = u32::try_from(sequence).ok()?;
    let next = position_after(all, reporter, sequence);
    let index = match next.checked_sub(1).and_then(|before| Some((before, all.get_mut(before)?))) {
        Some((_, run)) if run.reporter == reporter && sequence <= run.end => return None,
        Some((before, run)) if run.reporter == reporter && run.end.checked_add(1) == Some(sequence) => {
            run.end = sequence;
            run.earlier = run.earlier.saturating_add(1);
            before
        }
        _ => insert(all, next, SequenceRun::new(reporter, sequence, 0, at)),
    };
    let is_adjacent =
        |run: &SequenceRun| run.reporter == reporter && sequence.checked_add(1) == Some(run.start());
    if all.get(index + 1).is_some_and(is_adjacent) {
        merge_with_previous(all, index + 1);
    }
    let index = merge_earlier(all, index);
    all.get_mut(index)
}

/// Returns the run for a record that was already checked for repetition.
pub(super) fn record(
    all: &mut Vec<SequenceRun>,
    reporter: SensorEpoch,
    at: CompactTime,
) -> Option<&mut SequenceRun> {
    let first = all.partition_point(|run| run.reporter < reporter);
    let index = match all.get(first) {
        Some(run) if run.reporter == reporter => first,
        _ => insert(all, first, SequenceRun::new(reporter, 0, ALL_EARLIER, at)),
    };
    all.get_mut(index)
}

/// Returns the position after the last run that begins at or before `sequence`.
fn position_after(all: &[SequenceRun], reporter: SensorEpoch, sequence: u32) -> usize {
    all.partition_point(|run| (run.reporter, run.start()) <= (reporter, sequence))
}

/// Inserts a run, and merges others if there are too many. Returns the new position of the run.
fn insert(all: &mut Vec<SequenceRun>, at: usize, run: SequenceRun) -> usize {
    let (reporter, sequence) = (run.reporter, run.end);
    if all.len() == all.capacity() {
        // Most subjects never have more than one run, and doubling the capacity would waste memory for those with
        // many.
        let remaining = (MAX_RUNS_OF_ALL + 1).saturating_sub(all.len());
        all.reserve_exact((1 + all.len() / 32).min(remaining.max(1)));
    }
    all.insert(at, run);
    let first = all.partition_point(|run| run.reporter < reporter);
    let own = first..all.partition_point(|run| run.reporter <= reporter);
    let crowded =
        if own.len() > MAX_RUNS { Some(own) } else { (all.len() > MAX_RUNS_OF_ALL).then_some(0..all.len()) };
    if let Some(at) = crowded.and_then(|runs| Some(runs.start + expendable_gap(all.get(runs)?)?)) {
        merge_with_previous(all, at);
        merge_earlier(all, at - 1);
    }
    position_after(all, reporter, sequence).saturating_sub(1)
}

/// Returns the position of the run after the gap that is least likely to be filled: the oldest one. A sensor's widest
/// gap is kept for longest, because after a take-over it lies between repeated batches and fresh ones.
fn expendable_gap(all: &[SequenceRun]) -> Option<usize> {
    let mut positions = 0..0;
    let of_sensors = all.chunk_by(|one, next| one.reporter == next.reporter).filter_map(|runs| {
        positions = positions.end..positions.end + runs.len();
        let pairs = runs.iter().zip(runs.iter().skip(1));
        let gaps = pairs.map(|(before, run)| (run.start().saturating_sub(before.end), run.last));
        let widest = gaps.clone().max()?;
        gaps.zip(positions.start + 1..).map(|((width, last), at)| ((width, last) == widest, last, at)).min()
    });
    of_sensors.min().map(|(.., at)| at)
}

/// Counts all batches in the gaps before a run as seen. Returns the new position of the run.
fn close_gaps(all: &mut Vec<SequenceRun>, at: usize) -> usize {
    if let Some(run) = all.get_mut(at) {
        run.earlier = ALL_EARLIER;
    }
    merge_earlier(all, at)
}

/// Merges earlier runs into a run that covers all earlier batches. Returns the new position of the run.
fn merge_earlier(all: &mut Vec<SequenceRun>, mut at: usize) -> usize {
    while let Some(before) = at.checked_sub(1)
        && let (Some(earlier), Some(run)) = (all.get(before), all.get(at))
        && run.earlier == ALL_EARLIER
        && earlier.reporter == run.reporter
    {
        merge_with_previous(all, at);
        at = before;
    }
    at
}

/// Merges a run with the previous one. The batches in a gap between them count as seen.
fn merge_with_previous(all: &mut Vec<SequenceRun>, at: usize) {
    let before = all.remove(at - 1);
    if let Some(run) = all.get_mut(at - 1) {
        run.earlier = if before.earlier != ALL_EARLIER && run.earlier != ALL_EARLIER {
            u16::try_from(run.end.saturating_sub(before.start())).unwrap_or(ALL_EARLIER)
        } else {
            ALL_EARLIER
        };
        run.add_history(&SensorHistory::of(&[before]));
    }
}

/// Removes details that only distinguish new batches from retransmissions, once none can come any more. Moves silent
/// sensors to the compact form if that takes less memory and covers the `longest` window.
pub(super) fn age(
    all: &mut Vec<SequenceRun>,
    silent_sensors: &mut Option<Box<SilentSensors>>,
    now: Timestamp,
    longest: Duration,
) {
    let since = CompactTime::of(now.saturating_sub(RETRANSMISSION_TIME));
    let mut at = all.len();
    while let Some(last) = at.checked_sub(1) {
        at = if all.get(last).is_some_and(|run| run.last < since) { close_gaps(all, last) } else { last };
    }
    if all.len() <= MAX_UNCOMPACTED || longest > SilentSensors::MAX_AGE {
        return;
    }
    let silent = || by_sensor(all).filter(|runs| runs.iter().all(|run| run.last < since));
    let number = |runs: &[SequenceRun]| runs.first().map_or(0, |run| run.reporter.sensor());
    let (runs, highest) =
        silent().fold((0, 0), |(sum, highest), runs| (sum + runs.len(), highest.max(number(runs))));
    if runs <= MAX_UNCOMPACTED || runs * size_of::<SequenceRun>() <= SilentSensors::weight_with(highest) {
        return;
    }
    let silent_sensors = silent_sensors.get_or_insert_default();
    silent().for_each(|runs| silent_sensors.add(number(runs), &SensorHistory::of(runs)));
    let moved: Vec<_> = silent().map(number).collect();
    all.retain(|run| moved.binary_search(&run.reporter.sensor()).is_err());
}

/// Returns the batches of sensors that reported the subject since then: first the newest batch of each sensor, then
/// the previous ones, and so on.
pub(super) fn batches<'a>(
    all: &'a [SequenceRun],
    sensors: &'a SensorRegistry,
    since: CompactTime,
) -> impl Iterator<Item = BatchId> + 'a {
    let nth = move |back: u64| {
        let epochs = all.chunk_by(|one, next| one.reporter == next.reporter);
        let recent = epochs.filter(move |runs| runs.iter().any(|run| run.last >= since));
        recent.filter_map(move |runs| {
            let mut back = back;
            let run = runs.iter().rev().find(|run| {
                let is_there = back < run.batches();
                back = if is_there { back } else { back - run.batches() };
                is_there
            })?;
            sensors.batch(run.reporter, u64::from(run.end) - back)
        })
    };
    // One more than the maximum, because the caller leaves one out.
    (0..=MAX_BATCHES as u64).flat_map(nth)
}

/// Returns the runs of one sensor, regardless of epochs.
pub(super) fn of_sensor(all: &[SequenceRun], sensor: usize) -> &[SequenceRun] {
    let first_of = |sensor| all.partition_point(|run| run.reporter.sensor() < sensor);
    all.get(first_of(sensor)..first_of(sensor + 1)).unwrap_or_default()
}

/// Splits the runs by sensor, regardless of epochs.
pub(super) fn by_sensor(all: &[SequenceRun]) -> impl Iterator<Item = &[SequenceRun]> {
    all.chunk_by(|one, next| one.reporter.sensor() == next.reporter.sensor())
}

#[cfg(test)]
mod tests;
