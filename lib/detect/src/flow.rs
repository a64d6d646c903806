//! Turns packet headers into flows: bidirectional five-tuples with TCP state. Emits an event for everything that may
//! be evidence, and a summary in Zeek's terms (`ConnState`, [`History`]) when a flow ends.
//!
//! Invariants: time is taken from the packets and never goes back. A handshake counts only if the sequence numbers of
//! both directions are right, and never in a flow that was picked up in its middle. Half-open and one-way flows have
//! a limit of their own and are evicted first; two-way flows are evicted only in order of age. Memory is bounded by
//! [`FlowLimits`], and every eviction is counted.

mod answers;
mod community_id;
mod conn_state;
mod connection;
mod history;
mod id;
mod key;
mod limits;
mod lookup;
mod observation;
mod opening;
mod ssh_attempts;
mod table;
mod turns;

pub use crate::application::LoginCounts;
pub use answers::is_answer;
pub use community_id::{community_id, write_community_id};
pub use history::History;
pub use id::{FlowId, FlowMatch};
pub use limits::{FlowCounts, FlowLimits};
pub use lookup::FlowLookup;
pub use observation::{
    ApplicationActivity, FlowEndReason, FlowEvent, FlowStart, FlowState, FlowSummary, IcmpErrors,
    Observation, Resumption, Session, Sink, Traffic,
};
pub use opening::Opening;
pub use ssh_attempts::SshAttempts;
pub use table::FlowTable;
pub(crate) use table::UNANSWERED_BATCH;
pub use turns::TrafficPattern;

#[cfg(test)]
mod tests;
