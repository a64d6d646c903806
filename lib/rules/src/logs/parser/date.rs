//! Parses the dates of log lines.

use super::layout::{Date, Layout};
use netguard_core::time::{Timestamp, eve_time};
use std::{sync::LazyLock, time::Duration};

/// The usual formats of dates. The first one that fits is used.
static LAYOUTS: LazyLock<Vec<Layout>> = LazyLock::new(|| {
    let formats = [
        "2006-01-02T15:04:05Z07:00",
        "02/Jan/2006:15:04:05 -0700",
        "Jan _2 15:04:05",
        "Mon Jan _2 15:04:05 2006",
        "2006-01-02 15:04:05",
        "2006/01/02 15:04:05",
        "2006-01-02T15:04:05",
        "2006-01-02 15:04:05Z07:00",
        "2006-01-02 15:04:05 -0700",
        "2006-01-02 15:04:05 -0700 MST",
        "2006-01-02 15:04:05 MST",
        "01/02/2006 15:04:05",
        "02-Jan-2006 15:04:05",
        "2006/01/02 15:04",
        "2006-01-02 15:04",
        "2006/01/02",
        "2006-01-02",
    ];
    formats.map(Layout::new).into()
});

/// A parsed date.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ReadDate {
    pub(super) at: Timestamp,
    /// The date in the format of RFC 3339, with the time zone of the text.
    pub(super) text: String,
    pub(super) has_zone: bool,
}

/// Parses a date in the given format. If `format` is empty or does not fit, tries the usual ones. Without a year,
/// the date is the one nearest to `now`. Without a time zone, it is in UTC.
pub(super) fn read_date(text: &str, format: &str, now: Timestamp) -> Option<ReadDate> {
    let text = text.trim();
    let own = if format.is_empty() { None } else { Layout::new(format).read(text) };
    let date = own.or_else(|| LAYOUTS.iter().find_map(|layout| layout.read(text)));
    match date {
        Some(date) => with_text(&date, now),
        None => read_seconds(text),
    }
}

fn with_text(date: &Date, now: Timestamp) -> Option<ReadDate> {
    let offset = date.offset.unwrap_or_default();
    let seconds = match date.time.year {
        0 => date.time.nearest_to(now, offset),
        _ => date.time.at_offset(offset),
    }?;
    let at = seconds.saturating_add(fraction(&date.decimals));
    let shift = Duration::from_secs(offset.unsigned_abs().into());
    let local = if offset < 0 { seconds.saturating_sub(shift) } else { seconds.saturating_add(shift) };
    let mut text = eve_time(local).get(..19)?.to_owned();
    if !date.decimals.is_empty() {
        text.extend([".", &date.decimals]);
    }
    text.push_str(&match offset {
        0 => "Z".to_owned(),
        _ => {
            let (sign, minutes) = (if offset < 0 { '-' } else { '+' }, offset.unsigned_abs() / 60);
            format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
        }
    });
    Some(ReadDate { at, text, has_zone: date.offset.is_some() })
}

/// Converts the decimals of a second to a duration. Digits below a microsecond are ignored.
fn fraction(decimals: &str) -> Duration {
    let digits: String = decimals.chars().chain("000000".chars()).take(6).collect();
    Duration::from_micros(digits.parse().unwrap_or_default())
}

/// Parses seconds since 1970, with or without decimals.
fn read_seconds(text: &str) -> Option<ReadDate> {
    let (seconds, decimals) = text.split_once('.').unwrap_or((text, ""));
    let is_number = decimals.bytes().all(|digit| digit.is_ascii_digit());
    let seconds = seconds.parse::<u64>().ok().filter(|seconds| *seconds > 0 && is_number)?;
    let at = Timestamp::from_secs(seconds).min(Timestamp::MAX_SANE);
    let text = format!("{}Z", eve_time(at).get(..19)?);
    Some(ReadDate { at: at.saturating_add(fraction(decimals)), text, has_zone: true })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn dates_of_all_programs_are_understood() {
        let now = Timestamp::from_secs(1_700_000_000);
        for (text, format, expected, has_zone) in [
            ("2023-11-14T22:13:20.500Z", "", "2023-11-14T22:13:20.5Z", true),
            ("2023-11-14T22:13:20+01:00", "", "2023-11-14T22:13:20+01:00", true),
            ("14/Nov/2023:22:13:20 -0330", "", "2023-11-14T22:13:20-03:30", true),
            ("Nov  4 22:13:20", "", "2023-11-04T22:13:20Z", false),
            ("Feb 14 22:13:20", "", "2024-02-14T22:13:20Z", false),
            ("Tue Nov 14 22:13:20.880562 2023", "", "2023-11-14T22:13:20.880562Z", false),
            ("2023/11/14 22:13:20", "", "2023-11-14T22:13:20Z", false),
            ("2023-11-14 22:13:20,123", "", "2023-11-14T22:13:20.123Z", false),
            ("11/14/2023 22:13:20.5", "", "2023-11-14T22:13:20.5Z", false),
            ("1700000000.25", "", "2023-11-14T22:13:20Z", true),
            ("231114 22:13:20", "060102 15:04:05", "2023-11-14T22:13:20Z", false),
            ("11/14/2023, 10:13:20 PM", "01/02/2006, 3:04:05 PM", "2023-11-14T22:13:20Z", false),
            ("2023 4 22.13.20 Nov", "2006 2 15.04.05 Jan", "2023-11-04T22:13:20Z", false),
            (
                "2023-11-14 22:13:20.123+0100",
                "2006-01-02 15:04:05.000-0700",
                "2023-11-14T22:13:20.123+01:00",
                true,
            ),
            ("2023-11-14T22:13:20.123Z", "2006-01-02T15:04:05.999Z", "2023-11-14T22:13:20.123Z", false),
        ] {
            let date = read_date(text, format, now).unwrap_or_else(|| panic!("{text}"));
            assert_eq!((date.text.as_str(), date.has_zone), (expected, has_zone), "{text}");
        }
        for wrong in [
            "",
            "yesterday",
            "2023-02-30 10:00:00",
            "14/Nov/2023",
            "99999999999999999999",
            "-5",
            "2023-11-14T22:13:20Zx",
        ] {
            assert_eq!(read_date(wrong, "", now), None, "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn any_text_and_format_can_be_read(text in "([0-9:/ .,+TZ-]|Jan|Mon|PM|\u{e9}){0,12}", format in "([0-9:/ .,TZ_-]|Jan|Mon|PM|\u{e9}){0,12}") {
            let _ = read_date(&text, &format, Timestamp::from_secs(1_700_000_000));
        }
    }
}
