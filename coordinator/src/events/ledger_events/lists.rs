//! Events of changes of the allowlist, and of the list of what must never be blocked.

use super::decisions;
use netguard_core::{
    event::{AllowlistEvent, Event, UnblockEvent},
    location::Location,
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};
use netguard_ledger::{AccessCommand, Allow, AllowEntry, Change, Outcome};

/// Returns an event for the entry, and one for each decision that it lifted.
pub(super) fn added(
    prefix: Prefix,
    reason: &str,
    expires_at: Option<Timestamp>,
    outcome: &Outcome,
) -> Vec<Event> {
    let entry = Event::Allowlist(AllowlistEvent::Added { prefix, reason: reason.to_owned(), expires_at });
    let lifted = decisions::lifted(outcome, &format!("{prefix} was put on the allowlist"));
    std::iter::once(entry).chain(lifted).collect()
}

/// Returns an event for each new entry, and for each decision that one of them lifted.
pub(super) fn allowed(allow: &Allow, outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let Outcome::Allowed(allowed) = outcome else { return Vec::new() };
    let is_skipped = |place: &u32| {
        allowed.unchanged.contains(place) || allowed.refused.iter().any(|(refused, _)| refused == place)
    };
    let added = (0_u32..).zip(&allow.entries).filter(|(place, _)| !is_skipped(place)).map(|(_, entry)| {
        let AllowEntry { prefix, reason, expires_at } = entry.clone();
        Event::Allowlist(AllowlistEvent::Added { prefix, reason, expires_at })
    });
    let lifted = decisions::removed(changes).map(|decision| {
        Event::Unblock(UnblockEvent { decision, lifted_because: None, location: Location::default() })
    });
    added.chain(lifted).collect()
}

/// Returns an event for each address that a DNS name has gained or lost, and one for each decision that was lifted.
pub(super) fn name_changed(command: &AccessCommand, outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let (AccessCommand::AllowName { name, .. }
    | AccessCommand::RemoveName { name }
    | AccessCommand::Resolved { name, .. }) = command
    else {
        return Vec::new();
    };
    let entries = changes.iter().filter_map(|change| match change {
        Change::NeverBlockPut(entry) => Some(Event::Allowlist(AllowlistEvent::Added {
            prefix: entry.prefix,
            reason: entry.why.clone(),
            expires_at: None,
        })),
        Change::NeverBlockRemove(prefix) => Some(removed(*prefix)),
        _ => None,
    });
    entries.chain(decisions::lifted(outcome, &format!("it is an address of {name}"))).collect()
}

pub(super) fn removed(prefix: Prefix) -> Event {
    Event::Allowlist(AllowlistEvent::Removed { prefix })
}

/// Returns an event for the entries that a coordinator computed, and one for each decision that they lifted.
pub(super) fn never_block(owner: &str, entries: &[NeverBlockEntry], outcome: &Outcome) -> Vec<Event> {
    let set = AllowlistEvent::NeverBlockSet { owner: owner.to_owned(), entries: entries.len() as u64 };
    let lifted = decisions::lifted(outcome, "it must never be blocked");
    std::iter::once(Event::Allowlist(set)).chain(lifted).collect()
}
