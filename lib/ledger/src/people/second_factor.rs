//! The second factor of a local account: one-time codes of an app (TOTP), and recovery codes.

use super::SecretHash;
use serde::Serialize;
use std::fmt;

/// Number of recovery codes that a person gets.
pub const RECOVERY_CODES: usize = 10;

/// What a person's codes are checked with.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct SecondFactor {
    /// The key that the app has too: 160 bits, as RFC 4226 recommends. Codes are computed from it, so it cannot be hashed.
    pub key: [u8; 20],
    /// The time step of the last code that was accepted. Only codes of later steps are valid (RFC 6238 section 5.2).
    pub last_step: u64,
    /// The digests of the unused recovery codes, at most [`RECOVERY_CODES`].
    pub recovery_codes: Vec<SecretHash>,
}

/// A code that a person entered. The coordinator has checked it, and the ledger makes sure that it is used once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum CodeProof {
    /// The app's code for this time step.
    Step(u64),
    Recovery(SecretHash),
}

impl SecondFactor {
    /// Returns the factor after a code was used, or `None` if that code is not valid any more.
    #[must_use]
    pub fn after_use(&self, code: &CodeProof) -> Option<Self> {
        let mut after = self.clone();
        match code {
            CodeProof::Step(step) => after.last_step = self.last_step.max(*step),
            CodeProof::Recovery(digest) => after.recovery_codes.retain(|unused| unused != digest),
        }
        (after != *self).then_some(after)
    }
}

/// Without the key, so that no log contains it.
impl fmt::Debug for SecondFactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecondFactor")
            .field("recovery_codes", &self.recovery_codes.len())
            .finish_non_exhaustive()
    }
}
