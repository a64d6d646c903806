//! The secret with which a caller shows that it has created a CertificateSigningRequest.

use data_encoding::{BASE64, HEXLOWER};
use k8s_openapi::ByteString;
use sha2::{Digest as _, Sha256};
use std::fmt;

/// Distinguishes these secrets from join tokens and from the tokens of service accounts.
const PREFIX: &str = "ngk1.";
/// Length of the digest in the name of a request.
const NAME_DIGEST_BYTES: usize = 16;

/// A random text. The name of the request contains its digest, so those who can read requests do not learn it.
pub struct Secret(String);

impl Secret {
    #[must_use]
    pub fn generate() -> Self {
        Self(format!("{PREFIX}{}", HEXLOWER.encode(&rand::random::<[u8; 32]>())))
    }

    /// Returns the secret if the token of an enrolment is one.
    #[must_use]
    pub fn from_token(token: &str) -> Option<Self> {
        token.starts_with(PREFIX).then(|| Self(token.to_owned()))
    }

    /// Returns the token for the enrolment.
    #[must_use]
    pub fn token(&self) -> &str {
        &self.0
    }

    /// Returns the name of the CertificateSigningRequest.
    #[must_use]
    pub fn request_name(&self) -> String {
        format!("netguard-login-{}", HEXLOWER.encode(&Sha256::digest(&self.0)[..NAME_DIGEST_BYTES]))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Secret").finish_non_exhaustive()
    }
}

/// Returns a PKCS#10 request as a CertificateSigningRequest contains it.
pub(super) fn request_pem(der: &[u8]) -> ByteString {
    let label = "CERTIFICATE REQUEST";
    ByteString(
        format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", BASE64.encode(der)).into_bytes(),
    )
}
