//! The metrics of an uplink.

use netguard_daemon::metrics::prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use netguard_proto::v1::EvidenceTotals;

/// The reasons for which records are shed, see `docs/reference/scaling.md`.
const REASONS: [&str; 10] = [
    "unproven",
    "services",
    "proof",
    "expired",
    "unconfirmed",
    "spool_damaged",
    "queue_full",
    "invalid",
    "quarantined",
    "network_not_accepted",
];

/// Counters of the uplink.
#[derive(Debug, Clone, Default)]
pub struct UplinkMetrics {
    pub(crate) batches: Counter,
    pub(crate) resent: Counter,
    pub(crate) records: Counter,
    pub(crate) queued: Counter,
    pub(crate) judged: Counter,
    pub(crate) shed: Family<[(&'static str, &'static str); 1], Counter>,
    pub(crate) waiting: Gauge,
    pub(crate) flow_windows: Counter,
    pub(crate) acknowledged: Gauge,
    pub(crate) retained: Gauge,
    pub(crate) connected: Gauge,
}

impl UplinkMetrics {
    /// Returns the sums of all uplinks that share these metrics.
    #[must_use]
    pub fn totals(&self) -> EvidenceTotals {
        let shed =
            |reason: &'static str| Some((reason.to_owned(), self.shed.get(&[("reason", reason)])?.get()));
        EvidenceTotals {
            sent: self.queued.get(),
            judged: self.judged.get(),
            shed: REASONS.into_iter().filter_map(shed).filter(|(_, records)| *records > 0).collect(),
            waiting: self.waiting.get().cast_unsigned(),
        }
    }

    /// Registers the metrics. Their names begin with `program`, such as `sensor`.
    pub fn register(&self, program: &str, registry: &mut Registry) {
        let counters = [
            ("batches_sent", "Batches of evidence sent", &self.batches),
            ("batches_sent_again", "Batches sent more than once", &self.resent),
            ("flow_windows_sent", "Windows of flow summaries sent", &self.flow_windows),
            ("records_sent", "Evidence records sent", &self.records),
            ("evidence_queued", "Evidence records for the cluster: judged, shed or waiting", &self.queued),
            ("evidence_judged", "Evidence records that the judges took", &self.judged),
        ];
        for (name, help, counter) in counters {
            registry.register(format!("{program}_{name}"), help, counter.clone());
        }
        for reason in REASONS {
            self.shed.get_or_create(&[("reason", reason)]).inc_by(0);
        }
        registry.register(
            format!("{program}_evidence_shed"),
            "Evidence records that were not judged",
            self.shed.clone(),
        );
        let gauges = [
            ("evidence_waiting", "Evidence records in memory, on disk or on their way", &self.waiting),
            ("acknowledged_sequence", "Last acknowledged sequence", &self.acknowledged),
            ("retained_bytes", "Bytes of the batches that are kept to be sent again", &self.retained),
            ("connected", "Whether a coordinator is connected", &self.connected),
        ];
        for (name, help, gauge) in gauges {
            registry.register(format!("{program}_{name}"), help, gauge.clone());
        }
    }
}
