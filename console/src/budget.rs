//! Limits how many requests a program makes.
//!
//! Invariant: only tokens that the cluster accepts are counted, so made-up ones take no memory.

use crate::credential::Credential;
use netguard_core::rate::{Rate, TokenBuckets};
use std::{
    hash::{BuildHasher as _, RandomState},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// The requests that each token may make.
const RATE: Rate = Rate { burst: 600, period: Duration::from_secs(60) };

/// The budgets of all tokens. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct Budgets {
    /// The key is a keyed hash of the token.
    buckets: Arc<Mutex<TokenBuckets<u64>>>,
    hasher: RandomState,
}

impl Default for Budgets {
    fn default() -> Self {
        Self { buckets: Arc::new(Mutex::new(TokenBuckets::new(RATE))), hasher: RandomState::new() }
    }
}

impl Budgets {
    /// Returns how long a program has to wait before its next request, or `None` if it need not wait.
    pub(crate) fn wait(&self, credential: &Credential) -> Option<Duration> {
        let token = self.hasher.hash_one(credential.token());
        self.buckets().check(&token, Instant::now().into_std()).err()
    }

    /// Counts a request as `cost` requests.
    pub(crate) fn spend(&self, credential: &Credential, cost: u32) {
        let token = self.hasher.hash_one(credential.token());
        let now = Instant::now().into_std();
        self.buckets().bucket(token, now).spend(cost.into(), now);
    }

    fn buckets(&self) -> MutexGuard<'_, TokenBuckets<u64>> {
        // No code that holds the lock can panic.
        self.buckets.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Client;

    fn program(token: &str) -> Credential {
        Credential::new(token, Client { address: [192, 0, 2, 9].into(), port: None }).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_program_may_make_600_requests_a_minute_and_others_are_not_affected() {
        let (budgets, busy, other) = (Budgets::default(), program("a"), program("b"));
        for _ in 0..590 {
            assert_eq!(budgets.wait(&busy), None);
            budgets.spend(&busy, 1);
        }
        assert_eq!(budgets.wait(&busy), None);
        budgets.spend(&busy, 10);
        assert_eq!(budgets.wait(&busy), Some(Duration::from_millis(100)));
        assert_eq!(budgets.wait(&other), None);
        tokio::time::advance(Duration::from_millis(100)).await;
        assert_eq!(budgets.wait(&busy), None, "one request");
        budgets.spend(&busy, 1);
        assert!(budgets.wait(&busy).is_some());
    }
}
