//! All conversions between protobuf messages and domain types: `TryFrom` for received messages, `From` for
//! those to send.
//!
//! Invariants: converting any bytes never panics, and never allocates more than the message itself took.
//! Every converted value obeys the invariants of its type (canonical addresses, plausible times, bounded
//! lists, text without control characters). An invalid evidence record is left out, and the rest of its batch
//! is used.
//!
//! A [`ConvertError`] names the field. It becomes a gRPC code only in its conversion to [`tonic::Status`].

mod admin;
mod agent;
mod agent_event;
mod alerts;
mod audit;
mod channel;
mod content;
mod decision;
mod decoy;
mod enforcement;
mod enumerations;
mod envoy;
mod event;
mod evidence;
mod exposed;
mod flows;
mod logs;
mod net;
mod newer;
mod packed;
mod pod_logs;
mod report;
mod rollout;
mod scalar;
mod sign;

pub use agent::{AgentStatus, ip_of};
pub use agent_event::{AgentEvent, MAX_EVENTS};
pub use alerts::{
    message_severity, read_alert_sent, read_sent_message, write_alert_sent, write_sent_message,
};
pub use content::{ContentReport, WantedContents, content_digest};
pub use decoy::decoy_report;
pub use enforcement::{ClusterTime, Delta, Digest, MAX_NEVER_BLOCK, SnapshotPart};
pub use enumerations::{origin, packets, proof, verb};
pub use envoy::AuthorizationCheck;
pub use event::severity;
pub use evidence::{
    Batch, Hello, MAX_CONDITIONS, MAX_INTERFACES, MAX_LOSSES, MAX_NETWORKS, MAX_RECORDS, as_received,
    evidence_totals, write_batch, write_records,
};
pub use flows::{FlowEntry, FlowWindow, MAX_CONVERSATIONS, flow_totals, sensor_conversation};
pub use logs::{LogReport, MAX_SERVICE_PORTS, MAX_SERVICES};
pub use net::{address, address_bytes, signature_text};
pub use newer::LeftOut;
pub use packed::{MAX_CHANGES, packed_delta, packed_snapshot};
pub use pod_logs::{MAX_CHECKED_PORTS, MAX_CLIENT_PORTS, MAX_POD_LOGS};
pub use report::{Condition, Drift, NotEffective, Probe, Stopped};
pub use rollout::{KnownPeersReport, MAX_CANARY_REPORTS};
pub use scalar::{
    MAX_FLOW_ID_BYTES, MAX_TEXT_BYTES, decision_id, hash16, known_time, name, optional_time, request_id,
    request_id_bytes, text, wire_time,
};

use netguard_core::{evidence::DistinctError, identity::NAME_FORM, net::PrefixError};

/// Why a message is invalid. It names the field as the `.proto` file does.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConvertError {
    #[error("the message cannot be decoded")]
    Malformed,
    #[error("{field} is missing")]
    Missing { field: &'static str },
    #[error("{field} has {len} bytes instead of {takes}")]
    Bytes { field: &'static str, len: usize, takes: &'static str },
    #[error("{field} has a length of {len}, and the maximum is {max}")]
    TooMany { field: &'static str, len: usize, max: usize },
    #[error("{field} is {value}, and the allowed values are {takes}")]
    OutOfRange { field: &'static str, value: u64, takes: &'static str },
    #[error("{field} has the value {value}, which this version does not know")]
    UnknownNumber { field: &'static str, value: i32 },
    #[error("{field} is not a time between 1970 and 9999: check the sender's clock")]
    Time { field: &'static str },
    #[error("`{field}` takes {takes}")]
    UnknownName { field: &'static str, takes: &'static str },
    #[error("{field} is before {other}")]
    Order { field: &'static str, other: &'static str },
    #[error("{field} is not a name: {NAME_FORM}")]
    Name { field: &'static str },
    #[error("{field} is empty or has characters that are not visible ASCII")]
    Character { field: &'static str },
    #[error("{field}: {error}")]
    Prefix { field: &'static str, error: PrefixError },
    #[error("{field}: {error}")]
    Distinct { field: &'static str, error: DistinctError },
    #[error("the target of a shield must be a service, and that of a block or throttle a source")]
    VerbTarget,
}

impl From<ConvertError> for tonic::Status {
    fn from(error: ConvertError) -> Self {
        Self::invalid_argument(error.to_string())
    }
}

/// Returns the value of a field that must be present, which proto3 cannot express.
fn required<T>(field: &'static str, value: Option<T>) -> Result<T, ConvertError> {
    value.ok_or(ConvertError::Missing { field })
}

fn at_most(field: &'static str, len: usize, max: usize) -> Result<(), ConvertError> {
    if len > max { Err(ConvertError::TooMany { field, len, max }) } else { Ok(()) }
}

#[cfg(test)]
mod tests;
