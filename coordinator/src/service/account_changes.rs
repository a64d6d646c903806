//! Limits who changes sessions and API tokens, and how often. People may do that for themselves whatever their role.

use super::{Service, error::ServiceError};
use crate::caller::Caller;
use netguard_core::{
    identity::Role,
    rate::{Rate, TokenBuckets},
};
use netguard_ledger::people::{People, SignedIn};
use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The changes of a person who is no owner, at once and in a minute. The audit trail has each of them, also if it was refused, and keeps
/// only the latest: without a limit, a viewer could replace all that others did in a minute.
const RATE: Rate = Rate { burst: 30, period: Duration::from_secs(60) };

/// The changes that people have left. There is one entry for each person at most.
#[derive(Debug)]
pub(super) struct AccountChanges(Mutex<TokenBuckets<String>>);

impl Default for AccountChanges {
    fn default() -> Self {
        Self(Mutex::new(TokenBuckets::new(RATE)))
    }
}

impl AccountChanges {
    /// Counts a change. Returns whether it is allowed.
    fn count(&self, person: &str, now: Instant) -> bool {
        // No code that holds the lock can panic.
        let mut people = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        people.bucket(person.to_owned(), now).try_spend(1, now).is_ok()
    }
}

impl Service {
    /// Checks that a caller may change sessions or API tokens now, its own or those of others.
    ///
    /// Errors: it has an API token that may do less than its person, or there were too many changes.
    pub(super) fn check_account_change(&self, caller: &Caller) -> Result<(), ServiceError> {
        let Some(person) = &caller.person else { return Ok(()) };
        refuse_weaker_token(self.ledger().people(), person)?;
        // What is only tried has no entry in the audit trail.
        let is_limited = self.copy.is_none() && person.role != Role::AdminOwner;
        if is_limited && !self.shared.account_changes.count(&person.name, Instant::now()) {
            return Err(ServiceError::exhausted(
                "too many changes of sessions and API tokens: wait a minute",
            ));
        }
        Ok(())
    }
}

/// Errors: the API token may do less than its person. Whoever found it must not sign the person out, revoke other tokens, or create one
/// that is still there after this one was revoked.
fn refuse_weaker_token(people: &People, caller: &SignedIn) -> Result<(), ServiceError> {
    let SignedIn { name, role, token: Some(token), .. } = caller else { return Ok(()) };
    if people.get(name).is_some_and(|person| person.role <= *role) {
        return Ok(());
    }
    Err(ServiceError::forbidden(format!(
        "the API token {token} may do less than {name}, so it cannot change the sessions and tokens of {name}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_can_fill_the_audit_trail_with_changes_of_an_account() {
        let (changes, start) = (AccountChanges::default(), Instant::now());
        let count = |person: &str, now| (0..1_000).filter(|_| changes.count(person, now)).count();
        assert_eq!((count("alice", start), count("bob", start)), (30, 30));
        assert_eq!(count("alice", start + Duration::from_secs(20)), 10);
    }
}
