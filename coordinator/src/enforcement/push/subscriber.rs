//! The subscription of one responder.

use super::{
    deltas::{merge_revisions, split_revision},
    feed::{Feed, NextPush},
    snapshot_messages::snapshot_messages,
    ticks::Tick,
    turns::{Outbound, Turns, in_turn, wait_for_turn},
};
use crate::{enforcement::agents::Connection, exposure::ServiceFeed, pipeline_metrics::PipelineMetrics};
use netguard_cluster::raft::{ClusterView, Consensus, RevisionChanges};
use netguard_core::{exposed::ExposedServices, trace::TraceParent};
use netguard_daemon::telemetry::{LateSpan, SpanKind};
use netguard_ledger::Ledger;
use netguard_proto::{
    SLOW_FROM_REPORT_AFTER_MS, SLOW_INTERVAL,
    v1::{self, push},
};
use std::{
    pin::pin,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, timeout, timeout_at},
};
use tokio_util::sync::CancellationToken;
use tonic::Status;

/// The longest time without a digest, except in a large fleet.
const DIGEST_INTERVAL: Duration = Duration::from_secs(10);
/// How long this coordinator may take to reach the revision that a subscriber already has.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a subscriber may take for one message before its stream is closed. It can then reconnect and continue.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
/// A slower reader of a snapshot encodes the rest itself, so that it keeps no old encoding in memory.
const SHARED_FOR: Duration = Duration::from_secs(3);

/// Pushes changes to one responder, as fast as it reads them.
#[derive(Debug)]
pub(super) struct Subscriber {
    pub(super) consensus: Consensus,
    pub(super) connection: Connection,
    pub(super) metrics: PipelineMetrics,
    pub(super) outbound: Outbound,
    pub(super) stop: CancellationToken,
    /// Whether the responder's revision is a stored one, which may be older than its firewall's.
    pub(super) restarted: bool,
    pub(super) ticks: watch::Receiver<Arc<Tick>>,
    pub(super) turns: Arc<Turns>,
    pub(super) lost: super::lost_revisions::LostRevisions,
    pub(super) access: super::access::AccessFeed,
    pub(super) watches_changed: Arc<tokio::sync::Notify>,
    pub(super) services: ServiceFeed,
}

impl Subscriber {
    /// Pushes until the responder disconnects, or until this coordinator ends the stream with a reason.
    pub(super) async fn run(&self, feed: Feed) {
        let outcome = if feed.can_resume(&self.consensus) { "resumed" } else { "from_snapshot" };
        self.metrics.count_subscription(outcome);
        self.metrics.subscribers.inc();
        let ended = tokio::select! {
            biased;
            end = self.wait_for_end() => Err(end),
            ended = self.push(feed) => ended,
        };
        if let Err(Some(status)) = ended {
            // The responder may have gone already.
            let _ = self.outbound.try_send(Err(status));
        }
        self.metrics.subscribers.dec();
    }

    /// Pushes until the stream ends. Errors: the reason for the responder, or `None` if it has gone.
    async fn push(&self, mut feed: Feed) -> Result<(), Option<Status>> {
        let mut ticks = self.ticks.clone();
        let mut access = self.access.clone();
        let mut services = self.services.clone();
        let mut addresses = self.consensus.cluster().borrow().agent_addresses();
        let mut digest_due = pin!(sleep(DIGEST_INTERVAL));
        let (mut behind_until, mut next_turn) = (None, None);
        // Most steps are boxed, so that they take no memory while the subscriber is idle.
        if self.restarted || !feed.can_resume(&self.consensus) {
            Box::pin(self.wait_until_current()).await;
        }
        loop {
            let (tick, turn, unsent) = (ticks.borrow_and_update().clone(), next_turn.take(), feed.clone());
            let next = feed.next(&*tick);
            if let Some(turns) = self.turns.needed_for(&next).filter(|_| turn.is_none()) {
                // The responder gets the state of the time at which its turn comes.
                drop((tick, next));
                feed = unsent;
                next_turn = Some(Box::pin(wait_for_turn(turns, &self.outbound)).await.ok_or_else(stopping)?);
                continue;
            }
            match next {
                NextPush::Snapshot(_) => Box::pin(in_turn(turn, self.send_snapshot(tick))).await?,
                NextPush::Deltas(changes) if turn.is_some() || !tick.pause.is_zero() => {
                    feed.postpone_digest();
                    // A digest that follows at once leaves in the same write.
                    if digest_due.deadline() < Instant::now() + DIGEST_INTERVAL / 4 {
                        feed.request_digest();
                    }
                    Box::pin(in_turn(turn, self.send_merged(changes, tick))).await?;
                }
                NextPush::Deltas(changes) => {
                    drop(tick);
                    Box::pin(in_turn(turn, self.send_deltas(changes))).await?;
                }
                NextPush::Digest(digest) => {
                    self.metrics.digests.inc();
                    let is_slow = self.report_after_ms() >= SLOW_FROM_REPORT_AFTER_MS;
                    let time = self.cluster_time(&tick.ledger);
                    drop(tick);
                    Box::pin(self.send_with(
                        push::Of::Digest(digest.into()),
                        time,
                        access.next(self.connection.id()),
                        services.take(),
                    ))
                    .await?;
                    digest_due
                        .as_mut()
                        .reset(Instant::now() + if is_slow { SLOW_INTERVAL } else { DIGEST_INTERVAL });
                }
                NextPush::Nothing => {
                    behind_until = None;
                    tokio::select! {
                        change = ticks.changed() => change.map_err(|_| stopping())?,
                        () = &mut digest_due => feed.request_digest(),
                        () = self.watches_changed.notified() => feed.request_digest(),
                        () = access.changed() => feed.request_digest(),
                        () = services.changed() => feed.request_digest(),
                        () = self.wait_for_other_coordinators(&mut addresses) => feed.request_digest(),
                    }
                }
                NextPush::Behind { at, here } => {
                    let deadline = *behind_until.get_or_insert_with(|| Instant::now() + CATCH_UP_TIMEOUT);
                    // This comes first, since new changes would get the numbers of the lost ones meanwhile.
                    if let Ok(Some(ledger)) = timeout_at(deadline, Box::pin(self.latest_before(at))).await {
                        if feed.continues(&ledger) {
                            self.lost.report(self.connection.id(), at, ledger.revision());
                        }
                        feed.request_any_snapshot();
                    } else if let Ok(change) = timeout_at(deadline, ticks.changed()).await {
                        change.map_err(|_| stopping())?;
                    } else {
                        self.metrics.count_subscription("refused_behind");
                        let why = format!(
                            "this coordinator is at revision {here}, behind the responder's {at}: subscribe to another one"
                        );
                        return Err(Some(Status::unavailable(why)));
                    }
                }
            }
        }
    }

    /// Waits until the coordinators have other addresses than `known`, and updates that. A responder needs them at once,
    /// since its only coordinator may leave seconds after the next one has joined.
    async fn wait_for_other_coordinators(&self, known: &mut Vec<String>) {
        let mut cluster = self.consensus.cluster();
        let differs = |view: &ClusterView| view.agent_addresses() != *known;
        let changed = cluster.wait_for(differs).await.map(|view| view.agent_addresses());
        match changed {
            Ok(addresses) => *known = addresses,
            Err(_) => self.stop.cancelled().await,
        }
    }

    /// Waits for a tick with the latest decisions, which a coordinator that has just started may lack. Without a
    /// majority, its state is the best one available.
    async fn wait_until_current(&self) {
        self.consensus.wait_until_caught_up(CATCH_UP_TIMEOUT).await;
        let (revision, mut ticks) = (self.consensus.ledger().revision(), self.ticks.clone());
        let _ = timeout(CATCH_UP_TIMEOUT, ticks.wait_for(|tick| tick.ledger.revision() >= revision)).await;
    }

    /// Returns the latest ledger of the cluster if that lacks revision `at`, as after all coordinators were reset to older copies of
    /// their disks.
    async fn latest_before(&self, at: u64) -> Option<Arc<Ledger>> {
        self.consensus.ensure_linearizable().await.ok()?;
        Some(self.consensus.ledger()).filter(|ledger| ledger.revision() < at)
    }

    async fn wait_for_end(&self) -> Option<Status> {
        tokio::select! {
            () = self.outbound.closed() => None,
            () = self.connection.replaced.cancelled() => {
                Some(Status::aborted("the responder has subscribed again"))
            }
            () = self.stop.cancelled() => stopping(),
        }
    }

    async fn send_snapshot(&self, tick: Arc<Tick>) -> Result<(), Option<Status>> {
        self.metrics.snapshots.inc();
        let ledger = tick.ledger.clone();
        let shared = tick.snapshot();
        drop(tick);
        let (mut sent, deadline) = (0, Instant::now() + SHARED_FOR);
        while let Some(part) = shared.get(sent) {
            let Ok(outcome) = timeout_at(deadline, self.send_part(part.clone(), &ledger)).await else {
                break;
            };
            outcome?;
            sent += 1;
        }
        if sent < shared.len() {
            drop(shared);
            for part in snapshot_messages(&ledger).skip(sent) {
                self.send_part(part, &ledger).await?;
            }
        }
        Ok(())
    }

    /// Sends the revisions up to a tick as one delta.
    async fn send_merged(
        &self,
        changes: Vec<Arc<RevisionChanges>>,
        tick: Arc<Tick>,
    ) -> Result<(), Option<Status>> {
        let Some(first) = changes.first() else { return Ok(()) };
        let shared = tick.delta(first.previous, || merge_revisions(&changes, &self.push_trace(first).0));
        self.metrics.deltas.inc();
        let ledger = tick.ledger.clone();
        drop((tick, changes));
        for part in shared.iter() {
            self.send_part(part.clone(), &ledger).await?;
        }
        Ok(())
    }

    /// Sends one of the messages that lead to `ledger`. The last one has the time.
    async fn send_part(&self, part: push::Of, ledger: &Ledger) -> Result<(), Option<Status>> {
        let is_last = matches!(
            part,
            push::Of::Snapshot(v1::SnapshotPart { last: true, .. })
                | push::Of::Delta(v1::Delta { more: false, .. })
        );
        self.send(part, if is_last { self.cluster_time(ledger) } else { None }).await
    }

    /// Sends each revision as a delta of its own.
    async fn send_deltas(&self, changes: Vec<Arc<RevisionChanges>>) -> Result<(), Option<Status>> {
        for revision in changes {
            let (trace, _span) = self.push_trace(&revision);
            self.metrics.deltas.inc();
            for delta in split_revision(&revision, trace) {
                let ledger = self.consensus.ledger();
                // Decisions from before the ledger's clock was set expire by the old time, until the following
                // revisions arrive.
                let has_current_time = !delta.more && revision.log_index >= ledger.clock_set_at();
                let time = if has_current_time { self.cluster_time(&ledger) } else { None };
                self.send(push::Of::Delta(delta), time).await?;
            }
        }
        Ok(())
    }

    /// Returns the trace context for the responder's span. Only the first push of a revision creates a span here;
    /// otherwise there would be one for each host.
    fn push_trace(&self, revision: &RevisionChanges) -> (TraceParent, Option<LateSpan>) {
        if !revision.trace.is_sampled() {
            return (revision.trace.clone(), None);
        }
        let mut first = None;
        let trace = revision.pushed.get_or_init(|| {
            let parent = revision.trace.as_str();
            let mut span =
                LateSpan::child_of_kind("coordinator.push", SpanKind::Producer, SystemTime::now(), parent);
            span.set("coordinator", self.consensus.node_id().to_string());
            span.set("revision", i64::try_from(revision.revision).unwrap_or(i64::MAX));
            span.set("responders", self.metrics.subscribers.get());
            TraceParent::parse(&first.insert(span).traceparent())
        });
        (trace.clone(), first)
    }

    fn report_after_ms(&self) -> u32 {
        super::ticks::pause(&self.consensus, &self.metrics).subsec_millis()
    }

    fn cluster_time(&self, ledger: &Ledger) -> Option<v1::ClusterTime> {
        let at = self.consensus.time_for_ledger(ledger)?.as_micros();
        Some(v1::ClusterTime { at, set_at: ledger.clock_set_at() })
    }

    /// Sends one message, with the cluster time by which the responder's decisions expire after it.
    async fn send(&self, of: push::Of, time: Option<v1::ClusterTime>) -> Result<(), Option<Status>> {
        self.send_with(of, time, None, None).await
    }

    async fn send_with(
        &self,
        of: push::Of,
        time: Option<v1::ClusterTime>,
        access: Option<Box<v1::AccessSettings>>,
        services: Option<ExposedServices>,
    ) -> Result<(), Option<Status>> {
        let (coordinators, watches) = match &of {
            push::Of::Digest(_) => (
                self.consensus.cluster().borrow().agent_addresses(),
                super::callers::watches(&self.consensus.ledger(), self.connection.id()),
            ),
            push::Of::Snapshot(_) | push::Of::Delta(_) => Default::default(),
        };
        // Earlier reports would delay the pushes to the last responders.
        let report_after_ms = self.report_after_ms();
        let reasons = super::reasons::of(&of, &self.consensus.ledger());
        let message = v1::Push {
            reasons,
            access: access.map(|it| *it),
            services: services.as_ref().map(Into::into),
            of: Some(of),
            time,
            coordinators,
            watches,
            report_after_ms,
            ..v1::Push::default()
        };
        match self.outbound.send_timeout(Ok(message.into()), SEND_TIMEOUT).await {
            Ok(()) => Ok(()),
            Err(mpsc::error::SendTimeoutError::Closed(_)) => Err(None),
            Err(mpsc::error::SendTimeoutError::Timeout(_)) => {
                self.metrics.count_dropped("push", "subscriber_stalled", 1);
                tracing::warn!(
                    responder = self.connection.id(),
                    "a responder does not read its stream; closing it"
                );
                Err(Some(Status::resource_exhausted("the responder did not read its stream in time")))
            }
        }
    }
}

fn stopping() -> Option<Status> {
    Some(Status::unavailable("this coordinator is stopping: subscribe to another one"))
}
