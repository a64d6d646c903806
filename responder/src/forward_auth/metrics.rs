//! The metrics of forward authentication.

use super::{Answer, ForwardAuth, OpenReason};
use netguard_daemon::metrics::prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
    metrics::{counter::Counter, family::Family, gauge::ConstGauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use std::time::Duration;

/// Upper bounds in seconds, around the promised maximum of 200 µs.
const BUCKETS: [f64; 9] = [0.000_001, 0.000_005, 0.000_02, 0.000_05, 0.000_1, 0.000_2, 0.000_5, 0.001, 0.01];

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct AnswerLabel {
    answer: &'static str,
}

/// Metrics of forward authentication. Clones share their counters.
#[derive(Debug, Clone)]
pub struct ForwardAuthMetrics {
    requests: Family<AnswerLabel, Counter>,
    seconds: Histogram,
}

impl Default for ForwardAuthMetrics {
    fn default() -> Self {
        Self { requests: Family::default(), seconds: Histogram::new(BUCKETS) }
    }
}

impl ForwardAuthMetrics {
    /// Registers the metrics and the current state of `forward_auth`.
    pub fn register(&self, forward_auth: &ForwardAuth, registry: &mut Registry) {
        for answer in [
            "pass",
            "open",
            "slowed",
            "throttle",
            "block",
            "unreadable",
            "denied",
            "challenge",
            "busy",
            "probe",
            "check",
        ] {
            drop(self.requests.get_or_create(&AnswerLabel { answer }));
        }
        let registry = registry.sub_registry_with_prefix("responder").sub_registry_with_prefix("gate");
        registry.register("requests", "Requests of proxies, by answer", self.requests.clone());
        registry.register_with_unit(
            "answer",
            "Time to decide about a request, without the network",
            Unit::Seconds,
            self.seconds.clone(),
        );
        registry.register_collector(Box::new(CurrentState(forward_auth.clone())));
    }

    pub(super) fn answered(&self, answer: &Answer, took: Duration) {
        self.requests.get_or_create(&AnswerLabel { answer: answer.name() }).inc();
        self.seconds.observe(took.as_secs_f64());
    }
}

/// Collects the current state.
#[derive(Debug)]
struct CurrentState(ForwardAuth);

impl Collector for CurrentState {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let entries = i64::try_from(self.0.entries()).unwrap_or(i64::MAX);
        let open = i64::from(self.0.open_reason() != OpenReason::Closed);
        for (name, help, value) in [
            ("entries", "Sources that are blocked or throttled", entries),
            (
                "open",
                "1 while every client passes: before the first snapshot, after all decisions were removed, or while switched off",
                open,
            ),
        ] {
            let gauge = ConstGauge::new(value);
            gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)?;
        }
        Ok(())
    }
}
