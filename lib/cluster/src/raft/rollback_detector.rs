//! Detects that this node's data directory was replaced by an older copy, by comparing it with what other members
//! remember of this node.
//!
//! A node that has lost entries it had acknowledged, but still votes under its old id, can make the cluster lose
//! acknowledged decisions. So every member remembers how often each other one has started, and the last log entry up to
//! which it had everything that is committed: such entries never leave a log. No Raft message is exchanged with a
//! member before it has reported what it remembers. Members of version 0.1.0 remember and report nothing.

use super::{applied_ledger::AppliedLedger, log::last_index, types::Rollback};
use crate::store::{Batch, Log, StoreError, run_blocking};
use netguard_core::{escape::one_line, shard::NodeId};
use netguard_proto::peer::{PingRequest, Remembered, RememberedMembers};
use prost::Message as _;
use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{sync::watch, time::Instant};

/// The key of the number of times that this node has started.
const START_COUNT_KEY: &str = "starts";
/// The key of what this node remembers of other members.
const MEMBERS_KEY: &str = "members";
/// Interval at which changes are written. After a power cut of all members, what they remember may be this old.
const WRITE_INTERVAL: Duration = Duration::from_secs(10);

/// Stores what this node remembers of other members, and checks what they remember of this node.
#[derive(Debug)]
pub(super) struct RollbackDetector {
    log: Log,
    published: Arc<AppliedLedger>,
    start_count: u64,
    run_id: u64,
    state: Mutex<RememberedState>,
    rollback: watch::Sender<Option<Rollback>>,
}

#[derive(Debug)]
struct RememberedState {
    members: HashMap<NodeId, Remembered>,
    /// The members that have reported, since this node started, what they remember of it.
    reported_by: BTreeSet<NodeId>,
    written_at: Instant,
    has_changes: bool,
    /// Whether a member has started again. That is written immediately.
    has_new_start: bool,
}

impl RollbackDetector {
    /// Loads what this node remembers and durably counts this start.
    pub(super) async fn open(log: Log, published: Arc<AppliedLedger>) -> Result<Arc<Self>, StoreError> {
        let before =
            log.value(START_COUNT_KEY)?.and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_be_bytes);
        let members = read(&log)?;
        let start = before + 1;
        log.write_durably(Batch {
            values: vec![(START_COUNT_KEY, start.to_be_bytes().to_vec())],
            ..Batch::default()
        })
        .await?;
        let state = RememberedState {
            members,
            reported_by: BTreeSet::new(),
            written_at: Instant::now(),
            has_changes: false,
            has_new_start: false,
        };
        let (run, gone_back) = (rand::random(), watch::Sender::default());
        Ok(Arc::new(Self {
            log,
            published,
            start_count: start,
            run_id: run,
            state: Mutex::new(state),
            rollback: gone_back,
        }))
    }

    fn state(&self) -> MutexGuard<'_, RememberedState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns how often this node has started.
    pub(super) fn start_count(&self) -> u32 {
        u32::try_from(self.start_count).unwrap_or(u32::MAX)
    }

    /// Returns what this node remembers of another one.
    pub(super) fn remembered(&self, node: NodeId) -> Option<Remembered> {
        self.state().members.get(&node).copied()
    }

    /// Adds to a ping how often this node has started and what it remembers of the receiver.
    pub(super) fn fill_ping(&self, ping: PingRequest, to: NodeId) -> PingRequest {
        PingRequest { start: self.start_count, run: self.run_id, remembered: self.remembered(to), ..ping }
    }

    /// Records how often a member says it has started.
    pub(super) fn record_start(&self, node: NodeId, start: u64, run: u64) {
        let mut state = self.state();
        let known = state.members.entry(node).or_default();
        if start > known.start {
            (known.start, known.run) = (start, run);
            state.has_new_start = true;
        }
    }

    /// Records that a member has everything up to this entry, which must be committed.
    pub(super) fn record_log_index(&self, node: NodeId, log_index: u64) {
        let mut state = self.state();
        let known = state.members.entry(node).or_default();
        if log_index > known.log_index {
            known.log_index = log_index;
            state.has_changes = true;
        }
    }

    /// Returns whether a member has reported what it remembers of this node, and this node has all of it. Only then may
    /// the two exchange Raft messages.
    pub(super) fn has_reported(&self, node: NodeId) -> bool {
        self.rollback.borrow().is_none() && self.state().reported_by.contains(&node)
    }

    /// Checks that this node has everything that `by` remembers of it.
    ///
    /// Errors: it lacks something. From then on it exchanges no Raft messages with any member.
    pub(super) fn check(&self, by: NodeId, remembered: Option<Remembered>) -> Result<(), Rollback> {
        let known = remembered.unwrap_or_default();
        let is_first = !self.state().reported_by.contains(&by);
        // Only a member's first report counts: later ones contain this start, or that of a copy of this directory on
        // another host.
        let is_older =
            known.start > self.start_count || (known.start == self.start_count && known.run != self.run_id);
        let found = if let Some(here) = self.last_entry_before(known.log_index) {
            Rollback::MissingEntries { by, known: known.log_index, here }
        } else if is_first && is_older {
            Rollback::MissingStarts { by, known: known.start, here: self.start_count }
        } else {
            self.state().reported_by.insert(by);
            return Ok(());
        };
        self.rollback.send_replace(Some(found.clone()));
        Err(found)
    }

    /// Records that a recovery has replaced the cluster of this node. From then on it exchanges no Raft messages with any member.
    pub(super) fn record_replacement(&self, by: NodeId, address: &str) {
        self.rollback.send_replace(Some(Rollback::Replaced { by, address: one_line(address).to_string() }));
    }

    /// Returns why this node must not take part any more.
    pub(super) fn found(&self) -> Option<Rollback> {
        self.rollback.borrow().clone()
    }

    /// Returns this node's last entry if it is before `log_index`.
    fn last_entry_before(&self, log_index: u64) -> Option<u64> {
        let applied = self.published.applied().borrow().log_index;
        if log_index <= applied {
            return None;
        }
        // A log that cannot be read stops the node elsewhere.
        let last = last_index(&self.log).ok()?.max(applied);
        (log_index > last).then_some(last)
    }

    /// Resolves when [`Self::check`] has found that this node lacks something.
    pub(super) async fn wait_for_rollback(&self) -> Rollback {
        let mut found = self.rollback.subscribe();
        match found.wait_for(Option::is_some).await.map(|found| found.clone()) {
            Ok(Some(found)) => found,
            _ => std::future::pending().await,
        }
    }

    /// Writes a member's new start immediately and other changes every [`WRITE_INTERVAL`]. They become durable with the
    /// next sync of the log.
    pub(super) fn write_changes(self: &Arc<Self>) {
        let members = {
            let mut state = self.state();
            let is_due = state.has_changes && state.written_at.elapsed() >= WRITE_INTERVAL;
            if !(state.has_new_start || is_due) {
                return;
            }
            (state.has_new_start, state.has_changes, state.written_at) = (false, false, Instant::now());
            RememberedMembers { members: state.members.clone() }
        };
        let this = Arc::clone(self);
        tokio::spawn(run_blocking(move || {
            let batch = Batch { values: vec![(MEMBERS_KEY, members.encode_to_vec())], ..Batch::default() };
            if let Err(error) = this.log.write(batch) {
                tracing::debug!(%error, "could not write what this node remembers of other members");
            }
        }));
    }
}

/// Reads what was last written.
fn read(log: &Log) -> Result<HashMap<NodeId, Remembered>, StoreError> {
    let Some(bytes) = log.value(MEMBERS_KEY)? else { return Ok(HashMap::new()) };
    let kept = RememberedMembers::decode(bytes.as_slice());
    Ok(kept.map_err(|_| StoreError::Damaged { what: format!("`{MEMBERS_KEY}` in the log") })?.members)
}

#[cfg(test)]
impl RollbackDetector {
    /// Returns what this node would still remember of a member after a restart.
    pub(super) fn written(&self, node: NodeId) -> Option<Remembered> {
        read(&self.log).unwrap().get(&node).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{raft::log::RaftLog, store::StoreKind};
    use netguard_ledger::Ledger;
    use openraft::{CommittedLeaderId, LogId, storage::RaftLogStorage as _};

    /// The log is purged as soon as the snapshot is durable, and the node applies it a moment later.
    #[tokio::test]
    async fn entries_of_a_snapshot_that_is_not_applied_yet_are_not_missing() {
        let dir = tempfile::tempdir().unwrap();
        let log = Log::open(StoreKind::Redb, &dir.path().join("raft"), "test/1").unwrap();
        let published = Arc::new(AppliedLedger::new(&Ledger::new(), 90));
        let known = Some(Remembered { log_index: 100, ..Remembered::default() });
        let detector = RollbackDetector::open(log.clone(), Arc::clone(&published)).await.unwrap();
        assert!(detector.check(2, known).is_err(), "the log has never had entry 100");

        let (_sender, snapshot) = watch::channel(160);
        let mut raft_log = RaftLog::new(log.clone(), snapshot, Arc::clone(&published));
        raft_log.purge(LogId::new(CommittedLeaderId::new(1, 1), 160)).await.unwrap();
        let detector = RollbackDetector::open(log, published).await.unwrap();
        assert_eq!(detector.check(2, known), Ok(()));
    }
}
