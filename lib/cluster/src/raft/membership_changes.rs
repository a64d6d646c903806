//! Changes the members of the cluster, on the leader.

use super::{
    configuration::{Member, Metrics, TypeConfig},
    consensus::Consensus,
    types::{ClusterView, MembershipError, ProposeError, ReadError},
};
use netguard_core::{identity::Role, shard::NodeId, trace::TraceParent};
use netguard_daemon::telemetry::LateSpan;
use netguard_ledger::{Actor, Command, RequestId};
use netguard_proto::{peer, peer::change_membership_request::Of, v1::ReplaceCoordinatorRequest};
use openraft::{
    ChangeMembers, EffectiveMembership, Raft,
    error::{ChangeMembershipError, ClientWriteError, Fatal, RaftError},
};
use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::time::{sleep, timeout};

/// Time within which a new node has to load the snapshot and the log.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// Delay before the liveness of a member is judged. A member that has just died still counts as live, and a new leader
/// has not received any answers yet.
const LIVENESS_DELAY: Duration = Duration::from_secs(2);
/// Time after that in which a live member answers a ping, even if its host is busy.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after which the leader takes the second step of a membership change itself. Raft needs two steps, and the
/// requester may go away after the first.
const SECOND_STEP_TIMEOUT: Duration = Duration::from_secs(5);

type WriteError = RaftError<u64, ClientWriteError<u64, Member>>;
const ADD_SPAN: &str = "raft.add_member";
const REMOVE_SPAN: &str = "raft.remove_member";

type Members = Arc<EffectiveMembership<u64, Member>>;

/// Why this node did not make a membership change.
pub(super) enum ChangeFailure {
    NotLeader,
    Error(MembershipError),
}

impl From<MembershipError> for ChangeFailure {
    fn from(error: MembershipError) -> Self {
        Self::Error(error)
    }
}

impl From<ReadError> for ChangeFailure {
    fn from(error: ReadError) -> Self {
        Self::Error(match error {
            ReadError::Unavailable { waited } => MembershipError::Unavailable { waited },
            ReadError::Stopped(why) => MembershipError::Stopped(why),
        })
    }
}

impl From<Fatal<u64>> for ChangeFailure {
    fn from(fatal: Fatal<u64>) -> Self {
        Self::Error(MembershipError::Stopped(fatal.to_string()))
    }
}

impl From<WriteError> for ChangeFailure {
    fn from(error: WriteError) -> Self {
        match error {
            RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => Self::NotLeader,
            RaftError::APIError(ClientWriteError::ChangeMembershipError(
                ChangeMembershipError::LearnerNotFound(missing),
            )) => Self::Error(MembershipError::NotMember(missing.node_id)),
            RaftError::APIError(ClientWriteError::ChangeMembershipError(_)) => {
                Self::Error(MembershipError::InProgress)
            }
            RaftError::Fatal(fatal) => fatal.into(),
        }
    }
}

/// Makes a change of one member within a span.
async fn traced(
    name: &'static str,
    member: NodeId,
    change: impl Future<Output = Result<u64, ChangeFailure>>,
) -> Result<u64, ChangeFailure> {
    let mut span = LateSpan::child(name, SystemTime::now(), "");
    span.set("member", member.to_string());
    change.await.inspect_err(|failure| match failure {
        ChangeFailure::NotLeader => span.set_error("this coordinator is no longer the leader"),
        ChangeFailure::Error(error) => span.set_error(error),
    })
}

impl Consensus {
    pub(super) async fn change_as_leader(&self, actor: &Actor, change: &Of) -> Result<u64, ChangeFailure> {
        if self.inner.raft.metrics().borrow().current_leader != Some(self.inner.node_id) {
            return Err(ChangeFailure::NotLeader);
        }
        // A new leader may not have applied everything yet, such as the enrolment of the node that it has to add.
        self.ensure_linearizable().await?;
        match change {
            Of::Add(add) => {
                let member = Member { peer: add.peer_address.clone(), agent: add.agent_address.clone() };
                let replaced = self.dead_members_at(&member.peer, add.id, None).await?;
                traced(ADD_SPAN, add.id, self.add_as_leader(actor, add.id, member, replaced)).await
            }
            Of::Replace(replace) => self.replace_as_leader(actor, replace).await,
            Of::Remove(remove) => {
                traced(REMOVE_SPAN, remove.id, self.remove_as_leader(actor, remove.id)).await
            }
        }
    }

    async fn replace_as_leader(
        &self,
        actor: &Actor,
        replace: &ReplaceCoordinatorRequest,
    ) -> Result<u64, ChangeFailure> {
        let &ReplaceCoordinatorRequest { replaced: old, id, force, .. } = replace;
        let member = Member { peer: replace.peer_address.clone(), agent: replace.agent_address.clone() };
        let mut replaced = self.dead_members_at(&member.peer, id, Some(old)).await?;
        let members = self.current_members().await?;
        if members.get_node(&old).is_some() && old != id {
            if !force && self.find_live_member(&BTreeSet::from([old])).await.is_some() {
                return Err(MembershipError::Alive(old).into());
            }
            replaced.insert(old);
        } else if members.get_node(&id).is_none() {
            return Err(MembershipError::NotMember(old).into());
        }
        traced(ADD_SPAN, id, self.add_as_leader(actor, id, member, replaced)).await
    }

    /// Returns the members at this address other than `id` and `named`. They must be dead, since messages to the
    /// address now arrive at `id`.
    ///
    /// Errors: one of them is live.
    async fn dead_members_at(
        &self,
        address: &str,
        id: NodeId,
        named: Option<NodeId>,
    ) -> Result<BTreeSet<NodeId>, ChangeFailure> {
        let members = self.current_members().await?;
        let at_address = members.nodes().filter(|(node, member)| **node != id && member.peer == address);
        let at_address: BTreeSet<NodeId> =
            at_address.map(|(node, _)| *node).filter(|node| Some(*node) != named).collect();
        match self.find_live_member(&at_address).await {
            Some(id) => Err(MembershipError::AddressTaken { id, address: address.to_owned() }.into()),
            None => Ok(at_address),
        }
    }

    /// Returns one of these members that is live, if there is one.
    async fn find_live_member(&self, members: &BTreeSet<NodeId>) -> Option<NodeId> {
        if members.is_empty() {
            return None;
        }
        sleep(LIVENESS_DELAY).await;
        let find = |view: &ClusterView| members.iter().copied().find(|member| view.live.contains(member));
        let mut view = self.cluster();
        match timeout(ANSWER_TIMEOUT, view.wait_for(|view| find(view).is_some())).await {
            Ok(Ok(view)) => find(&view),
            _ => None,
        }
    }

    /// Returns the members from Raft's own state. Raft's metrics may be a step behind it.
    async fn current_members(&self) -> Result<Members, ChangeFailure> {
        Ok(self.inner.raft.with_raft_state(|state| state.membership_state.effective().clone()).await?)
    }

    /// Makes a node a voter and removes others in one change. Returns the log index of the change.
    async fn add_as_leader(
        &self,
        actor: &Actor,
        id: NodeId,
        member: Member,
        replaced: BTreeSet<NodeId>,
    ) -> Result<u64, ChangeFailure> {
        let members = self.current_members().await?;
        let is_voter = members.voter_ids().any(|voter| voter == id);
        if let Some(known) = members.get_node(&id) {
            if *known != member {
                if !replaced.is_empty() || !self.answers_at(id, &member.peer).await {
                    return Err(MembershipError::AlreadyMember { id, address: known.peer.clone() }.into());
                }
                self.record_change(actor, format!("move coordinator {id} to {}", member.peer)).await?;
                let _lock = self.inner.membership_lock.lock().await;
                let moved = self
                    .inner
                    .raft
                    .change_membership(ChangeMembers::SetNodes([(id, member)].into()), false)
                    .await?;
                return Ok(moved.log_id.index);
            }
            if is_voter && replaced.is_empty() && members.get_joint_config().len() == 1 {
                return Ok(members.log_id().map_or(0, |log_id| log_id.index));
            }
        }
        let enrolled = self
            .ledger()
            .agent(Role::Coordinator, &id.to_string())
            .is_some_and(|agent| agent.revoked.is_none());
        if !enrolled {
            return Err(MembershipError::NotEnrolled { id }.into());
        }
        if !is_voter {
            self.add_learner(id, &member).await?;
        }
        let address = member.peer;
        for old in &replaced {
            // Recorded before the change, because a leader that removes itself cannot write afterwards.
            self.record_change(actor, format!("replace coordinator {old} by {id} at {address}")).await?;
            self.revoke_other(actor, *old, format!("replaced by coordinator {id}")).await?;
        }
        let index = self.change_voters(Some(id), &replaced).await?;
        if replaced.is_empty() {
            self.record_change(actor, format!("add coordinator {id} at {address}")).await?;
        }
        Ok(index)
    }

    async fn answers_at(&self, id: NodeId, address: &str) -> bool {
        let Ok(channel) = self.inner.peers.dial(id, address) else { return false };
        let request = peer::GetLocalStateRequest { counts_only: true, ..Default::default() };
        let answer = timeout(
            ANSWER_TIMEOUT,
            peer::cluster_service_client::ClusterServiceClient::new(channel).get_local_state(request),
        )
        .await;
        matches!(answer, Ok(Ok(state)) if state.get_ref().node == id)
    }

    /// Returns whether a coordinator that a recovery has replaced runs at its address. The attempt reports the recovery to it,
    /// which stops it.
    pub fn finds_replaced<'a>(
        &'a self,
        id: NodeId,
        address: &'a str,
    ) -> netguard_daemon::BoxFuture<'a, bool> {
        Box::pin(async move {
            let Ok(channel) = self.inner.peers.dial(id, address) else { return false };
            let own = self.cluster().borrow().addresses.get(&self.inner.node_id).cloned();
            let request = peer::PingRequest {
                cluster: self.ledger().cluster().to_owned(),
                from: self.inner.node_id,
                to: id,
                replaced_at: own.map(|(_, agents)| agents).unwrap_or_default(),
                ..Default::default()
            };
            let answer = timeout(
                ANSWER_TIMEOUT,
                peer::raft_service_client::RaftServiceClient::new(channel).ping(request),
            )
            .await;
            // Only that node gets as far as checking the membership of the sender.
            matches!(answer, Ok(Err(status)) if status.code() == tonic::Code::PermissionDenied)
        })
    }

    /// Adds a node as a learner and waits until it has the log.
    async fn add_learner(&self, id: NodeId, member: &Member) -> Result<(), ChangeFailure> {
        let raft = &self.inner.raft;
        let learner = raft.add_learner(id, member.clone(), false).await?;
        let caught_up = |metrics: &Metrics| self.is_known_to_live_voters(metrics, id, learner.log_id.index);
        let mut metrics = raft.metrics();
        let leads = |metrics: &Metrics| metrics.current_leader == Some(self.inner.node_id);
        let decided = metrics.wait_for(|metrics| !leads(metrics) || caught_up(metrics));
        let still_leads = async { decided.await.is_ok_and(|metrics| leads(&metrics)) };
        let why = tokio::select! {
            biased;
            too_old = self.wait_for_old_version(id) => too_old,
            finished = timeout(CATCH_UP_TIMEOUT, still_leads) => match finished {
                Ok(true) => return Ok(()),
                Ok(false) => return Err(ChangeFailure::NotLeader),
                Err(_) => {
                    MembershipError::NotCaughtUp { id, address: member.peer.clone(), waited: CATCH_UP_TIMEOUT }
                }
            },
        };
        let _ = raft.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([id])), false).await;
        Err(why.into())
    }

    /// Resolves when a node reports that it does not support the cluster's version.
    async fn wait_for_old_version(&self, id: NodeId) -> MembershipError {
        let spoken = self.ledger().version();
        let newest = |view: &ClusterView| view.newest_versions.get(&id).copied();
        let mut view = self.cluster();
        let found = view.wait_for(|view| newest(view).is_some_and(|newest| newest < spoken)).await;
        match found.ok().and_then(|view| newest(&view)) {
            Some(newest) => MembershipError::TooOld { id, newest, spoken },
            // The channel is closed, so this node is stopping.
            None => std::future::pending().await,
        }
    }

    /// Returns whether the new node has the log and every live voter has the entry that adds it. A voter without that
    /// entry would refuse to vote for the new node, and these two might be the only ones left.
    fn is_known_to_live_voters(&self, metrics: &Metrics, id: NodeId, learner_index: u64) -> bool {
        let Some(replication) = &metrics.replication else { return false };
        let matched =
            |node: &NodeId| replication.get(node).copied().flatten().map_or(0, |log_id| log_id.index);
        let live = self.cluster().borrow().live.clone();
        matched(&id) >= learner_index
            && metrics
                .membership_config
                .voter_ids()
                .filter(|voter| *voter != self.inner.node_id && live.contains(voter))
                .all(|voter| matched(&voter) >= learner_index)
    }

    /// Replaces the voters in one change. While it is in progress, Raft needs a majority of the old and one of the new
    /// voters, so that a dead voter and its replacement never count together. Returns the log index of the change.
    async fn change_voters(
        &self,
        new: Option<NodeId>,
        removed: &BTreeSet<NodeId>,
    ) -> Result<u64, ChangeFailure> {
        let raft = &self.inner.raft;
        let _lock = self.inner.membership_lock.lock().await;
        let members = self.current_members().await?;
        // The last configuration is the target of an unfinished change.
        let voters = members.get_joint_config().last().into_iter().flatten().copied();
        let voters: BTreeSet<NodeId> = voters.filter(|voter| !removed.contains(voter)).chain(new).collect();
        let changed = raft.change_membership(ChangeMembers::ReplaceAllVoters(voters), false).await?;
        let mut index = changed.log_id.index;
        let learners: BTreeSet<NodeId> =
            members.membership().learner_ids().filter(|learner| removed.contains(learner)).collect();
        if !learners.is_empty() {
            let changed = raft.change_membership(ChangeMembers::RemoveNodes(learners), false).await?;
            index = changed.log_id.index;
        }
        removed.iter().for_each(|node| self.inner.peers.drop_channels(*node));
        Ok(index)
    }

    async fn remove_as_leader(&self, actor: &Actor, id: NodeId) -> Result<u64, ChangeFailure> {
        let members = self.current_members().await?;
        if members.get_node(&id).is_none() {
            let agent = self.ledger().agent(Role::Coordinator, &id.to_string()).cloned();
            let Some(agent) = agent else { return Err(MembershipError::NotMember(id).into()) };
            if agent.revoked.is_none() {
                self.revoke(actor, id, "removed from the cluster".to_owned()).await?;
            }
            return Ok(members.log_id().map_or(0, |log_id| log_id.index));
        }
        if members.voter_ids().all(|voter| voter == id) {
            return Err(MembershipError::LastVoter(id).into());
        }
        // Recorded before the change, because a leader that removes itself cannot write afterwards.
        self.record_change(actor, format!("remove coordinator {id}")).await?;
        self.revoke_other(actor, id, "removed from the cluster".to_owned()).await?;
        self.change_voters(None, &BTreeSet::from([id])).await
    }

    /// Revokes the certificate of another node. If the leader revoked its own one, the others would refuse its
    /// messages, and two coordinators could never complete the change; the node that requested the change revokes
    /// it afterwards.
    async fn revoke_other(&self, actor: &Actor, id: NodeId, reason: String) -> Result<(), ChangeFailure> {
        if id == self.inner.node_id { Ok(()) } else { self.revoke(actor, id, reason).await }
    }

    pub(super) async fn revoke(
        &self,
        actor: &Actor,
        id: NodeId,
        reason: String,
    ) -> Result<(), ChangeFailure> {
        self.write(actor, Command::AgentRevoke { role: Role::Coordinator, agent: id.to_string(), reason })
            .await
    }

    async fn record_change(&self, actor: &Actor, what: String) -> Result<(), ChangeFailure> {
        self.write(actor, Command::MembershipChanged { what }).await
    }

    async fn write(&self, actor: &Actor, command: Command) -> Result<(), ChangeFailure> {
        let id = RequestId(rand::random());
        match self.propose(id, actor.clone(), TraceParent::default(), command).await {
            Ok(_) => Ok(()),
            Err(ProposeError::Stopped(why)) => Err(MembershipError::Stopped(why).into()),
            Err(ProposeError::Unavailable { waited }) => Err(MembershipError::Unavailable { waited }.into()),
            Err(ProposeError::TooLarge { .. } | ProposeError::NeedsUpgrade(_)) => {
                Err(ChangeFailure::NotLeader)
            }
        }
    }
}

/// Finishes membership changes that stopped after their first step because the leader died or the requester went away.
/// Until then Raft needs two majorities.
pub(super) async fn finish_changes(node_id: NodeId, raft: Raft<TypeConfig>) {
    let mut metrics = raft.metrics();
    let unfinished = |metrics: &Metrics| {
        metrics.current_leader == Some(node_id)
            && metrics.membership_config.membership().get_joint_config().len() > 1
    };
    while metrics.wait_for(unfinished).await.is_ok() {
        let ended = timeout(SECOND_STEP_TIMEOUT, metrics.wait_for(|metrics| !unfinished(metrics))).await;
        match ended.map(|seen| seen.is_ok()) {
            Ok(true) => {}
            Ok(false) => return,
            // A change that adds nobody moves the cluster to the last configuration.
            Err(_) => {
                match raft.change_membership(ChangeMembers::AddVoterIds(BTreeSet::new()), false).await {
                    Ok(_) => tracing::info!(
                        "finished a membership change that another leader or requester had left unfinished"
                    ),
                    Err(error) => {
                        tracing::debug!(%error, "could not finish a membership change, trying again")
                    }
                }
            }
        }
    }
}
