//! The messages that channels were sent.
//!
//! Invariant: a message is recorded before it is sent. After a crash, any relay sends the same message again, with
//! the same number. Each channel that may have received an alert also gets its end.

use super::AlertId;
use crate::{event::Severity, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The shortest time between two messages about the same kind to a channel, unless the severity rises.
pub const GROUP_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// Maximum number of channels whose messages are recorded for an alert.
pub const MAX_CHANNELS: usize = 16;
/// Maximum number of alerts in one command about a message. A message about more alerts takes several commands.
pub const MAX_MESSAGE_ALERTS: usize = 1_000;
/// Maximum number of stored last messages, one for each channel and kind.
const MAX_MESSAGES: usize = 4_096;

/// The last message about a kind to a channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentMessage {
    /// From 1.
    pub number: u64,
    /// The highest severity of its alerts.
    pub severity: Severity,
    pub at: Timestamp,
    pub state: MessageState,
    /// The last message that was delivered.
    pub delivery: Option<Delivery>,
}

impl SentMessage {
    /// Returns the number of the next message. It wraps, because a relay chooses the first one.
    pub(super) const fn next_number(&self) -> u64 {
        self.number.wrapping_add(1)
    }
}

/// The time and the severity of a delivered message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    pub at: Timestamp,
    pub severity: Severity,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageState {
    /// A relay is sending the message, or was stopped while it did.
    Begun,
    Delivered,
    /// The target does not have the message, or never confirmed it. Another message replaces it, at `retry_at` at the
    /// earliest.
    Failed {
        retry_at: Timestamp,
    },
}

/// An alert in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageAlert {
    pub id: AlertId,
    pub version: u64,
    /// Whether the message reports the end of the alert.
    pub is_over: bool,
}

/// The messages to a channel about an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertSent {
    /// When the first message with the alert was begun.
    pub first_at: Timestamp,
    /// The newest version that was delivered to the channel. Version 0 means that the channel may have received one.
    pub delivered: Option<MessageAlert>,
    /// The version in the message that is being sent.
    pub pending: Option<MessageAlert>,
}

impl AlertSent {
    /// Returns whether the channel certainly has a version of the alert.
    #[must_use]
    pub fn is_delivered(&self) -> bool {
        self.delivered.is_some_and(|delivered| delivered.version > 0)
    }
}

/// The end of an attempt to send a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageResult {
    Delivered,
    /// The target certainly does not have the message. The next attempt follows after this number of seconds.
    Failed {
        retry_after_seconds: u64,
    },
    /// The target may have the message, but never confirmed it. Another message follows after this number of seconds.
    Unclear {
        retry_after_seconds: u64,
    },
}

/// The messages to all channels. A clone takes constant time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SentMessages {
    /// By channel and kind.
    pub messages: RedBlackTreeMapSync<(String, String), SentMessage>,
    /// By alert and channel.
    pub alerts: RedBlackTreeMapSync<(AlertId, String), AlertSent>,
}

impl SentMessages {
    /// Returns the last message about a kind to a channel.
    #[must_use]
    pub fn message(&self, channel: &str, kind: &str) -> Option<&SentMessage> {
        self.messages.get(&(channel.to_owned(), kind.to_owned()))
    }

    /// Returns the messages to a channel about an alert.
    #[must_use]
    pub fn about(&self, alert: AlertId, channel: &str) -> Option<&AlertSent> {
        self.alerts.get(&(alert, channel.to_owned()))
    }

    /// Iterates over the channels that were notified of an alert.
    pub fn channels_of(&self, alert: AlertId) -> impl Iterator<Item = (&str, &AlertSent)> {
        let of_alert = (alert, String::new())..(AlertId(alert.0.saturating_add(1)), String::new());
        self.alerts
            .range::<(AlertId, String), _>(of_alert)
            .map(|((_, channel), sent)| (channel.as_str(), sent))
    }

    /// Iterates over all last messages, with channel and kind.
    pub fn messages(&self) -> impl Iterator<Item = (&str, &str, &SentMessage)> {
        self.messages.iter().map(|((channel, kind), message)| (channel.as_str(), kind.as_str(), message))
    }

    /// Iterates over the messages about each alert.
    pub fn alerts(&self) -> impl Iterator<Item = (AlertId, &str, &AlertSent)> {
        self.alerts.iter().map(|((alert, channel), sent)| (*alert, channel.as_str(), sent))
    }

    /// Records that a message is being sent, or that it has further alerts. Returns whether it may be sent; it may
    /// not if another relay was faster.
    pub fn begin(
        &mut self,
        (channel, kind): (&str, &str),
        (number, severity): (u64, Severity),
        alerts: &[MessageAlert],
        now: Timestamp,
    ) -> bool {
        let last = self.message(channel, kind).copied();
        let continues = last.is_some_and(|last| last.number == number && last.state == MessageState::Begun);
        let is_next =
            last.is_none_or(|last| last.next_number() == number && last.state != MessageState::Begun);
        if !continues && !is_next {
            return false;
        }
        let at = if continues { last.map_or(now, |last| last.at) } else { now };
        let delivery = last.and_then(|last| last.delivery);
        let message = SentMessage { number, severity, at, state: MessageState::Begun, delivery };
        self.messages.insert_mut((channel.to_owned(), kind.to_owned()), message);
        self.limit_messages();
        for alert in alerts {
            let known = self.about(alert.id, channel).copied();
            let known = known.unwrap_or(AlertSent { first_at: now, delivered: None, pending: None });
            let sent = AlertSent { pending: Some(*alert), ..known };
            self.alerts.insert_mut((alert.id, channel.to_owned()), sent);
            self.limit_channels(alert.id);
        }
        true
    }

    /// Records how an attempt to send a message ended. `alerts` are those of its kind. Returns whether it was being
    /// sent.
    pub fn finish(
        &mut self,
        (channel, kind): (&str, &str),
        number: u64,
        result: MessageResult,
        alerts: impl Iterator<Item = AlertId>,
        now: Timestamp,
    ) -> bool {
        let last = self.message(channel, kind).copied();
        let last = last.filter(|last| last.number == number && last.state == MessageState::Begun);
        let Some(last) = last else { return false };
        let message = match result {
            MessageResult::Delivered => {
                let delivery = Some(Delivery { at: now, severity: last.severity });
                SentMessage { state: MessageState::Delivered, delivery, ..last }
            }
            MessageResult::Failed { retry_after_seconds }
            | MessageResult::Unclear { retry_after_seconds } => {
                let retry_at = now.saturating_add(Duration::from_secs(retry_after_seconds));
                SentMessage { state: MessageState::Failed { retry_at }, ..last }
            }
        };
        self.messages.insert_mut((channel.to_owned(), kind.to_owned()), message);
        for alert in alerts {
            let Some(sent) = self.alerts.get_mut(&(alert, channel.to_owned())) else { continue };
            let Some(pending) = sent.pending.take() else { continue };
            match result {
                MessageResult::Delivered => sent.delivered = Some(pending),
                // The channel gets the alert again, and its end in any case.
                MessageResult::Unclear { .. } if sent.delivered.is_none() => {
                    sent.delivered = Some(MessageAlert { version: 0, ..pending });
                }
                MessageResult::Unclear { .. } | MessageResult::Failed { .. } => {}
            }
        }
        true
    }

    /// Removes the messages about an alert that is not stored any more.
    pub fn forget(&mut self, alert: AlertId) {
        let channels: Vec<String> = self.channels_of(alert).map(|(channel, _)| channel.to_owned()).collect();
        for channel in channels {
            self.alerts.remove_mut(&(alert, channel));
        }
    }

    /// Deletes all that a channel was sent.
    pub fn forget_channel(&mut self, channel: &str) {
        let Self { messages, alerts } = self.clone();
        for key in messages.keys().filter(|(name, _)| name == channel) {
            self.messages.remove_mut(key);
        }
        for key in alerts.keys().filter(|(_, name)| name == channel) {
            self.alerts.remove_mut(key);
        }
    }

    fn limit_messages(&mut self) {
        if self.messages.size() <= MAX_MESSAGES {
            return;
        }
        let rank = |(_, message): &(&(String, String), &SentMessage)| {
            (message.state == MessageState::Begun, message.at)
        };
        if let Some(key) = self.messages.iter().min_by_key(rank).map(|(key, _)| key.clone()) {
            self.messages.remove_mut(&key);
        }
    }

    fn limit_channels(&mut self, alert: AlertId) {
        let channels = || self.channels_of(alert);
        if channels().count() <= MAX_CHANNELS {
            return;
        }
        let oldest = channels().min_by_key(|(_, sent)| sent.first_at).map(|(channel, _)| channel.to_owned());
        if let Some(channel) = oldest {
            self.alerts.remove_mut(&(alert, channel));
        }
    }

    /// Shifts all times, after the clock was set.
    pub fn shift(&mut self, shift: impl Fn(Timestamp) -> Timestamp) {
        let keys: Vec<_> = self.messages.keys().cloned().collect();
        for key in keys {
            if let Some(message) = self.messages.get_mut(&key) {
                message.at = shift(message.at);
                if let MessageState::Failed { retry_at } = &mut message.state {
                    *retry_at = shift(*retry_at);
                }
                if let Some(delivery) = &mut message.delivery {
                    delivery.at = shift(delivery.at);
                }
            }
        }
        let keys: Vec<_> = self.alerts.keys().cloned().collect();
        for key in keys {
            if let Some(sent) = self.alerts.get_mut(&key) {
                sent.first_at = shift(sent.first_at);
            }
        }
    }

    /// Adds the data that a program received from the ledger, and replaces earlier data about the same messages and
    /// alerts.
    pub fn update(
        &mut self,
        messages: impl IntoIterator<Item = ((String, String), SentMessage)>,
        alerts: impl IntoIterator<Item = ((AlertId, String), AlertSent)>,
    ) {
        for (key, message) in messages {
            self.messages.insert_mut(key, message);
        }
        for (key, sent) in alerts {
            self.alerts.insert_mut(key, sent);
        }
    }
}
