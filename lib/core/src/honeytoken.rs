//! Honeytokens: secrets that no honest client has a reason to use, and how they are found in text.
//!
//! A secret is random Base32 in any letter case, and ends a word. It has no prefix and no checksum by which a thief could
//! recognise it. Few ordinary words are as long, so most texts are searched without computing a digest.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::time::Timestamp;

/// The most honeytokens in force. With two digests each, a sensor receives 640 kB.
pub const MAX_HONEYTOKENS: usize = 10_000;
/// The characters of the secret in a user name: 80 bits.
pub const USER_SECRET_LENGTH: usize = 16;
/// The characters of the secret in a key or a link: 160 bits.
pub const KEY_SECRET_LENGTH: usize = 32;
/// One of these precedes the secret in the path of a link.
pub const LINK_DIRECTORIES: [&str; 4] = ["s", "share", "files", "download"];

/// The SHA-256 of a secret in lower case.
pub type SecretDigest = [u8; 32];

/// Returns the digest by which the secret is known.
pub fn digest(secret: &[u8]) -> SecretDigest {
    Sha256::digest(secret.to_ascii_lowercase()).into()
}

fn is_base32(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'2'..=b'7')
}

/// Returns whether the whole target of a request has the form of a link or of its image, as that of a revoked one has.
pub fn is_link_shaped(target: &str) -> bool {
    let link = target.strip_suffix("/logo.png").or(target.strip_suffix("/network.png")).unwrap_or(target);
    let mut segments = link.rsplit('/');
    segments.next().is_some_and(|secret| secret.len() == KEY_SECRET_LENGTH && secret.bytes().all(is_base32))
        && segments.next().is_some_and(|directory| LINK_DIRECTORIES.contains(&directory))
        && segments.all(|segment| segment != "..")
        && link.starts_with('/')
        && link.bytes().all(is_link_byte)
}

/// Returns whether a link may contain the byte. No format of a honeytoken has to escape these.
pub fn is_link_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._/:%[]".contains(&byte)
}

/// The form in which a honeytoken is planted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HoneytokenKind {
    /// A user name, which alone is proof, and a password.
    Login,
    /// An API key.
    Key,
    /// A URL at a decoy.
    Link,
    /// A row of a database, with a link and a login.
    Record,
    /// A document with a link and a login.
    Document,
}

impl HoneytokenKind {
    pub const ALL: [Self; 5] = [Self::Login, Self::Key, Self::Link, Self::Record, Self::Document];

    pub fn name(self) -> &'static str {
        match self {
            Self::Login => "login",
            Self::Key => "key",
            Self::Link => "link",
            Self::Record => "record",
            Self::Document => "document",
        }
    }

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// The digests of the honeytokens that are in force.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Honeytokens {
    credentials: BTreeSet<SecretDigest>,
    links: BTreeSet<SecretDigest>,
}

/// A secret that a text contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Found {
    pub digest: SecretDigest,
    /// A login or a key, which can block its source. Otherwise a link, which only alerts.
    pub is_credential: bool,
}

impl Honeytokens {
    pub fn new(
        credentials: impl IntoIterator<Item = SecretDigest>,
        links: impl IntoIterator<Item = SecretDigest>,
    ) -> Self {
        Self { credentials: credentials.into_iter().collect(), links: links.into_iter().collect() }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.credentials.is_empty() && self.links.is_empty()
    }

    /// Returns the first credential in the text, or else the first link. Computes at most one digest for 16 bytes of text.
    pub fn find(&self, text: &[u8]) -> Option<Found> {
        if self.is_empty() {
            return None;
        }
        let mut link = None;
        for word in text.split(|byte| !is_base32(*byte)) {
            // Only the end of the word counts, because a prefix or an escape such as `%3D` may precede the secret.
            for length in [USER_SECRET_LENGTH, KEY_SECRET_LENGTH] {
                let Some(digest) = word.rchunks_exact(length).next().map(digest) else { break };
                if self.credentials.contains(&digest) {
                    return Some(Found { digest, is_credential: true });
                }
                if link.is_none() && self.links.contains(&digest) {
                    link = Some(Found { digest, is_credential: false });
                }
            }
        }
        link
    }
}

/// A use of a honeytoken that an agent saw.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HoneytokenUse {
    pub digest: SecretDigest,
    pub source: Option<IpAddr>,
    /// Whether an exchange in both directions proves the source.
    pub proven: bool,
    /// Where it was seen, such as `the ssh decoy at 192.0.2.1:22`.
    pub seen_in: String,
    pub at: Timestamp,
}

#[cfg(test)]
mod tests {
    use super::*;

    const USER: &str = "k3vq7zt2mxw5hb4r";
    const KEY: &str = "p6dy2nfa7cjs4uegk5wq3zt2mxv5hb4l";
    const LINK: &str = "a7cjs4uegp6dy2nf2mxv5hb4lk5wq3zt";

    fn find(text: &str) -> Option<Found> {
        let credentials = [USER, KEY].map(|secret| digest(secret.as_bytes()));
        Honeytokens::new(credentials, [digest(LINK.as_bytes())]).find(text.as_bytes())
    }

    fn found(secret: &str) -> Option<Found> {
        Some(Found { digest: digest(secret.as_bytes()), is_credential: secret != LINK })
    }

    #[test]
    fn letter_case_and_surroundings_of_a_secret_do_not_matter() {
        for secret in [USER, KEY, LINK] {
            for form in ["#", "svc_#", "sync#", "CORP\\svc_#", "#@corp.example", "/a?b=key%3D#%26c", "ä#\0"]
            {
                let text = form.replace('#', secret);
                assert_eq!(find(&text), found(secret), "{text}");
                assert_eq!(find(&text.to_uppercase()), found(secret), "{text}");
            }
        }
    }

    #[test]
    fn a_credential_is_found_before_a_link_and_behind_any_number_of_other_words() {
        assert_eq!(find(&format!("/{LINK}?{}user={USER}", "aaaabbbbccccdddd&".repeat(1000))), found(USER));
    }

    #[test]
    fn only_a_whole_link_has_the_shape_of_one() {
        let is_shaped = |form: &str| is_link_shaped(&form.replace('#', LINK));
        assert_eq!(["/s/#", "/nas/files/#/logo.png"].map(is_shaped), [true; 2]);
        assert_eq!(
            ["/#", "/s/#a", "/s/#/.env", "/../s/#", "/?/s/#", "http://a/s/#"].map(is_shaped),
            [false; 6]
        );
    }

    #[test]
    fn nearly_a_secret_is_none() {
        for text in ["", "root", &USER[1..], &KEY[16..], &KEY[..31], &USER.replace('k', "j")] {
            assert_eq!(find(text), None, "{text}");
        }
    }
}
