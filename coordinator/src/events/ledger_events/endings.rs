//! The events of all decisions that a log entry has ended.
//!
//! Invariant: each decision that responders remove has one, whichever command ended it.

use super::decisions::decisions_in;
use netguard_core::{
    decision::{Decision, Origin, Target, Verb},
    event::{Event, EventDecision, ExpireEvent, UnblockEvent},
    location::Location,
};
use netguard_ledger::{AccessCommand, Change, Command, FeedCommand, Outcome};
use std::collections::BTreeSet;

const EVICTED: &str = "the list of decisions was full, and a more important decision took its place";

pub(super) fn events(command: &Command, outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    if let Outcome::Expired { decisions, allowlist, tokens } = *outcome {
        let mut events: Vec<_> = ended(&[], changes).map(ExpireEvent::Decision).map(Event::Expire).collect();
        // Simulated decisions, allowlist entries and tokens were never sent to responders, so they are only counted.
        let simulated_decisions = decisions.saturating_sub(events.len() as u64);
        if simulated_decisions > 0 || allowlist > 0 || tokens > 0 {
            events.push(Event::Expire(ExpireEvent::Counts { simulated_decisions, allowlist, tokens }));
        }
        return events;
    }
    let reason = reason_to_lift(command);
    let listed = if reason.is_some() { decisions_in(outcome) } else { &[] };
    let is_of_feed = reason.is_some() && matches!(command, Command::Feed(_));
    let event = |mut decision: EventDecision| {
        // An outcome has the details of only its first decisions.
        if is_of_feed {
            decision.origin = Some(Origin::Feed.name().to_owned());
        }
        let lifted_because = Some(reason.as_deref().unwrap_or(EVICTED).to_owned());
        Event::Unblock(UnblockEvent { decision, lifted_because, location: Location::default() })
    };
    ended(listed, changes).map(event).collect()
}

/// Iterates over the decisions that an outcome lists, with their details, and then over all other removed ones.
fn ended<'a>(listed: &'a [Decision], changes: &'a [Change]) -> impl Iterator<Item = EventDecision> + 'a {
    let mut gone: BTreeSet<(Verb, Target)> = BTreeSet::new();
    for change in changes {
        match change {
            Change::Remove { verb, target } => _ = gone.insert((*verb, *target)),
            // Outputs would delete the new decision that has taken its place.
            Change::Put(entry) => _ = gone.remove(&(entry.verb, entry.target)),
            _ => {}
        }
    }
    for decision in listed {
        gone.remove(&(decision.verb, decision.target));
    }
    let others = changes.iter().filter_map(move |change| match change {
        Change::Remove { verb, target } if gone.contains(&(*verb, *target)) => {
            Some(EventDecision::new(*verb, target))
        }
        _ => None,
    });
    listed.iter().map(EventDecision::from).chain(others)
}

/// Returns `None` for a command that ends decisions only to make room.
fn reason_to_lift(command: &Command) -> Option<String> {
    Some(match command {
        Command::UnblockPrefix { reason, .. }
        | Command::UnblockDecision { reason, .. }
        | Command::UnblockDecisions { reason, .. }
        | Command::Release { reason, .. } => reason.clone(),
        Command::Undo { reason, .. } if reason.is_empty() => "undone".to_owned(),
        Command::Undo { reason, .. } => format!("undone: {reason}"),
        Command::AllowlistAdd { prefix, .. } => format!("{prefix} was put on the allowlist"),
        Command::Allow(_) => "it was put on the allowlist".to_owned(),
        Command::NeverBlockSet { .. } => "it must never be blocked".to_owned(),
        Command::RolloutRevert { id, .. } => format!("rollout {id} was reverted"),
        Command::Access(command) => return address_of_name(command),
        Command::Feed(command) if matches!(**command, FeedCommand::Release { .. }) => {
            format!("no longer blocked by the feed {}", command.name())
        }
        _ => return None,
    })
}

fn address_of_name(command: &AccessCommand) -> Option<String> {
    let (AccessCommand::AllowName { name, .. } | AccessCommand::Resolved { name, .. }) = command else {
        return None;
    };
    Some(format!("it is an address of {name}"))
}
