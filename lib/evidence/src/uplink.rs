//! The task that sends evidence to a coordinator and follows its instructions.

mod batches;
#[cfg(test)]
mod tests;

use crate::{
    DecoyLink, SensorLink, UplinkMetrics,
    clock::now,
    content::{ContentLink, ContentOutbox},
    logs::LogOutbox,
    outbox::Outbox,
    spans,
    summaries::SummaryOutbox,
    totals::Totals,
    update::{UplinkUpdate, WatchedInterfaces},
};
use anyhow::Context as _;
use netguard_client::{backoff::Backoff, endpoints::Endpoints, identity::Identity};
use netguard_core::{honeytoken::Honeytokens, net::Prefix};
use netguard_daemon::{drain::Drain, metrics::DropCounters, ticks::Ticks};
use netguard_proto::{
    SLOW_INTERVAL,
    convert::{LogReport, address_bytes},
    ingest::{Of, SensorMessage, SensorServiceClient},
    v1::{Credit, EvidenceTotals, SensorHello, SensorInstruction, sensor_instruction},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
    time::Duration,
};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// Most messages between the uplink and the gRPC stream: enough to keep the connection busy, and few enough to
/// notice at once if it stalls.
const MAX_OUTGOING: usize = 16;
/// Interval at which the networks of the interfaces are compared with those in the last hello.
const CHECK_EVERY: Duration = Duration::from_secs(10);
/// Interval at which flow summaries and changed totals are sent, except in a large fleet.
const SUMMARIES_EVERY: Duration = Duration::from_secs(10);
/// After a connection of at least this duration, the next attempt starts without a delay.
const STABLE_AFTER: Duration = Duration::from_secs(30);

/// Most other hosts that a program can report. The ledger accepts the same number for one sensor. Evidence about
/// further hosts would count as an error.
pub const MAX_LOG_HOSTS: usize = 256;

/// Whether an address is valid only on its host or link. Every host has such addresses.
fn is_host_or_link_local(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.is_loopback() || address.is_link_local(),
        IpAddr::V6(address) => address.is_loopback() || address.is_unicast_link_local(),
    }
}

/// The task that sends evidence to the coordinators.
#[derive(Debug)]
pub(crate) struct Uplink {
    endpoints: Endpoints,
    /// The coordinator of the last stream. All others are tried before it.
    last_coordinator: Option<String>,
    identity: watch::Receiver<Arc<Identity>>,
    watched: watch::Receiver<WatchedInterfaces>,
    /// The networks in the last hello.
    networks: Vec<Prefix>,
    /// The addresses in the last hello.
    addresses: Vec<IpAddr>,
    /// Other hosts whose logs the program receives, and how many of them the last hello contained.
    log_hosts: (BTreeSet<IpAddr>, usize),
    pub(crate) outbox: Outbox,
    reported_conditions: Vec<String>,
    losses_reported_at: tokio::time::Instant,
    /// The current conditions of each thread.
    conditions: BTreeMap<usize, Vec<&'static str>>,
    flows: SummaryOutbox,
    content: Option<ContentOutbox>,
    logs: Option<LogOutbox>,
    honeytokens: Option<watch::Sender<Arc<Honeytokens>>>,
    decoy: Option<DecoyLink>,
    has_decoy_report: bool,
    sensor: Option<SensorLink>,
    /// Whether the coordinator of this stream reads samples and packets.
    reads_samples: bool,
    dropped: DropCounters,
    metrics: UplinkMetrics,
    pub(crate) connected: watch::Sender<bool>,
    /// Whether a coordinator sent an instruction that this version does not know.
    is_outdated: bool,
}

impl Uplink {
    pub(crate) fn new(
        endpoints: Endpoints,
        identity: watch::Receiver<Arc<Identity>>,
        watched: watch::Receiver<WatchedInterfaces>,
        retained: usize,
        dropped: DropCounters,
        metrics: UplinkMetrics,
    ) -> Self {
        Self {
            endpoints,
            last_coordinator: None,
            identity,
            networks: Vec::new(),
            addresses: Vec::new(),
            log_hosts: (BTreeSet::new(), 0),
            watched,
            outbox: Outbox::new(retained, Totals::new(metrics.clone(), dropped.clone())),
            reported_conditions: Vec::new(),
            losses_reported_at: tokio::time::Instant::now(),
            conditions: BTreeMap::new(),
            flows: SummaryOutbox::default(),
            content: None,
            logs: None,
            honeytokens: None,
            decoy: None,
            has_decoy_report: false,
            sensor: None,
            reads_samples: false,
            dropped,
            metrics,
            connected: watch::Sender::new(false),
            is_outdated: false,
        }
    }

    pub(crate) fn with_content(self, content: Option<ContentLink>) -> Self {
        Self { content: content.map(ContentOutbox::new), ..self }
    }

    pub(crate) fn with_sensor(self, sensor: Option<SensorLink>) -> Self {
        Self { sensor, ..self }
    }

    pub(crate) fn with_logs(self, logs: Option<watch::Receiver<LogReport>>) -> Self {
        Self { logs: logs.map(LogOutbox::new), ..self }
    }

    pub(crate) fn with_honeytokens(self, honeytokens: Option<watch::Sender<Arc<Honeytokens>>>) -> Self {
        Self { honeytokens, ..self }
    }

    pub(crate) fn with_decoy(self, decoy: Option<DecoyLink>) -> Self {
        Self { decoy, ..self }
    }

    /// Runs until the drain begins. Accepts updates even while no coordinator can be reached.
    pub(crate) async fn run(mut self, mut updates: mpsc::Receiver<UplinkUpdate>, drain: Drain) {
        let mut backoff = Backoff::new();
        while !drain.is_draining() {
            let (began, serial) = (tokio::time::Instant::now(), self.identity.borrow().serial.clone());
            tokio::select! {
                () = drain.started() => break,
                ended = self.session(&mut updates) => match ended {
                    Ok(()) => self.last_coordinator = None,
                    Err(error) => tracing::warn!(error = format!("{error:#}"), "cannot send evidence to a coordinator; trying again"),
                },
            }
            self.outbox.disconnect();
            self.metrics.connected.set(0);
            self.connected.send_replace(false);
            // A renewal is no failure, however short the lifetime of certificates is.
            if began.elapsed() > STABLE_AFTER || self.identity.borrow().serial != serial {
                backoff.reset();
            }
            let pause = tokio::time::sleep(backoff.next_delay());
            self.outbox.expire(now());
            tokio::select! {
                () = self.accept_during(pause, &mut updates) => {}
                () = drain.started() => {}
            }
        }
        while let Ok(update) = updates.try_recv() {
            self.enqueue(update);
        }
        self.outbox.close().await;
    }

    /// Accepts and spools updates until `work` is done.
    async fn accept_during<T>(
        &mut self,
        work: impl Future<Output = T>,
        updates: &mut mpsc::Receiver<UplinkUpdate>,
    ) -> T {
        tokio::pin!(work);
        loop {
            tokio::select! {
                biased;
                done = &mut work => return done,
                () = self.outbox.run_spool() => {}
                Some(update) = updates.recv() => self.enqueue(update),
            }
        }
    }

    /// Runs one connection, from the hello to its end. Returns `Ok` if a new connection is needed for a renewed
    /// identity or for changed networks.
    async fn session(&mut self, updates: &mut mpsc::Receiver<UplinkUpdate>) -> anyhow::Result<()> {
        let identity = self.identity.borrow_and_update().clone();
        let (endpoints, last) = (self.endpoints.clone(), self.last_coordinator.take());
        let connecting = endpoints.connect_avoiding(&identity, last.as_deref());
        let (address, channel) = self.accept_during(Box::pin(connecting), updates).await?;
        self.last_coordinator = Some(address.clone());
        let (outgoing, stream) = mpsc::channel(MAX_OUTGOING);
        self.refresh_networks();
        let hello = SensorMessage { of: Some(Of::Hello(self.hello(&identity))) };
        outgoing.send(hello).await.context("the stream ended before it began")?;
        let mut client = SensorServiceClient::new(channel)
            .max_decoding_message_size(netguard_proto::MAX_MESSAGE_BYTES)
            .max_encoding_message_size(netguard_proto::MAX_MESSAGE_BYTES);
        let response = self
            .accept_during(Box::pin(client.stream_evidence(ReceiverStream::new(stream))), updates)
            .await
            .with_context(|| format!("{address} refused the stream of evidence"))?;
        let mut instructions = response.into_inner();
        tracing::info!(coordinator = %address, epoch = self.outbox.epoch, "connected");
        self.metrics.connected.set(1);
        self.connected.send_replace(true);
        self.outbox.connect();
        // Flow summaries are sent only after the coordinator has reported how much it accepts.
        self.flows.budget = None;
        self.reads_samples = false;
        // Reports on content are sent only after the first instruction about it.
        if let Some(content) = &mut self.content {
            content.pause();
        }
        if let Some(logs) = &mut self.logs {
            logs.repeat();
        }
        self.exchange_messages(&outgoing, &mut instructions, updates)
            .await
            .with_context(|| format!("coordinator {address}"))
    }

    async fn exchange_messages(
        &mut self,
        outgoing: &mpsc::Sender<SensorMessage>,
        instructions: &mut Streaming<SensorInstruction>,
        updates: &mut mpsc::Receiver<UplinkUpdate>,
    ) -> anyhow::Result<()> {
        let mut checks = Ticks::every(CHECK_EVERY);
        let (mut reported_totals, mut has_totals) = (EvidenceTotals::default(), false);
        let mut summaries = Ticks::every(SUMMARIES_EVERY);
        let mut are_flows_due = false;
        loop {
            // Evidence about a host that was in no hello would count as invalid.
            if self.log_hosts.0.len() > self.log_hosts.1 {
                return Ok(());
            }
            let gathers_until = self.outbox.gathers_until();
            // Repeated batches let updates pass.
            let may_send = self.outbox.may_send() && (self.outbox.has_unsent() || updates.is_empty());
            tokio::select! {
                biased;
                Ok(()) = self.identity.changed() => return Ok(()),
                // The coordinator refuses evidence about networks that were not in the hello, so a new connection
                // with a new hello is needed.
                () = checks.tick() => if self.refresh_networks() {
                    tracing::info!("the networks of the interfaces changed; connecting again to report them");
                    return Ok(());
                } else {
                    self.outbox.expire(now());
                    self.report_changes();
                },
                () = summaries.tick() => {
                    if self.outbox.is_among_many_hosts() {
                        summaries.reset_after(SLOW_INTERVAL);
                    }
                    has_totals = reported_totals != self.outbox.totals.sums;
                    are_flows_due = true;
                }
                instruction = instructions.message() => match instruction? {
                    None => anyhow::bail!("it ended the stream"),
                    Some(instruction) => self.handle_instruction(instruction),
                },
                // Totals leave in one write with the evidence that is being gathered.
                permit = outgoing.reserve(), if has_totals && gathers_until.is_none() => {
                    (reported_totals, has_totals) = (self.outbox.totals.sums.clone(), false);
                    let of = Some(Of::Totals(reported_totals.clone()));
                    permit.context("the stream ended")?.send(SensorMessage { of });
                },
                () = self.outbox.run_spool() => self.report_changes(),
                permit = outgoing.reserve(), if may_send && gathers_until.is_none() => {
                    let permit = permit.context("the stream ended")?;
                    if let Some(batch) = self.next_batch() {
                        permit.send(batch);
                    }
                },
                Some(update) = updates.recv() => self.enqueue(update),
                Some(()) = async {
                    tokio::time::sleep_until(gathers_until?).await;
                    Some(())
                } => {}
                () = ContentOutbox::changed(&mut self.content) => {}
                permit = outgoing.reserve(), if self.has_content_report() => {
                    let permit = permit.context("the stream ended")?;
                    let report = self.content.as_mut().map(ContentOutbox::take_report);
                    permit.send(SensorMessage { of: report.map(Of::Content) });
                },
                () = LogOutbox::changed(&mut self.logs) => {}
                permit = outgoing.reserve(), if self.logs.as_ref().is_some_and(LogOutbox::has_report) => {
                    let permit = permit.context("the stream ended")?;
                    let report = self.logs.as_mut().map(LogOutbox::take_report);
                    permit.send(SensorMessage { of: report.map(Of::Logs) });
                },
                () = DecoyLink::changed(&mut self.decoy) => self.has_decoy_report = true,
                permit = outgoing.reserve(), if self.has_decoy_report => {
                    let permit = permit.context("the stream ended")?;
                    self.has_decoy_report = false;
                    let report = self.decoy.as_mut().map(|decoy| decoy.report.borrow_and_update().clone());
                    permit.send(SensorMessage { of: report.map(Of::Decoy) });
                },
                // Flow summaries are sent only if no evidence waits and the stream has capacity.
                permit = outgoing.reserve(), if are_flows_due && !self.outbox.has_unsent() => {
                    are_flows_due = false;
                    if let Some(window) = self.flows.take(std::time::Instant::now()) {
                        self.metrics.flow_windows.inc();
                        permit.context("the stream ended")?.send(SensorMessage { of: Some(Of::Flows(window)) });
                    }
                },
                () = SensorLink::forward(&mut self.sensor, outgoing), if self.reads_samples => {}
            }
        }
    }

    fn has_content_report(&self) -> bool {
        self.content.as_ref().is_some_and(ContentOutbox::has_report)
    }

    /// Reads the current networks and addresses of the interfaces. Returns whether they changed.
    fn refresh_networks(&mut self) -> bool {
        let watched = self.watched.borrow();
        let addresses: Vec<IpAddr> = watched
            .monitored
            .addresses
            .iter()
            .copied()
            .filter(|address| !is_host_or_link_local(*address))
            .collect();
        let changed = !watched.monitored.networks.is_empty()
            && (watched.monitored.networks != self.networks || addresses != self.addresses);
        if changed {
            self.networks.clone_from(&watched.monitored.networks);
            self.addresses = addresses;
        }
        changed
    }

    fn acknowledge(&mut self, credit: &Credit) {
        self.outbox.acknowledge(credit);
        self.metrics.acknowledged.set(i64::try_from(self.outbox.retained.acknowledged).unwrap_or(i64::MAX));
    }

    fn handle_instruction(&mut self, instruction: SensorInstruction) {
        self.endpoints.known().remember(&instruction.coordinators);
        match instruction.of {
            Some(sensor_instruction::Of::Credit(credit)) => self.acknowledge(&credit),
            Some(sensor_instruction::Of::FlowBudget(budget)) => {
                self.flows.budget = Some(budget.bytes_per_second);
            }
            Some(sensor_instruction::Of::Decided(sequence)) => {
                if let Some(batch) = self.outbox.retained.mark_decided(sequence) {
                    spans::export(&self.identity.borrow().spiffe.id, &batch);
                }
            }
            Some(sensor_instruction::Of::Content(wanted)) => match &mut self.content {
                Some(content) => {
                    if let Err(error) = content.receive(wanted) {
                        self.dropped.count("uplink", "invalid_instruction");
                        tracing::warn!(%error, "ignored an invalid instruction about content");
                    }
                }
                None => self.dropped.count("uplink", "unknown_instruction"),
            },
            Some(sensor_instruction::Of::Honeytokens(digests)) => {
                match (&self.honeytokens, digests.try_into()) {
                    (Some(in_force), Ok(honeytokens)) => drop(in_force.send_replace(Arc::new(honeytokens))),
                    _ => self.dropped.count("uplink", "invalid_instruction"),
                }
            }
            Some(sensor_instruction::Of::Decoy(instruction)) => match &self.decoy {
                Some(decoy) => {
                    decoy.instruction.send_replace(Some(instruction));
                    self.has_decoy_report = true;
                }
                None => self.dropped.count("uplink", "unknown_instruction"),
            },
            Some(sensor_instruction::Of::Learning(instruction)) => {
                if let Some(sensor) = &self.sensor {
                    sensor.learning.send_replace(instruction);
                    self.reads_samples = true;
                }
            }
            Some(sensor_instruction::Of::Standing(instruction)) => {
                if let Some(sensor) = &self.sensor {
                    sensor.standing.send_replace(instruction);
                }
            }
            Some(sensor_instruction::Of::Settings(settings)) => {
                if let Some(sensor) = &self.sensor {
                    sensor.settings.send_replace(settings);
                }
            }
            Some(sensor_instruction::Of::IsNode(is_node)) => {
                if let Some(sensor) = &self.sensor {
                    sensor.is_node.send_replace(is_node);
                }
            }
            Some(sensor_instruction::Of::Services(services)) => match (&self.sensor, services.try_into()) {
                (Some(sensor), Ok(services)) => drop(sensor.services.send_replace(services)),
                _ => self.dropped.count("uplink", "invalid_instruction"),
            },
            Some(sensor_instruction::Of::PausedFor(micros)) => {
                if let Some(sensor) = &self.sensor {
                    sensor.pause_for(micros);
                }
            }
            Some(sensor_instruction::Of::Packets(request)) => {
                if self.sensor.as_ref().is_none_or(|sensor| sensor.packet_requests.try_send(request).is_err())
                {
                    self.dropped.count("uplink", "packet_requests_full");
                }
            }
            // Only a newer version knows this instruction.
            None => {
                self.dropped.count("uplink", "unknown_instruction");
                self.is_outdated = true;
            }
        }
    }

    fn hello(&mut self, identity: &Identity) -> SensorHello {
        self.log_hosts.1 = self.log_hosts.0.len();
        self.reported_conditions = self.active_conditions();
        let services = self.sensor.as_ref().map(|it| it.services.borrow().clone()).unwrap_or_default();
        SensorHello {
            sensor_id: identity.spiffe.id.clone(),
            epoch: self.outbox.epoch,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            networks: self.networks.iter().copied().map(Into::into).collect(),
            interfaces: self.watched.borrow().interfaces.clone(),
            conditions: self.reported_conditions.clone(),
            addresses: self.addresses.iter().map(|address| address_bytes(*address)).collect(),
            reads_content: true,
            reads_honeytokens: true,
            settled: Some(self.outbox.retained.acknowledged),
            reads_models: true,
            reads_standing: true,
            reads_services: self.sensor.is_some(),
            service_addresses: services.addresses().map(address_bytes).collect(),
            log_hosts: self.log_hosts.0.iter().map(|address| address_bytes(*address)).collect(),
        }
    }
}
