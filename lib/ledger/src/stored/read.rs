//! Reads stored types from postcard, in which a struct is its fields, and an enum the number of its variant and then
//! the fields of that.
//!
//! serde's derive would add code for formats with named fields to each of 300 types, which takes long to compile.

use serde::{
    Deserialize, Deserializer,
    de::{Error as _, SeqAccess, Visitor},
};
use std::{fmt, marker::PhantomData};

/// A type that reads its fields in their stored order.
pub(super) trait FromFields: Sized {
    fn from_fields<'de, A: SeqAccess<'de>>(fields: &mut A) -> Result<Self, A::Error>;
}

/// Reads the next field.
pub(super) fn next<'de, T: Deserialize<'de>, A: SeqAccess<'de>>(fields: &mut A) -> Result<T, A::Error> {
    match fields.next_element()? {
        Some(field) => Ok(field),
        None => Err(A::Error::custom("a field is missing")),
    }
}

pub(super) fn deserialize<'de, T: FromFields, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    // postcard does not store the length of a tuple, and reads only the elements that are requested.
    deserializer.deserialize_tuple(usize::MAX, Fields(PhantomData))
}

struct Fields<T>(PhantomData<T>);

impl<'de, T: FromFields> Visitor<'de> for Fields<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence of fields")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut fields: A) -> Result<T, A::Error> {
        T::from_fields(&mut fields)
    }
}
