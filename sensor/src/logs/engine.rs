//! Turns the lines of all logs into evidence for the cluster.
//!
//! Invariants: a line proves nothing by itself, see `attribution.rs`; only names, counts and a few fields leave
//! this host, never a whole line; further lines are read only while the cluster accepts their evidence.

mod addresses;
mod attacked_services;
mod attribution;
mod collected;
mod delivery;
mod finding;
mod first_requests;
mod line_judge;
mod line_time;
mod named_source;
mod replay;
#[cfg(test)]
mod tests;
mod waiting;
mod zeek;

pub use addresses::addresses_in;
pub use replay::ReplaySensor;
pub use zeek::ZeekSettings;

use super::{KeptLines, LineBatch, Logs, PositionMark, Positions, Witness};
use crate::content::LoadedContent;
use delivery::Delivery;
use line_judge::LineJudge;
use netguard_core::subject::SubjectName;
use netguard_daemon::metrics::DropCounters;
use netguard_evidence::{EvidenceQueue, QueueError, WatchedInterfaces};
use std::{
    collections::VecDeque,
    future::pending,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{Notify, mpsc, watch},
    time::{sleep_until, timeout},
};

/// Shortest interval between two deliveries of evidence. The first evidence after a pause is sent at once.
const SEND_EVERY: Duration = Duration::from_millis(50);
/// Longest time for which the engine waits at its end until the cluster has the last evidence.
const LAST_DELIVERY: Duration = Duration::from_secs(2);

/// The parts of the sensor that the engine needs.
#[derive(Debug, Clone)]
pub struct EngineSettings {
    pub logs: Logs,
    pub positions: Positions,
    pub queue: EvidenceQueue,
    pub witness: Arc<Witness>,
    /// The addresses of this host. Evidence names the one that was attacked.
    pub watched: watch::Receiver<WatchedInterfaces>,
    /// Files of databases with the country and network of addresses.
    pub geoip: Vec<PathBuf>,
    /// The store for the lines behind the evidence; `None` in a replay.
    pub kept: Option<KeptLines>,
    /// The rules that the cluster gives to this sensor.
    pub content: watch::Receiver<LoadedContent>,
    /// The name of this host, for findings about the host itself.
    pub host: Option<SubjectName>,
    /// `None` if the rows of Zeek are no evidence.
    pub zeek: Option<ZeekSettings>,
    pub dropped: DropCounters,
}

/// Judges lines until all sources have stopped.
#[derive(Debug)]
pub struct LogEngine {
    judge: LineJudge,
    delivery: Delivery,
    /// The numbers of batches whose evidence was not sent completely, with the positions after them.
    marks: VecDeque<(u64, PositionMark)>,
    /// The number of the last batch.
    batch: u64,
    /// When evidence was last sent. At first, when the engine was started.
    sent_at: Instant,
}

impl LogEngine {
    #[must_use]
    pub fn new(settings: EngineSettings) -> Self {
        Self {
            delivery: Delivery::new(settings.queue.clone(), settings.positions.clone()),
            judge: LineJudge::new(settings),
            marks: VecDeque::new(),
            batch: 0,
            sent_at: Instant::now(),
        }
    }

    /// Runs until all sources or the connection to the cluster have stopped. The caller stores the positions
    /// afterwards. After a notification of `stop`, the engine accepts no new lines, and waits no longer if the
    /// cluster accepts no evidence.
    pub async fn run(mut self, lines: &mut mpsc::Receiver<LineBatch>, stop: &Notify) {
        while let Ok(true) = self.step(lines, stop).await {}
        let finish = async {
            self.judge.judge_waiting(None);
            self.send().await?;
            while !self.delivery.is_idle() {
                self.delivery.deliver_next().await?;
            }
            Ok::<_, QueueError>(())
        };
        // Lines whose evidence was not delivered are read again after the next start.
        let _ = timeout(LAST_DELIVERY, finish).await;
    }

    /// Waits for the next event and handles it. Returns false once there are no more lines.
    ///
    /// Errors: the connection to the cluster has been stopped.
    async fn step(
        &mut self,
        lines: &mut mpsc::Receiver<LineBatch>,
        stop: &Notify,
    ) -> Result<bool, QueueError> {
        let can_take = self.delivery.has_capacity() && !self.judge.is_full();
        if lines.is_closed() && !can_take {
            return Ok(false);
        }
        let due = self.next_due();
        let wait = async {
            match due {
                Some(due) => sleep_until(due.into()).await,
                None => pending().await,
            }
        };
        tokio::select! {
            delivered = self.delivery.deliver_next() => delivered?,
            () = wait => {}
            () = stop.notified() => lines.close(),
            batch = lines.recv(), if can_take => match batch {
                Some(batch) => self.judge_batch(batch),
                None => return Ok(false),
            },
        }
        let now = Instant::now();
        self.judge.judge_waiting(Some(now));
        if self.delivery.has_capacity() && self.send_due().is_some_and(|due| due <= now) {
            self.send().await?;
        }
        Ok(true)
    }

    fn judge_batch(&mut self, batch: LineBatch) {
        self.batch += 1;
        self.marks.push_back((self.batch, batch.end));
        self.judge.judge(&batch.lines, self.batch);
    }

    /// Returns the time at which the engine has work to do even if no line arrives.
    fn next_due(&self) -> Option<Instant> {
        let send_due = self.send_due().filter(|_| self.delivery.has_capacity());
        self.judge.next_due().into_iter().chain(send_due).min()
    }

    fn send_due(&self) -> Option<Instant> {
        let has_any = self.judge.has_evidence() || self.has_complete_marks();
        has_any.then(|| self.sent_at + SEND_EVERY)
    }

    /// Whether the oldest batch is judged completely, so that its position can be sent with the evidence.
    fn has_complete_marks(&self) -> bool {
        let first_incomplete = self.judge.first_incomplete_batch();
        self.marks.front().is_some_and(|(batch, _)| first_incomplete.is_none_or(|first| *batch < first))
    }

    async fn send(&mut self) -> Result<(), QueueError> {
        self.sent_at = Instant::now();
        let mut marks = Vec::new();
        while self.has_complete_marks() {
            marks.extend(self.marks.pop_front().map(|(_, mark)| mark));
        }
        self.delivery.report(self.judge.uses.take()).await?;
        let hosts = self.judge.take_new_hosts();
        if !hosts.is_empty() {
            self.delivery.name_hosts(hosts).await?;
        }
        self.delivery.send(self.judge.take_evidence(), marks).await
    }
}
