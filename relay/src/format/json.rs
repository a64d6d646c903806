//! Events as JSON, with the same fields as `netguard -o json watch`.

use super::{Encode, Unsendable};
use crate::event::RelayEvent;
use netguard_core::escape;
use serde::Serialize;
use std::borrow::Cow;

/// One JSON object on one line: the fields of the event stream, `event_id`, `installation` and `severity`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Json;

impl Encode for Json {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        let unreadable = || Unsendable("the event is not a JSON object on one line".to_owned());
        // The coordinator has checked the text. Control characters that an attacker sent stay escaped.
        let text = escape::json(event.json());
        let fields =
            text.trim().strip_prefix('{').filter(|fields| fields.ends_with('}') && !fields.contains('\n'));
        let fields = fields.ok_or_else(unreadable)?;
        out.extend(b"{\"event_id\":");
        serde_json::to_writer(&mut *out, event.id()).map_err(|_| unreadable())?;
        if let Some(installation) = event.installation() {
            out.extend(b",\"installation\":");
            serde_json::to_writer(&mut *out, installation).map_err(|_| unreadable())?;
        }
        out.extend(b",\"severity\":\"");
        out.extend(event.severity().name().as_bytes());
        out.push(b'"');
        if fields.len() > 1 {
            out.push(b',');
        }
        out.extend(fields.as_bytes());
        Ok(())
    }
}

/// Writes a value as JSON on one line. Control characters and invisible ones are escaped, which serde_json does
/// only where JSON requires it.
pub(super) fn write(out: &mut Vec<u8>, value: &impl Serialize) -> Result<(), Unsendable> {
    let begin = out.len();
    serde_json::to_writer(&mut *out, value)
        .map_err(|error| Unsendable(format!("the event cannot be written as JSON: {error}")))?;
    let written = out.get(begin..).unwrap_or_default();
    if escape::is_plain(written) {
        return Ok(());
    }
    if written.contains(&b'\n') {
        return Err(Unsendable("the event is not on one line".to_owned()));
    }
    let escaped = match escape::json(&String::from_utf8_lossy(written)) {
        Cow::Owned(escaped) => escaped,
        Cow::Borrowed(_) => return Ok(()),
    };
    out.truncate(begin);
    out.extend(escaped.as_bytes());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;
    use serde_json::{Value, json};

    fn encoded(json: &str) -> Result<String, Unsendable> {
        let event = v1::Event {
            cursor: "41.0-1.a.2".into(),
            json: json.into(),
            severity: v1::Severity::Notice.into(),
            id: "41.2".into(),
        };
        let mut out = Vec::new();
        Json.encode(&RelayEvent::from(event), &mut out)?;
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn the_fields_of_the_stream_are_complete_and_hostile_text_stays_text() {
        let event = json!({ "event_type": "decision", "netguard": { "reason": "a\u{1b}[2J\u{202e}\r\nBcc: <script>" } });
        let text = encoded(&event.to_string()).unwrap();
        assert!(!text.contains(['\u{1b}', '\u{202e}', '\r', '\n']), "{text}");
        let mut expected = event;
        expected["event_id"] = "41.2".into();
        expected["severity"] = "notice".into();
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);
    }

    #[test]
    fn an_empty_object_is_written_and_another_text_refused() {
        assert_eq!(encoded("{}").unwrap(), r#"{"event_id":"41.2","severity":"notice"}"#);
        assert!(encoded("[]").is_err() && encoded("").is_err());
    }
}
