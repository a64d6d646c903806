//! A rate that many clients share.
//!
//! All requests draw on one bucket, and a request of a higher rank may empty it further. So lower ranks are refused first.

use netguard_core::{rate::admit_burst, time::Timestamp};
use std::time::Duration;

/// A token bucket, see [`admit_burst`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Bucket(u64);

impl Bucket {
    pub(crate) fn admits(&mut self, now: Timestamp, per_minute: u32, burst: Duration) -> bool {
        admit_burst(self.0, now, per_minute.max(1), burst).map(|next| self.0 = next).is_ok()
    }
}

/// The order in which requests are refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rank {
    /// Its address has had its own share of the rate.
    Heavy,
    Modest,
    /// It is within the share that is reserved for regular clients, or for its class.
    Reserved,
    /// It completes a page that was served.
    Embedded,
}

impl Rank {
    /// Returns the time whose requests may come at once.
    pub(crate) const fn burst(self) -> Duration {
        Duration::from_secs(match self {
            Self::Heavy => 7,
            Self::Modest => 12,
            Self::Reserved => 20,
            Self::Embedded => 60,
        })
    }
}
