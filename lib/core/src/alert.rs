//! Alerts: each combines all events about one problem.
//!
//! * [`Collector`] turns events into changes of alerts, and [`Alerts`] applies them
//! * [`compare`] finds problems that began or ended without an event
//! * [`StandingConditions`] raises the alerts of conditions that no event reports
//! * [`Problem`] says what an alert that is not about an attack means, and what to do
//! * [`Silences`] select the alerts of which people are not notified
//! * [`due`] computes the messages for each channel; [`SentMessages`] records those that were sent
//!
//! Invariants: there is one open alert for each kind and [`Concern`], and at most [`MAX_ALERTS`] in all;
//! attackers are counted, and [`MAX_NAMED_SOURCES`] of them named. [`due`] depends on stored data and the time only, so
//! that a relay continues where another one stopped.

mod alerts;
mod change;
mod channel;
mod collect;
mod compare;
mod concern;
mod due;
mod headline;
mod problem;
mod route;
mod sent;
mod silence;
mod standing;
#[cfg(test)]
mod tests;

pub use alerts::{Alerts, MAX_ALERTS, NotOpen};
pub use change::{AlertChange, AlertNews, Basis, Sighting};
pub use channel::{AddedChannel, BadChannel, ChannelKind};
pub use collect::{Collector, MAX_SIGNS_SUMMARY};
pub use compare::{ABSENCE, AgentState, compare, expiring, lifted};
pub use concern::Concern;
pub use due::{DueMessage, Schedule, due};
pub use headline::{Headline, capitalised};
pub use problem::{
    ACTIVITY_TO_REVIEW, AGENT_GONE, DECISIONS_WITHHELD, DOUBTS_ABOUT_RULES, ENFORCEMENT_STOPPED,
    FIREWALL_BYPASSED, FIREWALL_CHANGED, IDENTITY_COPIED, IDENTITY_MOVED, NOT_EFFECTIVE, Problem,
    is_known_kind,
};
pub use route::Route;
pub use sent::{
    AlertSent, Delivery, GROUP_INTERVAL, MAX_CHANNELS, MAX_MESSAGE_ALERTS, MessageAlert, MessageResult,
    MessageState, SentMessage, SentMessages,
};
pub use silence::{MAX_SILENCE, MAX_SILENCES, Silence, SilenceId, SilenceMatch, Silences};
pub use standing::{StandingCondition, StandingConditions};

use crate::{event::Severity, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// Most attackers that an alert names.
pub const MAX_NAMED_SOURCES: usize = 5;

/// The number of an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AlertId(pub u64);

impl fmt::Display for AlertId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A problem that people are notified of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    pub id: AlertId,
    /// The kind of detection, such as `port_scan`, or of another problem, such as `agent_gone`.
    pub kind: String,
    pub concern: Concern,
    /// The highest severity so far.
    pub severity: Severity,
    /// A description on one line. It may contain text of an attacker.
    pub summary: String,
    /// Number of attackers.
    pub sources: u64,
    /// The first attackers, at most [`MAX_NAMED_SOURCES`].
    pub named_sources: Vec<String>,
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    pub basis: Basis,
    /// When the alert ends, unless something prolongs it.
    pub ends_at: Option<Timestamp>,
    /// Number of its relevant changes, from 1. People are notified of each.
    pub version: u64,
    /// The last version that was not completely hidden by a silence about its sources, or 0.
    pub audible_version: u64,
    pub acknowledged: Option<Acknowledgement>,
    pub ended: Option<AlertEnd>,
}

/// A person handles the alert.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acknowledgement {
    pub by: String,
    pub at: Timestamp,
    /// `None`: until the alert ends.
    pub until: Option<Timestamp>,
    /// The severity of the alert at that time. A higher one ends the acknowledgement.
    pub severity: Severity,
}

/// The end of an alert before its time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertEnd {
    pub at: Timestamp,
    /// The person who resolved it, and the verdict. `None`: the problem ended.
    pub resolved: Option<Resolution>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolution {
    pub by: String,
    pub verdict: Verdict,
}

/// The verdict of a person about an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// A real problem.
    Real,
    /// There was no such event: a false alarm.
    FalseAlarm,
    /// The event happened, but is harmless.
    Harmless,
}

impl Verdict {
    pub const ALL: [Self; 3] = [Self::Real, Self::FalseAlarm, Self::Harmless];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Real => "real",
            Self::FalseAlarm => "false-alarm",
            Self::Harmless => "harmless",
        }
    }
}

impl FromStr for Verdict {
    type Err = UnknownVerdict;

    fn from_str(text: &str) -> Result<Self, UnknownVerdict> {
        Self::ALL.into_iter().find(|verdict| verdict.name() == text).ok_or(UnknownVerdict)
    }
}

/// A text that is no verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown verdict: use real, false-alarm or harmless")]
pub struct UnknownVerdict;

impl Alert {
    /// Returns when the alert ended, or `None` if it is open.
    #[must_use]
    pub fn ended_at(&self, now: Timestamp) -> Option<Timestamp> {
        match &self.ended {
            Some(end) => Some(end.at),
            None => self.ends_at.filter(|end| *end <= now),
        }
    }

    #[must_use]
    pub fn is_open(&self, now: Timestamp) -> bool {
        self.ended_at(now).is_none()
    }

    /// Returns whether a person handles the alert.
    #[must_use]
    pub fn is_acknowledged(&self, now: Timestamp) -> bool {
        self.acknowledged.as_ref().is_some_and(|acknowledged| {
            acknowledged.until.is_none_or(|until| now < until) && self.severity <= acknowledged.severity
        })
    }

    /// Returns the name of the state.
    #[must_use]
    pub fn state_name(&self, now: Timestamp) -> &'static str {
        match (&self.ended, self.is_open(now), self.is_acknowledged(now)) {
            (Some(AlertEnd { resolved: Some(_), .. }), ..) => "resolved",
            (_, false, _) => "over",
            (_, true, true) => "acknowledged",
            (_, true, false) => "open",
        }
    }
}
