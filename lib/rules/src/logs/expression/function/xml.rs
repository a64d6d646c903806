//! Functions for XML, the format of events on Windows.
//!
//! A value is found in one pass over the text, without storing anything. The usual libraries build a tree first, in
//! a time that grows with the square of the number of attributes.

use super::{Arguments, Function, Kind::Text};
use crate::logs::expression::{
    scope::Scope,
    value::{Outcome, Value},
};

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "XMLGetNodeValue",
        parameters: &[Text, Text],
        optional: 0,
        result: Text,
        is_pure: true,
        call: node_value,
    },
    Function {
        name: "XMLGetAttributeValue",
        parameters: &[Text, Text, Text],
        optional: 0,
        result: Text,
        is_pure: true,
        call: attribute_value,
    },
];

/// Returns the text of the element at a path such as `/Event/EventData[1]/Data[@Name='IpAddress']`, or an empty
/// text.
fn node_value<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, path) = (arguments.text(0)?, arguments.text(1)?);
    let found = find(&text, &path).filter(|element| !element.is_empty);
    Ok(Value::from(found.map(|element| text_of(element.after)).unwrap_or_default()))
}

fn attribute_value<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, path, name) = (arguments.text(0)?, arguments.text(1)?, arguments.text(2)?);
    let value = find(&text, &path).and_then(|element| attribute(element.attributes, &name));
    Ok(Value::from(value.map(unescape).unwrap_or_default()))
}

/// The start tag of an element.
#[derive(Debug, Clone, Copy)]
struct Element<'t> {
    name: &'t str,
    attributes: &'t str,
    /// Whether the element has no content, as `<a/>`.
    is_empty: bool,
    /// The text after the start tag.
    after: &'t str,
}

/// One step of a path: `Data`, `Data[1]` or `Data[@Name='x']`.
struct Step<'p> {
    name: &'p str,
    /// Index from 1 among the elements with this name in the same parent.
    index: Option<usize>,
    attribute: Option<(&'p str, &'p str)>,
    /// Number of such elements that were found so far.
    seen: usize,
}

impl<'p> Step<'p> {
    fn parse(text: &'p str) -> Self {
        let (name, condition) = text.split_once('[').unwrap_or((text, ""));
        let condition = condition.trim_end_matches(']');
        let attribute = condition.strip_prefix('@').and_then(|condition| condition.split_once('='));
        let attribute = attribute.map(|(name, value)| (name, value.trim_matches(['\'', '"'])));
        Self { name, index: condition.parse().ok(), attribute, seen: 0 }
    }

    fn is_met(&mut self, element: &Element<'_>) -> bool {
        if element.name != self.name {
            return false;
        }
        self.seen += 1;
        self.index.is_none_or(|index| index == self.seen)
            && self.attribute.is_none_or(|(name, value)| {
                attribute(element.attributes, name).is_some_and(|found| unescape(found) == value)
            })
    }
}

/// Returns the first element at a path.
fn find<'t>(text: &'t str, path: &str) -> Option<Element<'t>> {
    let mut steps: Vec<Step<'_>> = path.trim_start_matches('/').split('/').map(Step::parse).collect();
    // Number of open elements, and how many of them are on the path, counted from the root.
    let (mut open, mut met) = (0_usize, 0_usize);
    let mut rest = text;
    while let Some((_, after)) = rest.split_once('<') {
        if let Some(after) = skipped(after) {
            rest = after;
        } else if let Some(after) = after.strip_prefix('/') {
            rest = after;
            open = open.checked_sub(1)?;
            met = met.min(open);
        } else {
            let element = start(after)?;
            rest = element.after;
            let is_met = open == met && steps.get_mut(met).is_some_and(|step| step.is_met(&element));
            if is_met && met + 1 == steps.len() {
                return Some(element);
            }
            if !element.is_empty {
                open += 1;
                met += usize::from(is_met);
                if is_met && let Some(next) = steps.get_mut(met) {
                    next.seen = 0;
                }
            }
        }
    }
    None
}

/// Skips comments, declarations and raw text after `<`.
fn skipped(text: &str) -> Option<&str> {
    let ends = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>"), ("!", ">")];
    let (start, end) = ends.into_iter().find(|(start, _)| text.starts_with(start))?;
    Some(text.get(start.len()..).and_then(|text| text.split_once(end)).map_or("", |(_, after)| after))
}

/// Parses a start tag after its `<`. Namespace prefixes are removed.
fn start(text: &str) -> Option<Element<'_>> {
    let mut quote = None;
    let end = text.bytes().position(|byte| match quote {
        Some(open) => {
            quote = Some(open).filter(|open| *open != byte);
            false
        }
        None => {
            quote = Some(byte).filter(|byte| matches!(byte, b'"' | b'\''));
            byte == b'>'
        }
    })?;
    let (inner, after) = (text.get(..end)?, text.get(end + 1..)?);
    let (inner, is_empty) = inner.strip_suffix('/').map_or((inner, false), |inner| (inner, true));
    let (name, attributes) = inner.split_once(|char: char| char.is_ascii_whitespace()).unwrap_or((inner, ""));
    let name = name.rsplit(':').next().unwrap_or_default();
    Some(Element { name, attributes, is_empty, after })
}

/// Returns the value of an attribute, with its escapes.
fn attribute<'t>(attributes: &'t str, name: &str) -> Option<&'t str> {
    let mut rest = attributes;
    loop {
        let (other, after) = rest.split_once('=')?;
        let after = after.trim_start();
        let quote = after.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
        let (value, after) = after.get(1..)?.split_once(quote)?;
        if other.trim() == name {
            return Some(value);
        }
        rest = after;
    }
}

/// Returns the text before the next element, including raw sections.
fn text_of(after: &str) -> String {
    let (text, next) = after.split_once('<').unwrap_or((after, ""));
    let raw = next.strip_prefix("![CDATA[").and_then(|raw| raw.split_once("]]>"));
    match raw {
        Some((raw, after)) => {
            [unescape(text), raw.to_owned(), unescape(after.split('<').next().unwrap_or_default())].concat()
        }
        None => unescape(text),
    }
}

/// Decodes references such as `&amp;` and `&#233;`. Unknown ones are not changed.
fn unescape(text: &str) -> String {
    let mut parts = text.split('&');
    let mut unescaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let character =
            part.split_once(';').and_then(|(reference, after)| Some((character(reference)?, after)));
        match character {
            Some((character, after)) => {
                unescaped.push(character);
                unescaped.push_str(after);
            }
            None => unescaped.extend(["&", part]),
        }
    }
    unescaped
}

fn character(reference: &str) -> Option<char> {
    Some(match reference {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        _ => {
            let number = reference.strip_prefix('#')?;
            let code = match number.strip_prefix(['x', 'X']) {
                Some(digits) => u32::from_str_radix(digits, 16),
                None => number.parse(),
            };
            char::from_u32(code.ok()?)?
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const EVENT: &str = "<?xml version='1.0'?><!-- <Event/> --><Event xmlns='http://example.com/a>b'><System><Provider Name=\"a&amp;b\" \
                         Guid='1'/><Channel>Security</Channel></System><Other><Data Name='User'>wrong</Data></Other><EventData>\
                         <Data Name='User'>J\u{e9}&#x41;<![CDATA[<x>]]>!</Data><Data Name='Empty'/><w:Data Name='Last'>2</w:Data>\
                         </EventData><EventData><Data Name='Late'>3</Data></EventData></Event>";

    #[test]
    fn values_are_found_by_path() {
        for (path, expected) in [
            ("/Event/System[1]/Channel", "Security"),
            ("/Event/EventData[1]/Data[@Name='User']", "J\u{e9}A<x>!"),
            ("/Event/EventData[1]/Data[@Name=\"Last\"]", "2"),
            ("/Event/EventData/Data[2]", ""),
            ("/Event/EventData[2]/Data", "3"),
            ("/Event/EventData[1]/Data[@Name='Late']", ""),
            ("/Event/Channel", ""),
            ("", ""),
        ] {
            let found = find(EVENT, path).filter(|element| !element.is_empty);
            assert_eq!(found.map(|element| text_of(element.after)).unwrap_or_default(), expected, "{path}");
        }
        let provider = find(EVENT, "/Event/System[1]/Provider").unwrap();
        assert_eq!(attribute(provider.attributes, "Name").map(unescape).as_deref(), Some("a&b"));
        assert_eq!(attribute(provider.attributes, "name"), None);
    }

    proptest! {
        #[test]
        fn any_text_can_be_searched(text in "(</?a|b='|[<>/&;'\"! \\[\\]-]|CDATA|\u{e9}){0,20}") {
            let _ = find(&text, "/a/a[@b='x']").map(|element| (text_of(element.after), attribute(element.attributes, "b")));
        }
    }
}
