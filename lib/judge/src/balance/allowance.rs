//! Limits the refusals that are forgiven within any 24 hours.

use crate::compact_time::CompactTime;
use serde::{Deserialize, Serialize};

const DAY_SECONDS: u32 = 86_400;
const HOUR_SECONDS: u32 = 3_600;

/// The number of forgiven refusals in each of the latest hours that had some.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Allowance(Vec<(CompactTime, u16)>);

impl Allowance {
    /// Forgives up to `wanted` refusals, and returns their number.
    pub(super) fn take(&mut self, wanted: u16, per_day: u16, at: CompactTime) -> u16 {
        let hour = at.floor(HOUR_SECONDS);
        self.0.retain(|(then, _)| *then >= hour.before(DAY_SECONDS));
        let used: u16 = self.0.iter().map(|(_, count)| count).sum();
        let granted = wanted.min(per_day.saturating_sub(used));
        match self.0.iter_mut().find(|(then, _)| *then == hour) {
            Some((_, count)) => *count += granted,
            None if granted > 0 => self.0.push((hour, granted)),
            None => {}
        }
        granted
    }

    /// Whether it has forgiven anything since a time.
    pub(super) fn is_used_since(&self, since: CompactTime) -> bool {
        self.0.iter().any(|(then, _)| *then >= since)
    }

    pub(super) const fn weight(&self) -> usize {
        self.0.capacity() * size_of::<(CompactTime, u16)>()
    }
}
