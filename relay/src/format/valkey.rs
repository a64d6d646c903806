//! Commands for Valkey and Redis that keep the list of decisions in their keys.

use super::{Encode, Json, Unsendable, decisions::DecisionChange, fields::EventFields};
use crate::event::RelayEvent;

/// Recognises the installation of a value by the first two fields that [`Json`] writes.
const SHARED_SCRIPT: &[u8] = include_bytes!("valkey/shared.lua");

/// The commands for an event, in the protocol of the server (RESP): none for an event that changes no decision.
#[derive(Debug, Clone)]
pub struct ValkeyCommand {
    /// The beginning of each key.
    pub prefix: String,
}

/// The change of one key.
struct KeyChange {
    /// The key without the prefix.
    name: String,
    /// What a scoped block closes. The blocks of one address share its key.
    ports: String,
    /// The value and its end in milliseconds. `None`: the decision has ended.
    value: Option<(Vec<u8>, String)>,
}

impl KeyChange {
    fn of(event: &RelayEvent) -> Result<Option<Self>, Unsendable> {
        let fields = EventFields::of(event)?;
        let Some(DecisionChange { verb, target, until }) = DecisionChange::of(&fields)? else {
            return Ok(None);
        };
        let state = match verb {
            "block" => "blocked",
            "throttle" => "throttled",
            "shield" => "shielded",
            other => other,
        };
        let name = format!("{state}:{target}");
        let ports = fields.inner().ports.as_deref().unwrap_or_default().to_owned();
        let Some(until) = until else { return Ok(Some(Self { name, ports, value: None })) };
        let mut value = Vec::with_capacity(event.json().len() + 128);
        Json.encode(event, &mut value)?;
        Ok(Some(Self { name, ports, value: Some((value, (until.as_micros() / 1_000).to_string())) }))
    }
}

impl Encode for ValkeyCommand {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        let Some(KeyChange { name, value, .. }) = KeyChange::of(event)? else { return Ok(()) };
        let key = format!("{}:{name}", self.prefix);
        match value {
            Some((value, until)) => {
                push_command(out, &[b"SET", key.as_bytes(), &value, b"PXAT", until.as_bytes()])
            }
            None => push_command(out, &[b"DEL", key.as_bytes()]),
        }
        Ok(())
    }
}

/// The same changes as calls of a script, which keeps a key for as long as any installation has a decision for it, at any ports.
#[derive(Debug, Clone)]
pub(crate) struct SharedValkeyCommand {
    /// The beginning of each key.
    pub(crate) prefix: String,
}

impl SharedValkeyCommand {
    /// Returns a call that changes nothing, and fails if the server or the user cannot run the script.
    pub(crate) fn probe(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.push(&mut out, "", KeyChange { name: "probe".to_owned(), ports: String::new(), value: None });
        out
    }

    fn push(&self, out: &mut Vec<u8>, installation: &str, KeyChange { name, ports, value }: KeyChange) {
        let (key, shared) = (format!("{}:{name}", self.prefix), format!("{}:shared:{name}", self.prefix));
        let (value, until) = value.unwrap_or_default();
        push_command(
            out,
            &[
                b"EVAL",
                SHARED_SCRIPT,
                b"2",
                key.as_bytes(),
                shared.as_bytes(),
                [installation, &ports].concat().as_bytes(),
                &value,
                until.as_bytes(),
            ],
        );
    }
}

impl Encode for SharedValkeyCommand {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        if let Some(change) = KeyChange::of(event)? {
            self.push(out, event.installation().unwrap_or_default(), change);
        }
        Ok(())
    }
}

/// Appends a command. Each argument has its length before it, so that it can contain anything.
pub(crate) fn push_command(out: &mut Vec<u8>, arguments: &[&[u8]]) {
    out.extend(format!("*{}\r\n", arguments.len()).as_bytes());
    for argument in arguments {
        out.extend(format!("${}\r\n", argument.len()).as_bytes());
        out.extend(*argument);
        out.extend(b"\r\n");
    }
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};
    use proptest::prelude::*;
    use serde_json::{Value, json};

    /// Returns the arguments of all commands.
    fn commands(event: &RelayEvent) -> Vec<Vec<String>> {
        let mut out = Vec::new();
        ValkeyCommand { prefix: "netguard".into() }.encode(event, &mut out).unwrap();
        let (mut rest, mut commands) = (out.as_slice(), Vec::new());
        let number = |rest: &mut &[u8], mark: u8| -> usize {
            assert_eq!(rest[0], mark);
            let end = rest.iter().position(|byte| *byte == b'\r').unwrap();
            let number = std::str::from_utf8(&rest[1..end]).unwrap().parse().unwrap();
            *rest = &rest[end + 2..];
            number
        };
        while !rest.is_empty() {
            let arguments = (0..number(&mut rest, b'*')).map(|_| {
                let length = number(&mut rest, b'$');
                let argument = String::from_utf8(rest[..length].to_vec()).unwrap();
                assert_eq!(&rest[length..length + 2], b"\r\n");
                rest = &rest[length + 2..];
                argument
            });
            commands.push(arguments.collect());
        }
        commands
    }

    #[test]
    fn a_decision_is_a_key_that_expires_with_it() {
        let decision = json!({ "verb": "block", "target": "192.0.2.7", "expires_at": "2026-01-01T12:10:00.000000+0000" });
        let [set]: [Vec<String>; 1] = commands(&samples::event("decision", &decision)).try_into().unwrap();
        let [command, key, value, option, until]: [String; 5] = set.try_into().unwrap();
        assert_eq!(
            [&command, &key, &option, &until],
            ["SET", "netguard:blocked:192.0.2.7", "PXAT", "1767269400000"]
        );
        assert_eq!(serde_json::from_str::<Value>(&value).unwrap()["event_id"], "41.2");
        assert_eq!(commands(&samples::event("unblock", &decision)), [["DEL", "netguard:blocked:192.0.2.7"]]);
        assert!(commands(&samples::event("enforced", &decision)).is_empty());
    }

    proptest! {
        #[test]
        fn text_of_an_attacker_stays_one_argument(text in samples::texts()) {
            for event in samples::with_text(&text) {
                for command in commands(&event) {
                    prop_assert!(matches!(command[0].as_str(), "SET" | "DEL"));
                    prop_assert!(command[1].starts_with("netguard:") && command[1].ends_with(&text));
                }
            }
        }
    }
}
