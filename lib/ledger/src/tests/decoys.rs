//! Honeytokens, the ports of decoys, and their decisions.

use super::*;
use crate::stored::{InVersion, Stored};
use netguard_core::{honeytoken::HoneytokenKind, identity::Role};

fn decoy(command: DecoyCommand) -> Command {
    Command::Decoy(Box::new(command))
}

fn add(id: &str, place: &str) -> Command {
    decoy(DecoyCommand::AddHoneytoken {
        id: id.into(),
        kind: HoneytokenKind::Login,
        place: place.into(),
        credential: Some([7; 32]),
        link: None,
    })
}

fn token(id: u64) -> Command {
    Command::TokenCreate {
        id: TokenId(id),
        secret_sha256: [1; 32],
        role: Role::Decoy,
        name: None,
        ttl_seconds: 60,
    }
}

fn touch(id: u128, verb: Verb, kind: Kind) -> Decision {
    Decision {
        verb,
        origin: Origin::Decoy,
        proof: Proof::Decoy,
        kinds: vec![kind],
        expires_at: Timestamp::from_secs(5 + 600),
        ..proposal(id, "192.0.2.1")
    }
}

#[test]
fn a_honeytoken_is_added_used_and_revoked() {
    let mut test = TestLedger::new();
    test.accepted(add("a", "web-3:/root/.netrc"));
    for bad in [add("a", "again"), add("b", " "), add("b", "two\nlines"), add("b", &"x".repeat(201))] {
        assert!(matches!(test.refused(bad), Refusal::BadValue { .. }));
    }
    test.accepted(decoy(DecoyCommand::HoneytokenUsed { id: "a".into() }));
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(test.ledger.honeytoken("a").unwrap().last_used, Some(Timestamp::from_secs(test.now)));
    let revoke = || decoy(DecoyCommand::RevokeHoneytoken { id: "a".into() });
    test.accepted(revoke());
    assert_eq!(test.refused(revoke()), Refusal::NoHoneytoken { id: "a".into() });
}

#[test]
fn a_removed_decoy_loses_its_ports_and_can_enrol_again() {
    let mut test = TestLedger::new();
    let request = |protocol: &str, open| {
        decoy(DecoyCommand::RequestPort { decoy: "nas".into(), protocol: protocol.into(), port: 2323, open })
    };
    for id in 1..=2 {
        assert!(matches!(test.refused(request("telnet", true)), Refusal::NoAgent { .. }));
        test.accepted(token(id));
        test.accepted(Command::Enrol {
            token: TokenId(id),
            secret_sha256: [1; 32],
            agent: "nas".into(),
            certificate_expires_at: Timestamp::from_secs(test.now + 60),
        });
        assert!(matches!(test.refused(request("rdp", true)), Refusal::BadValue { .. }));
        test.accepted(request("ssh", true));
        test.accepted(request("telnet", false));
        assert_eq!(
            test.ledger.requested_ports("nas"),
            [RequestedPort { protocol: "telnet".into(), port: 2323, open: false }]
        );
        test.accepted(decoy(DecoyCommand::Remove { decoy: "nas".into() }));
        assert_eq!(test.ledger.requested_ports("nas"), []);
    }
}

#[test]
fn acts_climb_the_ladder_and_contacts_do_not() {
    let mut test = TestLedger::new();
    for (round, expected) in (0..).zip([None, None, Some(600), Some(3600), None, Some(86_400)]) {
        let mut seconds = |id: u128, verb, kind| {
            test.decided(propose(touch(round * 3 + id, verb, kind))).expires_at.as_secs() - test.now
        };
        assert_eq!(seconds(1, Verb::Throttle, Kind::DecoyContact), 600);
        assert_eq!(seconds(2, Verb::Block, Kind::DecoyContact), 600);
        assert_eq!(expected.map(|_| seconds(3, Verb::Block, Kind::Decoy)), expected);
        test.now += 4_000;
        test.accepted(Command::Expire);
    }
    assert_eq!(test.accepted(propose(touch(99, Verb::Block, Kind::DecoyContact))), Outcome::Unchanged);
}

#[test]
fn proof_and_the_allowlist_hold_for_decoys() {
    let (mut test, used) = (TestLedger::new(), touch(1, Verb::Block, Kind::Honeytoken));
    assert!(matches!(
        test.refused(propose(Decision { proof: Proof::None, ..used.clone() })),
        Refusal::Unproven { .. }
    ));
    test.accepted(allow("192.0.2.1", None));
    assert!(matches!(test.refused(propose(used)), Refusal::Allowlisted { .. }));
}

#[test]
fn version_4_knows_nothing_of_decoys() {
    assert!(
        InVersion::<Command, 4>::store(&token(1)).is_err()
            && InVersion::<Command, 4>::store(&add("a", "b")).is_err()
    );
    let mut test = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
    let policy =
        Policy { kinds: [("honeytoken".to_owned(), Default::default())].into(), ..Policy::default() };
    for (to, is_known) in [(4, false), (5, true)] {
        test.accepted(Command::RaiseVersion { to });
        assert_eq!(
            test.apply(Command::PolicyApply { policy: Box::new(policy.clone()), base_version: 0 }).0.is_ok(),
            is_known
        );
    }
}
