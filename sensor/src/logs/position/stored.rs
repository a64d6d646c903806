//! The stored form of positions. docs/guarantees.md lists its versions.

use crate::logs::symbol::Symbol;
use netguard_core::{content::ContentDigest, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

/// The version of the format that this program writes.
const VERSION: u32 = 1;
/// Most logs whose positions are stored, more than any host has. Those that were read longest ago are removed
/// first.
const MAX_LOGS: usize = 4_096;
/// Most files that are remembered for each log. Each rotation creates one.
const MAX_GENERATIONS: usize = 256;
/// How long a rotated file is remembered. By then it was rotated again and compressed.
const REMEMBERED_FOR: Duration = Duration::from_secs(3 * 86_400);

/// Returns a short digest of some bytes, to recognise them later.
#[must_use]
pub(in crate::logs) fn digest(bytes: &[u8]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = ContentDigest::of(bytes).0;
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// How far one file of a log was read. Each rotation gives a log a new file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilePosition {
    /// Number of the file, in the order in which the files of its log were found.
    pub generation: u64,
    pub device: u64,
    pub inode: u64,
    /// Length and digest of the first bytes, up to 1 KiB. By them a file is recognised after it was copied or
    /// compressed.
    pub head_bytes: usize,
    pub head: u64,
    /// The end of the last line that was read.
    pub offset: u64,
    /// Digest of up to 64 bytes before the offset. If it differs, the file was overwritten.
    pub tail: u64,
    /// Whether the offset is within a line whose rest is skipped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_line: bool,
    /// When the file was last changed, as far as the sensor has seen.
    pub modified: Timestamp,
}

/// How far a log was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogPosition {
    /// The cursor of the last entry of the journal.
    Cursor(String),
    /// The files of the log in the order of their generations. In a mark there is only one.
    Files(Vec<FilePosition>),
}

impl LogPosition {
    /// Sorts the files by generation. Of several with the same one, the last is kept.
    fn sorted(self) -> Self {
        let Self::Files(files) = self else { return self };
        let files: BTreeMap<u64, FilePosition> =
            files.into_iter().map(|file| (file.generation, file)).collect();
        Self::Files(files.into_values().collect())
    }
}

/// The positions of all logs, by their names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoredPositions(BTreeMap<Symbol, LogPosition>);

#[derive(Serialize, Deserialize)]
struct Versioned<L> {
    version: u32,
    logs: L,
}

/// Why stored positions cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum InvalidPositions {
    #[error("it is damaged: {0}")]
    Damaged(#[from] serde_json::Error),
    #[error("a newer version of this program wrote it (format {0})")]
    Newer(u32),
}

impl StoredPositions {
    /// Reads what [`Self::encode`] wrote.
    ///
    /// Errors: [`InvalidPositions`].
    pub fn decode(encoded: &[u8]) -> Result<Self, InvalidPositions> {
        // In another version, everything else may have another format.
        let Versioned { version, .. } = serde_json::from_slice::<Versioned<serde::de::IgnoredAny>>(encoded)?;
        if version != VERSION {
            return Err(InvalidPositions::Newer(version));
        }
        let read: Versioned<BTreeMap<String, LogPosition>> = serde_json::from_slice(encoded)?;
        let mut positions = Self::default();
        for (log, position) in read.logs {
            positions.advance(&log.into(), position.sorted());
        }
        Ok(positions)
    }

    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let logs: BTreeMap<&str, &LogPosition> =
            self.0.iter().map(|(log, position)| (&**log, position)).collect();
        // Serialising fails only for maps whose keys are no texts.
        serde_json::to_vec(&Versioned { version: VERSION, logs }).unwrap_or_default()
    }

    #[must_use]
    pub fn get(&self, log: &str) -> Option<&LogPosition> {
        self.0.get(log)
    }

    /// Moves the position of a log forward. The positions of its other files do not change.
    pub fn advance(&mut self, log: &Symbol, position: LogPosition) {
        let known = self.0.entry(log.clone()).or_insert_with(|| LogPosition::Files(Vec::new()));
        match (known, position) {
            (LogPosition::Files(known), LogPosition::Files(files)) => {
                files.into_iter().for_each(|file| advance_file(known, file));
            }
            (known, position) => *known = position,
        }
        if self.0.len() > MAX_LOGS {
            self.forget_oldest();
        }
    }

    pub(super) fn remove(&mut self, log: &str) {
        self.0.remove(log);
    }

    fn forget_oldest(&mut self) {
        let last_change = |position: &LogPosition| match position {
            LogPosition::Cursor(_) => Timestamp::MAX_SANE,
            LogPosition::Files(files) => files.iter().map(|file| file.modified).max().unwrap_or_default(),
        };
        let oldest = self.0.iter().min_by_key(|(_, position)| last_change(position));
        if let Some(log) = oldest.map(|(log, _)| log.clone()) {
            self.0.remove(&log);
        }
    }
}

/// Updates the position of a file, or adds it. Removes files that were rotated long ago.
pub(in crate::logs) fn advance_file(known: &mut Vec<FilePosition>, file: FilePosition) {
    match known.binary_search_by_key(&file.generation, |known| known.generation) {
        Ok(at) => {
            if let Some(known) = known.get_mut(at) {
                *known = file;
            }
        }
        Err(at) => {
            known.insert(at, file);
            let newest = known.iter().map(|known| known.modified).max().unwrap_or_default();
            let current = known.last().map_or(0, |known| known.generation);
            known.retain(|known| {
                known.generation == current || newest.since(known.modified) <= REMEMBERED_FOR
            });
            let surplus = known.len().saturating_sub(MAX_GENERATIONS);
            known.drain(..surplus);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(generation: u64, offset: u64, day: u64) -> FilePosition {
        let modified = Timestamp::from_secs(day * 86_400);
        FilePosition { generation, offset, modified, inode: generation, ..FilePosition::default() }
    }

    fn offsets(positions: &StoredPositions) -> Vec<(u64, u64)> {
        let Some(LogPosition::Files(files)) = positions.get("a.log") else { panic!("{positions:?}") };
        files.iter().map(|file| (file.generation, file.offset)).collect()
    }

    #[test]
    fn each_file_of_a_log_has_a_position_until_it_was_replaced_long_ago() {
        let mut positions = StoredPositions::default();
        let log = Symbol::from("a.log");
        for file in [file(1, 10, 1), file(2, 5, 2), file(1, 20, 2), file(3, 0, 2)] {
            positions.advance(&log, LogPosition::Files(vec![file]));
        }
        assert_eq!(offsets(&positions), [(1, 20), (2, 5), (3, 0)]);
        positions.advance(&log, LogPosition::Files(vec![file(4, 7, 9)]));
        assert_eq!(offsets(&positions), [(4, 7)]);
        for generation in 5..1_000 {
            positions.advance(&log, LogPosition::Files(vec![file(generation, 1, 9)]));
        }
        assert_eq!(offsets(&positions).len(), MAX_GENERATIONS);
        assert_eq!(StoredPositions::decode(&positions.encode()).unwrap(), positions);
    }

    #[test]
    fn positions_that_were_read_are_written_with_the_same_meaning() {
        let files = LogPosition::Files(vec![file(1, 1, 0), file(2, 1, 1), file(2, 2, 100)]);
        let twice = StoredPositions([("a.log".into(), files)].into());
        let read = StoredPositions::decode(&twice.encode()).unwrap();
        assert_eq!(offsets(&read), [(2, 2)]);
        assert_eq!(StoredPositions::decode(&read.encode()).unwrap(), read);
    }

    #[test]
    fn positions_of_earlier_releases_are_read_and_written_alike() {
        let text = r#"{"version":1,"logs":{"/var/log/a.log":{"files":[{"generation":1,"device":2,"inode":3,"head_bytes":4,"head":5,"offset":6,"tail":7,"skips_line":true,"modified":8}]},"journal":{"cursor":"s=1"}}}"#;
        for text in [
            text,
            include_str!("../../../tests/fixtures/0.2.0/log-positions.json"),
            include_str!("../../../tests/fixtures/0.3.0/log-positions.json"),
            include_str!("../../../tests/fixtures/0.4.0/log-positions.json"),
            include_str!("../../../tests/fixtures/0.5.0/log-positions.json"),
        ] {
            let positions = StoredPositions::decode(text.as_bytes()).unwrap();
            assert_eq!(String::from_utf8(positions.encode()).unwrap(), text);
        }
    }

    #[test]
    fn a_file_of_a_newer_version_is_refused() {
        let newer = StoredPositions::decode(br#"{"version":2,"logs":[1]}"#);
        assert!(matches!(newer, Err(InvalidPositions::Newer(2))), "{newer:?}");
    }

    #[test]
    fn the_number_of_logs_is_bounded() {
        let mut positions = StoredPositions::default();
        positions.advance(&"journal".into(), LogPosition::Cursor("s=1".to_owned()));
        for number in 0..MAX_LOGS as u64 + 1 {
            positions.advance(&format!("{number}.log").into(), LogPosition::Files(vec![file(1, 1, number)]));
        }
        assert_eq!(positions.0.len(), MAX_LOGS);
        assert!(positions.get("0.log").is_none() && positions.get("journal").is_some());
    }
}
