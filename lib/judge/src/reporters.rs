//! The sensors that reported a subject: when, and with which kind of evidence.

use super::{
    Arrival, BatchId, MAX_BATCHES,
    compact_time::CompactTime,
    counts::Counts,
    dedup::{self, SensorHistory, SequenceRun},
    sensors::{SensorEpoch, SensorRegistry},
    silent_sensors::SilentSensors,
};
use netguard_core::{decision::MAX_SENSORS, evidence::EvidenceRecord, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{cell::Cell, collections::BTreeSet, time::Duration};

/// Benign first contacts succeed four times in five (Jung, Paxson, Berger and Balakrishnan, 2004).
const GOOD_HISTORY: u64 = 4;

/// The evidence that a sensor must have reported to be counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EvidenceFilter {
    Anything,
    Failures,
    Logins,
}

impl EvidenceFilter {
    const fn last_report(self, history: &SensorHistory) -> CompactTime {
        match self {
            Self::Anything => history.last,
            Self::Failures => history.last_failed,
            Self::Logins => history.last_login,
        }
    }
}

/// The sensors that reported certain evidence since a certain time.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReporterSummary {
    filter: EvidenceFilter,
    since: CompactTime,
    pub(super) count: u64,
    /// Number of sensors that are [familiar](SensorHistory::is_familiar) with the source.
    pub(super) familiar: u64,
    /// Whether the working connections at all these sensors together are at least [`GOOD_HISTORY`] times the failed
    /// ports.
    pub(super) has_good_history: bool,
    /// The result is the same for every start time after `left_out` and up to `first`: the latest report of a sensor
    /// that is not included, and the earliest of one that is.
    left_out: CompactTime,
    first: CompactTime,
}

impl ReporterSummary {
    pub(super) const NONE: Self = Self::of(EvidenceFilter::Anything, CompactTime::MAX);

    const fn of(filter: EvidenceFilter, since: CompactTime) -> Self {
        let (left_out, first) = (CompactTime::NEVER, CompactTime::MAX);
        Self { filter, since, count: 0, familiar: 0, has_good_history: false, left_out, first }
    }

    fn includes(&self, history: &SensorHistory) -> bool {
        let last = self.filter.last_report(history);
        last > CompactTime::NEVER && last >= self.since
    }

    fn is_valid_since(&self, since: CompactTime) -> bool {
        self.left_out < since && since <= self.first
    }
}

/// The sensors that reported one subject, at one moment. Caches the last result, because rules query many windows
/// that mostly have the same sensors.
#[derive(Debug)]
pub(super) struct ReporterView<'a> {
    reporters: &'a Reporters,
    /// One entry for each [`EvidenceFilter`].
    known: [Cell<Option<ReporterSummary>>; 3],
}

impl<'a> ReporterView<'a> {
    pub(super) fn new(reporters: &'a Reporters) -> Self {
        Self { reporters, known: Default::default() }
    }

    /// Whether at most one sensor reported the subject, in batches without a gap.
    pub(super) fn has_at_most_one_sensor(&self) -> bool {
        self.reporters.runs.len() <= 1 && self.reporters.silent.is_none()
    }

    /// Returns the sensors that reported such evidence since then.
    pub(super) fn since(&self, filter: EvidenceFilter, since: CompactTime) -> ReporterSummary {
        let Some(known) = self.known.get(filter as usize) else { return ReporterSummary::NONE };
        known.get().filter(|summary| summary.is_valid_since(since)).unwrap_or_else(|| {
            let summary = self.reporters.summary(filter, since);
            known.set(Some(summary));
            summary
        })
    }
}

/// The sensors that reported one subject. Each sensor is in one of the two fields.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Reporters {
    runs: Vec<SequenceRun>,
    /// The sensors that fell silent, if they are many.
    silent: Option<Box<SilentSensors>>,
}

impl Reporters {
    /// Adds a record. Returns false, and changes nothing, if this batch of the sensor was already counted for this
    /// subject.
    pub(super) fn accept(
        &mut self,
        reporter: SensorEpoch,
        sequence: u64,
        record: &EvidenceRecord,
        counts: &Counts,
        at: Timestamp,
    ) -> bool {
        let second = CompactTime::of(at);
        if self.silent.as_ref().is_some_and(|silent| silent.has_reported(reporter.sensor(), second)) {
            return false;
        }
        let run = dedup::accept(&mut self.runs, reporter, sequence, second);
        run.map(|run| add_record(run, &mut self.silent, record, counts, at)).is_some()
    }

    /// Adds a record that was already checked for repetition.
    pub(super) fn record(
        &mut self,
        reporter: SensorEpoch,
        record: &EvidenceRecord,
        counts: &Counts,
        at: Timestamp,
    ) {
        if let Some(run) = dedup::record(&mut self.runs, reporter, CompactTime::of(at)) {
            add_record(run, &mut self.silent, record, counts, at);
        }
    }

    /// Returns what each sensor reported, with the sensor's number.
    fn histories(&self) -> impl Iterator<Item = (usize, SensorHistory)> {
        let by_sensor = dedup::by_sensor(&self.runs);
        let active =
            by_sensor.filter_map(|runs| Some((runs.first()?.reporter.sensor(), SensorHistory::of(runs))));
        active.chain(self.silent.iter().flat_map(|silent| silent.members()))
    }

    /// Returns the numbers of the sensors that reported the subject.
    pub(super) fn sensors(&self) -> impl Iterator<Item = usize> {
        self.histories().map(|(sensor, _)| sensor)
    }

    /// Summarises the sensors that reported such evidence since then.
    fn summary(&self, filter: EvidenceFilter, since: CompactTime) -> ReporterSummary {
        let mut summary = ReporterSummary::of(filter, since);
        let (mut all_working, mut all_failed, mut is_search) = (0_u64, 0_u64, false);
        // `for_each` is faster here than a loop over the chained iterator.
        self.histories().for_each(|(_, history)| {
            let last = filter.last_report(&history);
            if !summary.includes(&history) {
                summary.left_out = summary.left_out.max(last);
            } else {
                summary.first = summary.first.min(last);
                summary.count += 1;
                summary.familiar += u64::from(history.is_familiar());
                is_search |= history.is_scan();
                (all_working, all_failed) =
                    (all_working + history.working_sessions, all_failed + history.failed_port_count());
            }
        });
        summary.has_good_history =
            !is_search && all_working > 0 && all_working >= all_failed.saturating_mul(GOOD_HISTORY);
        summary
    }

    /// Returns the batches with evidence about the subject within `window`, except the one that arrives now.
    pub(super) fn batches(
        &self,
        sensors: &SensorRegistry,
        arrival: &Arrival<'_>,
        window: Duration,
    ) -> Vec<BatchId> {
        let since = CompactTime::of(arrival.now.saturating_sub(window));
        let is_arriving = |batch: &BatchId| {
            (&*batch.sensor, batch.epoch, batch.sequence) == (arrival.sensor, arrival.epoch, arrival.sequence)
        };
        let batches = dedup::batches(&self.runs, sensors, since);
        batches.filter(|batch| !is_arriving(batch)).take(MAX_BATCHES).collect()
    }

    /// Returns the sorted names of the sensors in these summaries.
    pub(super) fn names(&self, sensors: &SensorRegistry, reporters: &[&ReporterSummary]) -> Vec<String> {
        let is_included =
            |history: &SensorHistory| reporters.iter().any(|reporters| reporters.includes(history));
        let names: BTreeSet<&str> = self
            .histories()
            .filter(|(_, history)| is_included(history))
            .filter_map(|(sensor, _)| sensors.name(sensor))
            .collect();
        names.into_iter().take(MAX_SENSORS).map(str::to_owned).collect()
    }

    /// Removes sensors whose reports are older than any window, and data that is only needed to recognise
    /// retransmissions.
    pub(super) fn age(&mut self, now: Timestamp, longest: Duration) {
        let since = CompactTime::of(now.saturating_sub(longest));
        self.runs.retain(|run| run.last >= since);
        self.silent.take_if(|silent| !silent.remove_before(since));
        dedup::age(&mut self.runs, &mut self.silent, now, longest);
        self.runs.shrink_to_fit();
    }

    pub(super) fn weight(&self) -> usize {
        self.runs.capacity() * size_of::<SequenceRun>()
            + self.silent.as_ref().map_or(0, |silent| silent.weight())
    }
}

/// Adds a record to a sensor's run. If the sensor was among the silent ones, its history moves back into the run.
fn add_record(
    run: &mut SequenceRun,
    silent: &mut Option<Box<SilentSensors>>,
    record: &EvidenceRecord,
    counts: &Counts,
    at: Timestamp,
) {
    if let Some(history) = silent.as_mut().and_then(|silent| silent.remove(run.reporter.sensor())) {
        run.add_history(&history);
    }
    run.add_record(record, counts, at);
}
