//! Marks a directory in which a log was created, so that a lost log is noticed.

use super::{
    StoreError, StoreKind,
    files::{self, sync_dir},
};
use rustix::{
    fs::{FlockOperation, flock},
    io::Errno,
};
use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

/// Returns the marker's path. It is beside the log's directory, so that it remains when somebody deletes that
/// directory.
fn marker_path(dir: &Path) -> PathBuf {
    dir.with_extension("begun")
}

/// Checks that a log that is missing or empty has never been used.
///
/// Errors: [`StoreError::Lost`] if a log was created here before.
pub(super) fn check_never_used(dir: &Path, log: &Path) -> Result<(), StoreError> {
    if marker_path(dir).exists() {
        return Err(StoreError::Lost { path: log.to_owned() });
    }
    Ok(())
}

/// Creates the marker and makes it and the directory entries durable.
pub(super) fn create_marker(dir: &Path) -> io::Result<()> {
    let marker = marker_path(dir);
    if !marker.exists() {
        File::create(&marker)?.sync_all()?;
    }
    sync_dir(dir)?;
    dir.parent().map_or(Ok(()), sync_dir)
}

/// Returns whether a process has the log in `dir` open. Changes nothing there.
///
/// Errors: its files cannot be opened.
pub fn is_in_use(dir: &Path) -> io::Result<bool> {
    let sled = files::path(dir, StoreKind::Sled).join("db");
    for file in [sled, files::path(dir, StoreKind::Redb)].iter().filter(|file| file.is_file()) {
        match flock(File::open(file)?, FlockOperation::NonBlockingLockExclusive) {
            Err(Errno::WOULDBLOCK) => return Ok(true),
            locked => locked?,
        }
    }
    Ok(false)
}
