//! A blob while it is being stored.

use super::{BlobError, BlobId, BlobStore, State, hash_of, io_error};
use ring::digest::{Context, SHA256};
use std::{
    fmt,
    fs::{self, File},
    io::{Seek as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
};

/// A blob that is not complete yet. If it is dropped, its bytes stay for the next attempt.
pub struct PartialBlob {
    store: BlobStore,
    id: BlobId,
    size: u64,
    file: File,
    written: u64,
    hash: Context,
}

impl fmt::Debug for PartialBlob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} bytes of {}", self.written, self.size, self.id)
    }
}

impl PartialBlob {
    pub(super) fn open(store: BlobStore, id: BlobId, size: u64) -> Result<Self, BlobError> {
        let path = store.partial_path(id);
        let opened = File::options().read(true).append(true).create(true).mode(0o600).open(&path);
        let hashed = opened.and_then(|file| Ok((hash_of(&file)?, file.metadata()?.len(), file)));
        match hashed {
            Ok((hash, written, file)) => {
                let mut partial = Self { store, id, size, file, written, hash };
                if written > size {
                    partial.restart()?;
                }
                Ok(partial)
            }
            Err(error) => {
                store.blobs().insert(id, State::Partial { size: 0, is_open: false });
                Err(io_error(&path)(error))
            }
        }
    }

    /// Returns the number of bytes that are stored already.
    #[must_use]
    pub const fn offset(&self) -> u64 {
        self.written
    }

    /// Deletes what is stored already.
    pub(super) fn restart(&mut self) -> Result<(), BlobError> {
        let path = self.store.partial_path(self.id);
        self.file.set_len(0).and_then(|()| self.file.rewind()).map_err(io_error(&path))?;
        (self.written, self.hash) = (0, Context::new(&SHA256));
        Ok(())
    }

    /// Appends the next bytes.
    ///
    /// Errors: there are more than announced, or those of the file system.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), BlobError> {
        let received = self.written.saturating_add(bytes.len() as u64);
        if received > self.size {
            return Err(BlobError::Length { received, size: self.size });
        }
        let path = self.store.partial_path(self.id);
        self.file.write_all(bytes).map_err(io_error(&path))?;
        self.hash.update(bytes);
        self.written = received;
        Ok(())
    }

    /// Verifies the blob and makes it durable under its name.
    ///
    /// Errors: [`BlobError::Length`] if bytes are missing; [`BlobError::Damaged`], and then the next attempt starts
    /// from the beginning; those of the file system.
    pub fn finish(mut self) -> Result<(), BlobError> {
        if self.written != self.size {
            return Err(BlobError::Length { received: self.written, size: self.size });
        }
        if BlobId::from_hash(self.hash.clone()) != self.id {
            self.restart()?;
            return Err(BlobError::Damaged(self.id));
        }
        let (partial, path) = (self.store.partial_path(self.id), self.store.path(self.id));
        if let Err(error) = self.file.sync_all() {
            // The kernel may have dropped what it could not write, and says so only once: the next attempt starts
            // from the beginning.
            self.restart()?;
            return Err(io_error(&partial)(error));
        }
        let sync_dir = || File::open(&self.store.0.dir)?.sync_all();
        fs::rename(&partial, &path).and_then(|()| sync_dir()).map_err(io_error(&path))?;
        self.store.blobs().insert(self.id, State::Complete { size: self.size, is_verified: true });
        Ok(())
    }
}

impl Drop for PartialBlob {
    fn drop(&mut self) {
        if let Some(state) = self.store.blobs().get_mut(&self.id)
            && matches!(state, State::Partial { .. })
        {
            *state = State::Partial { size: self.written, is_open: false };
        }
    }
}
