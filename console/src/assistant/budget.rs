//! How many questions a person may ask. A model costs money or time.

use netguard_core::rate::{Rate, TokenBuckets};
use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// The questions of a person in an hour, which may all be asked at once.
pub(super) const MAX_QUESTIONS: u64 = 20;
const RATE: Rate = Rate { burst: MAX_QUESTIONS, period: Duration::from_secs(3_600) };

/// The questions that each person has left. There are no more names than people with an account.
#[derive(Debug)]
pub(super) struct Budget(Mutex<TokenBuckets<String>>);

impl Default for Budget {
    fn default() -> Self {
        Self(Mutex::new(TokenBuckets::new(RATE)))
    }
}

impl Budget {
    /// Counts a question.
    ///
    /// Errors: how long the person has to wait before the next one.
    pub(super) fn take(&self, person: &str) -> Result<(), Duration> {
        // No code that holds the lock can panic.
        let mut people = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now().into_std();
        people.bucket(person.to_owned(), now).try_spend(1, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_person_has_twenty_questions_an_hour() {
        let budget = Budget::default();
        for _ in 0..MAX_QUESTIONS {
            budget.take("alice").unwrap();
        }
        assert_eq!(budget.take("alice"), Err(Duration::from_secs(180)));
        assert_eq!(budget.take("bob"), Ok(()), "others are not affected");
        tokio::time::advance(Duration::from_secs(180)).await;
        assert_eq!(budget.take("alice"), Ok(()));
        assert!(budget.take("alice").is_err(), "three minutes bring one question");
    }
}
