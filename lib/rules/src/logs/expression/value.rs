//! Values of expressions. They borrow from the event, from data files and from the expression.

use crate::logs::{
    Alert, Event,
    event::{Section, Unmarshaled, digest},
};
use netguard_core::time::{Timestamp, eve_time};
use std::{borrow::Cow, cmp::Ordering, collections::BTreeMap, sync::Arc};

/// Why an expression has no value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(in crate::logs) enum Failure {
    #[error("a value is not of the type that is needed")]
    Type,
    #[error("a part of a missing value is read")]
    Missing,
    /// The value before `?.` is missing, so the whole chain is nil.
    #[error("an optional value is missing")]
    Chain,
    #[error("a text is not in the format that is needed")]
    Format,
    #[error("it needs too many steps or too much memory")]
    Limit,
}

pub(super) type Outcome<'a> = Result<Value<'a>, Failure>;

#[derive(Debug, Clone, Default)]
pub(in crate::logs) enum Value<'a> {
    #[default]
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(Cow<'a, str>),
    Time(Timestamp),
    /// A duration in microseconds.
    Duration(i64),
    List(List<'a>),
    Map(Map<'a>),
    Structure(Structure<'a>),
}

#[derive(Debug, Clone)]
pub(in crate::logs) enum List<'a> {
    Values(Vec<Value<'a>>),
    Lines(&'a [Arc<str>]),
    Json(&'a [serde_json::Value]),
    Events(&'a [Event]),
}

/// A map with texts as keys.
#[derive(Debug, Clone)]
pub(in crate::logs) enum Map<'a> {
    Section(&'a Event, Section),
    Unmarshaled(&'a Event),
    Json(&'a serde_json::Map<String, serde_json::Value>),
    Pairs(&'a BTreeMap<String, String>),
    Literal(Vec<(Cow<'a, str>, Value<'a>)>),
}

/// A value with a fixed set of fields.
#[derive(Debug, Clone, Copy)]
pub(in crate::logs) enum Structure<'a> {
    Event(&'a Event),
    Line(&'a Event),
    Overflow(&'a Event),
    Alert(&'a Alert),
    Source(&'a Alert),
    Queue(&'a [Event]),
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        Self::Text(Cow::Borrowed(text))
    }
}

impl From<String> for Value<'_> {
    fn from(text: String) -> Self {
        Self::Text(Cow::Owned(text))
    }
}

impl<'a> From<&'a serde_json::Value> for Value<'a> {
    fn from(json: &'a serde_json::Value) -> Self {
        match json {
            serde_json::Value::Null => Self::Nil,
            serde_json::Value::Bool(value) => Self::Bool(*value),
            serde_json::Value::Number(number) => match number.as_i64() {
                Some(number) => Self::Int(number),
                None => number.as_f64().map_or(Self::Nil, Self::Float),
            },
            serde_json::Value::String(text) => Self::from(text.as_str()),
            serde_json::Value::Array(values) => Self::List(List::Json(values)),
            serde_json::Value::Object(entries) => Self::Map(Map::Json(entries)),
        }
    }
}

impl<'a> From<&'a Unmarshaled> for Value<'a> {
    fn from(value: &'a Unmarshaled) -> Self {
        match value {
            Unmarshaled::Json(json) => json.into(),
            Unmarshaled::Pairs(pairs) => Self::Map(Map::Pairs(pairs)),
        }
    }
}

impl<'a> Value<'a> {
    /// Returns the number of bytes that the value owns, without borrowed data.
    pub(super) fn own_bytes(&self) -> usize {
        let of_text = |text: &Cow<'_, str>| if let Cow::Owned(text) = text { text.len() } else { 0 };
        match self {
            Self::Text(text) => of_text(text),
            Self::List(List::Values(values)) => {
                size_of_val(values.as_slice()) + values.iter().map(Value::own_bytes).sum::<usize>()
            }
            Self::Map(Map::Literal(entries)) => {
                let of_entry = |(name, value): &(Cow<'_, str>, Value<'_>)| of_text(name) + value.own_bytes();
                size_of_val(entries.as_slice()) + entries.iter().map(of_entry).sum::<usize>()
            }
            _ => 0,
        }
    }

    pub(super) fn truth(&self) -> Result<bool, Failure> {
        match self {
            Self::Bool(value) => Ok(*value),
            _ => Err(Failure::Type),
        }
    }

    pub(super) fn into_text(self) -> Result<Cow<'a, str>, Failure> {
        match self {
            Self::Text(text) => Ok(text),
            _ => Err(Failure::Type),
        }
    }

    pub(super) fn into_list(self) -> Result<List<'a>, Failure> {
        match self {
            Self::List(list) => Ok(list),
            _ => Err(Failure::Type),
        }
    }

    pub(super) const fn int(&self) -> Result<i64, Failure> {
        match self {
            Self::Int(number) => Ok(*number),
            _ => Err(Failure::Type),
        }
    }

    /// Converts a number to a floating-point number.
    pub(super) const fn float(&self) -> Result<f64, Failure> {
        match self {
            Self::Int(number) => Ok(*number as f64),
            Self::Float(number) => Ok(*number),
            _ => Err(Failure::Type),
        }
    }

    /// Returns the text that a parser stores in a field. It is empty for lists and maps.
    pub(in crate::logs) fn into_field(self) -> Cow<'a, str> {
        match self {
            Self::Text(text) => text,
            Self::Bool(value) => Cow::Borrowed(if value { "true" } else { "false" }),
            Self::Int(number) => Cow::Owned(number.to_string()),
            Self::Float(number) => Cow::Owned(number.to_string()),
            Self::Time(at) => Cow::Owned(iso_time(at)),
            Self::Duration(micros) => Cow::Owned(format!("{}s", micros as f64 / 1e6)),
            Self::Nil | Self::List(_) | Self::Map(_) | Self::Structure(_) => Cow::Borrowed(""),
        }
    }

    /// Compares two values like `==`. Values of different types are unequal, except for numbers.
    pub(super) fn equals(&self, other: &Value<'_>) -> bool {
        match (self, other) {
            (Self::Nil, Value::Nil) => true,
            (Self::Bool(one), Value::Bool(other)) => one == other,
            (Self::Int(one), Value::Int(other)) | (Self::Duration(one), Value::Duration(other)) => {
                one == other
            }
            (Self::Text(one), Value::Text(other)) => one == other,
            (Self::Time(one), Value::Time(other)) => one == other,
            (Self::List(one), Value::List(other)) => {
                one.len() == other.len()
                    && one.iter().zip(other.iter()).all(|(one, other)| one.equals(&other))
            }
            _ => match (self.float(), other.float()) {
                (Ok(one), Ok(other)) => one == other,
                _ => false,
            },
        }
    }

    /// Compares numbers, texts, times or durations.
    pub(super) fn compare(&self, other: &Value<'_>) -> Result<Ordering, Failure> {
        match (self, other) {
            (Self::Int(one), Value::Int(other)) | (Self::Duration(one), Value::Duration(other)) => {
                Ok(one.cmp(other))
            }
            (Self::Text(one), Value::Text(other)) => Ok(one.cmp(other)),
            (Self::Time(one), Value::Time(other)) => Ok(one.cmp(other)),
            _ => self.float()?.partial_cmp(&other.float()?).ok_or(Failure::Type),
        }
    }

    /// Whether a list contains an equal entry, or a map has this key.
    pub(super) fn is_in(&self, container: &Value<'_>) -> Result<bool, Failure> {
        match container {
            Value::List(list) => Ok(list.iter().any(|entry| self.equals(&entry))),
            Value::Map(map) => match self {
                Self::Text(key) => Ok(map.has(key)),
                _ => Err(Failure::Type),
            },
            Value::Nil => Ok(false),
            _ => Err(Failure::Type),
        }
    }

    /// Returns a part of a list or text. The end is exclusive. Without one, the part extends to the last entry.
    pub(super) fn slice(self, from: i64, to: Option<i64>) -> Outcome<'a> {
        match self {
            Self::List(list) => {
                let (from, to) = range(from, to, list.len());
                Ok(Self::List(list.slice(from, to)))
            }
            Self::Text(text) => {
                let (from, to) = range(from, to, text.len());
                Ok(Self::Text(match text {
                    Cow::Borrowed(text) => Cow::Borrowed(text.get(from..to).unwrap_or_default()),
                    Cow::Owned(text) => Cow::Owned(text.get(from..to).unwrap_or_default().to_owned()),
                }))
            }
            Self::Nil => Err(Failure::Missing),
            _ => Err(Failure::Type),
        }
    }
}

/// Returns a length or an index as a value.
pub(super) fn length<'a>(number: usize) -> Value<'a> {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// Returns the start and the end of a slice within a length. Negative indices count from the end.
fn range(from: i64, to: Option<i64>, length: usize) -> (usize, usize) {
    let within = |index: i64| match usize::try_from(index) {
        Ok(index) => index.min(length),
        Err(_) => length.saturating_sub(usize::try_from(index.unsigned_abs()).unwrap_or(usize::MAX)),
    };
    let to = to.map_or(length, within);
    (within(from).min(to), to)
}

impl<'a> List<'a> {
    pub(super) const fn len(&self) -> usize {
        match self {
            Self::Values(values) => values.len(),
            Self::Lines(lines) => lines.len(),
            Self::Json(values) => values.len(),
            Self::Events(events) => events.len(),
        }
    }

    pub(super) fn get(&self, index: usize) -> Option<Value<'a>> {
        Some(match self {
            Self::Values(values) => values.get(index)?.clone(),
            Self::Lines(lines) => Value::from(&**lines.get(index)?),
            Self::Json(values) => values.get(index)?.into(),
            Self::Events(events) => Value::Structure(Structure::Event(events.get(index)?)),
        })
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Value<'a>> {
        (0..self.len()).filter_map(|index| self.get(index))
    }

    /// Returns the position for an index. Negative indices count from the end.
    pub(super) fn position(&self, index: i64) -> Option<usize> {
        match usize::try_from(index) {
            Ok(index) => Some(index),
            Err(_) => self.len().checked_sub(usize::try_from(index.unsigned_abs()).ok()?),
        }
    }

    fn slice(self, from: usize, to: usize) -> Self {
        match self {
            Self::Values(values) => Self::Values(values.into_iter().take(to).skip(from).collect()),
            Self::Lines(lines) => Self::Lines(lines.get(from..to).unwrap_or_default()),
            Self::Json(values) => Self::Json(values.get(from..to).unwrap_or_default()),
            Self::Events(events) => Self::Events(events.get(from..to).unwrap_or_default()),
        }
    }
}

impl<'a> Map<'a> {
    /// Returns an entry. If it is missing, returns an empty text if all entries are texts, and nil otherwise.
    pub(super) fn get(&self, name: &str) -> Value<'a> {
        match self {
            Self::Section(event, section) => {
                Value::from(event.get(*section, digest(name)).unwrap_or_default())
            }
            Self::Unmarshaled(event) => event.unmarshaled(name).map_or(Value::Nil, Value::from),
            Self::Json(entries) => entries.get(name).map_or(Value::Nil, Value::from),
            Self::Pairs(pairs) => Value::from(pairs.get(name).map_or("", String::as_str)),
            Self::Literal(entries) => {
                let entry = entries.iter().rev().find(|(key, _)| key == name);
                entry.map_or(Value::Nil, |(_, value)| value.clone())
            }
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        match self {
            Self::Section(event, section) => event.get(*section, digest(name)).is_some(),
            Self::Unmarshaled(event) => event.unmarshaled(name).is_some(),
            Self::Json(entries) => entries.contains_key(name),
            Self::Pairs(pairs) => pairs.contains_key(name),
            Self::Literal(entries) => entries.iter().any(|(key, _)| key == name),
        }
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Section(event, section) => event.fields(*section).count(),
            Self::Unmarshaled(_) => 0,
            Self::Json(entries) => entries.len(),
            Self::Pairs(pairs) => pairs.len(),
            Self::Literal(entries) => entries.len(),
        }
    }
}

/// Formats a time in UTC as RFC 3339 does, such as `2023-11-14T22:13:20.5Z`.
pub(in crate::logs) fn iso_time(at: Timestamp) -> String {
    let text = eve_time(at);
    let without_zone = text.split('+').next().unwrap_or_default();
    format!("{}Z", without_zone.trim_end_matches('0').trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_no_needless_digits() {
        for (micros, expected) in [
            (1_700_000_000_000_000, "2023-11-14T22:13:20Z"),
            (1_700_000_000_500_000, "2023-11-14T22:13:20.5Z"),
            (1_699_999_800_000_000, "2023-11-14T22:10:00Z"),
        ] {
            assert_eq!(iso_time(Timestamp::from_micros(micros)), expected);
        }
    }

    #[test]
    fn slices_stay_within_their_list() {
        let list = || Value::List(List::Values((1..=4).map(Value::Int).collect()));
        for (from, to, expected) in [
            (0, None, vec![1, 2, 3, 4]),
            (1, Some(3), vec![2, 3]),
            (-2, None, vec![3, 4]),
            (1, Some(-1), vec![2, 3]),
            (3, Some(1), vec![]),
            (-9, Some(9), vec![1, 2, 3, 4]),
            (i64::MIN, Some(i64::MAX), vec![1, 2, 3, 4]),
        ] {
            let expected = Value::List(List::Values(expected.into_iter().map(Value::Int).collect()));
            assert!(list().slice(from, to).is_ok_and(|part| part.equals(&expected)), "{from} {to:?}");
        }
        assert_eq!(Value::from("a\u{e9}b").slice(0, Some(2)).unwrap().into_field(), "", "within a character");
    }
}
