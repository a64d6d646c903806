//! The secrets of sessions, API tokens, links and browsers.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use netguard_ledger::people::SecretHash;
use ring::rand::{SecureRandom as _, SystemRandom};
use std::fmt;

/// The purpose of a secret. Each has its own prefix, for people and for programs that search for leaked secrets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SecretKind {
    Session,
    ApiToken,
    Link,
    Browser,
}

impl SecretKind {
    const fn prefix(self) -> &'static str {
        match self {
            Self::Session => "ngs_",
            Self::ApiToken => "nga_",
            Self::Link => "ngl_",
            Self::Browser => "ngb_",
        }
    }
}

/// A secret with 256 random bits. It is shown once; the ledger stores its digest.
#[derive(Clone)]
pub(crate) struct Secret(String);

impl Secret {
    /// Generates a secret. Returns `None` if the operating system returns no random numbers.
    pub(crate) fn generate(kind: SecretKind) -> Option<Self> {
        let mut bytes = [0; 32];
        SystemRandom::new().fill(&mut bytes).ok()?;
        Some(Self(format!("{}{}", kind.prefix(), URL_SAFE_NO_PAD.encode(bytes))))
    }

    pub(crate) fn hash(&self) -> SecretHash {
        SecretHash::of(&self.0)
    }

    pub(crate) fn into_text(self) -> String {
        self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_name_their_purpose_and_fit_into_urls() {
        let (first, second) =
            (Secret::generate(SecretKind::Link).unwrap(), Secret::generate(SecretKind::Link).unwrap());
        assert_ne!(first.hash(), second.hash());
        assert_eq!(format!("{first:?}"), "Secret(…)");
        let text = first.into_text();
        assert!(text.starts_with("ngl_") && text.len() == 47, "{text}");
        assert!(text.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_')), "{text}");
    }
}
