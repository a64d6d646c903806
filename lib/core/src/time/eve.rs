//! The time format of Suricata's EVE, which events and records use: ISO 8601 in UTC with microseconds.

use super::{
    Timestamp,
    civil::{parse_iso_time, to_utc},
};
use time::{format_description::BorrowedFormatItem, macros::format_description};

const FORMAT: &[BorrowedFormatItem<'_>] =
    format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]+0000");

/// Formats a time as `2023-11-14T22:13:20.123456+0000`. The offset has no colon, unlike in RFC 3339.
#[must_use]
pub fn eve_time(at: Timestamp) -> String {
    to_utc(at).format(FORMAT).unwrap_or_default()
}

/// Parses the format of [`eve_time`]. Returns `None` for any other text.
#[must_use]
pub fn parse_eve_time(text: &str) -> Option<Timestamp> {
    parse_iso_time(text.as_bytes()).filter(|at| eve_time(*at) == text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn known_dates_are_formatted_and_parsed() {
        for (micros, text) in [
            (0, "1970-01-01T00:00:00.000000+0000"),
            (951_782_400_000_000, "2000-02-29T00:00:00.000000+0000"),
            (1_700_000_000_123_456, "2023-11-14T22:13:20.123456+0000"),
            (1_709_251_199_999_999, "2024-02-29T23:59:59.999999+0000"),
            (253_402_300_799_000_000, "9999-12-31T23:59:59.000000+0000"),
        ] {
            assert_eq!(eve_time(Timestamp::from_micros(micros)), text);
            assert_eq!(parse_eve_time(text), Some(Timestamp::from_micros(micros)));
        }
        assert_eq!(eve_time(Timestamp::from_micros(u64::MAX)), "9999-12-31T23:59:59.000000+0000");
    }

    #[test]
    fn other_texts_are_no_times() {
        for bad in [
            "",
            "2023-02-29T00:00:00.000000+0000",
            "2023-13-01T00:00:00.000000+0000",
            "2023-00-01T00:00:00.000000+0000",
            "2023-01-00T00:00:00.000000+0000",
            "0000-01-01T00:00:00.000000+0000",
            "1969-12-31T23:59:59.000000+0000",
            "2023-11-14T24:00:00.000000+0000",
            "2023-11-14T22:13:20.123456Z",
            "2023-11-14T22:13:20.123456+0100",
            "2023-11-14 22:13:20.123456+0000",
            "+023-11-14T22:13:20.123456+0000",
            "2023-11-14T22:13:20.12345\u{e9}+0000",
        ] {
            assert_eq!(parse_eve_time(bad), None, "{bad}");
        }
    }

    proptest! {
        #[test]
        fn every_time_is_parsed_from_its_text(micros in 0..=Timestamp::MAX_SANE.as_micros()) {
            let at = Timestamp::from_micros(micros);
            prop_assert_eq!(parse_eve_time(&eve_time(at)), Some(at));
        }
    }
}
