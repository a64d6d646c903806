//! Measured values on a logarithmic scale.

use serde::{Deserialize, Serialize};

/// A value on a logarithmic scale: doublings of a unit, with 16 fractional bits. An integer, so that every
/// machine computes the same. Zero is level 0; values far below the unit are close to it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Level(pub(super) i32);

const FRACTION_BITS: u32 = 16;

impl Level {
    pub(super) const DOUBLING: i32 = 1 << FRACTION_BITS;

    /// Computes `log2(1 + value / unit)`, linearly interpolated between powers of two. The error is at most
    /// 0.09 doublings.
    pub(super) fn of(value: u64, unit: u64) -> Self {
        let ratio = (u128::from(value) << FRACTION_BITS) / u128::from(unit.max(1)) + (1 << FRACTION_BITS);
        let whole = ratio.ilog2() - FRACTION_BITS;
        let fraction = (ratio >> whole) - (1 << FRACTION_BITS);
        Self(i32::try_from((u128::from(whole) << FRACTION_BITS) + fraction).unwrap_or(i32::MAX))
    }

    /// Returns the value that has this level.
    pub(super) fn value(self, unit: u64) -> u64 {
        let level = u32::try_from(self.0).unwrap_or(0);
        let (whole, fraction) = (level >> FRACTION_BITS, level & ((1 << FRACTION_BITS) - 1));
        let ratio = u128::from(fraction + (1 << FRACTION_BITS)).checked_shl(whole).unwrap_or(u128::MAX);
        let value =
            (ratio.saturating_sub(1 << FRACTION_BITS)).saturating_mul(u128::from(unit)) >> FRACTION_BITS;
        u64::try_from(value).unwrap_or(u64::MAX)
    }

    /// Returns the number of doublings, rounded up.
    pub(super) fn doublings(self) -> u8 {
        u8::try_from(self.0.saturating_add(Self::DOUBLING - 1) >> FRACTION_BITS).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_count_doublings_and_convert_back_to_values() {
        assert_eq!([0, 10, 30, 70].map(|value| Level::of(value, 10).0 / Level::DOUBLING), [0, 1, 2, 3]);
        assert_eq!([0, 1, 10, 11].map(|value| Level::of(value, 10).doublings()), [0, 1, 1, 2]);
        for value in [0, 1, 999, 1 << 20, 123_456_789_012, u64::MAX / 2] {
            let back = Level::of(value, 1 << 10).value(1 << 10);
            assert!(back.abs_diff(value) <= value / 10_000 + 1, "{value}: {back}");
        }
    }
}
