//! The authorities that a coordinator trusts: those in use, and the new ones while these replace them.
//!
//! The new ones are in `<data_dir>/ca/next/`. That directory appears and disappears as a whole, by a rename, and its files replace those
//! above it at the end of the rotation. If that is interrupted, [`AuthoritySet::open`] completes it.

use super::{Authorities, AuthorityError, FileError, ca_dir, create_private_dir, make_durable, write_public};
use netguard_daemon::encryption;
use sha2::{Digest as _, Sha256};
use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Marks that the new authorities sign.
const SIGNS: &str = "signs";
/// Marks that coordinators present certificates of the new authorities to agents.
const PRESENTS: &str = "presents";
/// Marks that the new authorities replace the old ones.
const REPLACES: &str = "replaces";

/// The new authorities during a rotation.
#[derive(Debug, Clone)]
pub struct NextAuthorities {
    pub authorities: Arc<Authorities>,
    /// Whether they sign the certificates of agents, admins and peers.
    pub sign: bool,
    /// Whether coordinators present certificates of them to agents.
    pub present: bool,
}

/// All authorities that a coordinator trusts.
#[derive(Debug, Clone)]
pub struct AuthoritySet {
    /// Those that were in use before a rotation.
    pub current: Arc<Authorities>,
    pub next: Option<NextAuthorities>,
}

impl From<Authorities> for AuthoritySet {
    fn from(authorities: Authorities) -> Self {
        Self { current: Arc::new(authorities), next: None }
    }
}

impl Authorities {
    /// Returns the digest that identifies both certificates in the ledger.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        let both = [self.agents.certificate_pem(), self.peers.certificate_pem()];
        Sha256::digest(both.concat()).into()
    }
}

impl From<Authorities> for NextAuthorities {
    /// Returns new authorities that do not sign yet.
    fn from(authorities: Authorities) -> Self {
        Self { authorities: Arc::new(authorities), sign: false, present: false }
    }
}

impl AuthoritySet {
    /// Reads all authorities.
    ///
    /// Errors: those of [`Authorities::load`].
    pub fn load(data_dir: &Path) -> Result<Self, AuthorityError> {
        Self::read(data_dir, encryption::key_file().as_deref())
    }

    fn read(data_dir: &Path, key_file: Option<&Path>) -> Result<Self, AuthorityError> {
        let next = next_dir(data_dir);
        if next.join(REPLACES).exists() {
            // Some of the files in use may still be the old ones.
            return Ok(Authorities::read(&next, key_file)?.into());
        }
        let current = Authorities::read(&ca_dir(data_dir), key_file)?;
        if !next.exists() {
            return Ok(current.into());
        }
        let authorities = Arc::new(Authorities::read(&next, key_file)?);
        let (sign, present) = (next.join(SIGNS).exists(), next.join(PRESENTS).exists());
        let next = NextAuthorities { authorities, sign, present };
        Ok(Self { current: Arc::new(current), next: Some(next) })
    }

    /// Reads all authorities for a coordinator that starts. Completes a replacement that was interrupted, and encrypts private keys if
    /// the operator has provided a new key.
    ///
    /// Errors: those of [`Authorities::load`] and [`Authorities::store`].
    pub fn open(data_dir: &Path) -> Result<Self, AuthorityError> {
        Self::complete(data_dir, encryption::key_file().as_deref())
    }

    fn complete(data_dir: &Path, key_file: Option<&Path>) -> Result<Self, AuthorityError> {
        let (current, next) = (ca_dir(data_dir), next_dir(data_dir));
        if next.join(REPLACES).exists() {
            Authorities::read(&next, key_file)?.write(&current, key_file)?;
            remove(&next)?;
        }
        // A coordinator that stopped may have left keys here that were not in use yet, or not any more.
        for unused in [staged_dir(data_dir), deleted_dir(&next)] {
            delete(&unused)?;
        }
        Authorities::read_and_encrypt(&current, key_file)?;
        if next.exists() {
            Authorities::read_and_encrypt(&next, key_file)?;
        }
        Self::read(data_dir, key_file)
    }

    /// Writes all authorities.
    ///
    /// Errors: those of [`Authorities::store`].
    pub fn store(&self, data_dir: &Path) -> Result<(), AuthorityError> {
        self.current.store(data_dir)?;
        if let Some(next) = &self.next {
            store_next(data_dir, next)?;
        }
        Ok(())
    }

    /// Returns this set with new authorities, which are on the disk then.
    pub(crate) fn with_next(&self, data_dir: &Path, next: NextAuthorities) -> Result<Self, AuthorityError> {
        let known = self.next.as_ref().map(|known| known.authorities.digest());
        if known == Some(next.authorities.digest()) {
            // The keys stay where they are, so that no crash can lose them: certificates of them may be in use.
            mark(&next_dir(data_dir), &next)?;
        } else {
            store_next(data_dir, &next)?;
        }
        Ok(Self { current: Arc::clone(&self.current), next: Some(next) })
    }

    /// Returns this set without the new authorities, of which nothing is on the disk then.
    pub(crate) fn without_next(&self, data_dir: &Path) -> Result<Self, AuthorityError> {
        remove(&next_dir(data_dir))?;
        Ok(Self { current: Arc::clone(&self.current), next: None })
    }

    /// Returns a set of the new authorities only. The old ones are deleted.
    pub(crate) fn replaced(&self, data_dir: &Path) -> Result<Self, AuthorityError> {
        let Some(next) = &self.next else { return Ok(self.clone()) };
        write_public(&next_dir(data_dir).join(REPLACES), &[])?;
        next.authorities.store(data_dir)?;
        remove(&next_dir(data_dir))?;
        Ok(Self { current: Arc::clone(&next.authorities), next: None })
    }

    /// Returns the authorities that sign the certificates of agents, admins and peers.
    #[must_use]
    pub fn signing(&self) -> &Arc<Authorities> {
        self.next.as_ref().filter(|next| next.sign).map_or(&self.current, |next| &next.authorities)
    }

    /// Returns the authorities whose certificates coordinators present to agents, and that join tokens pin.
    #[must_use]
    pub fn presented(&self) -> &Arc<Authorities> {
        self.next.as_ref().filter(|next| next.present).map_or(&self.current, |next| &next.authorities)
    }

    /// Returns the certificates that verify coordinators and agents (PEM). The first is the one that join tokens pin.
    #[must_use]
    pub fn agents_ca(&self) -> String {
        let first = self.presented().agents.certificate_pem();
        let all = self.all().map(|authorities| authorities.agents.certificate_pem());
        std::iter::once(first).chain(all.filter(|other| *other != first)).collect()
    }

    /// Returns the certificates that verify coordinators to each other (PEM).
    #[must_use]
    pub fn peers_ca(&self) -> String {
        self.all().map(|authorities| authorities.peers.certificate_pem()).collect()
    }

    /// Returns whether one of the authorities has this name, by its SHA-256.
    #[must_use]
    pub fn trusts(&self, issuer: &[u8; 32]) -> bool {
        self.all().any(|authorities| {
            [&authorities.agents, &authorities.peers]
                .iter()
                .any(|authority| authority.name_sha256() == *issuer)
        })
    }

    fn all(&self) -> impl Iterator<Item = &Authorities> {
        let next = self.next.iter().map(|next| next.authorities.as_ref());
        std::iter::once(self.current.as_ref()).chain(next)
    }
}

fn next_dir(data_dir: &Path) -> PathBuf {
    ca_dir(data_dir).join("next")
}

/// Returns the directory in which the new authorities are written until they are complete.
fn staged_dir(data_dir: &Path) -> PathBuf {
    ca_dir(data_dir).join("next.new")
}

/// Returns the place of a directory while its files are deleted.
fn deleted_dir(directory: &Path) -> PathBuf {
    directory.with_extension("deleted")
}

fn store_next(data_dir: &Path, next: &NextAuthorities) -> Result<(), AuthorityError> {
    let (staged, place) = (staged_dir(data_dir), next_dir(data_dir));
    delete(&staged)?;
    create_private_dir(&staged)?;
    next.authorities.write(&staged, encryption::key_file().as_deref())?;
    mark(&staged, next)?;
    remove(&place)?;
    fs::rename(&staged, &place).map_err(|source| FileError::Io { path: place, source })?;
    make_durable(&ca_dir(data_dir))?;
    Ok(())
}

/// Records what the authorities in a directory are used for.
fn mark(directory: &Path, next: &NextAuthorities) -> Result<(), FileError> {
    let marks = [(SIGNS, next.sign), (PRESENTS, next.present)];
    marks
        .iter()
        .filter(|(_, is_set)| *is_set)
        .try_for_each(|(name, _)| write_public(&directory.join(name), &[]))
}

/// Deletes a directory, which disappears as a whole: a coordinator could not start with a part of it.
fn remove(directory: &Path) -> Result<(), FileError> {
    let deleted = deleted_dir(directory);
    delete(&deleted)?;
    match fs::rename(directory, &deleted) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        renamed => renamed.map_err(|source| FileError::Io { path: directory.to_owned(), source })?,
    }
    directory.parent().map_or(Ok(()), make_durable)?;
    delete(&deleted)
}

fn delete(directory: &Path) -> Result<(), FileError> {
    match fs::remove_dir_all(directory) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            Err(FileError::Io { path: directory.to_owned(), source })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt as _;

    #[test]
    fn a_replacement_that_was_interrupted_is_completed_at_the_next_start() {
        let directory = tempfile::tempdir().unwrap();
        let (old, new) = (Authorities::create("prod").unwrap(), Authorities::create_next("prod").unwrap());
        let (old_agents, digest) = (old.agents.certificate_pem().to_owned(), new.digest());
        let set = AuthoritySet::from(old);
        set.store(directory.path()).unwrap();
        let next = NextAuthorities { authorities: Arc::new(new), sign: true, present: false };
        let both = set.with_next(directory.path(), next).unwrap();
        assert_eq!(both.signing().digest(), digest);
        assert!(both.agents_ca().starts_with(&old_agents), "join tokens pin the first");
        assert_eq!(AuthoritySet::load(directory.path()).unwrap().agents_ca(), both.agents_ca());

        // The coordinator stops after the first of the four files.
        write_public(&next_dir(directory.path()).join(REPLACES), &[]).unwrap();
        let key = both.signing().agents.key_pem();
        fs::write(directory.path().join("ca/agents.key.pem"), key).unwrap();
        assert_eq!(AuthoritySet::load(directory.path()).unwrap().current.digest(), digest);
        let started = AuthoritySet::open(directory.path()).unwrap();
        assert_eq!((started.current.digest(), started.next.is_none()), (digest, true));
        assert!(!started.trusts(&both.current.agents.name_sha256()));
    }

    #[test]
    fn keys_that_sign_already_are_never_moved() {
        let directory = tempfile::tempdir().unwrap();
        let set = AuthoritySet::from(Authorities::create("prod").unwrap());
        set.store(directory.path()).unwrap();
        let new = NextAuthorities::from(Authorities::create_next("prod").unwrap());
        let set = set.with_next(directory.path(), new.clone()).unwrap();
        let key = next_dir(directory.path()).join("agents.key.pem");
        let before = fs::metadata(&key).unwrap().ino();
        let signing = NextAuthorities { sign: true, ..new };
        set.with_next(directory.path(), signing).unwrap();
        assert_eq!(fs::metadata(&key).unwrap().ino(), before);
        assert!(AuthoritySet::open(directory.path()).unwrap().next.unwrap().sign);
    }

    #[test]
    fn a_start_deletes_what_an_interrupted_rotation_left_and_encrypts_the_new_keys() {
        let directory = tempfile::tempdir().unwrap();
        let set = AuthoritySet::from(Authorities::create("prod").unwrap());
        set.store(directory.path()).unwrap();
        set.with_next(directory.path(), Authorities::create_next("prod").unwrap().into()).unwrap();
        let unused = ["next.new", "next.deleted"].map(|name| ca_dir(directory.path()).join(name));
        for left in &unused {
            fs::create_dir(left).unwrap();
            fs::write(left.join("agents.key.pem"), "a part of a key").unwrap();
        }
        let key_file = directory.path().join("operator.key");
        fs::write(&key_file, "4f1c5a0e8b7d4c9a9e2f3b6d7a8c1e0f").unwrap();

        let started = AuthoritySet::complete(directory.path(), Some(&key_file)).unwrap();

        assert!(started.next.is_some());
        assert_eq!(unused.map(|left| left.exists()), [false; 2]);
        for name in ["agents", "peers"] {
            let key = next_dir(directory.path()).join(format!("{name}.key.pem"));
            assert!(encryption::is_encrypted_key(&fs::read_to_string(key).unwrap()), "{name}");
        }
    }
}
