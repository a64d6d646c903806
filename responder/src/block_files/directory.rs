//! The directory with the files of blocks and their leases.
//!
//! Containers mount it, so it is never replaced. Other users can look a name up, but not list them.

use netguard_access::nginx::block_files::{DIRECTORY, LEASES};
use netguard_daemon::ownership::{create_anew, pinned};
use std::{
    collections::HashSet,
    ffi::OsString,
    fs::{self, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// The file of which each block is a hard link. A link takes a fifth of the kernel's memory that a file does.
const ORIGINAL: &str = "original";
/// Number of leases from the present one on, so that a busy responder can miss a renewal.
const LEASE_COUNT: u64 = 3;
/// Most files, which then take about 50 MB.
const MAX_FILES: usize = 250_000;
/// Other programs need `/run` too, so the files take at most one in this number of its inodes.
const SHARE_OF_INODES: u64 = 4;

#[derive(Debug)]
pub(super) struct Directory {
    pub(super) path: PathBuf,
}

impl Directory {
    pub(super) fn within(run_dir: &Path) -> Self {
        Self { path: run_dir.join(DIRECTORY) }
    }

    /// Creates what is missing. Returns the number of files that it may have.
    pub(super) fn prepare(&self) -> io::Result<usize> {
        if let Some(run_dir) = self.path.parent().filter(|run_dir| !run_dir.exists()) {
            create_directory(run_dir, 0o755)?;
        }
        create_directory(&self.path, 0o711)?;
        create_directory(&self.path.join(LEASES), 0o711)?;
        // A file system without a limit reports no inodes.
        let share = rustix::fs::statvfs(&self.path)?.f_files / SHARE_OF_INODES;
        Ok(usize::try_from(share)
            .ok()
            .filter(|share| *share > 0)
            .map_or(MAX_FILES, |share| share.min(MAX_FILES)))
    }

    /// Returns the names of the blocks that it has.
    pub(super) fn list(&self) -> io::Result<HashSet<OsString>> {
        let mut names = list(&self.path)?;
        names.retain(|name| name != LEASES && name != ORIGINAL);
        Ok(names)
    }

    pub(super) fn add(&self, name: &str) -> io::Result<()> {
        let (original, file) = (self.path.join(ORIGINAL), self.path.join(name));
        match fs::hard_link(&original, &file) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
            // A file on a disk can have only 65,000 links.
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::TooManyLinks) => {
                create_file(&original)?;
                fs::hard_link(&original, &file)
            }
            linked => linked,
        }
    }

    pub(super) fn remove(&self, name: impl AsRef<Path>) -> io::Result<()> {
        ignore_missing(fs::remove_file(self.path.join(name)))
    }

    /// Lets nginx heed the files from this lease on.
    pub(super) fn renew_leases(&self, present: u64) -> io::Result<()> {
        let leases = self.path.join(LEASES);
        let mut others = list(&leases)?;
        for name in (present..present + LEASE_COUNT).map(|lease| OsString::from(lease.to_string())) {
            if !others.remove(&name) {
                create_file(&leases.join(name))?;
            }
        }
        others.iter().try_for_each(|name| ignore_missing(fs::remove_file(leases.join(name))))
    }

    pub(super) fn end_leases(&self) -> io::Result<()> {
        let remove_each = |leases: &Path| {
            list(leases)?.iter().try_for_each(|name| ignore_missing(fs::remove_file(leases.join(name))))
        };
        let leases = self.path.join(LEASES);
        if leases.exists() { pinned(&leases, remove_each)? } else { Ok(()) }
    }
}

/// Lets nginx refuse nobody, until a responder renews the leases.
pub(crate) fn end_leases(run_dir: &Path) -> io::Result<()> {
    Directory::within(run_dir).end_leases()
}

/// Removes the directory with all its files.
pub(crate) fn remove_directory(run_dir: &Path) -> io::Result<()> {
    if !run_dir.join(DIRECTORY).exists() {
        return Ok(());
    }
    let removed = pinned(run_dir, |run_dir| fs::remove_dir_all(run_dir.join(DIRECTORY)))?;
    // In a container it is a mount, which can only be emptied.
    removed.or_else(|error| if error.kind() == ErrorKind::ResourceBusy { Ok(()) } else { Err(error) })
}

fn list(directory: &Path) -> io::Result<HashSet<OsString>> {
    fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect()
}

/// The service's umask would close it to nginx.
fn create_directory(path: &Path, mode: u32) -> io::Result<()> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))
}

/// With `open_file_cache`, nginx opens the file, so it has to be readable.
fn create_file(path: &Path) -> io::Result<()> {
    create_anew(path, 0o644)?.set_permissions(Permissions::from_mode(0o644))
}

fn ignore_missing(removed: io::Result<()>) -> io::Result<()> {
    removed.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
