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

/// Parses a duration into whole seconds: `4h`, `30 days`, `1h30m`, Go's `3h59m49.57s`, `P30D`, `04:00:00`, words
/// and -1 for [`FOREVER`], or a bare number of `unit` seconds. Returns `None` for any other text, and for less than
/// a second.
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
    } else if let Some(seconds) = parse_clock(text).or_else(|| parse_iso(text)) {
        seconds
    } else {
        parse_units(text)?
    };
    Some(seconds).filter(|seconds| *seconds > 0)
}

/// Parses `04:00:00`, the form in which spreadsheets show a duration.
fn parse_clock(text: &str) -> Option<u64> {
    let parts: Vec<u64> = text.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    match parts.as_slice() {
        [hours, minutes @ 0..60, seconds @ 0..60] => {
            hours.checked_mul(3_600)?.checked_add(minutes * 60 + seconds)
        }
        _ => None,
    }
}

/// Parses `P30D` and `PT4H30M` (ISO 8601). Months and years are refused, since they have no fixed length.
fn parse_iso(text: &str) -> Option<u64> {
    let text = text.to_ascii_lowercase();
    let text = text.strip_prefix('p')?;
    let (days, clock) = text.split_once('t').unwrap_or((text, ""));
    let is_plain = |part: &str, units: &str| part.chars().all(|c| c.is_ascii_digit() || units.contains(c));
    (is_plain(days, "dw") && is_plain(clock, "hms")).then(|| parse_units(&format!("{days}{clock}")))?
}

/// Parses numbers with their units, such as `1h30m`, `2 days 4 hours` and `4H`. Only seconds may have a fraction,
/// which is dropped.
fn parse_units(text: &str) -> Option<u64> {
    let mut total = 0_u64;
    let mut rest = text;
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).filter(|end| *end > 0)?;
        let (number, after) = rest.split_at_checked(digits)?;
        let (after, has_fraction) = match after.strip_prefix('.') {
            Some(fraction) => {
                let unit = fraction.trim_start_matches(|c: char| c.is_ascii_digit());
                if unit.len() == fraction.len() {
                    return None;
                }
                (unit, true)
            }
            None => (after, false),
        };
        let after = after.trim_start();
        let end = after.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(after.len());
        let (unit, next) = after.split_at_checked(end)?;
        // `M` alone is a month, or a mistyped `m`.
        if unit == "M" && total == 0 && next.is_empty() {
            return None;
        }
        let size = match unit.to_ascii_lowercase().as_str() {
            "ms" | "us" | "ns" | "msec" => 0,
            "s" | "sec" | "secs" | "second" | "seconds" => 1,
            _ if has_fraction => return None,
            "m" | "min" | "mins" | "minute" | "minutes" => 60,
            "h" | "hr" | "hrs" | "hour" | "hours" => 3_600,
            "d" | "day" | "days" => 86_400,
            "w" | "week" | "weeks" => 604_800,
            _ => return None,
        };
        total = total.checked_add(number.parse::<u64>().ok()?.checked_mul(size)?)?;
        rest = next.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
    }
    Some(total)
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
