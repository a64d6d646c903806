//! The subscription of one responder.

use super::{
    deltas::DeltaWriter,
    feed::{Feed, NextPush},
    snapshot_messages::snapshot_messages,
};
use crate::{enforcement::agents::Connection, pipeline_metrics::PipelineMetrics};
use netguard_cluster::raft::{Consensus, RevisionChanges};
use netguard_core::trace::TraceParent;
use netguard_daemon::telemetry::LateSpan;
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::Digest,
    v1::{self, push},
};
use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{sync::mpsc, time::Instant};
use tokio_util::sync::CancellationToken;
use tonic::Status;

/// The longest time without a digest.
const DIGEST_INTERVAL: Duration = Duration::from_secs(10);
/// How long this coordinator may take to reach the revision that a subscriber already has.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a subscriber may take for one message before its stream is closed. It can then reconnect and continue.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) type Outbound = mpsc::Sender<Result<v1::Push, Status>>;

/// Pushes changes to one responder, as fast as it reads them.
#[derive(Debug)]
pub(super) struct Subscriber {
    pub(super) consensus: Consensus,
    pub(super) connection: Connection,
    pub(super) metrics: PipelineMetrics,
    pub(super) outbound: Outbound,
    pub(super) stop: CancellationToken,
    /// The push format that the responder supports, see [`netguard_proto::PUSH_FORMAT`].
    pub(super) push_format: u32,
}

impl Subscriber {
    /// Pushes until the responder disconnects, or until this coordinator ends the stream with a reason.
    pub(super) async fn run(self, feed: Feed) {
        let outcome = if feed.can_resume(&self.consensus) { "resumed" } else { "from_snapshot" };
        self.metrics.count_subscription(outcome);
        self.metrics.subscribers.inc();
        if let Err(Some(status)) = self.push(feed).await {
            // The responder may have gone already.
            let _ = self.outbound.try_send(Err(status));
        }
        self.metrics.subscribers.dec();
    }

    /// Pushes until the stream ends. Errors: the reason for the responder, or `None` if it has gone.
    async fn push(&self, mut feed: Feed) -> Result<(), Option<Status>> {
        let mut applied = self.consensus.applied();
        let mut digest_at = Instant::now() + DIGEST_INTERVAL;
        let mut behind_until = None;
        let mut writer = DeltaWriter::new(self.push_format, feed.revision());
        if !feed.can_resume(&self.consensus) {
            // A coordinator that has just started may lack the latest decisions. Without a majority, its state is the
            // best one available.
            self.consensus.wait_until_caught_up(CATCH_UP_TIMEOUT).await;
        }
        loop {
            // Must come before the feed is read, so that no change in between is missed.
            applied.mark_unchanged();
            match feed.next(&self.consensus) {
                NextPush::Snapshot(ledger) => {
                    writer.record_snapshot(ledger.revision());
                    self.send_snapshot(ledger).await?;
                }
                NextPush::Deltas(changes) => {
                    if !self.send_deltas(changes, &mut writer).await? {
                        feed.request_snapshot();
                    }
                }
                NextPush::Digest(digest) => {
                    self.send_digest(digest).await?;
                    digest_at = Instant::now() + DIGEST_INTERVAL;
                }
                NextPush::Nothing => {
                    behind_until = None;
                    tokio::select! {
                        change = applied.changed() => change.map_err(|_| stopping())?,
                        () = tokio::time::sleep_until(digest_at) => feed.request_digest(),
                        end = self.wait_for_end() => return Err(end),
                    }
                }
                NextPush::Behind { at, here } => {
                    let deadline = *behind_until.get_or_insert_with(|| Instant::now() + CATCH_UP_TIMEOUT);
                    tokio::select! {
                        change = applied.changed() => change.map_err(|_| stopping())?,
                        () = tokio::time::sleep_until(deadline) => {
                            if self.is_lost(at).await {
                                tracing::warn!(responder = self.connection.id(), at, here, "a responder has a revision that the cluster has lost; sending a snapshot");
                                feed.request_any_snapshot();
                                continue;
                            }
                            self.metrics.count_subscription("refused_behind");
                            let why = format!(
                                "this coordinator is at revision {here}, behind the responder's {at}: subscribe to another one"
                            );
                            return Err(Some(Status::unavailable(why)));
                        }
                        end = self.wait_for_end() => return Err(end),
                    }
                }
            }
        }
    }

    /// Whether no coordinator has revision `at`. This happens when the only coordinator was restored from an older copy
    /// of its disk.
    async fn is_lost(&self, at: u64) -> bool {
        self.consensus.ensure_linearizable().await.is_ok() && self.consensus.ledger().revision() < at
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

    async fn send_snapshot(&self, ledger: Arc<Ledger>) -> Result<(), Option<Status>> {
        self.metrics.snapshots.inc();
        for part in snapshot_messages(&ledger) {
            let time = if part.last { self.cluster_time(&ledger) } else { None };
            self.send(push::Of::Snapshot(part.into()), time).await?;
        }
        Ok(())
    }

    /// Sends revisions. Returns false if the responder cannot parse one of them, and needs a snapshot.
    async fn send_deltas(
        &self,
        changes: Vec<Arc<RevisionChanges>>,
        writer: &mut DeltaWriter,
    ) -> Result<bool, Option<Status>> {
        for revision in changes {
            let (trace, _span) = self.push_trace(&revision);
            let Some(messages) = writer.write(&revision, trace, &self.consensus.ledger()) else {
                return Ok(false);
            };
            self.metrics.deltas.inc();
            for delta in messages {
                let ledger = self.consensus.ledger();
                // Decisions from before the ledger's clock was set expire by the old time, until the following
                // revisions arrive.
                let has_current_time = !delta.more && revision.log_index >= ledger.clock_set_at();
                let time = if has_current_time { self.cluster_time(&ledger) } else { None };
                self.send(push::Of::Delta(delta), time).await?;
            }
        }
        Ok(true)
    }

    /// Returns the trace context for the responder's span. Only the first push of a revision creates a span here;
    /// otherwise there would be one for each host.
    fn push_trace(&self, revision: &RevisionChanges) -> (TraceParent, Option<LateSpan>) {
        if !revision.trace.is_sampled() {
            return (revision.trace.clone(), None);
        }
        let mut first = None;
        let trace = revision.pushed.get_or_init(|| {
            let mut span = LateSpan::child("coordinator.push", SystemTime::now(), revision.trace.as_str());
            span.set("coordinator", self.consensus.node_id().to_string());
            span.set("revision", i64::try_from(revision.revision).unwrap_or(i64::MAX));
            span.set("responders", self.metrics.subscribers.get());
            TraceParent::parse(&first.insert(span).traceparent())
        });
        (trace.clone(), first)
    }

    async fn send_digest(&self, digest: Digest) -> Result<(), Option<Status>> {
        self.metrics.digests.inc();
        let ledger = self.consensus.ledger();
        let time = if ledger.revision() == digest.revision { self.cluster_time(&ledger) } else { None };
        self.send(push::Of::Digest(digest.into()), time).await
    }

    fn cluster_time(&self, ledger: &Ledger) -> Option<v1::ClusterTime> {
        let at = self.consensus.time_for_ledger(ledger)?.as_micros();
        Some(v1::ClusterTime { at, set_at: ledger.clock_set_at() })
    }

    /// Sends one message, with the cluster time by which the responder's decisions expire after it.
    async fn send(&self, of: push::Of, time: Option<v1::ClusterTime>) -> Result<(), Option<Status>> {
        let coordinators = match &of {
            push::Of::Digest(_) => self.consensus.cluster().borrow().agent_addresses(),
            push::Of::Snapshot(_) | push::Of::Delta(_) => Vec::new(),
        };
        let message = Ok(v1::Push { of: Some(of), time, coordinators });
        tokio::select! {
            biased;
            sent = self.outbound.send_timeout(message, SEND_TIMEOUT) => match sent {
                Ok(()) => Ok(()),
                Err(mpsc::error::SendTimeoutError::Closed(_)) => Err(None),
                Err(mpsc::error::SendTimeoutError::Timeout(_)) => {
                    self.metrics.count_dropped("push", "subscriber_stalled", 1);
                    tracing::warn!(responder = self.connection.id(), "a responder does not read its stream; closing it");
                    Err(Some(Status::resource_exhausted("the responder did not read its stream in time")))
                }
            },
            end = self.wait_for_end() => Err(end),
        }
    }
}

fn stopping() -> Option<Status> {
    Some(Status::unavailable("this coordinator is stopping: subscribe to another one"))
}
