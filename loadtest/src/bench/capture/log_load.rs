//! A sensor's reader of logs at full speed.

use super::{cpu_time::cpu_time_of_threads, growing_log::GrowingLog, sensor_round::sum_of};
use netguard_daemon::metrics::{DropCounters, prometheus_client::registry::Registry};
use netguard_evidence::{EvidenceQueue, UplinkUpdate};
use netguard_sensor::{
    capture::Capture,
    content::LoadedContent,
    logs::{KeptLines, LogFileConfig, LogMetrics, LogReading, LogsConfig, Surroundings, Witness},
};
use std::{sync::Arc, time::Duration};
use tokio::sync::{mpsc, watch};

/// The threads that read a log, and the log itself.
#[derive(Debug)]
pub(super) struct LogLoad {
    reading: LogReading,
    metrics: LogMetrics,
    log: GrowingLog,
    /// The reader ends when it is dropped.
    _content: watch::Sender<LoadedContent>,
}

impl LogLoad {
    /// Starts to write and to read a log. `updates` receives the evidence.
    pub(super) fn start(
        capture: &Capture,
        witness: Arc<Witness>,
        updates: mpsc::Sender<UplinkUpdate>,
    ) -> anyhow::Result<Self> {
        let log = GrowingLog::start()?;
        let file =
            LogFileConfig { path: log.path().to_owned(), program: Some("nginx".to_owned()), format: None };
        let config = LogsConfig { files: vec![file], ..LogsConfig::off() };
        let dropped = DropCounters::unregistered();
        let (no_rules, content) = watch::channel(LoadedContent::default());
        let surroundings = Surroundings {
            zeek: None,
            queue: EvidenceQueue::beside(updates, dropped.clone()),
            witness,
            kept: KeptLines::in_directory(log.directory()),
            watched: capture.watched(),
            content,
            host: "lab".to_owned(),
        };
        let metrics = LogMetrics::new(dropped);
        let reading = LogReading::start(&config, log.directory(), surroundings, &metrics)?;
        Ok(Self { reading, metrics, log, _content: no_rules })
    }

    /// Returns the processor time that the threads have used so far.
    pub(super) fn cpu_time(&self) -> anyhow::Result<Duration> {
        cpu_time_of_threads(std::process::id(), "logs-")
    }

    /// Stops everything. Returns the number of lines that were read.
    pub(super) fn finish(self) -> anyhow::Result<u64> {
        self.reading.stop();
        self.log.finish()?;
        let mut registry = Registry::default();
        self.metrics.register(&mut registry);
        sum_of(&registry, "sensor_log_lines_total")
    }
}
