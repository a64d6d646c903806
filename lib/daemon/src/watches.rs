//! Receives notifications of the kernel about changes of files, so that they need not be polled.

use rustix::{
    fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags},
    io::Errno,
};
use std::{
    collections::BTreeMap,
    io,
    mem::MaybeUninit,
    os::fd::{AsFd, BorrowedFd, OwnedFd},
    path::{Path, PathBuf},
};
use tokio::io::{Interest, unix::AsyncFd};

/// Changes of the names in a directory, and of the permissions of its files.
const NAMES: WatchFlags = WatchFlags::CREATE
    .union(WatchFlags::DELETE)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::ATTRIB)
    .union(WatchFlags::DELETE_SELF)
    .union(WatchFlags::MOVE_SELF);

/// The kernel reports every change on these file systems (linux/magic.h): ext4, XFS, Btrfs, ZFS, F2FS, tmpfs and overlayfs.
const LOCAL: [i128; 7] =
    [0xef53, 0x5846_5342, 0x9123_683e, 0x2fc1_2fc1, 0xf2f5_2010, 0x0102_1994, 0x794c_7630];

/// Adds a directory that this process may not read to the watches of an inotify instance.
pub type AddWatch = fn(BorrowedFd<'_>, &Path, WatchFlags) -> io::Result<()>;

/// Notifications of changes. The default has none, as on a kernel without inotify.
#[derive(Debug, Default)]
pub struct Watches {
    inotify: Option<OwnedFd>,
    directories: BTreeMap<PathBuf, WatchFlags>,
    fallback: Option<AddWatch>,
    is_failing: bool,
    misses_changes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Changed {
    Nothing,
    Contents,
    /// Files have appeared or disappeared, or have other permissions.
    Names,
}

impl Watches {
    #[must_use]
    pub fn new() -> Self {
        let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK);
        if let Err(error) = &inotify {
            tracing::warn!(%error, "the kernel reports no changes of files: they are polled");
        }
        Self { inotify: inotify.ok(), ..Self::default() }
    }

    /// Sets the function that watches the directories which this process may not read.
    #[must_use]
    pub fn with_fallback(self, fallback: AddWatch) -> Self {
        Self { fallback: Some(fallback), ..self }
    }

    /// Returns whether the files have to be polled, because another host may change one, as on NFS, or a watch was refused.
    #[must_use]
    pub fn needs_polling(&self) -> bool {
        self.inotify.is_none() || self.is_failing || self.misses_changes
    }

    /// Returns the file descriptor that becomes readable when something changes.
    #[must_use]
    pub fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        self.inotify.as_ref().map(OwnedFd::as_fd)
    }

    /// Watches a file, or a directory including writes to its files. If it does not exist yet, a later call watches it.
    pub fn add(&mut self, directory: &Path) {
        self.watch(directory, NAMES | WatchFlags::MODIFY);
    }

    /// Watches only which files a directory contains, so that writes to them do not wake this thread.
    pub fn add_names(&mut self, directory: &Path) {
        self.watch(directory, NAMES);
    }

    /// Watches a path that may not exist yet, or may lead to another file than at the last call.
    pub fn add_path(&mut self, path: &Path) {
        if let Some(parent) =
            path.ancestors().skip(1).find(|it| self.directories.contains_key(*it) || it.is_dir())
        {
            self.add_names(parent);
        }
        self.directories.remove(path);
        self.add(path);
    }

    /// Waits until there is a notification to [take](Self::take), or for ever on a kernel without inotify.
    #[allow(deprecated, reason = "the successor is unsafe code, and the borrow keeps the descriptor open")]
    pub async fn wait(&self) {
        match self.as_fd().map(|inotify| AsyncFd::with_interest(inotify, Interest::READABLE)) {
            Some(Ok(inotify)) if inotify.readable().await.is_ok() => {}
            _ => std::future::pending().await,
        }
    }

    fn watch(&mut self, directory: &Path, changes: WatchFlags) {
        let Some(inotify) = &self.inotify else { return };
        if self.directories.get(directory).is_some_and(|known| known.contains(changes)) {
            return;
        }
        let flags = changes | WatchFlags::MASK_ADD;
        let added = match (inotify::add_watch(inotify, directory, flags), self.fallback) {
            (Err(Errno::ACCESS), Some(add)) => add(inotify.as_fd(), directory, flags).or(Err(Errno::ACCESS)),
            (added, _) => added.map(drop),
        };
        match added {
            Ok(()) => {
                self.misses_changes |=
                    !rustix::fs::statfs(directory).is_ok_and(|it| LOCAL.contains(&it.f_type.into()));
                self.directories.insert(directory.to_owned(), changes);
            }
            Err(Errno::NOSPC | Errno::NOMEM) if !self.is_failing => {
                self.is_failing = true;
                tracing::warn!(
                    directory = %directory.display(),
                    "too many watched files on this host: these are polled; raise fs.inotify.max_user_watches"
                );
            }
            // A file can be readable in a directory that is not.
            Err(Errno::ACCESS) => {
                self.misses_changes |= rustix::fs::access(directory, rustix::fs::Access::EXEC_OK).is_ok()
            }
            Err(_) => {}
        }
    }

    /// Reads all pending notifications, and returns the largest change.
    pub fn take(&mut self) -> Changed {
        let mut changed = Changed::Nothing;
        let mut buffer = [MaybeUninit::uninit(); 4_096];
        let Some(inotify) = &self.inotify else { return changed };
        let mut events = inotify::Reader::new(inotify, &mut buffer);
        while let Ok(event) = events.next() {
            let kinds = event.events();
            changed =
                changed.max(if kinds == ReadFlags::MODIFY { Changed::Contents } else { Changed::Names });
            // The directory was deleted or replaced. If it exists, it is added again.
            if kinds.intersects(ReadFlags::IGNORED | ReadFlags::MOVE_SELF | ReadFlags::UNMOUNT) {
                self.directories.clear();
            }
        }
        changed
    }
}
