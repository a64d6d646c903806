//! Delays and merges reports of success, if the coordinator requests that. All other reports leave at once.

use netguard_proto::{
    MAX_EARLIER_STEPS,
    v1::{EffectiveStep, EnforcementReport},
};
use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::{
    sync::mpsc,
    time::{Instant, Sleep, sleep_until},
};
use tokio_stream::Stream;

/// The shortest time between two reports of success in a large fleet, and their longest delay.
const INTERVAL: Duration = Duration::from_secs(1);
/// A report costs as much as a push. This many delays lie between two reports: 6 s with 10,000 responders.
const DELAYS_BETWEEN: u32 = 8;

/// The state that outlasts a subscription.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// The delay that the last push requested; 0 in a small fleet.
    pub(super) report_after_ms: AtomicU32,
    reported_revision: AtomicU64,
}

/// The reports of one subscription, as they are sent.
#[derive(Debug)]
pub(super) struct PacedReports {
    reports: mpsc::Receiver<Box<EnforcementReport>>,
    pace: Arc<Pace>,
    /// The last report that was not delayed.
    known: Option<Box<EnforcementReport>>,
    delayed: Option<Box<EnforcementReport>>,
    due: Pin<Box<Sleep>>,
    sent_at: Instant,
}

impl PacedReports {
    pub(super) fn new(reports: mpsc::Receiver<Box<EnforcementReport>>, pace: Arc<Pace>) -> Self {
        let sent_at = Instant::now();
        Self { reports, pace, known: None, delayed: None, due: Box::pin(sleep_until(sent_at)), sent_at }
    }

    fn release(&mut self, report: EnforcementReport) -> EnforcementReport {
        self.sent_at = Instant::now();
        let reported_revision = self.pace.reported_revision.swap(report.effective_revision, Relaxed);
        EnforcementReport { reported_revision, ..report }
    }
}

impl Stream for PacedReports {
    type Item = EnforcementReport;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<EnforcementReport>> {
        while let Poll::Ready(report) = self.reports.poll_recv(context) {
            let Some(mut report) = report else { return Poll::Ready(None) };
            let delay = Duration::from_millis(self.pace.report_after_ms.load(Relaxed).into()).min(INTERVAL);
            if let Some(earlier) = self.delayed.take() {
                merge(&mut report, *earlier);
            } else {
                let due = (Instant::now() + delay).max(self.sent_at + INTERVAL.max(delay * DELAYS_BETWEEN));
                self.due.as_mut().reset(due);
            }
            if delay.is_zero() || self.known.as_ref().is_none_or(|known| is_urgent(&report, known)) {
                self.known = Some(report.clone());
                return Poll::Ready(Some(self.release(*report)));
            }
            self.delayed = Some(report);
        }
        if self.delayed.is_none() {
            return Poll::Pending;
        }
        ready!(self.due.as_mut().poll(context));
        Poll::Ready(self.delayed.take().map(|report| self.release(*report)))
    }
}

/// Returns whether a problem has begun or ended, a rollout waits for the report, or no later one repeats its counters.
fn is_urgent(report: &EnforcementReport, known: &EnforcementReport) -> bool {
    report.not_effective != known.not_effective
        || report.conditions != known.conditions
        || report.left_out_decisions != known.left_out_decisions
        || (report.digest_revision > 0 && !report.digest_equal)
        || report.probe.as_ref().is_some_and(|probe| !probe.met)
        || !(report.drift.is_empty() && report.canary_reports.is_empty() && report.stopped.is_empty())
}

/// Adds to a report what only the delayed one before it contains.
fn merge(report: &mut EnforcementReport, delayed: EnforcementReport) {
    report.earlier = delayed.earlier;
    if delayed.effective_revision == report.effective_revision {
        report.effective_at = delayed.effective_at;
    } else if report.earlier.len() < MAX_EARLIER_STEPS {
        report.earlier.push(EffectiveStep { revision: delayed.effective_revision, at: delayed.effective_at });
    }
    if report.digest_revision == 0 {
        (report.digest_revision, report.digest_equal) = (delayed.digest_revision, delayed.digest_equal);
    }
    report.probe = report.probe.take().or(delayed.probe);
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1::NotEffective;
    use tokio_stream::StreamExt as _;

    #[tokio::test(start_paused = true)]
    async fn success_is_reported_rarely_with_its_times_and_a_failure_at_once() {
        let ((sender, reports), pace) = (mpsc::channel(8), Arc::<Pace>::default());
        let mut paced = PacedReports::new(reports, pace.clone());
        let mut send = async |revisions: &[u64], failures: usize| {
            for &effective_revision in revisions {
                let report = EnforcementReport {
                    effective_revision,
                    effective_at: effective_revision * 10,
                    not_effective: vec![NotEffective::default(); failures],
                    ..EnforcementReport::default()
                };
                sender.try_send(report.into()).unwrap();
            }
            let (began, sent) = (Instant::now(), paced.next().await.unwrap());
            let earlier: Vec<u64> = sent.earlier.iter().map(|step| step.at).collect();
            (began.elapsed().as_millis() / 100, sent.reported_revision, earlier, sent.effective_revision)
        };
        assert_eq!(send(&[1], 0).await, (0, 0, vec![], 1));
        assert_eq!(send(&[2], 0).await, (0, 1, vec![], 2), "a small fleet has no delay");
        pace.report_after_ms.store(300, Relaxed);
        assert_eq!(send(&[3, 4, 5], 0).await, (24, 2, vec![30, 40], 5));
        assert_eq!(send(&[6], 1).await, (0, 5, vec![], 6));
        tokio::time::advance(3 * INTERVAL).await;
        assert_eq!(send(&[7], 1).await, (3, 6, vec![], 7), "the push reaches the others first");
    }
}
