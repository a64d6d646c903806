//! Turns minutes into findings, samples and scored hours. It has no clock.

use super::{
    hour::Hour,
    minute::{MAX_INITIATORS, Minute, Priority, start_of},
};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
};
use netguard_learn::{Batch, Digests, Model, Sample, Window};
use std::{cmp::Reverse, collections::BTreeMap, net::IpAddr, sync::Arc};

/// Findings of one minute. Coordinators accept only a few findings a day.
pub(super) const MAX_FINDINGS: usize = 16;
/// For each of two models: this hour, the last one, and that of a log that is read late.
const MAX_OPEN_HOURS: usize = 6;

#[derive(Debug, Clone, Default)]
pub struct Models {
    pub active: Option<Arc<Model>>,
    /// It scores hours, and makes no findings.
    pub shadow: Option<Arc<Model>>,
}

#[derive(Debug)]
pub struct Scorer {
    pub(super) models: Models,
    pub(super) digests: Digests,
    /// The windows of one in this number of address-hours are samples. 0: none.
    pub(super) one_in: u32,
    /// Addresses that an hour keeps.
    capacity: usize,
    /// By hour and version.
    hours: BTreeMap<(u32, u64), Hour>,
    unsent: Batch,
    pub(super) forgotten_addresses: u64,
    pub(super) dropped_findings: u64,
}

impl Scorer {
    /// The key of digests in replays. It is fixed, so that an address is the same one in all files.
    pub const REPLAY_KEY: [u8; 32] = [0; 32];

    pub(super) fn new(digests: Digests, capacity: usize) -> Self {
        Self {
            models: Models::default(),
            digests,
            one_in: 0,
            capacity,
            hours: BTreeMap::new(),
            unsent: Batch::default(),
            forgotten_addresses: 0,
            dropped_findings: 0,
        }
    }

    /// Creates a scorer that keeps either all windows as samples, or none.
    #[must_use]
    pub fn for_replay(active: Option<Arc<Model>>, keeps_samples: bool) -> Self {
        let (models, one_in) = (Models { active, shadow: None }, keeps_samples.into());
        Self { models, one_in, ..Self::new(Digests::new(Self::REPLAY_KEY), MAX_INITIATORS) }
    }

    /// Creates a scorer that keeps all windows as samples, for a simulated sensor.
    #[must_use]
    pub fn for_fleet(models: Models, digests: Digests) -> Self {
        Self { models, one_in: 1, ..Self::new(digests, MAX_INITIATORS) }
    }

    /// Scores all windows of a minute, and returns the findings, those about monitored hosts first.
    pub(super) fn score(&mut self, minute: Minute) -> Vec<EvidenceRecord> {
        let mut initiators: Vec<_> = minute.initiators.into_iter().collect();
        initiators.sort_unstable_by_key(|(address, initiator)| (Reverse(initiator.priority), *address));
        self.open_hour(minute.number / 60);
        let mut findings = Vec::new();
        for (address, initiator) in initiators {
            let Some(window) = initiator.window() else { continue };
            let is_monitored = initiator.priority >= Priority::Monitored;
            match self.score_window(minute.number, address, initiator.target, is_monitored, window) {
                Some(_) if findings.len() == MAX_FINDINGS => self.dropped_findings += 1,
                finding => findings.extend(finding),
            }
        }
        self.forgotten_addresses += self.hours.values_mut().map(|hour| hour.trim(self.capacity)).sum::<u64>();
        findings
    }

    /// Returns a finding if the address has now reached the active model's threshold in enough minutes. `target` is
    /// the address itself or one of its peers, in the sensor's networks.
    pub fn score_window(
        &mut self,
        minute: u32,
        address: IpAddr,
        target: IpAddr,
        is_monitored: bool,
        window: Window,
    ) -> Option<EvidenceRecord> {
        let (hour, mut found) = (minute / 60, None);
        for (model, is_active) in [(&self.models.active, true), (&self.models.shadow, false)] {
            let Some(model) = model else { continue };
            let (score, hour) =
                (model.score(&window), self.hours.entry((hour, model.version())).or_default());
            let scores = hour.add(address, is_monitored, minute, score);
            let is_unusual =
                scores.score.lasting().is_some_and(|lasting| lasting.min(score) >= model.threshold());
            if is_active && is_unusual && !scores.is_reported {
                scores.is_reported = true;
                found = Some(finding(model, &window, address, target, minute));
            }
        }
        self.unsent.windows_seen = self.unsent.windows_seen.saturating_add(1);
        if self.one_in > 0 && self.digests.is_sampled(address, hour, self.one_in) {
            let (address, network) = (self.digests.address(address), self.digests.network(address));
            self.unsent.samples.push(Sample { minute, address, network, window });
        }
        found
    }

    /// Closes all hours, and returns them with the samples.
    pub fn finish(&mut self) -> Vec<Batch> {
        self.close_hours_before(u32::MAX);
        self.take_batches()
    }

    /// Counts an hour for each model, even if it gets no address.
    pub(super) fn open_hour(&mut self, hour: u32) {
        for model in self.models.active.iter().chain(&self.models.shadow) {
            self.hours.entry((hour, model.version())).or_default();
        }
        if self.hours.len() > MAX_OPEN_HOURS {
            self.close_hours_before(hour);
        }
    }

    pub(super) fn close_hours_before(&mut self, hour: u32) {
        let open = self.hours.split_off(&(hour, 0));
        for ((hour, version), closed) in std::mem::replace(&mut self.hours, open) {
            self.unsent.hours.push(closed.summary(hour, version, &self.digests));
        }
    }

    /// Returns the samples and closed hours since the last call.
    pub(super) fn take_batches(&mut self) -> Vec<Batch> {
        let Batch { samples, hours, mut windows_seen } = std::mem::take(&mut self.unsent);
        let (mut samples, mut hours) = (samples.into_iter(), hours.into_iter());
        let next = || Batch {
            samples: samples.by_ref().take(Batch::MAX_SAMPLES).collect(),
            hours: hours.by_ref().take(Batch::MAX_HOURS).collect(),
            windows_seen: std::mem::take(&mut windows_seen),
        };
        std::iter::repeat_with(next).take_while(|batch| *batch != Batch::default()).collect()
    }
}

fn finding(model: &Model, window: &Window, address: IpAddr, target: IpAddr, minute: u32) -> EvidenceRecord {
    let (start, end) = (start_of(minute), start_of(minute.saturating_add(1)));
    let mut record = EvidenceRecord::new(Subject::Source(address), start, end);
    (record.first_packet, record.last_packet) = (start, end);
    record.counters.add(Fact::UnusualHour, 1);
    record.peer = format!("model {}: {}", model.version(), model.explain(window));
    record.destinations = vec![target];
    record
}
