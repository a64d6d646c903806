use super::*;
use netguard_core::identity::Role;

const SECRET: [u8; 32] = [7; 32];

fn create(id: u64, role: Role, name: Option<&str>) -> Command {
    Command::TokenCreate {
        id: TokenId(id),
        secret_sha256: SECRET,
        role,
        name: name.map(str::to_owned),
        ttl_seconds: 3600,
    }
}

fn enrol(token: u64, secret_sha256: [u8; 32], agent: &str) -> Command {
    Command::Enrol {
        token: TokenId(token),
        secret_sha256,
        agent: agent.into(),
        certificate_expires_at: Timestamp::from_secs(2_000_000),
    }
}

fn revoke(role: Role, agent: &str) -> Command {
    Command::AgentRevoke { role, agent: agent.into(), reason: "stolen".into() }
}

fn renewed(role: Role, agent: &str) -> Command {
    Command::Renewed { role, agent: agent.into(), certificate_expires_at: Timestamp::from_secs(3_000_000) }
}

#[test]
fn a_token_can_be_used_once_and_only_with_its_secret() {
    let mut test = TestLedger::new();
    test.accepted(create(1, Role::Sensor, None));
    assert_eq!(test.refused(enrol(1, [8; 32], "web-1")), Refusal::Token);
    assert_eq!(test.refused(enrol(2, SECRET, "web-1")), Refusal::Token);
    assert!(matches!(test.refused(enrol(1, SECRET, "../x")), Refusal::BadValue { .. }));
    let enrolled = Outcome::Enrolled { role: Role::Sensor, agent: "web-1".into(), node_id: None };
    assert_eq!(test.accepted(enrol(1, SECRET, "web-1")), enrolled, "refused attempts spent nothing");
    assert_eq!(test.refused(enrol(1, SECRET, "web-2")), Refusal::Token);
    assert_eq!(test.ledger.token(TokenId(1)).unwrap().state.name(), "used");
    assert_eq!(test.ledger.agent(Role::Sensor, "web-1").unwrap().token, Some(TokenId(1)));
    assert_eq!(test.ledger.agent(Role::Responder, "web-1"), None);
    assert_eq!(test.ledger.next_expiry(), None, "a spent token does not expire");
}

#[test]
fn a_token_is_limited_to_its_name_and_lifetime() {
    let mut test = TestLedger::new();
    test.accepted(create(1, Role::Responder, Some("web-17")));
    assert_eq!(test.refused(enrol(1, SECRET, "web-18")), Refusal::Token);
    let Outcome::Enrolled { agent, .. } = test.accepted(enrol(1, SECRET, "")) else { panic!() };
    assert_eq!(agent, "web-17");

    test.accepted(create(2, Role::Sensor, None));
    test.accepted(create(3, Role::Sensor, None));
    test.accepted(Command::TokenRevoke { id: TokenId(3) });
    assert_eq!(test.accepted(Command::TokenRevoke { id: TokenId(3) }), Outcome::Unchanged);
    assert_eq!(test.refused(enrol(3, SECRET, "web-3")), Refusal::Token);
    test.now += 3600;
    assert_eq!(
        test.refused(enrol(2, SECRET, "web-2")),
        Refusal::Token,
        "expired, even before `Expire` is applied"
    );
    assert_eq!(test.accepted(Command::Expire), Outcome::Expired { decisions: 0, allowlist: 0, tokens: 1 });
    assert_eq!(test.ledger.token(TokenId(2)).unwrap().state, TokenState::Expired);
    assert_eq!(test.refused(Command::TokenRevoke { id: TokenId(2) }), Refusal::Token);
}

#[test]
fn tokens_can_only_be_created_for_what_can_join() {
    let mut test = TestLedger::new();
    let bad = [
        create(1, Role::AdminOwner, None),
        create(1, Role::Coordinator, Some("4")),
        create(1, Role::Sensor, Some("Not A Name")),
        Command::TokenCreate {
            id: TokenId(1),
            secret_sha256: SECRET,
            role: Role::Sensor,
            name: None,
            ttl_seconds: 0,
        },
    ];
    for command in bad {
        assert!(matches!(test.refused(command), Refusal::BadValue { .. }));
    }
    test.accepted(create(1, Role::Sensor, None));
    assert!(
        matches!(test.refused(create(1, Role::Sensor, None)), Refusal::BadValue { .. }),
        "the id is taken"
    );
}

#[test]
fn node_ids_are_never_reused() {
    let mut test = TestLedger::new();
    for wanted in [2, 3] {
        test.accepted(create(wanted, Role::Coordinator, None));
        let outcome = test.accepted(enrol(wanted, SECRET, "anything"));
        let (role, agent) = (Role::Coordinator, wanted.to_string());
        assert_eq!(outcome, Outcome::Enrolled { role, agent, node_id: Some(wanted) });
    }
    test.accepted(revoke(Role::Coordinator, "3"));
    test.accepted(create(4, Role::Coordinator, None));
    let Outcome::Enrolled { node_id, .. } = test.accepted(enrol(4, SECRET, "3")) else { panic!() };
    assert_eq!(node_id, Some(4));
}

#[test]
fn a_revoked_name_stays_taken_while_its_certificate_could_be_renewed() {
    let mut test = TestLedger::new();
    test.accepted(create(1, Role::Sensor, None));
    test.accepted(create(2, Role::Sensor, None));
    test.accepted(enrol(1, SECRET, "web-1"));
    assert!(matches!(test.refused(enrol(2, SECRET, "web-1")), Refusal::AgentExists { .. }));
    test.accepted(renewed(Role::Sensor, "web-1"));
    test.accepted(revoke(Role::Sensor, "web-1"));
    assert_eq!(test.accepted(revoke(Role::Sensor, "web-1")), Outcome::Unchanged);
    assert!(matches!(test.refused(renewed(Role::Sensor, "web-1")), Refusal::Revoked { .. }));
    assert!(matches!(test.refused(enrol(2, SECRET, "web-1")), Refusal::Revoked { .. }));
    test.accepted(enrol(2, SECRET, "web-1b"));

    test.now = 3_000_000 + 14 * 86_400 - 1;
    test.accepted(create(3, Role::Sensor, None));
    assert!(matches!(test.refused(enrol(3, SECRET, "web-1")), Refusal::Revoked { .. }));
    test.now += 1;
    test.accepted(enrol(3, SECRET, "web-1"));
    let row = test.ledger.agent(Role::Sensor, "web-1").unwrap();
    assert_eq!((row.revoked.clone(), row.enrolled_at), (None, Timestamp::from_secs(test.now)));

    // The certificate expired long ago, so the name is free again for a host that was off for too long.
    test.accepted(create(4, Role::Sensor, None));
    test.accepted(enrol(4, SECRET, "web-1"));
}

#[test]
fn admins_are_registered_without_enrolling_and_can_be_revoked() {
    let mut test = TestLedger::new();
    for command in [revoke(Role::Sensor, "nobody"), renewed(Role::Sensor, "nobody")] {
        assert!(matches!(test.refused(command), Refusal::NoAgent { .. }));
    }
    test.accepted(renewed(Role::AdminOwner, "alice"));
    test.accepted(revoke(Role::AdminViewer, "bob"));
    assert!(test.ledger.agent(Role::AdminOwner, "alice").unwrap().revoked.is_none());
    assert!(test.ledger.agent(Role::AdminViewer, "bob").unwrap().revoked.is_some());
}

#[test]
fn refused_attempts_to_enrol_are_only_recorded() {
    let mut test = TestLedger::new();
    let before = (test.ledger.revision(), test.ledger.agents().count(), test.ledger.audit_last());
    let refused = RefusedEnrolments {
        why: EnrolmentRefusal::WrongSecret,
        source: None,
        sources: 3,
        attempts: 40,
        token: Some(TokenId(7)),
        since: Timestamp::from_secs(999_000),
    };
    assert_eq!(test.accepted(Command::NotEnrolled(refused)), Outcome::Done);
    let after = (test.ledger.revision(), test.ledger.agents().count(), before.2);
    assert_eq!(after, before);
    let entry = test.ledger.audit(before.2, 10).next().unwrap();
    assert_eq!(
        (entry.action.as_str(), entry.subject.as_str()),
        ("enrol.refused", "40 attempts from 3 sources: wrong secret (0000000000000007)")
    );
}
