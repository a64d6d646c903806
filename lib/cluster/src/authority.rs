//! The cluster's two certificate authorities and the certificates that they sign.
//!
//! Invariants:
//!
//! * The peers' listener trusts only the peers CA, and the agents' listener only the agents CA. So an agent's
//!   certificate is never valid between coordinators.
//! * The names in a certificate come from the registry. Only the public key comes from the signing request.

mod ca;
mod csr;
mod files;
mod leaf;
mod set;

pub use ca::{AuthorityError, CertificateAuthority, Issued};
pub use csr::{CsrError, MAX_CSR_BYTES, public_key_of};
pub use files::FileError;
pub(crate) use files::{create_private_dir, make_durable, read_public, write_public};
pub use leaf::{
    ADMIN_LIFETIME, AGENT_LIFETIME, COORDINATOR_LIFETIME, ServerIdentities, lifetime_of, server_identities,
};
pub use set::{AuthoritySet, NextAuthorities};

use netguard_daemon::encryption;
use std::path::{Path, PathBuf};

/// Both authorities of a cluster, which are stored in `<data_dir>/ca/`.
#[derive(Debug)]
pub struct Authorities {
    /// Signs the certificates of sensors, responders, admins and bouncers, and those that coordinators present to them.
    pub agents: CertificateAuthority,
    /// Signs the certificates that coordinators present to each other.
    pub peers: CertificateAuthority,
}

impl Authorities {
    /// Creates two new authorities for `cluster`.
    ///
    /// Errors: the operating system returned no random numbers.
    pub fn create(cluster: &str) -> Result<Self, AuthorityError> {
        Ok(Self {
            agents: CertificateAuthority::create(&format!("NetGuard agents CA of {cluster}"))?,
            peers: CertificateAuthority::create(&format!("NetGuard peers CA of {cluster}"))?,
        })
    }

    /// Creates the authorities that replace those of `cluster`. Their names differ from all earlier ones, so that the name in a
    /// certificate says which authority has signed it.
    ///
    /// Errors: the operating system returned no random numbers.
    pub fn create_next(cluster: &str) -> Result<Self, AuthorityError> {
        Self::create(&format!("{cluster} {:016x}", rand::random::<u64>()))
    }

    /// Reads both from `<data_dir>/ca/`.
    ///
    /// Errors: a file is missing, not valid, or readable by other users; or a private key cannot be decrypted.
    pub fn load(data_dir: &Path) -> Result<Self, AuthorityError> {
        Self::read(&ca_dir(data_dir), encryption::key_file().as_deref())
    }

    /// Reads both from `dir`, and encrypts their private keys if the operator has provided a new key since they were written.
    fn read_and_encrypt(dir: &Path, key_file: Option<&Path>) -> Result<Self, AuthorityError> {
        let authorities = Self::read(dir, key_file)?;
        if CertificateAuthority::is_outdated(dir, "agents", key_file)?
            || CertificateAuthority::is_outdated(dir, "peers", key_file)?
        {
            authorities.write(dir, key_file)?;
        }
        Ok(authorities)
    }

    /// Writes both to `<data_dir>/ca/` durably. Only the owner can read the keys, which are encrypted if the operator provides a
    /// key for that.
    ///
    /// Errors: those of the file system, or the operator's key cannot be read.
    pub fn store(&self, data_dir: &Path) -> Result<(), AuthorityError> {
        self.write(&ca_dir(data_dir), encryption::key_file().as_deref())
    }

    fn read(dir: &Path, key_file: Option<&Path>) -> Result<Self, AuthorityError> {
        Ok(Self {
            agents: CertificateAuthority::load(dir, "agents", key_file)?,
            peers: CertificateAuthority::load(dir, "peers", key_file)?,
        })
    }

    fn write(&self, dir: &Path, key_file: Option<&Path>) -> Result<(), AuthorityError> {
        create_private_dir(dir)?;
        self.agents.store(dir, "agents", key_file)?;
        self.peers.store(dir, "peers", key_file)?;
        make_durable(dir)?;
        Ok(())
    }
}

fn ca_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("ca")
}

#[cfg(test)]
mod tests;
