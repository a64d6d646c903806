//! Reads from the other coordinators the subjects that this one takes over if they fail, and after an absence its own.
//!
//! Invariant: a judge's states replace those of another only once it has caught up with all live coordinators, and
//! while both take the same ones for live. So an owner that comes back empty overwrites nothing.

use super::{judge_worker::JudgeHandle, routing::Ownership};
use crate::pipeline_metrics::PipelineMetrics;
use netguard_cluster::{peer_client::peer_client, raft::Consensus};
use netguard_core::shard::NodeId;
use netguard_judge::{CopyPage, CopyRequest};
use netguard_proto::peer;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use tonic::{Code, Status};

const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// It stands for a coordinator of another release, so that an upgrade or a downgrade is a restart too.
const UNKNOWN_INCARNATION: u64 = 0;
/// The pause after a round is this multiple of its duration, which limits the share of the judges' time for copies.
const PAUSE_FACTOR: u32 = 10;
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(10);
/// The pause while evidence waits because the judge has not caught up.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How often subjects that are not suspicious are read. Sensors can repeat five times as much.
const HARMLESS_INTERVAL: Duration = Duration::from_secs(60);
/// After a shorter time without the majority, sensors repeat all that this coordinator has missed.
const AWAY_AFTER: Duration = Duration::from_secs(120);
/// How long it takes until all members that run are known to be live.
const DISCOVERY_TIME: Duration = Duration::from_secs(1);
const PAGE_TIMEOUT: Duration = Duration::from_secs(5);

/// Both ends of the exchange of copies. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct SecondOwner {
    consensus: Consensus,
    ownership: Ownership,
    judge: JudgeHandle,
    metrics: PipelineMetrics,
    incarnation: u64,
    /// The live coordinators if the judge has caught up with all of them, otherwise none.
    caught_up_with: watch::Sender<Arc<[NodeId]>>,
    /// The readers of another release that were sent the incarnation.
    introduced_to: Arc<Mutex<BTreeSet<NodeId>>>,
}

/// How far another coordinator was read.
#[derive(Debug, Default)]
struct Peer {
    incarnation: Option<u64>,
    is_caught_up: bool,
    position: Position,
}

/// The stamps up to which suspicious subjects and all subjects were read.
#[derive(Debug, Default)]
struct Position {
    suspicious: u32,
    all: u32,
    all_read_at: Option<Instant>,
}

impl SecondOwner {
    pub(crate) fn new(
        consensus: Consensus,
        ownership: Ownership,
        judge: JudgeHandle,
        metrics: PipelineMetrics,
    ) -> Self {
        let (incarnation, caught_up_with) = (rand::random(), watch::Sender::default());
        ownership.record_incarnation(consensus.node_id(), incarnation);
        Self {
            consensus,
            ownership,
            judge,
            metrics,
            incarnation,
            caught_up_with,
            introduced_to: Arc::default(),
        }
    }

    /// Answers the request of the coordinator `reader`. Errors: it runs another release.
    pub(crate) async fn answer(
        &self,
        reader: NodeId,
        request: peer::ReadCopiesRequest,
    ) -> Result<peer::Copies, Status> {
        let peer::ReadCopiesRequest { release, live, catching_up, suspicious_only, since, shard } = request;
        if release != RELEASE {
            // Earlier releases notice a quick restart only by an answer. They wait for copies until they are refused.
            if self.introduced_to.lock().unwrap_or_else(PoisonError::into_inner).insert(reader) {
                return Ok(peer::Copies { incarnation: self.incarnation, ..peer::Copies::default() });
            }
            return Err(Status::unimplemented(format!("this judge has the state of NetGuard {RELEASE}")));
        }
        let is_ready = catching_up || **self.caught_up_with.borrow() == *live;
        let holder = self.consensus.node_id();
        let request =
            CopyRequest { holder, reader, live, is_catching_up: catching_up, suspicious_only, since, shard };
        let page = if is_ready { self.judge.copy(request).await } else { None };
        let CopyPage { subjects, stamp, next_shard } = page.unwrap_or_default();
        Ok(peer::Copies { incarnation: self.incarnation, subjects, stamp, next_shard })
    }

    /// Reads from all live coordinators in rounds. Never returns.
    pub(crate) async fn run(self) {
        let (mut peers, mut cluster) = (BTreeMap::<NodeId, Peer>::new(), self.consensus.cluster());
        let (mut before, mut with_majority_at) = (Arc::<[NodeId]>::default(), None::<Instant>);
        drop(cluster.wait_for(|view| view.live.contains(&view.node_id)).await);
        loop {
            let has_majority = self.ownership.live().len() * 2 > cluster.borrow().voters.len();
            if with_majority_at.is_none_or(|at| has_majority && at.elapsed() > AWAY_AFTER) {
                self.caught_up_with.send_replace(Arc::default());
                self.judge.hold(true).await;
                peers.clear();
                drop(
                    timeout(DISCOVERY_TIME, cluster.wait_for(|view| view.live.len() == view.addresses.len()))
                        .await,
                );
            }
            let (began, live) = (Instant::now(), Arc::from(cluster.borrow().live.as_slice()));
            let is_caught_up = self.read_round(&mut peers, &before, &live).await;
            if has_majority || with_majority_at.is_none() {
                with_majority_at = Some(Instant::now());
            }
            if cluster.borrow().live == *live {
                let pause = (began.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE);
                self.ownership.changed_within(if is_caught_up { pause } else { RETRY_PAUSE }).await;
            }
            before = live;
        }
    }

    /// Reads once from each live coordinator. Returns whether the judge has caught up with all of them.
    async fn read_round(
        &self,
        peers: &mut BTreeMap<NodeId, Peer>,
        before: &[NodeId],
        live: &Arc<[NodeId]>,
    ) -> bool {
        for gone in before.iter().filter(|node| !live.contains(node)) {
            // Its subjects have other owners now, which also hold those that were still to be read from it.
            let gone = peers.entry(*gone).or_default();
            let was_caught_up = gone.is_caught_up;
            // Its return is a handover already, also without a restart.
            gone.incarnation = None;
            for peer in peers.values_mut() {
                peer.position = Position::default();
                peer.is_caught_up &= was_caught_up;
            }
        }
        let (mut is_caught_up, mut is_complete) = (true, true);
        for node in live.iter().copied().filter(|node| *node != self.consensus.node_id()) {
            let peer = peers.entry(node).or_default();
            if let Err(status) = self.read_peer(node, peer, live).await {
                tracing::debug!(peer = node, %status, "cannot read the subjects of another coordinator");
                // Another release has nothing that this judge can read.
                if status.code() == Code::Unimplemented {
                    peer.is_caught_up = true;
                    self.notice_restart(node, peer, UNKNOWN_INCARNATION);
                }
                is_complete = false;
            }
            is_caught_up &= peer.is_caught_up;
        }
        if is_caught_up && self.caught_up_with.send_replace(live.clone()).is_empty() {
            self.judge.hold(false).await;
        }
        self.metrics.copy_rounds.inc_by(is_complete.into());
        is_caught_up
    }

    /// Records the incarnation of a coordinator. After a restart, it lets sensors repeat their evidence, and returns true.
    fn notice_restart(&self, node: NodeId, peer: &mut Peer, incarnation: u64) -> bool {
        self.ownership.record_incarnation(node, incarnation);
        let has_restarted = peer.incarnation.replace(incarnation).is_some_and(|known| known != incarnation);
        if has_restarted {
            peer.position = Position::default();
            self.ownership.record_restart();
        }
        has_restarted
    }

    async fn read_peer(&self, node: NodeId, peer: &mut Peer, live: &[NodeId]) -> Result<(), Status> {
        peer.position.suspicious = self.read_pages(node, peer, live, true).await?;
        if peer.position.all_read_at.is_none_or(|at| at.elapsed() >= HARMLESS_INTERVAL) {
            peer.position.all = self.read_pages(node, peer, live, false).await?;
            peer.position.all_read_at = Some(Instant::now());
        }
        peer.is_caught_up = true;
        Ok(())
    }

    /// Passes the changed subjects to the judge, one page at a time. Returns the stamp of the first page.
    async fn read_pages(
        &self,
        node: NodeId,
        peer: &mut Peer,
        live: &[NodeId],
        suspicious_only: bool,
    ) -> Result<u32, Status> {
        let mut client =
            peer_client(&self.consensus, node).ok_or_else(|| Status::not_found("it is no member"))?;
        let mut request = peer::ReadCopiesRequest {
            release: RELEASE.to_owned(),
            live: live.to_vec(),
            catching_up: !peer.is_caught_up,
            suspicious_only,
            since: if suspicious_only { peer.position.suspicious } else { peer.position.all },
            shard: 0,
        };
        let mut first_stamp = None;
        loop {
            let answer = timeout(PAGE_TIMEOUT, client.read_copies(request.clone())).await;
            let page = answer.map_err(|_| Status::deadline_exceeded("no response"))??.into_inner();
            if self.notice_restart(node, peer, page.incarnation) {
                return Err(Status::aborted("it has restarted"));
            }
            if page.subjects.is_empty() || !self.judge.adopt(page.subjects, request.catching_up, live).await {
                return Err(Status::unavailable("the owners are changing"));
            }
            let stamp = *first_stamp.get_or_insert(page.stamp);
            if page.next_shard <= request.shard {
                return Ok(stamp);
            }
            request.shard = page.next_shard;
        }
    }
}
