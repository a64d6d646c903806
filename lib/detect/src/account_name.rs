//! Digests that stand for the names of users.

use crate::web::{AttackDetector, HttpRequest};
use sha2::{Digest, Sha256};

/// Ten bits of a digest are too few to find a password.
pub(crate) const FEW_BITS: u64 = 0x3ff;

/// Digests of a user name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AccountName {
    pub(crate) exact: u64,
    /// Without case and domain, which servers change between a refusal and a success.
    pub(crate) stored: u32,
}

impl AccountName {
    /// Returns `None` for an empty name.
    #[must_use]
    pub fn of(user: &[u8]) -> Option<Self> {
        let name = user.split(|byte| *byte == b'@').next().filter(|_| !user.is_empty())?;
        let exact = AttackDetector::path_hash(&HttpRequest { target: user, ..HttpRequest::default() });
        Some(Self { exact, stored: stored_digest(&name.to_ascii_lowercase()) })
    }

    /// Returns the object of its entries.
    pub(crate) fn object(self) -> u32 {
        u32::from(self.few_bits()) + 1
    }

    /// Returns the bits that may leave the host. People sometimes type a password as their name.
    pub(crate) const fn few_bits(self) -> u16 {
        (self.exact & FEW_BITS) as u16
    }
}

/// Returns the digest that stands for a text in `standing.json`.
pub(crate) fn stored_digest(text: &[u8]) -> u32 {
    Sha256::digest(text).first_chunk().copied().map_or(0, u32::from_be_bytes)
}
