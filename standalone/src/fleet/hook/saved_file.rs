//! Keeps the content of a file, so that a change can be taken back.

use anyhow::Context as _;
use netguard_daemon::replace;
use std::{
    fs, io,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// A file as it was before a change.
pub(super) struct SavedFile {
    pub(super) path: PathBuf,
    /// With its mode. `None` if it did not exist.
    content: Option<(Vec<u8>, u32)>,
}

impl SavedFile {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let content = if path.exists() {
            Some((fs::read(path)?, fs::metadata(path)?.permissions().mode()))
        } else {
            None
        };
        Ok(Self { path: path.to_owned(), content })
    }

    pub(super) fn restore(self) -> anyhow::Result<()> {
        let failure = || format!("cannot take back the change of {}", self.path.display());
        match &self.content {
            Some((bytes, mode)) => replace::foreign_file(&self.path, bytes, *mode).with_context(failure),
            None => delete(&self.path),
        }
    }
}

/// Deletes a file if it exists.
pub(super) fn delete(path: &Path) -> anyhow::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        deleted => deleted.with_context(|| format!("cannot delete {}", path.display())),
    }
}
