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
    /// While the cluster is connected, extends the maximum expiry.
    pub(super) fn extend_expiry(&mut self) {
        if self.disconnected.is_none()
            && let Some(horizon) = self.commit_confirm.max_expiry(now())
        {
            self.enforcer.limit_expiry(horizon);
        }
    }

    /// Extends the elements' expiry while the cluster is connected. Removes all elements if it was
    /// unreachable for too long.
    pub(super) async fn check_deadline(&mut self) {
        if self.enforcer.peer_protection.guard.is_due(now()) {
            self.enforce(ReceivedChanges { has_changes: true, ..ReceivedChanges::default() }).await;
        }
        self.extend_expiry();
        let Some(cut_off) = self.disconnected else {
            if self.enforcer.is_pending() && self.verify_schedule.is_healthy() {
                self.enforce(ReceivedChanges { has_changes: true, ..ReceivedChanges::default() }).await;
            }
            return;
        };
        if !self.commit_confirm.is_deadline_over(cut_off) || self.status.borrow().lapsed {
            return;
        }
        // The next subscription has to start with a snapshot.
        self.resume.send_modify(|resume| resume.position = None);
        let noticed_at = now();
        match self.enforcer.remove_all(noticed_at).await {
            Ok(elements) => {
                let hours = cut_off.elapsed().as_secs_f64() / 3600.0;
                tracing::error!(
                    elements,
                    hours,
                    "no coordinator could be reached for too long: all decisions were removed"
                );
                let what = format!(
                    "no coordinator could be reached for {hours:.1} h: all {elements} elements were removed"
                );
                self.pending_report.add_drifts(vec![what], noticed_at, None);
            }
            Err(error) => {
                tracing::error!(
                    %error,
                    "no coordinator could be reached for too long: decisions end by the firewall's own timeouts"
                );
            }
        }
        self.status.send_modify(|status| status.lapsed = true);
        self.update_status();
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
