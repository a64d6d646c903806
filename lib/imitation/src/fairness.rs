//! Shares the memory and the one thread of the process between all sources.

use std::{
    future::poll_fn,
    io,
    pin::Pin,
    sync::{Mutex, MutexGuard, PoisonError},
    task::{Poll, ready},
    time::Duration,
};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep_until},
};

/// Sessions with the state of SSH or TLS, or with a long message. Their largest packets together take 256 MiB.
static LARGE_SESSIONS: Semaphore = Semaphore::const_new(1024);
/// The number of time accounts. A source cannot choose the sources that share its account: its digest is keyed.
const ACCOUNTS: u16 = 4096;
/// The time for which a source may use the whole thread. Afterwards it gets half of it.
const BURST: Duration = Duration::from_millis(100);

/// Counts a session as large until the result is dropped. Fails if there are too many.
pub(crate) fn reserve_memory() -> io::Result<SemaphorePermit<'static>> {
    LARGE_SESSIONS.try_acquire().map_err(io::Error::other)
}

/// For each account, the time at which its past work no longer counts.
pub(crate) struct TimeShares(Vec<Mutex<Instant>>);

impl TimeShares {
    pub(crate) fn new() -> Self {
        Self((0..ACCOUNTS).map(|_| Mutex::new(Instant::now())).collect())
    }

    fn account(&self, source: u64) -> MutexGuard<'_, Instant> {
        let index = usize::try_from(source % u64::from(ACCOUNTS)).unwrap_or_default();
        self.0[index].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a session, and suspends it while the sessions of its source together exceed their share.
    pub(crate) async fn run<T>(&self, source: u64, mut session: Pin<&mut impl Future<Output = T>>) -> T {
        let mut pause = None;
        poll_fn(|context| -> Poll<T> {
            let (settled, began) = (*self.account(source), Instant::now());
            if settled > began + BURST {
                ready!(pause.insert(Box::pin(sleep_until(settled - BURST))).as_mut().poll(context));
            }
            let result = session.as_mut().poll(context);
            *self.account(source) = settled.max(began) + began.elapsed() * 2;
            result
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        pin::pin,
        task::{Context, Waker},
    };

    #[tokio::test(start_paused = true)]
    async fn only_the_source_that_used_the_thread_waits_also_with_a_new_session() {
        let shares = TimeShares::new();
        let second = Duration::from_secs(1);
        // The clock advances within one poll, as during a computation.
        let work = async { pin!(tokio::time::advance(second)).poll(&mut Context::from_waker(Waker::noop())) };
        let _ = shares.run(1, pin!(work)).await;

        let ended = Instant::now();
        assert_eq!(shares.run(2, pin!(async { ended.elapsed() })).await, Duration::ZERO);
        assert_eq!(shares.run(1, pin!(async { ended.elapsed() })).await, second - BURST);
    }
}
