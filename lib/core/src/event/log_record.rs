//! An event in the form that logs use: a severity, a sentence, and fields to search for.

use super::{EventRecord, Severity};
use crate::{escape, time::eve_time};
use serde_json::Value;

/// The most values of one field, such as the sensors of a decision. The event stream contains all of them.
const MAX_VALUES: usize = 16;

/// An event that is ready to be encoded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRecord {
    pub severity: Severity,
    pub event_type: String,
    /// RFC 3339, in UTC with microseconds.
    pub at: String,
    pub message: String,
    /// Fields with lower-case names, which can occur more than once. Those of the `netguard` object have no
    /// prefix.
    pub fields: Vec<(String, String)>,
}

impl LogRecord {
    /// Converts an event. `id` is missing only for gaps in the stream.
    #[must_use]
    pub fn new(event: &EventRecord, id: Option<&str>) -> Self {
        let event_type = event.event.event_type().to_owned();
        let mut fields = vec![
            ("event".to_owned(), event_type.clone()),
            ("subject".to_owned(), event.subject().to_string()),
        ];
        fields.extend(id.map(|id| ("event_id".to_owned(), id.to_owned())));
        let mut eve_fields = event.to_fields();
        let netguard = eve_fields.remove("netguard");
        let netguard = netguard.as_ref().and_then(Value::as_object);
        let eve_fields =
            eve_fields.iter().filter(|(name, _)| !matches!(name.as_str(), "event_type" | "timestamp"));
        for (name, value) in eve_fields.chain(netguard.into_iter().flatten()) {
            // The field `id` is the id of a decision.
            let name = if name == "id" { "decision" } else { name };
            fields.extend(field_values(value).take(MAX_VALUES).map(|value| (name.to_owned(), value)));
        }
        // EVE writes the offset without a colon, RFC 3339 needs one. The offset is always zero here.
        let at = eve_time(event.at).replace("+0000", "Z");
        let message = escape::one_line(&format!("{event_type}: {}", event.describe())).into_owned();
        Self { severity: event.severity(), event_type, at, message, fields }
    }

    /// Adds the id of the installation, within which the id of the event is unique.
    #[must_use]
    pub fn of_installation(mut self, installation: Option<&str>) -> Self {
        self.fields.extend(installation.map(|id| ("installation".to_owned(), id.to_owned())));
        self
    }
}

/// Returns a scalar, each item of an array, or `name=value` for each entry of an object. Deeper values are left out.
fn field_values(value: &Value) -> Box<dyn Iterator<Item = String> + '_> {
    match value {
        Value::Array(items) => Box::new(items.iter().filter_map(scalar)),
        Value::Object(table) => {
            Box::new(table.iter().filter_map(|(name, value)| Some(format!("{name}={}", scalar(value)?))))
        }
        other => Box::new(scalar(other).into_iter()),
    }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if text.is_empty() => None,
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn record(event_type: &str, netguard: Value) -> LogRecord {
        let json = json!({
            "timestamp": "2023-11-14T22:13:20.123456+0000", "event_type": event_type, "src_ip": "192.0.2.7",
            "netguard": netguard,
        });
        LogRecord::new(&EventRecord::from_json(&json.to_string()).unwrap(), Some("41.2"))
    }

    #[test]
    fn an_event_is_converted_to_a_sentence_and_fields() {
        let refused = json!({
            "id": "00000000000000000000000000000abc", "verb": "block", "target": "192.0.2.7", "reason": "seen\nin a log",
            "refused_because": "it is on the allowlist", "log_index": 41, "actor": "alice", "kinds": ["port_scan", "brute_force"],
            "note": null,
        });
        let record = record("refused", refused);
        assert_eq!(
            (record.severity, record.at.as_str()),
            (Severity::Informational, "2023-11-14T22:13:20.123456Z")
        );
        assert_eq!(record.message, "refused: block 192.0.2.7 (it is on the allowlist) by alice");
        let fields: Vec<_> = record.fields.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(
            fields,
            [
                "event=refused",
                "subject=192.0.2.7",
                "event_id=41.2",
                "src_ip=192.0.2.7",
                "actor=alice",
                "decision=00000000000000000000000000000abc",
                "kinds=port_scan",
                "kinds=brute_force",
                "log_index=41",
                "reason=seen\nin a log",
                "refused_because=it is on the allowlist",
                "target=192.0.2.7",
                "verb=block"
            ]
        );
    }

    #[test]
    fn values_are_limited_and_objects_flattened() {
        let sensors: Vec<_> = (0..400).map(|number| format!("web-{number}")).collect();
        let record = record("loss", json!({ "sensors": sensors, "losses": { "capture.ring": 7 } }));
        assert_eq!(record.fields.iter().filter(|(name, _)| name == "sensors").count(), MAX_VALUES);
        assert!(record.fields.contains(&("losses".into(), "capture.ring=7".into())));
    }
}
