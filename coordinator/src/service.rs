//! What people and their programs can see and change: the operations of `AdminService`.
//!
//! * [`status`], [`explain`], [`detections`], [`flows`], [`watch`], [`past_events`], [`audit`] show the cluster, and
//!   [`freshness`] whether that is current
//! * [`decisions`], [`blocking`], [`import`], [`allowlist`], [`policy`], [`rollouts`] are about what is enforced
//! * `past_report` counts the decisions of a period and `past_decisions` lists them; `past_query` has what both need
//! * [`alerts`] is about the problems of which people are notified, and [`conditions`] finds those of NetGuard itself
//! * [`content`] is about the rule packs, indicator sets and models of sensors
//! * `feeds` changes feeds, `indicators` shows them and their entries, and `campaigns` groups sources that act alike
//! * `decoys` shows decoys and opens their ports, `decoy_sessions` counts their sessions, and `honeytokens` creates honeytokens
//! * `models` is about learned models, `quality` measures detection, and `capture` pauses sensors and fetches their packets
//! * [`agents`], [`registry`], [`tokens`], [`bouncers`], [`members`], [`snapshot`] manage coordinators, agents and
//!   bouncers
//! * [`preview`] finds out what any of these changes would do, by trying it on a copy of the ledger (`ledger_copy`)
//! * [`people`] and [`api_tokens`] are about who may use the console, `account_changes` limits what people change for themselves,
//!   and [`changes`] reports what pages have to read again
//! * [`writer`] commits every change; [`error`] says why a request failed; [`text`] parses what operators type
//!
//! Invariants: an operation has the name of its `rpc`, and takes its request message, after the [`Caller`] of a read or the
//! [`writer::ChangeContext`] of a change. The caller was authorised before, by the role table of [`crate::api::authorise`].
//! Every text is validated before it reaches the ledger.

mod access;
mod access_preview;
mod account_changes;
pub(crate) mod admins;
pub(crate) mod agents;
mod alert_sources;
pub(crate) mod alerts;
mod allowed_names;
pub(crate) mod allowlist;
pub(crate) mod allowlist_import;
pub(crate) mod api_key;
pub(crate) mod api_tokens;
pub(crate) mod audit;
pub(crate) mod authorities;
pub(crate) mod blocking;
pub(crate) mod bouncers;
mod campaigns;
mod capture;
pub(crate) mod changes;
mod channels;
mod chunks;
mod closed_services;
pub(crate) mod content;
pub(crate) mod decisions;
mod decoy_sessions;
mod decoys;
pub(crate) mod detections;
pub(crate) mod error;
pub(crate) mod explain;
mod feeds;
mod flow_request;
pub(crate) mod flows;
mod forgetting;
pub(crate) mod freshness;
mod honeytokens;
pub(crate) mod host_logs;
pub(crate) mod hosts;
pub(crate) mod import;
mod indicators;
mod ledger_copy;
mod locations;
pub(crate) mod members;
mod mode_notes;
mod models;
mod not_found;
pub(crate) mod outputs;
mod past_decisions;
pub(crate) mod past_events;
mod past_query;
mod past_report;
pub(crate) mod people;
pub(crate) mod policy;
pub(crate) mod policy_file;
mod policy_trial;
pub(crate) mod preview;
mod quality;
pub(crate) mod registry;
pub(crate) mod relay;
mod relay_progress;
mod renamed_hosts;
pub(crate) mod rollouts;
pub(crate) mod selected;
mod shared_blocks;
mod short_id;
mod snapshot;
pub(crate) mod status;
mod suspects;
pub(crate) mod text;
pub(crate) mod tokens;
mod undoing;
pub(crate) mod watch;
pub(crate) mod writer;

use crate::{
    backups::{Backups, Retention},
    caller::Caller,
    evidence::evidence_pipeline::EvidencePipeline,
    past::Past,
    redaction::Redaction,
};
use account_changes::AccountChanges;
use error::ServiceError;
use ledger_copy::LedgerCopy;
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus};
use netguard_daemon::telemetry::TraceUrl;
use netguard_intel::Locations;
use netguard_ledger::Ledger;
use std::{sync::Arc, thread::available_parallelism};
use tokio::{sync::Semaphore, task::spawn_blocking};

/// The most watches of people and their programs at one coordinator at the same time.
const MAX_WATCHES: usize = 128;
/// The most relays and consoles that can watch it besides. They would otherwise miss events because people watch too much.
const MAX_COMPONENT_WATCHES: usize = 64;

/// The operations of a coordinator for people and their programs. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct Service {
    shared: Arc<ServiceState>,
    /// Takes all changes in place of the cluster, if they are only tried.
    copy: Option<LedgerCopy>,
}

/// What the operations read and change.
#[derive(Debug)]
struct ServiceState {
    consensus: Consensus,
    node: Node,
    ring: Arc<KeyRing>,
    pipeline: EvidencePipeline,
    locations: Locations,
    past: Past,
    retention: Retention,
    trace_url: Option<TraceUrl>,
    backups: Backups,
    shared_blocks: tokio::sync::Mutex<shared_blocks::Followed>,
    watches: Arc<Semaphore>,
    component_watches: Arc<Semaphore>,
    account_changes: AccountChanges,
    /// Searches take at most half of the processors, so that decisions never wait for them.
    searches: Arc<Semaphore>,
}

impl Service {
    pub(crate) fn new(
        consensus: Consensus,
        node: Node,
        ring: Arc<KeyRing>,
        pipeline: EvidencePipeline,
        retention: Retention,
        trace_url: Option<TraceUrl>,
    ) -> Self {
        let [watches, component_watches] =
            [MAX_WATCHES, MAX_COMPONENT_WATCHES].map(|most| Arc::new(Semaphore::new(most)));
        let processors = available_parallelism().map_or(1, usize::from);
        let searches = Arc::new(Semaphore::new((processors / 2).max(1)));
        let shared = ServiceState {
            backups: Backups::new(&consensus, &ring, &pipeline, &retention),
            retention,
            trace_url,
            past: Past::start(pipeline.events().clone(), pipeline.stop.clone()),
            consensus,
            node,
            ring,
            locations: pipeline.events().locations().clone(),
            pipeline,
            shared_blocks: tokio::sync::Mutex::default(),
            watches,
            component_watches,
            account_changes: AccountChanges::default(),
            searches,
        };
        Self { shared: Arc::new(shared), copy: None }
    }

    /// Returns what a caller may see of secrets.
    pub(crate) fn redaction(&self, caller: &Caller) -> Redaction {
        Redaction::new(caller.role(), &self.shared.ring)
    }

    /// Returns the ledger, or the copy of it on which changes are tried.
    fn ledger(&self) -> Arc<Ledger> {
        self.copy.as_ref().map_or_else(|| self.shared.consensus.ledger(), LedgerCopy::ledger)
    }

    /// Runs a search through the ledger on a thread that serves no requests.
    ///
    /// Errors: the coordinator is stopping.
    async fn search<T: Send + 'static>(
        &self,
        search: impl FnOnce(&Ledger) -> T + Send + 'static,
    ) -> Result<T, ServiceError> {
        let ledger = self.ledger();
        // The semaphore is never closed.
        let _permit = self.shared.searches.acquire().await.ok();
        let found = spawn_blocking(move || search(&ledger)).await;
        found.map_err(|error| ServiceError::internal(error.to_string()))
    }
}

/// Returns a count as messages have it.
fn to_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
