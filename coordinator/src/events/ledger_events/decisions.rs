//! Events of commands that make or refuse decisions.

use netguard_core::{
    decision::{Decision, Origin, Target},
    event::{DecisionEvent, Event, EventDecision, HeldBackEvent, ImportEvent, RefusedEvent, RolloutAction},
    location::Location,
};
use netguard_ledger::{Change, Command, Outcome, Refusal};

/// Returns the decisions that a command made, prolonged or lifted. If there are very many, only the first ones.
pub(super) fn decisions_in(outcome: &Outcome) -> &[Decision] {
    match outcome {
        Outcome::Decisions(decisions) | Outcome::Lifted { first: decisions, .. } => decisions,
        Outcome::Undone(undone) => &undone.lifted,
        _ => &[],
    }
}

pub(super) fn proposed(proposed: &Decision, outcome: &Outcome) -> Vec<Event> {
    let events = decisions_in(outcome).iter().map(|decision| {
        let mut shown = EventDecision::from(decision);
        // The ledger does not keep traits, workloads and successes.
        if let (Some(details), Some(behaviour)) = (&mut shown.details, &proposed.behaviour) {
            details.traits.clone_from(&behaviour.traits);
            details.workloads.clone_from(&behaviour.workloads);
            details.attacked_pods.clone_from(&behaviour.attacked_pods);
            details.had_successes = behaviour.had_successes;
        }
        Event::Decision(DecisionEvent {
            decision: shown,
            extended: Some(decision.id != proposed.id),
            location: Location::default(),
        })
    });
    events.collect()
}

fn made(decision: &Decision) -> Event {
    Event::Decision(DecisionEvent {
        decision: decision.into(),
        extended: None,
        location: Location::default(),
    })
}

/// Returns the events of a block by an admin, which opens a rollout if it is large.
pub(super) fn blocked(outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let opened = changes.iter().filter_map(|change| match change {
        Change::Hold(hold) => Some(super::rollouts::event(RolloutAction::Opened, hold.rollout)),
        _ => None,
    });
    decisions_in(outcome).iter().map(made).chain(opened.map(Event::Rollout)).collect()
}

pub(super) fn prolonged(outcome: &Outcome) -> Vec<Event> {
    let event = |decision: &Decision| DecisionEvent {
        decision: decision.into(),
        extended: Some(true),
        location: Location::default(),
    };
    decisions_in(outcome).iter().map(event).map(Event::Decision).collect()
}

/// Returns the events of the allowlist entry and the decisions that an undo has restored.
pub(super) fn restored(outcome: &Outcome) -> Vec<Event> {
    let Outcome::Undone(undone) = outcome else { return Vec::new() };
    let allowed = undone.allowed.iter().map(|it| super::lists::added(it.prefix, &it.reason, it.expires_at));
    allowed
        .chain(undone.disallowed.map(super::lists::removed))
        .chain(undone.restored.iter().map(made))
        .collect()
}

/// Returns the event of a decision that continues for other reasons after the end of an import's claim.
pub(super) fn released(outcome: &Outcome) -> Option<Event> {
    let Outcome::Released(decision) = outcome else { return None };
    Some(made(decision))
}

/// Returns an event with the counts of an import, and one for each source that it added.
pub(super) fn imported(origin: Origin, reason: &str, outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let Outcome::Imported(imported) = outcome else { return Vec::new() };
    let counts = Event::Import(ImportEvent {
        made: imported.made.into(),
        prolonged: imported.prolonged.into(),
        unchanged: imported.unchanged.into(),
        refused: imported.refused.len() as u64,
        reason: (!reason.is_empty()).then(|| reason.to_owned()),
    });
    let added = changes.iter().filter_map(|change| match change {
        Change::Put(entry) => {
            let decision = EventDecision {
                id: Some(entry.decision),
                origin: Some(origin.name().to_owned()),
                expires_at: Some(entry.expires_at),
                ..EventDecision::new(entry.verb, &entry.target)
            };
            Some(Event::Decision(DecisionEvent { decision, extended: None, location: Location::default() }))
        }
        _ => None,
    });
    std::iter::once(counts).chain(added).collect()
}

/// Returns the event of a command that the ledger refused.
pub(super) fn refused(command: &Command, refusal: &Refusal) -> Event {
    let refused_because = refusal.to_string();
    match command {
        Command::Propose { decision } => Event::HeldBack(HeldBackEvent {
            decision: decision.as_ref().into(),
            held_back_by: refused_because,
            location: Location::default(),
        }),
        Command::AdminBlock { id, verb, prefix, reason, .. } => {
            let decision =
                EventDecision { id: Some(*id), ..EventDecision::new(*verb, &Target::Source(*prefix)) };
            Event::Refused(RefusedEvent {
                decision: Some(decision),
                action: None,
                reason: Some(reason.clone()),
                refused_because,
            })
        }
        command => Event::Refused(RefusedEvent {
            decision: None,
            action: Some(action_name(command)),
            reason: None,
            refused_because,
        }),
    }
}

/// Returns the name of a command in `refused` events. Except for a few commands, it is the name in the audit trail with
/// `_` instead of `.`.
fn action_name(command: &Command) -> String {
    let name = match command {
        Command::AgentRevoke { .. } => "revoke",
        Command::NetworksAccept { .. } => "accept_networks",
        Command::AdminBlockAt { .. } => "block",
        Command::RaiseVersion { .. } => "raise_version",
        Command::SetClock { .. } => "set_clock",
        command => command.action(),
    };
    name.replace('.', "_")
}
