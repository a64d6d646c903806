//! A capture thread: passes the frames of its interfaces through one pipeline, and sends the results to the uplink.
//!
//! Invariants: it never waits for the network or a lock; if the uplink cannot accept an update, the evidence is kept
//! and merged with the next one, and what has to be dropped is counted. It sleeps while no frame arrives and nothing is
//! due.

mod baseline_file;
mod baselines;
mod captured_interface;
mod duplicates;
mod intake;
mod loss;
mod losses;
mod reporting;
mod summaries;

pub(super) use baseline_file::BaselineFile;
pub(super) use captured_interface::CapturedInterface;

use super::{
    live::{LiveError, LiveSource},
    metrics::{CaptureMetrics, WorkerEmergency},
    options::RecordingOptions,
    wake::Wake,
};
use crate::{
    content::LoadedContent,
    pipeline::{FLUSH_INTERVAL, Pipeline},
};
use duplicates::DuplicateFilter;
use netguard_core::{
    evidence::{EvidenceRecord, MonitoredAddresses},
    exposed::ExposedServices,
    time::Timestamp,
};
use netguard_detect::evidence::MonitoredNetworks;
use netguard_evidence::{UplinkUpdate, now};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::{
    net::SocketAddr,
    os::fd::AsFd as _,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc as std_mpsc,
    },
    time::Duration,
};
use summaries::FlowSummaries;
use tokio::sync::{mpsc, watch};

/// Subjects whose evidence may wait for a slow uplink. Evidence about more is dropped and counted. There are few enough
/// for a linear search.
const MAX_PENDING: usize = 1024;
/// The longest sleep. Frames, commands and the end of the capture interrupt it, so this is only a safeguard.
const MAX_SLEEP: Duration = Duration::from_secs(5);
/// A flush may be this much early or late, so that it shares its wake-up with a block of frames.
const FLUSH_SLACK: Duration = Duration::from_millis(25);
/// Ended flows that may wait to be recorded: 2 MiB, some milliseconds of a flood. One batch of frames may exceed it.
const MAX_FLOW_EVENTS: usize = 8_192;
/// How often to check whether a loss has ended while no frames arrive.
const LOSS_CHECK_EVERY: Duration = Duration::from_secs(1);

/// A command from the supervisor to a worker.
#[derive(Debug)]
pub(super) enum WorkerCommand {
    /// Starts or stops the parsers of payloads.
    SetParsers(Box<crate::pipeline::PipelineSettings>),
    /// Capture an interface. This replaces the source with the same ID, if there is one.
    Capture(Box<CapturedInterface>),
    Release(u32),
    /// All interfaces were released for a pause.
    Interrupt,
    SetMonitored(MonitoredAddresses),
    SetExposed(ExposedServices),
    ExcludeCoordinators(Arc<[SocketAddr]>),
}

/// A report from a worker to the supervisor.
#[derive(Debug)]
pub(super) enum WorkerReport {
    /// An interface returns no more frames.
    Gone { id: u32, error: LiveError },
    /// The ring of an interface was nearly full, or frames were dropped from it.
    RingNearlyFull(u32),
    /// A source that is no longer read. Closing it takes longer than frames may wait, so the supervisor does it.
    SourceRetired(Box<LiveSource>),
    /// The learned baselines of monitored hosts, to be stored.
    Baselines { file: BaselineFile, encoded: Vec<u8> },
}

/// A worker's connections to the rest of the capture.
#[derive(Debug)]
pub(super) struct Connections {
    pub(super) commands: std_mpsc::Receiver<WorkerCommand>,
    /// Wakes this worker.
    pub(super) wake: Wake,
    pub(super) reports: std_mpsc::Sender<WorkerReport>,
    /// Wakes the supervisor, which reads the reports.
    pub(super) wake_supervisor: Wake,
    pub(super) updates: mpsc::Sender<UplinkUpdate>,
    pub(super) recording: Option<RecordingOptions>,
    pub(super) summaries: bool,
    /// Where the learned baselines of monitored hosts are stored.
    pub(super) baseline_file: Option<BaselineFile>,
    /// Patterns and the like that the cluster gives to this sensor.
    pub(super) content: watch::Receiver<LoadedContent>,
    pub(super) stop: Arc<AtomicBool>,
    pub(super) metrics: CaptureMetrics,
}

#[derive(Debug)]
pub(super) struct Worker {
    /// The index of this worker among the capture threads.
    number: usize,
    connections: Connections,
    pipeline: Pipeline,
    watched: Vec<CapturedInterface>,
    duplicates: DuplicateFilter,
    /// Packets since the last flush that another interface had shown before.
    duplicate_packets: u64,
    /// Number of flows as last added to the gauge, which all workers share.
    flows: i64,
    emergency: WorkerEmergency,
    summaries: Option<FlowSummaries>,
    pending: Vec<EvidenceRecord>,
    /// Losses that were not reported to the uplink yet.
    losses: Vec<(&'static str, u64)>,
    /// Evidence records that were dropped because the uplink is slow, and not reported yet.
    unreported_drops: u64,
    /// The conditions that were last reported to the uplink.
    reported_conditions: Vec<&'static str>,
    /// When the next flush is due; `None` if nothing is due before another frame arrives.
    flush_at: Option<Timestamp>,
    /// When the baselines were last stored.
    baselines_saved_at: Option<Timestamp>,
}

impl Worker {
    pub(super) fn new(number: usize, connections: Connections, pipeline: Pipeline, seed: u64) -> Self {
        // The monitored networks come with the first command.
        let monitored = MonitoredNetworks::Known(MonitoredAddresses::default());
        Self {
            summaries: connections.summaries.then(|| FlowSummaries::new(monitored, seed)),
            emergency: WorkerEmergency::new(connections.metrics.flow_emergency.clone()),
            number,
            connections,
            pipeline,
            watched: Vec::new(),
            duplicates: DuplicateFilter::new(seed),
            duplicate_packets: 0,
            flows: 0,
            pending: Vec::new(),
            losses: Vec::new(),
            unreported_drops: 0,
            reported_conditions: Vec::new(),
            flush_at: None,
            baselines_saved_at: None,
        }
    }

    /// Runs until the capture stops.
    pub(super) fn run(mut self) {
        while !self.connections.stop.load(Ordering::Relaxed) {
            self.wait();
            self.handle_commands();
            let has_frames = self.read_frames();
            let at = now();
            if has_frames {
                // New frames need a flush soon, even if nothing else was due for a while.
                let soon = at.saturating_add(FLUSH_INTERVAL);
                self.flush_at = Some(self.flush_at.map_or(soon, |due| due.min(soon)));
            }
            if self.pipeline.pending_flow_events() >= MAX_FLOW_EVENTS {
                // A flood ends more flows than may wait for the next flush.
                self.record_results(at, &[]);
            }
            let slack = if has_frames && !self.is_busy() { FLUSH_SLACK } else { Duration::ZERO };
            if self.flush_at.is_some_and(|due| due.since(at) <= slack) {
                self.flush_periodically(at);
            } else if self.pipeline.is_hot() {
                let records = self.pipeline.flush_hot(at);
                self.record_results(at, &records);
                self.send_update(at, records, Vec::new());
            }
        }
        let at = now();
        self.check_losses(at);
        self.flush(at);
        self.save_final_baselines();
        self.record_open_flows();
    }

    fn is_busy(&self) -> bool {
        self.watched.iter().any(|watched| watched.is_ready || watched.source.poll_descriptor().is_none())
    }

    /// Sleeps until a frame or a command arrives, or something is due. Does not sleep while a source has frames left
    /// from its last turn.
    fn wait(&mut self) {
        let due = self.flush_at.map_or(MAX_SLEEP, |due| (due.since(now()) + FLUSH_SLACK).min(MAX_SLEEP));
        let timeout = Timespec::try_from(if self.is_busy() { Duration::ZERO } else { due }).ok();
        let mut waiting = Vec::with_capacity(self.watched.len() + 1);
        waiting.push(PollFd::from_borrowed_fd(self.connections.wake.as_fd(), PollFlags::IN));
        let rings = self.watched.iter().filter_map(|watched| watched.source.poll_descriptor());
        waiting.extend(rings.map(|ring| PollFd::from_borrowed_fd(ring, PollFlags::IN | PollFlags::ERR)));
        if poll(&mut waiting, timeout.as_ref()).is_err() {
            // Interrupted: look at all sources, which is never wrong.
            return self.watched.iter_mut().for_each(|watched| watched.is_ready = true);
        }
        let mut revents = waiting.iter().skip(1).map(PollFd::revents).collect::<Vec<_>>().into_iter();
        drop(waiting);
        let mut failed = Vec::new();
        for watched in &mut self.watched {
            if watched.source.poll_descriptor().is_none() {
                watched.is_ready = true;
                continue;
            }
            let events = revents.next().unwrap_or(PollFlags::empty());
            watched.is_ready |= events.contains(PollFlags::IN);
            if events.intersects(PollFlags::ERR | PollFlags::HUP)
                && let Err(error) = watched.source.check()
            {
                failed.push((watched.id, error));
            }
        }
        failed.into_iter().for_each(|(id, error)| self.remove_failed(id, error));
    }

    /// Carries out the commands of the supervisor.
    fn handle_commands(&mut self) {
        // Reset first, so that a command that arrives meanwhile wakes the worker again.
        self.connections.wake.reset();
        if self.connections.content.has_changed().unwrap_or(false) {
            let content = self.connections.content.borrow_and_update().clone();
            self.pipeline.set_content(content);
        }
        let mut failed = Vec::new();
        while let Ok(command) = self.connections.commands.try_recv() {
            match command {
                WorkerCommand::Capture(new) => self.add_source(*new),
                WorkerCommand::Release(id) => self.remove(id),
                WorkerCommand::SetParsers(settings) => {
                    self.pipeline.interrupt();
                    self.pipeline.set_parsers(&settings);
                    self.pipeline.set_content(self.connections.content.borrow().clone());
                }
                WorkerCommand::Interrupt => {
                    self.pipeline.interrupt();
                    self.flush_at = Some(now());
                }
                WorkerCommand::SetMonitored(monitored) => {
                    if let Some(summaries) = &mut self.summaries {
                        summaries.set_monitored(MonitoredNetworks::Known(monitored.clone()));
                    }
                    self.pipeline.set_monitored(MonitoredNetworks::Known(monitored));
                }
                WorkerCommand::SetExposed(services) => self.pipeline.set_exposed(services),
                WorkerCommand::ExcludeCoordinators(coordinators) => {
                    for watched in &mut self.watched {
                        if let Err(error) = watched.source.exclude_coordinators(&coordinators) {
                            failed.push((watched.id, error));
                        }
                    }
                }
            }
        }
        failed.into_iter().for_each(|(id, error)| self.remove_failed(id, error));
    }

    /// Does everything that is due every [`FLUSH_INTERVAL`] while there is traffic.
    fn flush_periodically(&mut self, at: Timestamp) {
        self.check_losses(at);
        let is_quiet = self.flush(at);
        self.save_baselines(at);
        let soon = at.saturating_add(FLUSH_INTERVAL);
        self.flush_at =
            if is_quiet { self.pipeline.next_deadline().map(|due| due.max(soon)) } else { Some(soon) };
        if let Some(due) = self.summaries.as_ref().and_then(FlowSummaries::due) {
            self.flush_at = Some(self.flush_at.map_or(due, |at| at.min(due)).max(soon));
        }
        if self.watched.iter().any(|watched| watched.is_blind || !watched.loss_monitor.is_empty()) {
            let settle = at.saturating_add(LOSS_CHECK_EVERY);
            self.flush_at = Some(self.flush_at.map_or(settle, |due| due.min(settle)));
        }
    }
}

#[cfg(test)]
mod tests;
