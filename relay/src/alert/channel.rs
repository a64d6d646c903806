//! Channels: the services through which people are notified.

mod alertmanager;
mod chat;
mod email;
mod pagerduty;
mod post;
mod slack;
mod teams;
mod webhook;

pub use alertmanager::AlertmanagerConfig;
pub use chat::ChatConfig;
pub use email::EmailConfig;
pub use pagerduty::PagerDutyConfig;
pub(super) use slack::SLACK;
pub(super) use teams::TEAMS;

use super::notice::Notice;
use crate::output::Outcome;
use std::time::Duration;

/// A service through which people are notified.
#[tonic::async_trait]
pub(super) trait Channel: Send + Sync {
    /// Checks whether the secrets can be read and used.
    ///
    /// Errors: what to correct.
    fn check(&self) -> anyhow::Result<()>;

    /// Checks whether the server answers and accepts the credentials, as far as that is possible without a message.
    ///
    /// Errors: the fault, and how to correct it.
    async fn reach(&self) -> Result<(), String>;

    /// Checks only whether the server answers at all. Many refuse everything but a message.
    ///
    /// Errors: why there is no answer.
    async fn ping(&self) -> Result<(), String>;

    async fn send(&self, notice: &Notice) -> Sent;

    /// The shortest pause between two messages.
    fn pause(&self) -> Duration {
        Duration::ZERO
    }

    /// Interval at which open alerts have to be sent again; `None`: never.
    fn repeats(&self) -> Option<Duration> {
        None
    }
}

/// The result of an attempt to send a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Sent {
    Delivered,
    /// The channel does not accept this message, whenever it is sent. The next message contains its alerts again.
    Refused {
        why: String,
    },
    /// This attempt did not deliver the message. Unless an earlier attempt may have, the next message contains its
    /// alerts again. `after`: the pause that the channel requests.
    Failed {
        why: String,
        after: Option<Duration>,
    },
    /// The channel may have received the message, so exactly the same message is sent again.
    Unclear {
        why: String,
    },
}

impl From<Outcome> for Sent {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Delivered | Outcome::Held => Self::Delivered,
            // The server may have stored it before the connection broke or the answer failed.
            Outcome::Retry { after: None, why } => Self::Unclear { why },
            Outcome::Retry { after, why } => Self::Failed { why, after },
            Outcome::TooLarge => Self::Refused { why: "the message is too large".to_owned() },
            Outcome::BatchRefused(why) | Outcome::Refused(why) => Self::Refused { why },
            Outcome::Pause(why) => Self::Failed { why, after: Some(CORRECTION_PAUSE) },
        }
    }
}

/// Pause before the next attempt if an operator has to correct something first.
pub(super) const CORRECTION_PAUSE: Duration = Duration::from_secs(60);
