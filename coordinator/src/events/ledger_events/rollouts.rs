//! Events of rollouts and of the breaker.

use netguard_core::{
    event::{BreakerAction, BreakerEvent, Event, RolloutAction, RolloutEvent},
    rollout::RolloutId,
};
use netguard_ledger::{Command, Outcome};

/// Returns a rollout's event with the fields that all steps have.
pub(super) fn event(action: RolloutAction, rollout: RolloutId) -> RolloutEvent {
    RolloutEvent {
        action,
        rollout,
        alarm: action == RolloutAction::Reverted,
        what: None,
        decisions: None,
        opened_by: None,
        canaries: None,
        why: None,
    }
}

/// Returns the event of a command that staged, promoted or reverted a rollout.
pub(super) fn changed(command: &Command, outcome: &Outcome) -> Option<Event> {
    let Outcome::Rollout(rollout) = outcome else { return None };
    let (action, canaries, why) = match command {
        Command::RolloutStage { canaries, .. } => (RolloutAction::Staged, Some(canaries.clone()), None),
        Command::RolloutPromote { why, .. } => (RolloutAction::Promoted, None, Some(why.clone())),
        Command::RolloutRevert { why, .. } => (RolloutAction::Reverted, None, Some(why.clone())),
        _ => return None,
    };
    Some(Event::Rollout(RolloutEvent {
        what: Some(rollout.what.clone()),
        decisions: Some(rollout.decisions),
        opened_by: Some(rollout.opened_by.clone()),
        canaries,
        why,
        ..event(action, rollout.id)
    }))
}

pub(super) fn breaker_tripped(responder: &str, why: &str, outcome: &Outcome) -> Event {
    let (action, decisions) = match outcome {
        Outcome::Breaker { open: true } => (BreakerAction::Open, "simulated"),
        _ => (BreakerAction::Tripped, "as the policy says"),
    };
    Event::Breaker(BreakerEvent {
        action,
        alarm: true,
        responder: Some(responder.to_owned()),
        why: Some(why.to_owned()),
        automatic_decisions: Some(decisions.to_owned()),
        reason: None,
    })
}

pub(super) fn breaker_reset(reason: &str) -> Event {
    Event::Breaker(BreakerEvent {
        action: BreakerAction::Reset,
        alarm: false,
        responder: None,
        why: None,
        automatic_decisions: None,
        reason: Some(reason.to_owned()),
    })
}
