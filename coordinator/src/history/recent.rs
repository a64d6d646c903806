//! The newest records, in memory: those that are not in a segment yet, and some older ones for readers that are
//! slightly behind.

use super::{record::Record, segments::Place};
use crate::history::Cursor;
use netguard_core::{shard::NodeId, time::Timestamp};
use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};
use tokio::sync::watch;

/// Maximum number of records that stay in memory although they are on the disk. They take a few MiB. Without a
/// disk, there are no others.
pub(super) const MAX_RECENT: usize = 4_096;
/// The most records that wait for the disk: those of a minute at 500 events a second, in about 64 MiB.
pub(super) const MAX_UNWRITTEN: usize = 32_768;
/// The most bytes of records that are kept although they are on the disk, by the length of their JSON.
const MAX_RECENT_BYTES: usize = 2 << 20;
/// The most positions of coordinators that may have been replaced long ago.
const MAX_POSITIONS: usize = 32;

#[derive(Debug)]
pub(super) struct Recent {
    state: Mutex<State>,
    /// The number of the newest record; the first has 1.
    newest: watch::Sender<u64>,
}

#[derive(Debug)]
struct State {
    records: VecDeque<Record>,
    /// The place before the first of `records`.
    start: Place,
    /// The positions in all streams after the last one.
    end: Cursor,
    limit: usize,
}

impl Recent {
    /// Creates the history from a place and the records after it.
    pub(super) fn new(start: Place, records: Vec<Record>, limit: usize) -> Self {
        let mut end = start.before.clone();
        records.iter().for_each(|record| record.advance(&mut end));
        let newest = start.next + records.len() as u64 - 1;
        let state = State { records: records.into(), start, end, limit };
        Self { state: Mutex::new(state), newest: watch::Sender::new(newest) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the record that `make` returns for the positions of the newest ones, if it returns one.
    pub(super) fn add(&self, make: impl FnOnce(&Cursor) -> Option<Record>) -> bool {
        let mut state = self.state();
        let Some(record) = make(&state.end) else { return false };
        let State { records, end, limit, .. } = &mut *state;
        record.advance(end);
        records.push_back(record);
        let has_too_many = records.len() > *limit;
        if has_too_many {
            state.remove_first();
        }
        // The lock is still held, so that the number matches the position.
        self.newest.send_modify(|newest| *newest += 1);
        true
    }

    /// Returns the number of the newest record, which changes with each one.
    pub(super) fn newest(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }

    /// Returns the place after all records.
    pub(super) fn end(&self) -> Place {
        let state = self.state();
        Place { next: state.start.next + state.records.len() as u64, before: state.end.clone() }
    }

    /// Returns the place before the oldest record here, and the time of that record.
    pub(super) fn start(&self) -> (Place, Option<Timestamp>) {
        let state = self.state();
        (state.start.clone(), state.records.front().map(|record| record.recorded_at))
    }

    /// Returns at most `most` records from number `next` on. If that record is no longer here, returns the first
    /// number that is.
    pub(super) fn read(&self, next: u64, most: usize) -> Result<Vec<Record>, u64> {
        let state = self.state();
        let Some(skip) = next.checked_sub(state.start.next) else { return Err(state.start.next) };
        let skip = usize::try_from(skip).unwrap_or(usize::MAX).min(state.records.len());
        Ok(state.records.range(skip..).take(most).cloned().collect())
    }

    /// Removes records before number `stored`, which are in segments, if there are too many.
    pub(super) fn trim(&self, stored: u64) {
        let mut state = self.state();
        // They are freed after the lock is released, so that no caller that adds an event has to wait.
        let mut removed = Vec::new();
        while state.records.len() > MAX_RECENT && state.start.next < stored {
            removed.extend(state.remove_first());
        }
        let size = |record: &Record| record.event.as_ref().map_or(0, |event| event.json_length());
        let mut bytes: usize = state.records.iter().map(size).sum();
        while bytes > MAX_RECENT_BYTES && state.start.next < stored {
            let first = state.remove_first();
            bytes -= first.as_ref().map_or(0, size);
            removed.extend(first);
        }
        drop(state);
    }

    /// Removes the positions of other coordinators without a record after `oldest`, if there are many: these
    /// coordinators were replaced.
    pub(super) fn forget_replaced(&self, oldest: &Cursor, own: NodeId) {
        let mut state = self.state();
        if state.end.local.len() > MAX_POSITIONS {
            state.end.local.retain(|node, last| *node == own || oldest.local.get(node) != Some(&*last));
        }
    }
}

impl State {
    fn remove_first(&mut self) -> Option<Record> {
        let record = self.records.pop_front()?;
        record.advance(&mut self.start.before);
        self.start.next += 1;
        Some(record)
    }
}
