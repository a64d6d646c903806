//! The W3C trace context that follows a decision from the first packet to the kernel rule.

use serde::{Deserialize, Serialize};

/// 2^64 divided by the golden ratio: the increment of a Weyl sequence.
const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;

/// The finalizer of SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators",
/// 2014). It is a bijection, so different inputs have different outputs.
const fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

/// A `traceparent` of version 00 (<https://www.w3.org/TR/trace-context/>), or empty if there is none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceParent(
    /// Only for the stored formats, which have to restore any value.
    #[doc(hidden)]
    pub String,
);

impl TraceParent {
    /// Returns the trace context of a sensor's batch of evidence, not sampled. It is computed from the
    /// sensor's epoch and the batch's sequence number, so a judge that stores these two can refer to the
    /// batch's span without storing its ids.
    #[must_use]
    pub fn for_batch(epoch: u64, sequence: u64) -> Self {
        let place = epoch.wrapping_add(sequence.wrapping_mul(GOLDEN_RATIO));
        // An id of zeros alone is invalid.
        let (trace, span) = (mix(place).max(1), mix(!place).max(1));
        Self(format!("00-{:016x}{trace:016x}-{span:016x}-00", mix(epoch)))
    }

    /// Returns the same context with the sampled flag set, which means that its spans are exported.
    #[must_use]
    pub fn sampled(&self) -> Self {
        self.0.get(..53).map_or_else(Self::default, |ids| Self(format!("{ids}01")))
    }

    #[must_use]
    pub fn is_sampled(&self) -> bool {
        let flags = self.0.get(53..).and_then(|flags| u8::from_str_radix(flags, 16).ok());
        flags.is_some_and(|flags| flags & 1 == 1)
    }

    /// Parses a `traceparent` of version 00. Anything else becomes the empty one, as the specification
    /// requires.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut parts = text.split('-');
        let lower_hex = |part: &str, len: usize| {
            part.len() == len && part.bytes().all(|b| b.is_ascii_digit() || (b'a'..=b'f').contains(&b))
        };
        let good = matches!(
            (parts.next(), parts.next(), parts.next(), parts.next(), parts.next()),
            (Some("00"), Some(trace), Some(span), Some(flags), None)
                if lower_hex(trace, 32) && lower_hex(span, 16) && lower_hex(flags, 2)
                    && trace.bytes().any(|b| b != b'0') && span.bytes().any(|b| b != b'0')
        );
        if good { Self(text.to_owned()) } else { Self::default() }
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the trace id as 32 hex digits, as Jaeger shows it, or an empty text if there is no trace.
    #[must_use]
    pub fn trace_id(&self) -> &str {
        self.0.get(3..35).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::TraceParent;

    #[test]
    fn malformed_trace_contexts_become_empty() {
        let good = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        assert_eq!(TraceParent::parse(good).trace_id(), "4bf92f3577b34da6a3ce929d0e0e4736");
        for bad in [
            "",
            "00",
            "01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            "00-0-0-0",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            &good.to_uppercase(),
            &format!("{good}-x"),
        ] {
            assert!(TraceParent::parse(bad).is_empty(), "{bad}");
        }
    }
    #[test]
    fn trace_contexts_of_batches_are_unique_and_follow_from_their_numbers() {
        let of = TraceParent::for_batch;
        let mut ids = std::collections::BTreeSet::new();
        for (epoch, sequence) in (0..20).flat_map(|epoch| (0..500).map(move |sequence| (epoch, sequence))) {
            let batch = of(epoch, sequence);
            assert_eq!(TraceParent::parse(batch.as_str()), batch, "well formed");
            assert!(ids.insert(batch.trace_id().to_owned()));
        }
        let batch = of(7, 9);
        assert!(!batch.is_sampled() && batch.sampled().is_sampled());
        assert_eq!(batch.sampled().trace_id(), batch.trace_id());
        assert_eq!(
            (TraceParent::default().sampled(), TraceParent::default().is_sampled()),
            Default::default()
        );
    }
}
