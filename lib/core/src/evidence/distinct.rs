//! Counts distinct values in little memory.

use crate::net::address_to_number;
use datasketches::hll::{Coupon, HllSketch, HllType, HllUnion};
use serde::{Deserialize, Serialize};
use std::{
    hash::{Hash, Hasher},
    net::IpAddr,
};

/// Number of values that are stored exactly. With one more, a sketch replaces them.
const EXACT_MAX: usize = 64;
/// Length of the buffer for new values. In a flood, this many values show without sorting that they are more than can
/// be stored exactly.
const BUFFER_LENGTH: usize = 2 * EXACT_MAX;
/// 2^11 registers: 1 KiB with 4 bits each, and a relative error of 1.04 / sqrt(2^11) = 2.3 % (Flajolet et al., 2007).
pub const LG_K: u8 = 11;
/// Largest serialised sketch accepted from the wire: twice the size of an 8-bit HLL with 2^11 registers and its
/// preamble.
const MAX_SKETCH_BYTES: usize = 4096;

/// Counts distinct values: exactly up to 64, with a HyperLogLog sketch above. Merging is associative, commutative and
/// idempotent in the estimate.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "DistinctWire", into = "DistinctWire")]
pub struct Distinct(DistinctState);

#[derive(Debug, Clone)]
enum DistinctState {
    /// Sorted values.
    Exact(Vec<u64>),
    Sketch(Box<HllSketch>),
}

/// A borrowed view of the values, for code that combines many counts.
#[derive(Debug)]
pub enum DistinctValues<'a> {
    /// Sorted values.
    Exact(&'a [u64]),
    Sketch(&'a HllSketch),
}

/// The serialised form, which is also that of the wire.
#[derive(Serialize, Deserialize)]
struct DistinctWire {
    exact: Vec<u64>,
    sketch: Vec<u8>,
}

impl Default for Distinct {
    fn default() -> Self {
        Self(DistinctState::Exact(Vec::new()))
    }
}

impl PartialEq for Distinct {
    fn eq(&self, other: &Self) -> bool {
        self.exact_values() == other.exact_values() && self.sketch_bytes() == other.sketch_bytes()
    }
}
impl Eq for Distinct {}

impl Distinct {
    /// Reserves memory for all values that are stored exactly.
    pub fn reserve(&mut self) {
        if let DistinctState::Exact(values) = &mut self.0 {
            // One more value is stored for a moment before the sketch replaces them.
            values.reserve_exact((EXACT_MAX + 1).saturating_sub(values.len()));
        }
    }

    /// Removes all values, and keeps the allocation.
    #[inline]
    pub fn clear(&mut self) {
        match &mut self.0 {
            DistinctState::Exact(values) => values.clear(),
            DistinctState::Sketch(_) => *self = Self::default(),
        }
    }

    /// Counts a port.
    #[inline]
    pub fn insert_port(&mut self, port: u16) {
        self.insert(u64::from(port));
    }

    /// Counts an address.
    #[inline]
    pub fn insert_address(&mut self, address: IpAddr) {
        self.insert(address_value(address_to_number(address)));
    }

    /// Returns the value as which [`Self::insert_address`] counts an address.
    #[inline]
    pub fn value_of(address: IpAddr) -> u64 {
        address_value(address_to_number(address))
    }

    /// As [`Self::value_of`], for a result of [`address_to_number`].
    #[inline]
    pub fn value_of_number(number: u128) -> u64 {
        address_value(number)
    }

    /// Counts an address with a port.
    #[inline]
    pub fn insert_endpoint(&mut self, address: IpAddr, port: u16) {
        self.insert(Self::value_of_endpoint(address, port));
    }

    /// Returns the value as which [`Self::insert_endpoint`] counts an endpoint.
    #[must_use]
    #[inline]
    pub fn value_of_endpoint(address: IpAddr, port: u16) -> u64 {
        mix(Self::value_of(address) ^ mix(u64::from(port) | 1 << 32))
    }

    /// Counts a 64-bit value. Equal values count once.
    #[inline]
    pub fn insert(&mut self, value: u64) {
        match &mut self.0 {
            DistinctState::Exact(values) => {
                if let Err(at) = values.binary_search(&value) {
                    values.insert(at, value);
                    self.sketch_if_full();
                }
            }
            DistinctState::Sketch(sketch) => sketch.update_with_coupon(coupon(value)),
        }
    }

    /// Counts values as [`Self::insert`] does, and empties the list. Faster than inserting them one by one, because
    /// they are sorted together.
    pub fn insert_all(&mut self, values: &mut Vec<u64>) {
        if let DistinctState::Exact(known) = &mut self.0 {
            if certainly_exceed_exact_max(known, values) {
                self.replace_by_sketch();
            } else {
                values.sort_unstable();
                values.dedup();
                if known.is_empty() && values.len() <= EXACT_MAX {
                    return known.append(values);
                }
            }
        }
        values.drain(..).for_each(|value| self.insert(value));
    }

    /// Adds a value to a buffer, whose values are counted when it is full.
    #[inline]
    pub fn buffer(&mut self, recent: &mut Vec<u64>, value: u64) {
        if recent.len() == recent.capacity() {
            self.grow_buffer(recent);
        }
        recent.push(value);
    }

    /// Enlarges the buffer: first for a few values, because most subjects have no more, then to its full length.
    /// Counts the values if it is full.
    #[cold]
    fn grow_buffer(&mut self, recent: &mut Vec<u64>) {
        if recent.len() >= BUFFER_LENGTH {
            self.insert_all(recent);
        } else {
            recent.reserve_exact(if recent.is_empty() { 4 } else { BUFFER_LENGTH - recent.len() });
        }
    }

    pub fn merge(&mut self, other: &Self) {
        match (&mut self.0, &other.0) {
            (_, DistinctState::Exact(values)) => {
                for value in values {
                    self.insert(*value);
                }
            }
            (DistinctState::Exact(values), DistinctState::Sketch(theirs)) => {
                let mut sketch = theirs.clone();
                for value in values.iter() {
                    sketch.update_with_coupon(coupon(*value));
                }
                self.0 = DistinctState::Sketch(sketch);
            }
            (DistinctState::Sketch(mine), DistinctState::Sketch(theirs)) => {
                // `new` refuses only a K outside 4 to 21.
                let Ok(mut union) = HllUnion::new(LG_K) else { return };
                union.update(mine);
                union.update(theirs);
                self.0 = DistinctState::Sketch(Box::new(union.to_sketch(HllType::Hll8)));
            }
        }
    }

    pub fn values(&self) -> DistinctValues<'_> {
        match &self.0 {
            DistinctState::Exact(values) => DistinctValues::Exact(values),
            DistinctState::Sketch(sketch) => DistinctValues::Sketch(sketch),
        }
    }

    /// Returns the number of distinct values: exact up to 64, an estimate above (standard error 2.3 %).
    #[must_use]
    pub fn count(&self) -> u64 {
        match &self.0 {
            DistinctState::Exact(values) => values.len() as u64,
            DistinctState::Sketch(sketch) => estimate(sketch.estimate()),
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        matches!(&self.0, DistinctState::Exact(values) if values.is_empty())
    }

    /// Returns the sorted values while they are stored exactly; empty once there is a sketch.
    #[must_use]
    pub fn exact_values(&self) -> Vec<u64> {
        match &self.0 {
            DistinctState::Exact(values) => values.clone(),
            DistinctState::Sketch(_) => Vec::new(),
        }
    }

    /// Returns the serialised sketch (Apache DataSketches HLL format); empty while values are stored exactly.
    #[must_use]
    pub fn sketch_bytes(&self) -> Vec<u8> {
        match &self.0 {
            DistinctState::Exact(_) => Vec::new(),
            DistinctState::Sketch(sketch) => sketch.serialize(),
        }
    }

    /// Creates a count from both parts of the wire form, of which one must be empty.
    ///
    /// Errors: [`DistinctError`] if both parts are given, the list is too long, or the sketch has another format.
    pub fn from_wire(exact: &[u64], sketch: &[u8]) -> Result<Self, DistinctError> {
        if sketch.is_empty() {
            if exact.len() > EXACT_MAX {
                return Err(DistinctError::TooManyValues);
            }
            let mut values = exact.to_vec();
            values.sort_unstable();
            values.dedup();
            return Ok(Self(DistinctState::Exact(values)));
        }
        if !exact.is_empty() || sketch.len() > MAX_SKETCH_BYTES {
            return Err(DistinctError::Malformed);
        }
        let sketch = HllSketch::deserialize(sketch).map_err(|_| DistinctError::Malformed)?;
        if sketch.lg_config_k() != LG_K || !sketch.estimate().is_finite() {
            return Err(DistinctError::Malformed);
        }
        Ok(Self(DistinctState::Sketch(Box::new(sketch))))
    }

    fn sketch_if_full(&mut self) {
        if let DistinctState::Exact(values) = &self.0
            && values.len() > EXACT_MAX
        {
            self.replace_by_sketch();
        }
    }

    /// Replaces the exact values by a sketch of them.
    fn replace_by_sketch(&mut self) {
        let DistinctState::Exact(values) = &self.0 else { return };
        // `new` refuses only a K outside 4 to 21.
        let Ok(mut sketch) = HllSketch::new(LG_K, HllType::Hll8) else { return };
        values.iter().for_each(|value| sketch.update_with_coupon(coupon(*value)));
        self.0 = DistinctState::Sketch(Box::new(sketch));
    }
}

/// Whether the values are certainly more than can be stored exactly: they have more than that many different hashes
/// of 8 bits. False does not mean that they are few enough.
fn certainly_exceed_exact_max(first: &[u64], second: &[u64]) -> bool {
    if first.len() + second.len() <= EXACT_MAX {
        return false;
    }
    let mut hashes = [0_u64; 4];
    for value in first.iter().chain(second) {
        let hash = value.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 56;
        if let Some(word) = hashes.get_mut(hash as usize / 64) {
            *word |= 1 << (hash % 64);
        }
    }
    hashes.iter().map(|word| word.count_ones() as usize).sum::<usize>() > EXACT_MAX
}

/// Returns the entry of a sketch for a value. Hashes the value as 16 bytes, which the hash function takes in one step
/// instead of byte by byte. All sketches that are merged must use this function.
#[inline]
pub fn coupon(value: u64) -> Coupon {
    Coupon::from_value(SingleWrite(value.into()))
}

/// A number that is hashed by one write of 16 bytes. The standard library also writes an integer in one piece, but
/// then the hash function does not see that its length is constant.
struct SingleWrite(u128);

impl Hash for SingleWrite {
    #[inline(always)]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(&self.0.to_le_bytes());
    }
}

/// Converts a sketch's estimate to a count; anything out of range is clamped.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "clamped to the range of u32")]
pub fn estimate(value: f64) -> u64 {
    value.round().clamp(0.0, f64::from(u32::MAX)) as u64
}

/// Returns the value of an address: for IPv4 the address itself, for IPv6 a mix of both halves.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "splits a number into its halves")]
fn address_value(number: u128) -> u64 {
    let (high, low) = ((number >> 64) as u64, number as u64);
    match (high, low >> 32) {
        (0, 0xffff) => low & u64::from(u32::MAX),
        _ => mix(high) ^ mix(low).rotate_left(1),
    }
}

/// Mixes the bits of a value: the finaliser of SplitMix64 (Steele, Lea and Flood, 2014), a bijection of 64 bits.
const fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

impl From<Distinct> for DistinctWire {
    fn from(distinct: Distinct) -> Self {
        Self { exact: distinct.exact_values(), sketch: distinct.sketch_bytes() }
    }
}

impl TryFrom<DistinctWire> for Distinct {
    type Error = DistinctError;

    fn try_from(wire: DistinctWire) -> Result<Self, DistinctError> {
        Self::from_wire(&wire.exact, &wire.sketch)
    }
}

/// Why serialised bytes are no valid distinct count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DistinctError {
    #[error("more than 64 exact values")]
    TooManyValues,
    #[error("not a HyperLogLog sketch with 2^11 registers")]
    Malformed,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_exact_while_small_and_close_when_large() {
        let mut small = Distinct::default();
        (0..64).chain(0..64).for_each(|port| small.insert_port(port));
        assert_eq!(small.count(), 64);
        let mut large = Distinct::default();
        (0..10_000).for_each(|port| large.insert_port(port));
        assert!((9_300..=10_700).contains(&large.count()), "{}", large.count());
        let back = Distinct::from_wire(&large.exact_values(), &large.sketch_bytes()).unwrap();
        assert_eq!(back.count(), large.count());
    }

    #[test]
    fn inserting_together_equals_inserting_one_by_one() {
        for sizes in
            [vec![3, 60], vec![64, 1], vec![40, 40, 40], vec![0, 64, 64], vec![128, 3], vec![9, 128, 900]]
        {
            for different in [1, 61, 1_000] {
                let (mut together, mut singly) = (Distinct::default(), Distinct::default());
                for (round, size) in sizes.iter().enumerate() {
                    let value = |value: u64| value * 7 % different + round as u64;
                    let mut values: Vec<u64> = (0..*size).map(value).collect();
                    values.iter().for_each(|value| singly.insert(*value));
                    together.insert_all(&mut values);
                    assert!(values.is_empty());
                    assert_eq!(together.exact_values(), singly.exact_values());
                    // A sketch's estimate depends a little on the order of the values.
                    assert!(together.count().abs_diff(singly.count()) * 50 <= singly.count());
                }
            }
        }
    }

    #[test]
    fn merging_counts_every_value_once() {
        let make = |range: std::ops::Range<u16>| {
            let mut distinct = Distinct::default();
            range.for_each(|port| distinct.insert_port(port));
            distinct
        };
        for (a, b) in [(0..40, 20..60), (0..40, 20..900), (0..700, 20..60), (0..700, 300..1000)] {
            let union = f64::from(a.end.max(b.end));
            let (mut ab, mut ba) = (make(a.clone()), make(b.clone()));
            ab.merge(&make(b));
            ba.merge(&make(a));
            assert_eq!(ab.count(), ba.count());
            let error = (f64::from(u32::try_from(ab.count()).unwrap()) - union).abs() / union;
            assert!(error < 0.08, "{} of {union}", ab.count());
        }
    }

    #[test]
    fn hostile_bytes_are_refused() {
        assert_eq!(Distinct::from_wire(&[0; 65], &[]), Err(DistinctError::TooManyValues));
        assert_eq!(Distinct::from_wire(&[1], &[1]), Err(DistinctError::Malformed));
        assert_eq!(Distinct::from_wire(&[], &[7; 40]), Err(DistinctError::Malformed));
        assert_eq!(Distinct::from_wire(&[], &[7; 5000]), Err(DistinctError::Malformed));
    }
}
