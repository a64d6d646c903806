//! Tests clusters whose programs support different versions.

use super::cluster::{Cluster, until, wait_for};
use crate::{
    raft::{MembershipError, ProposeError, Timing},
    store::{Log, StoreKind},
};
use netguard_core::{identity::Role, trace::TraceParent};
use netguard_ledger::{Actor, Command, NEWEST_VERSION, OLDEST_VERSION, RequestId, TokenId};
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
