//! The directory that contains the snapshots.

use super::files::sync_dir;
use std::{
    fmt::Debug,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// A directory with files that are written once, on the disk of this machine or a simulated one.
pub trait Directory: Debug + Send + Sync {
    /// Returns the directory's path, for messages.
    fn path(&self) -> &Path;
    /// Returns the names of all files.
    fn names(&self) -> io::Result<Vec<String>>;
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// Writes a new file. Its content is durable when this returns, and its name after the next [`Directory::sync`].
    fn write(&self, name: &str, parts: &[&[u8]]) -> io::Result<()>;
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Makes all changes of names durable.
    fn sync(&self) -> io::Result<()>;
}

/// A directory on the disk of this machine.
#[derive(Debug)]
pub(super) struct LocalDirectory(PathBuf);

impl LocalDirectory {
    /// Creates the directory if it does not exist yet.
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        fs::create_dir_all(path)?;
        path.parent().map_or(Ok(()), sync_dir)?;
        Ok(Self(path.to_owned()))
    }
}

impl Directory for LocalDirectory {
    fn path(&self) -> &Path {
        &self.0
    }

    fn names(&self) -> io::Result<Vec<String>> {
        let names = fs::read_dir(&self.0)?.map(|entry| Ok(entry?.file_name().into_string().ok()));
        names.filter_map(io::Result::transpose).collect()
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        fs::read(self.0.join(name))
    }

    fn write(&self, name: &str, parts: &[&[u8]]) -> io::Result<()> {
        let mut file = File::create(self.0.join(name))?;
        parts.iter().try_for_each(|part| file.write_all(part))?;
        file.sync_all()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.0.join(from), self.0.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.0.join(name))
    }

    fn sync(&self) -> io::Result<()> {
        sync_dir(&self.0)
    }
}
