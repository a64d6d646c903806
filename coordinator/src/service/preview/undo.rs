//! Determines the change that undoes another one.

use crate::service::{ledger_copy::TriedCommand, policy::write_policy};
use netguard_core::identity::Role;
use netguard_ledger::{Command, Ledger, Outcome, PeopleCommand};

/// A change that undoes another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Undo {
    /// Lets the ledger restore what the caller's last change did to decisions and to the allowlist.
    LastChange,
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

/// Returns the change that undoes a command, if that is possible.
pub(super) fn undo_of(tried: &TriedCommand, before: &Ledger, after: &Ledger) -> Option<Undo> {
    let outcome = tried.applied.outcome.as_ref().ok().filter(|outcome| **outcome != Outcome::Unchanged)?;
    match (&tried.command, outcome) {
        _ if after.can_undo(tried.applied.log_index) => Some(Undo::LastChange),
        // The state before a repeated request is not available.
        _ if tried.is_repeated => None,
        (Command::PolicyApply { .. }, Outcome::PolicyVersion(version)) => {
            let yaml = write_policy(before.policy()).ok()?;
            Some(Undo::Policy { yaml, base_version: *version })
        }
        (Command::People(command), _) => person_as_before(command, before),
        _ => None,
    }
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
