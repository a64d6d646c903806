//! Alerts, silences, and the messages that channels were sent. Since version 4.
//!
//! Invariant: each event counts once. The command that changes alerts names the position in the event stream from which
//! the leader read and the one that it reached, and has no effect if another leader has read these events.
//!
//! The same command records the messages about new alerts as being sent. So the relay can send them at once, without
//! another command.

use super::{Ledger, Outcome, Refusal, clock::ClockStep, context::Context};
use netguard_core::{
    alert::{
        Alert, AlertChange, AlertId, Alerts, DueMessage, MAX_MESSAGE_ALERTS, MAX_SILENCE, MAX_SILENCES,
        MessageAlert, MessageResult, MessageState, Route, SentMessages, SilenceId, SilenceMatch, Silences,
        Verdict, due,
    },
    event::Severity,
    identity::is_name,
    time::{Timestamp, format_duration},
};
use serde::Serialize;
use std::{collections::BTreeSet, time::Duration};

/// Maximum number of alerts for which the ledger computes the messages. If there are more of the same kinds, the relay
/// does it, so that other commands do not wait.
const MAX_COMPUTED: usize = 200;
/// Longest position in the event stream, in bytes.
const MAX_POSITION: usize = 4_096;

/// A command about alerts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum AlertCommand {
    /// Applies the changes of alerts that follow from events.
    Record {
        read_from: String,
        read_to: String,
        changes: Vec<AlertChange>,
    },
    /// Records that a person is working on an alert, for some time or until it ends.
    Acknowledge {
        id: AlertId,
        for_seconds: Option<u64>,
    },
    /// Ends an alert for a person.
    Resolve {
        id: AlertId,
        verdict: Verdict,
    },
    /// Suppresses messages about some alerts.
    Silence {
        matches: SilenceMatch,
        for_seconds: u64,
        reason: String,
    },
    Unsilence {
        id: SilenceId,
    },
    /// Records the channels of the relay with the lease.
    Routes {
        holder: String,
        routes: Vec<Route>,
    },
    /// Records that the relay with the lease sends a message. [`Outcome::Unchanged`] means that it must not.
    Begin(BegunMessage),
    /// Records the result of sending a message.
    Finish {
        holder: String,
        channel: String,
        kind: String,
        number: u64,
        result: MessageResult,
    },
}

/// A message that a relay is about to send.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BegunMessage {
    /// The name of the relay.
    pub holder: String,
    pub channel: String,
    pub kind: String,
    pub number: u64,
    pub severity: Severity,
    /// At most [`MAX_MESSAGE_ALERTS`]. Further ones follow with the same number.
    pub alerts: Vec<MessageAlert>,
    /// Whether the relay continues a message that was recorded before.
    pub continues: bool,
}

/// The alerts, silences and messages.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct AlertState {
    pub(crate) alerts: Alerts,
    pub(crate) silences: Silences,
    pub(crate) sent: SentMessages,
    /// The position in the event stream up to which events are in the alerts.
    pub(crate) read_to: String,
    /// The channels of the relay with the lease. Empty if they are unknown.
    pub(crate) routes: Vec<Route>,
    /// Number of commands that changed this state.
    pub(crate) changes: u64,
}

impl AlertCommand {
    /// Returns whether the audit trail records the command and the event stream reports it. This applies to the
    /// commands of people; programs send the others after each event.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        match self {
            Self::Acknowledge { .. }
            | Self::Resolve { .. }
            | Self::Silence { .. }
            | Self::Unsilence { .. } => true,
            Self::Record { .. } | Self::Routes { .. } | Self::Begin(_) | Self::Finish { .. } => false,
        }
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Record { .. } => "alerts.record",
            Self::Acknowledge { .. } => "alerts.acknowledge",
            Self::Resolve { .. } => "alerts.resolve",
            Self::Silence { .. } => "alerts.silence",
            Self::Unsilence { .. } => "alerts.unsilence",
            Self::Routes { .. } | Self::Begin(_) | Self::Finish { .. } => "alerts.notify",
        }
    }

    /// Describes the command for the audit trail.
    pub(super) fn subject(&self) -> String {
        match self {
            Self::Record { changes, .. } => format!("{} changes", changes.len()),
            Self::Acknowledge { id, for_seconds: None } => id.to_string(),
            Self::Acknowledge { id, for_seconds: Some(seconds) } => {
                format!("{id} for {}", format_duration(*seconds))
            }
            Self::Resolve { id, verdict } => format!("{id} as {}", verdict.name()),
            Self::Silence { matches, for_seconds, reason } => {
                format!("{matches} for {}: {reason}", format_duration(*for_seconds))
            }
            Self::Unsilence { id } => id.to_string(),
            Self::Routes { routes, .. } => format!("{} channels", routes.len()),
            Self::Begin(message) => format!("{} about {}", message.channel, message.kind),
            Self::Finish { channel, kind, .. } => format!("{channel} about {kind}"),
        }
    }
}

impl AlertState {
    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let shift = |at: &mut Timestamp| *at = step.shift(*at);
        self.alerts.update_all(|alert| {
            shift(&mut alert.first_at);
            shift(&mut alert.last_at);
            alert.ends_at.iter_mut().for_each(shift);
            alert.ended.iter_mut().for_each(|end| shift(&mut end.at));
            if let Some(acknowledged) = &mut alert.acknowledged {
                shift(&mut acknowledged.at);
                acknowledged.until.iter_mut().for_each(shift);
            }
        });
        self.silences.update_all(|silence| {
            shift(&mut silence.at);
            shift(&mut silence.until);
        });
        self.sent.shift(|at| step.shift(at));
        self.changes += 1;
    }

    pub(super) fn record(&mut self, changes: &[AlertChange], now: Timestamp) {
        for change in changes {
            if let Some(removed) = self.alerts.record(change, now) {
                self.sent.forget(removed);
            }
        }
    }

    /// Records the messages that follow from changes as being sent.
    fn begin_messages(&mut self, changes: &[AlertChange], now: Timestamp) {
        if self.routes.is_empty() {
            return;
        }
        let kinds: BTreeSet<&str> = changes.iter().map(|change| change.kind.as_str()).collect();
        let of_kinds = self.alerts.iter().filter(|alert| kinds.contains(alert.kind.as_str()));
        let alerts: Vec<&Alert> = of_kinds.take(MAX_COMPUTED + 1).collect();
        if alerts.len() > MAX_COMPUTED {
            return;
        }
        let schedule = due(alerts.into_iter(), &self.silences, &self.sent, &self.routes, now);
        for message in schedule.messages.into_iter().filter(|message| !message.is_begun) {
            let DueMessage { channel, kind, number, severity, alerts, .. } = message;
            self.sent.begin((channel.as_str(), kind.as_str()), (number, severity), &alerts, now);
        }
    }
}

impl Ledger {
    #[must_use]
    pub fn alerts(&self) -> &Alerts {
        &self.alerts.alerts
    }

    #[must_use]
    pub fn silences(&self) -> &Silences {
        &self.alerts.silences
    }

    /// Returns the messages that channels for alerts were sent.
    #[must_use]
    pub fn sent_messages(&self) -> &SentMessages {
        &self.alerts.sent
    }

    /// Returns the position in the event stream up to which events are in the alerts. Empty before the first one.
    #[must_use]
    pub fn alerts_read_to(&self) -> &str {
        &self.alerts.read_to
    }

    /// Returns the channels of the relay with the lease. Empty if they are unknown.
    #[must_use]
    pub fn alert_routes(&self) -> &[Route] {
        &self.alerts.routes
    }

    /// Returns a number that increases when alerts, silences or messages change.
    #[must_use]
    pub fn alert_changes(&self) -> u64 {
        self.alerts.changes
    }

    pub(super) fn change_alerts(
        &mut self,
        context: &Context<'_>,
        command: &AlertCommand,
    ) -> Result<Outcome, Refusal> {
        let outcome = self.apply_to_alerts(context, command)?;
        if outcome != Outcome::Unchanged {
            self.alerts.changes += 1;
        }
        Ok(outcome)
    }

    fn apply_to_alerts(&mut self, context: &Context<'_>, command: &AlertCommand) -> Result<Outcome, Refusal> {
        let (now, by) = (context.now, context.actor.to_string());
        let changed = |is_changed| Ok(if is_changed { Outcome::Done } else { Outcome::Unchanged });
        match command {
            AlertCommand::Record { read_from, read_to, changes } => {
                let is_next = *read_from == self.alerts.read_to && read_to.len() <= MAX_POSITION;
                if is_next {
                    self.alerts.record(changes, now);
                    read_to.clone_into(&mut self.alerts.read_to);
                    if self.relay.lease(now).is_some() {
                        self.alerts.begin_messages(changes, now);
                    }
                }
                changed(is_next)
            }
            AlertCommand::Acknowledge { id, for_seconds } => {
                let until = for_seconds.map(|seconds| now.saturating_add(Duration::from_secs(seconds)));
                let acknowledged = self.alerts.alerts.acknowledge(*id, &by, until, now);
                acknowledged.map(|()| Outcome::Done).map_err(|_| Refusal::NoAlert { id: id.0 })
            }
            AlertCommand::Resolve { id, verdict } => {
                let resolved = self.alerts.alerts.resolve(*id, &by, *verdict, now);
                resolved.map_err(|_| Refusal::NoAlert { id: id.0 })?;
                if *verdict != Verdict::Real && self.version() >= 7 {
                    self.excuse_signs(context, *id);
                }
                Ok(Outcome::Done)
            }
            AlertCommand::Silence { matches, for_seconds, reason } => {
                self.silence(context, matches, *for_seconds, reason)
            }
            AlertCommand::Unsilence { id } => {
                let is_removed = self.alerts.silences.remove(*id, now);
                if is_removed { Ok(Outcome::Done) } else { Err(Refusal::NoSilence { id: id.0 }) }
            }
            AlertCommand::Routes { holder, routes } => {
                let is_held = self.relay.is_held_by(holder, now);
                if is_held {
                    self.alerts.routes = Route::storable(routes.clone());
                }
                changed(is_held)
            }
            AlertCommand::Begin(message) => changed(self.begin_message(message, now)),
            AlertCommand::Finish { holder, channel, kind, number, result } => {
                if !self.relay.is_held_by(holder, now) {
                    return Ok(Outcome::Unchanged);
                }
                let state = &mut self.alerts;
                let of_kind = state.alerts.iter().filter(|alert| alert.kind == *kind).map(|alert| alert.id);
                changed(state.sent.finish((channel.as_str(), kind.as_str()), *number, *result, of_kind, now))
            }
        }
    }

    fn silence(
        &mut self,
        context: &Context<'_>,
        matches: &SilenceMatch,
        for_seconds: u64,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("a reason", reason)?;
        let texts = [&matches.kind, &matches.host].into_iter().flatten();
        for text in texts {
            context.check_text("a silence", text)?;
        }
        if matches.is_empty() {
            return Err(Refusal::BadValue {
                what: "a silence".to_owned(),
                takes: "a kind, a source or a host".to_owned(),
            });
        }
        let length = Duration::from_secs(for_seconds);
        if length.is_zero() || length > MAX_SILENCE {
            return Err(Refusal::BadValue {
                what: "the duration of a silence".to_owned(),
                takes: format!("1s to {}", format_duration(MAX_SILENCE.as_secs())),
            });
        }
        let (by, until) = (context.actor.to_string(), context.now.saturating_add(length));
        match self.alerts.silences.add(matches.clone(), reason, &by, context.now, until) {
            Some(id) => Ok(Outcome::Created(id.0)),
            None => {
                Err(Refusal::Full { what: "the list of silences".to_owned(), limit: MAX_SILENCES as u64 })
            }
        }
    }

    /// Records that a message is being sent. Returns whether the relay may send it.
    fn begin_message(&mut self, message: &BegunMessage, now: Timestamp) -> bool {
        let BegunMessage { holder, channel, kind, number, severity, alerts, continues } = message;
        let is_valid = is_name(channel) && alerts.len() <= MAX_MESSAGE_ALERTS;
        if !is_valid || !self.relay.is_held_by(holder, now) {
            return false;
        }
        let state = &mut self.alerts;
        let last = state.sent.message(channel, kind);
        let is_begun = last.is_some_and(|last| last.number == *number && last.state == MessageState::Begun);
        if is_begun && !*continues {
            // The message was recorded meanwhile, with other alerts than the relay would send.
            return false;
        }
        let is_kept = |alert: &&MessageAlert| state.alerts.get(alert.id).is_some();
        let kept: Vec<MessageAlert> = alerts.iter().filter(is_kept).copied().collect();
        state.sent.begin((channel.as_str(), kind.as_str()), (*number, *severity), &kept, now)
    }
}
