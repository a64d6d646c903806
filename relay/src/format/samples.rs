//! Events for the tests of formats.

use crate::event::RelayEvent;
use netguard_core::event::EventRecord;
use netguard_proto::v1;
use proptest::prelude::*;
use serde_json::{Value, json};

/// Events of all types, which the coordinator's code made.
const SAMPLES: &str = include_str!("../../../lib/core/src/event/samples.jsonl");

/// Texts with a meaning in one of the formats.
pub(crate) const HOSTILE: [&str; 9] = [
    "<script>alert(1)</script>",
    "a|b=c\\d\\",
    "=cmd|' /C calc'!A0",
    "two\r\nlines\n",
    "\u{1b}[2J\u{202e}\u{0}\u{7f}",
    "a]\" b=\"c",
    "a, b = c",
    "*3\r\n$3\r\nDEL\r\n",
    "größe 東京 🦀",
];

/// Returns an event with this JSON.
pub(crate) fn raw(json: &str) -> RelayEvent {
    numbered(json, 41)
}

fn numbered(json: &str, number: usize) -> RelayEvent {
    let severity =
        EventRecord::from_json(json).map_or(v1::Severity::Unspecified, |record| record.severity().into());
    let (cursor, id) = (format!("{number}.0"), format!("{number}.2"));
    v1::Event { cursor, json: json.to_owned(), severity: severity.into(), id }.into()
}

/// Returns an event about the source 192.0.2.7.
pub(crate) fn event(event_type: &str, netguard: &Value) -> RelayEvent {
    let event = json!({
        "timestamp": "2026-01-01T12:00:00.123456+0000", "event_type": event_type, "src_ip": "192.0.2.7",
        "netguard": netguard,
    });
    raw(&event.to_string())
}

/// The ids of two installations.
pub(crate) const INSTALLATIONS: [&str; 2] = ["5f3a9c0e7b21d864", "c41d07e9a2b6f358"];

/// Returns events of all types.
pub(crate) fn all() -> Vec<RelayEvent> {
    SAMPLES
        .lines()
        .enumerate()
        .map(|(number, line)| numbered(line, number + 1).of_installation(&INSTALLATIONS[0].into()))
        .collect()
}

/// Generates any texts, in which characters with a meaning in a format are frequent.
pub(crate) fn texts() -> impl Strategy<Value = String> {
    let special: Vec<char> = HOSTILE.iter().flat_map(|text| text.chars()).collect();
    let character = prop_oneof![any::<char>(), prop::sample::select(special)];
    prop::collection::vec(character, 0..40).prop_map(String::from_iter)
}

/// Returns events of all types, in which each text that a person or an attacker could choose is replaced.
pub(crate) fn with_text(text: &str) -> Vec<RelayEvent> {
    let replaced = SAMPLES.lines().enumerate().map(|(number, line)| {
        let mut event: Value = serde_json::from_str(line).unwrap();
        for (name, value) in event["netguard"].as_object_mut().unwrap() {
            let is_fixed =
                matches!(name.as_str(), "action" | "verb" | "id" | "token") || name.ends_with("_at");
            match value {
                Value::String(value) if !is_fixed => text.clone_into(value),
                Value::Array(values) => {
                    values
                        .iter_mut()
                        .filter(|value| value.is_string())
                        .for_each(|value| *value = text.into());
                }
                _ => {}
            }
        }
        numbered(&event.to_string(), number + 1)
    });
    replaced.collect()
}
