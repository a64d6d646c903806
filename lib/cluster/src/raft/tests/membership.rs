//! Adds and removes members while the cluster runs.

use super::cluster::{CLUSTER, Cluster, PATIENCE, change_members, until, wait_for};
use crate::{
    raft::{ClusterView, MembershipError, Timing, stored::encode},
    store::StoreKind,
};
use netguard_core::identity::Role;
use netguard_daemon::client;
use netguard_ledger::Actor;
use netguard_proto::{
    PEER_SERVER_NAME,
    peer::{PingRequest, RaftMessage, raft_service_client::RaftServiceClient},
};
use openraft::{Vote, raft::VoteRequest};
use std::time::Duration;
use tonic::Code;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_are_added_and_removed() {
    let mut cluster = Cluster::with_steady_leader(StoreKind::Sled).await;
    let are_live_voters = |view: &ClusterView| view.voters == [1, 2, 3] && view.live == [1, 2, 3];
    let view = wait_for(&mut cluster.node(2).cluster(), are_live_voters).await;
    assert_eq!(view.learners, Vec::<u64>::new());
    assert_eq!(view.addresses[&3], (cluster.address(3), "agents:3".to_owned()));

    let add = |id, address: &str| {
        cluster.node(2).add_member(Actor::Leader(1), id, address.to_owned(), "agents:9".to_owned())
    };
    assert_eq!(add(9, "host:1").await, Err(MembershipError::NotEnrolled { id: 9 }));
    assert_eq!(add(4, "nowhere").await, Err(MembershipError::Address("nowhere".into())));
    assert!(matches!(add(3, "host:1").await, Err(MembershipError::AlreadyMember { id: 3, .. })));
    assert_eq!(cluster.node(2).remove_member(Actor::Leader(1), 9).await, Err(MembershipError::NotMember(9)));

    // A dead member is removed, and its certificate is revoked.
    let survivor = cluster.leader_id().await;
    let removed = if survivor == 3 { 2 } else { 3 };
    cluster.kill(removed).await;
    change_members(|| cluster.node(survivor).remove_member(Actor::Leader(1), removed)).await;
    for node in cluster.nodes.values() {
        let view = wait_for(&mut node.consensus.cluster(), |view| view.voters.len() == 2).await;
        assert!(!view.addresses.contains_key(&removed));
        until("the removed node is revoked", async || {
            let ledger = node.consensus.ledger();
            ledger.agent(Role::Coordinator, &removed.to_string()).unwrap().revoked.is_some().then_some(())
        })
        .await;
    }

    // The removed node starts again without knowing of its removal. The members ignore it, so its higher terms do not
    // affect them.
    let before = cluster.node(survivor).cluster().borrow().term;
    cluster.start(removed).await;
    until("the removed node has a higher term", async || {
        cluster.node(removed).inner.raft.trigger().elect().await.unwrap();
        (cluster.node(removed).cluster().borrow().term >= before + 4).then_some(())
    })
    .await;
    let campaigns = cluster.node(removed).cluster().borrow().clone();
    cluster.block(cluster.node(survivor), 1).await;
    assert!(cluster.node(survivor).cluster().borrow().term < campaigns.term);
    cluster.kill(removed).await;

    // The next node gets a new id.
    let id = cluster.enrol().await;
    assert_eq!(id, 4);
    cluster.start(id).await;
    cluster.add(id).await;
    cluster.block(cluster.node(id), 2).await;
    cluster.assert_equal_ledgers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_removes_itself() {
    let mut cluster = Cluster::with_steady_leader(StoreKind::Redb).await;
    let leader = cluster.leader_id().await;
    cluster.node(leader).remove_member(Actor::Leader(leader), leader).await.unwrap();
    cluster.kill(leader).await;
    cluster.block(cluster.leader(), 1).await;
    cluster.assert_equal_ledgers().await;
    wait_for(&mut cluster.leader().cluster(), |view| view.voters.len() == 2).await;
}

/// Raft makes one change after the other.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn coordinators_that_join_at_the_same_time_all_become_members() {
    let mut cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    for id in [2, 3, 4] {
        assert_eq!(cluster.enrol().await, id);
        cluster.start(id).await;
    }
    tokio::join!(cluster.add(2), cluster.add(3), cluster.add(4));
    for node in cluster.nodes.values() {
        wait_for(&mut node.consensus.cluster(), |view| view.voters == [1, 2, 3, 4]).await;
    }
    cluster.assert_equal_ledgers().await;
}

/// In openraft a leader remains the leader without its majority, and the members that it still reaches follow it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_majority_does_not_count_as_leader() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    let fourth = cluster.enrol().await;
    cluster.start(fourth).await;
    cluster.add(fourth).await;
    let leader = cluster.leader_id().await;
    let followers: Vec<u64> = (1..=fourth).filter(|node| *node != leader).collect();
    for follower in &followers[1..] {
        cluster.kill(*follower).await;
    }
    for node in [leader, followers[0]] {
        wait_for(&mut cluster.node(node).cluster(), |view| view.leader.is_none() && view.live.len() == 2)
            .await;
    }

    cluster.start(followers[1]).await;
    for node in [leader, followers[0]] {
        wait_for(&mut cluster.node(node).cluster(), |view| view.leader.is_some()).await;
    }
    cluster.block(cluster.leader(), 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_hands_over_before_it_stops() {
    let cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let leader = cluster.leader_id().await;
    let node = cluster.node(leader);
    // A leader hands over only to members that answer, and on a busy machine they may all be late.
    until("another node is the leader", async || {
        wait_for(&mut node.cluster(), |view| view.live.len() == 3).await;
        node.hand_over_leadership(PATIENCE).await;
        node.cluster().borrow().leader.filter(|new| *new != leader)
    })
    .await;
    cluster.block(node, 1).await;
    cluster.assert_equal_ledgers().await;

    // The only member has no successor, so it remains the leader.
    let alone = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    alone.node(1).hand_over_leadership(PATIENCE).await;
    assert_eq!(alone.node(1).cluster().borrow().leader, Some(1));
    alone.block(alone.node(1), 1).await;
}

/// Nodes accept messages only from members, but a node that was away must still follow a leader that was added
/// meanwhile.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_follows_a_leader_added_meanwhile() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let away = if cluster.leader_id().await == 3 { 2 } else { 3 };
    cluster.kill(away).await;
    let new = cluster.enrol().await;
    cluster.start(new).await;
    cluster.add(new).await;
    // The new node starts again with shorter timeouts, so that it is the first to stand for election in a new term.
    cluster.kill(new).await;
    cluster.timing = Timing {
        heartbeat: Duration::from_millis(20),
        election_min: Duration::from_millis(60),
        election_max: Duration::from_millis(100),
        ..Timing::default()
    };
    cluster.start(new).await;
    cluster.timing = Timing::default();
    until("the new node is the leader", async || {
        cluster.node(new).inner.raft.trigger().elect().await.unwrap();
        let mut view = cluster.node(new).cluster();
        let led =
            tokio::time::timeout(Duration::from_secs(1), view.wait_for(|view| view.leader == Some(new)));
        led.await.is_ok().then_some(())
    })
    .await;
    cluster.block(cluster.node(new), 1).await;
    cluster.start(away).await;
    // While the new node leads, the others need no election, so the node that was away finds no other leader.
    wait_for(&mut cluster.node(away).cluster(), |view| view.leader.is_some() && view.voters.len() == 4).await;
    cluster.assert_equal_ledgers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_voter_cannot_be_removed() {
    let cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    assert_eq!(cluster.node(1).remove_member(Actor::Leader(1), 1).await, Err(MembershipError::LastVoter(1)));
    cluster.block(cluster.node(1), 1).await;
}

/// Bad input 44: the highest possible term, from a node that is not a member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_term_from_an_unauthorised_sender_is_ignored() {
    let cluster = Cluster::with_one_node(StoreKind::Sled, Timing::default()).await;
    let term = cluster.node(1).cluster().borrow().term;
    let vote = |cluster: &str, from: u64, candidate: u64| RaftMessage {
        cluster: cluster.into(),
        from,
        to: 1,
        body: encode(&VoteRequest::new(Vote::new(u64::MAX, candidate), None), 3).unwrap(),
    };
    let caller = |id: u64| {
        let identity = cluster.identity(id);
        let channel = client::connect_lazy(&identity, &cluster.socket(1), PEER_SERVER_NAME).unwrap();
        RaftServiceClient::new(channel)
    };
    for (certificate, message, wanted) in [
        (9, vote(CLUSTER, 9, 9), Code::PermissionDenied),
        (9, vote(CLUSTER, 1, 1), Code::PermissionDenied),
        (1, vote("other", 1, 1), Code::FailedPrecondition),
        // The first message is for a node that had this address before. The second names no receiver, as before version
        // 4.
        (1, RaftMessage { to: 2, ..vote(CLUSTER, 1, 1) }, Code::FailedPrecondition),
        (1, RaftMessage { to: 0, ..vote(CLUSTER, 1, 1) }, Code::FailedPrecondition),
        (1, vote(CLUSTER, 1, 9), Code::PermissionDenied),
        (1, RaftMessage { body: vec![0xff; 3], ..vote(CLUSTER, 1, 1) }, Code::InvalidArgument),
    ] {
        let refused = caller(certificate).vote(message).await.unwrap_err();
        assert_eq!(refused.code(), wanted, "{refused}");
    }
    for refused in [
        caller(9).append_entries(vote(CLUSTER, 9, 9)).await.unwrap_err(),
        caller(9).install_snapshot(vote(CLUSTER, 9, 9)).await.unwrap_err(),
        caller(9)
            .ping(PingRequest { cluster: CLUSTER.into(), from: 9, to: 1, ..PingRequest::default() })
            .await
            .map(|_| RaftMessage::default())
            .unwrap_err(),
    ] {
        assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    }
    cluster.block(cluster.node(1), 1).await;
    assert_eq!(cluster.node(1).cluster().borrow().term, term);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_added_although_all_members_of_its_snapshot_are_gone() {
    let mut cluster = Cluster::with_one_node(StoreKind::Redb, Timing::default()).await;
    cluster.block(cluster.node(1), 1).await;
    let raft = cluster.node(1).inner.raft.clone();
    raft.trigger().snapshot().await.unwrap();
    let snapshot = until("a snapshot", async || raft.metrics().borrow().snapshot).await;
    raft.trigger().purge_log(snapshot.index).await.unwrap();
    until("the log is purged", async || raft.metrics().borrow().purged).await;
    let second = cluster.enrol().await;
    cluster.start(second).await;
    cluster.add(second).await;
    change_members(|| cluster.node(second).remove_member(Actor::Leader(1), 1)).await;
    cluster.kill(1).await;
    wait_for(&mut cluster.node(second).cluster(), |view| view.leader == Some(second)).await;

    let third = cluster.enrol().await;
    cluster.start(third).await;
    cluster.add(third).await;
    cluster.block(cluster.node(third), 2).await;
    cluster.assert_equal_ledgers().await;
}
