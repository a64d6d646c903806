//! Finds the files of a log that contain unread lines, whatever their names are.

use super::{LogReader, Start};
use crate::logs::{
    log_access,
    position::FilePosition,
    rotated_name::is_compressed,
    source::file::{
        access::FileError,
        directories::{Directories, DirectoryStamp},
        found_file::{FoundFile, Recognised, modified},
        open_file::OpenFile,
    },
};
use netguard_core::time::Timestamp;
use std::{
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::Path,
    time::{Instant, SystemTime},
};

/// Most files of one log that are open. Others are opened after these were read.
const MAX_OPEN: usize = 32;
/// Most older files that are remembered as read. If there are more, all are checked again.
const MAX_SETTLED: usize = 10_000;

/// The result of adding a file that was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Added {
    /// The file is open.
    Open,
    /// Everything in the file was read, or will be read from an open file. It matters again only after it has
    /// changed.
    Settled,
    /// The file is a copy of an open file, and is needed if that one is truncated.
    Later,
}

impl LogReader {
    /// Finds new files of the log, and opens them.
    pub(in crate::logs::source::file) fn check(&mut self, directories: &mut Directories, now: Instant) {
        // If the path is a link, rotation takes place in the directory of the file itself.
        let path = fs::canonicalize(&self.path).unwrap_or_else(|_| self.path.clone());
        let stamp = DirectoryStamp::of(path.parent().unwrap_or(&path));
        let id = log_access::metadata(&path).map(|metadata| (metadata.dev(), metadata.ino())).ok();
        let is_same = id.is_some() && id == self.current && !self.stamp.has_changed(stamp);
        if is_same && !self.is_rewritten {
            return;
        }
        (self.stamp, self.is_rewritten) = (stamp, false);
        if self.settled.len() > MAX_SETTLED {
            self.settled.clear();
        }
        for rotated in directories.rotated_files(&path, self.earliest_change(&path)) {
            if self.open.len() >= MAX_OPEN {
                // The other files are opened when some of these were read.
                self.stamp = DirectoryStamp::default();
                return;
            }
            if self.settled.contains(&rotated.version) {
                continue;
            }
            // If a file cannot be opened, it was deleted or compressed in this moment.
            let Ok(found) = FoundFile::open(&rotated.path) else { continue };
            match self.add(found, false, now) {
                Ok(Added::Settled) => {
                    self.settled.insert(rotated.version);
                }
                Ok(Added::Open | Added::Later) => {}
                Err(error) => {
                    tracing::debug!(file = %rotated.path.display(), %error, "cannot read an earlier file of a log");
                }
            }
        }
        self.check_current(&path, now);
    }

    /// Returns the earliest time of a last change at which a file may contain unread lines.
    fn earliest_change(&self, path: &Path) -> Timestamp {
        let known = self.known().into_iter().map(|position| position.modified).min();
        known.unwrap_or_else(|| match self.start {
            Start::Since(time) => time,
            Start::End => {
                log_access::metadata(path).map_or(Timestamp::MAX_SANE, |metadata| modified(&metadata))
            }
        })
    }

    fn check_current(&mut self, path: &Path, now: Instant) {
        let added = if is_compressed(path) && log_access::is_file(path) {
            Err(FileError::Compressed)
        } else {
            FoundFile::open(path).and_then(|found| {
                self.current = Some(found.id());
                self.add(found, true, now).map_err(FileError::from)
            })
        };
        match added {
            Ok(_) => self.log.set_open(),
            Err(error) => {
                self.current = None;
                if matches!(error, FileError::Missing) && !self.is_configured {
                    self.log.set_gone();
                } else {
                    self.fail(&error);
                }
                if !matches!(error, FileError::Missing) {
                    return;
                }
            }
        }
        // All files that appear from now on are new.
        if self.start == Start::End {
            self.start = Start::Since(SystemTime::now().into());
        }
    }

    /// Opens a file if it contains unread lines, or may get some.
    fn add(&mut self, found: FoundFile, is_current: bool, now: Instant) -> io::Result<Added> {
        if self.open.iter().any(|file| !file.is_compressed() && file.id() == found.id()) {
            return Ok(Added::Open);
        }
        let opened = match found.recognise(&self.known()) {
            Recognised::Known(position) => {
                let is_open = self.open.iter().any(|file| file.position().generation == position.generation);
                if !is_current && is_open {
                    return Ok(Added::Later);
                }
                if !is_current && !found.has_more_than(position.offset) {
                    return Ok(Added::Settled);
                }
                // Editors replace a file by a copy. Reading continues in the copy.
                self.open.retain(|file| file.position().generation != position.generation);
                self.closed.retain(|closed| closed.generation != position.generation);
                OpenFile::resume(found, position, now)?
            }
            // The file is an earlier or incomplete copy.
            Recognised::Shorter if !is_current => return Ok(Added::Settled),
            // This is such a copy too, but is too short to be recognised by digests.
            Recognised::New if !is_current && self.open.iter().any(|file| file.begins_with(&found.head)) => {
                return Ok(Added::Settled);
            }
            Recognised::New | Recognised::Shorter => {
                let last = self.known().iter().map(|known| known.generation).max().unwrap_or_default();
                let generation = last.saturating_add(1);
                let opened = match self.start {
                    Start::End => OpenFile::from_end(found, generation, now)?,
                    Start::Since(_) => OpenFile::from_start(found, generation, now),
                };
                // The position is stored at once. Otherwise, after a restart, the log would count as one that was
                // never read.
                self.positions.commit(self.mark(&opened));
                opened
            }
        };
        let (is_compressed, generation) = (opened.is_compressed(), opened.position().generation);
        let at = self.open.partition_point(|file| file.position().generation < generation);
        self.open.insert(at, opened);
        Ok(if is_compressed { Added::Settled } else { Added::Open })
    }

    /// Returns the positions of all files that may be found again.
    fn known(&self) -> Vec<FilePosition> {
        self.closed.iter().copied().chain(self.open.iter().map(OpenFile::position)).collect()
    }
}
