//! The sensors whose capture an owner has paused. Since version 5. Invariant: every pause ends by itself.

use super::{Ledger, Outcome, Refusal, clock::ClockStep, context::Context};
use netguard_core::{
    identity::Role,
    time::{Timestamp, format_duration},
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::time::Duration;

const MAX_PAUSE_SECONDS: u64 = 86_400;
/// Longest reason in bytes. The pauses of 10,000 sensors then fit into one message.
const MAX_REASON: usize = 160;

/// The pause of one sensor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pause {
    pub until: Timestamp,
    pub by: String,
    pub reason: String,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Pauses {
    /// Those that have ended stay until the next change.
    pub(crate) by_sensor: RedBlackTreeMapSync<String, Pause>,
    pub(crate) changes: u64,
}

/// A command about the capture of one sensor, or without a name of all that are enrolled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum CaptureCommand {
    Pause {
        sensor: Option<String>,
        seconds: u64,
        reason: String,
    },
    Resume {
        sensor: Option<String>,
    },
    /// Only leaves the audit entry, before any packet is sent.
    Save {
        sensor: String,
        filter: String,
        seconds: u32,
    },
}

impl CaptureCommand {
    pub(super) const fn action(&self) -> &'static str {
        match self {
            Self::Pause { .. } => "capture.stop",
            Self::Resume { .. } => "capture.start",
            Self::Save { .. } => "capture.save",
        }
    }

    pub(super) fn subject(&self) -> String {
        let (seconds, detail) = match self {
            Self::Pause { seconds, reason, .. } => (*seconds, reason),
            Self::Save { seconds, filter, .. } => ((*seconds).into(), filter),
            Self::Resume { .. } => return self.sensor().unwrap_or("all sensors").to_owned(),
        };
        let (sensor, separator) =
            (self.sensor().unwrap_or("all sensors"), if detail.is_empty() { "" } else { ": " });
        format!("{sensor} for {}{separator}{detail}", format_duration(seconds))
    }

    fn sensor(&self) -> Option<&str> {
        match self {
            Self::Pause { sensor, .. } | Self::Resume { sensor } => sensor.as_deref(),
            Self::Save { sensor, .. } => Some(sensor),
        }
    }
}

impl Pauses {
    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        for (sensor, pause) in &self.by_sensor.clone() {
            self.by_sensor
                .insert_mut(sensor.clone(), Pause { until: step.shift(pause.until), ..pause.clone() });
        }
    }
}

impl Ledger {
    /// Iterates over the pauses that have not ended, by the names of their sensors.
    pub fn pauses(&self, now: Timestamp) -> impl Iterator<Item = (&String, &Pause)> {
        self.pauses.by_sensor.iter().filter(move |(_, pause)| pause.until > now)
    }

    /// Returns how long a sensor is still paused.
    #[must_use]
    pub fn paused_for(&self, sensor: &str, now: Timestamp) -> Duration {
        self.pauses.by_sensor.get(sensor).map_or(Duration::ZERO, |pause| pause.until.since(now))
    }

    /// Returns a number that increases when a pause is begun or ended.
    #[must_use]
    pub const fn pause_changes(&self) -> u64 {
        self.pauses.changes
    }

    pub(super) fn change_capture(
        &mut self,
        context: &Context<'_>,
        command: &CaptureCommand,
    ) -> Result<Outcome, Refusal> {
        if let Some(sensor) = command.sensor().filter(|name| self.agent(Role::Sensor, name).is_none()) {
            return Err(Refusal::NoAgent { role: Role::Sensor, agent: sensor.to_owned() });
        }
        let is_meant = |name: &str| command.sensor().is_none_or(|sensor| sensor == name);
        let others = self.pauses(context.now).filter(|(name, _)| !is_meant(name));
        let mut by_sensor: RedBlackTreeMapSync<_, _> =
            others.map(|(name, pause)| (name.clone(), pause.clone())).collect();
        match command {
            CaptureCommand::Save { filter, .. } => {
                return context.check_text("a filter", filter).map(|()| Outcome::Done);
            }
            CaptureCommand::Resume { .. } if by_sensor.size() == self.pauses(context.now).count() => {
                return Ok(Outcome::Unchanged);
            }
            CaptureCommand::Resume { .. } => {}
            CaptureCommand::Pause { seconds, reason, .. } => {
                let pause = checked_pause(context, *seconds, reason)?;
                let sensors =
                    self.agents().filter(|agent| agent.role == Role::Sensor && agent.revoked.is_none());
                for sensor in sensors.filter(|sensor| is_meant(&sensor.id)) {
                    by_sensor.insert_mut(sensor.id.clone(), pause.clone());
                }
            }
        }
        self.pauses = Pauses { by_sensor, changes: self.pauses.changes + 1 };
        Ok(Outcome::Done)
    }
}

fn checked_pause(context: &Context<'_>, seconds: u64, reason: &str) -> Result<Pause, Refusal> {
    let bad_value = |what: &str, takes| Err(Refusal::BadValue { what: what.to_owned(), takes });
    if !(1..=MAX_PAUSE_SECONDS).contains(&seconds) {
        return bad_value("a pause", format!("1s to {}", format_duration(MAX_PAUSE_SECONDS)));
    }
    if reason.len() > MAX_REASON {
        return bad_value("the reason of a pause", format!("at most {MAX_REASON} bytes"));
    }
    context.check_text("a reason", reason)?;
    let until = context.now.saturating_add(Duration::from_secs(seconds));
    Ok(Pause { until, by: context.actor.to_string(), reason: reason.to_owned() })
}
