//! Judges the evidence about the subjects that this coordinator owns, and proposes decisions to the ledger.
//!
//! Invariants: one thread owns the judge; adding evidence never waits; a sensor gets at most a twentieth of the judge's
//! time while others wait; a proposal is repeated with the same request id until the ledger has responded or a deadline
//! has passed, also when the leader changes; nothing here enforces a decision.

mod attacked_pods;
mod contact_limit;
mod copies;
mod evidence_task;
mod fair_queue;
mod lifted;
mod pod_scans;
mod proposals;
mod single_sensor_limit;
mod worker;

use crate::{
    events::EventHub,
    evidence::{
        archive::{Archive, Replayed},
        preview_threads::{Deadline, PreviewThreads},
        sensor_count::SensorCount,
        sub_batch::SubBatch,
        trace_feedback::TraceFeedback,
    },
    feeds::FeedSets,
    pipeline_metrics::PipelineMetrics,
};
use anyhow::Context as _;
use evidence_task::EvidenceTask;
use netguard_cluster::raft::Consensus;
use netguard_core::{
    decision::{Target, Verb},
    policy::Policy,
    rules::RuleSet,
    shard,
    subject::Subject,
    time::Timestamp,
};
use netguard_daemon::ticks::Ticks;
use netguard_judge::{
    self as judge, CopyPage, CopyRequest, DecisionChange, Excerpt, Explanation, Judge, PolicyPreview,
    PreviewedDecision,
};
use netguard_kubernetes::{ClusterMap, PodEvents};
use netguard_proto::{peer::ExplainSubjectResponse, v1};
use pod_scans::PodScans;
use proposals::ProposalQueue;
use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

/// The most sub-batches that wait for the judge. These are three of each of 10,000 sensors, and a second or two of
/// work. The ingest of the coordinator that received them limits their memory.
const MAX_WAITING_SUB_BATCHES: usize = 32_768;
/// The length of the judge's queue: all sub-batches that may wait, and some queries.
const MAX_QUEUED: usize = MAX_WAITING_SUB_BATCHES + 256;
/// How often the judge removes expired state.
const TICK_INTERVAL: Duration = Duration::from_secs(1);
/// The same while it has few subjects, so that one tick looks at all of them.
const QUIET_TICK_INTERVAL: Duration = Duration::from_secs(5);
const FEW_SUBJECTS: i64 = 256;

/// A command to the judge's thread.
#[derive(Debug)]
enum JudgeCommand {
    Evidence(EvidenceTask),
    Query(JudgeQuery),
    Tick,
    /// Whether evidence has to wait for the copies of other coordinators.
    Hold(bool),
    /// A proposal was not committed, so the judge may make it again.
    AllowAgain {
        verb: Verb,
        target: Target,
    },
}

/// A query from an admin or a peer. It shares the judge's time with the sensors' evidence.
#[derive(Debug)]
enum JudgeQuery {
    Explain {
        subject: Subject,
        explanations: oneshot::Sender<Vec<Explanation>>,
    },
    /// Prepares a preview of another policy, to compare it with the one in force.
    PreparePreview {
        policy: Box<Policy>,
        preview: oneshot::Sender<PolicyPreview>,
    },
    /// Copies a part of the state, for subjects with evidence after `since`.
    Excerpt {
        place: usize,
        since: Timestamp,
        excerpt: oneshot::Sender<Excerpt>,
    },
    Copy {
        request: CopyRequest,
        page: oneshot::Sender<CopyPage>,
    },
    Adopt {
        adoption: copies::Adoption,
        done: oneshot::Sender<bool>,
    },
}

/// The handle to the judge's thread. Clones share the same thread.
#[derive(Debug, Clone)]
pub struct JudgeHandle {
    commands: mpsc::Sender<JudgeCommand>,
    /// Limits the sub-batches that wait.
    waiting_permits: Arc<Semaphore>,
    previews: PreviewThreads,
    archive: Archive,
    consensus: Consensus,
    sensor_count: SensorCount,
    metrics: PipelineMetrics,
    trace_feedback: TraceFeedback,
    /// The rules of all packs in force.
    rules: Arc<watch::Sender<RuleSet>>,
    feeds: FeedSets,
    /// Writes the Events of pods that scan, once it is set.
    pub(crate) pod_events: Arc<OnceLock<PodEvents>>,
}

fn statement(explanation: &Explanation) -> Option<v1::BalanceStatement> {
    let Explanation::Balance { heading, rows, .. } = explanation else { return None };
    let rows = rows.iter().cloned().map(|(points, words)| v1::BalanceRow { points, words });
    Some(v1::BalanceStatement { heading: heading.clone(), rows: rows.collect() })
}

impl JudgeHandle {
    /// Starts the judge's thread. It ends when every handle was dropped.
    ///
    /// Errors: no thread can be started.
    pub(crate) fn start(
        consensus: Consensus,
        max_bytes: usize,
        (sensor_count, feeds, cluster_map): (SensorCount, FeedSets, watch::Receiver<ClusterMap>),
        archive: Archive,
        events: EventHub,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> anyhow::Result<Self> {
        let (work, queue) = mpsc::channel(MAX_QUEUED);
        let trace_feedback = TraceFeedback::default();
        let rules = Arc::new(watch::Sender::new(RuleSet::default()));
        let handle = Self {
            commands: work,
            waiting_permits: Arc::new(Semaphore::new(MAX_WAITING_SUB_BATCHES)),
            previews: PreviewThreads::default(),
            archive,
            consensus: consensus.clone(),
            sensor_count: sensor_count.clone(),
            metrics: metrics.clone(),
            trace_feedback: trace_feedback.clone(),
            rules,
            feeds,
            pod_events: Arc::default(),
        };
        let proposals = ProposalQueue::start(
            consensus.clone(),
            consensus.node_id(),
            events.clone(),
            metrics.clone(),
            handle.commands.downgrade(),
            stop.clone(),
        );
        let pod_scans = PodScans::new(
            consensus.clone(),
            (cluster_map.clone(), handle.pod_events.clone()),
            proposals.clone(),
            metrics.clone(),
            stop.clone(),
        );
        let rules = handle.rules.subscribe();
        let worker = worker::JudgeThread::new(
            (consensus, sensor_count, rules),
            (handle.feeds.watch(), cluster_map),
            max_bytes,
            (proposals, pod_scans),
            events,
            trace_feedback,
            metrics,
        );
        std::thread::Builder::new()
            .name("judge".to_owned())
            .spawn(move || worker.run(queue))
            .context("no thread for the judge: check the limit of processes (ulimit -u)")?;
        let commands = handle.commands.downgrade();
        let metrics = handle.metrics.clone();
        tokio::spawn(stop.run_until_cancelled_owned(async move {
            let mut ticks = Ticks::every(TICK_INTERVAL);
            loop {
                ticks.tick().await;
                if metrics.judge_subjects.get() <= FEW_SUBJECTS && metrics.judge_queue.get() == 0 {
                    ticks.reset_after(QUIET_TICK_INTERVAL);
                }
                let Some(work) = commands.upgrade() else { return };
                // If the queue is full, a later tick does the work.
                let _ = work.try_send(JudgeCommand::Tick);
            }
        }));
        Ok(handle)
    }

    /// Returns the handle that reports to sensors which of their batches led to decisions.
    pub(crate) fn trace_feedback(&self) -> &TraceFeedback {
        &self.trace_feedback
    }

    /// Queues a sub-batch. Returns `None` if too many wait. The receiver gets a message when the judge has accepted the
    /// sub-batch.
    pub(crate) fn enqueue(&self, sub_batch: Arc<SubBatch>) -> Option<oneshot::Receiver<()>> {
        let (accept, receiver) = oneshot::channel();
        let permit = self.waiting_permits.clone().try_acquire_owned().ok();
        let task = permit.map(|permit| EvidenceTask::new(sub_batch.clone(), accept, permit));
        if task.is_none_or(|task| self.commands.try_send(JudgeCommand::Evidence(task)).is_err()) {
            self.metrics.count_dropped("judging", "queue_full", 1);
            return None;
        }
        self.archive.store(&sub_batch, self.sensor_count.recent_maximum());
        Some(receiver)
    }

    /// Describes what this coordinator's judge knows about a subject, and why there is no decision.
    pub async fn explain(&self, subject: Subject) -> ExplainSubjectResponse {
        let explained = self.request(|explanations| JudgeQuery::Explain { subject, explanations }).await;
        let all = explained.iter().flatten();
        ExplainSubjectResponse {
            scores: all.clone().filter(|it| it.is_about_score()).map(ToString::to_string).collect(),
            balances: all.clone().filter_map(statement).collect(),
            notes: all.map(ToString::to_string).collect(),
        }
    }

    /// Replaces the rules of all packs, by which the judge works from now on.
    pub fn set_rules(&self, rules: RuleSet) {
        self.rules.send_replace(rules);
    }

    /// Returns the rules of all packs in force.
    #[must_use]
    pub fn rules(&self) -> RuleSet {
        self.rules.borrow().clone()
    }

    /// Returns the threads for policy previews.
    pub(crate) fn previews(&self) -> &PreviewThreads {
        &self.previews
    }

    /// Returns the policy in force.
    pub(crate) fn policy(&self) -> Policy {
        self.consensus.ledger().policy().clone()
    }

    /// Compares what another policy and the one in force decide on the archived evidence after `since`; see
    /// [`Archive::replay`].
    pub(crate) fn replay(&self, policy: &Policy, since: Timestamp, deadline: &Deadline) -> Option<Replayed> {
        self.archive.replay(&self.policy(), policy, &(self.rules(), self.feeds.current()), since, deadline)
    }

    /// Compares what another policy and the one in force decide on the current state of this coordinator's judge, for
    /// subjects with evidence after `since`. The judge only copies its state, in small parts. Blocks the thread.
    /// Returns `None` if the deadline passed first.
    pub(crate) fn preview_policy(
        &self,
        policy: Policy,
        since: Timestamp,
        deadline: &Deadline,
    ) -> Option<Vec<(DecisionChange, PreviewedDecision)>> {
        let preview =
            self.query(|preview| JudgeQuery::PreparePreview { policy: Box::new(policy), preview })?;
        let (mut before, mut after) = (Vec::new(), Vec::new());
        for place in 0..Judge::EXCERPTS {
            if deadline.is_over() {
                return None;
            }
            let excerpt = self.query(|excerpt| JudgeQuery::Excerpt { place, since, excerpt })?;
            let [in_force, previewed] = preview.decide(&excerpt);
            before.extend(in_force);
            after.extend(previewed);
        }
        // Copies are left to their owners. Each judge has its own evidence about whole hosts.
        let (live, own) = (self.consensus.cluster().borrow().live.clone(), self.consensus.node_id());
        let is_own = |target: &Target| shard::owner(&target.into(), &live).is_none_or(|owner| owner == own);
        let mut changes = judge::compare(before, after);
        changes.retain(|(_, decision)| decision.target.is_whole_host() || is_own(&decision.target));
        Some(changes)
    }

    async fn request<T>(&self, query: impl FnOnce(oneshot::Sender<T>) -> JudgeQuery) -> Option<T> {
        let (sender, response) = oneshot::channel();
        self.commands.send(JudgeCommand::Query(query(sender))).await.ok()?;
        response.await.ok()
    }

    fn query<T>(&self, query: impl FnOnce(oneshot::Sender<T>) -> JudgeQuery) -> Option<T> {
        let (sender, response) = oneshot::channel();
        self.commands.blocking_send(JudgeCommand::Query(query(sender))).ok()?;
        response.blocking_recv().ok()
    }
}
