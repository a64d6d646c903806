//! Sends the daily or weekly report to a channel.
//!
//! Invariant: a report is recorded in the cluster like a message about alerts, under the number of its period. The cluster accepts
//! only the number after the last finished one, so no relay sends a finished report again, and none is left out unnoticed.

use super::{
    TEST_TIMEOUT,
    channel::Sent,
    config::{ChannelConfig, Target},
    known::Records,
    notice::Notice,
    now,
    outlet::{CALL_PAUSE, begin, finish},
    schedule::{ReportInterval, Schedule},
};
use crate::{coordinators::Coordinators, metrics::RelayMetrics};
use netguard_core::{
    alert::{DueMessage, MessageResult, MessageState},
    event::Severity,
    time::Timestamp,
};
use netguard_proto::{
    json::Report,
    report::{REPORT_PREFIX, Style, render},
    v1::{GetReportRequest, Period, relay_service_client::RelayServiceClient},
};
use std::time::Duration;
use tokio::{sync::watch, time::timeout};

/// Time after the end of a period within which its last events reach every coordinator.
const SETTLING: Duration = Duration::from_secs(5);
/// The most reports that follow an outage. Older ones are left out.
const MAX_LATE: u64 = 7;
/// Time limit for a coordinator to count a period.
const COUNT_TIMEOUT: Duration = Duration::from_secs(20);
/// Pauses before a report is sent again: the first one, and the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const LONGEST_PAUSE: Duration = Duration::from_secs(600);
/// The severity with which a period is recorded that is not sent, so that a relay that takes over does not send it either.
const LEFT_OUT: Severity = Severity::Informational;
/// The rows of each ranking. A card of Teams has space for fewer.
const ROWS: u32 = 10;
const ROWS_IN_TEAMS: u32 = 5;

/// Sends the reports of one channel while this relay has the lease.
pub(super) struct Reporter {
    channel: ChannelConfig,
    schedule: Schedule,
    coordinators: Coordinators,
    metrics: RelayMetrics,
    /// The number of attempts that have failed in a row, and the cluster's time before which there is no other.
    failures: u32,
    not_before: Timestamp,
}

impl Reporter {
    /// Returns `None` if the channel gets no reports.
    pub(super) fn new(
        channel: &ChannelConfig,
        coordinators: &Coordinators,
        metrics: &RelayMetrics,
    ) -> Option<Self> {
        Some(Self {
            // The settings were checked at the start.
            schedule: channel.schedule().ok().flatten()?,
            channel: channel.clone(),
            coordinators: coordinators.clone(),
            metrics: metrics.clone(),
            failures: 0,
            not_before: Timestamp::default(),
        })
    }

    /// Checks at each update of the cluster whether a report is due. Runs until there are no more updates.
    pub(super) async fn run(
        mut self,
        mut updates: watch::Receiver<Option<Records>>,
        mut may_send: watch::Receiver<bool>,
    ) {
        while updates.changed().await.is_ok() {
            let Some(records) = updates.borrow_and_update().clone() else { continue };
            let Some(message) = self.due(&records) else { continue };
            let lease_lost = async { may_send.wait_for(|may_send| !*may_send).await.is_ok() };
            let pause = tokio::select! {
                biased;
                _ = lease_lost => Duration::ZERO,
                pause = self.attempt(&message, &records) => pause,
            };
            let now = updates.borrow().as_ref().map_or(records.now, |latest| latest.now);
            self.not_before = now.saturating_add(pause);
        }
    }

    fn due(&self, records: &Records) -> Option<DueMessage> {
        if records.now < self.not_before {
            return None;
        }
        let (channel, kind) =
            (self.channel.name(), format!("{REPORT_PREFIX}{}", self.schedule.interval.name()));
        let last_ended = self.schedule.last_ended(records.now.saturating_sub(SETTLING));
        let (number, is_begun, is_left_out) = match records.sent.message(channel, &kind) {
            // A new channel begins with the period that is running.
            None => (last_ended, false, true),
            Some(last) if last.state == MessageState::Begun => (last.number, true, last.severity == LEFT_OUT),
            Some(last) if last.number < last_ended => (last.number + 1, false, false),
            Some(_) => return None,
        };
        let is_too_late = last_ended.saturating_sub(number) >= MAX_LATE;
        let severity = if is_left_out || is_too_late { LEFT_OUT } else { Severity::Notice };
        Some(DueMessage { channel: channel.to_owned(), kind, number, severity, is_begun, alerts: Vec::new() })
    }

    /// Records a report and sends it. Returns the pause before the next attempt.
    async fn attempt(&mut self, message: &DueMessage, records: &Records) -> Duration {
        if !begin(&self.coordinators, message, false).await {
            return CALL_PAUSE;
        }
        let channel = &message.channel;
        if message.severity == LEFT_OUT {
            tracing::info!(
                channel,
                "a period gets no report, since the channel is new or the period ended long ago"
            );
            finish(&self.coordinators, message, MessageResult::Delivered).await;
            return Duration::ZERO;
        }
        let interval = self.schedule.interval;
        let blank = Notice {
            id: format!("{}.{channel}.{}.{}", records.cluster, message.kind, message.number),
            title: format!("{}: {} report", records.cluster, interval.name()),
            cluster: records.cluster.clone(),
            is_test: false,
            ..Notice::test(channel, records.now)
        };
        let blank = blank.of_installation(&records.installation).on_host(&records.single_host);
        let period = self.schedule.period(message.number);
        let sent = send(&self.coordinators, &self.channel, (interval, period), blank).await;
        self.metrics.count_message(channel, sent == Sent::Delivered);
        let (why, requested) = match sent {
            Sent::Delivered => {
                self.failures = 0;
                finish(&self.coordinators, message, MessageResult::Delivered).await;
                // Slack takes one message a second.
                return CALL_PAUSE;
            }
            Sent::Failed { why, after } => (why, after.unwrap_or_default()),
            Sent::Refused { why } | Sent::Unclear { why } => (why, Duration::ZERO),
        };
        if self.failures == 0 {
            tracing::warn!(channel, why, "a report cannot be sent; trying again");
        }
        let pause = FIRST_PAUSE.saturating_mul(1 << self.failures.min(10));
        self.failures = self.failures.saturating_add(1);
        pause.max(requested).min(LONGEST_PAUSE)
    }
}

/// Counts a period, and sends its report under the names in `blank`.
async fn send(
    coordinators: &Coordinators,
    config: &ChannelConfig,
    (interval, period): (ReportInterval, Period),
    blank: Notice,
) -> Sent {
    let top = if matches!(config.target, Target::Teams(_)) { ROWS_IN_TEAMS } else { ROWS };
    let (_, step_seconds) = interval.seconds();
    let request = GetReportRequest {
        period: Some(period),
        only: None,
        step_seconds,
        top,
        with_previous: true,
        with_intel: true,
        campaign: String::new(),
    };
    let counted = coordinators.call(COUNT_TIMEOUT, |channel| async move {
        RelayServiceClient::new(channel).read_report(request).await
    });
    let report = match counted.await {
        Ok(report) => Report::from(report),
        Err(why) => {
            let why = format!(
                "no coordinator has counted the report; check whether they run an older version: {why}"
            );
            return Sent::Failed { why, after: None };
        }
    };
    let notice = Notice {
        kind: "report".to_owned(),
        title: format!("{}, attackers: {}", blank.title, report.total.attackers),
        text: render(&report, "NetGuard report", Style::Message),
        open: 0,
        report: Some(Box::new(report)),
        ..blank
    };
    let channel = match config.target.channel() {
        Ok(channel) => channel,
        Err(error) => return Sent::Failed { why: format!("{error:#}"), after: None },
    };
    channel.send(&notice).await
}

/// Sends the report of the last day or week to a channel now, and returns the result as a sentence. Nothing is recorded.
pub(crate) async fn test_report(
    config: ChannelConfig,
    coordinators: Coordinators,
    installation: String,
    relay: String,
) -> Result<String, String> {
    config.target.check_takes_reports().map_err(|error| error.to_string())?;
    let interval = config.report.unwrap_or(ReportInterval::Daily);
    let period = Period { seconds: interval.seconds().0, ..Period::default() };
    let title = format!("NetGuard: test of the {} report", interval.name());
    let blank =
        Notice { title, ..Notice::test(config.name(), now()) }.of_installation(&installation).on_host(&relay);
    match timeout(TEST_TIMEOUT, send(&coordinators, &config, (interval, period), blank)).await {
        Ok(Sent::Delivered) => Ok(format!("the channel {} has the report", config.name())),
        Ok(Sent::Refused { why } | Sent::Failed { why, .. } | Sent::Unclear { why }) => Err(why),
        Err(_) => Err("the channel did not answer in time".to_owned()),
    }
}
