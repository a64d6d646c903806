//! The stream of one sensor, from its hello to its end.

mod acknowledgements;
mod batch;
mod deception;
mod hello;
mod instructions;
mod losses;
mod outcomes;
mod window;

use super::{
    clock::Punctuality,
    conditions::ReportedConditions,
    credits::Credits,
    filter::{BatchFilter, ErrorBudget},
    log_changes::LogChanges,
    networks::{AcceptedNetworks, NamedNetworks},
    sequence::BatchSequence,
    throttle::ExcessThrottle,
};
use crate::{
    caller::Caller,
    capture::{CaptureHub, CaptureLink},
    content::{Announcer, ContentHub},
    enforcement::agents::{Agents, Connection},
    events::EventHub,
    evidence::{
        decoys::{DecoyHub, HoneytokenHub},
        flow_summaries::{ByteBudget, FlowSummaries},
        routing::{Ownership, Router},
        standing::StandingHub,
    },
    exposure::Exposure,
    pipeline_metrics::PipelineMetrics,
    samples::Samples,
};
use deception::EventLimits;
use hello::open_session;
use instructions::send;
use losses::UnreportedLosses;
use netguard_cluster::{
    raft::{ClusterView, Consensus},
    wall_clock::now,
};
use netguard_core::{
    event::{AgentConnection, AgentEvent},
    identity::Role,
    rate::TokenBucket,
};
use netguard_kubernetes::ClusterMap;
use netguard_proto::{
    convert::{ContentReport, LogReport, decoy_report, evidence_totals},
    ingest::{Of, SensorMessage},
    v1,
};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};
pub(super) use window::MAX_BYTES;
use window::PendingWindow;

/// What all sessions share.
#[derive(Debug)]
pub(super) struct IngestState {
    pub(super) consensus: Consensus,
    pub(super) cluster: watch::Receiver<ClusterView>,
    pub(super) router: Router,
    pub(super) ownership: Ownership,
    pub(super) agents: Agents,
    pub(super) events: EventHub,
    pub(super) summaries: FlowSummaries,
    pub(super) content: ContentHub,
    pub(super) decoys: Arc<DecoyHub>,
    pub(super) honeytokens: Arc<HoneytokenHub>,
    pub(super) standing: Arc<StandingHub>,
    pub(super) capture: Arc<CaptureHub>,
    pub(super) samples: Samples,
    pub(super) exposure: watch::Receiver<Arc<Exposure>>,
    pub(super) cluster_map: watch::Receiver<ClusterMap>,
    /// The bytes that decoys may still add to the history, if that is on a disk.
    pub(super) history_share: Option<Mutex<TokenBucket>>,
    pub(super) networks: AcceptedNetworks,
    pub(super) metrics: PipelineMetrics,
    pub(super) credits: Credits,
    pub(super) throttle: ExcessThrottle,
    pub(super) stop: CancellationToken,
}

impl IngestState {
    /// Returns the number of sensors and decoys that are connected here.
    pub(super) fn sensors(&self) -> usize {
        usize::try_from(self.metrics.sensors_connected.get() + self.metrics.decoys_connected.get())
            .unwrap_or(0)
    }
}

/// How often the accepted networks are read again. An admin's decision takes effect after at most this time.
const NETWORKS_REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// The items are boxed, since a channel allocates 32 of them at once.
pub(super) type Outbound = mpsc::Sender<Box<Result<v1::SensorInstruction, Status>>>;

/// A stream after its hello.
struct SensorSession {
    shared: Arc<IngestState>,
    connection: Arc<Connection>,
    role: Role,
    sensor: Arc<str>,
    address: String,
    epoch: u64,
    filter: BatchFilter,
    punctuality: Punctuality,
    named: NamedNetworks,
    /// When the accepted networks were last read.
    networks_refreshed: Instant,
    sequence: BatchSequence,
    error_budget: ErrorBudget,
    window: PendingWindow,
    losses: UnreportedLosses,
    conditions: ReportedConditions,
    allowance: ByteBudget,
    log_changes: LogChanges,
    event_limits: EventLimits,
    capture: Option<Arc<CaptureLink>>,
    content: Option<Announcer>,
    outcomes: outcomes::Outcomes,
    /// When a record could last not be read.
    invalid_at: Option<netguard_core::time::Timestamp>,
}

/// Serves a sensor's stream until either side ends it.
pub(super) async fn serve(
    shared: Arc<IngestState>,
    caller: Caller,
    mut inbound: Streaming<SensorMessage>,
    outbound: Outbound,
) {
    let result = match Box::pin(open_session(shared.clone(), &caller, &mut inbound, outbound.clone())).await {
        Ok((session, instructing)) => {
            let connection = session.connection.clone();
            // A sensor that has ended its half of the stream still gets its acknowledgements.
            let result = tokio::select! {
                result = wait_for_end(&shared, &connection, &outbound) => result,
                Err(status) = session.read(&mut inbound, &outbound) => Err(status),
                () = instructing => Ok(()),
            };
            let described = describe_connection(&connection, &caller, String::new());
            shared.events.emit_agent(AgentEvent::Disconnected(described));
            result
        }
        Err(status) => Err(status),
    };
    if let Err(status) = result {
        // If the sensor has gone, the status is not needed.
        let _ = outbound.send(Box::new(Err(status))).await;
    }
}

/// Returns a sensor's connection, for its events.
fn describe_connection(connection: &Connection, caller: &Caller, detail: String) -> AgentConnection {
    AgentConnection {
        role: caller.spiffe.role.name().to_owned(),
        agent: connection.id().to_owned(),
        address: caller.remote.to_string(),
        detail,
    }
}

/// Waits until the stream has to end for a reason other than a message, and returns the status for the sensor.
async fn wait_for_end(
    shared: &IngestState,
    connection: &Connection,
    outbound: &Outbound,
) -> Result<(), Status> {
    tokio::select! {
        () = connection.replaced.cancelled() => Err(Status::aborted("the sensor has opened another stream")),
        () = shared.stop.cancelled() => Err(Status::unavailable("this coordinator is stopping: connect to another one")),
        () = outbound.closed() => Ok(()),
    }
}

impl SensorSession {
    /// Reads the accepted networks again, if they were not read recently.
    fn refresh_networks(&mut self) {
        if self.role == Role::Sensor && self.networks_refreshed.elapsed() >= NETWORKS_REFRESH_INTERVAL {
            self.networks_refreshed = Instant::now();
            self.filter.set_accepted(self.shared.networks.accepted_place(&self.named));
        }
    }

    /// Stores the conditions of the sensor's host, and emits what has changed.
    fn set_conditions(&mut self, conditions: &BTreeSet<String>) {
        let _ = self.connection.replace_conditions(conditions);
        for (name, action) in self.conditions.update(conditions, now()) {
            self.shared.events.emit_condition(Role::Sensor, &self.sensor, &name, action);
        }
    }

    /// Stores the states of the logs on the sensor's host, and emits what has changed.
    fn process_logs(&mut self, report: LogReport) {
        let logs = report.logs.clone();
        let before = self.connection.replace_logs(report);
        for changed in self.log_changes.find(before, logs, now()) {
            self.shared.events.emit_log_source(&self.sensor, changed);
        }
    }

    /// Processes the sensor's messages, and announces content to it.
    async fn read(
        mut self: Box<Self>,
        inbound: &mut Streaming<SensorMessage>,
        outbound: &Outbound,
    ) -> Result<(), Status> {
        loop {
            let message = tokio::select! {
                biased;
                Some(wanted) = async { Some(self.content.as_mut()?.next().await) } => {
                    send(outbound, || v1::sensor_instruction::Of::Content(wanted)).await;
                    continue;
                }
                message = inbound.message() => message,
                Some(()) = self.outcomes.check_due() => {
                    self.end_mended_leak();
                    continue;
                }
            };
            match message {
                Ok(Some(SensorMessage { of: Some(Of::Batch(batch)) })) => {
                    if let Err(status) = Box::pin(self.process_batch(&batch)).await {
                        break Err(status);
                    }
                }
                Ok(Some(SensorMessage { of: Some(Of::Decoy(report)) })) if self.role == Role::Decoy => {
                    match decoy_report(report) {
                        Ok(report) => self.connection.record_decoy(report),
                        // The stream stays open, since the same report would end the next one too.
                        Err(_) => self.shared.metrics.count_dropped("ingest", "report_malformed", 1),
                    }
                }
                Ok(Some(SensorMessage { of: Some(Of::Totals(totals)) })) => {
                    self.connection.record_totals(evidence_totals(totals)?);
                }
                Ok(Some(_)) if self.role == Role::Decoy => {
                    break Err(Status::permission_denied("a decoy sends only batches and its report"));
                }
                Ok(Some(SensorMessage { of: Some(Of::Flows(window)) })) => {
                    self.process_flows(window);
                }
                Ok(Some(SensorMessage { of: Some(Of::Samples(samples)) })) => {
                    self.shared.samples.receive(samples)
                }
                Ok(Some(SensorMessage { of: Some(Of::Packets(chunk)) })) => {
                    if let Some(capture) = &self.capture {
                        capture.receive(chunk);
                    }
                }
                Ok(Some(SensorMessage { of: Some(Of::Content(report)) })) => {
                    match ContentReport::try_from(report) {
                        Ok(report) => {
                            self.content.iter_mut().for_each(|content| content.reported(&report.0));
                            self.connection.record_content(report.0);
                        }
                        Err(error) => break Err(error.into()),
                    }
                }
                Ok(Some(SensorMessage { of: Some(Of::Logs(report)) })) => match LogReport::try_from(report) {
                    Ok(report) => self.process_logs(report),
                    Err(error) => break Err(error.into()),
                },
                Ok(Some(_)) => {
                    break Err(Status::invalid_argument(
                        "only batches, flows, samples, packets and reports on content and logs follow the hello",
                    ));
                }
                Ok(None) => break Ok(()),
                Err(status) => break Err(status),
            }
        }
    }
}
