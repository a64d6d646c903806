//! The files that a client of SFTP, scp or SMB has open.

use netguard_persona::{FileStatus, Shell, Upload};
use std::collections::BTreeMap;

const MAX_OPEN: usize = 32;
/// The memory for all uploads of a client: the window of one, and some small files beside it.
const MAX_HELD: usize = 1_200 << 10;
/// The most bytes in the answer to a read.
const MAX_READ: usize = 64 << 10;

pub(crate) struct Handle {
    pub(crate) path: String,
    /// The number of entries of a directory that were sent.
    pub(crate) listed: usize,
    pub(crate) is_deleted: bool,
    upload: Option<Upload>,
}

impl Handle {
    pub(crate) fn has_content(&self) -> bool {
        self.upload.as_ref().is_some_and(|upload| upload.size() > 0)
    }
}

pub(crate) struct Handles {
    pub(crate) shell: Shell,
    open: BTreeMap<u32, Handle>,
    pub(crate) newest: u32,
    /// The sizes of some uploads, which clients compare with their files. The shell may have less of them.
    uploaded: BTreeMap<String, u64>,
}

impl Handles {
    pub(crate) fn new(shell: Shell) -> Self {
        Self { shell, open: BTreeMap::new(), newest: 0, uploaded: Default::default() }
    }

    pub(crate) fn open(&mut self, path: &str, creates: bool) -> Option<u32> {
        let is_possible = self.status(path).map_or(creates, |known| !(creates && known.is_directory));
        let path = self.shell.absolute(path).filter(|_| is_possible && self.open.len() < MAX_OPEN)?;
        self.newest = self.newest.checked_add(1)?;
        self.open.insert(
            self.newest,
            Handle { path, listed: 0, is_deleted: false, upload: creates.then(Upload::default) },
        );
        Some(self.newest)
    }

    pub(crate) fn get(&mut self, id: u32) -> Option<&mut Handle> {
        self.open.get_mut(&id)
    }

    pub(crate) fn path(&self, id: u32) -> Option<String> {
        Some(self.open.get(&id)?.path.clone())
    }

    pub(crate) fn status(&self, path: &str) -> Option<FileStatus> {
        let (path, stored) = (self.shell.absolute(path)?, self.shell.status(path));
        let arriving = self.open.values().filter(|it| it.path == path).find_map(|it| it.upload.as_ref());
        let size = arriving.map(Upload::size).or(stored.and(self.uploaded.get(&path).copied()));
        size.map(|size| FileStatus {
            size,
            ..stored.unwrap_or(FileStatus { mode: 0o644, ..FileStatus::default() })
        })
        .or(stored)
    }

    pub(crate) fn list(&self, id: u32) -> Option<Vec<(String, FileStatus)>> {
        let directory = self.path(id)?;
        let mut entries = self.shell.list(&directory)?;
        for (name, file) in &mut entries {
            file.size = self.uploaded.get(&format!("{directory}/{name}")).copied().unwrap_or(file.size);
        }
        Some(entries)
    }

    pub(crate) fn read(&self, id: u32, offset: u64, length: usize) -> Option<Vec<u8>> {
        let content = self.shell.read(&self.path(id)?)?;
        Some(content.into_iter().skip(offset.try_into().ok()?).take(length.min(MAX_READ)).collect())
    }

    pub(crate) fn write(&mut self, id: u32, offset: u64, data: &[u8]) -> Option<()> {
        let has_room = self.held_bytes() <= MAX_HELD;
        self.get(id).filter(|_| has_room)?.upload.get_or_insert_default().write(offset, data)
    }

    pub(crate) fn close(&mut self, id: u32) -> Option<()> {
        let Handle { path, upload, is_deleted, .. } = self.open.remove(&id)?;
        if let Some(upload) = upload {
            if self.uploaded.len() >= MAX_OPEN {
                self.uploaded.pop_first();
            }
            self.uploaded.insert(path.clone(), upload.size());
            self.shell.store_upload(&path, upload);
        }
        if is_deleted { self.shell.remove(&path) } else { Some(()) }
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.open.values().flat_map(|handle| &handle.upload).map(Upload::held_bytes).sum()
    }
}

impl Drop for Handles {
    /// Reports the uploads that were interrupted.
    fn drop(&mut self) {
        for handle in self.open.values_mut().filter(|it| it.has_content() && !std::thread::panicking()) {
            self.shell.store_upload(
                &format!("{}.incomplete", handle.path),
                handle.upload.take().unwrap_or_default(),
            );
        }
    }
}
