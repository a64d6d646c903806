//! The thread that owns the judge.

use super::{
    JudgeCommand, JudgeQuery, attacked_pods,
    contact_limit::ContactLimit,
    evidence_task::EvidenceTask,
    fair_queue::FairQueue,
    lifted,
    pod_scans::{PodScans, ReportedScan, name_attacking_pod},
    proposals::ProposalQueue,
    single_sensor_limit::SingleSensorLimit,
};
use crate::{
    coalesce::wait_for_more,
    events::EventHub,
    evidence::{sensor_count::SensorCount, sub_batch::SubBatch, trace_feedback::TraceFeedback},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    decision::Proof, evidence::EvidenceRecord, kind::Kind, net::Prefix, rules::RuleSet, time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::telemetry::{self, LateSpan, SpanKind};
use netguard_intel::Sets;
use netguard_judge::{self as judge, Arrival, BatchId, Judge, Proposal};
use netguard_kubernetes::ClusterMap;
use netguard_ledger::{Command, Ledger};
use std::{
    net::IpAddr,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::sync::{mpsc, oneshot, watch};

/// How often the judge reads the policy, the clock and its queue again.
const REFRESH_INTERVAL: Duration = Duration::from_millis(2);
/// How long one turn takes. Most sub-batches are complete after the first.
const TURN_DURATION: Duration = Duration::from_micros(250);
/// The number of records judged between two checks of the time.
const RECORDS_PER_CHECK: usize = 8;
/// The number of sub-batches that are acknowledged together, because each acknowledgement wakes a task. It is small
/// compared to the 256 batches that a sensor may have in progress, so that the sensor can continue while the rest is
/// judged.
const ACKNOWLEDGE_AT: usize = 16;
/// How long the thread waits for more evidence before it continues. The limit from a packet to its firewall rule is
/// 150 ms.
const COALESCE_FOR: Duration = Duration::from_millis(2);
/// The longest time for which evidence waits for the copies of other coordinators.
const MAX_HOLD: Duration = Duration::from_secs(5);
/// The name under which admins' queries take turns with the sensors, whose names are never empty.
const QUERIES: &str = "";
/// The name of the span for judging a sub-batch.
const JUDGE_SPAN: &str = "coordinator.judge";

pub(super) struct JudgeThread {
    pub(super) judge: Judge,
    /// The state of the ledger whose lifts the judge knows.
    followed: Option<Arc<Ledger>>,
    max_bytes: usize,
    /// The evidence that waits for copies, and until when.
    held: Vec<EvidenceTask>,
    held_until: Instant,
    pub(super) consensus: Consensus,
    sensor_count: SensorCount,
    /// The rules of all packs in force.
    rules: watch::Receiver<RuleSet>,
    feeds: watch::Receiver<Arc<Sets>>,
    cluster_map: watch::Receiver<ClusterMap>,
    proposals: ProposalQueue,
    pod_scans: PodScans,
    single_sensor_limit: SingleSensorLimit,
    contact_limit: ContactLimit,
    /// Acknowledgements of judged sub-batches that were not sent yet.
    pub(super) accepted: Vec<oneshot::Sender<()>>,
    events: EventHub,
    pub(super) trace_feedback: TraceFeedback,
    pub(super) metrics: PipelineMetrics,
    began: Instant,
}

/// The policy, the time and the size of the cluster, as they were last read.
pub(super) struct JudgeContext {
    pub(super) ledger: Arc<Ledger>,
    pub(super) now: Timestamp,
    pub(super) fleet: judge::Fleet,
}

/// Work that waits for its turn.
#[derive(Debug)]
enum JudgeTask {
    Evidence(EvidenceTask),
    Query(JudgeQuery),
}

/// The hosts in the current ledger, and the nodes of Kubernetes, with or without a sensor.
#[derive(Debug)]
struct KnownHosts {
    consensus: Consensus,
    cluster_map: watch::Receiver<ClusterMap>,
}

impl judge::FleetHosts for KnownHosts {
    fn has_host_within(&self, prefix: Prefix) -> bool {
        self.consensus.ledger().hosts_within(prefix).next().is_some()
            || self.cluster_map.borrow().node_within(prefix).is_some()
    }

    fn is_watched_node(&self, address: IpAddr) -> bool {
        let (ledger, map) = (self.consensus.ledger(), self.cluster_map.borrow());
        ledger.hosts_within(Prefix::host(address)).any(|(_, host)| map.has_node(host))
    }

    fn has_pod_within(&self, prefix: Prefix) -> bool {
        self.cluster_map.borrow().has_pod_within(prefix)
    }

    fn pod_since(&self, address: IpAddr) -> Option<Timestamp> {
        self.cluster_map.borrow().address_changed_at(address)
    }
}

fn new_judge(consensus: &Consensus, cluster_map: &watch::Receiver<ClusterMap>, max_bytes: usize) -> Judge {
    let mut judge = Judge::new(rand::random()).with_max_bytes(max_bytes);
    judge.set_hosts(Arc::new(KnownHosts { consensus: consensus.clone(), cluster_map: cluster_map.clone() }));
    judge
}

impl JudgeThread {
    pub(super) fn new(
        (consensus, sensor_count, rules): (Consensus, SensorCount, watch::Receiver<RuleSet>),
        (mut feeds, cluster_map): (watch::Receiver<Arc<Sets>>, watch::Receiver<ClusterMap>),
        max_bytes: usize,
        (proposals, pod_scans): (ProposalQueue, PodScans),
        events: EventHub,
        trace_feedback: TraceFeedback,
        metrics: PipelineMetrics,
    ) -> Self {
        feeds.mark_changed();
        Self {
            judge: new_judge(&consensus, &cluster_map, max_bytes),
            max_bytes,
            held: Vec::new(),
            held_until: Instant::now() + MAX_HOLD,
            followed: None,
            consensus,
            sensor_count,
            rules,
            feeds,
            cluster_map,
            proposals,
            pod_scans,
            single_sensor_limit: SingleSensorLimit::default(),
            contact_limit: ContactLimit::default(),
            accepted: Vec::new(),
            events,
            trace_feedback,
            metrics,
            began: Instant::now(),
        }
    }

    pub(super) fn run(mut self, mut queue: mpsc::Receiver<JudgeCommand>) {
        let (mut turns, admins) = (FairQueue::default(), Arc::from(QUERIES));
        loop {
            let mut received = if turns.is_empty() { queue.blocking_recv() } else { queue.try_recv().ok() };
            if received.is_none() && turns.is_empty() {
                return;
            }
            let (refreshed, context) = (Instant::now(), self.current_context());
            self.follow_lifts(&context);
            if self.rules.has_changed().unwrap_or(false) {
                self.judge.set_rules(self.rules.borrow_and_update().clone());
            }
            if self.feeds.has_changed().unwrap_or(false) {
                self.judge.set_listings(self.feeds.borrow_and_update().clone());
            }
            while let Some(work) = received {
                match work {
                    JudgeCommand::Evidence(task) => self.held.push(task),
                    JudgeCommand::Hold(true) => self.held_until = refreshed + MAX_HOLD,
                    JudgeCommand::Hold(false) => self.held_until = refreshed,
                    JudgeCommand::Query(query) => {
                        turns.add(&admins, JudgeTask::Query(query), self.began.elapsed());
                    }
                    JudgeCommand::Tick => {
                        self.judge.tick(context.now);
                        turns.remove_idle(self.began.elapsed());
                    }
                    JudgeCommand::AllowAgain { verb, target } => {
                        self.judge.allow_repeated_proposal(&target, verb)
                    }
                }
                received = queue.try_recv().ok();
            }
            if self.held_until <= refreshed {
                let now = self.began.elapsed();
                for task in self.held.drain(..) {
                    turns.add(&task.sensor().clone(), JudgeTask::Evidence(task), now);
                }
            }
            let has_work = !turns.is_empty();
            while let Some((sender, turn)) = turns.take(self.began.elapsed()) {
                let began = self.began.elapsed();
                let rest = match turn {
                    JudgeTask::Evidence(task) => {
                        self.judge_for_a_turn(task, &context).map(JudgeTask::Evidence)
                    }
                    JudgeTask::Query(query) => {
                        self.answer(query, &context);
                        None
                    }
                };
                let ended = self.began.elapsed();
                turns.finish(sender, rest, ended.saturating_sub(began), ended);
                if self.accepted.len() >= ACKNOWLEDGE_AT {
                    self.acknowledge();
                }
                // Senders within their share come before those over it, even if their work has just arrived.
                if refreshed.elapsed() >= REFRESH_INTERVAL || (!turns.is_urgent() && !queue.is_empty()) {
                    break;
                }
            }
            self.acknowledge();
            self.emit_warnings(&context);
            self.metrics.judge_subjects.set(i64::try_from(self.judge.len()).unwrap_or(i64::MAX));
            let waiting = queue.len() + turns.len();
            self.metrics.judge_queue.set(i64::try_from(waiting + self.held.len()).unwrap_or(i64::MAX));
            if has_work && waiting == 0 {
                wait_for_more(COALESCE_FOR.max(self.sensor_count.gather_for() / 2));
            }
        }
    }

    /// Replaces the judge by an empty one.
    pub(super) fn start_again(&mut self) {
        self.metrics.count_dropped("judging", "panic", 1);
        self.judge = new_judge(&self.consensus, &self.cluster_map, self.max_bytes);
        self.followed = None;
        self.rules.mark_changed();
        self.feeds.mark_changed();
    }

    fn current_context(&self) -> JudgeContext {
        let fleet = judge::Fleet {
            sensors: self.sensor_count.recent_maximum(),
            judges: self.consensus.cluster().borrow().live.len(),
        };
        JudgeContext { ledger: self.consensus.ledger(), now: now(), fleet }
    }

    fn follow_lifts(&mut self, JudgeContext { ledger, now, .. }: &JudgeContext) {
        if self.followed.as_ref().is_none_or(|followed| !Arc::ptr_eq(followed, ledger)) {
            self.judge.lift(&lifted::since(self.followed.as_deref(), ledger, *now));
            self.judge.set_suspects(ledger.suspects());
            self.judge.set_model(ledger.models().alerting());
            for (address, at) in ledger.forgotten() {
                if self.followed.as_ref().is_some_and(|before| before.forgotten_at(address) != Some(at)) {
                    self.judge.forget_standing(address, *now);
                }
            }
            self.followed = Some(Arc::clone(ledger));
        }
    }

    fn acknowledge(&mut self) {
        for accept in self.accepted.drain(..) {
            // The receiver may have gone together with its sensor.
            let _ = accept.send(());
        }
    }

    /// Answers a query. Errors are ignored, because the caller may have gone.
    fn answer(&mut self, query: JudgeQuery, context: &JudgeContext) {
        let JudgeContext { ledger, now, fleet } = context;
        match query {
            JudgeQuery::Explain { subject, explanations } => {
                let _ = explanations.send(self.judge.explain(&subject, ledger.policy(), *now));
            }
            JudgeQuery::PreparePreview { policy, preview } => {
                let _ =
                    preview.send(self.judge.preview_policy(ledger.policy().clone(), *policy, *now, *fleet));
            }
            JudgeQuery::Copy { request, page } => {
                let _ = page.send(self.judge.copy(&request, *now));
            }
            JudgeQuery::Adopt { adoption, done } => {
                let _ = done.send(self.adopt(&adoption, context));
            }
            JudgeQuery::Excerpt { place, since, excerpt } => {
                let _ = excerpt.send(self.judge.excerpt(place, since));
            }
        }
    }

    /// Judges a sub-batch for one [`TURN_DURATION`]. Returns it if records are left.
    fn judge_for_a_turn(&mut self, mut task: EvidenceTask, context: &JudgeContext) -> Option<EvidenceTask> {
        let (began, at, sub_batch) = (Instant::now(), SystemTime::now(), task.sub_batch.clone());
        let is_sampled = sub_batch.trace.is_sampled() && telemetry::is_sampled(sub_batch.trace.as_str());
        // Most evidence leads to no decision, and then there is no span.
        let mut span = is_sampled.then(|| span_of(&sub_batch, at));
        for records in
            sub_batch.records.get(task.judged_count..).unwrap_or_default().chunks(RECORDS_PER_CHECK)
        {
            if began.elapsed() >= TURN_DURATION {
                return Some(task);
            }
            for record in records {
                for proposal in self.judge_record(&sub_batch, record, context) {
                    task.has_decided = true;
                    self.submit(proposal, span.get_or_insert_with(|| span_of(&sub_batch, at)));
                }
                if let Some((address, sign)) = self.judge.pod_scan(record) {
                    task.has_decided = true;
                    let scan = ReportedScan::new(&sub_batch.sensor, address, record, sign);
                    self.pod_scans.submit(scan, span_of(&sub_batch, at));
                }
            }
            task.judged_count += records.len();
        }
        if task.has_decided {
            let (sensor, epoch, sequence) = (sub_batch.sensor.clone(), sub_batch.epoch, sub_batch.sequence);
            self.trace_feedback.report(&BatchId { sensor, epoch, sequence });
        }
        self.accepted.push(task.accept);
        None
    }

    fn judge_record(
        &mut self,
        sub_batch: &SubBatch,
        record: &EvidenceRecord,
        context: &JudgeContext,
    ) -> Vec<Proposal> {
        self.metrics.records_judged.inc();
        let JudgeContext { ledger, now, fleet } = context;
        let arrival = Arrival {
            sensor: &sub_batch.sensor,
            epoch: sub_batch.epoch,
            sequence: sub_batch.sequence,
            trace: &sub_batch.trace,
            now: *now,
        };
        let judge = &mut self.judge;
        // An error in judging one record must not end the judge's thread.
        let result =
            catch_unwind(AssertUnwindSafe(|| judge.observe(&arrival, record, ledger.policy(), *fleet)));
        result.unwrap_or_else(|_| {
            tracing::error!(subject = %record.subject, sensor = %sub_batch.sensor, "judging a record failed; the judge starts again without its state");
            self.start_again();
            Vec::new()
        })
    }

    /// Submits a proposal. In its trace it follows from `span`.
    pub(super) fn submit(&mut self, mut proposal: Proposal, span: &mut LateSpan) {
        if let Some(kind) = proposal.kinds.first() {
            self.metrics.detections.count(*kind);
        }
        let (ledger, judges) = (self.consensus.ledger(), self.consensus.cluster().borrow().live.len());
        if proposal.kinds == [Kind::DecoyContact]
            && !self.contact_limit.admits(ledger.decision_limit(), judges, now())
        {
            self.metrics.count_dropped("judging", "contact_limit", 1);
            return self.judge.allow_repeated_proposal(&proposal.target, proposal.verb);
        }
        // A decoy has to leave half of the cap also to a single sensor.
        let fleet =
            (self.sensor_count.recent_maximum() + usize::from(proposal.proof == Proof::Decoy), judges);
        let over_limit = self.single_sensor_limit.check(&proposal, ledger.policy(), fleet, now());
        proposal.simulated_because = proposal.simulated_because.or(over_limit);
        let attacked = attacked_pods::find(&proposal, &self.cluster_map.borrow());
        attacked_pods::name_in_proposal(&attacked, &mut proposal, ledger.version());
        attacked_pods::name_in_span(&attacked, span);
        proposal.trace = TraceParent::parse(&span.traceparent());
        let batches = std::mem::take(&mut proposal.batches);
        if let Err(proposal) = self.proposals.submit(proposal) {
            self.metrics.count_dropped("judging", "proposals_full", 1);
            span.set_error("a proposal was dropped, because too many wait for the ledger");
            self.judge.allow_repeated_proposal(&proposal.target, proposal.verb);
        }
        for batch in &batches {
            span.link(TraceParent::for_batch(batch.epoch, batch.sequence).as_str());
            self.trace_feedback.report(batch);
        }
    }

    fn emit_warnings(&mut self, context: &JudgeContext) {
        for detection in self.judge.take_detections() {
            if let Some(kind) = detection.kinds.first() {
                self.metrics.detections.count(*kind);
            }
            let mut detection = detection.into_detection(context.now);
            name_attacking_pod(&mut detection, &self.cluster_map.borrow());
            if !self.proposals.report(Command::Detect(Box::new(detection))) {
                self.metrics.count_dropped("judging", "detections_full", 1);
            }
        }
        for mut report in self.judge.take_signs() {
            report.signs.retain(|sign| !context.ledger.suspects().is_redundant(sign, context.now));
            if context.ledger.collects_signs()
                && !report.signs.is_empty()
                && !self.proposals.report(Command::Signs(Box::new(report)))
            {
                self.metrics.count_dropped("judging", "detections_full", 1);
            }
        }
        for warning in self.judge.take_warnings() {
            self.metrics.warnings.inc();
            self.events.emit_warning(&warning);
        }
        let dropped = self.judge.take_dropped_warnings();
        if dropped > 0 {
            self.metrics.count_dropped("judging", "warnings_full", dropped);
        }
    }
}

fn span_of(sub_batch: &SubBatch, began: SystemTime) -> LateSpan {
    let mut span = LateSpan::child_of_kind(JUDGE_SPAN, SpanKind::Consumer, began, sub_batch.trace.as_str());
    span.set("sensor", sub_batch.sensor.clone());
    span.set("sequence", i64::try_from(sub_batch.sequence).unwrap_or(i64::MAX));
    span.set("records", i64::try_from(sub_batch.records.len()).unwrap_or(i64::MAX));
    span
}
