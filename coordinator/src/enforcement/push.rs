//! `ResponderService`: pushes decisions to every responder, and receives their reports.
//!
//! Invariants: a subscriber gets one snapshot, then every revision without a gap; its revision never decreases,
//! whichever coordinator it uses; a slow subscriber does not delay others and takes limited memory; digests prove that
//! the responder has the same decisions as the ledger.

mod access;
mod callers;
mod deltas;
mod feed;
mod lost_revisions;
mod reasons;
mod screening;
mod snapshot_messages;
mod subscriber;
#[cfg(test)]
mod tests;
mod ticks;
mod turns;

use crate::{
    caller::Caller,
    enforcement::{
        agents::{Agents, ConnectingAgent, MAX_NOT_EFFECTIVE, Report, ReportChanges},
        enforced_events::EnforcedEvents,
        rollouts,
        stopped_events::StoppedEvents,
    },
    events::{EnforcedOn, EnforcedRevisions, EventHub, is_large_fleet},
    exposure::{Exposure, ServiceFeed},
    pipeline_metrics::PipelineMetrics,
};
pub(crate) use access::{applies_to, fleet_addresses, to_json};
use feed::Feed;
use netguard_cluster::raft::Consensus;
use netguard_core::{
    event::{AgentConnection, AgentEvent},
    identity::Role,
    rollout::CanaryReport,
};
use netguard_proto::{
    MAX_EARLIER_STEPS,
    convert::{
        self, Condition, ConvertError, Drift, KnownPeersReport, MAX_CANARY_REPORTS, NotEffective, Probe,
        Stopped,
    },
    v1::{self, responder_service_server::ResponderService},
};
use std::{pin::pin, sync::Arc};
use subscriber::Subscriber;
use ticks::Tick;
use tokio::sync::{mpsc, watch};
use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming, codegen::BoxStream};
use turns::Turns;

/// The most messages between a subscription and the transport. For a slow subscriber, further revisions are read from
/// the ring later.
const MAX_QUEUED_MESSAGES: usize = 8;
/// A responder with an earlier push format would take packed changes for none, and empty its firewall.
const PACKED_FORMAT: u32 = 2;
/// The most changes by other programs accepted in one report. Each is emitted as an event.
const MAX_DRIFT: usize = 32;
/// The most counters of stopped packets accepted in one report.
const MAX_STOPPED: usize = 1_024;
/// The most conditions accepted in one report; there are only a few.
const MAX_CONDITIONS: usize = 16;

/// `ResponderService`, behind the authorisation layer.
#[derive(Debug, Clone)]
pub struct PushService {
    consensus: Consensus,
    agents: Agents,
    events: EventHub,
    stopped: StoppedEvents,
    enforced: EnforcedEvents,
    ticks: watch::Receiver<Arc<Tick>>,
    turns: Arc<Turns>,
    lost: lost_revisions::LostRevisions,
    access: Arc<access::Publisher>,
    watches: Arc<callers::WatchChanges>,
    exposure: watch::Receiver<Arc<Exposure>>,
    metrics: PipelineMetrics,
    stop: CancellationToken,
}

impl PushService {
    pub(crate) fn new(
        consensus: Consensus,
        agents: Agents,
        events: EventHub,
        exposure: watch::Receiver<Arc<Exposure>>,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> Self {
        let stopped = StoppedEvents::start(events.clone(), stop.clone());
        let enforced =
            EnforcedEvents::start(consensus.clone(), events.clone(), metrics.clone(), stop.clone());
        let ticks = Tick::start(consensus.clone(), metrics.clone(), stop.clone());
        let access = access::Publisher::start(consensus.clone(), stop.clone());
        Self {
            lost: lost_revisions::LostRevisions::new(agents.components().clone()),
            watches: callers::WatchChanges::start(consensus.clone(), stop.clone()),
            consensus,
            agents,
            events,
            stopped,
            access,
            exposure,
            enforced,
            ticks,
            turns: Arc::default(),
            metrics,
            stop,
        }
    }

    /// Returns a responder's connection, for its events.
    fn connection(caller: &Caller, detail: String) -> AgentConnection {
        AgentConnection {
            role: Role::Responder.name().to_owned(),
            agent: caller.spiffe.id.clone(),
            address: caller.remote.to_string(),
            detail,
        }
    }

    fn process_report(&self, id: &str, wire: v1::EnforcementReport) {
        let (ledger, reported) = (&self.consensus.ledger(), wire.reported_revision);
        let is_large = is_large_fleet(&self.consensus, &self.metrics);
        let report = match convert_report(wire, ledger.revision(), is_large) {
            Ok(report) => report,
            Err(error) => {
                self.metrics.count_dropped("push", "report_malformed", 1);
                tracing::warn!(responder = id, %error, "cannot parse a responder's report");
                return;
            }
        };
        let is_canary = !report.canary_reports.is_empty();
        let mut failed = report.unsupported_decisions.clone();
        failed.extend(report.not_effective.iter().filter_map(|not| not.decision));
        let changes = self.agents.report(id, report);
        rollouts::act_on_report(&self.consensus, id, &changes);
        self.stopped.add(id, is_large, &changes.stopped, ledger);
        for &(after, revision, at) in changes.earlier.iter().chain(&changes.effective) {
            // Each revision counts at one coordinator, also if the responder has come from another.
            let after = if is_large { after.max(reported) } else { after };
            let on = if is_large { EnforcedOn::Canary } else { EnforcedOn::One };
            let enforced = EnforcedRevisions { responder: id, on, after, revision, at, changes: &[], ledger };
            if after == 0 {
                // A responder that has just connected has a snapshot. Its decisions had their events when they were made.
                self.events.emit_enforced(&enforced);
            } else if after < revision {
                if is_large {
                    self.enforced.add(&enforced, &failed);
                }
                if !is_large || is_canary {
                    let changes = &self.consensus.changes_after(after).unwrap_or_default();
                    self.events.emit_enforced(&EnforcedRevisions { changes, ..enforced });
                }
            }
        }
        self.emit_problems(id, &changes);
    }

    fn emit_problems(&self, id: &str, changes: &ReportChanges) {
        for not in &changes.not_effective {
            self.events.emit_not_effective(id, not);
        }
        for (condition, action) in &changes.conditions {
            self.events.emit_condition(Role::Responder, id, condition, *action);
        }
        for drift in &changes.drift {
            self.events.emit_drift(id, drift);
        }
        if let Some(why) = &changes.rules_bypassed {
            self.events.emit_rules_bypassed(id, why);
        }
        if let Some(probe) = &changes.probe_change {
            self.events.emit_probe(id, probe);
        }
        if let Some(revision) = changes.digest_differs {
            self.metrics.count_dropped("push", "digest_differs", 1);
            tracing::warn!(
                responder = id,
                revision,
                "a responder's decisions differ from the ledger's; sending a snapshot"
            );
            self.events.emit_digest_differs(id, revision);
        }
    }
}

/// Converts a report. A responder cannot have enforced future revisions, so a higher number counts as the current one.
fn convert_report(
    wire: v1::EnforcementReport,
    current: u64,
    is_of_large_fleet: bool,
) -> Result<Report, ConvertError> {
    let ineffective = wire.not_effective.into_iter().take(MAX_NOT_EFFECTIVE);
    let step =
        |step: &v1::EffectiveStep| Ok((step.revision, convert::known_time("report.earlier", step.at)?));
    Ok(Report {
        earlier: wire
            .earlier
            .iter()
            .take(MAX_EARLIER_STEPS)
            .map(step)
            .collect::<Result<_, ConvertError>>()?,
        is_of_large_fleet,
        effective_revision: wire.effective_revision.min(current),
        effective_at: convert::optional_time("report.effective_at", wire.effective_at)?,
        not_effective: ineffective.map(NotEffective::try_from).collect::<Result<_, _>>()?,
        digest: (wire.digest_revision > 0).then_some((wire.digest_revision, wire.digest_equal)),
        backend: convert::text("report.backend", wire.backend)?,
        entries: wire.entries,
        serves_proxies: wire.serves_proxies,
        access: wire.access.map(v1::AccessReport::checked).transpose()?,
        drift: wire.drift.into_iter().take(MAX_DRIFT).map(Drift::try_from).collect::<Result<_, _>>()?,
        stopped: wire
            .stopped
            .into_iter()
            .take(MAX_STOPPED)
            .map(Stopped::try_from)
            .collect::<Result<_, _>>()?,
        probe: wire.probe.map(Probe::try_from).transpose()?,
        canary_reports: wire
            .canary_reports
            .into_iter()
            .take(MAX_CANARY_REPORTS)
            .map(CanaryReport::try_from)
            .collect::<Result<_, _>>()?,
        known_peers: wire.good_peers.map(KnownPeersReport::try_from).transpose()?.unwrap_or_default(),
        unsupported_decisions: wire
            .left_out_decisions
            .iter()
            .take(MAX_NOT_EFFECTIVE)
            .map(|id| convert::decision_id("report.left_out_decisions", id))
            .collect::<Result<_, _>>()?,
        conditions: wire
            .conditions
            .into_iter()
            .take(MAX_CONDITIONS)
            .map(Condition::try_from)
            .collect::<Result<_, _>>()?,
    })
}

/// Pushes to a responder of a simulated coordinator until it disconnects.
#[cfg(feature = "simulation")]
pub(crate) async fn push_to_simulated_responder(
    consensus: Consensus,
    request: v1::SubscribeRequest,
    outbound: turns::Outbound,
) {
    let metrics = PipelineMetrics::default();
    let agents = Agents::new(consensus.node_id(), metrics.clone());
    let agent = ConnectingAgent { id: "simulated".to_owned(), ..ConnectingAgent::default() };
    if request.from_revision % 2 == 1 {
        // Half of the subscriptions get the ticks and merged revisions of a large fleet.
        metrics.responders_connected.set(1_000);
    }
    let stop = CancellationToken::new();
    let _ends_ticks = stop.clone().drop_guard();
    let subscriber = Subscriber {
        ticks: Tick::start(consensus.clone(), metrics.clone(), stop.clone()),
        turns: Arc::default(),
        restarted: false,
        lost: lost_revisions::LostRevisions::new(agents.components().clone()),
        watches_changed: Arc::default(),
        services: ServiceFeed::new(watch::channel(Arc::default()).1, "simulated".into()),
        access: access::Publisher::default().subscribe(false, false),
        connection: agents.connect(Role::Responder, agent),
        consensus,
        metrics,
        outbound,
        stop,
    };
    subscriber.run(Feed::new(request.from_revision, request.ledger_id).not_before(request.at_least)).await;
}

impl ResponderService for PushService {
    type SubscribeStream = BoxStream<v1::Push>;

    async fn subscribe(
        &self,
        request: Request<v1::SubscribeRequest>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let caller = Caller::of(&request)?;
        let v1::SubscribeRequest {
            from_revision,
            ledger_id,
            version,
            backend,
            reads,
            at_least,
            restarted,
            process,
            answers_proxies,
            challenges_blocked,
        } = request.into_inner();
        if reads < PACKED_FORMAT {
            return Err(Status::failed_precondition("this responder is too old for the cluster: upgrade it"));
        }
        let agent = ConnectingAgent {
            id: caller.spiffe.id.clone(),
            version: convert::text("subscribe.version", version)?,
            address: caller.remote.to_string(),
            backend: convert::text("subscribe.backend", backend)?,
            process,
        };
        let ledger_id = convert::text("subscribe.ledger_id", ledger_id)?;
        if from_revision == 0 || restarted || ledger_id != self.consensus.ledger().id() {
            self.agents.forget_reports(&agent.id);
        }
        let connection = self.agents.connect(Role::Responder, agent);
        let detail = match &connection.replaced_address {
            Some(other) => format!("replaced its subscription from {other}"),
            None => String::new(),
        };
        self.events.emit_agent(AgentEvent::Connected(Self::connection(&caller, detail)));
        let (outbound, pushes) = mpsc::channel(MAX_QUEUED_MESSAGES);
        let subscriber = Subscriber {
            consensus: self.consensus.clone(),
            connection,
            metrics: self.metrics.clone(),
            outbound,
            stop: self.stop.clone(),
            restarted,
            ticks: self.ticks.clone(),
            watches_changed: self.watches.subscribe(&caller.spiffe.id),
            services: ServiceFeed::new(self.exposure.clone(), caller.spiffe.id.as_str().into()),
            turns: self.turns.clone(),
            lost: self.lost.clone(),
            access: self.access.subscribe(answers_proxies, challenges_blocked),
        };
        let (events, connection) = (self.events.clone(), Self::connection(&caller, String::new()));
        tokio::spawn(async move {
            subscriber.run(Feed::new(from_revision, ledger_id).not_before(at_least)).await;
            drop(subscriber);
            events.emit_agent(AgentEvent::Disconnected(connection));
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(pushes).map(|push| push.map(|boxed| *boxed)))))
    }

    async fn report_callers(
        &self,
        request: Request<v1::CallerReport>,
    ) -> Result<Response<v1::ReportSummary>, Status> {
        let host = Caller::of(&request)?.spiffe.id.clone();
        callers::record(&self.consensus, host, request.into_inner()).await?;
        Ok(Response::new(v1::ReportSummary {}))
    }

    async fn report(
        &self,
        request: Request<Streaming<v1::EnforcementReport>>,
    ) -> Result<Response<v1::ReportSummary>, Status> {
        let caller = Caller::of(&request)?;
        let mut reports = request.into_inner();
        let (mut ended, mut stopping) = (pin!(caller.ended()), pin!(self.stop.cancelled()));
        loop {
            tokio::select! {
                report = reports.message() => match report? {
                    Some(report) => self.process_report(&caller.spiffe.id, report),
                    None => return Ok(Response::new(v1::ReportSummary {})),
                },
                () = &mut ended => return Err(Status::unauthenticated("the certificate is no longer valid")),
                () = &mut stopping => {
                    return Err(Status::unavailable("this coordinator is stopping: report to another one"));
                }
            }
        }
    }
}
