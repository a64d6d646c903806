//! Content for sensors: rule packs, indicator sets and models. The ledger names each version by its digest; the
//! bytes are in files of the coordinators and sensors.

mod bundle;
mod item;
mod trial;

pub use bundle::{Bundle, BundleError};
pub use item::{ContentItem, ContentState, ContentVersion, MAX_CONTENT_TOTAL, MAX_CONTENTS};
pub use trial::{Trial, UsedContent};

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::{fmt, str::FromStr};

/// Largest version in bytes.
pub const MAX_CONTENT_BYTES: u64 = 64 << 20;

/// The type of a pack of web patterns, which sensors search in HTTP requests.
pub const WEB_PATTERNS: &str = "web-patterns";
/// The type of a pack of parsers and rules for logs.
pub const LOG_RULES: &str = "log-rules";
/// The type of a learned model, and the name of the active one.
pub const MODEL: &str = "model";
/// The name of the model on trial, which scores and reports no finding.
pub const SHADOW_MODEL: &str = "model.shadow";

/// The SHA-256 of the bytes of a version, written as 64 hexadecimal digits.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ContentDigest(pub [u8; 32]);

impl ContentDigest {
    /// Returns the digest of `bytes`.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self(Sha256::digest(bytes).into())
    }
}

impl fmt::Display for ContentDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for ContentDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for ContentDigest {
    type Err = InvalidDigest;

    fn from_str(text: &str) -> Result<Self, InvalidDigest> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| InvalidDigest)?;
        bytes.try_into().map(Self).map_err(|_| InvalidDigest)
    }
}

/// A text that is no digest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a digest has 64 hexadecimal digits")]
pub struct InvalidDigest;

/// A version that a sensor has to use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedContent {
    pub name: String,
    /// The type of the content: [`WEB_PATTERNS`] or [`LOG_RULES`]. A sensor reports types that it does not know.
    pub content_type: String,
    pub version: u64,
    pub digest: ContentDigest,
    pub size: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_is_read_back_and_other_texts_are_refused() {
        let digest = ContentDigest::of(b"abc");
        let text = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(digest.to_string(), text);
        assert_eq!(text.parse(), Ok(digest));
        for bad in ["", "ba", &text[1..], &text.replace('b', "g"), &format!("{text}00"), &"é".repeat(32)] {
            assert_eq!(bad.parse::<ContentDigest>(), Err(InvalidDigest), "{bad}");
        }
    }
}
