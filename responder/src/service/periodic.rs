//! Periodic jobs of the event loop.

use super::{ReceivedChanges, Service};
use crate::{backend::Backend, clock::now, stopped_totals::MAX_READ};
use netguard_daemon::ticks;
use std::time::Duration;
use tokio::{task::JoinHandle, time::Instant};

/// How often the firewall's counters are read, and how many times the duration of a read to pause afterwards.
pub(super) const COUNT_EVERY: Duration = Duration::from_secs(10);
const COUNT_PAUSE_FACTOR: u32 = 50;
/// How often the known peers are written to disk. Learning a peer takes longer than this.
pub(super) const SAVE_PEERS_EVERY: Duration = Duration::from_secs(60);

impl<B: Backend> Service<B> {
    /// Enforces the changes that no push brings, such as blocks whose known peers are no longer spared.
    pub(super) async fn enforce_pending(&mut self) {
        let is_due = self.enforcer.is_pending() || self.enforcer.peer_protection.guard.is_due(now());
        if is_due && self.verify_schedule.is_healthy() {
            self.enforce(ReceivedChanges { has_changes: true, ..ReceivedChanges::default() }).await;
        }
    }

    /// Writes the known peers to disk in the background. The handle is for a caller that is about to end the
    /// process.
    pub(super) fn save_known_peers(&mut self) -> Option<JoinHandle<()>> {
        self.save_peers_at = Instant::now() + SAVE_PEERS_EVERY;
        let file = self.known_peers_file.clone()?;
        let known: Vec<_> = self.enforcer.peer_protection.peers.entries().collect();
        // An empty list would overwrite a file that could not be read.
        (!known.is_empty()).then(|| tokio::task::spawn_blocking(move || file.store(known.into_iter())))
    }

    /// Reads how much traffic the decisions stopped.
    pub(super) async fn read_counters(&mut self) {
        let began = Instant::now();
        match self.enforcer.top_stopped(MAX_READ).await {
            Ok(counted) => {
                let moved =
                    self.stopped_totals.add_counters(&counted, |element| self.enforcer.decision_of(element));
                self.metrics.stopped(moved);
            }
            Err(error) => tracing::debug!(%error, "the firewall's counters could not be read"),
        }
        self.count_at = ticks::after(COUNT_EVERY.max(began.elapsed() * COUNT_PAUSE_FACTOR));
        if !self.counts_wait && self.take_counts() {
            self.report();
        }
    }

    /// Adds the changed counters to the next report. Returns whether there are any.
    pub(super) fn take_counts(&mut self) -> bool {
        // If the last report could not be sent, its numbers are still waiting.
        if !self.pending_report.stopped.is_empty() || self.reports.is_none() {
            return false;
        }
        self.pending_report.stopped = self.stopped_totals.take_changes();
        !self.pending_report.stopped.is_empty()
    }
}
