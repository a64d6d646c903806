//! Waits for conditions, but not longer than three minutes: on the busiest machine, everything is done by then.

use std::{
    thread,
    time::{Duration, Instant},
};

/// Longest time to wait for any condition, much longer than needed: other tests run at the same time.
pub const TIMEOUT: Duration = Duration::from_secs(180);
/// The pause after the first attempts.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);
/// The shortest pause after a costly attempt. Starting an unoptimised program takes half as long.
const COSTLY_PAUSE: Duration = Duration::from_millis(100);
/// The pause after two seconds of waiting. It stays short, since some conditions advance only with each attempt.
const LONGEST_PAUSE: Duration = Duration::from_millis(200);
/// The longest pause after a costly attempt.
const LONGEST_COSTLY_PAUSE: Duration = Duration::from_secs(1);

/// Returns the pause before the next attempt. It grows, so that a long wait leaves the processor to what it waits for.
fn pause(waited: Duration) -> Duration {
    (waited / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)
}

/// Waits until a condition is true, and returns how long that took. `condition` completes the sentence "waiting until …".
pub fn wait_until(condition: &str, mut is_true: impl FnMut() -> bool) -> Duration {
    let began = Instant::now();
    while !is_true() {
        assert!(began.elapsed() < TIMEOUT, "timed out waiting until {condition}");
        thread::park_timeout(pause(began.elapsed()));
    }
    began.elapsed()
}

/// Waits until a condition is true, while other tasks run. `condition` completes the sentence "waiting until …".
pub async fn eventually(condition: &str, mut is_true: impl FnMut() -> bool) {
    until(condition, async || is_true().then_some(())).await;
}

/// Waits until `attempt` returns a value. `condition` completes the sentence "waiting until …".
pub async fn until<T>(condition: &str, mut attempt: impl AsyncFnMut() -> Option<T>) -> T {
    let began = Instant::now();
    let attempts = async {
        loop {
            if let Some(value) = attempt().await {
                return value;
            }
            tokio::time::sleep(pause(began.elapsed())).await;
        }
    };
    let value = tokio::time::timeout(TIMEOUT, attempts).await;
    value.unwrap_or_else(|_| panic!("timed out waiting until {condition}"))
}

/// Repeats a costly attempt, such as a call or a program, until it returns a value. The pauses grow with the time that has
/// passed. Returns `None` after `limit`, so that the caller can report what it knows.
pub async fn poll<T>(limit: Duration, mut attempt: impl AsyncFnMut() -> Option<T>) -> Option<T> {
    let wait = Wait::at_most(limit);
    loop {
        let value = attempt().await;
        if value.is_some() || !wait.pause().await {
            return value;
        }
    }
}

/// The pauses and the time limit of a loop with costly attempts that reports its own failure.
///
/// The pauses are too long for a loop that measures when its condition begins to hold.
#[derive(Debug)]
pub struct Wait {
    began: Instant,
    limit: Duration,
}

impl Wait {
    #[must_use]
    pub fn at_most(limit: Duration) -> Self {
        Self { began: Instant::now(), limit }
    }

    /// Pauses before the next attempt. Returns `false` instead if the time is over.
    #[must_use]
    pub async fn pause(&self) -> bool {
        let waited = self.began.elapsed();
        if waited >= self.limit {
            return false;
        }
        tokio::time::sleep((waited / 10).clamp(COSTLY_PAUSE, LONGEST_COSTLY_PAUSE)).await;
        true
    }
}
