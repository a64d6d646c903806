//! Syslog messages (RFC 5424) with the fields of the event as structured data, or with CEF as their text.

use super::{Encode, Unsendable, cef, fields::EventFields};
use crate::event::RelayEvent;
use netguard_core::event::{LogRecord, SyslogHeader};
use netguard_daemon::syslog::append_with_length;

/// The content of a syslog message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyslogContent {
    /// Structured data and a sentence.
    StructuredData,
    /// The Common Event Format.
    Cef,
}

/// Messages with the length that RFC 6587 (section 3.4.1) and RFC 5425 put before each on a connection.
#[derive(Debug, Clone)]
pub struct SyslogMessage {
    pub content: SyslogContent,
    /// The name and the process id of the sender.
    pub host: String,
    pub process: u32,
}

impl Encode for SyslogMessage {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        append_with_length(&self.text(event)?, out);
        Ok(())
    }
}

/// Messages with a line feed after each (RFC 6587, section 3.4.2). Control characters within them are escaped.
#[derive(Debug, Clone)]
pub struct SyslogLine(pub SyslogMessage);

impl Encode for SyslogLine {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        out.extend(self.0.text(event)?.as_bytes());
        out.push(b'\n');
        Ok(())
    }
}

impl SyslogMessage {
    fn text(&self, event: &RelayEvent) -> Result<String, Unsendable> {
        match self.content {
            SyslogContent::StructuredData => {
                let record = LogRecord::new(event.record()?, Some(event.id()));
                Ok(record.of_installation(event.installation()).to_syslog(&self.host, self.process))
            }
            SyslogContent::Cef => self.with_cef(event),
        }
    }

    fn with_cef(&self, event: &RelayEvent) -> Result<String, Unsendable> {
        let fields = EventFields::of(event)?;
        let at = format!("{}Z", fields.time());
        let header = SyslogHeader {
            severity: event.severity(),
            at: &at,
            host: &self.host,
            process: self.process,
            event_type: fields.event_type(),
        };
        // `-`: no structured data.
        Ok(format!("{header}- {}", cef::event(event, &fields)?))
    }
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};
    use proptest::prelude::*;
    use serde_json::json;

    fn encoded(content: SyslogContent, event: &RelayEvent) -> String {
        let mut out = Vec::new();
        SyslogMessage { content, host: "relay-1".into(), process: 7 }.encode(event, &mut out).unwrap();
        let text = String::from_utf8(out).unwrap();
        let (length, message) = text.split_once(' ').unwrap();
        assert_eq!(length.parse(), Ok(message.len()));
        message.to_owned()
    }

    #[test]
    fn a_message_has_structured_data_or_cef() {
        let event = samples::event(
            "unblock",
            &json!({ "verb": "block", "target": "192.0.2.7", "lifted_because": "ours" }),
        );
        assert_eq!(
            encoded(SyslogContent::StructuredData, &event),
            "<30>1 2026-01-01T12:00:00.123456Z relay-1 netguard 7 unblock [netguard@32473 event=\"unblock\" \
             subject=\"192.0.2.7\" event_id=\"41.2\" src_ip=\"192.0.2.7\" lifted_because=\"ours\" target=\"192.0.2.7\" \
             verb=\"block\"] unblock: block 192.0.2.7 (ours)"
        );
        let cef = encoded(SyslogContent::Cef, &event);
        assert!(
            cef.starts_with("<30>1 2026-01-01T12:00:00.123456Z relay-1 netguard 7 unblock - CEF:0|NetGuard|"),
            "{cef}"
        );
    }

    proptest! {
        #[test]
        fn text_of_an_attacker_stays_one_message(text in samples::texts()) {
            for event in samples::with_text(&text) {
                for content in [SyslogContent::StructuredData, SyslogContent::Cef] {
                    prop_assert!(!encoded(content, &event).contains(char::is_control));
                }
            }
        }
    }
}
