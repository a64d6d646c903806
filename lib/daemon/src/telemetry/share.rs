//! Chooses which traces are exported.

use opentelemetry::trace::TraceId;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize, Serializer};
use std::borrow::Cow;

/// Number of random bits at the end of a trace id, by the W3C's Trace Context, level 2.
const RANDOM_BITS: u32 = 56;

/// A share of all traces, chosen by their ids. All processes with the same share choose the same traces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "f64")]
pub struct TraceShare {
    /// Traces are chosen if the random part of their id is below this value.
    threshold: u64,
}

impl Default for TraceShare {
    /// Returns one in a thousand. With 1,000 busy sensors and ten batches a second each, these are ten traces with some
    /// thirty spans a second: about a gigabyte a day.
    fn default() -> Self {
        Self { threshold: (1 << RANDOM_BITS) / 1_000 }
    }
}

impl TryFrom<f64> for TraceShare {
    type Error = String;

    fn try_from(share: f64) -> Result<Self, String> {
        if !(0.0..=1.0).contains(&share) {
            return Err(format!(
                "{share} is not a share of traces: write a number from 0 to 1, such as 0.001"
            ));
        }
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "between 0 and 2^56")]
        let below = (share * (1_u64 << RANDOM_BITS) as f64) as u64;
        Ok(Self { threshold: below })
    }
}

impl Serialize for TraceShare {
    /// Writes the share as people do, rounded to a millionth.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        const PARTS: u64 = 1_000_000;
        let millionths =
            (u128::from(self.threshold) * u128::from(PARTS) + (1 << (RANDOM_BITS - 1))) >> RANDOM_BITS;
        #[allow(clippy::cast_precision_loss, reason = "at most a million")]
        serializer.serialize_f64(millionths as f64 / PARTS as f64)
    }
}

impl JsonSchema for TraceShare {
    fn schema_name() -> Cow<'static, str> {
        "Share".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "number", "title": "number from 0 to 1", "minimum": 0, "maximum": 1})
    }
}

impl TraceShare {
    pub(super) const NONE: Self = Self { threshold: 0 };
    pub(super) const ALL: Self = Self { threshold: 1 << RANDOM_BITS };

    pub(super) fn includes(self, trace: TraceId) -> bool {
        let [.., a, b, c, d, e, f, g] = trace.to_bytes();
        u64::from_be_bytes([0, a, b, c, d, e, f, g]) < self.threshold
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_chooses_the_same_part_of_all_ids() {
        let share = |of: f64| TraceShare::try_from(of).unwrap();
        // Weyl's sequence, which is spread as evenly as possible.
        let ids = || (1..=10_000u128).map(|n| TraceId::from(n.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        let chosen = |of: f64| ids().filter(|id| share(of).includes(*id)).count();
        assert_eq!((chosen(0.0), chosen(1.0)), (0, 10_000));
        assert!((2_400..2_600).contains(&chosen(0.25)), "{}", chosen(0.25));
        assert!(
            ids().all(|id| !share(0.1).includes(id) || share(0.2).includes(id)),
            "a larger share contains a smaller one"
        );
        assert_eq!(share(0.001), TraceShare::default());
        assert_eq!(serde_json::from_str::<TraceShare>("1").unwrap(), share(1.0), "as people write it");
        for share in ["0.001", "0.25", "0.0", "1.0"] {
            assert_eq!(
                serde_json::to_string(&serde_json::from_str::<TraceShare>(share).unwrap()).unwrap(),
                share
            );
        }
        for bad in [-0.1, 1.1, f64::NAN, f64::INFINITY] {
            assert!(TraceShare::try_from(bad).unwrap_err().contains("0.001"));
        }
    }
}
