//! Tests clusters whose programs support different versions.

use super::cluster::{Cluster, until, wait_for};
use crate::{
    raft::{MembershipError, ProposeError, Timing},
    store::{Log, StoreKind},
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Proof, Score, Target, Verb},
    identity::Role,
    kind::Kind,
    net::{Protocol, ServicePort},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, NEWEST_VERSION, OLDEST_VERSION, PeopleCommand, RequestId, TokenId};
use std::time::Duration;

/// Returns the log on a stopped node's disk.
async fn log_of(cluster: &Cluster, id: u64) -> Vec<Vec<u8>> {
    let (dir, owner) =
        (cluster.settings(id).data_dir.join("raft"), format!("{}/{id}", super::cluster::CLUSTER));
    let log = until("the store is free", async || Log::open(cluster.kind, &dir, &owner).ok()).await;
    log.read(0..=u64::MAX).unwrap().into_iter().map(|(_, entry)| entry).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_uses_the_newest_version_that_all_members_support() {
    let new = Timing { raise_version_after: Duration::ZERO, ..Timing::default() };
    let old = Timing { newest_version: OLDEST_VERSION, ..new };
    for kind in StoreKind::ALL {
        let mut cluster = Cluster::with_one_node(*kind, old).await;
        for id in [2, 3] {
            assert_eq!(cluster.enrol().await, id);
            cluster.start(id).await;
            cluster.add(id).await;
        }
        cluster.timing = new;
        for id in [1, 2] {
            cluster.kill(id).await;
            cluster.start(id).await;
            wait_for(&mut cluster.node(id).cluster(), |view| view.live.len() == 3 && view.leader.is_some())
                .await;
            cluster.block(cluster.node(id), u16::try_from(id).unwrap()).await;
        }
        wait_for(&mut cluster.node(1).cluster(), |view| view.common_version() == Some(OLDEST_VERSION)).await;
        cluster.assert_equal_ledgers().await;
        assert_eq!(cluster.node(1).ledger().version(), OLDEST_VERSION);
        cluster.kill(3).await;
        let log = log_of(&cluster, 3).await;
        assert!(!log.is_empty() && log.iter().all(|entry| !entry.starts_with(&[0x80, 0x00])), "{log:?}");

        cluster.start(3).await;
        for id in [1, 2, 3] {
            let node = cluster.node(id);
            wait_for(&mut node.applied(), |_| node.ledger().version() == NEWEST_VERSION).await;
        }
        cluster.block(cluster.node(3), 3).await;
        cluster.assert_equal_ledgers().await;
        assert_eq!(cluster.leader().ledger().entries().count(), 3);
        cluster.kill(3).await;
        let log = log_of(&cluster, 3).await;
        assert!(log.last().is_some_and(|entry| entry.starts_with(&[0x80, 0x00])), "{log:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_program_that_is_too_old_for_the_cluster_cannot_join() {
    let new = Timing { raise_version_after: Duration::ZERO, ..Timing::default() };
    let mut cluster = Cluster::with_one_node(StoreKind::Redb, new).await;
    let node = cluster.node(1).clone();
    wait_for(&mut node.applied(), |_| node.ledger().version() == NEWEST_VERSION).await;
    cluster.timing = Timing { newest_version: OLDEST_VERSION, ..new };
    assert_eq!(cluster.enrol().await, 2);
    cluster.start(2).await;
    let refused = node.add_member(Actor::Leader(1), 2, cluster.address(2), "agents:2".into()).await;
    let expected = MembershipError::TooOld { id: 2, newest: OLDEST_VERSION, spoken: NEWEST_VERSION };
    assert_eq!(refused, Err(expected));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_console_cannot_enrol_before_the_cluster_knows_its_role() {
    let old = Timing { newest_version: OLDEST_VERSION, ..Timing::default() };
    let cluster = Cluster::with_one_node(StoreKind::Redb, old).await;
    let create = Command::TokenCreate {
        id: TokenId(1),
        secret_sha256: [7; 32],
        role: Role::Console,
        name: None,
        ttl_seconds: 60,
    };
    let node = cluster.node(1);
    let refused = until("the command is checked", async || {
        let proposed = node.propose(RequestId(1), Actor::Leader(1), TraceParent::default(), create.clone());
        match proposed.await {
            Err(ProposeError::Unavailable { .. }) => None,
            answer => Some(answer),
        }
    });
    let refused = refused.await;
    assert!(matches!(refused, Err(ProposeError::NeedsUpgrade(_))), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_cluster_decides_without_the_attacked_service_and_has_no_second_factors() {
    let guessing = Decision {
        id: DecisionId(1),
        verb: Verb::Block,
        target: Target::Source("192.0.2.1".parse().unwrap()),
        origin: Origin::Detector,
        kinds: vec![Kind::BruteForce],
        score: Score::default(),
        proof: Proof::Handshake,
        sensors: vec!["web-1".into()],
        sample_flows: Vec::new(),
        reason: "guessed".into(),
        created_at: Timestamp::from_secs(0),
        expires_at: Timestamp::from_secs(3_600),
        revision: 0,
        trace: TraceParent::default(),
        simulated_because: None,
        first_packet_at: None,
        threshold_at: None,
        service: ServicePort::new(Protocol::TCP, 22),
        behaviour: Some(Box::default()),
    };
    for version in OLDEST_VERSION..=NEWEST_VERSION {
        let timing =
            Timing { newest_version: version, raise_version_after: Duration::ZERO, ..Timing::default() };
        let cluster = Cluster::with_one_node(StoreKind::Redb, timing).await;
        let node = cluster.node(1);
        wait_for(&mut node.applied(), |_| node.ledger().version() == version).await;
        let propose =
            |id, command| node.propose(RequestId(id), Actor::Leader(1), TraceParent::default(), command);
        propose(7_001, Command::Propose { decision: Box::new(guessing.clone()) })
            .await
            .unwrap()
            .outcome
            .unwrap();
        let services: Vec<_> = node.ledger().decisions().map(|decision| decision.service).collect();
        assert_eq!(services, [guessing.service.filter(|_| version >= 5)]);

        let remove = PeopleCommand::RemoveSecondFactor { name: "alice".into(), code: None };
        let answer = propose(7_002, Command::People(remove)).await;
        assert_eq!(matches!(answer, Err(ProposeError::NeedsUpgrade(_))), version < 5, "{answer:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_held_upgrade_follows_when_it_is_allowed() {
    let new = Timing { raise_version_after: Duration::ZERO, ..Timing::default() };
    let mut cluster =
        Cluster::with_one_node(StoreKind::Redb, Timing { newest_version: OLDEST_VERSION, ..new }).await;
    for id in [2, 3] {
        assert_eq!(cluster.enrol().await, id);
        cluster.start(id).await;
        cluster.add(id).await;
    }
    cluster.timing = new;
    for id in [1, 2, 3] {
        cluster.kill(id).await;
        cluster.start(id).await;
        cluster.node(id).hold_upgrade(true);
    }
    for id in [1, 2, 3] {
        wait_for(&mut cluster.node(id).cluster(), |view| {
            view.common_version() == Some(NEWEST_VERSION) && view.leader.is_some()
        })
        .await;
    }
    let node = cluster.node(1);
    cluster.block(node, 1).await;
    assert_eq!(node.ledger().version(), OLDEST_VERSION);
    (1..=3).for_each(|id| cluster.node(id).hold_upgrade(false));
    wait_for(&mut node.applied(), |_| node.ledger().version() == NEWEST_VERSION).await;
}
