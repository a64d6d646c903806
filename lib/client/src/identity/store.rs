//! An identity on disk: `key.pem` (0600, and encrypted if the operator provides a key), `cert.pem`, `ca.pem`, replaced
//! together.
//!
//! Each new file is first written completely as `<name>.new`. Then all are renamed over the old ones. A crash in
//! between leaves old and new files. [`IdentityDir::load`] completes the replacement if the newest files form an
//! identity, and ignores them otherwise. Programs lock the directory meanwhile, so that none sees half of a replacement.

use super::{Identity, IdentityError, ca_spki_sha256, peer_identity_from_pem};
use crate::{encryption, ownership};
use std::{
    fs::{self, File, TryLockError},
    io::{self, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

/// Maximum size of each of the three files in bytes: a chain of a few certificates.
const MAX_BYTES: u64 = 256 << 10;
/// Longest wait for the lock: enough for the five syncs of a replacement on a slow disk. Every user who can read the directory can
/// take the lock, and must not stop a daemon with it.
const LOCK_PATIENCE: Duration = Duration::from_secs(10);
const LOCK_INTERVAL: Duration = Duration::from_millis(2);

/// A directory with one identity, or with none yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentityDir {
    directory: PathBuf,
    /// The file with the key that encrypts the private key, if the operator provides one.
    key_file: Option<PathBuf>,
}

impl IdentityDir {
    #[must_use]
    pub fn at(directory: impl Into<PathBuf>) -> Self {
        Self { directory: directory.into(), key_file: encryption::key_file() }
    }

    /// Encrypts the private key with the operator's key in this file, instead of the one that the environment names.
    #[must_use]
    pub fn encrypted_with(self, key_file: impl Into<PathBuf>) -> Self {
        Self { key_file: Some(key_file.into()), ..self }
    }

    /// Leaves the private key unencrypted, for programs other than NetGuard's.
    #[must_use]
    pub fn unencrypted(self) -> Self {
        Self { key_file: None, ..self }
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.directory
    }

    #[must_use]
    pub fn key(&self) -> PathBuf {
        self.directory.join("key.pem")
    }

    #[must_use]
    pub fn cert(&self) -> PathBuf {
        self.directory.join("cert.pem")
    }

    #[must_use]
    pub fn ca(&self) -> PathBuf {
        self.directory.join("ca.pem")
    }

    /// Returns whether there is an identity, or a part of one.
    #[must_use]
    pub fn exists(&self) -> bool {
        self.files().iter().any(|file| file.exists() || staged_path(file).exists())
    }

    /// Deletes the identity, beginning with the key.
    pub fn remove(&self) -> Result<(), IdentityError> {
        self.pinned(Self::remove_files)
    }

    /// Does `work` in this directory, even if its owner makes it a link meanwhile.
    fn pinned(&self, work: impl FnOnce(&Self) -> Result<(), IdentityError>) -> Result<(), IdentityError> {
        let within = |directory: &Path| {
            work(&Self { directory: directory.to_owned(), key_file: self.key_file.clone() }).map_err(
                |error| match error {
                    IdentityError::Io { path, source } => {
                        io_error(&self.directory.join(path.strip_prefix(directory).unwrap_or(&path)))(source)
                    }
                    other => other,
                },
            )
        };
        ownership::pinned(&self.directory, within).map_err(io_error(&self.directory))?
    }

    fn remove_files(&self) -> Result<(), IdentityError> {
        for file in self.files().iter().rev().flat_map(|file| [staged_path(file), file.clone()]) {
            match fs::remove_file(&file) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(io_error(&file)(error)),
                _ => {}
            }
        }
        sync_directory(&self.directory)
    }

    /// Returns the files in the order in which they are replaced: the key last.
    fn files(&self) -> [PathBuf; 3] {
        [self.ca(), self.cert(), self.key()]
    }

    /// Reads the identity. If a complete new one is there, it replaces the old one first.
    pub fn load(&self) -> Result<Identity, IdentityError> {
        let _lock = self.lock();
        let files = self.files();
        if files.iter().any(|file| staged_path(file).exists()) {
            let newest =
                files.clone().map(|file| if staged_path(&file).exists() { staged_path(&file) } else { file });
            if let Ok(identity) = self.read(&newest) {
                // If the directory cannot be written now, the new files are used where they are.
                let _ = commit(&self.directory, &files);
                return Ok(identity);
            }
        }
        if !self.exists() {
            return Err(IdentityError::Missing(self.directory.clone()));
        }
        let identity = self.read(&files)?;
        if encryption::is_outdated(&read_file(&self.key())?, self.key_file.as_deref())? {
            // The operator has provided a new key since the identity was written.
            if let Err(error) = self.replace(&identity) {
                tracing::warn!(%error, "the private key could not be encrypted with the new key");
            }
        }
        Ok(identity)
    }

    /// Returns what is wrong with the files of an identity. An encrypted key counts as intact, since only its program may be able to
    /// read it.
    #[must_use]
    pub fn damage(&self) -> Option<IdentityError> {
        self.load().err().filter(|error| !matches!(error, IdentityError::Encryption(_)))
    }

    /// Returns the holder that the certificate names, whatever the state of the other files.
    #[must_use]
    pub fn holder(&self) -> Option<super::SpiffeParts> {
        Some(peer_identity_from_pem(&read_file(&self.cert()).ok()?).ok()?.spiffe)
    }

    fn read(&self, files: &[PathBuf; 3]) -> Result<Identity, IdentityError> {
        let [ca, cert, key] = files;
        let metadata = fs::metadata(key).map_err(io_error(key))?;
        if metadata.mode() & 0o077 != 0 {
            return Err(IdentityError::Exposed { path: key.clone(), mode: metadata.mode() & 0o7777 });
        }
        let key_pem = encryption::decrypt_key(key, read_file(key)?, self.key_file.as_deref())?;
        let (cert_pem, ca_pem) = (read_file(cert)?, read_file(ca)?);
        Identity::from_pem(&cert_pem, &key_pem, &ca_pem).map_err(|why| {
            let path = match why {
                _ if peer_identity_from_pem(&cert_pem).is_err() => cert,
                _ if ca_spki_sha256(&ca_pem).is_err() => ca,
                IdentityError::NotIssuedByCa => ca,
                _ => key,
            };
            IdentityError::Damaged { path: path.clone(), why: Box::new(why) }
        })
    }

    /// Replaces the identity. After it returns, the new one survives a power failure. If it fails, the directory still
    /// contains the old or the new one.
    pub fn store(&self, identity: &Identity) -> Result<(), IdentityError> {
        ownership::create_private_dir(&self.directory).map_err(io_error(&self.directory))?;
        let _lock = self.lock();
        let replace = || self.pinned(|directory| directory.replace(identity));
        match replace() {
            Err(IdentityError::Io { source, .. }) if source.kind() == io::ErrorKind::StorageFull => {
                ownership::with_spare_space(&self.directory, replace)
            }
            result => result,
        }
    }

    /// Waits until no other program reads or replaces the identity, and keeps them out until the result is dropped.
    /// Returns `None` if the directory is missing, its file system has no locks, or [`LOCK_PATIENCE`] has passed.
    #[expect(clippy::disallowed_methods, reason = "flock(2) has no time limit")]
    fn lock(&self) -> Option<File> {
        let (directory, began) = (File::open(&self.directory).ok()?, Instant::now());
        loop {
            match directory.try_lock() {
                Ok(()) => return Some(directory),
                Err(TryLockError::WouldBlock) if began.elapsed() < LOCK_PATIENCE => {
                    thread::sleep(LOCK_INTERVAL)
                }
                Err(_) => return None,
            }
        }
    }

    fn replace(&self, identity: &Identity) -> Result<(), IdentityError> {
        let files = self.files();
        let key_pem = encryption::encrypt_key(&identity.key_pem, self.key_file.as_deref())?;
        for (file, text, mode) in [
            (&files[0], &identity.ca_pem, 0o644),
            (&files[1], &identity.cert_chain_pem, 0o644),
            (&files[2], &key_pem, 0o600),
        ] {
            write_synced(&staged_path(file), text.as_bytes(), mode)?;
        }
        sync_directory(&self.directory)?;
        commit(&self.directory, &files)
    }
}

/// Returns where the next version of a file is kept until all are complete.
fn staged_path(file: &Path) -> PathBuf {
    file.with_extension("pem.new")
}

fn io_error(path: &Path) -> impl Fn(io::Error) -> IdentityError + '_ {
    |source| IdentityError::Io { path: path.to_owned(), source }
}

fn commit(directory: &Path, files: &[PathBuf; 3]) -> Result<(), IdentityError> {
    for file in files.iter().filter(|file| staged_path(file).exists()) {
        match fs::rename(staged_path(file), file) {
            // Another program has read the new identity, and renamed this file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            renamed => renamed.map_err(io_error(file))?,
        }
    }
    sync_directory(directory)
}

fn sync_directory(directory: &Path) -> Result<(), IdentityError> {
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(io_error(directory))
}

/// Writes a file under a temporary name and renames it, so that a staged file is never incomplete.
fn write_synced(path: &Path, bytes: &[u8], mode: u32) -> Result<(), IdentityError> {
    let temporary = path.with_extension("tmp");
    let mut file = ownership::create_anew(&temporary, mode).map_err(io_error(&temporary))?;
    ownership::give_to_directory_owner(&file, path.parent().unwrap_or(path)).map_err(io_error(&temporary))?;
    file.write_all(bytes).and_then(|()| file.sync_all()).map_err(io_error(&temporary))?;
    fs::rename(&temporary, path).map_err(io_error(path))
}

fn read_file(path: &Path) -> Result<String, IdentityError> {
    let metadata = fs::metadata(path).map_err(io_error(path))?;
    if !metadata.is_file() || metadata.len() > MAX_BYTES {
        let source = io::Error::other(format!("not a regular file of at most {MAX_BYTES} bytes"));
        return Err(IdentityError::Io { path: path.to_owned(), source });
    }
    fs::read_to_string(path).map_err(io_error(path))
}
