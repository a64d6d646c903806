//! Limits how much repeated calls can write to the log.

use netguard_core::rate::{Rate, TokenBucket};
use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The lines in a second, so that repeated calls cannot fill the disk. Metrics count all of them.
const RATE: Rate = Rate { burst: 20, period: Duration::from_secs(1) };

/// The lines that may still be written.
#[derive(Debug)]
pub(crate) struct LogBudget(Mutex<TokenBucket>);

impl Default for LogBudget {
    fn default() -> Self {
        Self(Mutex::new(TokenBucket::full(RATE, Instant::now())))
    }
}

impl LogBudget {
    /// Returns whether another line may be written now, and counts it.
    pub(crate) fn spend(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).try_spend(1, Instant::now()).is_ok()
    }
}
