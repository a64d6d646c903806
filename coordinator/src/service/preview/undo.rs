//! Determines the change that undoes another one.

use crate::service::{ledger_copy::TriedCommand, policy::write_policy};
use netguard_core::{
    decision::{Decision, DecisionId, Ports, Verb},
    identity::Role,
    net::Prefix,
};
use netguard_ledger::{AllowEntry, AllowlistEntry, Command, Ledger, Outcome, PeopleCommand};

/// A change that undoes another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Undo {
    Unblock(DecisionId),
    Block {
        prefix: Prefix,
        ports: Option<Ports>,
        verb: Verb,
        ttl_seconds: u64,
        reason: String,
    },
    Allow(AllowEntry),
    Disallow(Prefix),
    /// Applies the previous policy, unless somebody has changed it since `base_version`.
    Policy {
        yaml: String,
        base_version: u64,
    },
    /// Restores a person's previous role and state. `None`: the change did not affect it.
    Person {
        name: String,
        role: Option<Role>,
        is_disabled: Option<bool>,
    },
    RemovePerson(String),
}

/// The most lifted decisions that an undo brings back.
const MAX_STEPS: usize = 20;

/// Returns the changes that undo a command. There are none if that is not possible.
pub(super) fn undo_of(tried: &TriedCommand, before: &Ledger, after: &Ledger) -> Vec<Undo> {
    match (&tried.command, &tried.applied.outcome) {
        (Command::UnblockPrefix { .. } | Command::UnblockDecision { .. }, Ok(Outcome::Decisions(lifted)))
            if lifted.len() <= MAX_STEPS =>
        {
            lifted.iter().filter_map(|lifted| block_again(lifted, after)).collect()
        }
        _ => Vec::from_iter(single_undo(tried, before)),
    }
}

fn single_undo(tried: &TriedCommand, before: &Ledger) -> Option<Undo> {
    let outcome = tried.applied.outcome.as_ref().ok().filter(|outcome| **outcome != Outcome::Unchanged)?;
    match (&tried.command, outcome) {
        // A decision with another id existed before, and lasts longer now.
        (Command::AdminBlock { id, .. } | Command::AdminBlockAt { id, .. }, Outcome::Decisions(made)) => {
            made.iter().any(|decision| decision.id == *id).then_some(Undo::Unblock(*id))
        }
        // The state before a repeated request is not available.
        _ if tried.is_repeated => None,
        (Command::AllowlistAdd { prefix, .. }, _) => {
            let earlier = before.allowlist_entry(prefix).map(allow_again);
            Some(earlier.unwrap_or(Undo::Disallow(*prefix)))
        }
        (Command::AllowlistRemove { prefix }, _) => before.allowlist_entry(prefix).map(allow_again),
        (Command::PolicyApply { .. }, Outcome::PolicyVersion(version)) => {
            let yaml = write_policy(before.policy()).ok()?;
            Some(Undo::Policy { yaml, base_version: *version })
        }
        (Command::People(command), _) => person_as_before(command, before),
        _ => None,
    }
}

/// Returns a block for the remaining time of a lifted decision.
fn block_again(lifted: &Decision, after: &Ledger) -> Option<Undo> {
    let prefix = lifted.target.source()?;
    let ttl_seconds = lifted.expires_at.since(after.now()).as_secs();
    let (verb, reason) = (lifted.verb, lifted.reason.clone());
    (ttl_seconds > 0 && !lifted.is_simulated()).then_some(Undo::Block {
        prefix,
        ports: lifted.target.ports(),
        verb,
        ttl_seconds,
        reason,
    })
}

fn allow_again(entry: &AllowlistEntry) -> Undo {
    let AllowlistEntry { prefix, ref reason, expires_at, .. } = *entry;
    Undo::Allow(AllowEntry { prefix, reason: reason.clone(), expires_at })
}

fn person_as_before(command: &PeopleCommand, before: &Ledger) -> Option<Undo> {
    match command {
        PeopleCommand::Add { name, .. } => Some(Undo::RemovePerson(name.clone())),
        PeopleCommand::Change { name, role, is_disabled, link: None } => {
            let earlier = before.people().get(name)?;
            let (role, is_disabled) = (role.map(|_| earlier.role), is_disabled.map(|_| earlier.is_disabled));
            Some(Undo::Person { name: name.clone(), role, is_disabled })
        }
        _ => None,
    }
}
