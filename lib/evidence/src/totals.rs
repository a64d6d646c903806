//! Counts what becomes of each record.

use crate::{UplinkMetrics, portion::Rank};
use netguard_daemon::metrics::DropCounters;
use netguard_proto::v1::{Credit, EvidenceTotals};
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// How long shedding shows as a condition, so that it does not come and go.
const SHEDDING_SHOWS_FOR: Duration = Duration::from_secs(60);

/// The totals of one uplink since its start. Its metrics may be shared with others.
#[derive(Debug)]
pub(crate) struct Totals {
    pub(crate) sums: EvidenceTotals,
    /// The losses that the next batch reports, by "stage.reason".
    pub(crate) losses: BTreeMap<String, u64>,
    last_shed: Option<Instant>,
    metrics: UplinkMetrics,
    dropped: DropCounters,
}

impl Totals {
    pub(crate) fn new(metrics: UplinkMetrics, dropped: DropCounters) -> Self {
        let (sums, losses) = Default::default();
        Self { sums, losses, last_shed: None, metrics, dropped }
    }

    pub(crate) fn count_sent(&mut self, records: u64) {
        self.sums.sent += records;
        self.metrics.queued.inc_by(records);
    }

    pub(crate) fn set_waiting(&mut self, records: u64) {
        let before = std::mem::replace(&mut self.sums.waiting, records);
        self.metrics.waiting.inc_by(records.cast_signed() - before.cast_signed());
    }

    /// Counts acknowledged records by what became of them.
    pub(crate) fn count_acknowledged(&mut self, mut records: u64, credit: &Credit) {
        let mut take = |reported: u64| {
            let taken = reported.min(records);
            records -= taken;
            taken
        };
        let judged = take(credit.judged);
        self.sums.judged += judged;
        self.metrics.judged.inc_by(judged);
        self.count_shed("quarantined", take(credit.quarantined));
        self.count_shed("network_not_accepted", take(credit.network_not_accepted));
        self.count_shed("invalid", records);
    }

    /// Counts records whose loss is reported where it happened.
    pub(crate) fn count_shed(&mut self, reason: &'static str, records: u64) {
        if records > 0 {
            *self.sums.shed.entry(reason.to_owned()).or_default() += records;
            self.metrics.shed.get_or_create(&[("reason", reason)]).inc_by(records);
        }
    }

    /// Counts and reports records that the uplink drops.
    pub(crate) fn shed(&mut self, reason: &'static str, records: u64) {
        if records > 0 {
            self.count_shed(reason, records);
            if reason == "spool_damaged" {
                tracing::warn!(
                    records,
                    "a file of the spool is damaged or has gone: check the disk, unless the host has crashed"
                );
            } else {
                self.last_shed = Some(Instant::now());
            }
            let lacks_space = Rank::ALL.iter().any(|rank| rank.name() == reason);
            self.count_dropped(if lacks_space { "retained_full" } else { reason }, records);
        }
    }

    pub(crate) fn count_dropped(&mut self, reason: &'static str, count: u64) {
        if count > 0 {
            self.dropped.count_many("uplink", reason, count);
            *self.losses.entry(format!("uplink.{reason}")).or_default() += count;
        }
    }

    pub(crate) fn is_shedding(&self) -> bool {
        self.last_shed.is_some_and(|at| at.elapsed() < SHEDDING_SHOWS_FOR)
    }
}
