//! Lists each directory at most once in a round, for all logs in it.

use super::found_file::modified;
use crate::logs::{log_access, rotated_name::is_rotated};
use netguard_core::time::Timestamp;
use std::{
    collections::HashMap,
    fs,
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// Most files of a directory that are considered. Rotation keeps far fewer for each log.
const MAX_NAMES: usize = 100_000;
/// Most subdirectories in which older files are searched, for logrotate's option `olddir`.
const MAX_SUBDIRECTORIES: usize = 32;
/// Two changes of a directory within this time may have the same time stamp.
const SAME_TICK: Duration = Duration::from_millis(50);

/// The directories that were listed in the current round.
#[derive(Debug, Default)]
pub(super) struct Directories {
    listings: HashMap<PathBuf, Listing>,
}

/// An older file of a log. Files are ordered by their last change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RotatedFile {
    pub(super) version: FileVersion,
    pub(super) path: PathBuf,
}

/// Identifies the content of a file by its last change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileVersion {
    modified: Timestamp,
    device: u64,
    inode: u64,
    /// The length, since several changes may have the same time.
    length: u64,
}

#[derive(Debug, Default)]
struct Listing {
    names: Vec<PathBuf>,
    subdirectories: Vec<PathBuf>,
}

/// The state of a directory, in order to notice changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct DirectoryStamp(Option<SystemTime>);

impl DirectoryStamp {
    /// Returns the current state. If the directory has just changed, the result differs from every other state,
    /// since a second change might have the same time stamp.
    pub(super) fn of(directory: &Path) -> Self {
        let changed = fs::metadata(directory).and_then(|metadata| metadata.modified()).ok();
        let is_recent = |changed: &SystemTime| changed.elapsed().is_ok_and(|since| since <= SAME_TICK);
        Self(changed.filter(|changed| !is_recent(changed)))
    }

    pub(super) fn has_changed(self, now: Self) -> bool {
        now.0.is_none() || self != now
    }
}

/// Returns the older files of a log that were changed at `since` or later, the oldest first.
pub(in crate::logs) fn rotated_paths(log: &Path, since: Timestamp) -> Vec<PathBuf> {
    Directories::default().rotated_files(log, since).into_iter().map(|file| file.path).collect()
}

impl Directories {
    /// Removes all listings, at the beginning of a round.
    pub(super) fn clear(&mut self) {
        self.listings.clear();
    }

    /// Returns the older files of a log that were changed at `since` or later, the oldest first.
    pub(super) fn rotated_files(&mut self, log: &Path, since: Timestamp) -> Vec<RotatedFile> {
        let (Some(directory), Some(name)) = (log.parent(), log.file_name()) else { return Vec::new() };
        let mut found = self.rotated_in(directory, name.as_bytes(), since);
        for subdirectory in self.listing(directory).subdirectories.clone() {
            found.extend(self.rotated_in(&subdirectory, name.as_bytes(), since));
        }
        found.sort();
        found
    }

    fn rotated_in(&mut self, directory: &Path, log: &[u8], since: Timestamp) -> Vec<RotatedFile> {
        let names = self.listing(directory).names.iter();
        let rotated =
            names.filter(|path| path.file_name().is_some_and(|name| is_rotated(name.as_bytes(), log)));
        let files = rotated.filter_map(|path| {
            let metadata = log_access::metadata(path).ok()?;
            let version = FileVersion {
                modified: modified(&metadata),
                device: metadata.dev(),
                inode: metadata.ino(),
                length: metadata.len(),
            };
            Some(RotatedFile { version, path: path.clone() })
        });
        files.filter(|file| file.version.modified >= since).collect()
    }

    fn listing(&mut self, directory: &Path) -> &Listing {
        self.listings.entry(directory.to_owned()).or_insert_with(|| Listing::of(directory))
    }
}

impl Listing {
    /// Lists a directory. If that is impossible, returns an empty list.
    fn of(directory: &Path) -> Self {
        let mut listing = Self::default();
        for entry in log_access::list(directory).into_iter().flatten().take(MAX_NAMES) {
            if !entry.is_directory {
                listing.names.push(entry.path);
            } else if listing.subdirectories.len() < MAX_SUBDIRECTORIES {
                listing.subdirectories.push(entry.path);
            }
        }
        listing
    }
}
