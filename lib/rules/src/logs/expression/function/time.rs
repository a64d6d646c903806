//! Functions for times and durations.

use super::{
    Arguments, Function,
    Kind::{Duration as Durations, List as Lists, Text, Time},
};
use crate::logs::{
    duration::parse_duration,
    expression::{
        scope::Scope,
        structure::difference,
        value::{Failure, Outcome, Value, iso_time},
    },
};
use netguard_core::time::Timestamp;

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "duration",
        parameters: &[Text],
        optional: 0,
        result: Durations,
        is_pure: true,
        call: duration,
    },
    Function { name: "now", parameters: &[], optional: 0, result: Time, is_pure: false, call: now },
    Function {
        name: "TimeNow",
        parameters: &[],
        optional: 0,
        result: Text,
        is_pure: false,
        call: now_as_text,
    },
    Function {
        name: "ParseUnix",
        parameters: &[Text],
        optional: 0,
        result: Text,
        is_pure: true,
        call: parse_unix,
    },
    Function {
        name: "MedianInterval",
        parameters: &[Lists],
        optional: 0,
        result: Durations,
        is_pure: true,
        call: median_interval,
    },
    Function {
        name: "AverageInterval",
        parameters: &[Lists],
        optional: 0,
        result: Durations,
        is_pure: true,
        call: average_interval,
    },
];

fn duration<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let duration = parse_duration(&arguments.text(0)?).ok_or(Failure::Format)?;
    i64::try_from(duration.as_micros()).map(Value::Duration).map_err(|_| Failure::Format)
}

/// Returns the time at which the line was received, since rules have no clock.
fn now<'a>(_: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Time(scope.event.received_at()))
}

fn now_as_text<'a>(_: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::from(iso_time(scope.event.received_at())))
}

/// Converts seconds since 1970 to the format of RFC 3339. Returns an empty text for anything else.
fn parse_unix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let seconds = arguments.text(0)?.split('.').next().and_then(|seconds| seconds.parse::<u64>().ok());
    let at = seconds.filter(|seconds| *seconds > 0).map(Timestamp::from_secs);
    Ok(Value::from(at.map(iso_time).unwrap_or_default()))
}

/// Returns the intervals between consecutive times, in microseconds.
fn intervals(arguments: &mut Arguments<'_>) -> Result<Vec<i64>, Failure> {
    let time = |value| if let Value::Time(at) = value { Ok(at) } else { Err(Failure::Type) };
    let mut times = arguments.list(0)?.iter().map(time).collect::<Result<Vec<_>, _>>()?;
    times.sort_unstable();
    let intervals: Vec<i64> =
        times.iter().zip(times.iter().skip(1)).map(|(one, next)| difference(*next, *one)).collect();
    if intervals.is_empty() { Err(Failure::Missing) } else { Ok(intervals) }
}

fn median_interval<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let mut intervals = intervals(arguments)?;
    intervals.sort_unstable();
    let middle = intervals.len() / 2;
    let at = |index: usize| intervals.get(index).copied().unwrap_or_default();
    Ok(Value::Duration(match intervals.len() % 2 {
        1 => at(middle),
        _ => at(middle - 1).midpoint(at(middle)),
    }))
}

fn average_interval<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let intervals = intervals(arguments)?;
    let count = i64::try_from(intervals.len()).unwrap_or(i64::MAX);
    Ok(Value::Duration(intervals.iter().fold(0, |sum: i64, interval| sum.saturating_add(*interval)) / count))
}
