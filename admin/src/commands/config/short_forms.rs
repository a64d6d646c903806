//! Lets a list have a name in place of an entry, as commands take it.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{
    Deserialize, Deserializer,
    de::{self, value::MapAccessDeserializer},
};
use std::{borrow::Cow, fmt, marker::PhantomData};

pub(super) struct NameOr<T>(T);

pub(super) trait Named: de::DeserializeOwned {
    fn named(name: String) -> Self;
}

pub(super) fn list<'de, D: Deserializer<'de>, T: Named>(reader: D) -> Result<Option<Vec<T>>, D::Error> {
    let entries = Option::<Vec<NameOr<T>>>::deserialize(reader)?;
    Ok(entries.map(|entries| entries.into_iter().map(|entry| entry.0).collect()))
}

/// Unlike `untagged`, it keeps the line and the key of a mistake.
struct EitherForm<T>(PhantomData<T>);

impl<'de, T: Named> de::Visitor<'de> for EitherForm<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an address or a name, or a section with settings")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<T, E> {
        Ok(T::named(name.to_owned()))
    }

    fn visit_map<A: de::MapAccess<'de>>(self, settings: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(settings))
    }
}

impl<'de, T: Named> Deserialize<'de> for NameOr<T> {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
        reader.deserialize_any(EitherForm(PhantomData)).map(Self)
    }
}

impl<T: JsonSchema> JsonSchema for NameOr<T> {
    fn schema_name() -> Cow<'static, str> {
        T::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [T::json_schema(generator), { "type": "string" }] })
    }
}
