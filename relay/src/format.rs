//! Formats: the representation of an event at each target. They do no I/O and read no clock.
//!
//! Invariants: an event has the same id in every format, and text of an attacker is never interpreted.
//! docs/reference/formats.md lists the fields, and is rendered from the tables here.

mod cef;
mod decisions;
mod ecs;
pub(crate) mod fields;
mod influxdb;
mod json;
mod json_object;
mod kafka;
mod otlp;
#[cfg(test)]
mod reference;
pub(crate) mod row;
#[cfg(test)]
pub(crate) mod samples;
mod splunk;
mod syslog;
mod valkey;

pub use crate::event::Unsendable;
pub use ecs::{BulkDocument, INDEX_TEMPLATE};
pub use influxdb::LineProtocol;
pub use json::Json;
#[cfg(feature = "kafka")]
pub(crate) use kafka::{ID_HEADER, INSTALLATION_HEADER};
pub use kafka::{KafkaRecord, KafkaTopic, kafka_records};
pub use otlp::{OtlpRecord, export_request};
pub use row::TableRow;
pub use splunk::SplunkEvent;
pub use syslog::{SyslogContent, SyslogLine, SyslogMessage};
pub use valkey::ValkeyCommand;
pub(crate) use valkey::{SharedValkeyCommand, push_command};

use crate::event::RelayEvent;
use netguard_core::event::Severity;

/// Writes events in one format.
pub trait Encode: Send + Sync {
    /// Appends an event to `out`. After an error, the caller ignores what was appended.
    ///
    /// Errors: the format cannot represent the event. It is listed as refused.
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable>;
}

/// Returns a severity on the scale from 0 to 10 that SIEMs use, where 4 is medium and 7 high.
const fn severity_of_ten(severity: Severity) -> u8 {
    match severity {
        Severity::Informational => 1,
        Severity::Notice => 4,
        Severity::Warning => 6,
        Severity::Error => 8,
        Severity::Critical => 10,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Batch;
    use serde_json::json;
    use std::sync::Arc;

    #[test]
    fn the_same_event_of_two_installations_differs_in_every_format_and_a_repeated_one_does_not() {
        let event = |installation: &str| {
            let decision = json!({ "verb": "block", "target": "192.0.2.7" });
            [Arc::new(samples::event("unblock", &decision).of_installation(&installation.into()))]
        };
        let syslog = |content| SyslogMessage { content, host: "relay-1".to_owned(), process: 7 };
        // Each format, and the character at which the part ends that identifies an event.
        let formats: [(&dyn Encode, Option<u8>); 8] = [
            (&BulkDocument::new("default"), Some(b'\n')),
            (&LineProtocol, Some(b' ')),
            (&Json, None),
            (&OtlpRecord, None),
            (&TableRow, None),
            (&SplunkEvent { index: None, source_type: "netguard".to_owned() }, None),
            (&syslog(SyslogContent::StructuredData), None),
            (&syslog(SyslogContent::Cef), None),
        ];
        let [first, second] = samples::INSTALLATIONS;
        for (number, (format, end)) in formats.into_iter().enumerate() {
            let identity = |installation: &str| {
                let batch = Batch::encode(&event(installation), format).0;
                (batch.text().split(|byte| Some(*byte) == end).next().unwrap().to_vec(), batch.id())
            };
            let (ours, theirs) = (identity(first), identity(second));
            assert!(ours.0 != theirs.0 && ours.1 != theirs.1, "format {number}");
            assert_eq!(ours, identity(first));
        }
    }
}
