//! Reads files of other programs: only regular ones, and limited in size and number.

use crate::watches::{Changed, Watches};
use std::{
    collections::BTreeMap,
    fs, io,
    io::Read as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// Maximum size of a file in bytes; larger ones are ignored.
const MAX_BYTES: usize = 1 << 20;
/// Maximum number of files read from one directory.
const MAX_FILES: usize = 64;
/// The kernel reports no new mount, and no new target of a link on the way.
const KEPT_FOR: Duration = Duration::from_secs(300);

/// The file system below a root, which is `/` except in tests. Files that cannot be read are treated as empty.
#[derive(Debug, Clone)]
pub struct Files {
    root: PathBuf,
    kept: Option<Arc<Mutex<Kept>>>,
}

#[derive(Debug)]
struct Kept {
    watches: Watches,
    /// By the path and the ending that were requested.
    texts: BTreeMap<(PathBuf, String), Vec<String>>,
    since: Instant,
}

impl Files {
    #[must_use]
    pub fn with_root(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into(), kept: None }
    }

    /// Keeps the texts of [`Self::read`] and [`Self::read_all`] until [`Self::forget_changed`] finds a change.
    #[must_use]
    pub fn keeping_texts(self) -> Self {
        let kept = Kept { watches: Watches::new(), texts: BTreeMap::new(), since: Instant::now() };
        Self { kept: Some(Arc::new(Mutex::new(kept))), ..self }
    }

    pub fn forget_changed(&self) {
        if let Some(mut kept) = self.kept()
            && (kept.watches.take() != Changed::Nothing
                || kept.watches.needs_polling()
                || kept.since.elapsed() >= KEPT_FOR)
        {
            kept.texts.clear();
            kept.since = Instant::now();
        }
    }

    fn kept(&self) -> Option<MutexGuard<'_, Kept>> {
        Some(self.kept.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn kept_or(&self, path: &str, ending: &str, read: impl FnOnce(&Path) -> Vec<String>) -> Vec<String> {
        let Some(mut kept) = self.kept() else { return read(&self.path(path)) };
        let Kept { watches, texts, .. } = &mut *kept;
        let known = texts.entry((self.path(path), ending.to_owned())).or_insert_with_key(|(path, _)| {
            watches.add_path(path);
            read(path)
        });
        known.clone()
    }

    /// Returns the path of an absolute `path` below the root.
    #[must_use]
    pub fn path(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// Returns the text of a file.
    #[must_use]
    pub fn read(&self, path: &str) -> String {
        self.kept_or(path, "", |file| vec![read_file(file)]).pop().unwrap_or_default()
    }

    /// Returns the texts of all files in a directory whose names have this ending, sorted by name.
    #[must_use]
    pub fn read_all(&self, directory: &str, ending: &str) -> Vec<String> {
        self.kept_or(directory, ending, |directory| read_directory(directory, ending))
    }

    /// Returns a table of the network namespace of this thread, which may differ from that of the process. Its size
    /// is not limited.
    #[must_use]
    pub fn network_table(&self, name: &str) -> String {
        let table = read_prefix(&self.path(&format!("/proc/thread-self/net/{name}")), usize::MAX);
        String::from_utf8(table.unwrap_or_default()).unwrap_or_default()
    }
}

fn read_directory(directory: &Path, ending: &str) -> Vec<String> {
    let Ok(entries) = fs::read_dir(directory) else { return Vec::new() };
    let mut paths: Vec<_> = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().ends_with(ending)))
        .collect();
    paths.sort();
    paths.truncate(MAX_FILES);
    paths.iter().map(|path| read_file(path)).collect()
}

fn read_file(path: &Path) -> String {
    // Opening a named pipe would wait for a writer.
    if !fs::metadata(path).is_ok_and(|metadata| metadata.is_file()) {
        return String::new();
    }
    let bytes = read_prefix(path, MAX_BYTES + 1).unwrap_or_default();
    if bytes.len() > MAX_BYTES { String::new() } else { String::from_utf8_lossy(&bytes).into_owned() }
}

/// Reads up to `limit` bytes from the start of a file.
///
/// Errors: the file cannot be opened or read.
pub fn read_prefix(path: &Path, limit: usize) -> io::Result<Vec<u8>> {
    // Without room, the first system calls read 32 bytes each.
    let mut bytes = Vec::with_capacity(8 << 10);
    fs::File::open(path)?.take(limit as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn only_regular_files_of_limited_size_are_read() {
        let root = tempfile::tempdir().unwrap();
        let files = Files::with_root(root.path());
        fs::create_dir_all(files.path("/etc/some.d")).unwrap();
        for (path, content) in [
            ("/etc/some.d/b.conf", b"b\xff".to_vec()),
            ("/etc/some.d/a.conf", b"a".to_vec()),
            ("/etc/some.d/a.conf.bak", b"x".to_vec()),
            ("/etc/huge", vec![b'x'; MAX_BYTES + 1]),
        ] {
            fs::write(files.path(path), content).unwrap();
        }
        assert!(Command::new("mkfifo").arg(files.path("/etc/pipe")).status().unwrap().success());
        assert_eq!(files.read_all("/etc/some.d", ".conf"), ["a", "b\u{fffd}"]);
        for nothing in ["/etc/huge", "/etc/pipe", "/etc/some.d", "/etc/missing"] {
            assert_eq!(files.read(nothing), "", "{nothing}");
        }
        assert_eq!(files.read_all("/etc/missing", ""), [] as [String; 0]);
    }

    #[test]
    fn kept_texts_follow_new_changed_and_replaced_files_also_behind_a_link() {
        let root = tempfile::tempdir().unwrap();
        let files = Files::with_root(root.path()).keeping_texts();
        let read = || {
            files.forget_changed();
            files.read("/etc/resolv.conf")
        };
        assert_eq!(read(), "");
        for directory in ["/etc", "/run"] {
            fs::create_dir(files.path(directory)).unwrap();
        }
        let target = files.path("/run/resolv.conf");
        fs::write(&target, "new").unwrap();
        std::os::unix::fs::symlink(&target, files.path("/etc/resolv.conf")).unwrap();
        assert_eq!(files.read("/etc/resolv.conf"), "");
        assert_eq!(read(), "new");
        fs::write(files.path("/run/next"), "replaced").unwrap();
        fs::rename(files.path("/run/next"), &target).unwrap();
        assert_eq!(read(), "replaced");
        fs::write(&target, "changed").unwrap();
        assert_eq!(read(), "changed");
    }
}
