//! Replaces a node's data directory by an older copy. The node must refuse to take part.

use super::cluster::{Cluster, PATIENCE, until, wait_for};
use crate::{
    raft::Consensus,
    store::StoreKind,
    unfit::{Cause, Unfit},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};
use tokio::time::timeout;

fn copy(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    assert!(Command::new("cp").arg("-r").args([from, to]).status().unwrap().success());
}

/// Stops a follower. Returns its id and a copy of its directory.
async fn stopped_follower(cluster: &mut Cluster) -> (u64, PathBuf) {
    let follower = if cluster.leader_id().await == 3 { 2 } else { 3 };
    cluster.kill(follower).await;
    let (dir, old_copy) = (cluster.dir.join(follower.to_string()), cluster.dir.join("copy"));
    copy(&dir, &old_copy);
    (follower, old_copy)
}

/// Returns why a node refuses to take part, which it reports when it starts or as soon as it is connected to others.
async fn refusal(cluster: &Cluster, node: u64) -> String {
    let started = until("the store is free", async || match Consensus::start(cluster.settings(node)).await {
        Err(error) if format!("{error:#}").contains("cannot open the log") => None,
        started => Some(started),
    });
    match started.await {
        Err(error) => format!("{error:#}"),
        Ok(node) => timeout(PATIENCE, node.wait_for_failure()).await.expect("an old copy takes part"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_directory_is_refused_for_its_missing_entries() {
    for kind in StoreKind::ALL {
        let mut cluster = Cluster::with_three_nodes(*kind).await;
        let (follower, old_copy) = stopped_follower(&mut cluster).await;
        cluster.start(follower).await;
        let acknowledged = cluster.block(cluster.leader(), 1).await.log_index;
        wait_for(&mut cluster.node(follower).applied(), |point| point.log_index >= acknowledged).await;
        until("the others remember the entry", async || {
            let others = cluster.nodes.iter().filter(|(id, _)| **id != follower);
            let known = others.map(|(_, node)| node.consensus.inner.rollback_detector.remembered(follower));
            known.flatten().all(|known| known.log_index >= acknowledged).then_some(())
        })
        .await;
        cluster.kill(follower).await;
        copy(&old_copy, &cluster.dir.join(follower.to_string()));
        let why = refusal(&cluster, follower).await;
        assert!(why.contains("gone back in time: its log ends at entry"), "{kind}: {why}");
        let recorded = async || Unfit::recorded(&cluster.dir.join(follower.to_string()));
        assert_eq!(until("the cause is recorded for `status`", recorded).await.cause, Cause::Reverted);
        cluster.block(cluster.leader(), 2).await;
        for other in [1, 2, 3].into_iter().filter(|id| *id != follower) {
            cluster.kill(other).await;
        }
        assert!(
            refusal(&cluster, follower).await.contains("gone back in time"),
            "it runs while the others are down"
        );
    }
}

/// Nothing was decided since the copy was made, but the node may have voted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_directory_is_refused_for_its_number_of_starts() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    let (follower, old_copy) = stopped_follower(&mut cluster).await;
    cluster.start(follower).await;
    until("the others know that it started twice", async || {
        let others = cluster.nodes.iter().filter(|(id, _)| **id != follower);
        let mut known = others.map(|(_, node)| node.consensus.inner.rollback_detector.remembered(follower));
        known.all(|known| known.is_some_and(|known| known.start == 2)).then_some(())
    })
    .await;
    cluster.kill(follower).await;
    copy(&old_copy, &cluster.dir.join(follower.to_string()));
    let why = refusal(&cluster, follower).await;
    assert!(why.contains("gone back in time"), "{why}");
}

/// No member answers when the old copy starts, but it must still be refused later.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_among_members_that_all_start_at_once_is_refused() {
    let mut cluster = Cluster::with_three_nodes(StoreKind::Redb).await;
    let (follower, old_copy) = stopped_follower(&mut cluster).await;
    cluster.start(follower).await;
    until("the others have stored that it started twice", async || {
        let mut others = cluster.nodes.iter().filter(|(id, _)| **id != follower);
        let kept = |node: &Consensus| {
            node.inner.rollback_detector.written(follower).is_some_and(|kept| kept.start == 2)
        };
        others.all(|(_, node)| kept(&node.consensus)).then_some(())
    })
    .await;
    let acknowledged = cluster.block(cluster.leader(), 1).await;
    for id in [1, 2, 3] {
        cluster.kill(id).await;
    }
    copy(&old_copy, &cluster.dir.join(follower.to_string()));
    // The old copy starts first, so no other member answers.
    let old =
        until("the store is free", async || Consensus::start(cluster.settings(follower)).await.ok()).await;
    for id in [1, 2, 3].into_iter().filter(|id| *id != follower) {
        cluster.start(id).await;
    }
    let why = timeout(PATIENCE, old.wait_for_failure()).await.expect("an old copy takes part");
    assert!(why.contains("gone back in time"), "{why}");
    cluster.block(cluster.leader(), 2).await;
    assert!(cluster.leader().ledger().revision() > acknowledged.revision);
}
