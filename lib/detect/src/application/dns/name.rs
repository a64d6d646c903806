//! Parses domain names.

use crate::application::{Anomaly, Text};

/// Maximum length of a name, including the length bytes (RFC 1035 section 2.3.4).
const MAX_NAME: usize = 255;
/// Maximum number of compression pointers. Each has to point before the previous one, and real names have
/// few.
const MAX_POINTERS: usize = 16;

/// A domain name: its labels as sent, joined with dots. It has to be escaped when shown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Name {
    pub text: Text,
}

impl Name {
    /// Returns the Shannon entropy in thousandths of a bit per byte: log2(n) - (sum of c log2 c) / n.
    /// Computed with integers, so that every machine gives the same result.
    #[must_use]
    pub fn entropy_millibits(&self) -> u16 {
        let bytes = self.text.bytes();
        let mut counts = [0u8; 256];
        // At most 255 * 8 * 2^16. Summed up per byte, since most names are far shorter than the 256 counters.
        let mut sum = 0;
        for byte in bytes {
            if let Some(count) = counts.get_mut(usize::from(*byte)) {
                sum += ENTROPY_INCREMENT.get(usize::from(*count)).copied().unwrap_or_default();
                *count = count.saturating_add(1);
            }
        }
        entropy(sum, bytes.len())
    }
}

/// Parses the name at `at`, and returns it with the offset after it.
pub(super) fn parse_name(message: &[u8], at: usize) -> Result<(Name, usize), Anomaly> {
    let (mut labels, mut length) = (0, 0);
    let end = walk_labels(message, at, |label| (labels, length) = (labels + 1, length + label.len()))?;
    // The name is not compressed, like most questions. Replace the length byte before each label by a dot.
    if end - at == length + labels + 1 {
        let mut text = Text::new(message.get(at + 1..end - 1).unwrap_or_default(), MAX_NAME);
        let (bytes, mut dot) = (text.bytes_mut(), message.get(at).copied().map_or(0, usize::from));
        while let Some(place) = bytes.get_mut(dot) {
            dot += 1 + usize::from(std::mem::replace(place, b'.'));
        }
        return Ok((Name { text }, end));
    }
    parse_compressed(message, at)
}

fn parse_compressed(message: &[u8], at: usize) -> Result<(Name, usize), Anomaly> {
    let mut wire = [0u8; MAX_NAME];
    let mut length = 0;
    let end = walk_labels(message, at, |label| {
        if length > 0 {
            if let Some(dot) = wire.get_mut(length) {
                *dot = b'.';
            }
            length += 1;
        }
        if let Some(place) = wire.get_mut(length..length + label.len()) {
            place.copy_from_slice(label);
        }
        length += label.len();
    })?;
    let text = Text::new(wire.get(..length).unwrap_or_default(), MAX_NAME);
    Ok((Name { text }, end))
}

/// Returns the offset after the name at `at` without parsing it.
pub(super) fn skip_name(message: &[u8], at: usize) -> Result<usize, Anomaly> {
    walk_labels(message, at, |_| {})
}

/// Passes each label of the name at `at` to `handle`, and returns the offset after the name. Compressed
/// names refer to labels earlier in the message (RFC 1035 section 4.1.4). Pointers that lead forward or form
/// a loop are an error.
#[inline]
fn walk_labels<'a>(message: &'a [u8], at: usize, mut handle: impl FnMut(&'a [u8])) -> Result<usize, Anomaly> {
    let (mut length, mut place, mut pointers) = (0, at, 0);
    let mut end = None;
    let mut lowest = at;
    loop {
        let size = *message.get(place).ok_or(Anomaly::DnsMalformed)?;
        match size {
            0 => return Ok(end.unwrap_or(place + 1)),
            1..=63 => {
                let from = place + 1;
                place = from + usize::from(size);
                let label = message.get(from..place).ok_or(Anomaly::DnsMalformed)?;
                // Count a length byte for each label, and one for the root.
                length += 1 + label.len();
                if length + 1 > MAX_NAME {
                    return Err(Anomaly::DnsNameTooLong);
                }
                handle(label);
            }
            0xc0.. => {
                let low = *message.get(place + 1).ok_or(Anomaly::DnsMalformed)?;
                end.get_or_insert(place + 2);
                let target = usize::from(size & 0x3f) << 8 | usize::from(low);
                pointers += 1;
                if target >= lowest || pointers > MAX_POINTERS {
                    return Err(Anomaly::DnsPointerLoop);
                }
                (place, lowest) = (target, target);
            }
            _ => return Err(Anomaly::DnsLabelTooLong),
        }
    }
}

/// Computes the entropy of `bytes` bytes from the sum of c log2 c.
fn entropy(sum: u32, bytes: usize) -> u16 {
    let Some(length) = u32::try_from(bytes).ok().filter(|length| *length > 0) else { return 0 };
    let bits = LOG2.get(bytes).copied().unwrap_or_default().saturating_sub(sum / length);
    u16::try_from((bits * 1_000 + (1 << 15)) >> 16).unwrap_or(u16::MAX)
}

/// Binary logarithms up to the maximum length of a name, with 16 fractional bits.
#[expect(clippy::cast_possible_truncation, reason = "at most 255")]
const LOG2: [u32; MAX_NAME + 1] = {
    let mut table = [0; MAX_NAME + 1];
    let mut number = 1;
    while number <= MAX_NAME {
        table[number] = log2(number as u32);
        number += 1;
    }
    table
};

/// The increase of c log2 c when c grows by one.
#[expect(clippy::cast_possible_truncation, reason = "at most 255")]
const ENTROPY_INCREMENT: [u32; MAX_NAME] = {
    let mut table = [0; MAX_NAME];
    let mut number = 0;
    while number < MAX_NAME {
        let next = number + 1;
        table[number] = next as u32 * LOG2[next] - number as u32 * LOG2[number];
        number += 1;
    }
    table
};

/// Computes a binary logarithm with 16 fractional bits by repeated squaring; 0 for 0.
const fn log2(number: u32) -> u32 {
    let Some(whole) = number.checked_ilog2() else { return 0 };
    let mut result = whole << 16;
    // 1 <= mantissa < 2, with 31 fractional bits.
    let mut mantissa = (number as u64) << (31 - whole);
    let mut bit = 1 << 15;
    while bit > 0 {
        mantissa = (mantissa * mantissa) >> 31;
        if mantissa >= 1 << 32 {
            result |= bit;
            mantissa >>= 1;
        }
        bit >>= 1;
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn the_entropy_matches_the_formula() {
        for (text, expected) in
            [("", 0), ("aaaa", 0), ("ab", 1_000), ("abcd", 2_000), ("www", 0), ("google", 1_918)]
        {
            let name = Name { text: Text::new(text.as_bytes(), MAX_NAME) };
            let found = name.entropy_millibits();
            assert!(found.abs_diff(expected) <= 1, "{text}: {found}");
        }
    }

    proptest! {
        #[test]
        fn uncompressed_names_are_parsed_like_compressed_ones(
            bytes in proptest::collection::vec(prop_oneof![Just(0), 1u8..8, Just(0xc0), any::<u8>()], 0..60),
            at in 0usize..30,
        ) {
            prop_assert_eq!(parse_name(&bytes, at), parse_compressed(&bytes, at));
        }

        #[test]
        fn the_integer_logarithm_is_accurate(number in 1u32..100_000) {
            let exact = f64::from(number).log2() * 65_536.0;
            prop_assert!((f64::from(log2(number)) - exact).abs() < 2.0);
        }
    }
}
