//! Events of commands that make or refuse decisions.

use netguard_cluster::raft::AppliedEvent;
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Target},
    event::{
        DecisionEvent, Event, EventDecision, HeldBackEvent, ImportEvent, NewEnd, RefusedEvent, RolloutAction,
    },
    location::Location,
};
use netguard_ledger::{Change, Command, Entry, Outcome, Refusal};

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

/// A part of a list that is blocked.
#[derive(Debug, Clone, Copy)]
pub(super) struct ListPart<'a> {
    pub(super) origin: Origin,
    pub(super) reason: &'a str,
    /// Its new decisions have this id and the following ones.
    pub(super) first_id: DecisionId,
    pub(super) entries: usize,
}

/// Returns an event with the counts of an import and the decisions that it extended, and one for each source that it added.
pub(super) fn imported(part: ListPart<'_>, outcome: &Outcome, entry: &AppliedEvent) -> Vec<Event> {
    let Outcome::Imported(imported) = outcome else { return Vec::new() };
    let is_new = |put: &&Entry| put.decision.0.wrapping_sub(part.first_id.0) < part.entries as u128;
    let puts = entry.changes.iter().filter_map(|change| match change {
        Change::Put(put) => Some(put),
        _ => None,
    });
    // Coordinators of the previous release make an event for each extension, and all have to count events alike.
    let (single, extended): (Vec<_>, Vec<_>) = puts.partition(|put| entry.version < 8 || is_new(put));
    let counts = Event::Import(ImportEvent {
        made: imported.made.into(),
        prolonged: imported.prolonged.into(),
        unchanged: imported.unchanged.into(),
        refused: imported.refused.len() as u64,
        reason: (!part.reason.is_empty()).then(|| part.reason.to_owned()),
        new_ends: NewEnd::of(part.origin, extended),
    });
    let added = single.into_iter().map(|put| {
        let decision = EventDecision {
            id: Some(put.decision),
            origin: Some(part.origin.name().to_owned()),
            expires_at: Some(put.expires_at),
            ..EventDecision::new(put.verb, &put.target)
        };
        Event::Decision(DecisionEvent { decision, extended: None, location: Location::default() })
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
