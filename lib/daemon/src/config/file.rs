//! Reads files that an operator named: they have to be regular, of limited size, and with permissions that fit
//! their content.

use super::{ConfigError, MAX_FILE_BYTES};
use std::{
    fs::File,
    io::{self, Read},
    os::unix::fs::{MetadataExt, OpenOptionsExt},
    path::Path,
};

/// Whether others on the host may read the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrecy {
    Public,
    Secret,
    /// Its group may read it too.
    GroupSecret,
}

/// `O_NONBLOCK`, with which opening a FIFO does not block. The value is the same on all supported Linux architectures.
const O_NONBLOCK: i32 = 0o4000;
/// Editors on Windows write this at the start of a file.
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Reads a small file that contains one secret, such as a token or a password, without the white space around it.
pub fn read_secret(path: &Path) -> Result<String, ConfigError> {
    Ok(read(path, Secrecy::Secret)?.trim().to_owned())
}

/// Reads a small file that contains one secret, like [`read_secret`]. Its group may read it, as Kubernetes and
/// systemd may provide it.
pub fn read_group_secret(path: &Path) -> Result<String, ConfigError> {
    Ok(read(path, Secrecy::GroupSecret)?.trim().to_owned())
}

/// Reads a regular UTF-8 file of at most [`MAX_FILE_BYTES`], without its byte order mark.
pub(crate) fn read(path: &Path, secrecy: Secrecy) -> Result<String, ConfigError> {
    let unreadable = |source: io::Error| ConfigError::Unreadable { path: path.to_owned(), source };
    let unusable = |problem: String| ConfigError::Unusable { path: path.to_owned(), problem };

    if path.symlink_metadata().map_err(unreadable)?.is_symlink()
        && !stays_in_its_directory(path).map_err(unreadable)?
    {
        return Err(unusable(
            "is a symbolic link that leaves its directory; name the file it points to".to_owned(),
        ));
    }
    let file = File::options().read(true).custom_flags(O_NONBLOCK).open(path).map_err(unreadable)?;
    // This is the metadata of the open file, so that nobody can replace the file in between.
    let metadata = file.metadata().map_err(unreadable)?;
    if !metadata.is_file() {
        return Err(unusable("is not a regular file".to_owned()));
    }
    let mode = metadata.mode();
    if mode & 0o002 != 0 {
        return Err(unusable(format!(
            "anybody may write to it (mode {:04o}); run: chmod o-w {}",
            mode & 0o7777,
            path.display()
        )));
    }
    if secrecy == Secrecy::Secret && mode & 0o077 != 0 {
        return Err(unusable(format!(
            "holds a secret but group or others have access (mode {:04o}); run: chmod 600 {}",
            mode & 0o7777,
            path.display()
        )));
    }
    if secrecy == Secrecy::GroupSecret && mode & 0o007 != 0 {
        return Err(unusable(format!(
            "holds a secret but everybody on this host has access (mode {:04o}); run: chmod o= {}",
            mode & 0o7777,
            path.display()
        )));
    }
    let mut bytes = Vec::new();
    file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(unusable(format!(
            "is larger than {MAX_FILE_BYTES} bytes, the maximum for a configuration file"
        )));
    }
    if bytes.starts_with(BYTE_ORDER_MARK) {
        bytes.drain(..BYTE_ORDER_MARK.len());
    }
    String::from_utf8(bytes).map_err(|error| {
        let before = error.as_bytes().get(..error.utf8_error().valid_up_to()).unwrap_or_default();
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        ConfigError::Invalid { path: path.to_owned(), line, problem: "is not UTF-8 text".to_owned() }
    })
}

/// Returns whether a link points to its own directory. Kubernetes mounts `name` as a link to `..data/name`, which
/// is allowed.
fn stays_in_its_directory(path: &Path) -> io::Result<bool> {
    let directory = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent.canonicalize()?,
        _ => Path::new(".").canonicalize()?,
    };
    Ok(path.canonicalize()?.starts_with(directory))
}
