//! Replicates the ledger by Raft, behind one handle: [`Consensus`].
//!
//! Invariants:
//!
//! * The types of openraft are used only inside this module.
//! * A command that [`Consensus::propose`] has acknowledged is durable on a majority and applied on the node that
//!   acknowledged it.
//! * Readers take an `Arc` of the ledger and hold no lock.
//! * The history for readers and members that are behind is bounded. One that needs more takes a snapshot.
//! * Messages of a node that is not a member change nothing here.

#![allow(clippy::result_large_err, reason = "openraft defines the size of its errors")]

mod address_search;
mod agent_counts;
mod applied_ledger;
mod changes;
mod clock;
mod cluster_state;
mod configuration;
mod consensus;
mod early_snapshots;
mod elections;
mod failover;
#[cfg(any(test, feature = "simulation"))]
pub mod forwarding_service;
mod identity_dialer;
mod leader_contact;
mod leader_tasks;
mod linearizable_reads;
mod liveness;
mod log;
mod log_at_start;
mod machine_time;
mod membership_changes;
mod membership_requests;
mod network;
mod open_store;
mod own_blocks;
mod peer_channels;
mod peer_guard;
mod propose;
mod recorded_events;
mod retry;
mod rollback_detector;
mod runtime;
mod server;
mod shared_sync;
mod start;
mod state_machine;
mod stored;
#[cfg(any(test, feature = "testing"))]
pub mod test_network;
#[cfg(test)]
mod tests;
mod timekeeping;
mod types;
mod writer;

pub use agent_counts::AgentCounts;
pub use changes::Changes;
pub use clock::{ClockDifferences, MachineClock};
pub use cluster_state::ClusterState;
pub use consensus::Consensus;
pub use identity_dialer::IdentityDialer;
#[cfg(feature = "simulation")]
pub use open_store::OpenStore;
pub use own_blocks::{OwnBlock, apply_with_own_blocks};
pub use server::RaftRpc;
pub use types::{
    AppliedEvent, AppliedPoint, ClusterView, MembershipError, PeerDialer, ProposeError, RaftSettings,
    ReadError, Replacement, RevisionChanges, Timing,
};
