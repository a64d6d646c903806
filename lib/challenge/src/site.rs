//! The load of one website on this host.

use crate::allowance::{Allowance, BURST, Bucket};
use netguard_core::{policy::Site, time::Timestamp};
use std::time::Duration;

/// A site is calm again after this time below its rate.
const CALM_AFTER: Duration = Duration::from_secs(300);
/// The rate that challenged clients without a pass share at a site that has none.
const DEFAULT_PER_SECOND: u32 = 10;

/// What a site has received.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SiteCounts {
    pub requests: u64,
    pub challenged: u64,
    pub limited: u64,
    pub passes: u64,
    pub peak_per_second: u64,
    pub busy_until: Timestamp,
    pub many_passes_until: Timestamp,
}

#[derive(Debug, Default)]
pub(crate) struct SiteState {
    pub(crate) settings: Site,
    pub(crate) counts: SiteCounts,
    /// For clients without a pass, and for those that have waited instead of solving the puzzle.
    pub(crate) shared: Allowance,
    pub(crate) waited: Allowance,
    demand: Bucket,
    new_passes: Bucket,
    /// The number of the current ten seconds, and their requests.
    window: (u64, u64),
}

impl SiteState {
    pub(crate) fn per_minute(&self) -> u32 {
        self.settings.requests_per_second.unwrap_or(DEFAULT_PER_SECOND).saturating_mul(60)
    }

    /// Counts a request, and returns whether the site is busy.
    pub(crate) fn count(&mut self, has_pass: bool, now: Timestamp) -> bool {
        let (number, per_minute) = (now.as_secs() / BURST.as_secs(), self.per_minute());
        self.window = (number, if self.window.0 == number { self.window.1 + 1 } else { 1 });
        self.counts.requests += 1;
        self.counts.peak_per_second =
            self.counts.peak_per_second.max(self.window.1.div_ceil(BURST.as_secs()));
        if !has_pass
            && self.settings.requests_per_second.is_some()
            && !self.demand.admits(now, per_minute, BURST)
        {
            self.counts.busy_until = now.saturating_add(CALM_AFTER);
        }
        now < self.counts.busy_until
    }

    pub(crate) fn count_new_pass(&mut self, now: Timestamp) {
        self.counts.passes += 1;
        let per_minute = self.per_minute();
        if !self.new_passes.admits(now, per_minute / 2, 6 * BURST) {
            self.counts.many_passes_until = now.saturating_add(CALM_AFTER);
        }
    }

    /// Takes other settings. With another rate, the site begins calm.
    pub(crate) fn set(&mut self, settings: Site) {
        if settings.requests_per_second != self.settings.requests_per_second {
            *self = Self {
                counts: SiteCounts { busy_until: Timestamp::default(), ..self.counts },
                ..Self::default()
            };
        }
        self.settings = settings;
    }
}
