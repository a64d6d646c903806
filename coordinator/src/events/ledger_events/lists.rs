//! Events of changes of the allowlist, and of the list of what must never be blocked.

use netguard_core::{
    event::{AllowlistEvent, Event},
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};
use netguard_ledger::{AccessCommand, Allow, AllowEntry, Change, Outcome};

pub(super) fn added(prefix: Prefix, reason: &str, expires_at: Option<Timestamp>) -> Event {
    Event::Allowlist(AllowlistEvent::Added { prefix, reason: reason.to_owned(), expires_at })
}

/// Returns an event for each new entry.
pub(super) fn allowed(allow: &Allow, outcome: &Outcome) -> Vec<Event> {
    let Outcome::Allowed(allowed) = outcome else { return Vec::new() };
    let is_skipped = |place: &u32| {
        allowed.unchanged.contains(place) || allowed.refused.iter().any(|(refused, _)| refused == place)
    };
    let added = (0_u32..).zip(&allow.entries).filter(|(place, _)| !is_skipped(place)).map(|(_, entry)| {
        let AllowEntry { prefix, reason, expires_at } = entry.clone();
        Event::Allowlist(AllowlistEvent::Added { prefix, reason, expires_at })
    });
    added.collect()
}

/// Returns an event for each address that a DNS name has gained or lost.
pub(super) fn name_changed(command: &AccessCommand, changes: &[Change]) -> Vec<Event> {
    if !matches!(
        command,
        AccessCommand::AllowName { .. } | AccessCommand::RemoveName { .. } | AccessCommand::Resolved { .. }
    ) {
        return Vec::new();
    }
    let entries = changes.iter().filter_map(|change| match change {
        Change::NeverBlockPut(entry) => Some(Event::Allowlist(AllowlistEvent::Added {
            prefix: entry.prefix,
            reason: entry.why.clone(),
            expires_at: None,
        })),
        Change::NeverBlockRemove(prefix) => Some(removed(*prefix)),
        _ => None,
    });
    entries.collect()
}

pub(super) fn removed(prefix: Prefix) -> Event {
    Event::Allowlist(AllowlistEvent::Removed { prefix })
}

/// Returns an event for the entries that a coordinator computed.
pub(super) fn never_block(owner: &str, entries: &[NeverBlockEntry]) -> Event {
    Event::Allowlist(AllowlistEvent::NeverBlockSet { owner: owner.to_owned(), entries: entries.len() as u64 })
}
