//! Names, renames and removes the files of a log.

use super::StoreKind;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// Returns the path of a log in `dir`.
pub(super) fn path(dir: &Path, kind: StoreKind) -> PathBuf {
    dir.join(format!("log.{kind}"))
}

/// Returns the path under which a new log is created.
pub(super) fn unfinished_path(dir: &Path, kind: StoreKind) -> PathBuf {
    dir.join(format!("log.{kind}.new"))
}

/// Returns the path under which a conversion keeps the old log.
pub(super) fn old_path(dir: &Path, kind: StoreKind) -> PathBuf {
    dir.join(format!("log.{kind}.old"))
}

/// Finishes a conversion that was interrupted between its last two steps. Both logs are complete then, and the one in
/// `wanted` gets its final name.
pub(super) fn finish_interrupted(dir: &Path, wanted: StoreKind) -> io::Result<()> {
    let is_interrupted = |to: &StoreKind| {
        unfinished_path(dir, *to).exists()
            && old_path(dir, to.other()).exists()
            && StoreKind::existing_in(dir).is_none()
    };
    let Some(to) = StoreKind::ALL.iter().copied().find(is_interrupted) else { return Ok(()) };
    let complete = if wanted == to { unfinished_path(dir, to) } else { old_path(dir, wanted) };
    fs::rename(complete, path(dir, wanted))?;
    sync_dir(dir)
}

/// Removes a log's file or directory, if there is one.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    fs::File::open(dir)?.sync_all()
}
