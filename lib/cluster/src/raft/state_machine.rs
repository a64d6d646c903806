//! Applies committed log entries to the ledger, and makes snapshots of it.

use super::{
    applied_ledger::AppliedLedger,
    configuration::{LogId, Member, Membership, TypeConfig},
    early_snapshots::Backlog,
    log::{read_error, write_error},
    own_blocks::apply_with_own_blocks,
    stored::{decode, encode},
    types::AppliedEvent,
};
use crate::{
    simulation,
    store::{Snapshots, StoredSnapshot, run_blocking},
};
use netguard_daemon::telemetry::LateSpan;
use netguard_ledger::{Applied, Ledger};
use openraft::{
    Entry, EntryPayload, OptionalSend, RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError,
    storage::RaftStateMachine,
};
use std::{io::Cursor, sync::Arc, time::SystemTime};

type Meta = SnapshotMeta<u64, Member>;

/// The ledger as Raft's state machine. It is in memory; the disk contains snapshots of it and the log since the newest
/// one.
#[derive(Debug)]
pub(super) struct StateMachine {
    ledger: Ledger,
    last_applied: Option<LogId>,
    membership: Membership,
    published: Arc<AppliedLedger>,
    snapshots: Arc<Snapshots>,
    pub(super) backlog: Backlog,
}

impl StateMachine {
    /// Loads the newest snapshot, if there is one.
    pub(super) fn open(snapshots: Arc<Snapshots>) -> Result<Self, StorageError<u64>> {
        let (ledger, meta) = match snapshots.latest().map_err(read_error)? {
            Some(stored) => {
                (Ledger::from_bytes(&stored.data).map_err(read_error)?, decode_meta(&stored.meta)?)
            }
            None => (Ledger::new(), Meta::default()),
        };
        let published = Arc::new(AppliedLedger::new(&ledger, index_of(meta.last_log_id)));
        Ok(Self {
            ledger,
            last_applied: meta.last_log_id,
            membership: meta.last_membership,
            published,
            snapshots,
            backlog: Backlog::default(),
        })
    }

    pub(super) fn published(&self) -> Arc<AppliedLedger> {
        Arc::clone(&self.published)
    }
}

fn decode_meta(bytes: &[u8]) -> Result<Meta, StorageError<u64>> {
    decode(bytes).map(|(meta, _)| meta).map_err(read_error)
}

fn index_of(log_id: Option<LogId>) -> u64 {
    log_id.map_or(0, |log_id| log_id.index)
}

/// Returns a span that lasts until it is dropped.
fn snapshot_span(name: &'static str, at: Option<LogId>) -> LateSpan {
    let mut span = LateSpan::child(name, SystemTime::now(), "");
    span.set("log_index", i64::try_from(index_of(at)).unwrap_or(i64::MAX));
    span
}

/// Writes a snapshot to the disk, on a thread for blocking work.
async fn save_snapshot(
    snapshots: &Arc<Snapshots>,
    meta: &Meta,
    version: u16,
    data: impl FnOnce() -> Result<Vec<u8>, StorageError<u64>> + Send + 'static,
) -> Result<Vec<u8>, StorageError<u64>> {
    let (snapshots, at) = (Arc::clone(snapshots), index_of(meta.last_log_id));
    let meta = encode(meta, version).map_err(write_error)?;
    let data = run_blocking(data).await.map_err(write_error)??;
    snapshots.wait_for_space(data.len()).await;
    let written = run_blocking(move || {
        let stored = StoredSnapshot { meta, data };
        snapshots.save(at, &stored).map_err(write_error)?;
        Ok(stored.data)
    });
    written.await.map_err(write_error)?
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, Membership), StorageError<u64>> {
        Ok((self.last_applied, self.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Option<Applied>>, StorageError<u64>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let (mut answers, mut events) = (Vec::new(), Vec::new());
        for entry in entries {
            let log_index = entry.log_id.index;
            self.last_applied = Some(entry.log_id);
            let answer = match entry.payload {
                EntryPayload::Blank => None,
                EntryPayload::Membership(membership) => {
                    self.membership = Membership::new(Some(entry.log_id), membership);
                    None
                }
                EntryPayload::Normal(request) => {
                    let request = simulation::with_planted_faults(&mut self.ledger, log_index, request);
                    let mode_before = self.ledger.policy().mode;
                    let is_by_lasting_responder = self.ledger.is_lasting_responder(&request.actor);
                    let (applied, changes, own_blocks) =
                        apply_with_own_blocks(&mut self.ledger, log_index, &request);
                    // A repeated request was already an event the first time.
                    if applied.log_index == log_index {
                        let (at, applied) = (self.ledger.now(), applied.clone());
                        events.push(AppliedEvent {
                            log_index,
                            at,
                            request,
                            applied,
                            changes: changes.into(),
                            version: self.ledger.version(),
                            mode_before,
                            is_by_lasting_responder,
                            own_blocks,
                        });
                    }
                    Some(applied)
                }
            };
            answers.push(answer);
        }
        let changes = events.iter().map(|event| event.changes.len()).sum();
        self.backlog.add(changes, self.ledger.decision_count());
        self.published.publish(&self.ledger, index_of(self.last_applied), events);
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        self.backlog.clear();
        SnapshotBuilder {
            ledger: self.ledger.clone(),
            last_applied: self.last_applied,
            membership: self.membership.clone(),
            published: Arc::clone(&self.published),
            snapshots: Arc::clone(&self.snapshots),
        }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, StorageError<u64>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &Meta,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError<u64>> {
        let _span = snapshot_span("raft.install_snapshot", meta.last_log_id);
        let data = snapshot.into_inner();
        let ledger = Ledger::from_bytes(&data).map_err(read_error)?;
        save_snapshot(&self.snapshots, meta, ledger.version(), move || Ok(data)).await?;
        self.ledger = ledger;
        self.backlog.clear();
        self.last_applied = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.published.reset(&self.ledger, index_of(self.last_applied));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>, StorageError<u64>> {
        let snapshots = Arc::clone(&self.snapshots);
        let latest = run_blocking(move || snapshots.latest()).await.map_err(read_error)?;
        latest
            .map_err(read_error)?
            .map(|stored| {
                let snapshot = Box::new(Cursor::new(stored.data));
                Ok(Snapshot { meta: decode_meta(&stored.meta)?, snapshot })
            })
            .transpose()
    }
}

/// A copy of the state at one log index, which is written as a snapshot while the state machine continues.
#[derive(Debug)]
pub(super) struct SnapshotBuilder {
    ledger: Ledger,
    last_applied: Option<LogId>,
    membership: Membership,
    published: Arc<AppliedLedger>,
    snapshots: Arc<Snapshots>,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>, StorageError<u64>> {
        self.published.recorded_events.wait_for(index_of(self.last_applied)).await;
        let _span = snapshot_span("raft.build_snapshot", self.last_applied);
        let meta = Meta {
            last_log_id: self.last_applied,
            last_membership: self.membership.clone(),
            snapshot_id: self.last_applied.map(|log_id| log_id.to_string()).unwrap_or_default(),
        };
        let ledger = self.ledger.clone();
        let data = save_snapshot(&self.snapshots, &meta, self.ledger.version(), move || {
            ledger.to_bytes().map_err(read_error)
        })
        .await?;
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(data)) })
    }
}
