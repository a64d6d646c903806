//! Reads the JSON form (libnftables-json(5)).

use super::{CONCATENATION, ENDING, OTHER_VERDICT, verdict};
use crate::{
    UnreadableList,
    formats::set_exceptions::check_name,
    lists::{FOREVER, List, durations::parse_duration},
    reader::Purpose,
};
use serde::{Deserialize, de::IgnoredAny};
use std::collections::BTreeMap;

#[derive(Deserialize)]
struct Document {
    nftables: Vec<Object>,
}

/// An object as `nft -j list` prints it, or a command that adds one.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Object {
    #[serde(alias = "map", alias = "element")]
    set: Option<Set>,
    #[serde(alias = "create")]
    add: Option<Box<Object>>,
}

impl Object {
    fn into_set(self) -> Option<Set> {
        self.set.or_else(|| self.add?.into_set())
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Set {
    name: String,
    elem: Option<Elements>,
    flags: Option<Flags>,
    timeout: Option<Seconds>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Flags {
    One(String),
    Several(Vec<String>),
    Other(IgnoredAny),
}

impl Set {
    /// Returns the timeout of a set, or [`FOREVER`] if it has none but its elements can expire.
    fn default_timeout(&self) -> Option<u64> {
        let can_expire = match &self.flags {
            Some(Flags::One(flag)) => flag == "timeout",
            Some(Flags::Several(flags)) => flags.iter().any(|flag| flag == "timeout"),
            Some(Flags::Other(_)) | None => false,
        };
        self.timeout.as_ref().and_then(Seconds::parse).or(can_expire.then_some(FOREVER))
    }
}

/// A number of seconds. Programs that convert JSON may have made it a text, or a number with a decimal point.
#[derive(Deserialize)]
#[serde(untagged)]
enum Seconds {
    Number(f64),
    Text(String),
    Other(IgnoredAny),
}

impl Seconds {
    /// Returns `None` for less than a second, and for anything that is no duration.
    fn parse(&self) -> Option<u64> {
        match self {
            Self::Number(number) => parse_duration(&number.to_string(), 1),
            Self::Text(text) => parse_duration(text, 1),
            Self::Other(_) => None,
        }
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Elements {
    Several(Vec<Element>),
    One(Element),
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Element {
    Address(String),
    /// An element of a map with its value, such as `{"drop": null}`.
    Mapped(Box<Element>, MapValue),
    Prefix {
        prefix: Prefix,
    },
    Range {
        range: (String, String),
    },
    Concatenation {
        #[serde(rename = "concat")]
        _parts: IgnoredAny,
    },
    Detailed {
        elem: Box<Detailed>,
    },
    Other(IgnoredAny),
}

#[derive(Deserialize)]
struct Prefix {
    addr: String,
    len: u8,
}

#[derive(Deserialize)]
struct Detailed {
    val: Element,
    timeout: Option<Seconds>,
    expires: Option<Seconds>,
    comment: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum MapValue {
    Verdict(BTreeMap<String, IgnoredAny>),
    Other(IgnoredAny),
}

/// What a list needs of an element.
#[derive(Default)]
struct Listed {
    source: String,
    ttl: Option<u64>,
    comment: Option<String>,
}

pub(in crate::formats) fn read(input: &str, purpose: Purpose) -> Result<List, UnreadableList> {
    let document: Document =
        serde_json::from_str(input).map_err(|error| UnreadableList::Json(error.to_string()))?;
    let (mut list, mut has_set, mut place) = (List::default(), false, 0);
    for set in document.nftables.into_iter().filter_map(Object::into_set) {
        has_set = true;
        let (default, first) = (set.default_timeout(), list.entries.len());
        let elements = match set.elem {
            Some(Elements::Several(elements)) => elements,
            Some(Elements::One(element)) => vec![element],
            None => Vec::new(),
        };
        for element in elements {
            place += 1;
            match convert(element, verdict(purpose)) {
                Ok(Listed { source, ttl, comment }) => {
                    list.push(place, &source, ttl.or(default), comment.as_deref())?;
                }
                Err(why) => list.reject(place, "", why),
            }
        }
        check_name(&mut list, first, &set.name, purpose);
    }
    if has_set { Ok(list) } else { Err(UnreadableList::FormatMismatch("nftables set")) }
}

/// Errors: why the element cannot be blocked.
fn convert(element: Element, verdict: &str) -> Result<Listed, &'static str> {
    let source = match element {
        Element::Address(address) => address,
        Element::Prefix { prefix: Prefix { addr, len } } => format!("{addr}/{len}"),
        Element::Range { range: (first, last) } => format!("{first}-{last}"),
        Element::Detailed { elem } => {
            let Detailed { val, timeout, expires, comment } = *elem;
            let ttl = match expires {
                Some(left) => Some(left.parse().ok_or(ENDING)?),
                None => timeout.as_ref().and_then(Seconds::parse),
            };
            return Ok(Listed { ttl, comment, ..convert(val, verdict)? });
        }
        Element::Mapped(key, MapValue::Verdict(value)) if value.contains_key(verdict) => {
            return convert(*key, verdict);
        }
        Element::Mapped(..) => return Err(OTHER_VERDICT),
        Element::Concatenation { .. } => return Err(CONCATENATION),
        Element::Other(_) => return Err("neither an address nor a prefix nor a range"),
    };
    Ok(Listed { source, ..Listed::default() })
}
