//! Metrics of the evidence pipeline, from sensors to responders. Every drop is counted here, by stage and reason.

pub(crate) mod kind_counters;

use kind_counters::KindCounters;
use netguard_daemon::metrics::{DropCounters, Metrics};
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::Unit,
};

/// Upper bounds in seconds. They are dense around the documented limit of 150 ms, from the packet that crosses the
/// threshold to the firewall rule.
const THRESHOLD_BUCKETS: [f64; 12] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.25, 0.5, 1.0, 2.5, 10.0, 60.0];

/// The outcome of an operation.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct OutcomeLabels {
    outcome: &'static str,
}

/// Time from the packet that crossed the threshold until a host enforces the decision, in seconds.
#[derive(Debug, Clone)]
pub(crate) struct ThresholdToEffective(pub(crate) Histogram);

impl Default for ThresholdToEffective {
    fn default() -> Self {
        Self(Histogram::new(THRESHOLD_BUCKETS))
    }
}

/// Counters and gauges of the evidence pipeline. Clones share the same values.
#[derive(Debug, Clone, Default)]
pub struct PipelineMetrics {
    dropped: DropCounters,
    proposals: Family<OutcomeLabels, Counter>,
    pub(crate) detections: KindCounters,
    subscriptions: Family<OutcomeLabels, Counter>,
    pub(crate) batches: Counter,
    pub(crate) records: Counter,
    pub(crate) records_judged: Counter,
    pub(crate) warnings: Counter,
    pub(crate) sub_batches_forwarded: Counter,
    pub(crate) sub_batches_rerouted: Counter,
    pub(crate) bundles_forwarded: Counter,
    pub(crate) copy_rounds: Counter,
    pub(crate) resend_requests: Counter,
    pub(crate) quarantines: Counter,
    pub(crate) flow_windows: Counter,
    pub(crate) flow_summary_bytes: Gauge,
    pub(crate) sensors_connected: Gauge,
    pub(crate) responders_connected: Gauge,
    pub(crate) decoys_connected: Gauge,
    pub(crate) judge_subjects: Gauge,
    pub(crate) judge_queue: Gauge,
    pub(crate) archive_bytes: Gauge,
    pub(crate) cluster_sensors: Gauge,
    pub(crate) subscribers: Gauge,
    pub(crate) deltas: Counter,
    pub(crate) snapshots: Counter,
    pub(crate) digests: Counter,
    pub(crate) events: Counter,
    pub(crate) threshold_to_effective: ThresholdToEffective,
}

impl PipelineMetrics {
    /// Registers the metrics.
    pub fn register(process: &mut Metrics) -> Self {
        let metrics = Self { dropped: process.dropped(), ..Self::default() };
        // Create all series with the value 0: an alert cannot distinguish a missing series from one without events.
        for outcome in ["committed", "unchanged", "refused", "never_block", "given_up"] {
            drop(metrics.proposals.get_or_create(&OutcomeLabels { outcome }));
        }
        metrics.detections.create_built_in();
        for outcome in ["resumed", "from_snapshot", "refused_behind"] {
            drop(metrics.subscriptions.get_or_create(&OutcomeLabels { outcome }));
        }
        let registry = &mut process.registry;
        registry.register(
            "coordinator_flow_windows",
            "Windows of flow summaries accepted",
            metrics.flow_windows.clone(),
        );
        registry.register(
            "coordinator_flow_summary_bytes",
            "Memory used by flow summaries, in bytes",
            metrics.flow_summary_bytes.clone(),
        );
        registry.register(
            "coordinator_proposals",
            "Decisions proposed by this judge, by outcome",
            metrics.proposals.clone(),
        );
        registry.register(
            "coordinator_detections",
            "Proposed decisions and reported detections of this judge, by the strongest detection",
            metrics.detections.family.clone(),
        );
        registry.register(
            "coordinator_subscriptions",
            "Responders' subscriptions, by outcome",
            metrics.subscriptions.clone(),
        );
        registry.register_with_unit(
            "coordinator_threshold_to_effective",
            "Time from the packet that crossed the threshold until the rule was read back on a host, by the clocks of the two hosts",
            Unit::Seconds,
            metrics.threshold_to_effective.0.clone(),
        );
        for (name, help, counter) in [
            ("coordinator_batches", "Evidence batches from sensors", &metrics.batches),
            ("coordinator_records", "Evidence records from sensors", &metrics.records),
            (
                "coordinator_records_judged",
                "Evidence records judged by this coordinator",
                &metrics.records_judged,
            ),
            ("coordinator_warnings", "Warnings about sources and services", &metrics.warnings),
            (
                "coordinator_parts_forwarded",
                "Sub-batches sent to the coordinator that owns their subjects",
                &metrics.sub_batches_forwarded,
            ),
            (
                "coordinator_parts_rerouted",
                "Sub-batches sent again to another owner",
                &metrics.sub_batches_rerouted,
            ),
            (
                "coordinator_bundles_forwarded",
                "Messages to other coordinators in which sub-batches share one acknowledgement",
                &metrics.bundles_forwarded,
            ),
            (
                "coordinator_copy_rounds",
                "Times that this coordinator read from all others the suspicious subjects that it would take over",
                &metrics.copy_rounds,
            ),
            (
                "coordinator_resends_asked",
                "Times that a sensor was requested to send evidence again",
                &metrics.resend_requests,
            ),
            ("coordinator_sensor_quarantines", "Times that a sensor was quarantined", &metrics.quarantines),
            ("coordinator_push_deltas", "Deltas pushed to responders", &metrics.deltas),
            ("coordinator_push_snapshots", "Snapshots pushed to responders", &metrics.snapshots),
            ("coordinator_push_digests", "Digests pushed to responders", &metrics.digests),
            ("coordinator_events", "Events sent to watchers", &metrics.events),
        ] {
            registry.register(name, help, counter.clone());
        }
        for (name, help, gauge) in [
            ("coordinator_sensors_connected", "Sensors connected here", &metrics.sensors_connected),
            ("coordinator_responders_connected", "Responders connected here", &metrics.responders_connected),
            ("coordinator_decoys_connected", "Decoys connected here", &metrics.decoys_connected),
            (
                "coordinator_judge_subjects",
                "Subjects in the state of this coordinator's judge",
                &metrics.judge_subjects,
            ),
            (
                "coordinator_judge_queue",
                "Sub-batches that wait for this coordinator's judge",
                &metrics.judge_queue,
            ),
            (
                "coordinator_evidence_archive_bytes",
                "Size of the evidence on disk for `policy test --since`",
                &metrics.archive_bytes,
            ),
            (
                "coordinator_fleet_sensors",
                "Sensors of the whole cluster, as the judge's thresholds use it",
                &metrics.cluster_sensors,
            ),
            ("coordinator_push_subscribers", "Responders subscribed here", &metrics.subscribers),
        ] {
            registry.register(name, help, gauge.clone());
        }
        metrics
    }

    /// Counts `count` items that were dropped at `stage` for `reason`.
    pub fn count_dropped(&self, stage: &'static str, reason: &'static str, count: u64) {
        self.dropped.count_many(stage, reason, count);
    }

    /// Returns how many items were dropped at `stage` for `reason` since the start.
    #[must_use]
    pub fn dropped(&self, stage: &'static str, reason: &'static str) -> u64 {
        self.dropped.get(stage, reason)
    }

    pub(crate) fn count_proposal(&self, outcome: &'static str) {
        self.proposals.get_or_create(&OutcomeLabels { outcome }).inc();
    }

    pub(crate) fn count_subscription(&self, outcome: &'static str) {
        self.subscriptions.get_or_create(&OutcomeLabels { outcome }).inc();
    }
}
