//! Runs policy previews on threads of low priority, so that they do not slow the judge, the store or the network.
//!
//! Invariants: at most [`MAX_CONCURRENT`] previews run at a time; each one gets a quarter of a busy core;
//! each ends soon after its deadline, or after its caller has gone.

use crate::thread_priority;
use netguard_proto::convert::ConvertError;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{Semaphore, oneshot};
use tokio_util::sync::CancellationToken;

/// The most previews at a time: one for an admin, and one for another coordinator.
const MAX_CONCURRENT: usize = 2;

/// Limits the number of previews. Clones share the limit.
#[derive(Debug, Clone)]
pub(crate) struct PreviewThreads {
    permits: Arc<Semaphore>,
}

/// Limits the duration of a preview.
#[derive(Debug, Clone)]
pub(crate) struct Deadline {
    ends_at: Instant,
    cancelled: CancellationToken,
}

impl Deadline {
    /// Whether the preview has to end. Work should check this every few milliseconds.
    pub(crate) fn is_over(&self) -> bool {
        self.cancelled.is_cancelled() || Instant::now() >= self.ends_at
    }
}

/// The reason why a preview has no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PreviewError {
    #[error("this coordinator is already testing other policies: try again when they are done")]
    Busy,
    #[error("testing the policy took longer than {} s: choose a shorter period (--since), or a time with less traffic", .0.as_secs())]
    Overdue(Duration),
    #[error("the coordinator could not start a thread to test the policy: check its process limit")]
    NoThread,
    #[error(transparent)]
    Recording(#[from] ConvertError),
}

impl Default for PreviewThreads {
    fn default() -> Self {
        Self { permits: Arc::new(Semaphore::new(MAX_CONCURRENT)) }
    }
}

impl PreviewThreads {
    /// Runs `work` on a thread of its own, for at most `limit`. `work` returns `None` if its deadline passed first.
    ///
    /// Errors: see [`PreviewError`].
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        limit: Duration,
        work: impl FnOnce(&Deadline) -> Option<T> + Send + 'static,
    ) -> Result<T, PreviewError> {
        let deadline = Deadline { ends_at: Instant::now() + limit, cancelled: CancellationToken::new() };
        // If the caller is dropped, the guard signals the thread to stop.
        let _guard = deadline.cancelled.clone().drop_guard();
        let permit = tokio::time::timeout(limit, self.permits.clone().acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok).ok_or(PreviewError::Busy)?;
        let (done, result) = oneshot::channel();
        let thread = std::thread::Builder::new().name("trial".to_owned()).spawn(move || {
            thread_priority::lower();
            let outcome = work(&deadline);
            drop(permit);
            // The caller may have gone.
            let _ = done.send(outcome);
        });
        thread.map_err(|_| PreviewError::NoThread)?;
        result.await.ok().flatten().ok_or(PreviewError::Overdue(limit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn previews_are_limited_and_end_with_their_deadline_or_caller() {
        let (threads, minute) = (PreviewThreads::default(), Duration::from_secs(60));
        assert_eq!(threads.run(minute, |_| Some(7)).await, Ok(7));

        let until_over = |deadline: &Deadline| {
            while !deadline.is_over() {
                std::thread::yield_now();
            }
            None::<u32>
        };
        let short = Duration::from_millis(50);
        assert_eq!(threads.run(short, until_over).await, Err(PreviewError::Overdue(short)));

        let (one, other) = (threads.clone(), threads.clone());
        let busy =
            [one, other].map(|threads| tokio::spawn(async move { threads.run(minute, until_over).await }));
        while threads.permits.available_permits() > 0 {
            tokio::task::yield_now().await;
        }
        assert_eq!(threads.run(short, |_| Some(7)).await, Err(PreviewError::Busy));
        busy.iter().for_each(tokio::task::JoinHandle::abort);
        assert_eq!(threads.run(minute, |_| Some(7)).await, Ok(7), "cancelled previews release their permits");
    }

    #[tokio::test]
    async fn a_preview_lowers_the_priority_of_its_own_thread_only() {
        let own = || rustix::process::getpriority_process(None).unwrap();
        let before = own();
        let preview = PreviewThreads::default().run(Duration::from_secs(60), move |_| Some(own())).await;
        assert_eq!((preview, own()), (Ok(thread_priority::LOW_PRIORITY), before));
    }
}
