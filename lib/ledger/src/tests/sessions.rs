//! People who sign in to the console, their sessions and their API tokens.

mod second_factor;

use super::*;
use crate::people::{Account, MAX_BROWSERS, MAX_SESSIONS_OF_PERSON, SecretHash, SignedIn};
use netguard_core::identity::Role;
use proptest::prelude::*;

const HASH: &str = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA";

fn add(name: &str, role: Role) -> PeopleCommand {
    let link = NewLink { secret: SecretHash::of(name), ttl_seconds: 3_600 };
    PeopleCommand::Add { name: name.into(), role, link: Some(link) }
}

fn change(name: &str) -> PeopleCommand {
    PeopleCommand::Change { name: name.into(), role: None, is_disabled: None, link: None }
}

fn session(secret: &str) -> NewSession {
    NewSession { secret: SecretHash::of(secret), address: None, browser: Some(SecretHash::of(secret)) }
}

fn by_link(name: &str, secret: &str) -> PeopleCommand {
    let password_hash = Some(HASH.to_owned());
    let by = SignInProof::Link { name: name.into(), secret: SecretHash::of(name), password_hash };
    PeopleCommand::SignIn { by, session: session(secret) }
}

fn by_password(name: &str, secret: &str) -> PeopleCommand {
    let by = SignInProof::Password { name: name.into(), password_hash: HASH.into() };
    PeopleCommand::SignIn { by, session: session(secret) }
}

fn by_provider(subject: &str, role: Role, secret: &str) -> PeopleCommand {
    let (issuer, subject) = ("https://login.example.org".to_owned(), subject.to_owned());
    let by = SignInProof::Oidc { issuer, subject, name: "alice".into(), role };
    PeopleCommand::SignIn { by, session: session(secret) }
}

/// Generates commands about two people, so that many of them are valid.
pub(super) fn command() -> impl Strategy<Value = PeopleCommand> {
    (0..2_u8, 0..3_u8, 0..7_u8).prop_map(|(person, secret, kind)| {
        let (name, secret) = (format!("user-{person}"), format!("s{secret}"));
        match kind {
            0 => add(&name, Role::AdminOperator),
            1 => by_link(&name, &secret),
            2 => by_password(&name, &secret),
            3 => by_provider(&name, Role::AdminViewer, &secret),
            4 => PeopleCommand::EndSessions { name, session: None },
            5 => PeopleCommand::RecordUse {
                uses: vec![SecretUse {
                    secret: SecretHash::of(&secret),
                    at: Timestamp::from_secs(1_000_100),
                }],
            },
            _ => PeopleCommand::Remove { name },
        }
    })
}

impl TestLedger {
    fn people(&mut self, command: PeopleCommand) -> Outcome {
        self.accepted(Command::People(command))
    }

    fn refused_people(&mut self, command: PeopleCommand) -> Refusal {
        self.refused(Command::People(command))
    }

    fn signed_in(&self, secret: &str) -> Option<SignedIn> {
        self.ledger.people().signed_in(&SecretHash::of(secret), Timestamp::from_secs(self.now))
    }

    fn block_as(&mut self, person: SignedIn) -> Result<Outcome, Refusal> {
        let (index, request) = self.request(block(1, "192.0.2.1", 60));
        self.ledger.apply(index, &Request { actor: Actor::Person(person), ..request }).0.outcome
    }
}

#[test]
fn a_link_signs_in_once_and_sets_the_password() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    assert!(matches!(test.refused_people(add("alice", Role::AdminViewer)), Refusal::PersonExists { .. }));
    assert_eq!(test.refused_people(by_password("alice", "s0")), Refusal::SignIn, "there is no password yet");
    test.people(by_link("alice", "s1"));
    assert_eq!(test.signed_in("s1").unwrap().role, Role::AdminOwner);
    assert_eq!(test.refused_people(by_link("alice", "s2")), Refusal::SignIn, "the link was used");
    test.people(by_password("alice", "s3"));
    assert_eq!(test.refused_people(by_password("bob", "s4")), Refusal::SignIn);

    test.people(add("carol", Role::AdminViewer));
    test.now += 3_600;
    assert_eq!(test.refused_people(by_link("carol", "s5")), Refusal::SignIn, "the link has expired");
}

#[test]
fn names_and_addresses_with_markup_control_characters_or_a_megabyte_are_refused() {
    let mut test = TestLedger::new();
    let long = "x".repeat(1 << 20);
    for bad in ["", "<script>", "Alice", "a b", "\u{202e}alice", "alice\n", "../alice", &long] {
        assert!(
            matches!(test.refused_people(add(bad, Role::AdminViewer)), Refusal::BadValue { .. }),
            "{bad:?}"
        );
        let refused = test.refused_people(change(bad));
        assert!(refused.to_string().len() < 200, "{refused}");
        assert!(test.ledger.audit(0, usize::MAX).last().unwrap().subject.len() < 3_000);
    }
    for bad in ["", "javascript:alert(1)", "https://a b", "https://\u{1b}", &format!("https://{long}")] {
        let refused = test.refused_people(PeopleCommand::SetConsoleUrl { url: bad.into() });
        assert!(matches!(refused, Refusal::BadValue { .. }), "{bad:?}");
    }
    test.people(PeopleCommand::SetConsoleUrl { url: "https://netguard.example.org".into() });
    assert_eq!(test.ledger.people().console_url(), "https://netguard.example.org");
}

#[test]
fn a_session_ends_after_thirty_minutes_without_use_and_after_twelve_hours() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_link("alice", "s"));
    let begun = test.now;
    test.now += 1_799;
    assert!(test.signed_in("s").is_some());
    test.now += 1;
    assert!(test.signed_in("s").is_none());
    for used in (0..43_200).step_by(1_200) {
        test.now = begun + used;
        let at = Timestamp::from_secs(test.now);
        test.people(PeopleCommand::RecordUse { uses: vec![SecretUse { secret: SecretHash::of("s"), at }] });
    }
    test.now = begun + 43_199;
    assert!(test.signed_in("s").is_some());
    test.now += 1;
    assert!(test.signed_in("s").is_none());
}

#[test]
fn people_who_are_disabled_signed_out_or_have_a_lower_role_can_change_nothing() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOperator));
    test.people(by_link("alice", "s1"));
    let alice = test.signed_in("s1").unwrap();
    assert!(test.block_as(alice.clone()).is_ok());
    let entry = test.ledger.audit(0, usize::MAX).last().unwrap().clone();
    assert_eq!((entry.actor.as_str(), entry.action.as_str()), ("alice", "block"));

    let refused = Err(Refusal::SignedOut { name: "alice".into() });
    test.people(PeopleCommand::Change {
        name: "alice".into(),
        role: Some(Role::AdminViewer),
        is_disabled: None,
        link: None,
    });
    assert_eq!(test.block_as(alice.clone()), refused, "with a lower role");
    assert_eq!(test.signed_in("s1").unwrap().role, Role::AdminViewer);

    test.people(PeopleCommand::EndSessions { name: "alice".into(), session: None });
    let viewer = SignedIn { role: Role::AdminViewer, ..alice };
    assert_eq!(test.block_as(viewer.clone()), refused, "signed out");

    test.people(by_password("alice", "s2"));
    test.people(PeopleCommand::Change {
        name: "alice".into(),
        role: None,
        is_disabled: Some(true),
        link: None,
    });
    assert_eq!(test.block_as(SignedIn { secret: SecretHash::of("s2"), ..viewer }), refused, "disabled");
    assert_eq!(test.refused_people(by_password("alice", "s3")), Refusal::SignIn);
}

#[test]
fn another_password_ends_all_other_sessions() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_link("alice", "s1"));
    test.people(by_password("alice", "s2"));
    let set = |previous: &str| PeopleCommand::SetPassword {
        name: "alice".into(),
        previous: Some(previous.into()),
        password_hash: "another".into(),
        keep: SecretHash::of("s2"),
    };
    assert_eq!(test.refused_people(set("wrong")), Refusal::SignIn);
    test.people(set(HASH));
    assert!(test.signed_in("s1").is_none() && test.signed_in("s2").is_some());
    assert_eq!(test.refused_people(by_password("alice", "s3")), Refusal::SignIn, "with the old password");
}

#[test]
fn a_provider_determines_name_and_role_but_never_takes_over_another_account() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_provider("7", Role::AdminViewer, "s1"));
    let first = test.signed_in("s1").unwrap();
    assert_eq!((first.name.as_str(), first.role), ("alice-2", Role::AdminViewer));
    test.people(by_provider("7", Role::AdminOperator, "s2"));
    let again = test.signed_in("s2").unwrap();
    assert_eq!((again.name.as_str(), again.role), ("alice-2", Role::AdminOperator));
    assert_eq!(test.signed_in("s1").unwrap().role, Role::AdminOperator);
    test.people(by_provider("8", Role::AdminViewer, "s3"));
    assert_eq!(test.signed_in("s3").unwrap().name, "alice-3");
    assert!(matches!(test.ledger.people().get("alice").unwrap().account, Account::Local { .. }));
    assert_eq!(test.refused_people(by_password("alice-2", "s4")), Refusal::SignIn);

    let with_role = |role| PeopleCommand::Change {
        name: "alice-2".into(),
        role: Some(role),
        is_disabled: None,
        link: None,
    };
    assert!(matches!(test.refused_people(with_role(Role::AdminOwner)), Refusal::BadValue { .. }));
    test.people(PeopleCommand::Change {
        name: "alice-2".into(),
        role: None,
        is_disabled: Some(true),
        link: None,
    });
    assert_eq!(test.refused_people(by_provider("7", Role::AdminOwner, "s5")), Refusal::SignIn);
}

#[test]
fn an_api_token_has_at_most_the_role_of_its_person_and_ends_with_them() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOperator));
    let create = |name: &str, role, ttl_seconds| PeopleCommand::CreateApiToken {
        name: name.into(),
        person: "alice".into(),
        role,
        secret: SecretHash::of(name),
        ttl_seconds,
    };
    assert!(matches!(test.refused_people(create("x", Role::AdminOwner, 60)), Refusal::BadValue { .. }));
    assert!(matches!(test.refused_people(create("x", Role::AdminViewer, 0)), Refusal::BadValue { .. }));
    test.people(create("backup", Role::AdminOperator, 3_600));
    assert!(matches!(
        test.refused_people(create("backup", Role::AdminViewer, 60)),
        Refusal::ApiTokenExists { .. }
    ));
    let token = test.signed_in("backup").unwrap();
    assert_eq!(token.to_string(), "alice (token backup)");
    assert!(test.block_as(token).is_ok());
    test.people(PeopleCommand::Change {
        name: "alice".into(),
        role: Some(Role::AdminViewer),
        is_disabled: None,
        link: None,
    });
    assert_eq!(test.signed_in("backup").unwrap().role, Role::AdminViewer);
    test.now += 3_600;
    assert!(test.signed_in("backup").is_none());
    test.people(create("other", Role::AdminViewer, 3_600));
    test.people(PeopleCommand::Remove { name: "alice".into() });
    assert!(test.signed_in("other").is_none());
    assert!(matches!(test.refused_people(change("alice")), Refusal::NoPerson { .. }));
}

#[test]
fn sessions_and_browsers_of_a_person_are_bounded_and_the_oldest_end_first() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_link("alice", "first"));
    for number in 0..MAX_SESSIONS_OF_PERSON {
        test.now += 1;
        test.people(by_password("alice", &format!("s{number}")));
    }
    let people = test.ledger.people();
    assert_eq!(people.sessions_of("alice").count(), MAX_SESSIONS_OF_PERSON);
    assert_eq!(people.get("alice").unwrap().browsers.len(), MAX_BROWSERS);
    assert!(test.signed_in("first").is_none() && test.signed_in("s0").is_some());
    test.now += 12 * 3_600;
    test.people(by_password("alice", "next"));
    assert_eq!(test.ledger.people().sessions().count(), 1, "expired ones are removed");
}

#[test]
fn people_survive_a_restore_and_keep_their_time_when_the_clock_is_set() {
    let mut test = TestLedger::new();
    test.people(add("alice", Role::AdminOwner));
    test.people(by_link("alice", "s"));
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.people(), test.ledger.people());
    let tomorrow = test.now + 86_400;
    test.accepted(Command::SetClock { to: Timestamp::from_secs(tomorrow) });
    test.now = tomorrow;
    assert!(test.signed_in("s").is_some());
}

#[test]
fn neither_the_audit_trail_nor_a_log_contains_a_secret() {
    let mut test = TestLedger::new();
    let commands = [add("alice", Role::AdminOwner), by_link("alice", "s1"), by_password("alice", "s2")];
    for command in commands {
        assert!(!format!("{command:?}").contains("argon2id"), "{command:?}");
        test.people(command);
    }
    let entries: Vec<String> = test.ledger.audit(0, usize::MAX).map(|entry| format!("{entry:?}")).collect();
    assert!(entries.iter().all(|entry| !entry.contains("argon2id")), "{entries:?}");
    assert!(entries.last().unwrap().contains("alice by password"), "{entries:?}");
    assert!(!format!("{:?}", test.ledger.people()).contains("argon2id"));
}

#[test]
fn a_restore_gives_people_no_more_than_they_had_then_and_have_now() {
    let mut test = TestLedger::new();
    for name in ["stays", "demoted", "promoted", "disabled", "removed", "signed-out"] {
        test.people(add(name, Role::AdminOperator));
        test.people(by_link(name, &format!("session of {name}")));
    }
    let backup = test.ledger.clone();
    let changed = |name: &str, role, is_disabled| PeopleCommand::Change {
        name: name.into(),
        role,
        is_disabled,
        link: None,
    };
    test.people(changed("demoted", Some(Role::AdminViewer), None));
    test.people(changed("promoted", Some(Role::AdminOwner), None));
    test.people(changed("disabled", None, Some(true)));
    test.people(PeopleCommand::Remove { name: "removed".into() });
    test.people(PeopleCommand::EndSessions { name: "signed-out".into(), session: None });

    let (mut in_place, mut elsewhere) = (backup.clone(), backup);
    in_place.keep_revocations(&test.ledger);
    elsewhere.end_credentials();
    let people: Vec<_> =
        in_place.people().iter().map(|it| (it.name.as_str(), it.role, it.is_disabled)).collect();
    assert_eq!(
        people,
        [
            ("demoted", Role::AdminViewer, false),
            ("disabled", Role::AdminOperator, true),
            ("promoted", Role::AdminOperator, false),
            ("signed-out", Role::AdminOperator, false),
            ("stays", Role::AdminOperator, false),
        ]
    );
    let has_session = |name| in_place.people().sessions_of(name).next().is_some();
    assert!(has_session("stays") && !has_session("signed-out") && !has_session("removed"));
    assert_eq!((elsewhere.people().iter().count(), elsewhere.people().sessions().count()), (6, 0));
}

#[test]
fn the_way_back_from_a_restore_brings_the_people_whom_it_forgot_back_disabled() {
    let mut test = TestLedger::new();
    test.people(add("bob", Role::AdminOwner));
    let mut restored = test.ledger.clone();
    test.now += 60;
    test.people(add("eve", Role::AdminOwner));
    let mut newer = test.ledger.clone();
    test.people(PeopleCommand::Remove { name: "bob".into() });
    restored.keep_revocations(&test.ledger);
    restored.start_new_incarnation(RequestId(1), "restored");

    newer.keep_revocations(&restored);
    let people: Vec<_> = newer.people().iter().map(|it| (it.name.as_str(), it.is_disabled)).collect();
    assert_eq!(people, [("eve", true)]);
}
