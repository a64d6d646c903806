//! Estimates the number of distinct values in about a hundred bytes with a multiresolution bitmap (Estan, Varghese
//! and Fisk, "Bitmap algorithms for counting active flows on high speed links", 2003).
//!
//! Each value sets a bit chosen by its hash. Half of the bits record all values, a quarter one in 8, and a quarter
//! one in 64. The estimate uses the first part that still has enough zero bits. A HyperLogLog sketch is twice as
//! exact but takes 2 KiB, and a scanner needs one for each sub-window.
//!
//! The hash is the one by which a [`HllSketch`] chooses a register and its value. So the result is the same whether a
//! sensor sent a sketch or single values.

use datasketches::hll::{HllSketch, HllType, HllUnion};
use netguard_core::evidence::{self, LG_K};
use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};

const REGISTERS: usize = 1 << LG_K;
/// For each part of the bits, the lowest register value that belongs to it. A register value is one more than the
/// number of leading zeros in the hash.
const MIN_REGISTER_VALUES: [u8; 3] = [1, 4, 7];
/// Registers at this distance share a bit in each part, which depends on the highest of them.
const FOLDED_REGISTERS: usize = 512;
/// A part with less than one zero bit in this number is too full, and the next one gives a better estimate.
const MIN_ZERO_FRACTION: u32 = 32;

/// For fast windows. The standard error is 4 % up to a thousand values, 9 % up to ten thousand and 14 % at 65
/// thousand; estimates end at about a hundred thousand. The policy's thresholds for distinct ports, hosts and clients
/// are at most 254.
pub(super) type FineBitmap = Bitmap<16>;
/// For slow windows, whose thresholds are at most 508: 7 % up to five hundred values, 13 % up to five thousand.
pub(super) type CoarseBitmap = Bitmap<8>;

/// Reads the only number that a [`datasketches::hll::Coupon`] writes when it is hashed. This avoids a sketch for each
/// value.
struct CouponHasher(u32);

impl Hasher for CouponHasher {
    fn write_u32(&mut self, number: u32) {
        self.0 = number;
    }

    fn write(&mut self, _: &[u8]) {}

    fn finish(&self) -> u64 {
        self.0.into()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<u8>", into = "Vec<u8>")]
pub(super) struct Bitmap<const WORDS: usize>([u64; WORDS]);

impl<const WORDS: usize> From<Bitmap<WORDS>> for Vec<u8> {
    fn from(bits: Bitmap<WORDS>) -> Self {
        bits.0.into_iter().flat_map(u64::to_le_bytes).collect()
    }
}

impl<const WORDS: usize> From<Vec<u8>> for Bitmap<WORDS> {
    fn from(bytes: Vec<u8>) -> Self {
        let mut bits = Self::new();
        let (words, _) = bytes.as_chunks::<8>();
        bits.0.iter_mut().zip(words).for_each(|(word, bytes)| *word = u64::from_le_bytes(*bytes));
        bits
    }
}

impl<const WORDS: usize> Bitmap<WORDS> {
    pub(super) const fn new() -> Self {
        Self([0; WORDS])
    }

    /// Returns the words of each part.
    fn parts(&self) -> [&[u64]; 3] {
        let (all, few) = self.0.split_at(WORDS / 2);
        let (some, few) = few.split_at(WORDS / 4);
        [all, some, few]
    }

    fn parts_mut(&mut self) -> [&mut [u64]; 3] {
        let (all, few) = self.0.split_at_mut(WORDS / 2);
        let (some, few) = few.split_at_mut(WORDS / 4);
        [all, some, few]
    }

    /// Adds the values of another bitmap, which must be at least as large.
    pub(super) fn merge<const THEIRS: usize>(&mut self, theirs: &Bitmap<THEIRS>) {
        const { assert!(THEIRS >= WORDS, "a smaller bitmap cannot be expanded") };
        for (own, added) in self.parts_mut().into_iter().zip(theirs.parts()) {
            for added in added.chunks(own.len()) {
                own.iter_mut().zip(added).for_each(|(own, added)| *own |= added);
            }
        }
    }

    /// Adds the values of a sketch with 2^[`LG_K`] registers.
    pub(super) fn add_sketch(&mut self, sketch: &HllSketch) {
        if sketch.target_type() != HllType::Hll8 {
            // Sensors send 8-bit sketches. Anything else comes from another program and is converted.
            if let Ok(mut union) = HllUnion::new(LG_K) {
                union.update(sketch);
                self.add_serialized(&union.to_sketch(HllType::Hll8).serialize());
            }
            return;
        }
        self.add_serialized(&sketch.serialize());
    }

    /// Adds values as [`netguard_core::evidence::Distinct`] counts them.
    pub(super) fn add_values(&mut self, values: impl Iterator<Item = u64>) {
        values.for_each(|value| {
            let mut coupon = CouponHasher(0);
            evidence::coupon(value).hash(&mut coupon);
            self.add_coupon(coupon.0);
        });
    }

    /// Adds a coupon: a register's number in 26 bits and its value in 6.
    fn add_coupon(&mut self, coupon: u32) {
        let (register, value) = (coupon as usize % REGISTERS, coupon >> 26);
        for (part, least) in self.parts_mut().into_iter().zip(MIN_REGISTER_VALUES) {
            // Seven in eight values belong to the first part only.
            if value < u32::from(least) {
                return;
            }
            let bit = register % (part.len() * 64);
            if let Some(word) = part.get_mut(bit / 64) {
                *word |= 1 << (bit % 64);
            }
        }
    }

    /// Reads the format of Apache DataSketches: a list or a set of coupons, or one byte for each register.
    fn add_serialized(&mut self, bytes: &[u8]) {
        const LIST: u8 = 0;
        const SET: u8 = 1;
        let begin = match bytes.get(7).map(|mode| mode & 3) {
            Some(LIST) => 8,
            Some(SET) => 12,
            _ => return self.add_registers(bytes.get(40..).unwrap_or_default()),
        };
        let (coupons, _) = bytes.get(begin..).unwrap_or_default().as_chunks::<4>();
        for coupon in coupons {
            self.add_coupon(u32::from_le_bytes(*coupon));
        }
    }

    fn add_registers(&mut self, registers: &[u8]) {
        const {
            assert!(
                WORDS * 32 <= FOLDED_REGISTERS,
                "folding must not merge registers that have separate bits"
            )
        };
        let mut highest = [0; FOLDED_REGISTERS];
        for registers in registers.as_chunks::<FOLDED_REGISTERS>().0 {
            highest
                .iter_mut()
                .zip(registers)
                .for_each(|(highest, register)| *highest = *register.max(highest));
        }
        for (part, least) in self.parts_mut().into_iter().zip(MIN_REGISTER_VALUES) {
            for registers in highest.chunks(part.len() * 64) {
                for (word, registers) in part.iter_mut().zip(registers.as_chunks::<64>().0) {
                    *word |= at_least(least, registers);
                }
            }
        }
    }

    /// Returns the estimated number of distinct values.
    pub(super) fn estimate(&self) -> f64 {
        let mut estimate = 0.0;
        for (part, least) in self.parts().into_iter().zip(MIN_REGISTER_VALUES) {
            let (bits, left) =
                part.iter().fold((0_u32, 0), |(bits, left), word| (bits + 64, left + word.count_zeros()));
            // Linear counting (Whang, Vander-Zanden and Taylor, 1990). If no zero bit is left, this is a lower limit.
            let counted = f64::from(bits) * (f64::from(bits) / f64::from(left).max(0.5)).ln();
            estimate = counted * f64::from(1_u32 << (least - 1));
            if left >= bits / MIN_ZERO_FRACTION {
                break;
            }
        }
        estimate
    }
}

/// Returns a bit for each register whose value is at least `least`.
fn at_least(least: u8, registers: &[u8; 64]) -> u64 {
    const TOPS: u64 = 0x8080_8080_8080_8080;
    /// Multiplying by this gathers the lowest bits of eight bytes in the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    // Register values are at most 63, so the addition sets the top bit exactly if the value is large enough.
    let add = u64::from(0x80 - least) * 0x0101_0101_0101_0101;
    let (eights, _) = registers.as_chunks::<8>();
    eights.iter().rev().fold(0, |bits, eight| {
        let tops = ((u64::from_le_bytes(*eight) & !TOPS) + add) & TOPS;
        bits << 8 | (tops >> 7).wrapping_mul(GATHER) >> 56
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimates_have_the_documented_error_and_equal_those_of_sketches() {
        const ROUNDS: u32 = 100;
        // A third more than the standard errors, because each is measured over a hundred rounds only.
        let limits = [(64, 0.05, 0.07), (500, 0.05, 0.09), (1_000, 0.06, 0.16), (5_000, 0.12, 0.17)];
        for (count, fine_limit, coarse_limit) in limits {
            let (mut fine_squares, mut coarse_squares) = (0.0, 0.0);
            for round in 0..ROUNDS {
                let values = || (0..count).map(|value| u64::from(round) << 32 | value);
                let (mut bits, mut taken) = (FineBitmap::new(), FineBitmap::new());
                bits.add_values(values());
                let mut sketch = HllSketch::new(LG_K, HllType::Hll8).unwrap();
                values().for_each(|value| sketch.update_with_coupon(evidence::coupon(value)));
                taken.add_sketch(&sketch);
                assert_eq!(bits, taken);
                let (mut coarse, mut folded) = (CoarseBitmap::new(), CoarseBitmap::new());
                coarse.add_sketch(&sketch);
                folded.merge(&bits);
                assert_eq!(coarse, folded);
                fine_squares += (bits.estimate() / count as f64 - 1.0).powi(2);
                coarse_squares += (coarse.estimate() / count as f64 - 1.0).powi(2);
            }
            let error = |squares: f64| (squares / f64::from(ROUNDS)).sqrt();
            let (fine, coarse) = (error(fine_squares), error(coarse_squares));
            assert!(fine < fine_limit && coarse < coarse_limit, "{count}: {fine} {coarse}");
        }
        assert!(FineBitmap::new().estimate().abs() < f64::EPSILON);
        let full = Bitmap([u64::MAX; 16]);
        assert!((100_000.0..110_000.0).contains(&full.estimate()), "{}", full.estimate());
    }

    #[test]
    fn sketches_of_other_types_are_accepted() {
        for hll_type in [HllType::Hll4, HllType::Hll6] {
            for count in [5u64, 100, 3_000] {
                let mut sketch = HllSketch::new(LG_K, hll_type).unwrap();
                (0..count).for_each(|value| sketch.update_with_coupon(evidence::coupon(value)));
                let (mut taken, mut bits) = (FineBitmap::new(), FineBitmap::new());
                taken.add_sketch(&sketch);
                bits.add_values(0..count);
                assert_eq!(taken, bits, "{hll_type:?} {count}");
            }
        }
    }
}
