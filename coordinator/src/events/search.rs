//! Finds a text in events. Most of them, and most blocks of the history, are ruled out by their bytes alone.

use netguard_core::net::Prefix;
use netguard_proto::search::Words;
use regex::bytes::Regex;
use serde_json::Value;
use std::net::IpAddr;

/// The field that every event has, and that would match most numbers.
const TIMESTAMP: &str = "timestamp";

/// A prepared search.
#[derive(Debug)]
pub(super) struct Search {
    /// The addresses, and the texts of which each has to occur in one value.
    words: Words,
    /// Each of them matches the JSON of every event that is searched for.
    needed: Vec<Regex>,
}

impl Search {
    /// Prepares the search for a text in lower case, in events of some types. Either may be empty.
    pub(super) fn new(text: &str, types: &[String]) -> Self {
        let mut words = Words::new(text);
        if words.prefixes.is_empty() && !text.is_empty() {
            words.others = vec![text.to_owned()];
        }
        // JSON escapes quotes, backslashes and control characters, and lower case is no simple matter beyond ASCII.
        let is_plain =
            |text: &&String| text.bytes().all(|byte| matches!(byte, b' '..=b'~') && !b"\"\\".contains(&byte));
        let texts = words.others.iter().filter(is_plain).map(|text| format!("(?i){}", regex::escape(text)));
        let names: Vec<String> = types.iter().map(|name| regex::escape(name)).collect();
        let of_types = (!names.is_empty()).then(|| format!(r#""event_type":"({}|lost)""#, names.join("|")));
        let patterns = words.prefixes.iter().filter_map(pattern_of).chain(texts).chain(of_types);
        // Without a pattern that is too large, the search is only slower.
        let needed = patterns.filter_map(|pattern| Regex::new(&pattern).ok()).collect();
        Self { words, needed }
    }

    /// Returns whether some bytes can be ruled out.
    pub(super) const fn is_selective(&self) -> bool {
        !self.needed.is_empty()
    }

    /// Returns false if these bytes have the JSON of no event that is searched for.
    pub(super) fn may_be_in(&self, bytes: &[u8]) -> bool {
        self.needed.iter().all(|pattern| pattern.is_match(bytes))
    }

    /// Returns whether the text occurs in the values of an event. Numbers have to be equal to it.
    pub(super) fn is_in(&self, json: &str) -> bool {
        if !self.words.are_addresses_in(json) {
            return false;
        }
        if self.words.others.is_empty() {
            return true;
        }
        let Ok(Value::Object(mut fields)) = serde_json::from_str(json) else { return false };
        fields.remove(TIMESTAMP);
        self.words.others.iter().all(|text| fields.values().any(|value| value_has(value, text)))
    }
}

/// Returns a pattern for the text of every address and network that overlaps a prefix: it has the same first groups, or is
/// a network that has at least the same first one, or is wider than one group.
fn pattern_of(prefix: &Prefix) -> Option<String> {
    let length = usize::from(prefix.prefix_len());
    match prefix.address() {
        IpAddr::V4(address) if length >= 8 => {
            let octets: Vec<String> = address.octets().iter().take(length / 8).map(u8::to_string).collect();
            let (first, same) = (octets.first()?, octets.join(r"\."));
            Some(format!(r"(?-u){same}|{first}\.[0-9.]+/[0-9]|\.0/[0-7]\b"))
        }
        IpAddr::V6(address) if length >= 16 => {
            let first = address.segments().into_iter().next().filter(|first| *first != 0)?;
            Some(format!(r"(?i-u){first:x}:|::/1?[0-9]\b"))
        }
        _ => None,
    }
}

fn value_has(value: &Value, text: &str) -> bool {
    match value {
        Value::String(value) => value.to_lowercase().contains(text),
        Value::Number(value) => value.to_string() == text,
        Value::Array(values) => values.iter().any(|value| value_has(value, text)),
        Value::Object(fields) => fields.values().any(|value| value_has(value, text)),
        Value::Null | Value::Bool(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::net::{Ipv4Addr, Ipv6Addr};

    fn finds(text: &str, json: &str) -> bool {
        let search = Search::new(text, &[]);
        search.may_be_in(json.as_bytes()) && search.is_in(json)
    }

    #[test]
    fn a_text_is_found_in_values_and_not_in_names_or_times() {
        let json = serde_json::json!({
            "timestamp": "2026-12-24T22:13:20+0000",
            "event_type": "decision",
            "netguard": { "target": "203.0.113.7", "port": 22, "kinds": ["port_scan"], "reason": "the \"B\u{dc}RO\" Bot" },
        });
        for (text, is_found) in [
            ("203.0.113", true),
            ("port_scan", true),
            ("decision", true),
            ("22", true),
            ("\"b\u{fc}ro\"", true),
            ("203.0.113.7 bot", true),
            ("203.0.113.7 target", false),
            ("target", false),
            ("22:13", false),
            ("24", false),
        ] {
            assert_eq!(finds(text, &json.to_string()), is_found, "{text}");
        }
        assert!(!finds("{", "{"));
    }

    #[test]
    fn other_addresses_and_types_are_ruled_out_by_their_bytes() {
        let json = br#"{"event_type":"decision","src_ip":"203.0.113.8","service":"tcp/22"}"#;
        let may_be = |text, name: &str| Search::new(text, &[name.to_owned()]).may_be_in(json);
        assert!(may_be("203.0.113.0/24", "decision"));
        assert!(
            !may_be("203.0.113.7", "decision")
                && !may_be("2001:db8::1", "decision")
                && !may_be("", "unblock")
        );
    }

    proptest! {
        #[test]
        fn no_overlapping_network_is_ruled_out(bits: u128, is_ipv4: bool, lengths in [0..=32_u8, 0..=32_u8]) {
            let address: IpAddr =
                if is_ipv4 { Ipv4Addr::from_bits((bits >> 96) as u32).into() } else { Ipv6Addr::from_bits(bits).into() };
            let [wanted, named] = lengths.map(|length| Prefix::containing(address, length * if is_ipv4 { 1 } else { 4 }));
            let json = format!(r#"{{"target":"{named}"}}"#);
            prop_assert!(finds(&wanted.to_string(), &json));
        }
    }
}
