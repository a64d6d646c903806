//! API keys of bouncers.

use data_encoding::HEXLOWER;
use ring::rand::{SecureRandom, SystemRandom};
use sha2::{Digest, Sha256};
use std::fmt;

/// An API key: 256 random bits as 64 hex digits. It is shown once; the ledger stores its SHA-256.
#[derive(Clone)]
pub(crate) struct ApiKey(String);

impl ApiKey {
    pub(crate) const LEN: usize = 64;

    /// Generates a key. Returns `None` if the operating system returns no random numbers.
    pub(crate) fn generate() -> Option<Self> {
        let mut bytes = [0; 32];
        SystemRandom::new().fill(&mut bytes).ok()?;
        Some(Self(HEXLOWER.encode(&bytes)))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn sha256(&self) -> [u8; 32] {
        Self::sha256_of(self.0.as_bytes())
    }

    /// Hashes a key as a client sent it.
    pub(crate) fn sha256_of(key: &[u8]) -> [u8; 32] {
        Sha256::digest(key).into()
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ApiKey(…)")
    }
}
