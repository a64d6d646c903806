//! The time format of Suricata's EVE, which events and records use: ISO 8601 in UTC with microseconds.

use super::Timestamp;

pub(super) const SECONDS_PER_DAY: u64 = 86_400;
/// Days from 0000-03-01 to 1970-01-01.
const DAYS_BEFORE_1970: u64 = 719_468;
/// Days of the 400 years after which the Gregorian calendar repeats.
const DAYS_PER_ERA: u64 = 146_097;

/// Formats a time as `2023-11-14T22:13:20.123456+0000`. The offset has no colon, unlike in RFC 3339.
#[must_use]
pub fn eve_time(at: Timestamp) -> String {
    let at = at.min(Timestamp::MAX_SANE);
    let (days, second) = (at.as_secs() / SECONDS_PER_DAY, at.as_secs() % SECONDS_PER_DAY);
    let (year, month, day) = date(days);
    let (hour, minute, second) = (second / 3_600, second / 60 % 60, second % 60);
    let micros = at.as_micros() % 1_000_000;
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{micros:06}+0000")
}

/// Parses the format of [`eve_time`]. Returns `None` for any other text.
#[must_use]
pub fn parse_eve_time(text: &str) -> Option<Timestamp> {
    let number = |from: usize, to: usize| text.get(from..to)?.parse::<u64>().ok();
    let days = days_since_1970(number(0, 4)?, number(5, 7)?, number(8, 10)?)?;
    let seconds = number(11, 13)? * 3_600 + number(14, 16)? * 60 + number(17, 19)?;
    let at = Timestamp::from_micros((days * SECONDS_PER_DAY + seconds) * 1_000_000 + number(20, 26)?);
    // This also refuses dates that do not exist, and other separators.
    (eve_time(at) == text).then_some(at)
}

/// Returns year, month and day of a day after 1970-01-01.
///
/// Source: Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms", `civil_from_days`. Years begin in
/// March there, so that the leap day is the last one.
pub(super) const fn date(days: u64) -> (u64, u64, u64) {
    let days = days + DAYS_BEFORE_1970;
    let (era, day_of_era) = (days / DAYS_PER_ERA, days % DAYS_PER_ERA);
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = era * 400 + year_of_era;
    (if month <= 2 { year + 1 } else { year }, month, day)
}

/// Returns the number of days from 1970-01-01 to a date; the inverse of [`date`]. The date need not exist,
/// but its numbers have at most four digits.
pub(super) fn days_since_1970(year: u64, month: u64, day: u64) -> Option<u64> {
    let year = if month <= 2 { year.checked_sub(1)? } else { year };
    let (era, year_of_era) = (year / 400, year % 400);
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day.checked_sub(1)?;
    let day_of_era = 365 * year_of_era + year_of_era / 4 - year_of_era / 100 + day_of_year;
    (era * DAYS_PER_ERA + day_of_era).checked_sub(DAYS_BEFORE_1970)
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
