//! Reads and writes keys and certificates. A private key must be readable only by its owner.

use netguard_daemon::{ownership, replace};
use std::{
    fs::{self, File},
    io::{self, Read},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// Largest key or certificate file that is read, in bytes.
const MAX_FILE_BYTES: u64 = 64 << 10;

/// Why a key or certificate file cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{path}: {source}")]
    Io { path: PathBuf, source: io::Error },
    #[error(
        "{path} can be read by others (mode {mode:03o}): a private key must be readable only by its \
         owner. If no other user can have read it, run chmod 600 {path}"
    )]
    Exposed { path: PathBuf, mode: u32 },
    #[error("{path} is not a regular file")]
    NotRegular { path: PathBuf },
    #[error("{path} has more than {MAX_FILE_BYTES} bytes, so it is not a key or certificate")]
    TooLong { path: PathBuf },
}

fn io_error<'a>(path: &'a Path) -> impl Fn(io::Error) -> FileError + 'a {
    move |source| FileError::Io { path: path.to_owned(), source }
}

/// Reads a private file.
///
/// Errors: it is missing, not a regular file or too long, or other users can read or write it.
pub(crate) fn read_private(path: &Path) -> Result<String, FileError> {
    read(path, true)
}

pub(crate) fn read_public(path: &Path) -> Result<String, FileError> {
    read(path, false)
}

fn read(path: &Path, private: bool) -> Result<String, FileError> {
    if !fs::metadata(path).map_err(io_error(path))?.is_file() {
        return Err(FileError::NotRegular { path: path.to_owned() });
    }
    let file = File::open(path).map_err(io_error(path))?;
    let metadata = file.metadata().map_err(io_error(path))?;
    let mode = metadata.permissions().mode() & 0o777;
    if private && mode & 0o077 != 0 {
        return Err(FileError::Exposed { path: path.to_owned(), mode });
    }
    let mut text = String::new();
    let read = file.take(MAX_FILE_BYTES + 1).read_to_string(&mut text).map_err(io_error(path))?;
    if u64::try_from(read).is_ok_and(|read| read > MAX_FILE_BYTES) {
        return Err(FileError::TooLong { path: path.to_owned() });
    }
    Ok(text)
}

/// Writes a private file atomically (temporary file, fsync, rename), with mode 0600 from the beginning.
pub(crate) fn write_private(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    replace::file(path, bytes, 0o600).map_err(io_error(path))
}

pub(crate) fn write_public(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    replace::file(path, bytes, 0o644).map_err(io_error(path))
}

/// Creates a directory, and missing ones above it, that only its owner can access.
pub(crate) fn create_private_dir(path: &Path) -> Result<(), FileError> {
    ownership::create_private_dir(path).map_err(io_error(path))
}

/// Makes the names in a directory durable.
pub(crate) fn make_durable(dir: &Path) -> Result<(), FileError> {
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(io_error(dir))
}
