//! Moves evidence between memory and the spool. A disk that hangs or fails delays no other evidence.

use super::Outbox;
use crate::{
    clock::now,
    portion::Rank,
    spool::{Job, Outcome, Spool},
    waiting::Entry,
};
use std::{future::pending, path::PathBuf, time::Duration};
use tokio::{
    task::{JoinHandle, spawn_blocking},
    time::{Instant, sleep_until},
};

/// How often evidence is written while no coordinator is connected. A crash loses the evidence since then.
pub(super) const STORE_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Spooling {
    /// `None` without a spool, and while a job has it.
    idle: Option<Spool>,
    job: Option<JoinHandle<(Spool, Outcome)>>,
    /// The records on disk and in the job.
    pub(super) records: u64,
    pub(super) has_failed: bool,
    /// Whether evidence was added since the last was stored.
    pub(super) has_new: bool,
    /// When the next job may start that is not urgent.
    pub(super) due: Option<Instant>,
}

impl Outbox {
    pub(crate) fn open_spool(&mut self, directory: PathBuf, max_bytes: u64) {
        self.spool.idle = Some(Spool::new(directory, max_bytes, self.max_bytes / 16));
        self.start(Job::Check);
    }

    /// Does the next job of the spool, or waits forever if there is none. May be cancelled.
    pub(crate) async fn run_spool(&mut self) {
        if let Some(spool) = &self.spool.idle {
            let is_away = self.stream.is_none();
            // In an overload only proof is worth the disk.
            let lowest = if is_away { Rank::Unproven } else { Rank::Proof };
            let spoolable = self.waiting.spoolable_bytes(lowest);
            let has_space = |rank: &Rank| self.waiting.spoolable_bytes(*rank) <= self.max_bytes / 8;
            if let Some(rank) = spool.highest_rank().filter(has_space).filter(|_| !is_away) {
                self.start(Job::Restore(rank));
            } else if spoolable > self.max_bytes / 3 && self.spool.has_new && !self.spool.has_failed {
                self.store(lowest);
            } else if is_away && spoolable > 0 {
                sleep_until(self.spool.due.unwrap_or_else(Instant::now)).await;
                self.store(lowest);
            } else if self.spool.has_failed {
                sleep_until(self.spool.due.unwrap_or_else(Instant::now)).await;
                self.start(Job::Check);
            }
        }
        if self.spool.job.is_none() {
            return pending().await;
        }
        self.finish_job().await;
    }

    /// Stores all evidence that was never sent, for the next run.
    pub(crate) async fn close(&mut self) {
        self.finish_job().await;
        if self.spool.idle.is_some() && self.waiting.spoolable_bytes(Rank::Unproven) > 0 {
            self.store(Rank::Unproven);
            self.finish_job().await;
        }
        let (unconfirmed, unstored) = (self.retained.unacknowledged_records, self.waiting.records);
        if unconfirmed + unstored > 0 {
            tracing::warn!(
                unconfirmed,
                unstored,
                "stopping with records that no coordinator has confirmed and that are not in the spool"
            );
        }
    }

    fn store(&mut self, lowest: Rank) {
        let portions = self.waiting.take_spoolable(lowest);
        self.spool.records += portions.iter().map(|(_, portion)| portion.count()).sum::<u64>();
        self.spool.has_new = false;
        self.start(Job::Store(portions));
    }

    fn start(&mut self, job: Job) {
        self.spool.due = Some(Instant::now() + STORE_EVERY);
        self.spool.job = self.spool.idle.take().map(|mut spool| {
            spawn_blocking(move || {
                let outcome = spool.run(job, now());
                (spool, outcome)
            })
        });
    }

    async fn finish_job(&mut self) {
        let Some(job) = &mut self.spool.job else { return };
        let finished = job.await;
        self.spool.job = None;
        let had_failed = std::mem::replace(&mut self.spool.has_failed, true);
        let Ok((spool, outcome)) = finished else { return };
        if let Some(error) = outcome.error.as_ref().filter(|_| !had_failed) {
            tracing::warn!(%error, "cannot keep evidence in `spool` of the data directory: check its space and rights");
        }
        (self.spool.has_failed, self.spool.records) = (outcome.error.is_some(), spool.records());
        self.spool.idle = Some(spool);
        self.totals.count_sent(outcome.found);
        for (reason, records) in outcome.shed {
            self.totals.shed(reason, records);
        }
        for (rank, portion) in outcome.portions {
            if portion.has_expired(now()) {
                self.totals.shed("expired", portion.count());
            } else {
                self.waiting.add(rank, Entry { portion, since: None, receipt: None });
            }
        }
        self.fit_into_memory();
    }
}
