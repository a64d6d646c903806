//! The event stream: every change of the ledger, and what each coordinator observes itself.
//!
//! Invariants: each event has an id, which is the same at every coordinator; replicated events come in the order of
//! the log, and the local ones of a coordinator in its own order; a reader can continue at any coordinator; one
//! that missed events gets a `lost` event. The stream is the only source of events: `watch`, the relay and the
//! console read it.
//!
//! * `hub` emits local events; `local_events` makes them of what this coordinator observes
//! * `host_summaries` counts those that many hosts of a large fleet cause at once
//! * `replicated` records the events of the log, which `ledger_events` makes of the ledger's commands
//! * `located` adds countries and networks to both
//! * `peer_events` copies the local events of the other coordinators, and `copy` what this one missed
//! * `unstored` fetches the own events that only the others have after a crash
//! * `stream` sends the history (`crate::history`) to one reader, which gets what is `unread` according to its cursor
//! * `past` searches the history backwards, for lists
//! * [`relay`] sends events to journald and syslog

mod backlog;
mod copy;
mod host_summaries;
mod hub;
mod ledger_events;
mod local_events;
mod located;
mod past;
mod peer_events;
pub mod relay;
mod replicated;
mod search;
mod stream;
#[cfg(test)]
mod tests;
mod unread;
mod unstored;
mod watched_event;

pub(crate) use backlog::Backlog;
pub(crate) use host_summaries::is_large_fleet;
pub use hub::EventHub;
pub use ledger_events::events_of;
pub use local_events::{EnforcedOn, EnforcedRevisions};
pub(crate) use past::EventFilter;
pub use stream::EventStream;
pub(crate) use stream::StreamStart;
pub use watched_event::WatchedEvent;

use crate::{history::History, pipeline_metrics::PipelineMetrics};
use netguard_cluster::raft::Consensus;
use netguard_intel::Locations;
use tokio_util::sync::CancellationToken;

/// Starts to observe the cluster, until `stop`.
pub(crate) fn start(
    consensus: Consensus,
    history: History,
    locations: Locations,
    metrics: PipelineMetrics,
    stop: CancellationToken,
) -> EventHub {
    let hub = EventHub::new(consensus, history, locations, metrics);
    tokio::spawn(stop.clone().run_until_cancelled_owned(unstored::recover(hub.clone())));
    tokio::spawn(stop.clone().run_until_cancelled_owned(local_events::emit_membership_changes(hub.clone())));
    tokio::spawn(stop.clone().run_until_cancelled_owned(replicated::record_log(hub.clone())));
    tokio::spawn(stop.clone().run_until_cancelled_owned(replicated::release_snapshots(hub.clone())));
    tokio::spawn(stop.clone().run_until_cancelled_owned(hub.clone().emit_summaries_regularly()));
    tokio::spawn(stop.run_until_cancelled_owned(peer_events::receive_from_peers(hub.clone())));
    hub
}
