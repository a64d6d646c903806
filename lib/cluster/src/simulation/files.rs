//! The contents of a simulated disk, and the effect of a power cut on them.
//!
//! Synced data survives. A sector that was written after the last sync has any of the contents that it had since then,
//! because the kernel and the device write sectors at any time and in any order. Changes of file names survive in
//! order, as on file systems with a journal.

use super::mix;
use std::{collections::BTreeMap, sync::Arc};

/// Number of bytes that a device writes completely or not at all.
const SECTOR: usize = 512;
const SECTORS_IN_A_PAGE: usize = 8;

/// A file that is written in place.
#[derive(Debug, Default)]
pub(super) struct File {
    content: Vec<u8>,
    synced: Vec<u8>,
    /// The changes since the last sync.
    changes: Vec<Change>,
}

#[derive(Debug)]
enum Change {
    Write { at: usize, data: Vec<u8> },
    Resize(usize),
}

/// Which of the unsynced changes a power cut loses.
#[derive(Debug, Clone, Copy)]
enum Loss {
    All,
    None,
    /// In each page, a random change and all later ones.
    Pages(u64),
    /// The same for each sector.
    Sectors(u64),
}

impl File {
    pub(super) fn content(&self) -> &[u8] {
        &self.content
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }

    pub(super) fn write(&mut self, at: usize, data: &[u8]) {
        write_sectors(&mut self.content, at, data, |_| true);
        self.changes.push(Change::Write { at, data: data.to_vec() });
    }

    pub(super) fn resize(&mut self, length: usize) {
        self.content.resize(length, 0);
        self.changes.push(Change::Resize(length));
    }

    pub(super) fn sync(&mut self) {
        for change in self.changes.drain(..) {
            match change {
                Change::Write { at, data } => write_sectors(&mut self.synced, at, &data, |_| true),
                Change::Resize(length) => self.synced.resize(length, 0),
            }
        }
    }

    /// Applies a power cut. Returns whether anything was lost.
    pub(super) fn lose_unsynced(&mut self) -> bool {
        let (count, loss) = (self.changes.len(), Loss::draw());
        for (number, change) in self.changes.drain(..).enumerate() {
            let keeps = |sector| loss.keeps(number, count, sector);
            match change {
                Change::Write { at, data } => write_sectors(&mut self.synced, at, &data, keeps),
                Change::Resize(length) if keeps(usize::MAX) => self.synced.resize(length, 0),
                Change::Resize(_) => {}
            }
        }
        let has_lost = self.content != self.synced;
        self.content.clone_from(&self.synced);
        has_lost
    }
}

impl Loss {
    fn draw() -> Self {
        match rand::random_range(0..6) {
            0 | 1 => Self::All,
            2 => Self::None,
            3 => Self::Pages(rand::random()),
            _ => Self::Sectors(rand::random()),
        }
    }

    /// Returns whether a change is on the disk, in this sector. `number` counts the changes since the last sync.
    fn keeps(self, number: usize, count: usize, sector: usize) -> bool {
        let is_before = |seed: u64, place: usize| {
            let drawn = mix(seed ^ mix(place as u64));
            (number as u64) < drawn % (count as u64 + 1)
        };
        match self {
            Self::All => false,
            Self::None => true,
            Self::Pages(seed) => is_before(seed, sector / SECTORS_IN_A_PAGE),
            Self::Sectors(seed) => is_before(seed, sector),
        }
    }
}

fn write_sectors(bytes: &mut Vec<u8>, at: usize, data: &[u8], keeps: impl Fn(usize) -> bool) {
    let (mut from, mut rest) = (at, data);
    while !rest.is_empty() {
        let (part, others) = rest.split_at((SECTOR - from % SECTOR).min(rest.len()));
        if keeps(from / SECTOR) {
            bytes.resize(bytes.len().max(from + part.len()), 0);
            if let Some(place) = bytes.get_mut(from..from + part.len()) {
                place.copy_from_slice(part);
            }
        }
        (from, rest) = (from + part.len(), others);
    }
}

/// A directory of files that are written once.
#[derive(Debug, Default)]
pub(super) struct Names {
    now: Entries,
    synced: Entries,
    /// The state of the directory after each change since the last sync.
    unsynced: Vec<Entries>,
}

type Entries = BTreeMap<String, Content>;

#[derive(Debug, Clone)]
struct Content {
    bytes: Arc<Vec<u8>>,
    is_synced: bool,
}

impl Names {
    pub(super) fn names(&self) -> Vec<String> {
        self.now.keys().cloned().collect()
    }

    pub(super) fn read(&self, name: &str) -> Option<Vec<u8>> {
        self.now.get(name).map(|content| content.bytes.to_vec())
    }

    pub(super) fn write(&mut self, name: &str, bytes: Vec<u8>, is_synced: bool) {
        self.now.insert(name.to_owned(), Content { bytes: Arc::new(bytes), is_synced });
        self.unsynced.push(self.now.clone());
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) {
        if let Some(content) = self.now.remove(from) {
            self.now.insert(to.to_owned(), content);
        }
        self.unsynced.push(self.now.clone());
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.now.remove(name);
        self.unsynced.push(self.now.clone());
    }

    pub(super) fn sync(&mut self) {
        self.synced.clone_from(&self.now);
        self.unsynced.clear();
    }

    /// Applies a power cut. Returns whether anything was lost.
    pub(super) fn lose_unsynced(&mut self) -> bool {
        let left = rand::random_range(0..=self.unsynced.len());
        let mut has_lost = left < self.unsynced.len();
        if let Some(entries) = left.checked_sub(1).and_then(|last| self.unsynced.get(last)) {
            self.synced.clone_from(entries);
        }
        for content in self.synced.values_mut().filter(|content| !content.is_synced) {
            let length = rand::random_range(0..=content.bytes.len());
            has_lost |= length < content.bytes.len();
            let bytes = content.bytes.iter().take(length).copied().collect();
            *content = Content { bytes: Arc::new(bytes), is_synced: true };
        }
        self.now.clone_from(&self.synced);
        self.unsynced.clear();
        has_lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sector_has_its_synced_content_or_a_later_one_after_a_power_cut() {
        let (mut has_lost, mut has_torn) = (false, false);
        for _ in 0..200 {
            let mut file = File::default();
            file.resize(4 * SECTOR);
            file.write(0, &[1; 4 * SECTOR]);
            file.sync();
            file.write(0, &[2; 2 * SECTOR]);
            file.write(SECTOR, &[3; SECTOR]);
            has_lost |= file.lose_unsynced();
            let sectors: Vec<u8> = file.content().chunks(SECTOR).map(|sector| sector[0]).collect();
            assert!(matches!(sectors[..], [1 | 2, 1..=3, 1, 1]), "{sectors:?}");
            has_torn |= sectors[0] == 1 && sectors[1] == 2 || sectors[0] == 2 && sectors[1] == 1;
        }
        assert!(has_lost && has_torn);
    }
}
