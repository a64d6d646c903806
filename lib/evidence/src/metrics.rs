//! The metrics of an uplink.

use netguard_daemon::metrics::prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};

/// Counters of the uplink.
#[derive(Debug, Clone, Default)]
pub struct UplinkMetrics {
    pub(crate) batches: Counter,
    pub(crate) resent: Counter,
    pub(crate) records: Counter,
    pub(crate) flow_windows: Counter,
    pub(crate) acknowledged: Gauge,
    pub(crate) retained: Gauge,
    pub(crate) connected: Gauge,
}

impl UplinkMetrics {
    /// Registers the metrics. Their names begin with `program`, such as `sensor`.
    pub fn register(&self, program: &str, registry: &mut Registry) {
        let counters = [
            ("batches_sent", "Batches of evidence sent", &self.batches),
            ("batches_sent_again", "Batches sent more than once", &self.resent),
            ("flow_windows_sent", "Windows of flow summaries sent", &self.flow_windows),
            ("records_sent", "Evidence records sent", &self.records),
        ];
        for (name, help, counter) in counters {
            registry.register(format!("{program}_{name}"), help, counter.clone());
        }
        let gauges = [
            ("acknowledged_sequence", "Last acknowledged sequence", &self.acknowledged),
            ("retained_bytes", "Bytes of the batches that are kept to be sent again", &self.retained),
            ("connected", "Whether a coordinator is connected", &self.connected),
        ];
        for (name, help, gauge) in gauges {
            registry.register(format!("{program}_{name}"), help, gauge.clone());
        }
    }
}
