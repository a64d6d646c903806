//! Renders the page of errors: the text of each refusal by a coordinator, with the gRPC code that the code
//! assigns to it.

use super::{BLESS_COMMAND, check_page};
use netguard_admin::refused_by;
use netguard_cluster::raft::{MembershipError, ProposeError, ReadError};
use netguard_coordinator::api::{
    authorise::Denied,
    refusal::{membership_status, propose_status, read_status, status_of},
};
use netguard_core::{
    decision::{Target, Verb},
    identity::{IdentityError, Role, SpiffeId},
    rollout::RolloutId,
};
use netguard_ledger::{
    Refusal,
    people::{SecretHash, SignedIn},
    stored::NeedsUpgrade,
};
use serde::de::DeserializeOwned;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    time::Duration,
};
use tonic::{Code, Status};

/// What each code means and what a client should do, in the order of the page.
const ADVICE: [(Code, &str, &str); 9] = [
    (
        Code::InvalidArgument,
        "The request is invalid, or it is not a message of this service.",
        "Correct the request, and check the version of the client.",
    ),
    (
        Code::FailedPrecondition,
        "The request is valid, but the current state does not permit it.",
        "Change what the message names, then repeat the request.",
    ),
    (Code::NotFound, "The object of the request does not exist.", "Check its name."),
    (
        Code::AlreadyExists,
        "The object exists already.",
        "Choose another name, or remove the existing object first.",
    ),
    (Code::Aborted, "The object was changed in the meantime.", "Read it again, then repeat the request."),
    (
        Code::ResourceExhausted,
        "A list is full, or there are too many requests.",
        "Remove something, wait, or send less at once.",
    ),
    (
        Code::PermissionDenied,
        "The role does not include the call, or the join token is not valid.",
        "Use an identity with [the role](access.md), or create another token.",
    ),
    (
        Code::Unauthenticated,
        "There is no valid certificate. The reason is only in the coordinator's log.",
        "Check whether the identity has expired, was revoked, or belongs to another cluster.",
    ),
    (
        Code::Unavailable,
        "No majority answered, or the coordinator is stopping.",
        "Repeat the request with the same request id at any coordinator: it is not applied twice.",
    ),
];

const MESSAGE_LIMITS: &str = "
## Message sizes and streams

Messages may have up to 4 MiB, enrolment requests 64 KiB, and messages between coordinators 8 MiB. The length that a message announces
is checked before the message is read. A message that is too long is refused with `OUT_OF_RANGE`, and one that cannot be decoded with
`INTERNAL`. Other calls on the same connection are not affected.

A stream ends with `UNAUTHENTICATED` within 5 s after the client's certificate has expired or was revoked, and with `UNAVAILABLE` when
the coordinator stops.
";

/// Returns the names of all variants of an enum, from the error message that serde gives for an unknown
/// variant.
fn variant_names<T: DeserializeOwned + std::fmt::Debug>() -> BTreeSet<String> {
    let error = serde_json::from_str::<T>("\"?\"").unwrap_err().to_string();
    let (_, expected) = error.split_once("expected").unwrap();
    expected.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

fn variant_name(value: &impl serde::Serialize) -> String {
    match serde_json::to_value(value).unwrap() {
        serde_json::Value::String(name) => name,
        value => value.as_object().unwrap().keys().next().unwrap().clone(),
    }
}

fn refusals() -> Vec<Refusal> {
    let prefix = "198.51.100.0/24".parse().unwrap();
    let (agent, name) = ("web-1".to_owned(), "nginx".to_owned());
    vec![
        Refusal::NeverBlock {
            prefix,
            never_block: "198.51.100.1".parse().unwrap(),
            why: "coordinator 1".into(),
        },
        Refusal::Allowlisted { prefix, entry: prefix, why: "office".into() },
        Refusal::Unproven { proof: "none".into() },
        Refusal::AddressShare { prefix, family: "IPv4".into(), percent: 1 },
        Refusal::Revoked { role: Role::Sensor, agent: agent.clone() },
        Refusal::Barred { role: Role::AdminOwner, agent: "alice".into() },
        Refusal::AllowedShare { prefix: "128.0.0.0/1".parse().unwrap(), family: "IPv4".into(), percent: 10 },
        Refusal::TooWide { prefix: "10.0.0.0/7".parse().unwrap(), widest: 8 },
        Refusal::Ttl { seconds: 0, max: 2_592_000 },
        Refusal::VerbTarget { verb: Verb::Shield, target: Target::Source(prefix) },
        Refusal::Policy("act_score takes 1 to 100".into()),
        Refusal::BadValue {
            what: "a reason".into(),
            takes: "at most 1024 bytes without control characters".into(),
        },
        Refusal::NoDecision { what: "198.51.100.7".into() },
        Refusal::NotAllowlisted { prefix },
        Refusal::NoAgent { role: Role::Sensor, agent: agent.clone() },
        Refusal::NoBouncer { name: name.clone() },
        Refusal::NoRollout { id: RolloutId(7) },
        Refusal::NoContent { name: "shop".into() },
        Refusal::NoContentVersion { name: "shop".into(), version: 3 },
        Refusal::NoEarlierContent { name: "shop".into() },
        Refusal::NoAlert { id: 7 },
        Refusal::NoSilence { id: 3 },
        Refusal::NoHoneytoken { id: "3".into() },
        Refusal::NoModel { version: 3 },
        Refusal::NoPerson { name: "alice".into() },
        Refusal::NoApiToken { person: "alice".into(), name: "backup".into() },
        Refusal::PersonExists { name: "alice".into() },
        Refusal::ApiTokenExists { person: "alice".into(), name: "backup".into() },
        Refusal::SignIn,
        Refusal::SignedOut { name: "alice".into() },
        Refusal::ContentTotal { limit: 1 << 30 },
        Refusal::Token,
        Refusal::AgentExists { role: Role::Sensor, agent },
        Refusal::BouncerExists { name },
        Refusal::PolicyVersion { current: 4, base: 3 },
        Refusal::ChangedMeanwhile { what: "the block of 203.0.113.7".into() },
        Refusal::Full { what: "the allowlist".into(), limit: 4_096 },
    ]
}

fn membership_errors() -> Vec<MembershipError> {
    let (address, waited) = ("10.0.0.2:7444".to_owned(), Duration::from_secs(10));
    vec![
        MembershipError::NotMember(4),
        MembershipError::NotEnrolled { id: 4 },
        MembershipError::LastVoter(1),
        MembershipError::NotCaughtUp { id: 2, address: address.clone(), waited },
        MembershipError::AlreadyMember { id: 2, address: address.clone() },
        MembershipError::AddressTaken { id: 2, address },
        MembershipError::Alive(3),
        MembershipError::OlderLeader(1),
        MembershipError::TooOld { id: 4, newest: 3, spoken: 4 },
        MembershipError::Address("c2".into()),
        MembershipError::InProgress,
        MembershipError::Unavailable { waited },
        MembershipError::Stopped("its disk is full".into()),
    ]
}

fn denials() -> Vec<Denied> {
    let identity = SpiffeId { cluster: "prod".into(), role: Role::AdminViewer, id: "alice".into() };
    let person = SignedIn {
        name: "alice".into(),
        role: Role::AdminViewer,
        token: None,
        secret: SecretHash::of("secret"),
    };
    let all = vec![
        Denied::UnknownMethod,
        Denied::NoCertificate,
        Denied::NotAnIdentity(IdentityError::UnknownRole),
        Denied::OtherCluster { cluster: "test".into() },
        Denied::Expired { identity: identity.clone() },
        Denied::WrongRole { identity: identity.clone() },
        Denied::NotEnrolled { identity: identity.clone() },
        Denied::Revoked { identity: identity.clone() },
        Denied::RefusedCertificate { identity },
        Denied::NotSignedIn,
        Denied::TaxiiOnly { person: person.clone() },
        Denied::WrongRoleOfPerson { person },
    ];
    // A new variant does not compile until it is added here. Add it to the list above too.
    for denied in &all {
        match denied {
            Denied::UnknownMethod
            | Denied::NoCertificate
            | Denied::NotAnIdentity(_)
            | Denied::OtherCluster { .. } => {}
            Denied::Expired { .. }
            | Denied::WrongRole { .. }
            | Denied::NotEnrolled { .. }
            | Denied::Revoked { .. }
            | Denied::RefusedCertificate { .. }
            | Denied::NotSignedIn
            | Denied::TaxiiOnly { .. }
            | Denied::WrongRoleOfPerson { .. } => {}
        }
    }
    all
}

fn statuses() -> Vec<Status> {
    let waited = Duration::from_secs(10);
    let mut all: Vec<_> = refusals().iter().map(status_of).collect();
    all.extend(membership_errors().iter().map(membership_status));
    all.push(propose_status(&ProposeError::Unavailable { waited }));
    all.push(propose_status(&ProposeError::TooLarge { bytes: 1_200_000, limit: 1_048_576 }));
    all.push(propose_status(&ProposeError::NeedsUpgrade(NeedsUpgrade("Policy.groups"))));
    all.push(read_status(&ReadError::Unavailable { waited }));
    all.extend(denials().iter().map(Denied::status));
    all
}

/// Returns the gRPC spelling of a code, such as `FAILED_PRECONDITION`.
fn grpc_name(code: Code) -> String {
    let mut name = String::new();
    for (position, letter) in format!("{code:?}").chars().enumerate() {
        if letter.is_uppercase() && position > 0 {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

#[test]
fn the_page_of_errors_has_every_refusal_with_its_text() {
    let listed: BTreeSet<_> = refusals().iter().map(variant_name).collect();
    assert_eq!(listed, variant_names::<Refusal>());
    let listed: BTreeSet<_> = membership_errors().iter().map(variant_name).collect();
    assert_eq!(listed, variant_names::<MembershipError>());

    let mut texts: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for status in statuses() {
        texts.entry(grpc_name(status.code())).or_default().insert(status.message().to_owned());
    }
    let known: BTreeSet<_> = ADVICE.iter().map(|(code, ..)| grpc_name(*code)).collect();
    assert_eq!(
        texts.keys().cloned().collect::<BTreeSet<_>>(),
        known,
        "each code that is used must have advice, and no other code"
    );

    let mut page = format!(
        "# Errors\n\nCoordinators refuse requests with these messages. Each message says what to check, and its gRPC code what a client \
         should\ndo. This page is rendered from the code: `{BLESS_COMMAND}`.\n\n\
         | code | meaning | what to do | exit code of `netguard` |\n|---|---|---|---|\n"
    );
    for (code, meaning, advice) in ADVICE {
        let exit = refused_by("c1:7443", &Status::new(code, "text")).exit_code();
        let name = grpc_name(code);
        writeln!(page, "| [`{name}`](#{}) | {meaning} | {advice} | {exit} |", name.to_lowercase()).unwrap();
    }
    for (code, ..) in ADVICE {
        let name = grpc_name(code);
        write!(page, "\n## {name}\n\n").unwrap();
        for text in &texts[&name] {
            writeln!(page, "* {text}").unwrap();
        }
    }
    page.push_str(MESSAGE_LIMITS);
    check_page("errors.md", &page);
}
