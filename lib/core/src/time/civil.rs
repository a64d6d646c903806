//! Dates and times of day as programs write them into logs.

use super::Timestamp;
use std::borrow::Cow;
use time::{
    Date, Month, OffsetDateTime, UtcDateTime,
    format_description::{BorrowedFormatItem, well_known::Rfc3339},
    macros::format_description,
};

const ACCESS_LOG_FORMAT: &[BorrowedFormatItem<'_>] =
    format_description!("[day]/[month repr:short]/[year]:[hour]:[minute]:[second] +0000");

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A date and a time of day, without a time zone. Any numbers are allowed; some are no time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CivilTime {
    pub year: u16,
    /// 1 to 12.
    pub month: u8,
    pub day: u8,
    pub hour: u8,
    pub minute: u8,
    /// 60 is a leap second.
    pub second: u8,
}

impl CivilTime {
    /// Returns the moment at which a clock shows this time that is `offset` seconds ahead of UTC. `None` if there
    /// is no such time, or if it was before 1970.
    #[must_use]
    pub fn at_offset(self, offset: i32) -> Option<Timestamp> {
        let month = Month::try_from(self.month).ok()?;
        let date = Date::from_calendar_date(self.year.into(), month, self.day).ok()?;
        let leap_second = u8::from(self.second == 60);
        let local = date.with_hms(self.hour, self.minute, self.second - leap_second).ok()?;
        let seconds = local.as_utc().unix_timestamp() + i64::from(leap_second) - i64::from(offset);
        u64::try_from(seconds).ok().map(Timestamp::from_secs)
    }

    /// Does the same as [`Self::at_offset`] for formats without a year: takes the one in which the result is
    /// nearest to `now`.
    #[must_use]
    pub fn nearest_to(self, now: Timestamp, offset: i32) -> Option<Timestamp> {
        let this_year = u16::try_from(to_utc(now).year()).ok()?;
        [this_year.saturating_sub(1), this_year, this_year.saturating_add(1)]
            .into_iter()
            .filter_map(|year| Self { year, ..self }.at_offset(offset))
            .min_by_key(|at| at.since(now).max(now.since(*at)))
    }
}

/// Returns the number of a month, from 1, by the first three letters of its English name.
#[must_use]
pub fn month_from_name(name: &[u8]) -> Option<u8> {
    let is_same = |month: &str| name.eq_ignore_ascii_case(month.as_bytes());
    (1..).zip(MONTHS).find(|(_, month)| is_same(month)).map(|(number, _)| number)
}

/// Formats a time as access logs do, in UTC: `24/Dec/2026:10:43:17 +0000`.
#[must_use]
pub fn access_log_time(at: Timestamp) -> String {
    to_utc(at).format(ACCESS_LOG_FORMAT).unwrap_or_default()
}

/// Returns the date and the time of day, at most those of [`Timestamp::MAX_SANE`].
pub(super) fn to_utc(at: Timestamp) -> UtcDateTime {
    let nanoseconds = i128::from(at.min(Timestamp::MAX_SANE).as_micros()) * 1_000;
    UtcDateTime::from_unix_timestamp_nanos(nanoseconds).unwrap_or(UtcDateTime::MAX)
}

/// Parses a time of RFC 3339, such as `2026-12-24T10:43:17.5+01:00`. The time zone is required; its colon is not.
#[must_use]
pub fn parse_iso_time(text: &[u8]) -> Option<Timestamp> {
    // Suricata and `strftime` write the zone as `+0100`.
    let text = match text {
        [local @ .., sign @ (b'+' | b'-'), hour_1, hour_2, minute_1, minute_2] => {
            Cow::Owned([local, &[*sign, *hour_1, *hour_2, b':', *minute_1, *minute_2]].concat())
        }
        _ => Cow::Borrowed(text),
    };
    let at = OffsetDateTime::parse(str::from_utf8(&text).ok()?, &Rfc3339).ok()?;
    let seconds = u64::try_from(at.unix_timestamp()).ok()?;
    Some(Timestamp::from_secs(seconds).saturating_add_micros(at.microsecond().into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW_YEAR: u64 = 1_767_225_600;

    #[test]
    fn a_time_of_another_zone_is_converted() {
        let time = CivilTime { year: 2026, month: 1, day: 1, hour: 1, minute: 0, second: 0 };
        assert_eq!(time.at_offset(3_600), Some(Timestamp::from_secs(NEW_YEAR)));
        assert_eq!(time.at_offset(-3_600), Some(Timestamp::from_secs(NEW_YEAR + 7_200)));
        for bad in [
            CivilTime { month: 2, day: 29, ..time },
            CivilTime { month: 13, ..time },
            CivilTime { month: 0, ..time },
            CivilTime { day: 0, ..time },
            CivilTime { hour: 24, ..time },
            CivilTime { second: 61, ..time },
            CivilTime { year: 1969, ..time },
            CivilTime { year: 0, ..time },
        ] {
            assert_eq!(bad.at_offset(0), None, "{bad:?}");
        }
    }

    #[test]
    fn a_date_without_year_is_taken_from_the_nearest_one() {
        let new_year = Timestamp::from_secs(NEW_YEAR);
        let time = CivilTime { year: 0, month: 12, day: 31, hour: 23, minute: 59, second: 59 };
        assert_eq!(time.nearest_to(new_year, 0), Some(Timestamp::from_secs(NEW_YEAR - 1)));
        let next = CivilTime { year: 0, month: 1, day: 1, hour: 0, minute: 0, second: 5 };
        let before = Timestamp::from_secs(NEW_YEAR - 3);
        assert_eq!(next.nearest_to(before, 0), Some(Timestamp::from_secs(NEW_YEAR + 5)));
        let leap_day = CivilTime { year: 0, month: 2, day: 29, hour: 0, minute: 0, second: 0 };
        assert_eq!(leap_day.nearest_to(new_year, 0), None, "neither 2025 nor 2026 nor 2027 has it");
    }

    #[test]
    fn times_of_rfc_3339_are_parsed() {
        for (text, micros) in [
            ("2026-01-01T00:00:00Z", 0),
            ("2026-01-01T01:00:00.25+01:00", 250_000),
            ("2025-12-31T16:00:00.123456789-0800", 123_456),
            ("2026-01-01 00:00:00.000001Z", 1),
        ] {
            let expected = Timestamp::from_micros(NEW_YEAR * 1_000_000 + micros);
            assert_eq!(parse_iso_time(text.as_bytes()), Some(expected), "{text}");
        }
        for bad in
            ["", "-", "2026-01-01", "2026-01-01T00:00:00", "2026-02-30T00:00:00Z", "2026-01-01T00:00:00Z "]
        {
            assert_eq!(parse_iso_time(bad.as_bytes()), None, "{bad}");
        }
    }

    #[test]
    fn months_are_known_by_their_english_names() {
        assert_eq!(
            ["Jan", "dec", "Mai", ""].map(|name| month_from_name(name.as_bytes())),
            [Some(1), Some(12), None, None]
        );
    }

    #[test]
    fn times_are_written_as_in_access_logs() {
        assert_eq!(access_log_time(Timestamp::from_secs(1_700_000_000)), "14/Nov/2023:22:13:20 +0000");
        assert_eq!(access_log_time(Timestamp::default()), "01/Jan/1970:00:00:00 +0000");
    }
}
