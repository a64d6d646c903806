//! Functions for maps and for texts with `key=value` pairs.

use super::{
    Arguments, Function,
    Kind::{Any, Bool, Map as Maps, Nil, Text},
};
use crate::logs::{
    event::Unmarshaled,
    expression::{
        scope::Scope,
        value::{Failure, Outcome, Value},
    },
};
use std::collections::BTreeMap;

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "ParseKV",
        parameters: &[Text, Maps, Text],
        optional: 0,
        result: Nil,
        is_pure: false,
        call: parse_pairs,
    },
    Function {
        name: "ParseKVLax",
        parameters: &[Text, Maps, Text],
        optional: 0,
        result: Nil,
        is_pure: false,
        call: parse_pairs_with_blanks,
    },
    Function { name: "get", parameters: &[Any, Any], optional: 0, result: Any, is_pure: true, call: get },
    Function {
        name: "KeyExists",
        parameters: &[Text, Maps],
        optional: 0,
        result: Bool,
        is_pure: true,
        call: has,
    },
    Function {
        name: "GetFromStash",
        parameters: &[Text, Text],
        optional: 0,
        result: Text,
        is_pure: false,
        call: get_from_stash,
    },
];

/// Returns the entry with this key, or nil if there is none.
fn get<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (container, key) = (arguments.take(0), arguments.take(1));
    match container.at(&key) {
        Err(Failure::Missing) => Ok(Value::Nil),
        outcome => outcome,
    }
}

fn has<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (key, map) = (arguments.take(0), arguments.take(1));
    key.is_in(&map).map(Value::Bool)
}

/// Returns a value that a parser stored in a stash, or an empty text.
fn get_from_stash<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    let (stash, key) = (arguments.text(0)?, arguments.text(1)?);
    let found = scope.stashes.and_then(|stashes| stashes.get(&stash, &key, scope.event.received_at()));
    Ok(Value::from(found.unwrap_or_default()))
}

/// Parses `key=value` and `key="value"`, and stores the pairs as `evt.Unmarshaled.NAME`.
fn parse_pairs<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    store(arguments, scope, pairs(&text))
}

/// As [`parse_pairs`], but values may contain blanks. They end at the next key.
fn parse_pairs_with_blanks<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    store(arguments, scope, pairs_with_blanks(&text))
}

fn store<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>, found: Vec<(&str, String)>) -> Outcome<'a> {
    let name = arguments.text(2)?;
    if found.is_empty() {
        return Err(Failure::Format);
    }
    let mut pairs = match scope.event.unmarshaled(&name) {
        Some(Unmarshaled::Pairs(pairs)) => pairs.clone(),
        Some(Unmarshaled::Json(_)) => return Err(Failure::Type),
        None => BTreeMap::new(),
    };
    pairs.extend(found.into_iter().map(|(key, value)| (key.to_owned(), value)));
    scope.event.unmarshal(Some(&name), Unmarshaled::Pairs(pairs)).ok_or(Failure::Limit)?;
    Ok(Value::Nil)
}

const fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | b'\x0c')
}

/// Returns the number of bytes before the next blank or `=`.
fn word_length(text: &str) -> usize {
    text.bytes().position(|byte| is_blank(byte) || byte == b'=').unwrap_or(text.len())
}

fn pairs(text: &str) -> Vec<(&str, String)> {
    let mut pairs = Vec::new();
    let mut rest = text;
    while !rest.is_empty() {
        let (key, after) = rest.split_at(word_length(rest));
        let Some(value) = after.strip_prefix('=').filter(|_| !key.is_empty()) else {
            // Skips a word without a value, a blank, or a `=` without a key.
            rest = after.get(1..).unwrap_or_default();
            continue;
        };
        let quoted = value.strip_prefix('"').and_then(|inner| inner.split_at_checked(end_of_quoted(inner)?));
        let (value, after) = match quoted {
            Some((inner, after)) => (inner, after.get(1..).unwrap_or_default()),
            None => value.split_at(word_length(value)),
        };
        pairs.push((key, value.to_owned()));
        rest = after;
    }
    pairs
}

/// Returns the position of the closing quote.
fn end_of_quoted(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })
}

fn pairs_with_blanks(text: &str) -> Vec<(&str, String)> {
    let mut starts = Vec::new();
    let (mut is_quoted, mut is_escaped, mut key_start) = (false, false, None);
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            b'"' if !is_escaped => is_quoted = !is_quoted,
            b'=' if !is_quoted => starts.extend(key_start.map(|start| (start, at))),
            _ => {}
        }
        is_escaped = byte == b'\\' && !is_escaped;
        let can_begin = byte.is_ascii_alphabetic() || byte == b'_';
        let can_follow = can_begin || byte.is_ascii_digit() || matches!(byte, b'.' | b'-');
        key_start = if can_follow { key_start.or(can_begin.then_some(at)) } else { None };
    }
    let ends = starts.iter().skip(1).map(|(next, _)| *next).chain([text.len()]);
    let pair = |((start, equals), end): (&(usize, usize), usize)| {
        let value = text.get(equals + 1..end).unwrap_or_default().trim();
        let inner = value.strip_prefix('"');
        let value = match inner.and_then(|inner| inner.strip_suffix('"')) {
            Some(inner) => inner.replace("\\\\", "\\").replace("\\\"", "\""),
            None => inner.unwrap_or(value).to_owned(),
        };
        (text.get(*start..*equals).unwrap_or_default(), value)
    };
    starts.iter().zip(ends).map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn found(pairs: Vec<(&str, String)>) -> Vec<String> {
        pairs.into_iter().map(|(key, value)| format!("{key}:{value}")).collect()
    }

    #[test]
    fn pairs_are_read_as_firewalls_and_programs_write_them() {
        let firewall = "[ 1.5] DROP: IN=eth0 OUT= MAC=00:08 SRC=192.0.2.1 DF PROTO=TCP";
        assert_eq!(found(pairs(firewall)), ["IN:eth0", "OUT:", "MAC:00:08", "SRC:192.0.2.1", "PROTO:TCP"]);
        let program = r#"time="2023-11-14 22:13" level=error msg="wrong \"x\"" open="a b=c"#;
        assert_eq!(
            found(pairs(program)),
            ["time:2023-11-14 22:13", "level:error", r#"msg:wrong \"x\""#, "open:\"a", "b:c"]
        );
        assert!(pairs("no pairs = here").is_empty());
    }

    #[test]
    fn values_may_have_blanks() {
        let text = r#"UNIFIhost=My Gateway src=192.0.2.1 msg="a=b \"c\"" note=x "#;
        let expected = ["UNIFIhost:My Gateway", "src:192.0.2.1", r#"msg:a=b "c""#, "note:x"];
        assert_eq!(found(pairs_with_blanks(text)), expected);
        assert!(pairs_with_blanks("no pairs").is_empty());
    }

    proptest! {
        #[test]
        fn any_text_can_be_read(text in "[a=\" \\\\\u{e9}]{0,20}") {
            let _ = (pairs(&text), pairs_with_blanks(&text));
        }
    }
}
