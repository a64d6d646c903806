//! Evicts subjects when a limit is reached: the least suspicious first, and among equals those that were silent for
//! longest.
//!
//! Comparing all subjects would take too long in one step. Only a sample is compared, chosen by the secret hash and
//! different each time, so that in the end all subjects are treated alike.

use super::{Judge, compact_time::CompactTime, policy_scope::ScopedKey, subject::SubjectSummary};
use netguard_core::time::Timestamp;
use std::collections::BTreeMap;

/// Maximum number of subjects. An idle one takes some hundred bytes, so all take about 100 MiB.
pub const MAX_SUBJECTS: usize = 200_000;
/// Maximum memory of all subjects in bytes. A subject under a fast scan takes up to some hundred KiB for five
/// minutes.
pub const MAX_BYTES: usize = 256 << 20;
/// Number of subjects compared in one step, of which an eighth is evicted. The rank up to which subjects are evicted
/// deviates by about one hundredth of all subjects from the exact one (one standard deviation).
const SAMPLE_SIZE: usize = 1_024;
/// Weight in bytes of a source that more than a thousand sensors report.
const HEAVY: usize = 32 << 10;

/// The limits, which are lower in tests.
#[derive(Debug, Clone, Copy)]
pub(super) struct JudgeLimits {
    pub(super) subjects: usize,
    pub(super) bytes: usize,
}

impl Default for JudgeLimits {
    fn default() -> Self {
        Self { subjects: MAX_SUBJECTS, bytes: MAX_BYTES }
    }
}

/// How much a subject is worth keeping; subjects with the lowest rank are evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EvictionRank {
    /// False for heavy sources that are decided, while memory is short. They would displace all undecided ones.
    is_affordable: bool,
    /// Whether a decision was proposed. If that were forgotten, it would be proposed again at every further packet.
    is_decided: bool,
    /// False for subjects that only one sensor reported and of which this sensor has more than its share. This way
    /// one hostile or flooded sensor cannot displace what the others saw.
    is_within_share: bool,
    /// Sensors report working sessions once, so monitoring that is forgotten becomes a sweep.
    is_monitoring: bool,
    /// Points as a power of two.
    suspicion: u32,
    /// Whether several sensors reported the subject, or it has returned after an eviction.
    is_recurring: bool,
    last: CompactTime,
}

impl Judge {
    /// Limits the memory of all subjects, copies included, in place of [`MAX_BYTES`].
    #[must_use]
    pub fn with_max_bytes(mut self, bytes: usize) -> Self {
        self.limits.bytes = bytes;
        self
    }

    /// Evicts subjects while a limit is exceeded. Several at once, so that the cost is shared by many records.
    pub(super) fn evict_if_full(&mut self, now: Timestamp) {
        while self.subjects.len() >= self.limits.subjects.max(1) || self.weight > self.limits.bytes {
            let evicted = self.eviction_candidates(now);
            if evicted.is_empty() {
                return;
            }
            for (name, weight) in evicted {
                self.subjects.remove(&name);
                self.weight = self.weight.saturating_sub(weight);
                self.evicted += 1;
                self.evicted_subjects.insert(&name, self.limits.subjects);
            }
        }
    }

    /// Returns an eighth of the compared subjects, with their weights.
    fn eviction_candidates(&mut self, now: Timestamp) -> Vec<(ScopedKey, usize)> {
        let (all, sensors, share) = (self.subjects.len(), self.sensors.len(), self.limits.subjects / 2);
        let sample = self.subjects.sample(SAMPLE_SIZE);
        // Sensors that are the only ones to know more than their share of the subjects, which is half of all if there
        // are several sensors.
        let mut over_share: BTreeMap<usize, usize> = BTreeMap::new();
        if sensors > 1 {
            for sensor in sample.iter().filter_map(|(_, summary, _)| summary.sole_sensor) {
                *over_share.entry(sensor).or_default() += 1;
            }
            over_share.retain(|_, count| *count * all > share * sample.len());
        }
        let is_heavy = |(_, key): &ScopedKey, weight| {
            self.weight > self.limits.bytes && weight > HEAVY && key.address().is_some()
        };
        let rank = |name: &ScopedKey, summary: SubjectSummary, weight| EvictionRank {
            is_affordable: now >= summary.decided_until || !is_heavy(name, weight),
            is_decided: now < summary.decided_until,
            is_within_share: summary.sole_sensor.is_none_or(|sensor| !over_share.contains_key(&sensor)),
            is_monitoring: summary.is_monitoring,
            suspicion: summary.points_log2,
            is_recurring: summary.sole_sensor.is_none() || self.evicted_subjects.contains(name),
            last: summary.last,
        };
        let ranked =
            sample.into_iter().map(|(name, summary, weight)| (rank(&name, summary, weight), name, weight));
        let mut ranked: Vec<_> = ranked.collect();
        let count = ranked.len().div_ceil(8);
        if count < ranked.len() {
            ranked.select_nth_unstable_by_key(count, |(rank, ..)| *rank);
        }
        ranked.into_iter().take(count).map(|(_, name, weight)| (name, weight)).collect()
    }
}
