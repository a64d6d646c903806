//! Follows the interfaces of this host: opens selected ones when they come up, closes them when they disappear, and
//! sends the monitored addresses to the workers and the uplink.
//!
//! Invariants: after every change all interfaces are looked at again, so that none is missed however fast they come and
//! go; the rings stay within their budget; no worker waits for the supervisor.

mod budget;
mod link_events;
mod monitored;
mod opening;
mod reconcile;

pub(crate) use budget::MIN_RING_BYTES;
pub(crate) use monitored::bridge_or_bond;
pub use monitored::monitored_addresses;

use super::{
    live::{FanoutGroup, LiveError, LiveSource},
    metrics::CaptureMetrics,
    options::CaptureOptions,
    selection::InterfaceSelection,
    wake::Wake,
    worker::{WorkerCommand, WorkerReport},
};
use crate::pipeline::PipelineSettings;
use budget::RingBudget;
use link_events::LinkEvents;
use monitored::MonitoredAddressTracker;
use netguard_core::evidence::MonitoredAddresses;
use netguard_evidence::{WatchedInterfaces, follow_wall_clock};
use opening::close_all;
use pnet_datalink::NetworkInterface;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    os::fd::AsFd as _,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc as std_mpsc,
    },
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Interval between two checks if no change is notified. They also cover the addresses of coordinators and the clock.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// The interval while an interface cannot be opened, and if the kernel sends no notifications.
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// How long to wait for a worker to give up a ring that was replaced. After that, the rings that were given up are
/// closed without the others.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(400);
/// Changes come in bursts. A check after this delay covers a whole burst.
const BURST_DELAY: Duration = Duration::from_millis(50);

/// The supervisor's end of the connection to a worker.
#[derive(Debug)]
pub(super) struct WorkerHandle {
    pub(super) commands: std_mpsc::Sender<WorkerCommand>,
    pub(super) wake: Wake,
}

impl WorkerHandle {
    fn send(&self, command: WorkerCommand) {
        // The receiver is gone only if the worker panicked, which is logged already.
        let _ = self.commands.send(command);
        self.wake.wake();
    }
}

/// An interface that is captured.
#[derive(Debug)]
struct OpenInterface {
    id: u32,
    index: u32,
    /// Bytes of each of its rings.
    ring_bytes: usize,
    group: Option<FanoutGroup>,
}

#[derive(Debug)]
pub(super) struct Supervisor {
    /// For all workers together.
    settings: PipelineSettings,
    selection: InterfaceSelection,
    sources: CaptureOptions,
    budget: RingBudget,
    workers: Vec<WorkerHandle>,
    reports: std_mpsc::Receiver<WorkerReport>,
    wake: Wake,
    links: Option<LinkEvents>,
    stop: Arc<AtomicBool>,
    metrics: CaptureMetrics,
    open: BTreeMap<String, OpenInterface>,
    /// Named interfaces that disappeared and are expected back.
    awaited: BTreeSet<String>,
    /// Interfaces that cannot be opened. They are remembered so that each is logged once.
    unopenable: BTreeSet<String>,
    /// IDs of interfaces whose packets had to wait.
    overloaded: BTreeSet<u32>,
    /// Sources that no worker reads any more, and that are to be closed.
    retired_sources: Vec<LiveSource>,
    next_id: u32,
    coordinators: Arc<[SocketAddr]>,
    monitored: MonitoredAddressTracker,
    watched: watch::Sender<WatchedInterfaces>,
}

/// Everything that a supervisor is created from.
#[derive(Debug)]
pub(super) struct SupervisorParts {
    pub(super) settings: PipelineSettings,
    pub(super) selection: InterfaceSelection,
    pub(super) sources: CaptureOptions,
    pub(super) workers: Vec<WorkerHandle>,
    pub(super) reports: std_mpsc::Receiver<WorkerReport>,
    pub(super) wake: Wake,
    pub(super) stop: Arc<AtomicBool>,
    pub(super) metrics: CaptureMetrics,
    pub(super) watched: watch::Sender<WatchedInterfaces>,
}

impl Supervisor {
    pub(super) fn new(parts: SupervisorParts) -> Self {
        let SupervisorParts {
            settings,
            selection,
            mut sources,
            workers,
            reports,
            wake,
            stop,
            metrics,
            watched,
        } = parts;
        let links = LinkEvents::open()
            .inspect_err(
                |error| tracing::warn!(%error, "the kernel sends no notifications of interface changes: checking every second"),
            )
            .ok();
        let named = selection.names().count() * workers.len();
        let coordinators = sources.coordinators.borrow_and_update().as_slice().into();
        Self {
            budget: RingBudget::new(sources.ring_total, sources.live.ring.bytes, named),
            monitored: MonitoredAddressTracker::new(sources.networks.clone()),
            settings,
            selection,
            sources,
            workers,
            reports,
            wake,
            links,
            stop,
            metrics,
            open: BTreeMap::new(),
            awaited: BTreeSet::new(),
            unopenable: BTreeSet::new(),
            overloaded: BTreeSet::new(),
            retired_sources: Vec::new(),
            next_id: 0,
            coordinators,
            watched,
        }
    }

    /// Opens the interfaces that exist now.
    ///
    /// Errors: the first named interface that cannot be opened.
    pub(super) fn open_initial_interfaces(&mut self) -> Result<(), LiveError> {
        let present = pnet_datalink::interfaces();
        let named: Vec<_> = self.selection.names().map(str::to_owned).collect();
        let rings = self.ring_bytes_for(named.len());
        for name in &named {
            let index = match super::Interface::look_up(name) {
                // The other interfaces are captured all the same; `reconcile` logs why this one is not.
                Err(LiveError::Link { .. }) if named.len() > 1 => continue,
                found => found?.index,
            };
            let plan = self.open_request(name, index, rings);
            let opened = self.opener().open(&plan)?;
            self.add_interface(plan, opened);
        }
        self.reconcile(present);
        Ok(())
    }

    /// Checks the interfaces after every change, until the capture stops.
    pub(super) fn run(mut self) {
        while !self.stop.load(Ordering::Relaxed) {
            self.wait();
            if self.stop.load(Ordering::Relaxed) {
                return;
            }
            self.wake.reset();
            self.handle_reports();
            follow_wall_clock();
            self.update_coordinators();
            self.update_exposed();
            self.follow_payloads();
            if self.sources.pause.is_active() {
                self.pause();
            } else {
                self.reconcile(pnet_datalink::interfaces());
            }
        }
    }

    /// Starts or stops the parsers. Interfaces are then opened again, since frames need another length.
    fn follow_payloads(&mut self) {
        let differs =
            |other: &&mut super::Alternative| other.payloads.are_parsed() == other.application.is_some();
        let Some(other) = self.sources.alternative.as_mut().filter(differs) else { return };
        std::mem::swap(&mut other.application, &mut self.settings.application);
        std::mem::swap(&mut other.snap_length, &mut self.sources.live.ring.snap_length);
        tracing::info!(
            application = self.settings.application.is_some(),
            "a group of the policy has changed a setting"
        );
        self.open.keys().cloned().collect::<Vec<_>>().iter().for_each(|name| self.close(name));
        let settings = self.settings.clone().divided_among(self.workers.len());
        self.workers
            .iter()
            .for_each(|worker| worker.send(WorkerCommand::SetParsers(Box::new(settings.clone()))));
    }

    /// Closes all interfaces. Their addresses stay monitored, since evidence from logs names them.
    fn pause(&mut self) {
        let names: Vec<_> = self.open.keys().cloned().collect();
        if names.is_empty() {
            return;
        }
        tracing::warn!("an owner has paused the capture");
        names.iter().for_each(|name| self.close(name));
        self.workers.iter().for_each(|worker| worker.send(WorkerCommand::Interrupt));
        self.metrics.watched.set(0);
        self.metrics.ring_bytes.set(0);
        self.watched.send_modify(|watched| watched.interfaces.clear());
    }

    fn wait(&mut self) {
        let has_to_retry = !self.awaited.is_empty() || !self.unopenable.is_empty();
        let every = if has_to_retry || self.links.is_none() { RETRY_EVERY } else { CHECK_EVERY };
        let mut waiting = vec![PollFd::from_borrowed_fd(self.wake.as_fd(), PollFlags::IN)];
        if let Some(links) = &self.links {
            waiting.push(PollFd::from_borrowed_fd(links.as_fd(), PollFlags::IN));
        }
        let _ = poll(&mut waiting, Timespec::try_from(every).ok().as_ref());
        let Some(links) = &self.links else { return };
        if links.drain() {
            // Wait for the rest of the burst, but not until changes end. Only `wake` ends this early.
            let until = Instant::now() + BURST_DELAY;
            let mut waiting = [PollFd::from_borrowed_fd(self.wake.as_fd(), PollFlags::IN)];
            let left = until.saturating_duration_since(Instant::now());
            let _ = poll(&mut waiting, Timespec::try_from(left).ok().as_ref());
            links.drain();
        }
    }

    /// Handles the reports of the workers, closes the sources they gave up, and enlarges rings.
    fn handle_reports(&mut self) {
        while let Ok(report) = self.reports.try_recv() {
            self.handle_report(report);
        }
        close_all(std::mem::take(&mut self.retired_sources));
        self.enlarge_rings();
    }

    fn handle_report(&mut self, report: WorkerReport) {
        match report {
            WorkerReport::Gone { id, error } => self.handle_gone_interface(id, &error),
            WorkerReport::RingNearlyFull(id) => {
                self.overloaded.insert(id);
            }
            WorkerReport::SourceRetired(source) => self.retired_sources.push(*source),
            WorkerReport::Baselines { file, encoded } => file.store(&encoded),
        }
    }

    fn handle_gone_interface(&mut self, id: u32, error: &LiveError) {
        let found = self.open.iter().find(|(_, open)| open.id == id);
        let Some(name) = found.map(|(name, _)| name.clone()) else { return };
        if self.is_named(&name) {
            tracing::warn!(%error, "capture interrupted; opening the interface again");
            self.awaited.insert(name.clone());
        } else {
            tracing::debug!(%error, "an interface disappeared");
        }
        self.close(&name);
    }

    /// Sends the addresses of the coordinators to the workers, if they changed.
    fn update_coordinators(&mut self) {
        if !self.sources.coordinators.has_changed().unwrap_or(false) {
            return;
        }
        self.coordinators = self.sources.coordinators.borrow_and_update().as_slice().into();
        for worker in &self.workers {
            worker.send(WorkerCommand::ExcludeCoordinators(self.coordinators.clone()));
        }
    }

    /// Sends the exposed Services to the workers and the witness, if they changed.
    fn update_exposed(&mut self) {
        if !self.sources.exposed.has_changed().unwrap_or(false) {
            return;
        }
        let services = self.sources.exposed.borrow_and_update().clone();
        self.workers.iter().for_each(|worker| worker.send(WorkerCommand::SetExposed(services.clone())));
        if let Some(witness) = &self.settings.witness {
            witness.set_exposed(services);
        }
    }

    /// Sends the monitored addresses to the workers and the uplink, if they changed.
    fn publish_monitored_addresses(&mut self, present: &[NetworkInterface]) {
        let Self { selection, open, monitored: tracker, .. } = self;
        let is_kept = |name: &str| selection.names().any(|named| named == name);
        let captured: MonitoredAddresses = tracker.update(present, |name| open.contains_key(name), is_kept);
        let mut monitored = captured.clone();
        let logged = self.sources.logged_networks.iter();
        monitored.networks.extend(logged.filter(|network| !captured.networks.contains(network)));
        let interfaces: Vec<_> = self.open.keys().cloned().collect();
        let mut for_workers = None;
        self.watched.send_if_modified(|watched| {
            let changed = watched.monitored != monitored || watched.interfaces != interfaces;
            if watched.monitored != monitored {
                for_workers = Some(captured);
            }
            *watched = WatchedInterfaces { interfaces, monitored };
            changed
        });
        if let Some(monitored) = for_workers {
            self.workers
                .iter()
                .for_each(|worker| worker.send(WorkerCommand::SetMonitored(monitored.clone())));
        }
    }

    fn is_named(&self, name: &str) -> bool {
        self.selection.names().any(|named| named == name)
    }
}
