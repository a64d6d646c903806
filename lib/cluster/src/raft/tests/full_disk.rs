//! Fills the disk of a node. The node must stop with an error that says why, lose nothing acknowledged, and start again
//! when there is space.

use super::cluster::{Cluster, PATIENCE};
use crate::{
    raft::{ProposeError, Timing},
    store::StoreKind,
};
use netguard_core::{net::NeverBlockEntry, trace::TraceParent};
use netguard_ledger::{Actor, Command, RequestId};
use netguard_testkit::requirements::can_run;
use std::{env, fs, path::PathBuf, process};
use tokio::time::timeout;

const DISK: &str = "NETGUARD_TEST_SMALL_DISK";
const KIND: &str = "NETGUARD_TEST_SMALL_DISK_KIND";
/// Deleted to make space again.
const RESERVE: &str = "reserve";

/// Runs in the first process: writes until the disk is full and the node stops.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "the test below runs it on a small disk"]
async fn child_that_fills_the_disk() {
    let (Some(disk), Ok(kind)) = (env::var_os(DISK).map(PathBuf::from), env::var(KIND)) else { return };
    fs::write(disk.join(RESERVE), vec![0; 4 << 20]).unwrap();
    let cluster = Cluster::at(&disk, kind.parse().unwrap(), Timing::default()).await;
    let mut acknowledged = 0;
    let filled = async {
        loop {
            // Each command takes some 40 KiB and is different.
            let entries = (0..200_u32)
                .map(|n| NeverBlockEntry {
                    prefix: format!("10.{}.{}.{n}", acknowledged / 256, acknowledged % 256).parse().unwrap(),
                    why: "x".repeat(200),
                })
                .collect();
            let command = Command::NeverBlockSet { owner: "1".into(), entries };
            let id = RequestId(rand::random());
            match cluster.node(1).propose(id, Actor::Leader(1), TraceParent::default(), command).await {
                Ok(applied) => {
                    assert!(applied.outcome.is_ok(), "{applied:?}");
                    acknowledged = applied.revision;
                }
                // A busy disk may take longer than that.
                Err(ProposeError::Unavailable { .. }) => {}
                Err(error) => return error,
            }
        }
    };
    let error = timeout(PATIENCE * 2, filled).await.expect("the disk gets full");
    let reason = timeout(PATIENCE, cluster.node(1).wait_for_failure())
        .await
        .expect("the node reports that it stopped");
    assert!(reason.contains("No space left") && reason.contains("Is it full"), "{error}: {reason}");
    fs::remove_file(disk.join(RESERVE)).unwrap();
    fs::write(disk.join("acknowledged"), acknowledged.to_string()).unwrap();
    process::exit(0);
}

/// Runs in the second process, when there is space again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "the test below runs it on a small disk"]
async fn child_that_starts_with_free_space() {
    let (Some(disk), Ok(kind)) = (env::var_os(DISK).map(PathBuf::from), env::var(KIND)) else { return };
    let acknowledged: u64 = fs::read_to_string(disk.join("acknowledged")).unwrap().parse().unwrap();
    assert!(acknowledged > 50, "{acknowledged}");
    let cluster = Cluster::at(&disk, kind.parse().unwrap(), Timing::default()).await;
    cluster.catch_up(cluster.node(1)).await;
    assert!(cluster.node(1).ledger().revision() >= acknowledged, "an acknowledged revision is missing");
    cluster.block(cluster.node(1), 7).await;
}

#[test]
fn a_full_disk_stops_the_node_and_space_lets_it_start_again() {
    for kind in StoreKind::ALL {
        let disk = tempfile::tempdir().unwrap();
        let run = "mount -t tmpfs -o size=16m netguard-test \"$NETGUARD_TEST_SMALL_DISK\" || exit 77
            for step in child_that_fills_the_disk child_that_starts_with_free_space; do
                \"$0\" raft::tests::full_disk::$step --exact --ignored --nocapture || exit 1
            done";
        let output = process::Command::new("unshare")
            .args(["--mount", "sh", "-c", run])
            .arg(env::current_exe().unwrap())
            .env(DISK, disk.path())
            .env(KIND, kind.to_string())
            .output();
        let printed = output.as_ref().map(|output| String::from_utf8_lossy(&output.stderr).into_owned());
        let is_allowed = printed.as_ref().is_ok_and(|printed| !printed.contains("unshare failed"))
            && output.as_ref().is_ok_and(|output| output.status.code() != Some(77));
        if !can_run(is_allowed, format!("this needs root, unshare and mount: {output:?}")) {
            return;
        }
        let output = output.unwrap();
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed);
        assert!(output.status.success() && printed.contains("1 passed"), "{kind}: {printed}");
    }
}
