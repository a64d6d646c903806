//! What a browser keeps between the right password and the code.
//!
//! It is signed with the hash of the password. So every coordinator can check it without storing anything, and a new password ends it.

use data_encoding::HEXLOWER;
use netguard_core::time::Timestamp;
use ring::hmac;

/// Time to find the phone, or to install an app.
const VALID_SECONDS: u64 = 600;

/// A value from a step in which the password was right.
#[derive(Clone, Copy)]
pub(super) struct Pending<'a> {
    /// It is not verified before [`Self::is_valid`].
    pub(super) value: &'a str,
    expires_at: u64,
    signature: &'a str,
}

impl<'a> Pending<'a> {
    /// Returns the text for the browser, which is valid only for this purpose.
    pub(super) fn sign(value: &str, purpose: &str, password_hash: &str, now: Timestamp) -> String {
        let expires_at = now.as_secs() + VALID_SECONDS;
        let signature = hmac::sign(&key(password_hash), format!("{purpose}:{expires_at}:{value}").as_bytes());
        format!("{}:{expires_at}:{value}", HEXLOWER.encode(signature.as_ref()))
    }

    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (signature, rest) = text.split_once(':')?;
        let (expires_at, value) = rest.split_once(':')?;
        Some(Self { value, expires_at: expires_at.parse().ok()?, signature })
    }

    pub(super) fn is_valid(self, purpose: &str, password_hash: &str, now: Timestamp) -> bool {
        let Self { value, expires_at, signature } = self;
        let signed = format!("{purpose}:{expires_at}:{value}");
        let signature = HEXLOWER.decode(signature.as_bytes()).unwrap_or_default();
        now.as_secs() < expires_at && hmac::verify(&key(password_hash), signed.as_bytes(), &signature).is_ok()
    }
}

fn key(password_hash: &str) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, password_hash.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_valid_for_its_value_purpose_and_password_until_it_expires() {
        let text = Pending::sign("alice", "sign in", "hash", Timestamp::from_secs(1_000));
        let is_valid = |text: &str, purpose: &str, hash: &str, seconds: u64| {
            Pending::parse(text).is_some_and(|it| it.is_valid(purpose, hash, Timestamp::from_secs(seconds)))
        };
        assert!(is_valid(&text, "sign in", "hash", 1_599));
        assert!(!is_valid(&text, "sign in", "hash", 1_600));
        assert!(!is_valid(&text, "other", "hash", 1_000) && !is_valid(&text, "sign in", "other", 1_000));
        for changed in [text.replace("alice", "bob"), text.replace(":1600:", ":9999:"), String::new()] {
            assert!(!is_valid(&changed, "sign in", "hash", 1_000), "{changed}");
        }
    }
}
