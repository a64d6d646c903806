//! Parses durations and end times as people, spreadsheets and programs write them.

use super::FOREVER;
use crate::value;
use netguard_core::time::Timestamp;
use time::{
    Date, OffsetDateTime, PrimitiveDateTime, Time, UtcOffset, format_description::BorrowedFormatItem,
    format_description::well_known::Rfc3339, macros::format_description,
};

/// Words for a duration without an end. fail2ban writes -1.
const NEVER: [&str; 12] = [
    "-1",
    "-1s",
    "forever",
    "for ever",
    "for good",
    "permanent",
    "permanently",
    "perm",
    "never",
    "infinite",
    "infinity",
    "unlimited",
];

/// Limits of a duration's text, and of each number in it. humantime 2.4 panics on a sum of exactly 2^64 seconds.
const MAX_LENGTH: usize = 64;
const MAX_DIGITS: usize = 10;

/// Date formats that are not ambiguous. Without an offset, times are in UTC.
const DATES: [&[BorrowedFormatItem<'_>]; 2] =
    [format_description!("[year]-[month]-[day]"), format_description!("[year]/[month]/[day]")];
const TIMES: [&[BorrowedFormatItem<'_>]; 2] =
    [format_description!("[hour]:[minute]:[second]"), format_description!("[hour]:[minute]")];
/// PostgreSQL leaves out minutes that are zero.
const OFFSETS: [&[BorrowedFormatItem<'_>]; 3] = [
    format_description!("[offset_hour sign:mandatory]:[offset_minute]"),
    format_description!("[offset_hour sign:mandatory][offset_minute]"),
    format_description!("[offset_hour sign:mandatory]"),
];

/// Parses a duration into whole seconds: `4h`, `30 days`, `1h30m`, Go's `3h59m49.57s`, words and -1 for [`FOREVER`],
/// or a bare number of `unit` seconds. Returns `None` for any other text, and for less than a second.
pub fn parse_duration(text: &str, unit: u64) -> Option<u64> {
    let text = text.trim();
    if NEVER.iter().any(|never| text.eq_ignore_ascii_case(never)) {
        return Some(FOREVER);
    }
    // Spreadsheets and data frames write whole numbers as `3600.0`.
    let whole =
        text.split_once('.').filter(|(_, zeros)| !zeros.is_empty() && zeros.bytes().all(|byte| byte == b'0'));
    let number = whole.map_or(text, |(whole, _)| whole);
    let seconds = if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) {
        number.parse::<u64>().ok()?.checked_mul(unit)?
    } else {
        parse_units(text)?
    };
    Some(seconds).filter(|seconds| *seconds > 0)
}

/// Parses numbers with their units, in any letter case.
fn parse_units(text: &str) -> Option<u64> {
    // `M` alone is a month, or a mistyped `m`.
    let is_ambiguous = text.strip_suffix('M').is_some_and(|number| !number.contains(char::is_alphabetic));
    let has_long_number = text.split(char::is_alphabetic).any(|number| {
        let whole = number.split('.').next().unwrap_or(number);
        whole.trim().len() > MAX_DIGITS
    });
    if is_ambiguous || has_long_number || text.len() > MAX_LENGTH {
        return None;
    }
    Some(humantime::parse_duration(&text.to_ascii_lowercase()).ok()?.as_secs())
}

/// Parses an end time, or a remaining duration, into seconds from `now` (in microseconds). 0 means that it has passed.
/// Returns `None` if the text can have more than one meaning, or none.
pub fn parse_end(text: &str, now: u64) -> Option<u64> {
    let exact = parse_date(text).map(|end| u64::try_from(end.unix_timestamp_nanos() / 1_000).unwrap_or(0));
    let is_past = |end: &Timestamp| end.as_micros() < now;
    // The name of a time zone is ambiguous.
    let has_zone = text.contains(':') && text.ends_with('T') && !text.ends_with("GMT");
    let other = || value::time(text).filter(|_| !has_zone).or(value::latest_time(text).filter(is_past));
    if let Some(end) = exact.or_else(|| other().map(Timestamp::as_micros)) {
        return Some(end.saturating_sub(now) / 1_000_000);
    }
    // `cscli` writes the remaining duration. A bare number has no certain unit.
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    parse_duration(text, 1).filter(|_| !is_number)
}

fn parse_date(text: &str) -> Option<OffsetDateTime> {
    if let Ok(moment) = OffsetDateTime::parse(text, &Rfc3339) {
        return Some(moment);
    }
    let text = text.trim_end_matches("UTC").trim_end_matches('Z').trim_end();
    let (day, clock) = text.split_once([' ', 'T']).unwrap_or((text, ""));
    let day = DATES.iter().find_map(|format| Date::parse(day, format).ok())?;
    if clock.is_empty() {
        // A date without a time includes the whole day.
        return Some(PrimitiveDateTime::new(day.next_day()?, Time::MIDNIGHT).assume_utc());
    }
    let (clock, offset) = clock.split_at(clock.find(['+', '-']).unwrap_or(clock.len()));
    let offset = match offset {
        "" => UtcOffset::UTC,
        _ => OFFSETS.iter().find_map(|format| UtcOffset::parse(offset, format).ok())?,
    };
    let clock = clock.trim_end();
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let clock = TIMES.iter().find_map(|format| Time::parse(clock, format).ok())?;
    Some(PrimitiveDateTime::new(day, clock).assume_offset(offset))
}
