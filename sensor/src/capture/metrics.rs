//! Counters of the capture threads.

mod flow_emergency;

use flow_emergency::AnyWorkerGauge;
pub(super) use flow_emergency::WorkerEmergency;
use netguard_daemon::metrics::{
    DropCounters,
    prometheus_client::{
        encoding::EncodeLabelSet,
        metrics::{counter::Counter, family::Family, gauge::Gauge},
        registry::Registry,
    },
};

/// Counters of the capture threads, most of them by interface. Those of an interface are removed with it.
#[derive(Debug, Clone)]
pub struct CaptureMetrics {
    pub(super) frames: Family<InterfaceLabel, Counter>,
    pub(super) bytes: Family<InterfaceLabel, Counter>,
    /// Flows in the tables of all threads.
    pub(super) flows: Gauge,
    /// 1 while embryonic flows arrive faster than any thread's table has capacity for them.
    pub(super) flow_emergency: AnyWorkerGauge,
    pub(super) opened: Counter,
    pub(super) closed: Counter,
    pub(super) reopened: Family<InterfaceLabel, Counter>,
    pub(super) watched: Gauge,
    /// Interfaces that are selected and up, but not captured.
    pub(super) unwatched: Gauge,
    pub(super) ring_bytes: Gauge,
    /// 1 while more than one frame in a thousand is lost.
    pub(super) blind: Family<InterfaceLabel, Gauge>,
    /// What was dropped in the pipeline, by stage and reason.
    pub(super) dropped: DropCounters,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct InterfaceLabel {
    pub(super) interface: String,
}

impl CaptureMetrics {
    /// Creates metrics that count drops in `dropped`.
    #[must_use]
    pub fn new(dropped: DropCounters) -> Self {
        Self {
            frames: Family::default(),
            bytes: Family::default(),
            flows: Gauge::default(),
            flow_emergency: AnyWorkerGauge::default(),
            opened: Counter::default(),
            closed: Counter::default(),
            reopened: Family::default(),
            watched: Gauge::default(),
            unwatched: Gauge::default(),
            ring_bytes: Gauge::default(),
            blind: Family::default(),
            dropped,
        }
    }

    pub fn register(&self, registry: &mut Registry) {
        registry.register("sensor_frames", "Frames captured", self.frames.clone());
        registry.register("sensor_captured_bytes", "Bytes captured, as on the wire", self.bytes.clone());
        registry.register("sensor_flows", "Flows in the tables", self.flows.clone());
        registry.register(
            "sensor_flow_emergency",
            "1 while half-open and one-way flows arrive faster than the tables have capacity for them: the problem flow.emergency",
            self.flow_emergency.clone(),
        );
        registry.register("sensor_interfaces_opened", "Interfaces opened", self.opened.clone());
        registry.register(
            "sensor_interfaces_closed",
            "Interfaces closed because they disappeared",
            self.closed.clone(),
        );
        registry.register("sensor_interface_reopened", "Interfaces opened again", self.reopened.clone());
        registry.register("sensor_interfaces", "Interfaces captured", self.watched.clone());
        registry.register(
            "sensor_interfaces_unwatched",
            "Interfaces that are selected and up, but not captured: no memory for another ring, or they cannot be opened",
            self.unwatched.clone(),
        );
        registry.register("sensor_ring_bytes", "Memory shared with the kernel", self.ring_bytes.clone());
        registry.register(
            "sensor_blind",
            "1 while more than one frame in a thousand is lost over ten seconds",
            self.blind.clone(),
        );
    }

    /// Removes the counters of an interface that disappeared and may never return: containers create interfaces with
    /// ever new names.
    pub(super) fn remove_interface(&self, label: &InterfaceLabel) {
        self.frames.remove(label);
        self.bytes.remove(label);
        self.reopened.remove(label);
        self.blind.remove(label);
    }

    /// Returns the number of frames captured so far on an interface.
    #[must_use]
    pub fn frames_of(&self, interface: &str) -> u64 {
        self.frames.get_or_create(&InterfaceLabel { interface: interface.to_owned() }).get()
    }

    /// Returns the number of interfaces that are captured, and of those that are selected and up but not captured.
    #[must_use]
    pub fn interfaces(&self) -> (i64, i64) {
        (self.watched.get(), self.unwatched.get())
    }

    /// Returns the memory shared with the kernel, in bytes.
    #[must_use]
    pub fn ring_bytes(&self) -> i64 {
        self.ring_bytes.get()
    }
}
