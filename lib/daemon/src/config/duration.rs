//! Durations as people write them: `90s`, `1h30m`, `250ms`. A bare number is refused, since it has no unit.

use netguard_core::time::format_duration;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{borrow::Cow, fmt, str::FromStr, time::Duration};

/// A duration in a configuration file: numbers with units, such as `1h30m` or `90 min`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct HumanDuration(pub Duration);

/// Maximum duration: ten years. That is beyond any useful setting, and far from an overflow.
const LONGEST: Duration = Duration::from_secs(10 * 365 * 86_400);

/// Most digits in a duration. Ten years in milliseconds have 12. With 20 or more, humantime can panic on an overflow.
const MAX_DIGITS: usize = 16;

/// Parses a duration such as `1h30m` or `2 days`, in whole milliseconds. The error says what is wrong, and how to
/// write it.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let too_long = || format!("`{text}` is too long: at most 3650d");
    let invalid = || {
        format!(
            "`{text}` is not a duration: write it like 90s, 4h or 1h30m, with the units d, h, m, s and ms"
        )
    };
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    if digits > MAX_DIGITS {
        return Err(too_long());
    }
    if digits > 0 && digits == text.len() {
        return Err(format!("`{text}` has no unit: write it like {text}s, {text}m or {text}h"));
    }
    // `M` can mean minutes or months.
    if text.split(|character: char| !character.is_alphabetic()).any(|unit| unit == "M") {
        return Err(invalid());
    }
    match humantime::parse_duration(&text.to_ascii_lowercase()) {
        Ok(duration) if duration > LONGEST => Err(too_long()),
        Ok(duration) if duration.subsec_nanos().is_multiple_of(1_000_000) => Ok(duration),
        _ => Err(invalid()),
    }
}

impl FromStr for HumanDuration {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse_duration(text).map(Self)
    }
}

impl fmt::Display for HumanDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.0.as_secs(), self.0.subsec_millis()) {
            (seconds, 0) => f.write_str(&format_duration(seconds)),
            (0, milliseconds) => write!(f, "{milliseconds}ms"),
            (seconds, milliseconds) => write!(f, "{}{milliseconds}ms", format_duration(seconds)),
        }
    }
}

impl From<HumanDuration> for Duration {
    fn from(duration: HumanDuration) -> Self {
        duration.0
    }
}

impl Serialize for HumanDuration {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for HumanDuration {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Text;
        impl de::Visitor<'_> for Text {
            type Value = HumanDuration;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration with its unit, like 90s, 4h or 1h30m")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<HumanDuration, E> {
                text.parse().map_err(E::custom)
            }
        }
        // With `deserialize_str`, a bare number would not reach the visitor, which refuses it with a better message.
        deserializer.deserialize_any(Text)
    }
}

impl JsonSchema for HumanDuration {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Duration".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "title": "duration",
            "type": "string",
            "pattern": "^([0-9]+d)?([0-9]+h)?([0-9]+m)?([0-9]+s)?([0-9]+ms)?$"
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn durations_are_parsed_with_their_units() {
        assert_eq!(parse_duration("90s"), Ok(Duration::from_secs(90)));
        assert_eq!(parse_duration("1h30m"), Ok(Duration::from_secs(5_400)));
        assert_eq!(parse_duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(parse_duration("30d"), Ok(Duration::from_secs(30 * 86_400)));
        assert_eq!(parse_duration("2 Days 90 min"), Ok(Duration::from_secs(2 * 86_400 + 5_400)));
    }

    #[test]
    fn ambiguous_durations_are_refused() {
        for bad in ["", "0", "10", "s", "-1s", "1M", "1h 5M", "1ns", "4000d", "18446744073709551615s1000ms"] {
            assert!(parse_duration(bad).is_err(), "{bad}");
        }
        assert!(parse_duration("10").unwrap_err().contains("10s"));
    }

    proptest! {
        #[test]
        fn a_duration_reads_back_as_written(milliseconds in 0_u64..=315_360_000_000) {
            let duration = HumanDuration(Duration::from_millis(milliseconds));
            prop_assert_eq!(duration.to_string().parse::<HumanDuration>(), Ok(duration));
        }

        #[test]
        fn no_text_makes_the_parser_panic(text in ".{0,40}") {
            let _ = text.parse::<HumanDuration>();
        }
    }
}
