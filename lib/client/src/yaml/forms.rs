//! Gives each setting its value from any form that has only one meaning for the setting's type.
//!
//! The deserializers of the YAML libraries cannot give the documented forms, such as one item for a list, a choice in
//! any letter case, or a key with dots. So this one reads the tree that is built from the parser's events.

use super::{
    mismatch::Mismatch,
    tree::{Content, Node},
};
use netguard_core::time::parse_seconds;
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IntoDeserializer, MapAccess, SeqAccess, Unexpected, Visitor,
    value::{MapAccessDeserializer, MapDeserializer},
};
use serde_norway::Value;
use std::{iter, slice, str::FromStr};

type Names = &'static [&'static str];

/// Returns the meaning of `yes`, `Off` and the other words for a switch.
fn parse_switch(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" | "1" => Some(true),
        "false" | "no" | "n" | "off" | "0" => Some(false),
        _ => None,
    }
}

/// Reads one node.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    node: &'a Node,
    /// Keys of this section that another type has read.
    taken: Names,
    /// The section that has this value, and the keys that its type reads.
    parent: Option<(&'a Node, Names)>,
    /// The key of this value, or of its list.
    key: &'a str,
}

impl<'a> Reader<'a> {
    pub(super) const fn new(node: &'a Node) -> Self {
        Self { node, taken: &[], parent: None, key: "" }
    }

    fn read<'de, S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Mismatch> {
        seed.deserialize(self).map_err(|mismatch| mismatch.within(self.node))
    }

    fn text(self) -> Option<&'a str> {
        self.node.text()
    }

    fn is_null(self) -> bool {
        matches!(self.node.content, Content::Scalar(Value::Null, _))
    }

    fn expected(self, expected: &str) -> Mismatch {
        let found = match &self.node.content {
            Content::Scalar(Value::Null, _) => Unexpected::Unit,
            Content::Scalar(_, text) => Unexpected::Str(text),
            Content::List(_) => Unexpected::Seq,
            Content::Section(_) => Unexpected::Map,
        };
        Mismatch::invalid_type(found, &expected)
    }

    fn number<N: FromStr>(self) -> Option<N> {
        let digits = match &self.node.content {
            Content::Scalar(Value::Number(number), _) if !number.is_f64() => number.to_string(),
            _ => self.text()?.trim().replace('_', ""),
        };
        if self.key.ends_with("_seconds")
            && let Ok(seconds) = parse_seconds(&digits)
        {
            return seconds.to_string().parse().ok();
        }
        // Ansible reads `010` as eight, and people as ten.
        let is_ambiguous =
            matches!(digits.trim_start_matches(['+', '-']).as_bytes(), [b'0', b'0'..=b'9', ..]);
        digits.strip_suffix(".0").unwrap_or(&digits).parse().ok().filter(|_| !is_ambiguous)
    }

    fn items(self) -> Result<Items<'a>, Mismatch> {
        let items: &[Node] = match &self.node.content {
            Content::List(items) => items,
            Content::Scalar(Value::Null, _) => &[],
            Content::Section(entries) if entries.is_empty() => &[],
            Content::Scalar(_, text) if !is_one_item(text) => {
                return Err(self.expected("a list, such as [first, second]"));
            }
            _ => slice::from_ref(self.node),
        };
        Ok(Items(items.iter(), self.key))
    }

    fn entries(self, fields: Names) -> Result<Entries<'a>, Mismatch> {
        let entries: &[(Node, Node)] = match &self.node.content {
            Content::Section(entries) => entries,
            Content::Scalar(Value::Null, _) => &[],
            Content::List(items) if items.is_empty() => &[],
            _ => {
                let key = fields.first().unwrap_or(&"name");
                return Err(self.expected(&format!("a section with settings, such as `{key}: …`")));
            }
        };
        Ok(Entries { section: self, fields, rest: entries.iter(), key: "", value: self.node })
    }

    /// Returns the variant that the text means, or else the text.
    fn variant(self, variants: Names) -> Result<&'a str, Mismatch> {
        let Some(text) = self.text().filter(|text| !text.is_empty()) else {
            return Err(self.expected(&format!("one of {}", variants.join(", "))));
        };
        let plain = |word: &str| word.to_ascii_lowercase().replace('-', "_");
        // Ansible turns `off` into `false`.
        let switch = parse_switch(text).map(|is_on| if is_on { "on" } else { "off" });
        let meant = variants.iter().copied().find(|name| plain(name) == plain(text) || Some(*name) == switch);
        Ok(meant.unwrap_or(text))
    }
}

/// Returns whether a text can only be one item of a list, unlike `a, b`, `-a` and `['a']`.
fn is_one_item(text: &str) -> bool {
    !(text.is_empty()
        || text.contains([',', ';', ' ', '\t', '\n'])
        || text.starts_with('-')
        || text.ends_with(']'))
}

macro_rules! whole_numbers {
    ($($method:ident $visit:ident $type:ty),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
            let range = || format!("a whole number such as 10, from {} to {}", <$type>::MIN, <$type>::MAX);
            visitor.$visit(self.number().ok_or_else(|| self.expected(&range()))?)
        }
    )*};
}

macro_rules! same_as {
    ($($method:ident $other:ident),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
            self.$other(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Mismatch;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match &self.node.content {
            Content::Scalar(Value::Null, _) => visitor.visit_unit(),
            Content::Scalar(Value::Bool(is_on), _) => visitor.visit_bool(*is_on),
            Content::Scalar(value, text) => match (value.as_u64(), value.as_i64(), value.as_f64()) {
                (Some(number), _, _) => visitor.visit_u64(number),
                (_, Some(number), _) => visitor.visit_i64(number),
                (_, _, Some(number)) => visitor.visit_f64(number),
                _ => visitor.visit_str(text),
            },
            Content::List(_) => self.deserialize_seq(visitor),
            Content::Section(_) => self.deserialize_map(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor
            .visit_bool(self.text().and_then(parse_switch).ok_or_else(|| self.expected("`true` or `false`"))?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        let number = self.number().filter(|number: &f64| number.is_finite());
        visitor.visit_f64(number.ok_or_else(|| self.expected("a number such as 0.5"))?)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match &self.node.content {
            // Also `null` and `false`, which released versions take as they are written.
            Content::Scalar(_, text) => visitor.visit_str(text),
            _ => Err(self.expected(
                "a single text; if it is one, put it in quotes, as in \"[::1]\", or on the lines after `|`",
            )),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if self.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        let mut items = self.items()?;
        let list = visitor.visit_seq(&mut items)?;
        if items.0.next().is_some() { Err(self.expected("a shorter one")) } else { Ok(list) }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_map(self.entries(&[])?)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: Names,
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        visitor.visit_map(self.entries(fields)?).map_err(|mismatch| mismatch.within(self.node))
    }

    /// A variant that has settings reads the keys beside it which the type of their section does not know.
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        names: Names,
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        let rest = self.parent.map_or(self, |(node, taken)| Self { taken, ..Self::new(node) });
        let variant = MapDeserializer::<_, Mismatch>::new(iter::once((self.variant(names)?, rest)));
        visitor.visit_enum(MapAccessDeserializer::new(variant))
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_unit()
    }

    whole_numbers! {
        deserialize_u8 visit_u8 u8, deserialize_u16 visit_u16 u16, deserialize_u32 visit_u32 u32, deserialize_u64 visit_u64 u64,
        deserialize_i8 visit_i8 i8, deserialize_i16 visit_i16 i16, deserialize_i32 visit_i32 i32, deserialize_i64 visit_i64 i64
    }
    same_as! {
        deserialize_string deserialize_str, deserialize_char deserialize_str, deserialize_identifier deserialize_str,
        deserialize_f32 deserialize_f64, deserialize_ignored_any deserialize_unit
    }
    serde::forward_to_deserialize_any! { bytes byte_buf unit_struct tuple tuple_struct }
}

impl IntoDeserializer<'_, Mismatch> for Reader<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

struct Items<'a>(slice::Iter<'a, Node>, &'a str);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Mismatch;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mismatch> {
        self.0.next().map(|item| Reader { key: self.1, ..Reader::new(item) }.read(seed)).transpose()
    }
}

struct Entries<'a> {
    section: Reader<'a>,
    fields: Names,
    rest: slice::Iter<'a, (Node, Node)>,
    /// The last key, and its value.
    key: &'a str,
    value: &'a Node,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Mismatch;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mismatch> {
        for (key, value) in self.rest.by_ref() {
            let key = Reader::new(key);
            if !key.text().is_some_and(|key| self.section.taken.contains(&key)) {
                self.key = key.text().unwrap_or_default();
                self.value = value;
                return key.read(seed).map(Some);
            }
        }
        Ok(None)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Mismatch> {
        Reader { parent: Some((self.section.node, self.fields)), key: self.key, ..Reader::new(self.value) }
            .read(seed)
    }
}
