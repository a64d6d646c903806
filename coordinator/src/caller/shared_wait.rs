//! Lets callers share a wait that began after all of them called.

use std::{future::Future, time::Duration};
use tokio::{
    sync::Mutex,
    time::{Instant, sleep_until},
};

/// Shortest time between the beginnings of two waits.
const PAUSE: Duration = Duration::from_millis(10);

/// A wait that one caller at a time does for all.
#[derive(Debug, Default)]
pub(crate) struct SharedWait {
    /// When the last wait began that succeeded.
    last: Mutex<Option<Instant>>,
}

impl SharedWait {
    /// Does `wait`, which returns whether it succeeded, unless that was begun for another caller since this call.
    pub(crate) async fn run<F: Future<Output = bool>>(&self, wait: impl FnOnce() -> F) {
        let called_at = Instant::now();
        let mut last = self.last.lock().await;
        if let Some(began_at) = *last {
            if began_at > called_at {
                return;
            }
            sleep_until(began_at + PAUSE).await;
        }
        let began_at = Instant::now();
        if wait().await {
            *last = Some(began_at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    };
    use tokio::task::JoinSet;

    #[tokio::test(start_paused = true)]
    async fn many_callers_at_a_time_wait_twice_at_most() {
        let (shared, waits) = (Arc::new(SharedWait::default()), Arc::new(AtomicUsize::new(0)));
        let mut callers = JoinSet::new();
        for _ in 0..100 {
            let (shared, waits) = (Arc::clone(&shared), Arc::clone(&waits));
            callers.spawn(async move {
                let wait = || async {
                    waits.fetch_add(1, Ordering::Relaxed);
                    true
                };
                shared.run(wait).await;
            });
        }
        callers.join_all().await;
        assert_eq!(waits.load(Ordering::Relaxed), 2);
    }
}
