//! Digests that stand for the names of users.

use crate::web::{AttackDetector, HttpRequest};
use netguard_core::balance::CommonName;
use sha2::{Digest, Sha256};

/// Ten bits of a digest are too few to find a password.
pub(crate) const FEW_BITS: u64 = 0x3ff;

/// Digests of a user name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AccountName {
    pub(crate) exact: u64,
    /// Without case and domain, which servers change between a refusal and a success.
    pub(crate) stored: u32,
    /// A digest of the domain, if the text looks like a name that bots try. Most passwords do not.
    pub(crate) domain: Option<u32>,
}

impl AccountName {
    /// Returns `None` for an empty name.
    #[must_use]
    pub fn of(user: &[u8]) -> Option<Self> {
        let name = user.split(|byte| *byte == b'@').next().filter(|_| !user.is_empty())?;
        let exact = AttackDetector::path_hash(&HttpRequest { target: user, ..HttpRequest::default() });
        let domain = is_common_form(name).then(|| stored_digest(&user[name.len()..]));
        Some(Self { exact, stored: stored_digest(&name.to_ascii_lowercase()), domain })
    }

    /// Returns the object of its entries.
    pub(crate) fn object(self) -> u32 {
        match self.domain {
            Some(domain) => CommonName::of_digest(self.stored).object(domain),
            None => u32::from(self.few_bits()) + 1,
        }
    }

    /// Returns the bits of any text that may leave the host. People sometimes type a password as their name.
    pub(crate) const fn few_bits(self) -> u16 {
        (self.exact & FEW_BITS) as u16
    }
}

/// Whether a text has up to 16 lower-case letters, digits and separators, and begins with a letter.
fn is_common_form(name: &[u8]) -> bool {
    let is_plain = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-');
    name.len() <= 16 && name.first().is_some_and(u8::is_ascii_lowercase) && name.iter().all(is_plain)
}

/// Returns the digest that stands for a text in `standing.json`.
pub(crate) fn stored_digest(text: &[u8]) -> u32 {
    Sha256::digest(text).first_chunk().copied().map_or(0, u32::from_be_bytes)
}
