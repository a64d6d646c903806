use super::*;
use netguard_core::identity::{Role, SpiffeId};

fn person(role: Role, id: &str) -> Actor {
    Actor::Identity(SpiffeId { cluster: "prod".into(), role, id: id.into() })
}

impl TestLedger {
    fn apply_as(&mut self, actor: Actor, command: Command) -> Result<Outcome, Refusal> {
        let (index, request) = self.request(command);
        self.ledger.apply(index, &Request { actor, ..request }).0.outcome
    }
}

#[test]
fn no_command_of_a_revoked_identity_is_carried_out() {
    let mut test = TestLedger::new();
    let alice = || person(Role::AdminOwner, "alice");
    assert!(test.apply_as(alice(), block(1, "192.0.2.1", 60)).is_ok());
    test.accepted(Command::AgentRevoke {
        role: Role::AdminOwner,
        agent: "alice".into(),
        reason: String::new(),
    });
    let before = test.ledger.revision();
    let barred = Err(Refusal::Barred { role: Role::AdminOwner, agent: "alice".into() });
    assert_eq!(test.apply_as(alice(), block(2, "192.0.2.2", 60)), barred);
    assert_eq!(test.apply_as(alice(), allow("192.0.2.1", None)), barred);
    assert_eq!(test.ledger.revision(), before);
    assert!(test.apply_as(person(Role::AdminOwner, "bob"), block(2, "192.0.2.2", 60)).is_ok());
    let tried = test.ledger.audit(0, usize::MAX).filter(|entry| entry.outcome.starts_with("refused")).count();
    assert_eq!(tried, 2, "refused attempts are in the audit trail");
}

#[test]
fn audit_entries_of_people_are_not_displaced_by_those_of_programs() {
    let mut test = TestLedger::new();
    let alice = || person(Role::AdminOperator, "alice");
    let first = test.ledger.audit_last() + 1;
    for number in 0..3 {
        test.apply_as(alice(), block(number, &format!("192.0.2.{number}"), 60)).unwrap();
    }
    let renewed = Command::Renewed {
        role: Role::AdminOperator,
        agent: "alice".into(),
        certificate_expires_at: Timestamp::from_secs(3_000_000),
    };
    test.apply_as(alice(), renewed).unwrap();
    for _ in 0..MAX_AUDIT {
        test.accepted(Command::Expire);
    }
    let kept: Vec<u64> = test.ledger.audit(0, usize::MAX).map(|entry| entry.number).collect();
    assert_eq!(kept.len(), MAX_AUDIT + 3, "a renewal is not an action of a person");
    assert_eq!(kept[..3], [first, first + 1, first + 2]);
    assert!(kept.is_sorted());
    assert_eq!(test.ledger.audit(first, 3).map(|entry| entry.number).collect::<Vec<_>>(), kept[1..4]);
    let again = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert!(again.audit(0, usize::MAX).eq(test.ledger.audit(0, usize::MAX)));
}

#[test]
fn audit_entries_of_people_are_bounded_too() {
    let mut test = TestLedger::new();
    for number in 0..MAX_AUDIT + MAX_AUDIT_BY_PEOPLE + 5 {
        let _ = test.apply_as(
            person(Role::AdminOperator, "alice"),
            Command::UnblockDecision { id: DecisionId(number as u128), reason: String::new() },
        );
    }
    assert_eq!(test.ledger.audit(0, usize::MAX).count(), MAX_AUDIT + MAX_AUDIT_BY_PEOPLE);
}
