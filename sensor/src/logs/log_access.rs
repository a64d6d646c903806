//! Reaches log files, also those of services that are closed to the sensor's user.
//!
//! Each function first tries with the sensor's own rights. If those are not enough, it sends a request to the [`Opener`],
//! which the package runs as `netguard-log-access.service`. So no right of any file has to change, and the process that
//! parses packets needs no capability to read all files.

mod opener;
mod request;
mod served;

pub(crate) use opener::Opener;

use request::{Action, Answer, Request};
use rustix::fs::inotify::WatchFlags;
use served::ServedLogs;
use std::{
    fs::{self, File, Metadata},
    io::{self, ErrorKind},
    os::{
        fd::BorrowedFd,
        unix::{fs::OpenOptionsExt as _, net::UnixStream},
    },
    path::{Path, PathBuf},
};

/// Where `netguard-log-access.socket` listens.
const SOCKET: &str = "/run/netguard-log-access.socket";

/// A name in a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) path: PathBuf,
    /// A link to a directory is none.
    pub(super) is_directory: bool,
}

/// Returns whether the packaged sensor can read a log whatever its rights are.
#[must_use]
pub fn is_served_log(path: &Path) -> bool {
    ServedLogs::of_host().relative_path(path).is_some()
}

/// Opens a file for reading. Never waits for a FIFO or a device.
pub(super) fn open(path: &Path) -> io::Result<File> {
    let own = File::options().read(true).custom_flags(libc::O_NONBLOCK | libc::O_NOCTTY).open(path);
    own.or_else(|error| through_opener(error, path, Action::Open, None)?.into_file())
}

pub(super) fn metadata(path: &Path) -> io::Result<Metadata> {
    fs::metadata(path)
        .or_else(|error| through_opener(error, path, Action::Open, None)?.into_file()?.metadata())
}

pub(super) fn is_file(path: &Path) -> bool {
    metadata(path).is_ok_and(|found| found.is_file())
}

/// Lists a directory, without the entries that cannot be read.
pub(super) fn list(directory: &Path) -> io::Result<Box<dyn Iterator<Item = Entry>>> {
    match fs::read_dir(directory) {
        Ok(entries) => Ok(Box::new(entries.flatten().map(|entry| Entry {
            path: entry.path(),
            is_directory: entry.file_type().is_ok_and(|kind| kind.is_dir()),
        }))),
        Err(error) => {
            let answer = through_opener(error, directory, Action::List, None)?;
            Ok(Box::new(answer.into_entries(directory).into_iter()))
        }
    }
}

/// Adds a closed directory to the watches of `inotify`.
pub(super) fn watch(inotify: BorrowedFd<'_>, directory: &Path, changes: WatchFlags) -> io::Result<()> {
    through_opener(ErrorKind::PermissionDenied.into(), directory, Action::Watch(changes), Some(inotify))
        .map(drop)
}

/// Repeats through the opener what has failed with `error`.
///
/// Errors: the file is missing; otherwise `error`, also on a host without the opener.
fn through_opener(
    error: io::Error,
    path: &Path,
    action: Action,
    inotify: Option<BorrowedFd<'_>>,
) -> io::Result<Answer> {
    if error.kind() != ErrorKind::PermissionDenied {
        return Err(error);
    }
    let Some(path) = ServedLogs::of_host().relative_path(path) else { return Err(error) };
    let request = Request { action, path };
    match UnixStream::connect(SOCKET).map(|stream| request.send(&stream, inotify)) {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(missing)) if missing.kind() == ErrorKind::NotFound => Err(missing),
        Ok(Err(_)) | Err(_) => Err(error),
    }
}
