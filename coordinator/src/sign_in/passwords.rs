//! Hashes passwords with argon2id.
//!
//! Invariants: at most two passwords are hashed at the same time, each with 19 MiB of memory. Unknown browsers share one of these slots,
//! so that they never delay people with a known browser. Checking a name without a password takes as long as checking a wrong password.

use super::{MAX_PASSWORD_BYTES, MIN_PASSWORD_CHARS, error::SignInError};
use argon2::{Argon2, PasswordHash, PasswordHasher as _, PasswordVerifier as _};
use std::{sync::Arc, time::Duration};
use tokio::sync::Semaphore;

/// Maximum number of waiting attempts, each of which takes about 30 ms. It is below the number of simultaneous calls of a console, so
/// that the others are answered at once.
const MAX_WAITING: usize = 16;
/// Time after which to try again when too many attempts wait.
const BUSY_RETRY: Duration = Duration::from_secs(5);

/// The client for which a password is hashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Requester {
    /// A browser that signed in as this person before, or a person with a valid link or session.
    Known,
    Stranger,
}

/// Hashes and checks passwords. Clones share the same slots.
#[derive(Debug, Clone)]
pub(super) struct Passwords {
    known: Slot,
    strangers: Slot,
}

/// A slot that hashes one password at a time, with its queue.
#[derive(Debug, Clone)]
struct Slot {
    waiting: Arc<Semaphore>,
    hashing: Arc<Semaphore>,
}

impl Slot {
    fn new() -> Self {
        Self { waiting: Arc::new(Semaphore::new(MAX_WAITING)), hashing: Arc::new(Semaphore::new(1)) }
    }
}

impl Passwords {
    pub(super) fn new() -> Self {
        Self { known: Slot::new(), strangers: Slot::new() }
    }

    /// Returns whether a password has this hash. Without a hash, it returns `false` after the same time.
    ///
    /// Errors: too many attempts wait.
    pub(super) async fn check(
        &self,
        requester: Requester,
        password: String,
        hash: Option<String>,
    ) -> Result<bool, SignInError> {
        if password.len() > MAX_PASSWORD_BYTES {
            return Ok(false);
        }
        let check = move || match hash {
            Some(hash) => Argon2::default().verify_password(password.as_bytes(), hash.as_str()).is_ok(),
            None => {
                let _ = hash_of(&password);
                false
            }
        };
        self.run(requester, check).await
    }

    /// Hashes a new password of a person who is authenticated.
    ///
    /// Errors: it is too short or too long, or too many attempts wait.
    pub(super) async fn hash(&self, password: String) -> Result<String, SignInError> {
        if password.chars().count() < MIN_PASSWORD_CHARS || password.len() > MAX_PASSWORD_BYTES {
            return Err(SignInError::PasswordLength);
        }
        let hash = self.run(Requester::Known, move || hash_of(&password)).await?;
        hash.ok_or(SignInError::Internal("a password could not be hashed"))
    }

    async fn run<T: Send + 'static>(
        &self,
        requester: Requester,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, SignInError> {
        let slot = match requester {
            Requester::Known => &self.known,
            Requester::Stranger => &self.strangers,
        };
        let busy = SignInError::TooMany { wait: BUSY_RETRY };
        let Ok(_waiting) = slot.waiting.try_acquire() else { return Err(busy) };
        // The permit moves into the thread, so that the slot stays occupied if the client disconnects.
        let Ok(permit) = slot.hashing.clone().acquire_owned().await else { return Err(busy) };
        let hashed = tokio::task::spawn_blocking(move || {
            let result = work();
            drop(permit);
            result
        });
        hashed.await.map_err(|_| SignInError::Internal("a password could not be hashed"))
    }
}

/// Returns the PHC string of a password with a new salt. The parameters are those that OWASP recommends first.
fn hash_of(password: &str) -> Option<String> {
    let hash: PasswordHash = Argon2::default().hash_password(password.as_bytes()).ok()?;
    Some(hash.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    #[tokio::test]
    async fn a_password_matches_only_its_own_hash() {
        let passwords = Passwords::new();
        let hash = passwords.hash("correct horse battery".into()).await.unwrap();
        assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
        let check = async |password: &str, hash: Option<&String>| {
            passwords.check(Requester::Stranger, password.into(), hash.cloned()).await.unwrap()
        };
        assert!(check("correct horse battery", Some(&hash)).await);
        assert!(!check("correct horse batterz", Some(&hash)).await);
        assert!(!check("correct horse battery", None).await, "a person without a password");
        assert!(!check("x", Some(&"not a hash".to_owned())).await);
    }

    #[tokio::test]
    async fn a_name_without_a_password_takes_as_much_time_as_one_with_another_password() {
        let passwords = Passwords::new();
        let hash = passwords.hash("correct horse battery".into()).await.unwrap();
        let measure = async |hash: Option<&String>| {
            let started = Instant::now();
            assert!(!passwords.check(Requester::Stranger, "another".into(), hash.cloned()).await.unwrap());
            started.elapsed()
        };
        // Without hashing, the first would take less than a thousandth. A busy machine may delay some attempts.
        for _ in 0..20 {
            if measure(None).await > measure(Some(&hash)).await / 4 {
                return;
            }
        }
        panic!("the time reveals whether a name exists");
    }

    #[tokio::test]
    async fn short_and_huge_passwords_are_refused_before_they_are_hashed() {
        let passwords = Passwords::new();
        for bad in ["", "elevenchars", &"x".repeat(MAX_PASSWORD_BYTES + 1)] {
            assert!(matches!(passwords.hash(bad.to_owned()).await, Err(SignInError::PasswordLength)));
        }
        assert!(passwords.hash("zwölf zeichen".into()).await.is_ok());
    }

    #[tokio::test]
    async fn strangers_never_delay_people_who_are_known() {
        let passwords = Passwords::new();
        let _all = passwords.strangers.hashing.clone().acquire_owned().await.unwrap();
        let all = u32::try_from(MAX_WAITING).unwrap();
        let _waiting = passwords.strangers.waiting.clone().acquire_many_owned(all).await.unwrap();
        let refused = passwords.check(Requester::Stranger, "x".into(), None).await;
        assert!(matches!(refused, Err(SignInError::TooMany { .. })));
        assert!(!passwords.check(Requester::Known, "x".into(), None).await.unwrap());
    }
}
