//! Finds the files in the volumes of a container that may be logs.
//!
//! Only directories for logs are searched: volumes can be huge, and their other files may be uploads of users.

use super::{
    container::Mount,
    files::{entries, name_of},
};
use crate::logs::rotated_name::without_rotated;
use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

const DIRECTORIES: [&str; 2] = ["log", "logs"];
/// Levels that are searched in such a directory, as for `log/nginx/shop/access.log`.
const MAX_DEPTH: usize = 3;
/// Most entries that are looked at for one container. Nginx Proxy Manager keeps about ten for each site.
const MAX_ENTRIES: usize = 4_096;

#[derive(Debug, Default)]
pub(super) struct VolumeLogs {
    pub(super) files: Vec<PathBuf>,
    /// The mounts that the sensor cannot search or read.
    pub(super) hidden: Vec<PathBuf>,
    visited: usize,
}

impl VolumeLogs {
    pub(super) fn find(mounts: &[Mount]) -> Self {
        let mut found = Self::default();
        for mount in mounts {
            if found.search_mount(mount).is_err() {
                found.hidden.push(mount.source.clone());
            }
        }
        Self { files: without_rotated(found.files), ..found }
    }

    fn search_mount(&mut self, Mount { source, destination }: &Mount) -> io::Result<()> {
        if destination.extension().is_some_and(|ending| ending != "log") {
            return Ok(());
        }
        let source = source.canonicalize()?;
        if source.is_file() || destination.iter().any(|name| DIRECTORIES.iter().any(|it| name == *it)) {
            return self.search(&source, MAX_DEPTH);
        }
        DIRECTORIES.iter().try_for_each(|name| self.search(&source.join(name), MAX_DEPTH))
    }

    /// Adds the logs at or below a path. Links are not followed, since the container chooses where they lead.
    ///
    /// Errors: a permission is missing.
    fn search(&mut self, path: &Path, depth: usize) -> io::Result<()> {
        self.visited += 1;
        let found = match fs::symlink_metadata(path) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => return Err(error),
            Err(_) => return Ok(()),
            Ok(found) => found,
        };
        let is_wanted = if found.is_dir() { depth > 0 } else { found.is_file() && is_log(name_of(path)) };
        if !is_wanted {
            return Ok(());
        }
        let flags = rustix::fs::OFlags::NONBLOCK | rustix::fs::OFlags::NOFOLLOW | rustix::fs::OFlags::CLOEXEC;
        rustix::fs::open(path, flags, rustix::fs::Mode::empty())?;
        if found.is_file() {
            self.files.push(path.to_owned());
            return Ok(());
        }
        let mut result = Ok(());
        for entry in entries(path) {
            if self.visited >= MAX_ENTRIES {
                break;
            }
            result = self.search(&entry, depth - 1).and(result);
        }
        result
    }
}

fn is_log(name: &str) -> bool {
    (name.ends_with("log") || name.ends_with(".json") || name == "current") && !name.contains("error")
}
