//! The responder's Prometheus metrics.

use crate::{
    backend::{Counters, Stopped},
    conditions::CONDITIONS,
};
use netguard_daemon::metrics::prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use std::time::Duration;

/// Upper bounds in seconds, around the promised maximum of 25 ms for a transaction and 50 ms from a decision
/// to the kernel.
const BUCKETS: [f64; 12] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 30.0];

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OutcomeLabel {
    outcome: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReasonLabel {
    reason: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ConditionLabel {
    condition: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct VerbLabel {
    verb: &'static str,
}

/// The metrics. Clones share their counters.
#[derive(Debug, Clone)]
pub struct ResponderMetrics {
    transactions: Family<OutcomeLabel, Counter>,
    apply_seconds: Histogram,
    decision_to_effective: Histogram,
    elements: Gauge,
    not_effective: Gauge,
    effective_revision: Gauge,
    connected: Gauge,
    drift: Counter,
    drift_repair: Histogram,
    resubscriptions: Family<ReasonLabel, Counter>,
    packets: Family<VerbLabel, Gauge>,
    rollbacks: Counter,
    stopped_packets: Counter,
    stopped_bytes: Counter,
    good_peers: Gauge,
    withheld: Gauge,
    probe: Family<OutcomeLabel, Gauge>,
    conditions: Family<ConditionLabel, Gauge>,
}

impl Default for ResponderMetrics {
    fn default() -> Self {
        Self {
            transactions: Family::default(),
            apply_seconds: Histogram::new(BUCKETS),
            decision_to_effective: Histogram::new(BUCKETS),
            elements: Gauge::default(),
            not_effective: Gauge::default(),
            effective_revision: Gauge::default(),
            connected: Gauge::default(),
            drift: Counter::default(),
            drift_repair: Histogram::new(BUCKETS),
            resubscriptions: Family::default(),
            packets: Family::default(),
            rollbacks: Counter::default(),
            stopped_packets: Counter::default(),
            stopped_bytes: Counter::default(),
            good_peers: Gauge::default(),
            withheld: Gauge::default(),
            probe: Family::default(),
            conditions: Family::default(),
        }
    }
}

impl ResponderMetrics {
    pub fn register(&self, registry: &mut Registry) {
        self.create_labelled();
        let registry = registry.sub_registry_with_prefix("responder");
        self.register_transactions(registry);
        self.register_subscription(registry);
        self.register_packets(registry);
        self.register_protection(registry);
        registry.register(
            "condition",
            "1 while this problem needs an operator's attention; `netguard status` explains it and how to solve it",
            self.conditions.clone(),
        );
    }

    /// Creates the metrics with labels, so that they start at 0 instead of being absent and alerts work before
    /// the first event.
    fn create_labelled(&self) {
        for outcome in ["held", "failed"] {
            drop(self.transactions.get_or_create(&OutcomeLabel { outcome }));
        }
        for reason in ["gap", "digest", "malformed", "snapshot"] {
            drop(self.resubscriptions.get_or_create(&ReasonLabel { reason }));
        }
        self.packets(Counters::default());
        self.probed("unknown");
        for condition in CONDITIONS {
            drop(self.conditions.get_or_create(&ConditionLabel { condition }));
        }
    }

    /// Registers what the firewall holds, and how long changes take.
    fn register_transactions(&self, registry: &mut Registry) {
        registry.register("transactions", "Firewall transactions, by outcome", self.transactions.clone());
        registry.register_with_unit(
            "apply",
            "Time from the plan of a transaction to the end of reading it back",
            Unit::Seconds,
            self.apply_seconds.clone(),
        );
        registry.register_with_unit(
            "decision_to_effective",
            "Time from the commit of a revision until it was read back from the firewall, by the cluster's clock",
            Unit::Seconds,
            self.decision_to_effective.clone(),
        );
        registry.register("elements", "Elements in the firewall that NetGuard added", self.elements.clone());
        registry.register(
            "not_effective",
            "Decisions without effect on this host",
            self.not_effective.clone(),
        );
        registry.register("drift", "Times that another program had changed the firewall", self.drift.clone());
        registry.register_with_unit(
            "drift_repair",
            "Time from noticing a change by another program until it was repaired",
            Unit::Seconds,
            self.drift_repair.clone(),
        );
    }

    fn register_subscription(&self, registry: &mut Registry) {
        registry.register(
            "effective_revision",
            "Revision up to which all decisions were applied",
            self.effective_revision.clone(),
        );
        registry.register("connected", "1 while subscribed to a coordinator", self.connected.clone());
        registry.register(
            "resubscriptions",
            "Times that a subscription had to start again with a snapshot, by reason",
            self.resubscriptions.clone(),
        );
    }

    fn register_packets(&self, registry: &mut Registry) {
        registry.register(
            "stopped_packets",
            "Packets stopped by decisions, counted for the elements that stopped most",
            self.stopped_packets.clone(),
        );
        registry.register_with_unit(
            "stopped",
            "Bytes of the packets in stopped_packets, from the network header on",
            Unit::Bytes,
            self.stopped_bytes.clone(),
        );
        registry.register(
            "packets",
            "Packets that our rules stopped or limited since they were created",
            self.packets.clone(),
        );
        registry.register(
            "probe",
            "1 for the result of the last probe through our own rules: met (dropped by them), unmet, or unknown",
            self.probe.clone(),
        );
    }

    /// Registers what protects the host from wrong decisions.
    fn register_protection(&self, registry: &mut Registry) {
        registry.register(
            "rollbacks",
            "Large changes that were rolled back because a coordinator or gateway did not answer after them",
            self.rollbacks.clone(),
        );
        registry.register(
            "good_peers",
            "Known peers of this host, which are protected from wrong decisions",
            self.good_peers.clone(),
        );
        registry.register(
            "withheld",
            "Decisions that are not enforced because they would block known peers",
            self.withheld.clone(),
        );
    }

    pub(crate) fn applied(&self, took: Duration) {
        self.transactions.get_or_create(&OutcomeLabel { outcome: "held" }).inc();
        self.apply_seconds.observe(took.as_secs_f64());
    }

    pub(crate) fn failed(&self) {
        self.transactions.get_or_create(&OutcomeLabel { outcome: "failed" }).inc();
    }

    pub(crate) fn drifted(&self) {
        self.drift.inc();
    }

    pub(crate) fn repaired(&self, took: Duration) {
        self.drift_repair.observe(took.as_secs_f64());
    }

    pub(crate) fn held(&self, elements: usize, not_effective: usize) {
        self.elements.set(i64::try_from(elements).unwrap_or(i64::MAX));
        self.not_effective.set(i64::try_from(not_effective).unwrap_or(i64::MAX));
    }

    pub(crate) fn effective(&self, revision: u64, since_commit: &[Duration]) {
        self.effective_revision.set(i64::try_from(revision).unwrap_or(i64::MAX));
        for delay in since_commit {
            self.decision_to_effective.observe(delay.as_secs_f64());
        }
    }

    pub(crate) fn rolled_back(&self) {
        self.rollbacks.inc();
    }

    pub(crate) fn stopped(&self, traffic: Stopped) {
        self.stopped_packets.inc_by(traffic.packets);
        self.stopped_bytes.inc_by(traffic.bytes);
    }

    /// Shows the number of known peers, and of the decisions withheld because of them.
    pub(crate) fn known_peers(&self, known: usize, withheld: usize) {
        self.good_peers.set(i64::try_from(known).unwrap_or(i64::MAX));
        self.withheld.set(i64::try_from(withheld).unwrap_or(i64::MAX));
    }

    /// Shows the result of a probe: `met`, `unmet` or `unknown`.
    pub(crate) fn probed(&self, result: &str) {
        for outcome in ["met", "unmet", "unknown"] {
            self.probe.get_or_create(&OutcomeLabel { outcome }).set(i64::from(outcome == result));
        }
    }

    pub(crate) fn conditions<'a>(&self, current: impl Iterator<Item = &'a str> + Clone) {
        for condition in CONDITIONS {
            let current = current.clone().any(|name| name == condition);
            self.conditions.get_or_create(&ConditionLabel { condition }).set(i64::from(current));
        }
    }

    pub(crate) fn connected(&self, connected: bool) {
        self.connected.set(i64::from(connected));
    }

    pub(crate) fn resubscribed(&self, reason: &'static str) {
        self.resubscriptions.get_or_create(&ReasonLabel { reason }).inc();
    }

    pub(crate) fn packets(&self, counters: Counters) {
        for (verb, packets) in [
            ("block", counters.blocked),
            ("throttle", counters.throttled),
            ("shield", counters.shielded),
            ("shield_synproxy", counters.proxied),
        ] {
            self.packets.get_or_create(&VerbLabel { verb }).set(i64::try_from(packets).unwrap_or(i64::MAX));
        }
    }
}
