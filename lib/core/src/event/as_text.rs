//! Serialises times and ids as the texts that events use for them.

use crate::{
    decision::DecisionId,
    identity::TokenId,
    time::{Timestamp, eve_time, parse_eve_time},
};
use serde::{Deserialize as _, Deserializer, Serializer, de::Error as _};

/// A value that events contain as text.
pub(super) trait AsText: Sized {
    fn to_text(&self) -> String;
    fn from_text(text: &str) -> Option<Self>;
}

impl AsText for Timestamp {
    fn to_text(&self) -> String {
        eve_time(*self)
    }

    fn from_text(text: &str) -> Option<Self> {
        parse_eve_time(text)
    }
}

impl AsText for DecisionId {
    fn to_text(&self) -> String {
        self.to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        text.parse().ok()
    }
}

impl AsText for TokenId {
    fn to_text(&self) -> String {
        self.to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        u64::from_str_radix(text, 16).ok().map(Self)
    }
}

pub(super) fn serialize<T: AsText, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&value.to_text())
}

pub(super) fn deserialize<'de, T: AsText, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let text = String::deserialize(deserializer)?;
    T::from_text(&text).ok_or_else(|| D::Error::custom("a time or an id in another format"))
}

/// The same for a value that may be null.
pub(super) mod optional {
    use super::{AsText, Deserializer, Serializer};
    use serde::{Deserialize as _, de::Error as _};

    pub(in super::super) fn serialize<T: AsText, S: Serializer>(
        value: &Option<T>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => super::serialize(value, serializer),
            None => serializer.serialize_none(),
        }
    }

    pub(in super::super) fn deserialize<'de, T: AsText, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<T>, D::Error> {
        let Some(text) = Option::<String>::deserialize(deserializer)? else { return Ok(None) };
        T::from_text(&text).map(Some).ok_or_else(|| D::Error::custom("a time or an id in another format"))
    }
}

/// The same for a list.
pub(super) mod list {
    use super::{AsText, Deserializer, Serializer};
    use serde::Deserialize;

    #[derive(Deserialize)]
    struct Item<T: AsText>(#[serde(deserialize_with = "super::deserialize")] T);

    pub(in super::super) fn serialize<T: AsText, S: Serializer>(
        values: &[T],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(values.iter().map(AsText::to_text))
    }

    pub(in super::super) fn deserialize<'de, T: AsText, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<T>, D::Error> {
        Ok(Vec::<Item<T>>::deserialize(deserializer)?.into_iter().map(|item| item.0).collect())
    }
}
