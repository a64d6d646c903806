//! Messages from the threads of a program to its uplink.

use netguard_core::{
    conversations::ConversationWindow,
    evidence::{EvidenceRecord, MonitoredAddresses},
    time::Timestamp,
};
use netguard_proto::v1;
use std::net::IpAddr;
use tokio::sync::oneshot;

/// An update of one thread: evidence, losses and flow summaries since its last update.
#[derive(Debug, Default)]
pub struct UplinkUpdate {
    pub at: Timestamp,
    pub records: Vec<EvidenceRecord>,
    /// Sessions of decoys and uses of honeytokens, which are acknowledged like records.
    pub events: Vec<v1::AgentEvent>,
    /// Number of losses by "stage.reason".
    pub losses: Vec<(&'static str, u64)>,
    /// The number of the sending thread.
    pub thread: usize,
    /// All conditions that impair this thread now, by "stage.condition", such as `capture.blind` and `flow.emergency`.
    pub conditions: Vec<&'static str>,
    /// The flow summaries since the last update.
    pub flows: Option<ConversationWindow>,
    /// Other hosts whose logs the program receives. The cluster refuses evidence about them until an admin has
    /// accepted them.
    pub log_hosts: Vec<IpAddr>,
    /// Notified once the cluster has these records, and dropped if some of them were lost.
    pub receipt: Option<oneshot::Sender<()>>,
}

/// The interfaces that a program watches now, and the monitored addresses. The cluster refuses evidence about other
/// networks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WatchedInterfaces {
    pub interfaces: Vec<String>,
    pub monitored: MonitoredAddresses,
}
