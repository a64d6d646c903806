//! The file of the index. It has no name, so that it ends with the process and is in no backup.

use crate::history::History;
use netguard_report::Storage;
use std::{
    fs::{self, File},
    io,
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
};

/// Its name in the data directory for the moment in which it is created.
const NAME: &str = "report-index.tmp";

#[derive(Debug)]
pub(super) struct IndexFile {
    file: File,
    history: History,
}

impl IndexFile {
    /// Creates the file, unless the history itself is only in memory.
    ///
    /// Errors: the data directory cannot be written.
    pub(super) fn create(history: &History) -> io::Result<Option<Self>> {
        let Some(path) = history.data_dir().map(|dir| dir.join(NAME)) else { return Ok(None) };
        let file =
            File::options().read(true).write(true).create(true).truncate(true).mode(0o600).open(&path)?;
        fs::remove_file(&path)?;
        Ok(Some(Self { file, history: history.clone() }))
    }
}

impl Storage for IndexFile {
    fn read(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        self.file.read_exact_at(bytes, offset)
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    /// The file stops growing long before the history has to delete events, or the log lacks space.
    fn has_room(&self) -> bool {
        self.history.short_disk().is_none()
    }
}
