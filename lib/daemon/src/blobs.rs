//! Files named by the SHA-256 of their content.
//!
//! Invariants: a file has its name only once it is complete, verified and durable; nothing is read that was not
//! verified since this process started; all files together, incomplete ones included, take no more than the store's
//! limit.

mod download;
mod partial;
#[cfg(test)]
mod tests;

pub use partial::PartialBlob;

use crate::ownership;
use data_encoding::HEXLOWER;
use ring::digest::{Context, SHA256};
use std::{
    collections::BTreeMap,
    fmt,
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// Extension of incomplete files. They are continued after a restart.
const PARTIAL: &str = "part";
/// Bytes that are read at a time to verify a file.
const BUFFER: usize = 1 << 20;

/// The name of a blob: the SHA-256 of its content, written as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlobId(pub [u8; 32]);

impl fmt::Display for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl BlobId {
    /// Returns the id of `content`.
    #[must_use]
    pub fn of(content: &[u8]) -> Self {
        let mut hash = Context::new(&SHA256);
        hash.update(content);
        Self::from_hash(hash)
    }

    fn from_hash(hash: Context) -> Self {
        let mut id = [0; 32];
        id.iter_mut().zip(hash.finish().as_ref()).for_each(|(byte, of_hash)| *byte = *of_hash);
        Self(id)
    }

    fn from_name(name: &str) -> Option<Self> {
        HEXLOWER.decode(name.as_bytes()).ok()?.try_into().ok().map(Self)
    }
}

/// Why a blob cannot be read or stored.
#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    #[error("{0} is not stored here")]
    Missing(BlobId),
    #[error("{0} is stored already, or is being stored")]
    Present(BlobId),
    #[error("there is no space for {size} more bytes: all files together may take {} MiB", limit >> 20)]
    Full { size: u64, limit: u64 },
    #[error("{received} bytes were received instead of {size}")]
    Length { received: u64, size: u64 },
    #[error("the content does not match its digest {0}")]
    Damaged(BlobId),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

fn io_error(path: &Path) -> impl Fn(io::Error) -> BlobError + '_ {
    |source| BlobError::Io { path: path.to_owned(), source }
}

/// A directory of blobs. Clones share the same state. Its functions block while they use the disk.
#[derive(Debug, Clone)]
pub struct BlobStore(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    dir: PathBuf,
    limit: u64,
    blobs: Mutex<BTreeMap<BlobId, State>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Bytes that it takes, or will take when it is complete.
    Partial {
        size: u64,
        is_open: bool,
    },
    Complete {
        size: u64,
        is_verified: bool,
    },
}

impl State {
    const fn size(self) -> u64 {
        match self {
            Self::Partial { size, .. } | Self::Complete { size, .. } => size,
        }
    }
}

impl BlobStore {
    /// Opens the store in `dir`, and creates the directory if needed. Its files may take `limit` bytes.
    ///
    /// Errors: those of the file system.
    pub fn open(dir: &Path, limit: u64) -> Result<Self, BlobError> {
        ownership::create_private_dir(dir).map_err(io_error(dir))?;
        let mut blobs = BTreeMap::new();
        for entry in fs::read_dir(dir).map_err(io_error(dir))? {
            let entry = entry.map_err(io_error(dir))?;
            let (name, size) = (entry.file_name(), entry.metadata().map_err(io_error(dir))?.len());
            let name = name.to_str().unwrap_or_default();
            if let Some(id) = BlobId::from_name(name) {
                blobs.insert(id, State::Complete { size, is_verified: false });
            } else if let Some(id) =
                name.strip_suffix(PARTIAL).and_then(|name| name.strip_suffix('.')).and_then(BlobId::from_name)
            {
                blobs.entry(id).or_insert(State::Partial { size, is_open: false });
            }
        }
        Ok(Self(Arc::new(Shared { dir: dir.to_owned(), limit, blobs: Mutex::new(blobs) })))
    }

    /// As [`Self::open`], but if the directory cannot be used, returns an empty store with the error. The store
    /// tries to create the directory again for each new blob.
    #[must_use]
    pub fn open_or_empty(dir: &Path, limit: u64) -> (Self, Option<BlobError>) {
        match Self::open(dir, limit) {
            Ok(store) => (store, None),
            Err(error) => {
                let blobs = Mutex::default();
                (Self(Arc::new(Shared { dir: dir.to_owned(), limit, blobs })), Some(error))
            }
        }
    }

    /// Returns whether the whole blob is here.
    #[must_use]
    pub fn contains(&self, id: BlobId) -> bool {
        matches!(self.blobs().get(&id), Some(State::Complete { .. }))
    }

    /// Returns the bytes that all files take, or will take.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.blobs().values().map(|state| state.size()).sum()
    }

    /// Returns the ids of all complete and incomplete blobs.
    #[must_use]
    pub fn ids(&self) -> Vec<BlobId> {
        self.blobs().keys().copied().collect()
    }

    /// Stores a blob at once.
    ///
    /// Errors: the store is full, or those of the file system.
    pub fn insert(&self, content: &[u8]) -> Result<BlobId, BlobError> {
        let id = BlobId::of(content);
        if !self.contains(id) {
            let mut partial = self.begin(id, content.len() as u64)?;
            partial.restart()?;
            partial.append(content)?;
            partial.finish()?;
        }
        Ok(id)
    }

    /// Begins to store a blob, or continues where the last attempt ended.
    ///
    /// Errors: [`BlobError::Present`], [`BlobError::Full`], or those of the file system.
    pub fn begin(&self, id: BlobId, size: u64) -> Result<PartialBlob, BlobError> {
        ownership::create_private_dir(&self.0.dir).map_err(io_error(&self.0.dir))?;
        {
            let mut blobs = self.blobs();
            if let Some(State::Partial { is_open: true, .. } | State::Complete { .. }) = blobs.get(&id) {
                return Err(BlobError::Present(id));
            }
            let others = blobs.iter().filter(|(other, _)| **other != id);
            let used: u64 = others.map(|(_, state)| state.size()).sum();
            if used.saturating_add(size) > self.0.limit {
                return Err(BlobError::Full { size, limit: self.0.limit });
            }
            blobs.insert(id, State::Partial { size, is_open: true });
        }
        PartialBlob::open(self.clone(), id, size)
    }

    /// Returns the whole content of a blob.
    ///
    /// Errors: [`BlobError::Missing`]; [`BlobError::Damaged`], and then the blob is removed; those of the file system.
    pub fn read(&self, id: BlobId) -> Result<Vec<u8>, BlobError> {
        if !self.contains(id) {
            return Err(BlobError::Missing(id));
        }
        let content = fs::read(self.path(id)).map_err(|error| self.open_error(id, error))?;
        if BlobId::of(&content) != id {
            self.remove(id);
            return Err(BlobError::Damaged(id));
        }
        Ok(content)
    }

    /// Opens a blob to read parts of it, and returns its size. Verifies it if this process has not done so before.
    ///
    /// Errors: as [`Self::read`].
    pub fn open_blob(&self, id: BlobId) -> Result<(File, u64), BlobError> {
        let Some(State::Complete { size, is_verified }) = self.blobs().get(&id).copied() else {
            return Err(BlobError::Missing(id));
        };
        let path = self.path(id);
        let file = File::open(&path).map_err(|error| self.open_error(id, error))?;
        if !is_verified {
            if BlobId::from_hash(hash_of(&file).map_err(io_error(&path))?) != id {
                self.remove(id);
                return Err(BlobError::Damaged(id));
            }
            // Unless it was removed in the meantime.
            if let Some(State::Complete { is_verified, .. }) = self.blobs().get_mut(&id) {
                *is_verified = true;
            }
        }
        Ok((file, size))
    }

    /// Converts the error of opening a complete blob. If somebody else deleted the file, the blob can be stored again.
    fn open_error(&self, id: BlobId, source: io::Error) -> BlobError {
        if source.kind() == io::ErrorKind::NotFound {
            self.remove(id);
            return BlobError::Missing(id);
        }
        BlobError::Io { path: self.path(id), source }
    }

    /// Makes the next reader of a blob verify it again, because a receiver got other bytes.
    pub fn suspect(&self, id: BlobId) {
        if let Some(State::Complete { is_verified, .. }) = self.blobs().get_mut(&id) {
            *is_verified = false;
        }
    }

    /// Removes a blob, unless it is being stored. A file that cannot be deleted is logged.
    pub fn remove(&self, id: BlobId) {
        let mut blobs = self.blobs();
        let path = match blobs.get(&id) {
            None | Some(State::Partial { is_open: true, .. }) => return,
            Some(State::Partial { is_open: false, .. }) => self.partial_path(id),
            Some(State::Complete { .. }) => self.path(id),
        };
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                tracing::warn!(file = %path.display(), %error, "cannot delete a file that is no longer needed");
            }
            _ => {
                blobs.remove(&id);
            }
        }
    }

    fn path(&self, id: BlobId) -> PathBuf {
        self.0.dir.join(id.to_string())
    }

    fn partial_path(&self, id: BlobId) -> PathBuf {
        self.path(id).with_extension(PARTIAL)
    }

    fn blobs(&self) -> MutexGuard<'_, BTreeMap<BlobId, State>> {
        self.0.blobs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the hash of the rest of a file, not finished, so that more can follow.
fn hash_of(mut file: &File) -> io::Result<Context> {
    let (mut hash, mut buffer) = (Context::new(&SHA256), vec![0; BUFFER]);
    loop {
        let read = file.read(&mut buffer)?;
        if read == 0 {
            return Ok(hash);
        }
        hash.update(buffer.get(..read).unwrap_or_default());
    }
}
