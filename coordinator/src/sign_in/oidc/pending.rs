//! The state of a sign-in while the person is at the provider. The browser stores it in a cookie, so that any coordinator can finish it.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use netguard_core::time::Timestamp;
use netguard_ledger::people::SecretHash;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Maximum time that a person may take at the provider.
const MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// Longest text in a cookie, in bytes: browsers accept 4,096 with its name.
const MAX_BYTES: usize = 3_800;

/// The values that the provider's answer has to match. They prove that the same browser began the sign-in.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PendingSignIn {
    pub(super) state: String,
    pub(super) nonce: String,
    /// The verifier of PKCE (RFC 7636), without which the provider does not accept the code.
    pub(super) verifier: String,
    pub(super) redirect_uri: String,
    pub(super) begun_at: Timestamp,
}

impl PendingSignIn {
    pub(super) fn to_text(&self) -> Option<String> {
        let text = URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).ok()?);
        (text.len() <= MAX_BYTES).then_some(text)
    }

    /// Reads a pending sign-in if it belongs to the `state` of the provider's answer and is recent.
    pub(super) fn read(text: &str, state: &str, now: Timestamp) -> Option<Self> {
        if text.len() > MAX_BYTES {
            return None;
        }
        let pending: Self = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
        // The time to compare digests does not reveal where the texts differ.
        let is_same = SecretHash::of(&pending.state) == SecretHash::of(state);
        let is_recent = now.since(pending.begun_at) < MAX_AGE && pending.begun_at.since(now) < MAX_AGE;
        (is_same && is_recent).then_some(pending)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_browser_that_began_a_sign_in_can_finish_it_within_ten_minutes() {
        let at = Timestamp::from_secs(1_000);
        let pending = PendingSignIn {
            state: "s".into(),
            nonce: "n".into(),
            verifier: "v".into(),
            redirect_uri: "https://netguard.example.org/ui/oidc".into(),
            begun_at: at,
        };
        let text = pending.to_text().unwrap();
        let read = |text: &str, state: &str, second| {
            PendingSignIn::read(text, state, Timestamp::from_secs(second)).map(|pending| pending.nonce)
        };
        assert_eq!(read(&text, "s", 1_599).as_deref(), Some("n"));
        assert_eq!(read(&text, "s", 1_600), None, "too old");
        assert_eq!(read(&text, "t", 1_001), None, "another state");
        assert_eq!(read("", "", 1_001), None);
        assert_eq!(read(&"x".repeat(1 << 20), "s", 1_001), None);
        let long = PendingSignIn { redirect_uri: "x".repeat(MAX_BYTES), ..pending };
        assert_eq!(long.to_text(), None);
    }
}
