//! The sensors that reported a subject: when, and with which kind of evidence.

use super::{
    Arrival, BatchId, MAX_BATCHES, RecordContext,
    compact_time::CompactTime,
    dedup::{self, MAX_RUNS_OF_ALL, RETRANSMISSION_TIME, SequenceRun},
    many_sensors::{ManySensors, Totals},
    sensor_history::SensorHistory,
    sensors::{SensorEpoch, SensorRegistry},
    silent_sensors::SilentSensors,
    witness::Witness,
};
use netguard_core::{decision::MAX_SENSORS, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{cell::Cell, collections::BTreeSet, time::Duration};

/// Benign first contacts succeed four times in five (Jung, Paxson, Berger and Balakrishnan, 2004).
const GOOD_HISTORY: i32 = 4;
/// Evidence of this age has waited on its sensor, or is sent again.
const LATE: Duration = Duration::from_secs(30);
/// Seconds between two passes over many sensors.
const AGE_MANY_EVERY: u32 = 60;
/// Width in seconds of the sub-window in which the slow window begins. Its sensors are kept as long as its evidence.
const OLDEST_WIDTH: u32 = 360;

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
    pub(super) working_sessions: u64,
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
        Self {
            filter,
            since,
            count: 0,
            familiar: 0,
            working_sessions: 0,
            has_good_history: false,
            left_out,
            first,
        }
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
        self.reporters.runs.len() <= 1 && self.reporters.silent.is_none() && self.reporters.many.is_none()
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

/// The sensors that reported one subject.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Reporters {
    /// Empty while `many` has the runs.
    runs: Vec<SequenceRun>,
    many: Option<Box<ManySensors>>,
    /// The sensors that fell silent, if they are many. One that reports again stays, for what it reported before.
    silent: Option<Box<SilentSensors>>,
    /// When late evidence last arrived. The times of runs then do not say which batches can still come.
    last_late: CompactTime,
    witness: Witness,
}

impl Reporters {
    /// Adds a record. Returns false if this batch of the sensor was already counted for this subject.
    pub(super) fn accept(&mut self, reporter: SensorEpoch, case: &RecordContext<'_>) -> bool {
        let at = CompactTime::of(case.at);
        !self.silent.as_ref().is_some_and(|silent| silent.has_reported(reporter.sensor(), at))
            && self.add(reporter, Some(case.arrival.sequence), case).is_some()
    }

    /// Adds a record that was already checked for repetition.
    pub(super) fn record(&mut self, reporter: SensorEpoch, case: &RecordContext<'_>) {
        self.add(reporter, None, case);
    }

    fn add(&mut self, reporter: SensorEpoch, sequence: Option<u64>, case: &RecordContext<'_>) -> Option<()> {
        let (RecordContext { record, counts, at, arrival, .. }, sensor) = (*case, reporter.sensor());
        if arrival.now.since(at) >= LATE {
            self.last_late = CompactTime::of(arrival.now);
        }
        if self.is_crowded(arrival.now) || self.many.as_ref().is_some_and(|many| many.needs_more_groups()) {
            self.ungroup();
            self.group_if_many(arrival.now);
        }
        let (before, has_runs) = (self.history_of(sensor), !self.runs_of(sensor).is_empty());
        let runs = self.many.as_mut().and_then(|many| many.group_mut(sensor)).unwrap_or(&mut self.runs);
        let capacity = runs.capacity();
        let run = match sequence {
            Some(sequence) => dedup::accept(runs, reporter, sequence, CompactTime::of(at))?,
            None => dedup::record(runs, reporter, CompactTime::of(at))?,
        };
        run.add_record(record, counts, at);
        if let Some(silent) = before.filter(|_| !has_runs) {
            run.add_history(&silent);
        }
        if let Some(many) = &mut self.many {
            let group = many.group(sensor)?;
            let after = SensorHistory::of(dedup::of_sensor(group, sensor));
            many.capacity += group.capacity().saturating_sub(capacity);
            before.iter().for_each(|before| many.count(before, -1));
            many.count(&after, 1);
        }
        self.witness.vote(reporter, record, counts);
        Some(())
    }

    fn expects_late_evidence(&self, now: Timestamp) -> bool {
        self.last_late > CompactTime::of(now.saturating_sub(RETRANSMISSION_TIME))
    }

    /// Whether one list is too short for the runs: for one of each sensor, or for the gaps that late batches need.
    fn is_crowded(&self, now: Timestamp) -> bool {
        self.runs.len() + usize::from(self.expects_late_evidence(now)) > MAX_RUNS_OF_ALL
    }

    fn group_if_many(&mut self, now: Timestamp) {
        if self.is_crowded(now) || self.histories().nth(MAX_RUNS_OF_ALL).is_some() {
            let histories: Vec<_> = self.histories().map(|(_, history)| history).collect();
            let runs = std::mem::take(&mut self.runs);
            self.many = Some(Box::new(ManySensors::new(runs, &histories, CompactTime::of(now))));
        }
    }

    fn ungroup(&mut self) {
        if let Some(many) = self.many.take() {
            self.runs = many.groups.concat();
            self.runs.sort_by_key(|run| run.reporter);
        }
    }

    /// Gives the sensors the numbers of another judge, and removes those without one.
    pub(super) fn renumber(&mut self, new: impl Fn(SensorEpoch) -> Option<SensorEpoch>) {
        let built_at = self.many.as_ref().map(|many| many.built_at.begin());
        self.ungroup();
        self.runs.retain_mut(|run| new(run.reporter).map(|reporter| run.reporter = reporter).is_some());
        self.runs.sort_by_key(|run| run.reporter);
        if let Some(silent) = &mut self.silent {
            silent.renumber(|sensor| new(SensorEpoch::new(sensor, 0)).map(SensorEpoch::sensor));
        }
        self.witness.renumber(new);
        built_at.into_iter().for_each(|at| self.group_if_many(at));
    }

    fn lists(&self) -> &[Vec<SequenceRun>] {
        self.many.as_ref().map_or(std::slice::from_ref(&self.runs), |many| &many.groups)
    }

    fn runs_of(&self, sensor: usize) -> &[SequenceRun] {
        let runs = self.many.as_ref().and_then(|many| many.group(sensor)).unwrap_or(&self.runs);
        dedup::of_sensor(runs, sensor)
    }

    fn history_of(&self, sensor: usize) -> Option<SensorHistory> {
        match self.runs_of(sensor) {
            [] => self.silent.as_ref()?.get(sensor),
            runs => Some(SensorHistory::of(runs)),
        }
    }

    /// Returns what each sensor reported, with the sensor's number.
    fn histories(&self) -> impl Iterator<Item = (usize, SensorHistory)> {
        let by_sensor = self.lists().iter().flat_map(|runs| dedup::by_sensor(runs));
        let active =
            by_sensor.filter_map(|runs| Some((runs.first()?.reporter.sensor(), SensorHistory::of(runs))));
        let silent = self.silent.iter().flat_map(|silent| silent.members());
        active.chain(silent.filter(|(sensor, _)| self.runs_of(*sensor).is_empty()))
    }

    /// Returns the name of the sensor that gave most of the evidence against a source.
    pub(super) fn witness<'a>(&self, sensors: &'a SensorRegistry) -> Option<&'a str> {
        sensors.name(self.witness.sensor().filter(|sensor| self.history_of(*sensor).is_some())?)
    }

    /// Returns the number of sensors that are familiar with a source which failed there.
    pub(super) fn familiar(&self) -> u64 {
        self.summary(EvidenceFilter::Failures, CompactTime::NEVER).familiar
    }

    /// Returns the numbers of the sensors that reported the subject.
    pub(super) fn sensors(&self) -> impl Iterator<Item = usize> {
        self.histories().map(|(sensor, _)| sensor)
    }

    /// Summarises the sensors that reported such evidence since then.
    fn summary(&self, filter: EvidenceFilter, since: CompactTime) -> ReporterSummary {
        let mut summary = ReporterSummary::of(filter, since);
        let mut totals = Totals::default();
        if let Some(many) = &self.many {
            totals = many.totals(filter as usize, since);
            (summary.left_out, summary.first) = (since.before(1), since);
        } else {
            // `for_each` is faster here than a loop over the chained iterator.
            self.histories().for_each(|(_, history)| {
                let last = filter.last_report(&history);
                if summary.includes(&history) {
                    summary.first = summary.first.min(last);
                    totals.add(&Totals::of(&history), 1);
                } else {
                    summary.left_out = summary.left_out.max(last);
                }
            });
        }
        summary.count = totals.sensors.unsigned_abs().into();
        summary.familiar = totals.familiar.unsigned_abs().into();
        summary.working_sessions = totals.working_sessions.unsigned_abs().into();
        summary.has_good_history = totals.scanned == 0
            && totals.working_sessions >= totals.failed_ports.saturating_mul(GOOD_HISTORY).max(1);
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
        let batches = self.lists().iter().flat_map(|runs| dedup::batches(runs, sensors, since));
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
        if self.many.as_ref().is_some_and(|many| many.built_at > CompactTime::of(now).before(AGE_MANY_EVERY))
        {
            return;
        }
        self.ungroup();
        let since = CompactTime::of(now.saturating_sub(longest)).floor(OLDEST_WIDTH);
        self.runs.retain(|run| run.last >= since);
        self.silent.take_if(|silent| !silent.remove_before(since));
        if !self.expects_late_evidence(now) {
            dedup::age(&mut self.runs, &mut self.silent, now, longest);
        }
        self.runs.shrink_to_fit();
        self.group_if_many(now);
    }

    pub(super) fn weight(&self) -> usize {
        self.runs.capacity() * size_of::<SequenceRun>()
            + self.many.as_ref().map_or(0, |many| many.weight())
            + self.silent.as_ref().map_or(0, |silent| silent.weight())
    }
}
