//! Times in four bytes.

use netguard_core::time::Timestamp;
use serde::{Deserialize, Serialize};

/// A time in whole seconds. Half as large as a [`Timestamp`], for data that exists for each of many subjects; valid
/// until 2106.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct CompactTime(u32);

impl CompactTime {
    /// Before anything that is stored.
    pub(super) const NEVER: Self = Self(0);
    pub(super) const MAX: Self = Self(u32::MAX);

    pub(super) fn of(at: Timestamp) -> Self {
        Self(u32::try_from(at.as_secs()).unwrap_or(u32::MAX))
    }

    /// Returns the beginning of this second.
    pub(super) const fn begin(self) -> Timestamp {
        Timestamp::from_secs(self.0 as u64)
    }

    pub(super) fn before(self, seconds: u32) -> Self {
        Self(self.0.saturating_sub(seconds))
    }

    /// Returns the beginning of the sub-window of `width` seconds that contains this time.
    pub(super) fn floor(self, width: u32) -> Self {
        Self(self.0 - self.0 % width)
    }

    /// Returns the number of sub-windows that began between this time and `now`.
    pub(super) fn sub_windows_until(self, width: u32, now: Self) -> u32 {
        (now.0 / width).saturating_sub(self.0 / width)
    }
}
