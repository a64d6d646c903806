//! The files of a shell, for protocols that transfer them.

use super::{Shell, bytes, text};
use crate::{
    Observation,
    files::{Content, Errno, MAX_SOURCE_BYTES},
    view::View,
};
use sha2::{Digest as _, Sha256};

/// The beginning of a large file that stands for it in the shell.
const HEAD_BYTES: usize = 4 << 10;

/// What a listing shows of a file.
#[derive(Debug, Clone, Copy, Default)]
pub struct FileStatus {
    pub is_directory: bool,
    pub size: u64,
    pub mode: u32,
    /// In seconds since 1970.
    pub modified: u64,
}

/// A file of any size that a client is sending. Only its last mebibyte is in memory, and may be written in any order.
#[derive(Debug, Default)]
pub struct Upload {
    /// The digest and the number of the bytes before `window`.
    digest: Sha256,
    passed: u64,
    head: Vec<u8>,
    window: Vec<u8>,
}

impl Upload {
    pub fn size(&self) -> u64 {
        self.passed + self.window.len() as u64
    }

    pub fn held_bytes(&self) -> usize {
        self.window.len()
    }

    /// Returns `None` if the offset is too far from the end.
    pub fn write(&mut self, offset: u64, data: &[u8]) -> Option<()> {
        let start =
            usize::try_from(offset.checked_sub(self.passed)?).ok().filter(|it| *it <= MAX_SOURCE_BYTES)?;
        self.window.resize(self.window.len().max(start + data.len()), 0);
        self.window.get_mut(start..start + data.len())?.copy_from_slice(data);
        if self.window.len() > MAX_SOURCE_BYTES {
            let rest = self.window.split_off(self.window.len() - MAX_SOURCE_BYTES / 4);
            let passed = std::mem::replace(&mut self.window, rest);
            self.head.extend(passed.iter().take(HEAD_BYTES - self.head.len()));
            self.digest.update(&passed);
            self.passed += passed.len() as u64;
        }
        Some(())
    }
}

fn status(view: &View<'_>, path: &str) -> Result<FileStatus, Errno> {
    let (node, size) = (view.node(path)?, view.size(path) as u64);
    Ok(FileStatus { is_directory: node.is_directory(), size, mode: node.mode, modified: node.modified })
}

fn unicode(name: &str) -> String {
    String::from_utf8_lossy(&bytes(name)).into_owned()
}

impl Shell {
    /// Calls `action` with the absolute form of a path whose directory exists.
    fn at<T>(&self, path: &str, action: impl FnOnce(&mut View<'_>, &str) -> Result<T, Errno>) -> Option<T> {
        let name = text(path.strip_prefix("~/").unwrap_or(path).as_bytes());
        let name = if matches!(&*name, "" | "~") { "." } else { &name };
        self.visit.view(&self.user, |view| {
            view.resolve(&self.scope.directory, name, true).and_then(|path| action(view, &path)).ok()
        })
    }

    pub fn absolute(&self, path: &str) -> Option<String> {
        self.at(path, |_, path| Ok(if path.is_empty() { "/".to_owned() } else { unicode(path) }))
    }

    pub fn status(&self, path: &str) -> Option<FileStatus> {
        self.at(path, |view, path| status(view, path))
    }

    pub fn is_directory(&self, path: &str) -> bool {
        self.status(path).is_some_and(|status| status.is_directory)
    }

    /// Returns the entries of a directory, from `.` and `..` on.
    pub fn list(&self, path: &str) -> Option<Vec<(String, FileStatus)>> {
        self.at(path, |view, path| {
            let (own, names) = (status(view, path)?, view.list(path));
            let entries = names
                .iter()
                .filter_map(|name| Some((unicode(name), status(view, &format!("{path}/{name}")).ok()?)));
            Ok([".", ".."].map(|name| (name.to_owned(), own)).into_iter().chain(entries).collect())
        })
    }

    pub fn read(&self, path: &str) -> Option<Vec<u8>> {
        self.at(path, |view, path| view.read(path))
    }

    pub fn make_directory(&self, path: &str) -> Option<()> {
        self.at(path, |view, path| view.put(path, Content::Directory, 0o755))
    }

    pub fn remove(&self, path: &str) -> Option<()> {
        self.at(path, |view, path| view.remove(path))
    }

    /// Gives a file other permissions, or another name.
    pub fn change(&self, path: &str, new_path: &str, mode: Option<u32>) -> Option<()> {
        let moves = self.absolute(path)? != self.absolute(new_path)?;
        let node = self
            .at(path, |view, path| view.node(path).cloned())
            .filter(|it| !(moves && it.is_directory()))?;
        if moves {
            self.remove(path)?;
        }
        self.at(new_path, |view, path| view.put(path, node.content, mode.unwrap_or(node.mode) & 0o7777))
    }

    /// Stores and reports an uploaded file. Returns false if it has no directory or does not fit.
    pub fn store(&mut self, path: &str, content: Vec<u8>) -> bool {
        self.store_upload(path, Upload { window: content, ..Upload::default() })
    }

    /// Like [`Self::store`]. An upload is evidence also where it cannot be stored.
    pub fn store_upload(&mut self, path: &str, upload: Upload) -> bool {
        let stored = self.at(path, |view, path| {
            view.open(path, false)?;
            let appended = view.append(path, if upload.passed > 0 { &upload.head } else { &upload.window });
            view.source.changes.take_unreported(path);
            appended
        });
        let (path, size) = (self.absolute(path).unwrap_or_else(|| path.to_owned()), upload.size());
        self.visit.report(match upload.passed {
            0 => Observation::File { path, content: upload.window },
            _ => Observation::LargeFile {
                path,
                size,
                sha256: upload.digest.chain_update(upload.window).finalize().into(),
            },
        });
        stored.is_some()
    }
}
