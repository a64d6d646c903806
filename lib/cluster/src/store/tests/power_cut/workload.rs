//! Generates the writes of a node to its store, like those of Raft. They depend only on a seed, so the number of steps
//! determines the expected content.

use crate::store::Batch;
use netguard_testkit::random::{SeededRandom, mix};
use std::{
    collections::{BTreeMap, VecDeque},
    ops::RangeInclusive,
};

/// Number of log entries kept before a snapshot.
const RETAINED_ENTRIES: u64 = 60;

/// The content of the store after some steps. Values are identified by the seed from which they are generated.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct StoreContent {
    pub(super) entries: BTreeMap<u64, u64>,
    pub(super) vote: u64,
    pub(super) purged: u64,
    /// Index of the last entry in the newest snapshot.
    pub(super) snapshot: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WorkStep {
    Append(RangeInclusive<u64>),
    Vote,
    Truncate(u64),
    Snapshot(u64),
    /// Marks entries as purged. They are removed in the next step, after a sync of its own.
    MarkPurged(u64),
    Purge(u64),
}

#[derive(Debug)]
pub(super) struct Workload {
    dice: SeededRandom,
    steps: u64,
    next: VecDeque<WorkStep>,
    pub(super) state: StoreContent,
}

impl Workload {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            dice: SeededRandom::new(seed),
            steps: 0,
            next: VecDeque::new(),
            state: StoreContent::default(),
        }
    }

    /// Returns the next step and updates `state` with its result.
    pub(super) fn step(&mut self) -> WorkStep {
        self.steps += 1;
        let step = self.next.pop_front().unwrap_or_else(|| self.draw());
        let state = &mut self.state;
        match &step {
            WorkStep::Append(range) => {
                state.entries.extend(range.clone().map(|index| (index, mix(self.steps << 32 | index))));
            }
            WorkStep::Vote => state.vote = self.steps,
            WorkStep::Truncate(from) => drop(state.entries.split_off(from)),
            WorkStep::Snapshot(index) => state.snapshot = *index,
            WorkStep::MarkPurged(index) => state.purged = *index,
            WorkStep::Purge(index) => state.entries = state.entries.split_off(&(index + 1)),
        }
        step
    }

    fn draw(&mut self) -> WorkStep {
        let last = self.state.entries.last_key_value().map_or(self.state.purged, |(index, _)| *index);
        let first = self.state.snapshot.max(self.state.purged) + 1;
        match self.dice.below(40) {
            0 => WorkStep::Vote,
            1 if last > first + 5 => WorkStep::Truncate(last - self.dice.below(5) as u64),
            2 if last > first + RETAINED_ENTRIES => {
                self.next.extend([
                    WorkStep::MarkPurged(last - RETAINED_ENTRIES),
                    WorkStep::Purge(last - RETAINED_ENTRIES),
                ]);
                WorkStep::Snapshot(last)
            }
            _ => WorkStep::Append(last + 1..=last + 1 + self.dice.below(9) as u64),
        }
    }

    /// Returns what a step writes to the log, or `None` for a snapshot.
    pub(super) fn batch(&self, step: &WorkStep) -> Option<Batch> {
        let value = |name, number: u64| vec![(name, number.to_be_bytes().to_vec())];
        Some(match step {
            WorkStep::Append(range) => Batch {
                entries: range.clone().map(|index| (index, content(self.state.entries[&index]))).collect(),
                ..Batch::default()
            },
            WorkStep::Vote => Batch { values: value("vote", self.state.vote), ..Batch::default() },
            WorkStep::Truncate(from) => Batch { remove: Some(*from..=u64::MAX), ..Batch::default() },
            WorkStep::Snapshot(_) => return None,
            WorkStep::MarkPurged(index) => Batch { values: value("purged", *index), ..Batch::default() },
            WorkStep::Purge(index) => Batch { remove: Some(0..=*index), ..Batch::default() },
        })
    }
}

/// Generates a value from a seed: usually some hundred bytes, sometimes nearly as many as fit into an entry.
pub(super) fn content(seed: u64) -> Vec<u8> {
    let mut dice = SeededRandom::new(seed);
    let longest = if dice.below(12) == 0 { 60_000 } else { 1_500 };
    let length = 16 + dice.below(longest);
    let numbers = std::iter::repeat_with(|| dice.number().to_le_bytes());
    numbers.take(length / 8 + 1).flatten().take(length).collect()
}
