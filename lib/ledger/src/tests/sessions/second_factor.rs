//! People with a second factor.

use super::*;
use crate::{
    people::{CodeProof, SecondFactor},
    stored::{Stored as _, decode, encode, v3, v4, v5, v6, v7, v8},
};
use netguard_core::net::{Protocol, ServicePort};

fn add_factor() -> PeopleCommand {
    let recovery_codes = vec![SecretHash::of("one"), SecretHash::of("two")];
    let factor = SecondFactor { key: [77; 20], last_step: 100, recovery_codes };
    PeopleCommand::AddSecondFactor { name: "alice".into(), factor, keep: SecretHash::of("own") }
}

/// Returns a ledger in which alice has turned on a second factor with the code of step 100.
fn enrolled() -> TestLedger {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_link("alice", "own"));
    test.people(by_password("alice", "other"));
    test.people(add_factor());
    test
}

fn with_code(sign_in: PeopleCommand, code: CodeProof) -> PeopleCommand {
    let PeopleCommand::SignIn { by, session } = sign_in else { panic!("no sign-in") };
    PeopleCommand::SignInWithCode { by, code, session }
}

fn recovery(code: &str) -> CodeProof {
    CodeProof::Recovery(SecretHash::of(code))
}

#[test]
fn each_code_signs_in_once_and_a_password_alone_never() {
    let mut test = enrolled();
    assert_eq!((test.signed_in("own").is_some(), test.signed_in("other")), (true, None));
    assert_eq!(test.refused_people(by_password("alice", "s")), Refusal::SignIn);
    assert!(matches!(test.refused_people(add_factor()), Refusal::BadValue { .. }), "it is never replaced");
    for code in [CodeProof::Step(102), recovery("one")] {
        test.people(with_code(by_password("alice", "s"), code));
    }
    test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    for code in [CodeProof::Step(101), CodeProof::Step(102), recovery("one"), recovery("unknown")] {
        assert_eq!(test.refused_people(with_code(by_password("alice", "s"), code)), Refusal::SignIn);
    }
    assert!(!format!("{:?} {:?}", test.ledger.people(), add_factor()).contains("77, 77"), "logs have no key");
}

#[test]
fn new_recovery_codes_replace_the_old_ones() {
    let mut test = enrolled();
    let recovery_codes = vec![SecretHash::of("three")];
    test.people(PeopleCommand::RenewRecoveryCodes {
        name: "alice".into(),
        code: recovery("one"),
        recovery_codes,
    });
    assert_eq!(test.refused_people(with_code(by_password("alice", "s"), recovery("two"))), Refusal::SignIn);
    test.people(with_code(by_password("alice", "s"), recovery("three")));
}

#[test]
fn a_link_needs_a_code_until_the_factor_is_removed() {
    let mut test = enrolled();
    let link = Some(NewLink { secret: SecretHash::of("alice"), ttl_seconds: 60 });
    test.people(PeopleCommand::Change { name: "alice".into(), role: None, is_disabled: None, link });
    assert_eq!(test.refused_people(by_link("alice", "s")), Refusal::SignIn);
    test.people(with_code(by_link("alice", "s"), CodeProof::Step(101)));
    assert_eq!(
        test.refused_people(by_password("alice", "s")),
        Refusal::SignIn,
        "the new password keeps the factor"
    );

    let remove = |code| PeopleCommand::RemoveSecondFactor { name: "alice".into(), code };
    assert_eq!(test.refused_people(remove(Some(CodeProof::Step(101)))), Refusal::SignIn);
    assert_eq!([test.people(remove(None)), test.people(remove(None))], [Outcome::Done, Outcome::Unchanged]);
    test.people(by_password("alice", "s"));
}

#[test]
fn only_version_5_stores_second_factors_and_attacked_services() {
    let mut test = TestLedger::new();
    let guessing = Decision { service: ServicePort::new(Protocol::TCP, 22), ..proposal(1, "192.0.2.1") };
    for command in [Command::People(add_factor()), propose(guessing.clone())] {
        let (_, request) = test.request(command);
        assert!(v3::Request::store(&request).is_err() && v4::Request::store(&request).is_err());
        let written = encode::<v3::Request, v4::Request, v5::Request, v6::Request, v7::Request, v8::Request>(
            &request, 4,
        )
        .unwrap();
        assert_eq!(
            decode::<v3::Request, v4::Request, v5::Request, v6::Request, v7::Request, v8::Request>(&written)
                .unwrap(),
            (request, 5)
        );
    }
    test.decided(propose(guessing));
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.decisions().next().unwrap().service_name().as_deref(), Some("ssh"));
}
