//! Finds the sensor that gave most of the evidence against a subject, whose quota a decision then counts towards.

use super::{
    counts::{Counts, standalone_counts},
    sensors::SensorEpoch,
};
use netguard_core::evidence::{EvidenceRecord, Fact};
use serde::{Deserialize, Serialize};

/// A weighted majority vote (Boyer and Moore, 1981).
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Witness {
    candidate: SensorEpoch,
    /// Saturates, so that old evidence is soon outvoted.
    lead: u8,
}

impl Witness {
    pub(super) fn vote(&mut self, reporter: SensorEpoch, record: &EvidenceRecord, counts: &Counts) {
        let Counts { failed, short_sessions, empty_sessions, protocols, .. } = *counts;
        let facts = standalone_counts(record).filter(|(fact, _)| *fact != Fact::ExcusedEndpoint);
        let adverse = [failed, short_sessions, empty_sessions, protocols, record.looked_for.count()]
            .into_iter()
            .chain(facts.map(|(_, count)| count.into()))
            .chain(record.rules.iter().map(|matches| matches.count));
        let votes = u8::try_from(adverse.fold(0, u64::saturating_add)).unwrap_or(u8::MAX);
        if reporter.sensor() == self.candidate.sensor() {
            *self = Self { candidate: reporter, lead: self.lead.saturating_add(votes) };
        } else if votes < self.lead {
            self.lead -= votes;
        } else if votes > 0 {
            *self = Self { candidate: reporter, lead: (votes - self.lead).max(1) };
        }
    }

    pub(super) fn sensor(self) -> Option<usize> {
        (self.lead > 0).then(|| self.candidate.sensor())
    }

    pub(super) fn renumber(&mut self, new: impl Fn(SensorEpoch) -> Option<SensorEpoch>) {
        *self = new(self.candidate).map_or_else(Self::default, |candidate| Self { candidate, ..*self });
    }
}
