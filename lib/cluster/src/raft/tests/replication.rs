//! Tests that every acknowledged command reaches all nodes, through failures and restarts.

use super::cluster::{CLUSTER, Cluster, propose, until, wait_for};
use crate::{
    raft::{Timing, configuration::LogId, open_store::OpenStore},
    store::{Batch, Log, Snapshots, StoreKind},
};
use netguard_core::{
    decision::{DecisionId, Verb},
    net::Prefix,
    time::Timestamp,
};
use netguard_ledger::{Command, Import, ImportEntry, Outcome, RequestId};
use openraft::storage::RaftLogStorage as _;
use std::time::{Duration, Instant};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_through_any_node_reach_all_and_survive_a_killed_leader() {
    for kind in StoreKind::ALL {
        let mut cluster = Cluster::with_three_nodes(*kind).await;
        let mut n = 0;
        for id in [1, 2, 3] {
            for _ in 0..5 {
                let applied = cluster.block(cluster.node(id), n).await;
                assert_eq!(
                    cluster.node(id).ledger().revision(),
                    applied.revision,
                    "the command is applied on the node that received it"
                );
                n += 1;
            }
        }
        cluster.assert_equal_ledgers().await;

        for _ in 0..2 {
            let leader = cluster.leader_id().await;
            cluster.kill(leader).await;
            cluster.block(cluster.leader(), n).await;
            n += 1;
            cluster.start(leader).await;
            until("all nodes see the restarted one as live", async || {
                cluster
                    .nodes
                    .values()
                    .all(|node| node.consensus.cluster().borrow().live.len() == 3)
                    .then_some(())
            })
            .await;
        }
        cluster.assert_equal_ledgers().await;
        assert_eq!(cluster.leader().ledger().entries().count(), usize::from(n));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_sent_twice_to_two_nodes_is_applied_once() {
    let cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let id = RequestId(42);
    let command = Command::AllowlistAdd {
        prefix: "192.0.2.0/24".parse().unwrap(),
        reason: "office".into(),
        expires_at: None,
    };
    let (first, second) = tokio::join!(
        propose(cluster.node(2), id, command.clone()),
        propose(cluster.node(3), id, command.clone())
    );
    assert_eq!(first, second);
    assert_eq!(cluster.leader().ledger().allowlist_count(), 1);
    cluster.assert_equal_ledgers().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_reads_what_was_acknowledged_elsewhere() {
    let cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    for n in 0..20 {
        let writer = cluster.node(1 + u64::from(n % 3));
        let reader = cluster.node(1 + u64::from((n + 1) % 3));
        let written = cluster.block(writer, n).await;
        let read_at = cluster.catch_up(reader).await;
        assert!(read_at >= written.log_index);
        assert!(reader.ledger().revision() >= written.revision);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_expires_entries_on_all_nodes() {
    let cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    // An entry that has ended before it reaches the leader is refused. Then a new one is added.
    let soon = until("the entry is accepted", async || {
        let soon = cluster.leader().now().saturating_add(Duration::from_millis(500));
        let command = Command::AllowlistAdd {
            prefix: "192.0.2.7".parse().unwrap(),
            reason: "for a moment".into(),
            expires_at: Some(soon),
        };
        let outcome = cluster.propose(cluster.node(2), command).await.outcome.ok()?;
        assert_eq!(outcome, Outcome::Decisions(vec![]));
        Some(soon)
    })
    .await;
    for node in cluster.nodes.values() {
        let consensus = &node.consensus;
        wait_for(&mut consensus.applied(), |_| consensus.ledger().allowlist_count() == 0).await;
        assert!(consensus.ledger().now() >= soon, "the entry ended too early");
    }
    assert_eq!(cluster.leader().ledger().next_expiry(), None::<Timestamp>);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_whole_cluster_restarts_from_its_disks() {
    for kind in StoreKind::ALL {
        let mut cluster = Cluster::with_three_nodes(*kind).await;
        for n in 0..10 {
            cluster.block(cluster.leader(), n).await;
        }
        // Setting the clock moves the ends of decisions.
        until("the ledger's clock is set", async || {
            (cluster.leader().ledger().clock_set_at() > 0).then_some(())
        })
        .await;
        let before = cluster.leader().ledger().digest();
        for id in [1, 2, 3] {
            cluster.kill(id).await;
        }
        for id in [3, 1, 2] {
            cluster.start(id).await;
        }
        cluster.leader_id().await;
        cluster.assert_equal_ledgers().await;
        assert_eq!(cluster.leader().ledger().digest(), before);
        assert_eq!(cluster.leader().ledger().cluster(), CLUSTER);
    }
}

/// Makes a stopped node forget that log entries after this one were committed. It stores that without a sync, so a power
/// cut does the same.
async fn forget_committed_after(last_known: LogId, cluster: &Cluster, id: u64) {
    let dir = cluster.settings(id).data_dir.join("raft");
    let owner = format!("{CLUSTER}/{id}");
    let log = until("the store is free", async || Log::open(cluster.kind, &dir, &owner).ok()).await;
    let mut store = OpenStore::load(log, Snapshots::open(&dir.join("snapshots")).unwrap()).unwrap();
    store.log.save_committed(Some(last_known)).await.unwrap();
    store.store.write_durably(Batch::default()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_restarts_reads_everything_that_it_had_acknowledged() {
    let mut cluster = Cluster::with_steady_leader(StoreKind::Redb).await;
    let leader = cluster.leader_id().await;
    let first = cluster.block(cluster.node(leader), 0).await.log_index;
    let last_known = until("the leader has applied the first command", async || {
        let applied = cluster.node(leader).inner.raft.metrics().borrow().last_applied;
        applied.filter(|log_id| log_id.index >= first)
    })
    .await;
    let mut last = first;
    for n in 1..=20 {
        last = cluster.block(cluster.node(leader), n).await.log_index;
    }
    for id in [1, 2, 3] {
        cluster.kill(id).await;
    }
    forget_committed_after(last_known, &cluster, leader).await;

    cluster.start(leader).await;
    let node = cluster.node(leader).clone();
    // The read begins before a majority runs, which then confirms the leader before it commits anything.
    let reading = until("a majority confirms the leader", async || node.ensure_linearizable().await.ok());
    let starting = async {
        for id in [1, 2, 3].into_iter().filter(|id| *id != leader) {
            cluster.start(id).await;
        }
    };
    let (read, ()) = tokio::join!(reading, starting);
    assert!(read >= last, "the read includes the log up to entry {read}, and {last} was acknowledged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_for_too_long_gets_a_snapshot() {
    for kind in StoreKind::ALL {
        let mut cluster = Cluster::with_three_nodes(*kind).await;
        for id in [1, 2, 3] {
            cluster.kill(id).await;
        }
        cluster.timing = Timing { snapshot_every: Some(50), ..Timing::default() };
        for id in [1, 2, 3] {
            cluster.start(id).await;
        }
        let leader = cluster.leader_id().await;
        let away = if leader == 3 { 2 } else { 3 };
        cluster.kill(away).await;
        for n in 0..150 {
            cluster.block(cluster.leader(), n).await;
        }
        // Either of the others may be the leader later.
        let purged = until("both logs are purged", async || {
            let purged = cluster.nodes.values().map(|node| node.consensus.purged_to()).min();
            purged.filter(|index| *index >= 100)
        })
        .await;
        cluster.start(away).await;
        let index = cluster.catch_up(cluster.leader()).await;
        wait_for(&mut cluster.node(away).applied(), |point| point.log_index >= index).await;
        cluster.assert_equal_ledgers().await;
        let away = cluster.node(away);
        assert_eq!(away.changes_after(0), None, "the changes before a snapshot are unknown");
        assert_eq!(away.log_events_after(purged - 50), None);
        assert_eq!(away.changes_after(away.ledger().revision()), Some(vec![]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_imports_lead_to_a_snapshot_after_few_entries() {
    let cluster = Cluster::with_one_node(StoreKind::ALL[0], Timing::default()).await;
    let import = async |round: u32| {
        let entry = |n: u32| ImportEntry {
            prefix: Prefix::host(std::net::Ipv4Addr::from(0x0b00_0000 + n).into()),
            ttl_seconds: 3_600 * u64::from(round),
            reason: None,
        };
        let import = Import {
            first_id: DecisionId(u128::from(round) << 32),
            verb: Verb::Block,
            kind: None,
            reason: String::new(),
            entries: (0..1_000).map(entry).collect(),
        };
        cluster.propose(cluster.leader(), Command::Import(Box::new(import))).await.log_index
    };
    let first = import(1).await;
    for round in 2..=12 {
        import(round).await;
    }
    let raft = &cluster.leader().inner.raft;
    let snapshot = until("a snapshot", async || raft.metrics().borrow().snapshot).await;
    assert!(snapshot.index >= first + 9, "{snapshot} is too early");
}

/// The lab measures how long this takes on an idle machine. Here other tests run at the same time, so only the
/// fastest of five elections counts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_acknowledges_within_seconds() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Sled).await;
    let mut gaps = Vec::new();
    for n in 0..5 {
        let leader = cluster.leader_id().await;
        cluster.kill(leader).await;
        let killed = Instant::now();
        cluster.block(cluster.leader(), n).await;
        gaps.push(killed.elapsed());
        cluster.start(leader).await;
        until("all nodes are live", async || {
            cluster.nodes.values().all(|node| node.consensus.cluster().borrow().live.len() == 3).then_some(())
        })
        .await;
    }
    eprintln!("leader killed to next acknowledgement: {gaps:?}");
    assert!(gaps.iter().min() < Some(&Duration::from_secs(10)), "{gaps:?}");
}
