//! Delays snapshots until the events of the log entries in them are durable. A node that restarts applies only the
//! entries after its snapshot, so it could not make the events of earlier ones again.
//!
//! Also paces the steps of large changes, which would make events faster than a disk stores them.

use std::{sync::OnceLock, time::Duration};
use tokio::{sync::watch, time::timeout};

/// The longest delay. A disk that cannot store events must not keep the log from being purged.
const MAX_DELAY: Duration = Duration::from_secs(60);
/// The longest delay of a step. A history that hangs must not stop the change.
const MAX_STEP_DELAY: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct RecordedEvents {
    /// The log index of the newest snapshot that had to wait.
    waiting: watch::Sender<u64>,
    /// The log index up to which events are durable, or `None` while nobody stores them.
    durable: watch::Sender<Option<u64>>,
    /// The log index up to which the history has accepted the events.
    pub(super) accepted: OnceLock<watch::Receiver<u64>>,
}

impl RecordedEvents {
    /// Waits until the events up to a log entry are durable, for a limited time.
    pub(super) async fn wait_for(&self, log_index: u64) {
        self.waiting.send_if_modified(|waiting| {
            let is_newer = log_index > *waiting;
            *waiting = log_index.max(*waiting);
            is_newer
        });
        let mut durable = self.durable.subscribe();
        let is_durable = durable.wait_for(|durable| durable.is_none_or(|durable| durable >= log_index));
        if timeout(MAX_DELAY, is_durable).await.is_err() {
            tracing::warn!(
                log_index,
                "the events up to this log entry are not on the disk, and would be missing in the history after a crash: check \
                 the disk"
            );
        }
    }

    /// Waits until the history has accepted the events up to a log entry, for a limited time.
    pub(super) async fn wait_until_accepted(&self, log_index: u64) {
        if let Some(mut accepted) = self.accepted.get().cloned() {
            let _ = timeout(MAX_STEP_DELAY, accepted.wait_for(|accepted| *accepted >= log_index)).await;
        }
    }

    /// Returns the log index up to which the history has accepted the events.
    pub(super) fn accepted_index(&self) -> u64 {
        self.accepted.get().map_or(0, |accepted| *accepted.borrow())
    }

    /// Returns the log index of the newest snapshot that waits.
    pub(super) fn waiting(&self) -> watch::Receiver<u64> {
        self.waiting.subscribe()
    }

    /// Lets snapshots up to a log entry continue.
    pub(super) fn release(&self, log_index: u64) {
        self.durable.send_modify(|durable| *durable = Some(durable.unwrap_or_default().max(log_index)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_waits_for_the_events_before_it_but_not_for_ever() {
        let events = RecordedEvents::default();
        events.wait_for(7).await;
        events.release(7);
        let mut waiting = events.waiting();
        let released = async {
            waiting.wait_for(|waiting| *waiting == 9).await.unwrap();
            events.release(9);
        };
        let began = tokio::time::Instant::now();
        tokio::join!(events.wait_for(9), released);
        assert_eq!(began.elapsed(), Duration::ZERO);
        events.wait_for(10).await;
        assert_eq!(began.elapsed(), MAX_DELAY, "a disk that fails");
    }
}
