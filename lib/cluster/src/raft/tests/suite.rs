//! Runs openraft's tests of a store with both libraries that store the log.

use crate::{
    raft::{
        configuration::TypeConfig,
        log::{RaftLog, read_error},
        state_machine::StateMachine,
    },
    store::{Log, Snapshots, StoreKind},
};
use openraft::{
    StorageError,
    testing::{StoreBuilder, Suite},
};
use std::sync::Arc;
use tempfile::TempDir;
use tokio::sync::watch;

struct TestStores(StoreKind);

impl StoreBuilder<TypeConfig, RaftLog, StateMachine, TempDir> for TestStores {
    async fn build(&self) -> Result<(TempDir, RaftLog, StateMachine), StorageError<u64>> {
        let dir = tempfile::tempdir().map_err(read_error)?;
        let log = Log::open(self.0, &dir.path().join("raft"), "test/1").map_err(read_error)?;
        let snapshots = Snapshots::open(&dir.path().join("raft/snapshots")).map_err(read_error)?;
        // The suite purges log entries that are in no snapshot.
        let (_, covered) = watch::channel(u64::MAX);
        let machine = StateMachine::open(Arc::new(snapshots))?;
        Ok((dir, RaftLog::new(log, covered, machine.published()), machine))
    }
}

#[test]
fn sled_passes_the_suite_of_openraft() {
    Suite::test_all(TestStores(StoreKind::Sled)).unwrap();
}

#[test]
fn redb_passes_the_suite_of_openraft() {
    Suite::test_all(TestStores(StoreKind::Redb)).unwrap();
}
