//! Sends evidence to the coordinators: all that a sensor, a decoy or a log reader needs besides its own observations.
//!
//! A program enrols once ([`netguard_client::enrolment`]), opens its identity as a [`Producer`], and starts it with
//! a queue. A program that only has records uses an [`EvidenceQueue`], whose receipts complete when the cluster has
//! them. A program whose threads must not wait sends [`UplinkUpdate`]s, and merges what does not fit into the
//! queue.
//!
//! Invariants: the sequence numbers of an epoch start at 1 and have no gap; a batch is sent again until it is
//! acknowledged, and counts once however often it arrives; what is retained is bounded in bytes and age; whatever
//! is dropped without an acknowledgement is counted and reported to the cluster.

mod clock;
mod content;
mod decoy;
mod logs;
mod metrics;
mod outbox;
mod portion;
mod producer;
mod queue;
mod receipts;
mod retained;
mod sensor;
mod spans;
mod spool;
mod summaries;
mod totals;
mod update;
mod uplink;
mod waiting;

pub use clock::{follow_wall_clock, now, wall_micros};
pub use content::{ContentLink, ContentUse};
pub use decoy::DecoyLink;
pub use metrics::UplinkMetrics;
pub use producer::{Producer, RunningProducer, UplinkSettings};
pub use queue::{EvidenceQueue, NotAcknowledged, QueueError, Receipt};
pub use sensor::SensorLink;
pub use summaries::{MAX_CONVERSATIONS, SUMMARY_WINDOW};
pub use update::{UplinkUpdate, WatchedInterfaces};
pub use uplink::MAX_LOG_HOSTS;
