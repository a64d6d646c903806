//! Logins in unencrypted protocols.

use super::{ApplicationProtocol, Text};
use crate::logins::Credential;

/// Maximum length of a user name in bytes. RFC 5321 allows 64 before the `@`, operating systems 32.
pub(super) const MAX_USER: usize = 128;

/// The result of one login attempt in an unencrypted protocol. It never contains the password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    pub service: ApplicationProtocol,
    /// The user name as sent; empty if it could not be read.
    pub user: Text,
    pub success: bool,
    pub password: Credential,
    /// Whether a datagram repeats a secret that the server sent to its source alone.
    pub is_proven_by_nonce: bool,
}

pub(super) fn user_name(name: &[u8]) -> Text {
    Text::new(name.trim_ascii(), MAX_USER)
}
