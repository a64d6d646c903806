//! Limits how many requests a program makes.
//!
//! Invariant: only tokens that the cluster accepts are counted, so made-up ones take no memory.

use crate::credential::Credential;
use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// Requests that each token may make within [`PERIOD`].
const REQUESTS: u32 = 600;
const PERIOD: Duration = Duration::from_secs(60);
/// From this number of tokens on, those that were not used in the last period are forgotten.
const CLEAN_UP_AT: usize = 1_000;

/// The budgets of all tokens. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Budgets(Arc<Mutex<Spent>>);

#[derive(Debug, Default)]
struct Spent {
    /// When a token will have its full budget again, by a keyed hash of the token.
    full_at: HashMap<u64, Instant>,
    hasher: RandomState,
}

impl Budgets {
    /// Returns how long a program has to wait before its next request, or `None` if it need not wait.
    pub(crate) fn wait(&self, credential: &Credential) -> Option<Duration> {
        let spent = self.spent();
        let full_at = spent.full_at.get(&spent.hasher.hash_one(credential.token()))?;
        let until_full = full_at.saturating_duration_since(Instant::now());
        (until_full >= PERIOD).then(|| until_full.saturating_sub(PERIOD) + PERIOD / REQUESTS)
    }

    /// Counts a request as `cost` requests.
    pub(crate) fn spend(&self, credential: &Credential, cost: u32) {
        let (now, mut spent) = (Instant::now(), self.spent());
        if spent.full_at.len() >= CLEAN_UP_AT {
            spent.full_at.retain(|_, full_at| *full_at > now);
        }
        let token = spent.hasher.hash_one(credential.token());
        let full_at = spent.full_at.entry(token).or_insert(now);
        *full_at = (*full_at).max(now) + cost * (PERIOD / REQUESTS);
    }

    fn spent(&self) -> MutexGuard<'_, Spent> {
        // No code that holds the lock can panic.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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

    #[tokio::test(start_paused = true)]
    async fn tokens_that_nobody_uses_are_forgotten() {
        let budgets = Budgets::default();
        for number in 0..CLEAN_UP_AT {
            budgets.spend(&program(&format!("token-{number}")), 1);
        }
        tokio::time::advance(PERIOD).await;
        budgets.spend(&program("new"), 1);
        assert_eq!(budgets.spent().full_at.len(), 1);
    }
}
