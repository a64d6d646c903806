//! Records when people last used their sessions and API tokens.
//!
//! Invariant: the last use of a session is recorded at most once in 10 minutes, and precisely enough that the session ends after 30
//! minutes without use and never earlier.

use crate::caller::Caller;
use netguard_cluster::{raft::Consensus, wall_clock};
use netguard_core::{identity::Role, time::Timestamp, trace::TraceParent};
use netguard_daemon::ticks::Ticks;
use netguard_ledger::{
    Actor, Command, MAX_USES, PeopleCommand, RequestId, SecretUse,
    people::{API_TOKEN_USE_INTERVAL, People, SESSION_USE_INTERVAL, SecretHash},
};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// Interval at which uses are recorded that are due.
const RECORD_INTERVAL: Duration = Duration::from_secs(5);

/// The last uses that are not in the ledger yet: at most one for each session and token. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct UseLog {
    latest: Arc<Mutex<BTreeMap<SecretHash, Timestamp>>>,
}

impl UseLog {
    /// Records a call of a person. Automatic refreshes of a page count only for viewers, so that a wall display stays signed in, and a
    /// session with more rights ends.
    pub(crate) fn note(&self, caller: &Caller) {
        let Some(person) = &caller.person else { return };
        if !caller.is_background || person.role == Role::AdminViewer {
            self.lock().insert(person.secret, wall_clock::now());
        }
    }

    /// Records uses until the coordinator stops.
    pub(crate) async fn run(self, consensus: Consensus) {
        let mut tick = Ticks::every(RECORD_INTERVAL);
        loop {
            tick.tick().await;
            let uses = self.due(consensus.ledger().people(), wall_clock::now());
            if uses.is_empty() {
                continue;
            }
            let command = Command::People(PeopleCommand::RecordUse { uses });
            let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
            // Uses that could not be recorded stay due.
            if let Err(error) = consensus.propose(id, actor, TraceParent::default(), command).await {
                tracing::debug!(%error, "could not record the use of sessions");
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SecretHash, Timestamp>> {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the uses to record now, and removes those that are recorded or whose session has ended.
    fn due(&self, people: &People, now: Timestamp) -> Vec<SecretUse> {
        let mut due = Vec::new();
        self.lock().retain(|secret, used_at| {
            let (recorded, is_due) = if let Some(session) = people.session(secret) {
                (session.used_at, now.since(session.recorded_at) >= SESSION_USE_INTERVAL)
            } else if let Some(token) = people.api_token(secret) {
                let recorded = token.used_at.unwrap_or_default();
                (recorded, now.since(recorded) >= API_TOKEN_USE_INTERVAL)
            } else {
                return false;
            };
            if recorded >= *used_at {
                return false;
            }
            if is_due && due.len() < MAX_USES {
                due.push(SecretUse { secret: *secret, at: *used_at });
            }
            true
        });
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_ledger::{Ledger, NewSession, Request, SignInProof, people::SignedIn};

    const ISSUER: &str = "https://login.example.org";

    /// Applies a command at a second.
    fn apply(ledger: &mut Ledger, second: u64, command: PeopleCommand) {
        let log_index = ledger.log_index() + 1;
        let request = Request {
            id: RequestId(log_index.into()),
            at: Timestamp::from_secs(second),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command: Command::People(command),
        };
        ledger.apply(log_index, &request).0.outcome.unwrap();
    }

    #[test]
    fn a_session_in_use_is_recorded_every_ten_minutes_and_ends_thirty_minutes_after_its_last_use() {
        let (mut ledger, log, secret) = (Ledger::new(), UseLog::default(), SecretHash::of("alice"));
        let by = SignInProof::Oidc {
            issuer: ISSUER.into(),
            subject: "7".into(),
            name: "alice".into(),
            role: Role::AdminOwner,
        };
        let session = NewSession { secret, address: None, browser: None };
        apply(&mut ledger, 0, PeopleCommand::SignIn { by, session });
        let (mut records, last_use) = (0, 3 * 3_600 + 59);
        for second in 0..5 * 3_600 {
            if second <= last_use && second % 60 == 59 {
                log.lock().insert(secret, Timestamp::from_secs(second));
            }
            let uses = log.due(ledger.people(), Timestamp::from_secs(second));
            if !uses.is_empty() {
                records += 1;
                apply(&mut ledger, second, PeopleCommand::RecordUse { uses });
            }
            let is_signed_in = ledger.people().signed_in(&secret, Timestamp::from_secs(second)).is_some();
            assert_eq!(is_signed_in, second < last_use + 1_800, "after {second} s");
        }
        assert!((18..=19).contains(&records), "{records} records in three hours");
        assert!(log.lock().is_empty());
    }

    #[test]
    fn what_a_page_does_by_itself_keeps_only_viewers_signed_in() {
        let call = |role: Role, is_background: bool| {
            let (log, secret) = (UseLog::default(), SecretHash::of("alice"));
            let spiffe = "spiffe://prod/console/1".parse().unwrap();
            let mut caller = Caller::certified(spiffe, "192.0.2.1:1".parse().unwrap(), Timestamp::MAX_SANE);
            caller.person = Some(SignedIn { name: "alice".into(), role, token: None, secret });
            caller.is_background = is_background;
            log.note(&caller);
            log.lock().len()
        };
        assert_eq!([call(Role::AdminOwner, false), call(Role::AdminOwner, true)], [1, 0]);
        assert_eq!([call(Role::AdminViewer, false), call(Role::AdminViewer, true)], [1, 1]);
    }
}
