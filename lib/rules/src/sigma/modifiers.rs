//! The modifiers after the name of a field, such as `|contains|all`.

use super::{
    check::{Check, Comparison},
    pattern::{Pattern, Position},
    regular_expression::{Flags, RegularExpression},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use netguard_core::net::Prefix;
use serde_norway::Value;

/// How the values of a field are compared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Modifiers {
    position: Position,
    kind: Kind,
    encoding: Encoding,
    is_cased: bool,
    is_wide: bool,
    /// Whether all values have to match instead of one.
    pub(super) needs_all: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Kind {
    #[default]
    Text,
    Expression(Flags),
    Network,
    Number(Comparison),
    HasValue,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Encoding {
    #[default]
    None,
    Base64,
    /// Base64 of any text that contains this one.
    Base64Inside,
}

impl Modifiers {
    /// Parses the modifiers of a field.
    ///
    /// Errors: a modifier is unknown, or cannot be used here.
    pub(super) fn parse<'a>(names: impl Iterator<Item = &'a str>) -> Result<Self, String> {
        let mut modifiers = Self::default();
        for name in names {
            modifiers.add(name)?;
        }
        Ok(modifiers)
    }

    /// Sets the position that texts need in a value.
    pub(super) fn set_position(&mut self, position: Position) {
        self.position = position;
    }

    fn add(&mut self, name: &str) -> Result<(), String> {
        if let Kind::Expression(flags) = &mut self.kind {
            match name {
                "i" | "ignorecase" => flags.ignores_case = true,
                "m" | "multiline" => flags.is_multi_line = true,
                "s" | "dotall" => flags.dot_matches_new_line = true,
                "all" => self.needs_all = true,
                _ => return Err(format!("the modifier `{name}` cannot follow `re`")),
            }
            return Ok(());
        }
        match name {
            "contains" => self.position = Position::Anywhere,
            "startswith" => self.position = Position::Start,
            "endswith" => self.position = Position::End,
            "all" => self.needs_all = true,
            "cased" => self.is_cased = true,
            "re" => self.kind = Kind::Expression(Flags::default()),
            "cidr" => self.kind = Kind::Network,
            "exists" => self.kind = Kind::HasValue,
            "gt" => self.kind = Kind::Number(Comparison::Greater),
            "gte" => self.kind = Kind::Number(Comparison::GreaterOrEqual),
            "lt" => self.kind = Kind::Number(Comparison::Less),
            "lte" => self.kind = Kind::Number(Comparison::LessOrEqual),
            "wide" | "utf16le" => self.is_wide = true,
            "base64" => self.encoding = Encoding::Base64,
            "base64offset" => self.encoding = Encoding::Base64Inside,
            _ => return Err(format!("the modifier `{name}` is not supported")),
        }
        Ok(())
    }

    /// Returns conditions, one of which a field has to meet to match this value.
    ///
    /// Errors: the value cannot be used with these modifiers.
    pub(super) fn checks(&self, value: &Value) -> Result<Vec<Check>, String> {
        let text = match value {
            Value::Null => return Ok(vec![Check::HasValue(false)]),
            Value::Bool(flag) if self.kind == Kind::HasValue => return Ok(vec![Check::HasValue(*flag)]),
            Value::Bool(flag) => flag.to_string(),
            Value::Number(number) => number.to_string(),
            Value::String(text) => text.clone(),
            Value::Sequence(_) | Value::Mapping(_) | Value::Tagged(_) => {
                return Err("a value is a text, a number, true, false or null".to_owned());
            }
        };
        Ok(vec![match self.kind {
            Kind::Text if text.is_empty() => Check::HasValue(false),
            Kind::Text => return self.patterns(&text),
            Kind::Expression(flags) => Check::Expression(RegularExpression::new(&text, flags)?),
            Kind::Network => {
                let network = text.parse::<Prefix>();
                Check::Network(network.map_err(|error| format!("{text:?} is no network: {error}"))?)
            }
            Kind::Number(comparison) => {
                let limit = text.parse::<f64>();
                Check::Number(comparison, limit.map_err(|_| format!("{text:?} is no number"))?)
            }
            Kind::HasValue => return Err("`exists` takes true or false".to_owned()),
        }])
    }

    fn patterns(&self, text: &str) -> Result<Vec<Check>, String> {
        if !self.is_wide && self.encoding == Encoding::None {
            return Ok(vec![Check::Text(Pattern::new(text, self.position, self.is_cased))]);
        }
        let plain = Pattern::new(text, Position::Whole, true).as_literal();
        let plain = plain.ok_or_else(|| format!("{text:?} has a wildcard, which cannot be encoded"))?;
        let bytes = if self.is_wide { plain.into_iter().flat_map(|byte| [byte, 0]).collect() } else { plain };
        let encoded = match self.encoding {
            Encoding::None => vec![bytes],
            Encoding::Base64 => vec![STANDARD.encode(bytes).into_bytes()],
            Encoding::Base64Inside => (0..3).filter_map(|offset| encoded_inside(&bytes, offset)).collect(),
        };
        let check = |text: Vec<u8>| Check::Text(Pattern::literal(&text, self.position, self.is_cased));
        Ok(encoded.into_iter().map(check).collect())
    }
}

/// Returns the Base64 characters that depend only on these bytes, if `offset` other bytes precede them.
fn encoded_inside(bytes: &[u8], offset: usize) -> Option<Vec<u8>> {
    let mut padded = vec![0; offset];
    padded.extend(bytes);
    let whole = padded.len() / 3 * 4 + (padded.len() % 3) * 8 / 6;
    let first = (offset * 8).div_ceil(6);
    let encoded = STANDARD.encode(padded).into_bytes();
    encoded.get(first..whole).filter(|text| !text.is_empty()).map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_met(modifiers: &str, value: impl Into<Value>, text: &str) -> Result<bool, String> {
        let modifiers = Modifiers::parse(modifiers.split('|').filter(|name| !name.is_empty()))?;
        let checks = modifiers.checks(&value.into())?;
        Ok(checks.iter().any(|check| check.is_met(text.as_bytes())))
    }

    #[test]
    fn each_modifier_changes_how_a_value_is_found() {
        for (modifiers, value, text, expected) in [
            ("", "get", "GET", true),
            ("contains", "union", "x UNION y", true),
            ("startswith", "/tmp/", "/TMP/x", true),
            ("endswith", "/nc", "/bin/nc", true),
            ("cased", "get", "GET", false),
            ("re", "^a.c$", "abc", true),
            ("re", "^a.c$", "ABC", false),
            ("re|i", "^a.c$", "ABC", true),
            ("cidr", "10.0.0.0/8", "10.1.2.3", true),
            ("gt", "400", "404", true),
            ("lte", "400", "404", false),
            ("base64|contains", "/bin/sh", "echo L2Jpbi9zaA== | x", true),
            ("", "", "", true),
        ] {
            assert_eq!(is_met(modifiers, value, text), Ok(expected), "{modifiers} {value} {text}");
        }
        assert_eq!(is_met("exists", true, "x"), Ok(true));
        assert_eq!(is_met("exists", false, "x"), Ok(false));
        assert_eq!(is_met("", 404, "404"), Ok(true));
        assert_eq!(is_met("", Value::Null, ""), Ok(true));
    }

    #[test]
    fn a_text_is_found_in_base64_wherever_it_began() {
        for before in ["", "x", "xy", "xyz"] {
            for after in ["", "x", "xy"] {
                let encoded = STANDARD.encode(format!("{before}/bin/bash{after}"));
                assert_eq!(
                    is_met("base64offset|contains", "/bin/bash", &encoded),
                    Ok(true),
                    "{before} {after}"
                );
            }
        }
        let wide: Vec<u8> = "id".bytes().flat_map(|byte| [byte, 0]).collect();
        assert_eq!(is_met("wide|base64offset|contains", "id", &STANDARD.encode(wide)), Ok(true));
    }

    #[test]
    fn unsupported_modifiers_and_values_are_refused_with_the_reason() {
        for (modifiers, value, expected) in [
            ("fieldref", "x", "`fieldref` is not supported"),
            ("re|contains", "x", "`contains` cannot follow `re`"),
            ("cidr", "10.0.0.1/8", "is no network"),
            ("gt", "many", "is no number"),
            ("base64", "a*", "wildcard"),
            ("exists", "yes", "true or false"),
        ] {
            let error = is_met(modifiers, value, "x").unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
