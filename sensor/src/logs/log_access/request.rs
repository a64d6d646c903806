//! The messages between the sensor and the opener. A connection carries one request and its answer.
//!
//! A message is a number of four bytes, with at most one file descriptor, and then its content up to the end of the
//! stream. A request has its action and a path. An answer has an `errno`, and for a directory its names.

use super::Entry;
use rustix::{
    fs::inotify::WatchFlags,
    io::Errno,
    net::{
        RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
        SendFlags, recvmsg, sendmsg,
    },
};
use std::{
    ffi::OsStr,
    fs::File,
    io::{self, ErrorKind, IoSlice, IoSliceMut, Read as _, Write as _},
    mem::MaybeUninit,
    net::Shutdown,
    os::{
        fd::{AsFd as _, BorrowedFd, OwnedFd},
        unix::{ffi::OsStrExt as _, net::UnixStream},
    },
    path::{Path, PathBuf},
    time::Duration,
};

/// Longest wait for the other side. The first request also waits until systemd has started the opener.
const TIMEOUT: Duration = Duration::from_secs(10);
/// `PATH_MAX`, after the four bytes with the changes to watch.
const MAX_REQUEST_BYTES: u64 = 4 + 4_096;
/// Most names of a directory in an answer. Rotation keeps far fewer.
pub(super) const MAX_NAMES: usize = 100_000;
/// A name has up to 255 bytes, and two after it.
const MAX_ANSWER_BYTES: u64 = MAX_NAMES as u64 * 257;

const OPEN: i32 = 1;
const LIST: i32 = 2;
const WATCH: i32 = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    /// Opens a regular file for reading.
    Open,
    List,
    /// Adds a directory to the inotify instance that comes with the request.
    Watch(WatchFlags),
}

#[derive(Debug)]
pub(super) struct Request {
    pub(super) action: Action,
    /// Relative to `/var/log`.
    pub(super) path: PathBuf,
}

#[derive(Debug, Default)]
pub(super) struct Answer {
    pub(super) file: Option<OwnedFd>,
    /// Each name ends with a zero byte, and that of a directory with a slash before it.
    names: Vec<u8>,
}

impl Request {
    /// Sends the request, and waits for its answer.
    ///
    /// Errors: that of the opener, or of the connection.
    pub(super) fn send(&self, stream: &UnixStream, inotify: Option<BorrowedFd<'_>>) -> io::Result<Answer> {
        let (number, changes) = match self.action {
            Action::Open => (OPEN, WatchFlags::empty()),
            Action::List => (LIST, WatchFlags::empty()),
            Action::Watch(changes) => (WATCH, changes),
        };
        let content = [&changes.bits().to_be_bytes(), self.path.as_os_str().as_bytes()].concat();
        send(stream, number, inotify, &content)?;
        match receive(stream, MAX_ANSWER_BYTES)? {
            (0, file, names) => Ok(Answer { file, names }),
            (errno, ..) => Err(io::Error::from_raw_os_error(errno)),
        }
    }

    /// Returns the request of a connection, and its file descriptor.
    ///
    /// Errors: it is late, too long, or no request.
    pub(super) fn receive(stream: &UnixStream) -> io::Result<(Self, Option<OwnedFd>)> {
        let (number, inotify, content) = receive(stream, MAX_REQUEST_BYTES)?;
        let (changes, path) = content.split_first_chunk().ok_or(ErrorKind::InvalidData)?;
        let action = match number {
            OPEN => Action::Open,
            LIST => Action::List,
            WATCH => Action::Watch(WatchFlags::from_bits_truncate(u32::from_be_bytes(*changes))),
            _ => return Err(ErrorKind::InvalidData.into()),
        };
        Ok((Self { action, path: OsStr::from_bytes(path).into() }, inotify))
    }
}

impl Answer {
    pub(super) fn add_name(&mut self, name: &OsStr, is_directory: bool) {
        self.names.extend(name.as_bytes());
        self.names.extend(is_directory.then_some(b'/'));
        self.names.push(0);
    }

    /// Errors: the sensor has gone, or does not read.
    pub(super) fn send(result: io::Result<Self>, stream: &UnixStream) -> io::Result<()> {
        match result {
            Ok(Self { file, names }) => send(stream, 0, file.as_ref().map(OwnedFd::as_fd), &names),
            Err(error) => {
                send(stream, error.raw_os_error().unwrap_or(Errno::ACCESS.raw_os_error()), None, &[])
            }
        }
    }

    /// Errors: the file was lost on its way, since this process has too many.
    pub(super) fn into_file(self) -> io::Result<File> {
        Ok(self.file.ok_or(Errno::MFILE)?.into())
    }

    pub(super) fn into_entries(self, directory: &Path) -> Vec<Entry> {
        let names = self.names.split(|byte| *byte == 0).filter(|name| !name.is_empty());
        let entries = names.map(|name| Entry {
            path: directory.join(OsStr::from_bytes(name.strip_suffix(b"/").unwrap_or(name))),
            is_directory: name.ends_with(b"/"),
        });
        entries.collect()
    }
}

fn send(
    mut stream: &UnixStream,
    number: i32,
    file: Option<BorrowedFd<'_>>,
    content: &[u8],
) -> io::Result<()> {
    stream.set_write_timeout(Some(TIMEOUT))?;
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if file.is_some() {
        control.push(SendAncillaryMessage::ScmRights(file.as_slice()));
    }
    sendmsg(stream, &[IoSlice::new(&number.to_be_bytes())], &mut control, SendFlags::NOSIGNAL)?;
    stream.write_all(content)?;
    stream.shutdown(Shutdown::Write)
}

fn receive(stream: &UnixStream, max_bytes: u64) -> io::Result<(i32, Option<OwnedFd>, Vec<u8>)> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut number = [0; 4];
    let received = rustix::io::retry_on_intr(|| {
        recvmsg(stream, &mut [IoSliceMut::new(&mut number)], &mut control, RecvFlags::CMSG_CLOEXEC)
    })?;
    let file = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut files) => files.next(),
        _ => None,
    });
    let mut content = Vec::new();
    stream.take(max_bytes + 1).read_to_end(&mut content)?;
    if received.bytes < number.len() || content.len() as u64 > max_bytes {
        return Err(ErrorKind::InvalidData.into());
    }
    Ok((i32::from_be_bytes(number), file, content))
}
