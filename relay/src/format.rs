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
mod technique;
mod valkey;

pub use ecs::{BulkDocument, INDEX_TEMPLATE};
pub use influxdb::LineProtocol;
pub use json::Json;
#[cfg(feature = "kafka")]
pub(crate) use kafka::ID_HEADER;
pub use kafka::{KafkaRecord, KafkaTopic, kafka_records};
pub use otlp::{OtlpRecord, export_request};
pub use row::TableRow;
pub use splunk::SplunkEvent;
pub use syslog::{SyslogContent, SyslogMessage};
pub use valkey::ValkeyCommand;
pub(crate) use valkey::push_command;

use crate::event::RelayEvent;
use netguard_core::event::Severity;

/// Writes events in one format.
pub trait Encode: Send + Sync {
    /// Appends an event to `out`. After an error, the caller ignores what was appended.
    ///
    /// Errors: the format cannot represent the event. It is listed as refused.
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable>;
}

/// The reason why an event cannot be written in a format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unsendable(pub String);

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
