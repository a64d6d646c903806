//! Pings the other members, and stands for election when necessary.

use super::{
    agent_counts::AgentCounts,
    applied_ledger::AppliedLedger,
    clock::ClusterClock,
    configuration::{Metrics, TypeConfig},
    elections::{ElectionDecision, ElectionState, PeerStatus, decide, vote_timeout},
    failover::FailoverTimer,
    leader_contact::LeaderContact,
    leader_tasks,
    network::Network,
    peer_channels::ChannelUse,
    peer_guard::{MemberList, PeerGuard},
    types::{ClusterView, Rollback, Timing},
    writer::CommandWriter,
};
use crate::{
    simulation::{PlantedFault, is_planted},
    store::SyncTimes,
};
use netguard_core::shard::NodeId;
use netguard_daemon::{
    metrics::prometheus_client::metrics::{counter::Counter, histogram::Histogram},
    telemetry::LateSpan,
    ticks,
};
use netguard_ledger::{Command, OLDEST_VERSION};
use netguard_proto::peer::{PingRequest, PingResponse, raft_service_client::RaftServiceClient};
use openraft::Raft;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};

/// Interval at which every member pings every other.
const PING_INTERVAL: Duration = Duration::from_millis(200);
/// Interval at which the only member looks at its state although Raft has reported no change.
const SWEEP_ALONE_INTERVAL: Duration = Duration::from_secs(30);
/// Time without an answer after which the connection to a member is opened again.
const RECONNECT_AFTER: Duration = Duration::from_secs(2);
/// Interval at which this node decides whether to stand for election while there is no leader.
const ELECTION_CHECK_INTERVAL: Duration = Duration::from_millis(25);
/// Number of leases (3 s in all, by default) without a message from a leader after which a node's data counts as
/// outdated.
const OUTDATED_AFTER_LEASES: u32 = 5;
/// Longest time that a vote gets, in leases, however slow the disk is.
const MAX_VOTE_LEASES: u32 = 8;
/// Each term that a candidate passes costs a sync. It learns of further ones from the answers.
const MAX_PASSED_TERMS: u64 = 4;

/// Keeps this node's view of the cluster up to date and stands for election when necessary. Members and leader come
/// from Raft, liveness comes from pings.
pub(super) struct ClusterMonitor {
    pub(super) network: Network,
    pub(super) raft: Raft<TypeConfig>,
    pub(super) peer_guard: Arc<PeerGuard>,
    pub(super) view: watch::Sender<ClusterView>,
    /// A leader that no majority has acknowledged for this long counts as none.
    pub(super) quorum_timeout: Duration,
    /// Seconds without a leader before this node became the leader.
    pub(super) failovers: Histogram,
    pub(super) leader_changes: Counter,
    /// Whether this node is cut off from the majority.
    pub(super) isolated: watch::Sender<bool>,
    pub(super) agent_counts: AgentCounts,
    pub(super) contact: Arc<LeaderContact>,
    pub(super) syncs: SyncTimes,
    pub(super) clock: Arc<ClusterClock>,
    pub(super) writer: CommandWriter,
    pub(super) published: Arc<AppliedLedger>,
    pub(super) timing: Timing,
}

/// The last known term, and when it rose.
#[derive(Debug, Default)]
struct Term {
    number: Option<u64>,
    rose_at: Option<Instant>,
}

impl ClusterMonitor {
    pub(super) async fn run(self) {
        let mut metrics = self.raft.metrics();
        let mut ticks = interval(PING_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut unanswered: BTreeSet<NodeId> = BTreeSet::new();
        let mut last_answers: BTreeMap<NodeId, Instant> = BTreeMap::new();
        let mut redialled: BTreeMap<NodeId, Instant> = BTreeMap::new();
        let mut newest_versions = BTreeMap::from([(self.network.node_id, self.timing.newest_version)]);
        let mut pings = JoinSet::new();
        let mut leaderless_since = Some(SystemTime::now());
        let mut failover = FailoverTimer::default();
        let mut statuses: BTreeMap<NodeId, PeerStatus> = BTreeMap::new();
        let (mut term, mut last_leader) = (Term::default(), None);
        let mut is_leaderless = false;
        loop {
            let is_alone = self.view.borrow().leads_alone();
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() { return },
                () = sleep(ELECTION_CHECK_INTERVAL), if is_leaderless => {}
                () = ticks::pause(SWEEP_ALONE_INTERVAL), if is_alone => {}
                _ = ticks.tick(), if !is_alone => {
                    for (node, address) in self.other_members(&metrics) {
                        let silent_since = last_answers.get(&node).or(redialled.get(&node)).copied();
                        if silent_since.is_none_or(|since| since.elapsed() > RECONNECT_AFTER) {
                            if silent_since.is_some() {
                                self.network.peers.search.try_next(node, &address);
                                self.network.peers.drop_channels(node);
                                last_answers.remove(&node);
                            }
                            redialled.insert(node, Instant::now());
                        }
                        if unanswered.insert(node) {
                            pings.spawn(ping(self.network.clone(), node, address, self.timing.ping_timeout()));
                        }
                    }
                }
                Some(answered) = pings.join_next(), if !pings.is_empty() => {
                    let Ok((node, answer, took)) = answered else { continue };
                    unanswered.remove(&node);
                    let answer = answer.filter(|answer| answer.node == node);
                    if answer.is_none() && let Some(peer) = statuses.get_mut(&node) {
                        peer.record_failed_ping(took >= self.timing.ping_timeout());
                    }
                    if let Some(answer) = answer {
                        last_answers.insert(node, Instant::now());
                        self.network.rollback_detector.record_log_index(node, answer.applied);
                        // The result is not needed here: `Consensus::wait_for_failure` reports it.
                        let _ = self.network.rollback_detector.check(node, answer.remembered);
                        newest_versions.insert(node, newest_version(&answer));
                        statuses.insert(node, PeerStatus::from_answer(&answer, Instant::now()));
                        self.agent_counts.set(node, answer.agents);
                        self.clock.observe_ping(node, &answer, took);
                        self.peer_guard.store_members(MemberList {
                            configuration_index: answer.configuration_index,
                            members: answer.members.into_iter().collect(),
                        });
                    }
                }
            }
            let view = self.current_view(&metrics.borrow_and_update(), &last_answers, &newest_versions);
            if let Some(lasted) = failover.update(&view, &last_answers, Instant::now()) {
                self.failovers.observe(lasted.as_secs_f64());
            }
            last_answers.retain(|node, _| view.addresses.contains_key(node));
            statuses.retain(|node, _| view.addresses.contains_key(node));
            redialled.retain(|node, _| view.addresses.contains_key(node));
            newest_versions.retain(|node, _| view.addresses.contains_key(node) || *node == view.node_id);
            record_election_span(&mut leaderless_since, &view);
            let applied = metrics.borrow().last_applied.map_or(0, |log_id| log_id.index);
            for (node, matched) in view.matched.iter().filter(|(node, _)| **node != view.node_id) {
                self.network.rollback_detector.record_log_index(*node, applied.min(*matched));
            }
            self.network.rollback_detector.write_changes();
            if let Some(leader) = view.leader
                && last_leader
                    .replace((leader, view.term))
                    .is_some_and(|before| before != (leader, view.term))
            {
                self.leader_changes.inc();
            }
            is_leaderless = self.become_candidate_if_due(&metrics, &statuses, &mut term).await;
            self.view.send_if_modified(|shown| {
                let changed = *shown != view;
                *shown = view;
                changed
            });
        }
    }

    fn other_members(&self, metrics: &watch::Receiver<Metrics>) -> Vec<(NodeId, String)> {
        metrics
            .borrow()
            .membership_config
            .nodes()
            .filter(|(id, _)| **id != self.network.node_id)
            .map(|(id, member)| (*id, member.peer.clone()))
            .collect()
    }

    /// Stands for election if it is this node's turn. Returns whether that may happen soon, so that the caller checks
    /// again after [`ELECTION_CHECK_INTERVAL`].
    async fn become_candidate_if_due(
        &self,
        metrics: &watch::Receiver<Metrics>,
        statuses: &BTreeMap<NodeId, PeerStatus>,
        term: &mut Term,
    ) -> bool {
        let (now, metrics) = (Instant::now(), metrics.borrow().clone());
        if term.number.replace(metrics.current_term).is_some_and(|before| before != metrics.current_term) {
            term.rose_at = Some(now);
        }
        let lease = self.timing.election_max;
        let round = vote_timeout(lease, self.syncs.slowest()).min(lease * MAX_VOTE_LEASES);
        let voters: Vec<NodeId> = metrics.membership_config.voter_ids().collect();
        let silence = self.silence(&metrics);
        // A message from a leader of this term shows that the vote is over, even if that leader has left the cluster
        // since.
        let since_vote =
            term.rose_at.map(|rose| now.saturating_duration_since(rose)).filter(|since| silence >= *since);
        let no_vote_for = since_vote.map_or(Some(Duration::MAX), |since| since.checked_sub(round));
        let situation = ElectionState {
            now,
            node_id: self.network.node_id,
            voters: &voters,
            leader: metrics.current_leader,
            silence,
            last_log: metrics.last_log_index.unwrap_or_default(),
            peers: statuses,
            no_vote_for,
            turn_delay: round / 2,
            is_clock_off: self.clock.differences().is_off(self.network.node_id),
        };
        let leads = metrics.current_leader == Some(situation.node_id);
        if let Some(to) = self.clock.update(&voters, leads, &self.published.ledger()) {
            let (node_id, writer) = (situation.node_id, self.writer.clone());
            tokio::spawn(async move {
                leader_tasks::commit_as_leader(node_id, &writer, Command::SetClock { to }).await
            });
        }
        let decision = decide(&situation, lease);
        self.raft.runtime_config().elect(decision != ElectionDecision::Wait);
        if decision == ElectionDecision::Stand {
            term.rose_at = Some(now);
            tracing::info!(term = metrics.current_term, silence = ?situation.silence, "no leader: standing for election");
            // In openraft, a member that refuses a candidate with a shorter log keeps its own term. It could then stand
            // for ever in the term that the other has just taken, so it passes such terms.
            for _ in 0..=self.contact.terms_taken_after(metrics.current_term).min(MAX_PASSED_TERMS) {
                // This fails only if Raft has stopped, which `Consensus::wait_for_failure` reports.
                let _ = self.raft.trigger().elect().await;
            }
        }
        let is_isolated = voters.len() > 1 && situation.silence > lease * OUTDATED_AFTER_LEASES;
        self.isolated.send_if_modified(|before| std::mem::replace(before, is_isolated) != is_isolated);
        let leader = metrics.current_leader.filter(|leader| *leader != situation.node_id);
        leader.map_or(metrics.current_leader.is_none(), |leader| {
            statuses.get(&leader).is_some_and(|peer| peer.is_unresponsive || peer.is_handing_over)
        })
    }

    /// Returns the time since a majority acknowledged this leader, or since this follower received a message from a
    /// leader.
    fn silence(&self, metrics: &Metrics) -> Duration {
        if metrics.current_leader == Some(self.network.node_id) {
            return metrics.millis_since_quorum_ack.map(Duration::from_millis).unwrap_or_default();
        }
        self.contact.silence()
    }

    fn current_view(
        &self,
        metrics: &Metrics,
        last_answers: &BTreeMap<NodeId, Instant>,
        newest_versions: &BTreeMap<NodeId, u16>,
    ) -> ClusterView {
        let membership = metrics.membership_config.membership();
        let own = self.network.node_id;
        let is_live = |node: NodeId| {
            node == own
                || last_answers.get(&node).is_some_and(|at| at.elapsed() <= self.timing.liveness_timeout())
                || is_planted(PlantedFault::DeadOwner)
        };
        let voters: Vec<NodeId> = membership.voter_ids().collect();
        // In openraft a leader that has lost its majority remains the leader, and members that it still reaches
        // follow it.
        let is_followed = |leader: &NodeId| {
            if *leader == own {
                let acknowledged = metrics.millis_since_quorum_ack.map(Duration::from_millis);
                acknowledged.is_some_and(|ago| ago <= self.quorum_timeout)
            } else {
                self.silence(metrics) <= self.timing.election_max * OUTDATED_AFTER_LEASES
                    && voters.iter().filter(|voter| is_live(**voter)).count() * 2 > voters.len()
            }
        };
        ClusterView {
            node_id: own,
            leader: metrics.current_leader.filter(is_followed),
            term: metrics.current_term,
            voters,
            learners: membership.learner_ids().collect(),
            addresses: membership
                .nodes()
                .map(|(id, member)| (*id, (member.peer.clone(), member.agent.clone())))
                .collect(),
            live: membership.nodes().map(|(id, _)| *id).filter(|id| is_live(*id)).collect(),
            matched: metrics
                .replication
                .iter()
                .flatten()
                .filter_map(|(id, matched)| Some((*id, matched.as_ref()?.index)))
                .collect(),
            newest_versions: newest_versions.clone(),
        }
    }
}

/// Returns the newest version that a member supports.
fn newest_version(answer: &PingResponse) -> u16 {
    u16::try_from(answer.newest_version).unwrap_or(u16::MAX).max(OLDEST_VERSION)
}

/// Records a span for the time in which this node knew no leader. Only the new leader records one.
fn record_election_span(leaderless_since: &mut Option<SystemTime>, view: &ClusterView) {
    if view.leader.is_none() {
        leaderless_since.get_or_insert_with(SystemTime::now);
    } else if let Some(since) = leaderless_since.take()
        && view.leader == Some(view.node_id)
    {
        let mut span = LateSpan::child("raft.election", since, "");
        span.set("leader", view.node_id.to_string());
        span.set("term", i64::try_from(view.term).unwrap_or(i64::MAX));
    }
}

/// Requests from every member what it remembers of this node, before this node participates in Raft.
///
/// Errors: this node's data directory is older than what a member remembers.
pub(super) async fn check_for_rollback(
    network: &Network,
    members: impl Iterator<Item = (NodeId, String)>,
    patience: Duration,
) -> Result<(), Rollback> {
    let mut pings = JoinSet::new();
    for (node, address) in members {
        pings.spawn(ping(network.clone(), node, address, patience));
    }
    while let Some(answered) = pings.join_next().await {
        if let Ok((node, Some(answer), _)) = answered
            && answer.node == node
        {
            network.rollback_detector.check(node, answer.remembered)?;
        }
    }
    network.rollback_detector.found().map_or(Ok(()), Err)
}

async fn ping(
    network: Network,
    node: NodeId,
    address: String,
    patience: Duration,
) -> (NodeId, Option<PingResponse>, Duration) {
    let answered = async {
        let channel = network.peers.channel(node, &address, ChannelUse::Raft).ok()?;
        let request = PingRequest {
            cluster: network.cluster.clone(),
            from: network.node_id,
            to: node,
            address: network.peers.search.own(),
            ..PingRequest::default()
        };
        let request = network.rollback_detector.fill_ping(request, node);
        RaftServiceClient::new(channel).ping(request).await.ok().map(tonic::Response::into_inner)
    };
    let began = Instant::now();
    let answer = timeout(patience, answered).await.ok().flatten();
    if let Some(successor) = answer.as_ref().filter(|answer| !answer.replaced_at.is_empty()) {
        network.rollback_detector.record_replacement(successor.node, &successor.replaced_at);
    }
    (node, answer, began.elapsed())
}
