//! The lengths that a password may have.

/// The shortest password, in characters, as NIST SP 800-63B recommends at least 8 and no other rules.
pub(crate) const MIN_PASSWORD_CHARS: usize = 12;

/// The longest one, in bytes. It is checked before the password is hashed.
pub(crate) const MAX_PASSWORD_BYTES: usize = 1_024;
