//! Replaces one coordinator by another.

use super::cluster::{Cluster, change_members, until, wait_for};
use crate::{
    raft::{ClusterView, Consensus, MembershipError, Replacement, configuration::Member},
    store::StoreKind,
};
use netguard_core::identity::Role;
use netguard_ledger::Actor;
use openraft::ChangeMembers;
use std::collections::BTreeSet;

/// Kills a follower and starts a new node that is not a member yet. Returns the leader, the id of the killed node and
/// that of the new one.
async fn lose_coordinator(cluster: &mut Cluster, at_its_address: bool) -> (Consensus, u64, u64) {
    let lost = if cluster.leader_id().await == 3 { 2 } else { 3 };
    cluster.kill(lost).await;
    for node in cluster.nodes.values() {
        wait_for(&mut node.consensus.cluster(), |view| !view.live.contains(&lost)).await;
    }
    let leader = cluster.node(cluster.leader_id().await).clone();
    let new = cluster.enrol().await;
    if at_its_address {
        cluster.move_to_address_of(new, lost);
    }
    cluster.start(new).await;
    (leader, lost, new)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_does_not_answer_for_the_dead_one_at_its_address() {
    let mut cluster = Cluster::with_steady_leader(StoreKind::Sled).await;
    let (leader, lost, new) = lose_coordinator(&mut cluster, true).await;
    let acknowledged = |node| leader.cluster().borrow().matched.get(&node).copied();
    let by_the_dead = acknowledged(lost);
    for n in 0..10 {
        cluster.block(&leader, n).await;
    }
    let member = Member { peer: cluster.address(new), agent: format!("agents:{new}") };
    let learner = leader.inner.raft.add_learner(new, member, false).await.unwrap();
    until("the new node has the log", async || (acknowledged(new)? >= learner.log_id.index).then_some(()))
        .await;
    assert_eq!(acknowledged(lost), by_the_dead, "another node answered for the dead one");
    assert!(!leader.cluster().borrow().live.contains(&lost));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_added_at_a_dead_members_address_replaces_it() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    let (_, lost, new) = lose_coordinator(&mut cluster, true).await;
    cluster.add(new).await;
    // The new node receives both steps of the change later than the majority. After the first one, the dead member
    // still counts.
    let is_complete = |view: &ClusterView| view.voters.contains(&new) && !view.addresses.contains_key(&lost);
    let view = wait_for(&mut cluster.node(new).cluster(), is_complete).await;
    assert_eq!(view.voters.len(), 3, "{view:?}");
    // Removing the dead member by hand afterwards has no effect.
    change_members(|| cluster.node(1).remove_member(Actor::Leader(1), lost)).await;
    cluster.block(cluster.node(new), 1).await;
    cluster.assert_equal_ledgers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_member_is_replaced_in_one_change_and_a_live_one_only_by_force() {
    let mut cluster = Cluster::with_steady_leader(StoreKind::Sled).await;
    let (leader, lost, new) = lose_coordinator(&mut cluster, false).await;
    let (peer_address, agent_address) = (cluster.address(new), format!("agents:{new}"));
    let replace = |replaced, force| {
        let (peer_address, agent_address) = (peer_address.clone(), agent_address.clone());
        let request = Replacement { replaced, id: new, peer_address, agent_address, force };
        leader.replace_member(Actor::Leader(1), request)
    };
    let alive = if leader.node_id() == 1 { 2 } else { 1 };
    assert_eq!(replace(alive, false).await, Err(MembershipError::Alive(alive)));
    assert_eq!(replace(9, false).await, Err(MembershipError::NotMember(9)));

    let mut metrics = leader.inner.raft.metrics();
    let seen = tokio::spawn(async move {
        let mut seen = BTreeSet::new();
        loop {
            let voters =
                metrics.borrow_and_update().membership_config.membership().get_joint_config().clone();
            let done = voters.len() == 1 && voters[0].contains(&new);
            seen.insert(voters);
            if done || metrics.changed().await.is_err() {
                return seen;
            }
        }
    });
    replace(lost, false).await.unwrap();
    let (before, after) = (BTreeSet::from([1, 2, 3]), BTreeSet::from([leader.node_id(), alive, new]));
    for voters in seen.await.unwrap() {
        let only_these = voters.iter().all(|voters| *voters == before || *voters == after);
        assert!(only_these, "there were four voters with a dead one among them: {voters:?}");
    }
    let revoked = |node: u64| {
        leader.ledger().agent(Role::Coordinator, &node.to_string()).is_some_and(|row| row.revoked.is_some())
    };
    assert!(revoked(lost));
    replace(lost, false).await.expect("repeating a finished change has no effect");

    // With `force`, a live member is replaced too.
    let newest = cluster.enrol().await;
    cluster.start(newest).await;
    let (peer_address, agent_address) = (cluster.address(newest), format!("agents:{newest}"));
    let request = Replacement { replaced: alive, id: newest, peer_address, agent_address, force: true };
    leader.replace_member(Actor::Leader(1), request).await.unwrap();
    assert!(revoked(alive));
    cluster.kill(alive).await;
    cluster.block(cluster.node(newest), 1).await;
    cluster.assert_equal_ledgers().await;
}

/// The requester of a change may go away before it is finished.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unfinished_membership_change_is_finished_by_the_leader() {
    let cluster = Cluster::with_steady_leader(StoreKind::Redb).await;
    let leader = cluster.node(cluster.leader_id().await);
    let stays = if leader.node_id() == 1 { 2 } else { 1 };
    let voters = BTreeSet::from([leader.node_id(), stays]);
    let mut metrics = leader.inner.raft.metrics();
    tokio::select! {
        biased;
        begun = metrics.wait_for(|now| now.membership_config.membership().get_joint_config().len() == 2) => {
            begun.unwrap();
        }
        done = leader.inner.raft.change_membership(ChangeMembers::ReplaceAllVoters(voters), false) => {
            panic!("the change was finished before it could be interrupted: {done:?}")
        }
    }
    wait_for(&mut metrics, |now| now.membership_config.membership().get_joint_config().len() == 1).await;
    let view = wait_for(&mut cluster.node(stays).cluster(), |view| view.voters.len() == 2).await;
    assert_eq!(view.addresses.len(), 2, "{view:?}");
}
