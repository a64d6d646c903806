//! What a supervisor is given: its settings, its link to the cluster, and its metrics.

use crate::config::Decoys;
use netguard_core::{
    escape::{beginning, one_line},
    honeytoken::Honeytokens,
};
use netguard_daemon::metrics::{DropCounters, Metrics};
use netguard_evidence::{EvidenceQueue, WatchedInterfaces};
use netguard_proto::v1;
use prometheus_client::metrics::{counter::Counter, family::Family, gauge::Gauge};
use std::{path::PathBuf, sync::Arc};
use tokio::sync::watch;

pub(crate) struct Setup {
    pub(crate) decoys: Decoys,
    pub(crate) directory: PathBuf,
    /// The decoy's name in its cluster, if it has one.
    pub(crate) name: Option<String>,
    /// The number of sources in ten that meet static content.
    pub(crate) static_tenths: u64,
    pub(crate) metrics: DecoyMetrics,
    pub(crate) queue: EvidenceQueue,
    pub(crate) watched: watch::Sender<WatchedInterfaces>,
    pub(crate) report: watch::Sender<v1::DecoyReport>,
    pub(crate) instruction: watch::Sender<Option<v1::DecoyInstruction>>,
    pub(crate) honeytokens: watch::Sender<Arc<Honeytokens>>,
}

impl Setup {
    /// Returns the setup of a decoy that no cluster instructs yet.
    pub(crate) fn new(decoys: Decoys, directory: PathBuf, queue: EvidenceQueue) -> Self {
        Self {
            decoys,
            directory,
            name: None,
            static_tenths: 1,
            metrics: DecoyMetrics::default(),
            queue,
            watched: watch::Sender::default(),
            report: watch::Sender::default(),
            instruction: watch::Sender::default(),
            honeytokens: watch::Sender::default(),
        }
    }
}

#[derive(Default)]
pub(crate) struct DecoyMetrics {
    pub(super) connections: Family<[(&'static str, &'static str); 1], Counter>,
    pub(super) sessions: Gauge,
    pub(super) worker_restarts: Counter,
    pub(super) dropped: DropCounters,
}

impl DecoyMetrics {
    pub(crate) fn registered(shown: &mut Metrics) -> Self {
        let metrics = Self { dropped: shown.dropped(), ..Self::default() };
        let registry = &mut shown.registry;
        registry.register(
            "decoy_connections",
            "Number of accepted connections, by protocol",
            metrics.connections.clone(),
        );
        registry.register("decoy_sessions", "Number of open sessions", metrics.sessions.clone());
        registry.register(
            "decoy_worker_restarts",
            "Number of workers that ended and were replaced",
            metrics.worker_restarts.clone(),
        );
        metrics
    }
}

/// Returns the text of a problem as a report may have it.
pub(crate) fn problem(text: &str) -> String {
    beginning(&one_line(beginning(text, 512)), 512).to_owned()
}
