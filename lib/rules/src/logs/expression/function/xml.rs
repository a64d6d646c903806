//! Functions for XML, the format of events on Windows.
//!
//! A text that is not well-formed, has a DTD or exceeds a limit has no values.

use super::{Arguments, Function, Kind::Text};
use crate::logs::expression::{
    scope::Scope,
    value::{Outcome, Value},
};
use roxmltree::{Document, Node, ParsingOptions};

/// Most attributes of an element, and most namespaces. The parser's time grows with the square of each.
const MAX_NAMES: u32 = 64;
/// Most elements, texts and comments. An event of Windows has about a hundred.
const MAX_NODES: u32 = 10_000;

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
    Ok(Value::from(read_element(&text, &path, |element| element.text().map(str::to_owned))))
}

fn attribute_value<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, path, name) = (arguments.text(0)?, arguments.text(1)?, arguments.text(2)?);
    Ok(Value::from(read_element(&text, &path, |element| element.attribute(&*name).map(str::to_owned))))
}

/// Returns what `read` finds in the first element at a path, or an empty text.
fn read_element(text: &str, path: &str, read: impl FnOnce(Node<'_, '_>) -> Option<String>) -> String {
    let limits = ParsingOptions {
        nodes_limit: MAX_NODES,
        attributes_limit: MAX_NAMES,
        namespaces_limit: MAX_NAMES,
        ..ParsingOptions::default()
    };
    let Ok(document) = Document::parse_with_options(text, limits) else { return String::new() };
    let mut elements = vec![document.root()];
    for step in path.trim_start_matches('/').split('/').map(Step::parse) {
        elements = elements.into_iter().flat_map(|parent| step.select(parent)).collect();
    }
    elements.first().copied().and_then(read).unwrap_or_default()
}

/// One step of a path: `Data`, `Data[1]` or `Data[@Name='x']`.
struct Step<'p> {
    name: &'p str,
    /// Index from 1 among the elements with this name in the same parent.
    index: Option<usize>,
    attribute: Option<(&'p str, &'p str)>,
}

impl<'p> Step<'p> {
    fn parse(text: &'p str) -> Self {
        let (name, condition) = text.split_once('[').unwrap_or((text, ""));
        let condition = condition.trim_end_matches(']');
        let attribute = condition.strip_prefix('@').and_then(|condition| condition.split_once('='));
        let attribute = attribute.map(|(name, value)| (name, value.trim_matches(['\'', '"'])));
        Self { name, index: condition.parse().ok(), attribute }
    }

    /// Returns the children that this step selects, in any namespace.
    fn select<'d, 't>(&self, parent: Node<'d, 't>) -> impl Iterator<Item = Node<'d, 't>> {
        let named =
            parent.children().filter(|child| child.is_element() && child.tag_name().name() == self.name);
        named
            .zip(1..)
            .filter(|(_, number)| self.index.is_none_or(|index| index == *number))
            .map(|(child, _)| child)
            .filter(|child| self.attribute.is_none_or(|(name, value)| child.attribute(name) == Some(value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const EVENT: &str = "<?xml version='1.0'?><!-- <Event/> --><Event xmlns='http://example.com/a>b' xmlns:w='w'>\
                         <System><Provider Name=\"a&amp;b\" \
                         Guid='1'/><Channel>Security</Channel></System><Other><Data Name='User'>wrong</Data></Other><EventData>\
                         <Data Name='User'>J\u{e9}&#x41;<![CDATA[<x>]]>!</Data><Data Name='Empty'/><w:Data Name='Last'>2</w:Data>\
                         </EventData><EventData><Data Name='Late'>3</Data></EventData></Event>";

    fn text_at(text: &str, path: &str) -> String {
        read_element(text, path, |element| element.text().map(str::to_owned))
    }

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
            assert_eq!(text_at(EVENT, path), expected, "{path}");
        }
        let of_provider = |name: &str| {
            read_element(EVENT, "/Event/System[1]/Provider", |element| {
                element.attribute(name).map(str::to_owned)
            })
        };
        assert_eq!([of_provider("Name"), of_provider("name")], ["a&b", ""]);
    }

    #[test]
    fn a_text_beyond_the_limits_has_no_values() {
        let attributes: String = (0..=MAX_NAMES).map(|number| format!(" a{number}=''")).collect();
        for text in [
            format!("<a{attributes}>x</a>"),
            format!("<a>x{}{}</a>", "<b>".repeat(20_000), "</b>".repeat(20_000)),
            "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>".to_owned(),
            "<a>x".to_owned(),
        ] {
            assert_eq!(text_at(&text, "/a"), "");
        }
    }

    proptest! {
        #[test]
        fn any_text_can_be_searched(text in "(</?a|b='|[<>/&;'\"! \\[\\]-]|CDATA|\u{e9}){0,20}") {
            let _ = text_at(&text, "/a/a[@b='x']");
        }
    }
}
