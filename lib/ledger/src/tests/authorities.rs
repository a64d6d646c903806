use super::*;
use crate::{AuthorityCommand, RotationStep};
use netguard_core::identity::{Role, SpiffeId};

const NEW: [u8; 32] = [2; 32];

fn authority(command: AuthorityCommand) -> Command {
    Command::Authority(command)
}

fn renewed(name: &str) -> Command {
    Command::Renewed {
        role: Role::AdminOwner,
        agent: name.into(),
        certificate_expires_at: Timestamp::from_secs(2_000_000),
    }
}

#[test]
fn a_rotation_waits_for_everybody_who_has_not_renewed_since_the_new_authority_signs() {
    let mut test = TestLedger::new();
    test.accepted(renewed("alice"));
    test.accepted(renewed("bob"));
    test.accepted(authority(AuthorityCommand::Begin { keys: NEW, replaces: false }));
    test.accepted(renewed("alice"));
    assert!(!test.ledger.authorities().signs_with(&NEW), "not all coordinators trust it yet");
    test.refused(authority(AuthorityCommand::Begin { keys: [3; 32], replaces: false }));
    let advance = |step| authority(AuthorityCommand::Advance { number: 1, step });
    test.accepted(advance(RotationStep::Distribute));
    assert_eq!(test.accepted(advance(RotationStep::Distribute)), Outcome::Unchanged, "each step ends once");
    assert!(test.ledger.authorities().signs_with(&NEW));

    let missing = |test: &TestLedger| {
        let now = Timestamp::from_secs(test.now);
        test.ledger.unrenewed(now).map(|agent| agent.id.clone()).collect::<Vec<_>>()
    };
    assert_eq!(missing(&test), ["alice", "bob"]);
    test.accepted(renewed("alice"));
    assert_eq!(missing(&test), ["bob"]);
    test.accepted(advance(RotationStep::Renew));
    test.accepted(advance(RotationStep::Present));
    assert_eq!((test.ledger.authorities().rotation(), test.ledger.authorities().keys()), (None, &NEW));
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.authorities(), test.ledger.authorities());
}

#[test]
fn a_rotation_waits_until_an_agent_uses_its_new_certificate() {
    let mut test = TestLedger::new();
    let (token, secret_sha256, certificate_expires_at) =
        (TokenId(1), [7; 32], Timestamp::from_secs(2_000_000));
    let (role, agent, name) = (Role::Sensor, "web-1".to_owned(), None);
    test.accepted(Command::TokenCreate { id: token, secret_sha256, role, name, ttl_seconds: 60 });
    test.accepted(Command::Enrol { token, secret_sha256, agent: agent.clone(), certificate_expires_at });
    test.accepted(authority(AuthorityCommand::Begin { keys: NEW, replaces: false }));
    let step = RotationStep::Distribute;
    assert!(!test.ledger.authorities().awaits_use(role, &agent), "nobody can have a new certificate");
    test.accepted(authority(AuthorityCommand::Advance { number: 1, step }));

    // The agent requests a certificate, but may not be able to store it.
    let renewed = Command::Renewed { role, agent: agent.clone(), certificate_expires_at };
    let (index, request) = test.request(renewed.clone());
    let identity = SpiffeId { cluster: "prod".into(), role, id: agent.clone() };
    let (applied, _) = test.ledger.apply(index, &Request { actor: Actor::Identity(identity), ..request });
    assert_eq!(applied.outcome, Ok(Outcome::Done));
    let waits = |test: &TestLedger| {
        let unrenewed = test.ledger.unrenewed(Timestamp::from_secs(test.now)).count();
        (unrenewed, test.ledger.authorities().awaits_use(role, "web-1"))
    };
    assert_eq!(waits(&test), (1, true));
    // A coordinator has seen it in use.
    test.accepted(renewed);
    assert_eq!(waits(&test), (0, false));
}
