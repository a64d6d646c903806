//! Functions for JSON. Most of them find one value without parsing the rest.

use super::{
    Arguments, Function,
    Kind::{Any, List as Lists, Map as Maps, Nil, Text},
};
use crate::logs::{
    event::Unmarshaled,
    expression::{
        scope::Scope,
        value::{Failure, List, Map, Outcome, Value},
    },
};
use std::borrow::Cow;

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "UnmarshalJSON",
        parameters: &[Text, Maps, Text],
        optional: 0,
        result: Nil,
        is_pure: false,
        call: unmarshal,
    },
    Function {
        name: "JsonExtract",
        parameters: &[Text, Text],
        optional: 0,
        result: Text,
        is_pure: true,
        call: extract,
    },
    Function {
        name: "JsonExtractUnescape",
        parameters: &[Text, Text, Text, Text, Text],
        optional: 3,
        result: Text,
        is_pure: true,
        call: extract_unescape,
    },
    Function {
        name: "JsonExtractLib",
        parameters: &[Text, Text, Text, Text, Text],
        optional: 3,
        result: Text,
        is_pure: true,
        call: extract_keys,
    },
    Function {
        name: "JsonExtractSlice",
        parameters: &[Text, Text],
        optional: 0,
        result: Lists,
        is_pure: false,
        call: extract_parsed,
    },
    Function {
        name: "JsonExtractObject",
        parameters: &[Text, Text],
        optional: 0,
        result: Maps,
        is_pure: false,
        call: extract_parsed,
    },
    Function {
        name: "ToJsonString",
        parameters: &[Any],
        optional: 0,
        result: Text,
        is_pure: true,
        call: to_json,
    },
    Function { name: "toJSON", parameters: &[Any], optional: 0, result: Text, is_pure: true, call: to_json },
];

/// Stores a parsed text as `evt.Unmarshaled.NAME`. Returns nil, as `CrowdSec` does if there is no error.
fn unmarshal<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    let (text, name) = (arguments.text(0)?, arguments.text(2)?);
    let json = serde_json::from_str(&text).map_err(|_| Failure::Format)?;
    scope.event.unmarshal(Some(&name), Unmarshaled::Json(json)).ok_or(Failure::Limit)?;
    Ok(Value::Nil)
}

/// Returns the value at a path such as `a.b[0].c` as text, without quotes. Returns an empty text if there is none.
fn extract<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, path) = (arguments.text(0)?, arguments.text(1)?);
    Ok(Value::Text(match text {
        Cow::Borrowed(text) => without_quotes(find(text, steps(&path)).unwrap_or_default()).into(),
        Cow::Owned(text) => without_quotes(find(&text, steps(&path)).unwrap_or_default()).to_owned().into(),
    }))
}

fn extract_keys<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    let keys = keys(arguments)?;
    let found = find(&text, keys.iter().map(String::as_str)).unwrap_or_default();
    Ok(Value::from(without_quotes(found).to_owned()))
}

fn extract_unescape<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    let keys = keys(arguments)?;
    let found = find(&text, keys.iter().map(String::as_str)).unwrap_or_default();
    let unescaped: Option<String> = serde_json::from_str(found).ok();
    Ok(Value::from(unescaped.unwrap_or_else(|| found.to_owned())))
}

/// Returns all arguments but the first.
fn keys(arguments: &mut Arguments<'_>) -> Result<Vec<String>, Failure> {
    (1..arguments.count()).map(|index| arguments.text(index).map(Cow::into_owned)).collect()
}

/// Returns the list or map at a path, or nil if there is none.
fn extract_parsed<'a>(arguments: &mut Arguments<'a>, scope: &Scope<'a>) -> Outcome<'a> {
    let (text, path) = (arguments.text(0)?, arguments.text(1)?);
    let Some(found) = find(&text, steps(&path)) else { return Ok(Value::Nil) };
    let json = serde_json::from_str(found).map_err(|_| Failure::Format)?;
    scope.event.unmarshal(None, Unmarshaled::Json(json)).map(Value::from).ok_or(Failure::Limit)
}

fn to_json<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let written = match arguments.take(0) {
        Value::List(List::Json(values)) => serde_json::to_string(values),
        Value::Map(Map::Json(entries)) => serde_json::to_string(entries),
        Value::Map(Map::Pairs(pairs)) => serde_json::to_string(pairs),
        Value::Text(text) => serde_json::to_string(&*text),
        Value::Nil => Ok("null".to_owned()),
        Value::List(_) | Value::Map(_) | Value::Structure(_) => return Err(Failure::Type),
        other => Ok(other.into_field().into_owned()),
    };
    written.map(Value::from).map_err(|_| Failure::Format)
}

/// Splits a path into keys and indices.
fn steps(path: &str) -> impl Iterator<Item = &str> {
    path.split('.').flat_map(|step| {
        let (key, indices) = step.split_at(step.find('[').unwrap_or(step.len()));
        let key = Some(key).filter(|key| !key.is_empty() || indices.is_empty());
        key.into_iter().chain(indices.split_inclusive(']'))
    })
}

/// Returns the text of the value at a path.
fn find<'t, 'p>(text: &'t str, path: impl Iterator<Item = &'p str>) -> Option<&'t str> {
    let mut value = split_value(text)?.0;
    for step in path {
        value = member(value, step)?;
    }
    Some(value)
}

fn without_quotes(value: &str) -> &str {
    value.strip_prefix('"').and_then(|value| value.strip_suffix('"')).unwrap_or(value)
}

/// Returns the entry with a key, or with an index such as `[0]`.
fn member<'t>(value: &'t str, step: &str) -> Option<&'t str> {
    let index = step.strip_prefix('[').and_then(|step| step.strip_suffix(']'));
    if let (Some(index), Some(mut rest)) = (index, value.strip_prefix('[')) {
        let mut index: usize = index.parse().ok()?;
        loop {
            let (entry, after) = split_value(rest)?;
            if index == 0 {
                return Some(entry);
            }
            index -= 1;
            rest = after.trim_start().strip_prefix(',')?;
        }
    }
    let mut rest = value.strip_prefix('{')?;
    loop {
        let (key, after) = split_value(rest)?;
        let (entry, after) = split_value(after.trim_start().strip_prefix(':')?)?;
        if without_quotes(key) == step {
            return Some(entry);
        }
        rest = after.trim_start().strip_prefix(',')?;
    }
}

/// Splits the first value off a text. Its content is not checked.
fn split_value(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start();
    let (mut depth, mut is_text, mut is_escaped) = (0_usize, false, false);
    for (at, byte) in text.bytes().enumerate() {
        if is_text {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'\\' => is_escaped = true,
                b'"' => is_text = false,
                _ => {}
            }
        } else {
            match byte {
                b'"' => is_text = true,
                b'{' | b'[' => depth += 1,
                // These characters end the value, since they belong to the object or array around it.
                b'}' | b']' | b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => {
                    return text.split_at_checked(at).filter(|(value, _)| !value.is_empty());
                }
                b'}' | b']' => depth -= 1,
                _ => {}
            }
        }
        if depth == 0 && !is_text && matches!(byte, b'"' | b'}' | b']') {
            return text.split_at_checked(at + 1);
        }
    }
    (depth == 0 && !is_text && !text.is_empty()).then_some((text, ""))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const TEXT: &str =
        r#" {"a": {"b": [1, {"c": "x\"y"}, []], "": 5}, "n": 12345678901234567890.5, "t": true, "a.b": 1} "#;

    #[test]
    fn values_are_found_as_they_are_written() {
        for (path, expected) in [
            ("a.b[0]", Some("1")),
            ("a.b[1].c", Some(r#""x\"y""#)),
            ("a.b[2]", Some("[]")),
            ("a.b[3]", None),
            ("a.b[x]", None),
            ("a.b.c", None),
            ("n", Some("12345678901234567890.5")),
            ("t", Some("true")),
            ("missing", None),
        ] {
            assert_eq!(find(TEXT, steps(path)), expected, "{path}");
        }
        assert_eq!(find("[[1,2],[3]]", steps("[1][0]")), Some("3"));
        assert_eq!(find(TEXT, ["a.b"].into_iter()), Some("1"));
        for damaged in ["", "{", r#"{"a""#, r#"{"a":"#, r#"{"a":"x"#, "}"] {
            assert_eq!(find(damaged, steps("a")), None, "{damaged}");
        }
    }

    proptest! {
        #[test]
        fn a_value_is_found_where_a_parser_finds_it(keys in prop::collection::vec("[a-c\"\\\\{}:,]{0,3}", 1..4), number: i32) {
            let mut json = serde_json::json!(number);
            for key in keys.iter().rev() {
                json = serde_json::json!({ "other": [key, { "x": key }], key: json });
            }
            let text = json.to_string();
            let escaped: Vec<String> = keys.iter().map(|key| without_quotes(&serde_json::json!(key).to_string()).to_owned()).collect();
            let (found, number) = (find(&text, escaped.iter().map(String::as_str)), number.to_string());
            prop_assert_eq!(found, Some(number.as_str()));
        }

        #[test]
        fn any_text_can_be_searched(text in "[\\[\\]{}\",:a1\\\\ ]{0,20}") {
            let _ = find(&text, steps("a[1].a"));
        }
    }
}
