//! Prometheus metrics and health checks, on a port of their own.
//!
//! Invariant: names start with `netguard_`, units are base units, and everything that is dropped is counted in
//! `netguard_dropped_total{stage,reason}`.

mod closed_ports;
mod on_scrape;
mod serve;

pub use closed_ports::{unserved, wait_for_ports};
pub use on_scrape::{CertificateTimeLeft, DataDirectory};
pub use prometheus_client;
pub use serve::{serve, serve_during, serve_until};

use on_scrape::ProcessStats;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, info::Info},
    registry::Registry,
};
use std::sync::Arc;

/// The registry while metrics are being added.
#[derive(Debug)]
pub struct Metrics {
    /// Has the prefix `netguard_`. Counters get the suffix `_total` automatically; `register_with_unit` adds units.
    pub registry: Registry,
    dropped: DropCounters,
}

/// The registry after all metrics were added. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct SharedMetrics {
    registry: Arc<Registry>,
    dropped: DropCounters,
}

/// Where something was dropped, and why.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct DropLabels {
    pub stage: &'static str,
    pub reason: &'static str,
}

/// `netguard_dropped_total{stage,reason}`. It is cheap to clone, and all clones share their counts.
#[derive(Debug, Clone, Default)]
pub struct DropCounters(Family<DropLabels, Counter>);

impl DropCounters {
    /// Creates counters that are not published, for tests and tools.
    #[must_use]
    pub fn unregistered() -> Self {
        Self::default()
    }

    pub fn count(&self, stage: &'static str, reason: &'static str) {
        self.count_many(stage, reason, 1);
    }

    pub fn count_many(&self, stage: &'static str, reason: &'static str, how_many: u64) {
        self.0.get_or_create(&DropLabels { stage, reason }).inc_by(how_many);
    }

    /// Returns one of the counters, for code that is too busy to look it up each time.
    #[must_use]
    pub fn counter(&self, stage: &'static str, reason: &'static str) -> Counter {
        self.0.get_or_create_owned(&DropLabels { stage, reason })
    }

    #[must_use]
    pub fn get(&self, stage: &'static str, reason: &'static str) -> u64 {
        self.counter(stage, reason).get()
    }
}

impl Metrics {
    /// Creates a registry with build information, the drop counters, and the memory and open files of this process.
    #[must_use]
    pub fn new(service: &'static str, version: &'static str) -> Self {
        let mut registry = Registry::with_prefix("netguard");
        let dropped = DropCounters::default();
        registry.register(
            "dropped",
            "Number of items that were dropped, by stage and reason",
            dropped.0.clone(),
        );
        let build = Info::new([("service", service), ("version", version)]);
        registry.register("build", "Role and version of this process", build);
        registry.register_collector(Box::new(ProcessStats));
        Self { registry, dropped }
    }

    #[must_use]
    pub fn dropped(&self) -> DropCounters {
        self.dropped.clone()
    }

    /// Finishes the registration, so that the registry can be shared.
    #[must_use]
    pub fn into_shared(self) -> SharedMetrics {
        SharedMetrics { registry: Arc::new(self.registry), dropped: self.dropped }
    }
}
