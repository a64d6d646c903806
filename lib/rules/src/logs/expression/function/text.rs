//! Functions for texts and numbers.

use super::{
    Arguments, Function,
    Kind::{self, Any, Bool, List as Lists, Number, Text},
};
use crate::logs::expression::{
    operator::MAX_TEXT,
    scope::Scope,
    value::{Failure, List, Outcome, Value, length},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use std::borrow::Cow;

const fn pure(
    name: &'static str,
    parameters: &'static [Kind],
    result: Kind,
    call: for<'a> fn(&mut Arguments<'a>, &Scope<'a>) -> Outcome<'a>,
) -> Function {
    Function { name, parameters, optional: 0, result, is_pure: true, call }
}

pub(super) const FUNCTIONS: &[Function] = &[
    pure("Upper", &[Text], Text, upper),
    pure("upper", &[Text], Text, upper),
    pure("Lower", &[Text], Text, lower),
    pure("lower", &[Text], Text, lower),
    pure("TrimSpace", &[Text], Text, trim),
    Function { optional: 1, ..pure("trim", &[Text, Text], Text, trim) },
    pure("Trim", &[Text, Text], Text, trim),
    pure("TrimLeft", &[Text, Text], Text, trim_left),
    pure("TrimRight", &[Text, Text], Text, trim_right),
    pure("TrimPrefix", &[Text, Text], Text, trim_prefix),
    pure("trimPrefix", &[Text, Text], Text, trim_prefix),
    pure("TrimSuffix", &[Text, Text], Text, trim_suffix),
    pure("trimSuffix", &[Text, Text], Text, trim_suffix),
    pure("hasPrefix", &[Text, Text], Bool, has_prefix),
    pure("hasSuffix", &[Text, Text], Bool, has_suffix),
    pure("Split", &[Text, Text], Lists, split),
    pure("SplitN", &[Text, Text, Number], Lists, split),
    Function { optional: 1, ..pure("split", &[Text, Text, Number], Lists, split) },
    pure("Fields", &[Text], Lists, fields),
    pure("Join", &[Lists, Text], Text, join),
    Function { optional: 1, ..pure("join", &[Lists, Text], Text, join) },
    pure("ReplaceAll", &[Text, Text, Text], Text, replace),
    pure("replace", &[Text, Text, Text], Text, replace),
    pure("Index", &[Text, Text], Number, index_of),
    pure("indexOf", &[Text, Text], Number, index_of),
    pure("lastIndexOf", &[Text, Text], Number, last_index_of),
    pure("len", &[Any], Number, len),
    pure("int", &[Any], Number, int),
    pure("float", &[Any], Number, float),
    pure("Atof", &[Text], Number, float),
    pure("string", &[Any], Text, string),
    pure("ToString", &[Any], Text, string),
    Function { optional: 7, ..pure("Sprintf", &[Text, Any, Any, Any, Any, Any, Any, Any], Text, sprintf) },
    pure("B64Decode", &[Text], Text, from_base64),
    pure("fromBase64", &[Text], Text, from_base64),
    pure("QueryUnescape", &[Text], Text, query_unescape),
    pure("PathUnescape", &[Text], Text, path_unescape),
];

fn upper<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    if !text.is_ascii() {
        return Ok(Value::from(text.to_uppercase()));
    }
    if !text.bytes().any(|byte| byte.is_ascii_lowercase()) {
        return Ok(Value::Text(text));
    }
    let mut text = text.into_owned();
    text.make_ascii_uppercase();
    Ok(Value::from(text))
}

fn lower<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    if !text.is_ascii() {
        return Ok(Value::from(text.to_lowercase()));
    }
    if !text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return Ok(Value::Text(text));
    }
    let mut text = text.into_owned();
    text.make_ascii_lowercase();
    Ok(Value::from(text))
}

/// Returns a part of a text. Only an owned text is copied.
fn part<'a>(text: Cow<'a, str>, part: impl for<'t> Fn(&'t str) -> &'t str) -> Outcome<'a> {
    Ok(Value::Text(match text {
        Cow::Borrowed(text) => Cow::Borrowed(part(text)),
        Cow::Owned(text) => Cow::Owned(part(&text).to_owned()),
    }))
}

fn trim<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let text = arguments.text(0)?;
    if arguments.count() < 2 {
        return part(text, |text| text.trim());
    }
    let others = arguments.text(1)?;
    part(text, |text| text.trim_matches(|char: char| others.contains(char)))
}

fn trim_left<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, others) = (arguments.text(0)?, arguments.text(1)?);
    part(text, |text| text.trim_start_matches(|char: char| others.contains(char)))
}

fn trim_right<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, others) = (arguments.text(0)?, arguments.text(1)?);
    part(text, |text| text.trim_end_matches(|char: char| others.contains(char)))
}

fn trim_prefix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, prefix) = (arguments.text(0)?, arguments.text(1)?);
    part(text, |text| text.strip_prefix(&*prefix).unwrap_or(text))
}

fn trim_suffix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, suffix) = (arguments.text(0)?, arguments.text(1)?);
    part(text, |text| text.strip_suffix(&*suffix).unwrap_or(text))
}

fn has_prefix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, prefix) = (arguments.text(0)?, arguments.text(1)?);
    Ok(Value::Bool(text.starts_with(&*prefix)))
}

fn has_suffix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, suffix) = (arguments.text(0)?, arguments.text(1)?);
    Ok(Value::Bool(text.ends_with(&*suffix)))
}

/// Splits a text into a list.
fn parts<'a>(text: Cow<'a, str>, split: impl for<'t> Fn(&'t str) -> Vec<&'t str>) -> Outcome<'a> {
    Ok(Value::List(List::Values(match text {
        Cow::Borrowed(text) => split(text).into_iter().map(Value::from).collect(),
        Cow::Owned(text) => split(&text).into_iter().map(|part| Value::from(part.to_owned())).collect(),
    })))
}

fn split<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, separator) = (arguments.text(0)?, arguments.text(1)?);
    let most = if arguments.count() < 3 { None } else { usize::try_from(arguments.int(2)?).ok() };
    match most {
        _ if separator.is_empty() => {
            parts(text, |text| text.split("").filter(|part| !part.is_empty()).collect())
        }
        Some(most) => parts(text, |text| text.splitn(most, &*separator).collect()),
        None => parts(text, |text| text.split(&*separator).collect()),
    }
}

fn fields<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    parts(arguments.text(0)?, |text| text.split_whitespace().collect())
}

fn join<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let list = arguments.list(0)?;
    let separator = if arguments.count() < 2 { Cow::Borrowed("") } else { arguments.text(1)? };
    let mut text = String::new();
    for (index, entry) in list.iter().enumerate() {
        if index > 0 {
            text.push_str(&separator);
        }
        text.push_str(&entry.into_text()?);
        if text.len() > MAX_TEXT {
            return Err(Failure::Limit);
        }
    }
    Ok(Value::from(text))
}

fn replace<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, old, new) = (arguments.text(0)?, arguments.text(1)?, arguments.text(2)?);
    let count = text.matches(&*old).count();
    if text.len().saturating_add(count.saturating_mul(new.len())) > MAX_TEXT {
        return Err(Failure::Limit);
    }
    Ok(if count == 0 { Value::Text(text) } else { Value::from(text.replace(&*old, &new)) })
}

fn position<'a>(position: Option<usize>) -> Value<'a> {
    position.map_or(Value::Int(-1), length)
}

fn index_of<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, part) = (arguments.text(0)?, arguments.text(1)?);
    Ok(position(text.find(&*part)))
}

fn last_index_of<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, part) = (arguments.text(0)?, arguments.text(1)?);
    Ok(position(text.rfind(&*part)))
}

fn len<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(length(match arguments.take(0) {
        Value::Text(text) => text.chars().count(),
        Value::List(list) => list.len(),
        Value::Map(map) => map.len(),
        _ => return Err(Failure::Type),
    }))
}

fn int<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Int(match arguments.take(0) {
        Value::Int(number) => number,
        // Decimals are removed. A number outside the range of integers is an error.
        Value::Float(number) => format!("{:.0}", number.trunc()).parse().map_err(|_| Failure::Format)?,
        Value::Text(text) => text.parse().map_err(|_| Failure::Format)?,
        _ => return Err(Failure::Type),
    }))
}

fn float<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Float(match arguments.take(0) {
        Value::Text(text) => text.parse().map_err(|_| Failure::Format)?,
        number => number.float()?,
    }))
}

fn string<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Text(arguments.take(0).into_field()))
}

/// Supports `%v`, `%s`, `%d`, `%t`, `%q` and `%f`. The number of decimals is used, and widths are ignored.
fn sprintf<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let format = arguments.text(0)?;
    let (mut text, mut rest, mut next) = (String::new(), &*format, 1);
    while let Some((before, after)) = rest.split_once('%') {
        text.push_str(before);
        let is_verb = |char: char| char.is_ascii_alphabetic() || char == '%';
        let (flags, after) = after.split_at(after.find(is_verb).ok_or(Failure::Format)?);
        let (verb, after) = after.split_at(1);
        rest = after;
        if verb == "%" {
            text.push('%');
            continue;
        }
        let value = arguments.take(next);
        next += 1;
        match verb {
            "f" => {
                let decimals = flags.split_once('.').map_or(Ok(6), |(_, decimals)| decimals.parse::<u8>());
                let decimals = usize::from(decimals.unwrap_or_default().min(32));
                text.push_str(&format!("{:.decimals$}", value.float()?));
            }
            "q" => text.push_str(&format!("{:?}", value.into_field())),
            "v" | "s" | "d" | "t" => text.push_str(&value.into_field()),
            _ => return Err(Failure::Format),
        }
        if text.len() > MAX_TEXT {
            return Err(Failure::Limit);
        }
    }
    text.push_str(rest);
    Ok(Value::from(text))
}

fn from_base64<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let bytes = STANDARD.decode(arguments.text(0)?.as_bytes()).map_err(|_| Failure::Format)?;
    Ok(Value::from(String::from_utf8_lossy(&bytes).into_owned()))
}

fn query_unescape<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Text(unescape(arguments.text(0)?, true)))
}

fn path_unescape<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Text(unescape(arguments.text(0)?, false)))
}

/// Decodes the escapes of a URI. A text with an invalid escape is not changed.
fn unescape(text: Cow<'_, str>, plus_is_blank: bool) -> Cow<'_, str> {
    let has_escapes = text.contains('%') || (plus_is_blank && text.contains('+'));
    if !has_escapes || !netguard_core::percent::has_valid_escapes(&text) {
        return text;
    }
    let text = if plus_is_blank { Cow::Owned(text.replace('+', " ")) } else { text };
    Cow::Owned(percent_encoding::percent_decode_str(&text).decode_utf8_lossy().into_owned())
}
