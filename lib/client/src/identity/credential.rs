//! The credential with which a new host enrols.

use super::{JoinToken, TokenError, ca_spki_sha256};
use anyhow::Context as _;
use std::{fmt, fs, path::Path, str::FromStr};

/// A secret that the cluster exchanges for a certificate, and the key of the cluster's CA. The secret is only sent
/// to a server that proves this key.
#[derive(Clone, PartialEq, Eq)]
pub struct EnrolmentCredential {
    pub(crate) text: String,
    pub(crate) ca_spki_sha256: [u8; 32],
}

impl EnrolmentCredential {
    /// Creates a credential from what Kubernetes gives a pod: the file with its service account's token for the
    /// cluster, and the CA certificate (PEM) that the coordinators published. Kubernetes replaces the file
    /// regularly, so create a new credential for each attempt.
    ///
    /// Errors: a file cannot be read, or `ca_pem` contains no certificate.
    pub fn from_service_account(token: &Path, ca_pem: &str) -> anyhow::Result<Self> {
        let text = fs::read_to_string(token)
            .with_context(|| format!("cannot read the service account's token in {}", token.display()))?;
        Ok(Self { text: text.trim().to_owned(), ca_spki_sha256: ca_spki_sha256(ca_pem)? })
    }

    /// Returns the secret in the form in which the request contains it.
    #[must_use]
    pub fn secret(&self) -> &str {
        &self.text
    }

    /// Returns the SHA-256 of the CA's public key.
    #[must_use]
    pub const fn ca_spki_sha256(&self) -> [u8; 32] {
        self.ca_spki_sha256
    }
}

impl From<JoinToken> for EnrolmentCredential {
    fn from(token: JoinToken) -> Self {
        Self { text: token.to_string(), ca_spki_sha256: token.ca_spki_sha256 }
    }
}

impl FromStr for EnrolmentCredential {
    type Err = TokenError;

    /// Parses a join token, which contains the hash of the CA's key.
    fn from_str(text: &str) -> Result<Self, TokenError> {
        Ok(text.trim().parse::<JoinToken>()?.into())
    }
}

impl fmt::Debug for EnrolmentCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnrolmentCredential").finish_non_exhaustive()
    }
}
