//! One round of the sensor: its capture threads process everything that the sender sends.

use super::{
    CaptureArgs, cpu_time::cpu_time_of_threads, endpoints, log_load::LogLoad, log_neighbour::LogNeighbour,
};
use crate::{bench::engine::recording::Recording, world::pair::NamespacePair};
use anyhow::Context;
use netguard_daemon::metrics::{DropCounters, prometheus_client};
use netguard_detect::evidence::MonitoredNetworks;
use netguard_evidence::UplinkUpdate;
use netguard_sensor::{
    capture::{Capture, CaptureMetrics, CaptureOptions},
    logs::Witness,
    pipeline::PipelineSettings,
};
use prometheus_client::{encoding::text::encode, registry::Registry};
use std::{
    sync::{Arc, mpsc as std_mpsc},
    thread,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;

/// Time limit until all sent frames are counted.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two checks of the counter.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What runs beside the capture threads.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Neighbour {
    Nothing,
    /// The threads of the sensor that read logs.
    LogReading,
    /// Another program that reads a log, and the share of a processor that it uses.
    OtherProgram(f64),
}

/// The results of one round.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SensorRound {
    pub(super) arrived: u64,
    pub(super) seen: u64,
    pub(super) records: u64,
    pub(super) sending_time: Duration,
    /// Processor time of the capture threads.
    pub(super) cpu_time: Duration,
    /// The share of a processor that the neighbour used.
    pub(super) neighbour_processors: f64,
    /// Log lines that the sensor read per second.
    pub(super) lines_per_second: f64,
}

impl SensorRound {
    pub(super) fn lost(&self) -> u64 {
        self.arrived.saturating_sub(self.seen)
    }

    pub(super) fn nanoseconds_per_frame(&self) -> f64 {
        super::nanoseconds_per_frame(self.cpu_time, self.seen)
    }
}

/// The running neighbour.
#[derive(Debug)]
enum Load {
    Nothing,
    LogReading(Box<LogLoad>),
    OtherProgram(LogNeighbour),
}

impl Load {
    fn cpu_time(&mut self) -> anyhow::Result<Duration> {
        match self {
            Self::Nothing => Ok(Duration::ZERO),
            Self::LogReading(logs) => logs.cpu_time(),
            Self::OtherProgram(program) => program.cpu_time(),
        }
    }

    /// Stops it. Returns the number of log lines that the sensor read.
    fn finish(self) -> anyhow::Result<u64> {
        match self {
            Self::LogReading(logs) => logs.finish(),
            Self::Nothing | Self::OtherProgram(_) => Ok(0),
        }
    }
}

/// Measures the sensor. The calling thread and the threads that it starts are in the namespace of the
/// observed host.
pub(super) fn measure(
    pair: &NamespacePair,
    recording: &Recording,
    args: &CaptureArgs,
    neighbour: Neighbour,
) -> anyhow::Result<SensorRound> {
    let (sender, mut batches) = mpsc::channel::<UplinkUpdate>(64);
    let metrics = CaptureMetrics::new(DropCounters::unregistered());
    let mut registry = Registry::default();
    metrics.register(&mut registry);
    let sources = CaptureOptions { workers: args.workers, ..CaptureOptions::for_interfaces(&["eth0"]) };
    let witness = (neighbour == Neighbour::LogReading).then(|| Arc::new(Witness::new()));
    let settings = PipelineSettings {
        witness: witness.clone(),
        ..PipelineSettings::live(MonitoredNetworks::Any, args.seed)
    };
    let before = pair.received_frames()?;
    let capture = Capture::start(&sources, &settings, &sender, &metrics)?;
    let started = Instant::now();
    let mut load = match (neighbour, witness) {
        (Neighbour::OtherProgram(processors), _) => Load::OtherProgram(LogNeighbour::start(processors)?),
        (_, Some(witness)) => Load::LogReading(Box::new(LogLoad::start(&capture, witness, sender.clone())?)),
        (_, None) => Load::Nothing,
    };
    drop(sender);
    // Stands in for the uplink: it receives every batch and sends none.
    let uplink = thread::Builder::new().name("uplink".into()).spawn(move || {
        let mut records = 0;
        while let Some(batch) = batches.blocking_recv() {
            records += batch.records.len();
        }
        records
    })?;
    let (_, sending_time) =
        pair.sender.within(|| endpoints::send_repeatedly(recording, args.lasting, args.rate))??;
    let arrived = pair.received_frames()?.saturating_sub(before);
    let seen = wait_for_frames(&registry, arrived)?;
    let cpu_time = cpu_time_of_threads(std::process::id(), "capture-")?;
    let (neighbour_time, elapsed) = (load.cpu_time()?, started.elapsed().as_secs_f64());
    let lines = load.finish()?;
    capture.stop();
    let records = uplink.join().map_err(|_| anyhow::anyhow!("a thread panicked"))?;
    Ok(SensorRound {
        arrived,
        seen,
        records: u64::try_from(records).unwrap_or(0),
        sending_time,
        cpu_time,
        neighbour_processors: neighbour_time.as_secs_f64() / elapsed,
        lines_per_second: super::to_f64(lines) / elapsed,
    })
}

/// Waits until this number of frames has been captured, or until the time limit. Returns their number.
fn wait_for_frames(registry: &Registry, arrived: u64) -> anyhow::Result<u64> {
    let (deadline, (_pause_sender, pause)) = (Instant::now() + COUNT_TIMEOUT, std_mpsc::channel::<()>());
    let mut captured = captured_frames(registry)?;
    while captured < arrived && Instant::now() < deadline {
        let _ = pause.recv_timeout(POLL_INTERVAL);
        captured = captured_frames(registry)?;
    }
    Ok(captured)
}

/// Returns the sensor's counter of captured frames.
fn captured_frames(registry: &Registry) -> anyhow::Result<u64> {
    sum_of(registry, "sensor_frames_total")
}

/// Returns the sum of a counter over all its labels.
pub(super) fn sum_of(registry: &Registry, counter: &str) -> anyhow::Result<u64> {
    let mut text = String::new();
    encode(&mut text, registry)?;
    let mut counters = text.lines().filter(|line| line.starts_with(counter));
    counters.try_fold(0, |sum, line| {
        let value = line.rsplit(' ').next().and_then(|value| value.parse::<u64>().ok());
        value.map(|value| sum + value).with_context(|| format!("not a counter: {line}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counter_of_captured_frames_is_found() {
        let metrics = CaptureMetrics::new(DropCounters::unregistered());
        let mut registry = Registry::default();
        metrics.register(&mut registry);
        assert_eq!(captured_frames(&registry).unwrap(), 0);
    }
}
