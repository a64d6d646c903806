//! The fields and methods of `evt` and `queue`, under the names of `CrowdSec`.

use super::value::{Failure, List, Map, Outcome, Structure, Value};
use crate::logs::{
    Event,
    event::{Part, Section},
};
use netguard_core::time::{Timestamp, eve_time};

const SECONDS_PER_DAY: u64 = 86_400;
/// The days of a week, beginning with that of the Unix epoch.
const WEEKDAYS: [&str; 7] = ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"];

/// All fields below `evt` and `queue`, without the entries of maps.
pub(super) const PATHS: &[&str] = &[
    "evt.Parsed",
    "evt.Meta",
    "evt.Enriched",
    "evt.Unmarshaled",
    "evt.Time",
    "evt.StrTime",
    "evt.StrTimeFormat",
    "evt.MarshaledTime",
    "evt.Whitelisted",
    "evt.WhitelistReason",
    "evt.Line.Raw",
    "evt.Line.Src",
    "evt.Line.Module",
    "evt.Line.Labels",
    "evt.Line.Time",
    "evt.Overflow.Whitelisted",
    "evt.Overflow.Alert.Scenario",
    "evt.Overflow.Alert.Remediation",
    "evt.Overflow.Alert.Events",
    "evt.Overflow.Alert.Source.Scope",
    "evt.Overflow.Alert.Source.Value",
    "evt.Overflow.Alert.Source.IP",
    "evt.Overflow.Alert.Source.Range",
    "queue.Queue",
];

impl<'a> Value<'a> {
    /// Returns a field of a structure, or an entry of a map or list. Negative indices count from the end.
    pub(super) fn at(&self, index: &Value<'_>) -> Outcome<'a> {
        match (self, index) {
            (_, Value::Text(name)) => self.member(name),
            (Self::List(list), Value::Int(index)) => {
                list.position(*index).and_then(|index| list.get(index)).ok_or(Failure::Missing)
            }
            (Self::Nil, _) => Err(Failure::Missing),
            _ => Err(Failure::Type),
        }
    }

    /// Returns a field of a structure, or an entry of a map.
    pub(super) fn member(&self, name: &str) -> Outcome<'a> {
        match self {
            Self::Map(map) => Ok(map.get(name)),
            Self::Structure(structure) => structure.get(name).ok_or(Failure::Missing),
            Self::Nil => Err(Failure::Missing),
            _ => Err(Failure::Type),
        }
    }
}

impl<'a> Structure<'a> {
    /// Returns a field, or `None` if there is none of that name.
    pub(super) fn get(self, name: &str) -> Option<Value<'a>> {
        match self {
            Self::Event(event) => event_field(event, name),
            Self::Line(event) => Some(match name {
                "Raw" => Value::from(event.raw()),
                "Src" => Value::from(event.log_path()),
                // In `CrowdSec`, this is the source of a line. Here, all lines count as read from files.
                "Module" => Value::from("file"),
                "Labels" => Value::Map(Map::Section(event, Section::Labels)),
                "Time" => Value::Time(event.received_at()),
                _ => return None,
            }),
            Self::Overflow(event) => Some(match name {
                "Alert" => event.alert().map_or(Value::Nil, |alert| Value::Structure(Self::Alert(alert))),
                "Whitelisted" => Value::Bool(event.whitelisted_by().is_some()),
                _ => return None,
            }),
            Self::Alert(alert) => Some(match name {
                "Scenario" => Value::from(alert.scenario.as_str()),
                "Remediation" => Value::Bool(alert.remediation),
                "Events" => Value::List(List::Events(&alert.events)),
                "Source" => Value::Structure(Self::Source(alert)),
                _ => return None,
            }),
            Self::Source(alert) => Some(Value::from(match name {
                "Scope" => alert.scope.as_str(),
                "Value" => &alert.value,
                "IP" => &alert.ip,
                "Range" => &alert.range,
                _ => return None,
            })),
            Self::Queue(events) => (name == "Queue").then_some(Value::List(List::Events(events))),
        }
    }

    /// Calls a method.
    fn call(self, method: &str, arguments: &[Value<'a>]) -> Outcome<'a> {
        let text = |index: usize| match arguments.get(index) {
            Some(Value::Text(text)) => Ok(&**text),
            _ => Err(Failure::Type),
        };
        match (self, method) {
            (Self::Event(event), "GetType") => {
                Ok(Value::from(if event.alert().is_some() { "overflow" } else { "log" }))
            }
            (Self::Event(event), "GetMeta") => Ok(Map::Section(event, Section::Meta).get(text(0)?)),
            (Self::Event(event), "SetMeta") => {
                match event.set_meta_in_expression(text(0)?, text(1)?.to_owned()) {
                    true => Ok(Value::Bool(true)),
                    false => Err(Failure::Limit),
                }
            }
            (Self::Alert(alert), "GetScope") => Ok(Value::from(alert.scope.as_str())),
            (Self::Alert(alert), "GetValue") => Ok(Value::from(alert.value.as_str())),
            (Self::Alert(alert), "GetScenario") => Ok(Value::from(alert.scenario.as_str())),
            (Self::Alert(alert), "GetEventsCount") => {
                Ok(Value::Int(i64::try_from(alert.events.len()).unwrap_or(i64::MAX)))
            }
            _ => Err(Failure::Missing),
        }
    }
}

fn event_field<'a>(event: &'a Event, name: &str) -> Option<Value<'a>> {
    let section = |section| Value::Map(Map::Section(event, section));
    Some(match name {
        "Parsed" => section(Section::Parsed),
        "Meta" => section(Section::Meta),
        "Enriched" => section(Section::Enriched),
        "Unmarshaled" => Value::Map(Map::Unmarshaled(event)),
        "Time" => Value::Time(event.at()),
        "StrTime" => Value::from(event.other(Part::Date)),
        "StrTimeFormat" => Value::from(event.other(Part::DateFormat)),
        "MarshaledTime" => Value::from(event.other(Part::MarshaledDate)),
        "Whitelisted" => Value::Bool(event.whitelisted_by().is_some()),
        "WhitelistReason" => Value::from(event.whitelisted_by().unwrap_or_default()),
        "Line" => Value::Structure(Structure::Line(event)),
        "Overflow" => Value::Structure(Structure::Overflow(event)),
        _ => return None,
    })
}

/// All methods, with their numbers of arguments.
pub(super) const METHODS: &[(&str, usize)] = &[
    ("GetType", 0),
    ("GetMeta", 1),
    ("SetMeta", 2),
    ("GetScope", 0),
    ("GetValue", 0),
    ("GetScenario", 0),
    ("GetEventsCount", 0),
    ("Year", 0),
    ("Month", 0),
    ("Day", 0),
    ("Hour", 0),
    ("Minute", 0),
    ("Second", 0),
    ("Weekday", 0),
    ("Unix", 0),
    ("Sub", 1),
    ("After", 1),
    ("Before", 1),
    ("Seconds", 0),
    ("Minutes", 0),
    ("Hours", 0),
    ("String", 0),
];

/// Calls a method of a value. All times are in UTC.
pub(super) fn call<'a>(value: &Value<'a>, method: &str, arguments: &[Value<'a>]) -> Outcome<'a> {
    match value {
        Value::Structure(structure) => structure.call(method, arguments),
        Value::Time(at) => call_time(*at, method, arguments.first()),
        Value::Duration(micros) => {
            let seconds = *micros as f64 / 1e6;
            match method {
                "Seconds" => Ok(Value::Float(seconds)),
                "Minutes" => Ok(Value::Float(seconds / 60.0)),
                "Hours" => Ok(Value::Float(seconds / 3_600.0)),
                "String" => Ok(Value::from(value.clone().into_field().into_owned())),
                _ => Err(Failure::Missing),
            }
        }
        // A weekday is already a text.
        Value::Text(_) if method == "String" => Ok(value.clone()),
        Value::Nil => Err(Failure::Missing),
        _ => Err(Failure::Type),
    }
}

fn call_time<'a>(at: Timestamp, method: &str, argument: Option<&Value<'a>>) -> Outcome<'a> {
    let int = |number: u64| Ok(Value::Int(i64::try_from(number).unwrap_or(i64::MAX)));
    let of_date = |from: usize, to: usize| {
        let number = eve_time(at).get(from..to).and_then(|digits| digits.parse().ok());
        number.map(Value::Int).ok_or(Failure::Format)
    };
    let second = at.as_secs() % SECONDS_PER_DAY;
    match (method, argument) {
        ("Year", _) => of_date(0, 4),
        ("Month", _) => of_date(5, 7),
        ("Day", _) => of_date(8, 10),
        ("Hour", _) => int(second / 3_600),
        ("Minute", _) => int(second / 60 % 60),
        ("Second", _) => int(second % 60),
        ("Unix", _) => int(at.as_secs()),
        ("Weekday", _) => {
            let day = usize::try_from(at.as_secs() / SECONDS_PER_DAY % 7).unwrap_or_default();
            Ok(Value::from(WEEKDAYS.get(day).copied().unwrap_or_default()))
        }
        ("String", _) => Ok(Value::from(Value::Time(at).into_field().into_owned())),
        ("Sub", Some(Value::Time(other))) => Ok(Value::Duration(difference(at, *other))),
        ("After", Some(Value::Time(other))) => Ok(Value::Bool(at > *other)),
        ("Before", Some(Value::Time(other))) => Ok(Value::Bool(at < *other)),
        ("Sub" | "After" | "Before", _) => Err(Failure::Type),
        _ => Err(Failure::Missing),
    }
}

/// Returns `at` minus `other` in microseconds.
pub(super) fn difference(at: Timestamp, other: Timestamp) -> i64 {
    let micros = |at: Timestamp| i64::try_from(at.as_micros()).unwrap_or(i64::MAX);
    micros(at).saturating_sub(micros(other))
}
