//! Opens data directories that earlier releases wrote and checks that nothing is missing.
//!
//! `tests/fixtures/` has a folder for each format of the ledger. It contains data directories that programs of that
//! release wrote with each store, and what its `netguard-admin` listed. `scripts/stored-data/run.sh` makes one for a new
//! format. Existing ones are never changed.

mod listed;

use super::cluster::PATIENCE;
use crate::{
    node::Node,
    raft::{
        configuration::TypeConfig,
        log::RaftLog,
        state_machine::StateMachine,
        stored::{decode, encode},
    },
    store::{Log, Snapshots, StoreKind},
};
use netguard_ledger::Ledger;
use openraft::{
    Entry, RaftLogReader as _, RaftSnapshotBuilder as _,
    storage::{RaftLogStorage as _, RaftStateMachine as _},
};
use serde_json::Value;
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

/// Returns the archives of data directories, with the store that wrote each.
fn stored() -> Vec<(StoreKind, PathBuf)> {
    let formats = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    let inside = |folder: &Path| -> Vec<_> {
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
    };
    let mut all = Vec::new();
    for folder in inside(&formats).iter().flat_map(|format| inside(format)) {
        let store: StoreKind = folder.file_name().unwrap().to_str().unwrap().parse().unwrap();
        let archives = inside(&folder).into_iter().filter(|path| path.extension().unwrap() == "lz4");
        all.extend(archives.map(|archive| (store, archive)));
    }
    all
}

fn unpack(archive: &Path, into: &Path) {
    let mut tar = Command::new("tar").args(["-x", "-C"]).arg(into).stdin(Stdio::piped()).spawn().unwrap();
    let mut content = lz4_flex::frame::FrameDecoder::new(File::open(archive).unwrap());
    std::io::copy(&mut content, &mut tar.stdin.take().unwrap()).unwrap();
    assert!(tar.wait().unwrap().success(), "{} does not unpack", archive.display());
}

/// Opens a log, waiting until the thread that wrote to it before has closed it.
async fn open_log(store: StoreKind, dir: &Path, owner: &str) -> Log {
    let began = Instant::now();
    loop {
        match Log::open(store, dir, owner) {
            Ok(log) => return log,
            Err(error) => assert!(began.elapsed() < PATIENCE, "{error}"),
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Checks that this program writes the snapshot and each log entry with the bytes that it has read.
fn check_bytes(snapshots: &Snapshots, log: &Log) {
    if let Some(snapshot) = snapshots.latest().unwrap() {
        let written = Ledger::from_bytes(&snapshot.data).unwrap().to_bytes().unwrap();
        assert!(written == snapshot.data, "the snapshot is written differently");
    }
    for (index, bytes) in log.read(0..=u64::MAX).unwrap() {
        let (entry, version) = decode::<Entry<TypeConfig>>(&bytes).unwrap();
        assert!(encode(&entry, version).unwrap() == bytes, "log entry {index} is written differently");
    }
}

/// Opens a data directory like a start of the program, applies the whole log and writes a snapshot. Returns the
/// ledger's content, and whether there was a snapshot with log entries after it.
async fn open(data_dir: &Path, store: StoreKind) -> (Value, bool) {
    let node = Node::load(data_dir).unwrap();
    assert_eq!(node.cluster, "released");
    assert_eq!(node.advertise_peers.to_string(), format!("10.77.0.1{}:7444", node.node_id));
    let (dir, owner) = (data_dir.join("raft"), format!("{}/{}", node.cluster, node.node_id));
    let snapshots = Snapshots::open(&dir.join("snapshots")).unwrap();
    let log = open_log(store, &dir, &owner).await;
    check_bytes(&snapshots, &log);
    let newest = snapshots.newest();
    let mut machine = StateMachine::open(Arc::new(snapshots)).unwrap();
    let mut log = RaftLog::new(log, newest, machine.published());
    assert!(log.read_vote().await.unwrap().is_some(), "the vote is missing");

    let (applied, _) = machine.applied_state().await.unwrap();
    let next = applied.map_or(0, |id| id.index + 1);
    let last = log.get_log_state().await.unwrap().last_log_id.unwrap().index;
    let entries = log.try_get_log_entries(next..).await.unwrap();
    let found: Vec<_> = entries.iter().map(|entry| entry.log_id.index).collect();
    assert_eq!(found, (next..=last).collect::<Vec<_>>(), "log entries are missing");
    machine.apply(entries).await.unwrap();
    machine.get_snapshot_builder().await.build_snapshot().await.unwrap();
    (listed::all_of(&machine.published().ledger()), next > 0 && !found.is_empty())
}

#[tokio::test]
async fn data_of_earlier_releases_opens_completely() {
    let mut with_snapshot = 0;
    let stored = stored();
    assert!(stored.len() >= 20, "only {stored:?}");
    for (store, archive) in stored {
        let expected = fs::read(archive.with_extension("").with_extension("json")).unwrap();
        let expected: Value = serde_json::from_slice(&expected).unwrap();
        let data_dir = tempfile::tempdir().unwrap();
        unpack(&archive, data_dir.path());
        let (listed, has_snapshot) = open(data_dir.path(), store).await;
        listed::compare(&archive.display().to_string(), &expected, &listed);
        with_snapshot += usize::from(has_snapshot);
        // Opened again, the data comes from the snapshot that was just written.
        let (again, _) = open(data_dir.path(), store).await;
        assert_eq!(again, listed, "{}", archive.display());
    }
    assert!(with_snapshot >= 10, "a format or store has no snapshot with log entries after it");
}
