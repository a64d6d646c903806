//! Walks through JSON one level at a time, so that a long document is never in memory as a tree.

use super::{
    fields::{Role, flag},
    record::Record,
};
use crate::{UnreadableList, reader::Reader, value};
use netguard_core::time::Timestamp;
use serde::de::{Deserializer as _, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use std::{borrow::Cow, fmt};

/// Maximum number of fields by which an object is recognised.
const MAX_FIELDS: usize = 256;

pub(super) type Done = Result<(), UnreadableList>;

/// The text of a valid JSON value. Empty for a missing one.
#[derive(Clone, Copy, Default)]
pub(super) struct Node<'a>(pub(super) &'a str);

/// The first fields of an object, with their texts.
pub(super) struct Object<'a>(pub(super) Vec<(Cow<'a, str>, Node<'a>, Cow<'a, str>)>);

impl<'a> Node<'a> {
    pub(super) fn is_array(self) -> bool {
        self.0.starts_with('[')
    }

    pub(super) fn is_object(self) -> bool {
        self.0.starts_with('{')
    }

    /// Returns a string, a number or a truth value. Anything else is empty.
    pub(super) fn text(self) -> Cow<'a, str> {
        match self.0 {
            _ if self.is_array() || self.is_object() || self.0 == "null" => "".into(),
            text if text.contains('\\') => {
                serde_json::from_str::<String>(text).map_or(text.into(), Cow::Owned)
            }
            text => text.trim_matches('"').into(),
        }
    }

    /// Visits the fields of an object, or the elements of an array with empty names.
    pub(super) fn each(self, visit: &mut dyn FnMut(Cow<'a, str>, Self) -> Done) -> Done {
        let mut children = Children { visit, result: Ok(()) };
        if self.is_array() || self.is_object() {
            // The text is valid, so only `visit` can fail.
            let _ = serde_json::Deserializer::from_str(self.0).deserialize_any(&mut children);
        }
        children.result
    }

    pub(super) fn object(self) -> Object<'a> {
        let mut fields = Vec::new();
        let _ = self.each(&mut |name, node| {
            fields.push((name, node, node.text()));
            if fields.len() < MAX_FIELDS {
                Ok(())
            } else {
                Err(UnreadableList::TooLarge(crate::MAX_FEED_BYTES))
            }
        });
        Object(fields)
    }
}

impl<'a> Object<'a> {
    pub(super) fn get(&self, name: &str) -> Node<'a> {
        self.0.iter().find(|field| field.0 == name).map(|field| field.1).unwrap_or_default()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        !self.get(name).0.is_empty()
    }

    pub(super) fn text(&self, name: &str) -> &str {
        self.0.iter().find(|field| field.0 == name).map_or("", |field| field.2.trim())
    }

    pub(super) fn is(&self, name: &str) -> bool {
        flag(self.text(name)) == Some(true)
    }

    pub(super) fn time(&self, name: &str) -> Option<Timestamp> {
        value::time(self.text(name))
    }

    /// Returns the fields as a record. `key` is the address under which a map has this object.
    pub(super) fn record<'r>(&'r self, reader: &Reader, key: Option<&'r str>) -> Record<'r> {
        let chosen = reader.context.column.as_deref();
        let fields = self.0.iter().filter_map(|(name, node, text)| {
            let role =
                Role::by_choice(name, None, chosen).filter(|role| key.is_none() || !role.has_indicators());
            let text = match Role::of(name) {
                // Elastic's schema has an object for each end of a connection.
                Some(Role::Source | Role::Target) if node.is_object() => node
                    .object()
                    .0
                    .iter()
                    .find(|it| Role::of(&it.0) == Some(Role::Host))?
                    .1
                    .0
                    .trim_matches('"'),
                // Suricata names the attacker if that is not the sender of the packet, and GreyNoise nests its verdict.
                None if node.is_object() && chosen.is_none() => {
                    let inner = node.object();
                    let attacker = Some(inner.get("source").object().get("ip"))
                        .filter(|it| name == "alert" && !it.0.is_empty());
                    let (role, found) = attacker
                        .map_or((Role::Action, inner.get("classification")), |it| (Role::Indicator, it));
                    return Some((Some(role), &**name, found.0.trim_matches('"')));
                }
                Some(Role::Action) if node.is_array() => node.0,
                _ if node.is_array() || node.is_object() => return None,
                _ => &**text,
            };
            Some((role, &**name, text))
        });
        Record::new(reader, &mut key.map(|key| (Some(Role::Host), "", key)).into_iter().chain(fields))
    }

    /// Returns whether a known field occurs twice, so that programs disagree about its value.
    pub(super) fn repeats_field(&self) -> bool {
        let mut names: Vec<_> = self.0.iter().map(|field| &*field.0).collect();
        names.sort_unstable();
        names.chunk_by(|a, b| a == b).any(|same| matches!(same, [name, _, ..] if Role::of(name).is_some()))
    }
}

struct Children<'a, 'v> {
    visit: &'v mut dyn FnMut(Cow<'a, str>, Node<'a>) -> Done,
    result: Done,
}

impl<'a> Visitor<'a> for &mut Children<'a, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array or an object")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element::<&RawValue>()? {
            self.result = (self.visit)("".into(), Node(element.get()));
            self.result.as_ref().map_err(A::Error::custom)?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some((name, field)) = fields.next_entry::<&RawValue, &RawValue>()? {
            self.result = (self.visit)(Node(name.get()).text(), Node(field.get()));
            self.result.as_ref().map_err(A::Error::custom)?;
        }
        Ok(())
    }
}
