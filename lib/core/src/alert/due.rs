//! Computes the messages that channels have to get.

use super::{
    ACTIVITY_TO_REVIEW, Alert, GROUP_INTERVAL, MessageAlert, MessageState, Route, SentMessage, SentMessages,
    Silences,
};
use crate::{event::Severity, time::Timestamp};
use std::{collections::BTreeMap, time::Duration};

/// Time for which a channel may fail before the next one gets its alerts.
const CHANNEL_PATIENCE: Duration = Duration::from_secs(60);

/// A message about all alerts of a kind that changed for a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueMessage {
    pub channel: String,
    pub kind: String,
    /// Identifies the message together with channel and kind.
    pub number: u64,
    pub severity: Severity,
    /// Whether the message is recorded already. A relay was stopped while it sent this message.
    pub is_begun: bool,
    pub alerts: Vec<MessageAlert>,
}

/// The messages that are due, and the time of the next check if nothing changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Schedule {
    pub messages: Vec<DueMessage>,
    pub next_at: Option<Timestamp>,
}

/// Returns the messages for each channel now. If a channel fails for a minute, or nobody acknowledges an alert
/// within the time of a route, the alert goes to the next channel in `routes` too.
#[must_use]
pub fn due<'a>(
    alerts: impl Iterator<Item = &'a Alert>,
    silences: &Silences,
    sent: &SentMessages,
    routes: &[Route],
    now: Timestamp,
) -> Schedule {
    let mut planner = Planner { silences, sent, routes, now, schedule: Schedule::default() };
    let mut kinds: BTreeMap<&str, Vec<&Alert>> = BTreeMap::new();
    for alert in alerts {
        kinds.entry(&alert.kind).or_default().push(alert);
    }
    for (kind, alerts) in kinds {
        planner.plan_kind(kind, &alerts);
    }
    planner.schedule
}

struct Planner<'a> {
    silences: &'a Silences,
    sent: &'a SentMessages,
    routes: &'a [Route],
    now: Timestamp,
    schedule: Schedule,
}

impl Planner<'_> {
    /// Records a time at which a message may become due. Returns whether it has passed.
    fn is_reached(&mut self, at: Timestamp) -> bool {
        if at <= self.now {
            return true;
        }
        let next = self.schedule.next_at.map_or(at, |next| next.min(at));
        self.schedule.next_at = Some(next);
        false
    }

    fn plan_kind(&mut self, kind: &str, alerts: &[&Alert]) {
        let mut by_route: Vec<Vec<(MessageAlert, Severity)>> = vec![Vec::new(); self.routes.len()];
        for alert in alerts {
            let reached = self.reached_channels(alert);
            for ((route, is_reached), due) in self.routes.iter().zip(reached).zip(&mut by_route) {
                due.extend(self.undelivered(alert, route, is_reached).map(|entry| (entry, alert.severity)));
            }
        }
        for (route, due) in self.routes.iter().zip(by_route) {
            self.plan_message(kind, route, alerts, due);
        }
    }

    /// Returns for each route whether the alert has reached its channel.
    fn reached_channels(&mut self, alert: &Alert) -> Vec<bool> {
        if !alert.is_open(self.now) || self.is_quiet(alert) {
            return vec![false; self.routes.len()];
        }
        let (sent, routes) = (self.sent, self.routes);
        let first_sent = sent.channels_of(alert.id).map(|(_, sent)| sent.first_at).min();
        let has_first = routes.iter().any(|route| route.after.is_zero() && route.matches(alert));
        // After a silence, the first channels get the alert before the others.
        let known_since = first_sent.unwrap_or(if has_first { self.now } else { alert.first_at });
        let mut has_previous_failed = false;
        let mut reached = Vec::with_capacity(routes.len());
        for route in routes {
            if !route.matches(alert) {
                reached.push(false);
                continue;
            }
            let is_reached = self.is_reached(route.begins_at(known_since)) || has_previous_failed;
            let undelivered_since = match sent.about(alert.id, &route.channel) {
                Some(known) => (!known.is_delivered()).then_some(known.first_at),
                // The alert waits for an earlier message, which the channel does not accept.
                None => sent
                    .message(&route.channel, &alert.kind)
                    .filter(|last| last.state == MessageState::Begun)
                    .map(|last| last.at),
            };
            has_previous_failed = is_reached
                && undelivered_since
                    .is_some_and(|since| self.is_reached(since.saturating_add(CHANNEL_PATIENCE)));
            reached.push(is_reached);
        }
        reached
    }

    /// Returns whether people are not notified of an open alert now.
    fn is_quiet(&mut self, alert: &Alert) -> bool {
        if alert.is_acknowledged(self.now) {
            if let Some(until) = alert.acknowledged.as_ref().and_then(|acknowledged| acknowledged.until) {
                self.is_reached(until);
            }
            return true;
        }
        let silenced_until = self.silences.hiding(alert, self.now).map(|silence| silence.until);
        silenced_until.is_some_and(|until| !self.is_reached(until))
    }

    /// Returns the information about an alert that a channel has not received. Each channel that got an alert also
    /// gets its end.
    fn undelivered(&mut self, alert: &Alert, route: &Route, is_reached: bool) -> Option<MessageAlert> {
        let delivered = self.sent.about(alert.id, &route.channel).and_then(|sent| sent.delivered);
        let (id, version) = (alert.id, alert.version);
        if !alert.is_open(self.now) {
            let is_over = true;
            // The end of the daily notice would be a second message on that day.
            let awaited = delivered.filter(|known| !known.is_over && alert.kind != ACTIVITY_TO_REVIEW);
            return awaited.map(|_| MessageAlert { id, version, is_over });
        }
        if let Some(end) = alert.ends_at.filter(|_| delivered.is_some()) {
            self.is_reached(end);
        }
        let has_changed = alert.audible_version > delivered.map_or(0, |known| known.version);
        (is_reached && has_changed).then_some(MessageAlert { id, version, is_over: false })
    }

    fn plan_message(
        &mut self,
        kind: &str,
        route: &Route,
        alerts: &[&Alert],
        due: Vec<(MessageAlert, Severity)>,
    ) {
        let channel = &route.channel;
        let last = self.sent.message(channel, kind).copied();
        let unfinished = last.filter(|last| last.state == MessageState::Begun);
        let (number, severity, alerts) = if let Some(last) = unfinished {
            let sent = |alert: &&Alert| self.sent.about(alert.id, channel)?.pending;
            (last.number, last.severity, alerts.iter().filter_map(sent).collect())
        } else {
            let open = due.iter().filter(|(entry, _)| !entry.is_over).map(|(_, severity)| *severity).max();
            let severity = open.or_else(|| due.iter().map(|(_, severity)| *severity).max());
            let Some(severity) = severity else { return };
            let is_early = last.is_some_and(|last| !self.is_reached(earliest_after(&last, open)));
            if is_early {
                return;
            }
            let alerts = due.into_iter().map(|(entry, _)| entry).collect();
            (last.map_or(1, |last| last.next_number()), severity, alerts)
        };
        let (channel, kind) = (channel.clone(), kind.to_owned());
        let is_begun = unfinished.is_some();
        self.schedule.messages.push(DueMessage { channel, kind, number, severity, is_begun, alerts });
    }
}

/// Returns when the next message may follow the last one. A message with a higher severity than before does not
/// wait.
fn earliest_after(last: &SentMessage, severity: Option<Severity>) -> Timestamp {
    let retry_at = match last.state {
        MessageState::Failed { retry_at } => retry_at,
        MessageState::Begun | MessageState::Delivered => Timestamp::default(),
    };
    let delivery = last.delivery.filter(|delivery| severity <= Some(delivery.severity));
    retry_at.max(delivery.map(|delivery| delivery.at.saturating_add(GROUP_INTERVAL)).unwrap_or_default())
}
