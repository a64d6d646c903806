//! Digests of secrets.

use data_encoding::HEXLOWER;
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use std::fmt;

/// The SHA-256 of a session's, an API token's, a link's or a browser's secret.
///
/// Such a secret has 256 random bits, so its plain digest is as hard to reverse as the secret is to guess. A slow hash
/// is only needed for passwords.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct SecretHash(pub [u8; 32]);

impl SecretHash {
    /// Hashes a secret as a client sent it.
    #[must_use]
    pub fn of(secret: &str) -> Self {
        Self(Sha256::digest(secret).into())
    }

    /// Returns a public id for it: 16 hex digits, which say nothing about the secret.
    #[must_use]
    pub fn id(&self) -> String {
        HEXLOWER.encode(&self.0[..8])
    }
}

impl fmt::Debug for SecretHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SecretHash({}…)", self.id())
    }
}
