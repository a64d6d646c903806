//! Times as text.

use time::OffsetDateTime;

/// Formats a time in microseconds since 1970 as ISO 8601 in UTC. The text always has the same length, so that sorting the texts sorts the
/// times. Returns `None` for 0 and for times after the year 9999.
#[must_use]
pub fn format_iso(micros: u64) -> Option<String> {
    if micros == 0 {
        return None;
    }
    let time = OffsetDateTime::from_unix_timestamp(i64::try_from(micros / 1_000_000).ok()?).ok()?;
    let (year, month, day) = time.to_calendar_date();
    // A list has hundreds of times, and filling in digits is several times faster than following a description of the format.
    let mut text = *b"0000-00-00T00:00:00.000000Z";
    for (place, mut number) in [
        (0..4, u64::try_from(year).ok().filter(|&year| year <= 9_999)?),
        (5..7, u8::from(month).into()),
        (8..10, day.into()),
        (11..13, time.hour().into()),
        (14..16, time.minute().into()),
        (17..19, time.second().into()),
        (20..26, micros % 1_000_000),
    ] {
        for digit in text.get_mut(place)?.iter_mut().rev() {
            *digit += u8::try_from(number % 10).ok()?;
            number /= 10;
        }
    }
    String::from_utf8(text.into()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use time::macros::format_description;

    /// The first microsecond of the year 10000.
    const END: u64 = 253_402_300_800_000_000;

    #[test]
    fn times_have_the_same_length_and_unknown_ones_no_text() {
        assert_eq!(format_iso(1_700_000_000_000_007).as_deref(), Some("2023-11-14T22:13:20.000007Z"));
        assert_eq!(format_iso(END - 1).as_deref(), Some("9999-12-31T23:59:59.999999Z"));
        assert_eq!([0, END, u64::MAX].map(format_iso), [None, None, None]);
    }

    proptest! {
        #[test]
        fn each_time_has_the_text_that_the_time_crate_writes(micros in 1..END) {
            let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(micros) * 1_000).unwrap();
            let iso = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
            prop_assert_eq!(format_iso(micros), Some(time.format(iso).unwrap()));
        }
    }
}
