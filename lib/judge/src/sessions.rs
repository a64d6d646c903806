//! Counts the sessions that show a source to be an ordinary client of a host, in any order of arrival.

use serde::{Deserialize, Serialize};

/// Health checks raise the working sessions up to this number: enough to be familiar, too few for a good history.
const MAX_BY_CHECKS: u8 = 3;
/// Number of distinct counts of checks: from 0 to one more than `MAX_BY_CHECKS`, since the first check does not count.
const CHECK_VALUES: u8 = MAX_BY_CHECKS + 2;
/// Number of values of a byte that hold both counts.
const WITH_CHECKS: u8 = MAX_BY_CHECKS * CHECK_VALUES;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Sessions {
    /// Sessions with payload in both directions.
    pub(super) with_payload: u64,
    /// Records with connections without payload, and without a failure.
    pub(super) checks: u64,
}

impl Sessions {
    pub(super) const fn plus(self, other: Self) -> Self {
        Self {
            with_payload: self.with_payload.saturating_add(other.with_payload),
            checks: self.checks.saturating_add(other.checks),
        }
    }

    /// Returns the number of sessions that worked. A balancer connects again and again without payload, a scan once.
    pub(super) fn working(self) -> u64 {
        let with_checks = self.with_payload.saturating_add(self.checks.saturating_sub(1));
        self.with_payload.max(with_checks.min(MAX_BY_CHECKS.into()))
    }
}

/// [`Sessions`] in one byte, which saturates. Checks are left out where they can no longer change the result.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct PackedSessions(u8);

impl From<Sessions> for PackedSessions {
    fn from(sessions: Sessions) -> Self {
        let [with_payload, checks] =
            [sessions.with_payload, sessions.checks].map(|count| u8::try_from(count).unwrap_or(u8::MAX));
        Self(match with_payload.checked_sub(MAX_BY_CHECKS) {
            Some(further) => further.saturating_add(WITH_CHECKS),
            None => with_payload * CHECK_VALUES + checks.min(CHECK_VALUES - 1),
        })
    }
}

impl From<PackedSessions> for Sessions {
    fn from(PackedSessions(byte): PackedSessions) -> Self {
        let (with_payload, checks) = match byte.checked_sub(WITH_CHECKS) {
            Some(further) => (further + MAX_BY_CHECKS, 0),
            None => (byte / CHECK_VALUES, byte % CHECK_VALUES),
        };
        Self { with_payload: with_payload.into(), checks: checks.into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packing_changes_no_later_sum() {
        let all =
            || (0..8).flat_map(|with_payload| (0..8).map(move |checks| Sessions { with_payload, checks }));
        for (first, second) in all().flat_map(|first| all().map(move |second| (first, second))) {
            let unpacked = Sessions::from(PackedSessions::from(first));
            assert_eq!(unpacked.plus(second).working(), first.plus(second).working(), "{first:?} {second:?}");
        }
        let many = Sessions { with_payload: u64::MAX, checks: u64::MAX };
        assert_eq!(Sessions::from(PackedSessions::from(many)).working(), 243);
    }
}
