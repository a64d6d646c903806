//! The log and the state machine of a node, as they are on its disk.

use super::{log::RaftLog, state_machine::StateMachine};
use crate::store::{Log, Snapshots};
use anyhow::Context as _;
use std::sync::Arc;

/// The store of a node that is about to start.
#[expect(missing_debug_implementations, reason = "it holds open files only")]
pub struct OpenStore {
    pub(super) store: Log,
    pub(super) log: RaftLog,
    pub(super) machine: StateMachine,
}

impl OpenStore {
    /// Loads the last snapshot.
    ///
    /// Errors: it cannot be used.
    pub fn load(store: Log, snapshots: Snapshots) -> anyhow::Result<Self> {
        let newest = snapshots.newest();
        let machine = StateMachine::open(Arc::new(snapshots)).context("the last snapshot cannot be used")?;
        let log = RaftLog::new(store.clone(), newest, machine.published());
        Ok(Self { store, log, machine })
    }
}
