//! The state of the relays: which one sends, the position of each output, and the events that its target
//! refuses. Since version 4.
//!
//! Invariants: at most one relay has the lease; only that one changes the state of an output, so that a relay
//! that lost the lease cannot set a position back.

use super::{
    Ledger, Outcome, Refusal,
    clock::ClockStep,
    context::{Context, check_name},
};
use netguard_core::{escape::beginning, identity::is_name, output::OutputActivity, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::time::Duration;

/// Time for which a relay may send after it last renewed its lease.
pub const RELAY_LEASE: Duration = Duration::from_secs(15);
/// Maximum number of outputs whose state is kept: the 64 that a relay can have, as many under their earlier names,
/// and the logs to which coordinators send.
pub const MAX_OUTPUTS: usize = 160;
/// The prefix of the names of outputs that coordinators serve themselves.
pub const COORDINATOR_OUTPUTS: &str = "coordinator.";
/// Maximum number of refused events that are kept of an output. More of them mean a wrong setting, which
/// pauses the output.
pub const MAX_REFUSED_EVENTS: usize = 1_000;
/// Maximum number of requests to the relay that are kept with their answers.
pub const MAX_RELAY_REQUESTS: usize = 32;
/// Time for which the state of an output is kept after a relay last reported it, so that an output that was
/// removed or renamed by mistake can continue.
const KEEP_OUTPUT: Duration = Duration::from_secs(30 * 86_400);
/// A running relay reports each of its outputs within this time: every hour, even if nothing has changed.
const REPORTED_WITHIN: Duration = Duration::from_secs(2 * 3_600);
/// If there is no space, a new output replaces one that was not reported for this time.
const REPLACEABLE_AFTER: Duration = Duration::from_secs(86_400);
/// Longest position, id of an event, and reason or answer, in bytes. A position has about 15 bytes for each
/// coordinator of the last 30 days.
const MAX_POSITION: usize = 4_096;
const MAX_EVENT_ID: usize = 64;
const MAX_REASON: usize = 512;

/// A command of the relay, or to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum RelayCommand {
    /// Takes or renews the lease for [`RELAY_LEASE`]. [`Outcome::Unchanged`] means that another relay has it.
    Lease { holder: String },
    /// Ends the lease, so that another relay can take it at once.
    EndLease { holder: String },
    /// Records the state of outputs. `holder` is the relay with the lease, or `None` for the coordinator that
    /// leads. [`Outcome::Unchanged`] means that the relay does not have the lease.
    Progress { holder: Option<String>, outputs: Vec<OutputProgress> },
    /// Requests an action of the relay, for an admin. Returns the number of the request.
    Request { action: RelayAction, name: String },
    /// Records the relay's answer to a request.
    Answer { id: u64, answer: String, has_failed: bool },
}

/// The progress of an output since the last report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct OutputProgress {
    pub name: String,
    /// The position behind the last event that is finished, if it has changed.
    pub position: Option<String>,
    /// Begins with the events since this time instead of at the position. Also set for a new output.
    pub since: Option<Timestamp>,
    /// The output's activity, if it has changed.
    pub activity: Option<OutputActivity>,
    /// The number of events that were delivered to the target.
    pub delivered: u64,
    /// Events that the target refuses.
    pub refused: Vec<RefusedEvent>,
    /// The ids of events that the target refused before and has accepted now.
    pub accepted: Vec<String>,
}

/// An event that the target of an output refuses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RefusedEvent {
    pub id: String,
    pub reason: String,
    pub at: Timestamp,
}

/// An action that an admin can request of the relay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum RelayAction {
    /// Send a marked message to an output.
    TestOutput,
    /// Send a marked message to a channel for alerts.
    TestChannel,
    /// Send the refused events of an output again.
    Retry,
    /// Send all events since a time to an output again.
    Replay { since: Timestamp },
    /// Remove the refused events of an output from the list, without sending them.
    Forget,
}

impl RelayAction {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::TestOutput => "outputs.test",
            Self::TestChannel => "alerts.test",
            Self::Retry => "outputs.retry",
            Self::Replay { .. } => "outputs.replay",
            Self::Forget => "outputs.forget",
        }
    }
}

/// A request to the relay, with its answer once there is one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelayRequest {
    pub id: u64,
    pub action: RelayAction,
    /// The name of the output or channel.
    pub name: String,
    pub by: String,
    pub at: Timestamp,
    pub answer: Option<RelayAnswer>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelayAnswer {
    pub at: Timestamp,
    pub text: String,
    pub has_failed: bool,
}

/// The right to send, which one relay has at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    /// The name of the relay.
    pub holder: String,
    pub until: Timestamp,
}

/// The state of an output.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OutputState {
    /// The position in the event stream behind the last event that is finished. Empty before the first one.
    pub position: String,
    /// The time of the first event to send, while there is no position.
    pub since: Timestamp,
    pub activity: OutputActivity,
    /// The number of events that were delivered to the target so far.
    pub delivered: u64,
    /// When a relay last reported the output.
    pub reported_at: Timestamp,
    /// The events that its target refuses, by id.
    pub refused: RedBlackTreeMapSync<String, RefusedEvent>,
}

/// The state of the relay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Relay {
    pub(crate) lease: Option<Lease>,
    pub(crate) outputs: RedBlackTreeMapSync<String, OutputState>,
    pub(crate) requests: RedBlackTreeMapSync<u64, RelayRequest>,
    pub(crate) requests_so_far: u64,
}

impl RelayCommand {
    /// Returns whether the audit trail records the command and the event stream reports it. This applies only to
    /// requests of people. A relay sends the other commands constantly: they would fill the trail within hours, and
    /// each event about them would cause the next.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        matches!(self, Self::Request { .. })
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Lease { .. } | Self::EndLease { .. } => "relay.lease",
            Self::Progress { .. } => "relay.progress",
            Self::Request { action, .. } => action.name(),
            Self::Answer { .. } => "relay.answer",
        }
    }

    /// Describes the command for the audit trail.
    pub(super) fn subject(&self) -> String {
        match self {
            Self::Lease { holder } | Self::EndLease { holder } => holder.clone(),
            Self::Progress { outputs, .. } => format!("{} outputs", outputs.len()),
            Self::Request { name, .. } => name.clone(),
            Self::Answer { id, .. } => id.to_string(),
        }
    }
}

impl Relay {
    /// Returns the answer to the latest test of a channel that has one.
    #[must_use]
    pub fn latest_test(&self, channel: &str) -> Option<&RelayAnswer> {
        let is_test =
            |request: &&RelayRequest| request.action == RelayAction::TestChannel && request.name == channel;
        self.requests.values().rev().filter(is_test).find_map(|request| request.answer.as_ref())
    }

    /// Returns the lease, if it is not over.
    #[must_use]
    pub fn lease(&self, now: Timestamp) -> Option<&Lease> {
        self.lease.as_ref().filter(|lease| now < lease.until)
    }

    /// Returns whether a relay has the lease.
    #[must_use]
    pub fn is_held_by(&self, holder: &str, now: Timestamp) -> bool {
        self.lease(now).is_some_and(|lease| lease.holder == holder)
    }

    /// Iterates over the outputs that relays have reported, by name.
    pub fn outputs(&self) -> impl Iterator<Item = (&str, &OutputState)> {
        self.outputs.iter().map(|(name, output)| (name.as_str(), output))
    }

    #[must_use]
    pub fn output(&self, name: &str) -> Option<&OutputState> {
        self.outputs.get(name)
    }

    /// Returns whether an output can still be in the configuration of the relay that sends. An output that this relay
    /// does not report was removed or renamed.
    #[must_use]
    pub fn may_serve(&self, name: &str, output: &OutputState, now: Timestamp) -> bool {
        self.lease(now).is_none()
            || name.starts_with(COORDINATOR_OUTPUTS)
            || now.since(output.reported_at) < REPORTED_WITHIN
    }

    /// Iterates over the latest requests of admins, oldest first.
    pub fn requests(&self) -> impl Iterator<Item = &RelayRequest> {
        self.requests.values()
    }

    #[must_use]
    pub fn request(&self, id: u64) -> Option<&RelayRequest> {
        self.requests.get(&id)
    }

    /// Shifts all times after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        if let Some(lease) = &mut self.lease {
            lease.until = step.shift(lease.until);
        }
        let names: Vec<String> = self.outputs.keys().cloned().collect();
        for name in names {
            if let Some(output) = self.outputs.get_mut(&name) {
                output.reported_at = step.shift(output.reported_at);
                output.since = step.shift(output.since);
            }
        }
    }

    fn record(&mut self, progress: &OutputProgress, now: Timestamp) -> Result<(), Refusal> {
        let mut output = match self.outputs.get(&progress.name) {
            Some(output) => output.clone(),
            None => {
                self.make_space(now);
                if self.outputs.size() >= MAX_OUTPUTS {
                    let what = "the list of outputs".to_owned();
                    return Err(Refusal::Full { what, limit: MAX_OUTPUTS as u64 });
                }
                OutputState::default()
            }
        };
        if let Some(since) = progress.since {
            (output.since, output.position) = (since, String::new());
        }
        if let Some(position) = &progress.position {
            position.clone_into(&mut output.position);
        }
        if let Some(activity) = &progress.activity {
            output.activity = match activity {
                OutputActivity::Sending => OutputActivity::Sending,
                OutputActivity::Waiting { why } => {
                    OutputActivity::Waiting { why: beginning(why, MAX_REASON).to_owned() }
                }
                OutputActivity::Paused { why } => {
                    OutputActivity::Paused { why: beginning(why, MAX_REASON).to_owned() }
                }
            };
        }
        output.delivered = output.delivered.saturating_add(progress.delivered);
        for id in &progress.accepted {
            output.refused.remove_mut(id);
        }
        for event in &progress.refused {
            if output.refused.size() < MAX_REFUSED_EVENTS || output.refused.contains_key(&event.id) {
                let event =
                    RefusedEvent { reason: beginning(&event.reason, MAX_REASON).to_owned(), ..event.clone() };
                output.refused.insert_mut(event.id.clone(), event);
            }
        }
        output.reported_at = now;
        self.outputs.insert_mut(progress.name.clone(), output);
        Ok(())
    }

    /// Removes outputs that no relay has reported for [`KEEP_OUTPUT`]. If there is still no space for another one,
    /// removes the one that was reported the longest time ago, unless that was recently.
    fn make_space(&mut self, now: Timestamp) {
        let is_unused = |output: &OutputState| now.since(output.reported_at) >= KEEP_OUTPUT;
        let unused =
            self.outputs.iter().filter(|(_, output)| is_unused(output)).map(|(name, _)| name.clone());
        let unused: Vec<String> = unused.collect();
        for name in unused {
            self.outputs.remove_mut(&name);
        }
        if self.outputs.size() < MAX_OUTPUTS {
            return;
        }
        let oldest = self.outputs.iter().min_by_key(|(_, output)| output.reported_at);
        let oldest = oldest.filter(|(_, output)| now.since(output.reported_at) >= REPLACEABLE_AFTER);
        if let Some(name) = oldest.map(|(name, _)| name.clone()) {
            self.outputs.remove_mut(&name);
        }
    }
}

/// Checks a relay's report about an output.
fn check_progress(progress: &OutputProgress) -> Result<(), Refusal> {
    let mut ids = progress.refused.iter().map(|event| &event.id).chain(&progress.accepted);
    let is_valid = is_name(&progress.name)
        && progress.position.as_ref().is_none_or(|position| position.len() <= MAX_POSITION)
        && ids.all(|id| id.len() <= MAX_EVENT_ID);
    if is_valid {
        return Ok(());
    }
    Err(Refusal::BadValue {
        what: "the state of an output".to_owned(),
        takes: "a name, a position and ids of events".to_owned(),
    })
}

impl Ledger {
    /// Returns the state of the relay.
    #[must_use]
    pub fn relay(&self) -> &Relay {
        &self.relay
    }

    /// Returns the position in the event stream behind the last event that an output has finished.
    #[must_use]
    pub fn output_position(&self, name: &str) -> Option<&str> {
        let position = self.relay.output(name).map(|output| output.position.as_str());
        position.filter(|position| !position.is_empty())
    }

    pub(super) fn change_relay(
        &mut self,
        context: &Context<'_>,
        command: &RelayCommand,
    ) -> Result<Outcome, Refusal> {
        let now = context.now;
        match command {
            RelayCommand::Lease { holder } => self.take_lease(holder, now),
            RelayCommand::EndLease { holder } => {
                if !self.relay.is_held_by(holder, now) {
                    return Ok(Outcome::Unchanged);
                }
                self.relay.lease = None;
                Ok(Outcome::Done)
            }
            RelayCommand::Progress { holder, outputs } => {
                outputs.iter().try_for_each(check_progress)?;
                if holder.as_ref().is_some_and(|holder| !self.relay.is_held_by(holder, now)) {
                    return Ok(Outcome::Unchanged);
                }
                let mut relay = self.relay.clone();
                outputs.iter().try_for_each(|progress| relay.record(progress, now))?;
                self.relay = relay;
                Ok(Outcome::Done)
            }
            RelayCommand::Request { action, name } => self.request_of_relay(context, *action, name),
            RelayCommand::Answer { id, answer, has_failed } => {
                let Some(request) =
                    self.relay.requests.get_mut(id).filter(|request| request.answer.is_none())
                else {
                    return Ok(Outcome::Unchanged);
                };
                let text = beginning(answer, MAX_REASON).to_owned();
                request.answer = Some(RelayAnswer { at: now, text, has_failed: *has_failed });
                Ok(Outcome::Done)
            }
        }
    }

    fn take_lease(&mut self, holder: &str, now: Timestamp) -> Result<Outcome, Refusal> {
        check_name("a relay's name", holder)?;
        if self.relay.lease(now).is_some_and(|lease| lease.holder != holder) {
            return Ok(Outcome::Unchanged);
        }
        if self.relay.lease(now).is_none() {
            // The relay may have other channels than the last one.
            self.alerts.routes.clear();
        }
        self.relay.lease = Some(Lease { holder: holder.to_owned(), until: now.saturating_add(RELAY_LEASE) });
        Ok(Outcome::Done)
    }

    fn request_of_relay(
        &mut self,
        context: &Context<'_>,
        action: RelayAction,
        name: &str,
    ) -> Result<Outcome, Refusal> {
        check_name("the name of an output or channel", name)?;
        self.relay.requests_so_far += 1;
        let id = self.relay.requests_so_far;
        let (name, by) = (name.to_owned(), context.actor.to_string());
        let request = RelayRequest { id, action, name, by, at: context.now, answer: None };
        self.relay.requests.insert_mut(id, request);
        if self.relay.requests.size() > MAX_RELAY_REQUESTS
            && let Some(oldest) = self.relay.requests.first().map(|(id, _)| *id)
        {
            self.relay.requests.remove_mut(&oldest);
        }
        Ok(Outcome::Created(id))
    }
}
