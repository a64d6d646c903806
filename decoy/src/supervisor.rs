//! The trusted half of a decoy: one loop that owns the listeners and the sessions.

mod child;
mod held_ports;
pub(crate) mod host;
mod listeners;
mod outbox;
pub(crate) mod records;
mod session;
mod sessions;
pub(crate) mod setup;
mod sources;
#[cfg(test)]
mod tests;
mod touch;
mod transcript;

use crate::{
    channel::{Knowledge, Order, Report},
    config::{Decoys, Listener},
    secret::Secret,
    worker,
};
use anyhow::{Context as _, anyhow};
use child::Child;
use held_ports::HeldPorts;
use listeners::{Bound, Listeners};
use netguard_daemon::{drain::Drain, ownership::create_private_dir};
use netguard_imitation::{Protocol, Servers};
use netguard_persona::{Model, Persona};
use netguard_proto::{convert, v1};
use sessions::{INTERVAL, Sessions};
use setup::{Setup, problem};
use std::{thread, time::Duration};
use tokio::{
    runtime::Builder,
    sync::{mpsc, oneshot, watch},
    time::{Instant, MissedTickBehavior, interval},
};

/// Most connections, and most reports of up to 1 MiB, that wait for the loop. More wait in the kernel.
const MAX_WAITING: usize = 16;
/// A worker that ends twice within this time is a problem, until one has run for as long.
const STABLE_AFTER: Duration = Duration::from_secs(30);

/// The models of each training, with their figures.
pub(crate) type Models = mpsc::Receiver<(Model, v1::DecoyModel)>;

/// Opens the listeners and returns those that are open. The supervisor gets a thread of its own, so that neither a flood nor a
/// slow disk delays the other roles of a single host.
///
/// Errors: the data directory or the secret in it cannot be used.
pub(crate) fn start(setup: Setup, models: Models, drain: &Drain) -> anyhow::Result<Vec<Listener>> {
    create_private_dir(&setup.directory)
        .with_context(|| format!("cannot create {}", setup.directory.display()))?;
    let secret = Secret::open(&setup.directory)?;
    let persona = secret.persona(setup.decoys.host_name.clone());
    setup.report.send_modify(|report| persona.host_name().clone_into(&mut report.persona));
    let certificate = usable_certificate(&setup.decoys, &persona);
    let mut held = HeldPorts::read(&setup.directory);
    let bind = |listener: &Listener| -> Bound {
        let socket = match &certificate {
            Err(error) if listener.protocol == Protocol::Https => Err(anyhow!("{error:#}")),
            _ => held.bind(listener),
        };
        if let Err(error) = &socket {
            tracing::warn!(%listener, why = format!("{error:#}"), "this listener of the decoy is off");
        }
        let address = socket.as_ref().ok().and_then(|socket| socket.local_addr().ok());
        (Listener { address: address.unwrap_or(listener.address), ..*listener }, socket)
    };
    let bound: Vec<Bound> = setup.decoys.listen.iter().map(bind).collect();
    held.save();
    let open = bound.iter().filter(|(_, socket)| socket.is_ok()).map(|(listener, _)| *listener).collect();
    let start = Order::Start { persona, certificate: certificate.unwrap_or_default() };
    let (runtime, stop) = (Builder::new_current_thread().enable_all().build()?, drain.clone());
    let (running, ended) = oneshot::channel::<()>();
    thread::Builder::new().name("decoy".to_owned()).spawn(move || {
        runtime.block_on(Supervisor::run(setup, secret, bound, start, models, stop));
        drop((runtime, running));
    })?;
    drain.spawn(ended);
    Ok(open)
}

/// Returns the configured certificate, if a worker can start with it.
pub(crate) fn usable_certificate(
    decoys: &Decoys,
    persona: &Persona,
) -> anyhow::Result<Option<(String, String)>> {
    let checked = decoys.read_certificate().and_then(|certificate| match certificate {
        Some(_) => Servers::new(persona, certificate.clone()).map(|_| certificate),
        None => Ok(None),
    });
    checked.context("check `decoys.tls`")
}

struct Supervisor {
    setup: Setup,
    listeners: Listeners,
    sessions: Sessions,
    knowledge: watch::Sender<Knowledge>,
    /// The next report to the cluster.
    report: v1::DecoyReport,
    worker_ended_at: Option<Instant>,
}

impl Supervisor {
    async fn run(
        setup: Setup,
        secret: Secret,
        bound: Vec<Bound>,
        start: Order,
        mut models: Models,
        drain: Drain,
    ) {
        let ((accepting, mut accepted), (reporting, mut reports)) =
            (mpsc::channel(MAX_WAITING), mpsc::channel(MAX_WAITING));
        let (handing_over, handovers) = mpsc::channel(host::reserve_sessions());
        let (mut instruction, mut honeytokens) =
            (setup.instruction.subscribe(), setup.honeytokens.subscribe());
        instruction.mark_changed();
        honeytokens.mark_changed();
        let report = setup.report.borrow().clone();
        let mut supervisor = Self {
            listeners: Listeners::new(bound, setup.decoys.spare_ports.clone(), accepting),
            sessions: Sessions::new(&setup, secret, handing_over),
            knowledge: watch::Sender::default(),
            report,
            worker_ended_at: None,
            setup,
        };
        let child = Child {
            command: || worker::command("worker"),
            start,
            knowledge: supervisor.knowledge.subscribe(),
            handovers,
        };
        tokio::spawn(child.keep_running(reporting));
        let (mut intervals, mut ticks) = (interval(INTERVAL), 0);
        intervals.set_missed_tick_behavior(MissedTickBehavior::Delay);
        supervisor.tick(ticks).await;
        loop {
            tokio::select! {
                () = drain.started() => break,
                Some(report) = reports.recv() => supervisor.take_report(report),
                Some(connection) = accepted.recv() => {
                    let protocol = [("protocol", connection.listener.protocol.name())];
                    supervisor.setup.metrics.connections.get_or_create(&protocol).inc();
                    supervisor.listeners.count_contact(connection.listener);
                    supervisor.sessions.accept(connection);
                }
                Ok(()) = instruction.changed() => supervisor.follow_instruction().await,
                Ok(()) = honeytokens.changed() => {
                    let known = honeytokens.borrow_and_update().clone();
                    supervisor.knowledge.send_modify(|knowledge| knowledge.honeytokens.clone_from(&known));
                    supervisor.sessions.honeytokens = known;
                }
                Some((model, figures)) = models.recv() => {
                    supervisor.knowledge.send_modify(|knowledge| knowledge.model = model);
                    supervisor.report.model = Some(figures);
                }
                _ = intervals.tick() => {
                    ticks += 1;
                    supervisor.tick(ticks).await;
                }
            }
        }
        supervisor.sessions.close_all();
        supervisor.sessions.end_interval();
        supervisor.sessions.sources.save();
    }

    fn take_report(&mut self, report: Report) {
        let is_stable = self.worker_ended_at.is_none_or(|at| at.elapsed() >= STABLE_AFTER);
        match report {
            Report::Observed(connection, observation) => self.sessions.observe(connection, observation),
            Report::Closed(connection) => self.sessions.close(connection),
            Report::Alive if is_stable => self.report.worker_problem.clear(),
            Report::Alive => {}
            Report::Panicked(place) => {
                if self.setup.metrics.dropped.counter("decoy", "session_failed").inc() == 0 {
                    tracing::warn!(
                        place = problem(&place),
                        "a session of the decoy failed; further ones are only counted"
                    );
                }
            }
            Report::Ended(why) => {
                if self.report.worker_problem.is_empty() {
                    tracing::warn!(why = problem(&why), "the decoy's worker has ended; starting another");
                }
                if !is_stable {
                    self.report.worker_problem = problem(&format!(
                        "the decoy's worker keeps ending ({why}): check the free memory, and `run --test`"
                    ));
                }
                self.worker_ended_at = Some(Instant::now());
                self.setup.metrics.worker_restarts.inc();
                self.sessions.close_all();
            }
        }
    }

    async fn follow_instruction(&mut self) {
        let Some(fleet) = self.setup.instruction.borrow().clone() else { return };
        self.sessions.sources.learn(&fleet);
        let next_decoy = convert::address("next_decoy", &fleet.next_decoy).ok();
        self.knowledge.send_if_modified(|knowledge| {
            std::mem::replace(&mut knowledge.next_decoy, next_decoy) != next_decoy
        });
        for change in self.listeners.adapt(&fleet).await {
            self.sessions.outbox.add_event(v1::AgentEvent { of: Some(v1::agent_event::Of::Port(change)) });
        }
    }

    /// Does what is due each minute, every ten seconds, each second and each interval.
    async fn tick(&mut self, ticks: u64) {
        if ticks.is_multiple_of(600) {
            self.sessions.sources.save();
            self.follow_instruction().await;
        }
        if ticks.is_multiple_of(100) {
            netguard_evidence::follow_wall_clock();
            self.setup.watched.send_replace(host::interfaces());
            self.sessions.sources.gateways = host::gateways();
        }
        if ticks.is_multiple_of(10) {
            self.sessions.end_second();
            self.send_report();
        }
        self.sessions.end_interval();
    }

    fn send_report(&mut self) {
        let report = &mut self.report;
        (report.listeners, report.spare_ports) = (self.listeners.states(), self.listeners.spare_ports());
        report.open_sessions = u32::try_from(self.sessions.len()).unwrap_or(u32::MAX);
        report.unreported_sessions = self.sessions.unreported;
        report.records_problem = problem(&self.sessions.records.problem);
        report.frequent_sources = self.sessions.sources.frequent();
        self.setup.metrics.sessions.set(report.open_sessions.into());
        self.setup.report.send_if_modified(|sent| std::mem::replace(sent, report.clone()) != *report);
    }
}
