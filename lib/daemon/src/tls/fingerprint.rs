//! The fingerprint of a certificate, as OpenSSL and browsers show it.

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The SHA-256 of a certificate in DER, as hexadecimal digits in lower case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Fingerprint(String);

impl Fingerprint {
    #[must_use]
    pub fn of(certificate: &[u8]) -> Self {
        Self(HEXLOWER.encode(digest(&SHA256, certificate).as_ref()))
    }
}

impl TryFrom<String> for Fingerprint {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let text = text.trim().to_ascii_lowercase().replace([':', ' ', '-'], "");
        let digits = text.trim_start_matches("sha256").trim_start_matches("fingerprint=");
        if digits.len() == 2 * SHA256_OUTPUT_LEN && digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Ok(Self(digits.to_owned()));
        }
        Err(
            "a fingerprint has 64 hexadecimal digits: see `openssl x509 -noout -fingerprint -sha256 -in FILE`",
        )
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
