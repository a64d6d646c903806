//! Events of commands that make, lift or refuse decisions.

use netguard_core::{
    decision::{Decision, Origin, Target},
    event::{
        DecisionEvent, Event, EventDecision, ExpireEvent, HeldBackEvent, ImportEvent, RefusedEvent,
        RolloutAction, UnblockEvent,
    },
    location::Location,
};
use netguard_ledger::{Change, Command, FeedCommand, Outcome, Refusal};

/// Returns the decisions that a command made, prolonged or lifted. If there are very many, only the first ones.
fn decisions_in(outcome: &Outcome) -> &[Decision] {
    match outcome {
        Outcome::Decisions(decisions) | Outcome::Lifted { first: decisions, .. } => decisions,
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

pub(super) fn lifted(outcome: &Outcome, why: &str) -> Vec<Event> {
    let events = decisions_in(outcome).iter().map(|decision| {
        Event::Unblock(UnblockEvent {
            decision: decision.into(),
            lifted_because: Some(why.to_owned()),
            location: Location::default(),
        })
    });
    events.collect()
}

/// Returns the events of the end of an import's claim. The decision may continue for other reasons.
pub(super) fn released(outcome: &Outcome, why: &str) -> Vec<Event> {
    match outcome {
        Outcome::Released(decision) => vec![made(decision)],
        _ => lifted(outcome, why),
    }
}

/// Iterates over the enforced decisions that a command ended.
pub(super) fn removed(changes: &[Change]) -> impl Iterator<Item = EventDecision> {
    changes.iter().filter_map(|change| match change {
        Change::Remove { verb, target } => Some(EventDecision::new(*verb, target)),
        _ => None,
    })
}

/// Returns the events of enforced decisions that gave way to new ones in a full list.
pub(super) fn evicted(command: &Command, changes: &[Change]) -> Vec<Event> {
    let is_of_feed = matches!(command, Command::Feed(feed) if matches!(**feed, FeedCommand::Block { .. }));
    if !is_of_feed
        && !matches!(
            command,
            Command::Propose { .. }
                | Command::AdminBlock { .. }
                | Command::AdminBlockAt { .. }
                | Command::Import(_)
                | Command::ImportAt { .. }
        )
    {
        return Vec::new();
    }
    let why = "the list of decisions was full, and a more important decision needed the room";
    let event = |decision| {
        Event::Unblock(UnblockEvent {
            decision,
            lifted_because: Some(why.to_owned()),
            location: Location::default(),
        })
    };
    removed(changes).map(event).collect()
}

pub(super) fn expired(outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let Outcome::Expired { decisions, allowlist, tokens } = *outcome else { return Vec::new() };
    let mut events: Vec<_> = removed(changes).map(ExpireEvent::Decision).map(Event::Expire).collect();
    // Simulated decisions, allowlist entries and tokens were never sent to responders, so they are only counted.
    let simulated_decisions = decisions.saturating_sub(events.len() as u64);
    if simulated_decisions > 0 || allowlist > 0 || tokens > 0 {
        events.push(Event::Expire(ExpireEvent::Counts { simulated_decisions, allowlist, tokens }));
    }
    events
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
