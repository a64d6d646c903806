//! People sign in to a console, and coordinators decide what they may do there.

use crate::{
    cluster::{Cluster, TIMEOUT, end_of_stream, eventually},
    console::{Console, PASSWORD, add_person},
    multiple_coordinators::add_coordinator,
};
use netguard_core::identity::Role;
use netguard_proto::{
    RETRY_AFTER_METADATA,
    v1::{
        BlockRequest, CreateApiTokenRequest, EndSessionsRequest, GetSessionRequest, GetSignInOptionsRequest,
        GetStatusRequest, ListAuditRequest, ListPeopleRequest, ReadLinkRequest, RevokeApiTokenRequest,
        SetPasswordRequest, SetPersonRequest, SignOutRequest, WatchChangesRequest, WatchRequest,
    },
};
use std::future::Future;
use tonic::{Code, Response, Status};

fn block(prefix: &str) -> BlockRequest {
    BlockRequest { prefix: prefix.into(), ..BlockRequest::default() }
}

async fn code<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Code {
    call.await.map_or_else(|status| status.code(), |_| Code::Ok)
}

async fn status_code(console: &Console) -> Code {
    code(console.admin().get_status(console.request(GetStatusRequest {}))).await
}

async fn block_code(console: &Console, prefix: &str) -> Code {
    code(console.admin().block(console.request(block(prefix)))).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_certificate_of_a_console_alone_only_signs_people_in() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    assert_eq!(status_code(&console).await, Code::Unauthenticated);
    assert_eq!(block_code(&console, "203.0.113.7").await, Code::Unauthenticated);
    assert_eq!(code(console.admin().watch(WatchRequest::default())).await, Code::Unauthenticated);
    assert_eq!(code(console.sessions().get_session(GetSessionRequest {})).await, Code::Unauthenticated);
    let options = console.sessions().get_sign_in_options(GetSignInOptionsRequest {}).await.unwrap();
    assert_eq!(options.get_ref().oidc_name, "");

    // The session of an owner is of no use to other programs.
    let owner = console.add_person(&cluster, "alice", "admin:owner").await;
    let console = console.with_token(&owner.token);
    assert_eq!(block_code(&console, "203.0.113.7").await, Code::Ok);
    let mut viewer = cluster.admin(&cluster.issue_admin(Role::AdminViewer, "bob")).await;
    assert_eq!(code(viewer.block(console.request(block("203.0.113.8")))).await, Code::PermissionDenied);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_signs_in_once_and_the_audit_trail_names_the_person() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let link = add_person(&cluster, "alice", "admin:operator").await;
    for _ in 0..2 {
        let read = console.sessions().read_link(ReadLinkRequest { link: link.clone() }).await.unwrap();
        assert_eq!((read.get_ref().name.as_str(), read.get_ref().has_password), ("alice", false));
    }
    let short = console.use_link(&link, "short").await.unwrap_err();
    assert_eq!(short.code(), Code::InvalidArgument, "{short}");
    let begun = console.use_link(&link, PASSWORD).await.unwrap();
    assert_eq!(console.use_link(&link, PASSWORD).await.unwrap_err().code(), Code::Unauthenticated);

    let session = begun.session.unwrap();
    assert_eq!((session.person.as_str(), session.address.as_str()), ("alice", "192.0.2.7"));
    let console = console.with_token(&begun.token);
    assert_eq!(block_code(&console, "203.0.113.7").await, Code::Ok);
    let policy = console.request(netguard_proto::v1::ApplyPolicyRequest::default());
    let refused = console.admin().apply_policy(policy).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    assert!(refused.message().contains("admin:operator"), "{refused}");
    let audit = cluster.owner().await.list_audit(ListAuditRequest::default()).await.unwrap().into_inner();
    let entry = |action: &str| audit.entries.iter().find(|entry| entry.action == action).unwrap();
    assert_eq!(entry("block").actor, "alice");
    assert_eq!(entry("session.begin").subject, "alice by link from 192.0.2.7");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_failed_sign_in_gets_the_same_answer_and_guessing_locks_nobody_out() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let alice = console.add_person(&cluster, "alice", "admin:owner").await;
    console.add_person(&cluster, "bob", "admin:viewer").await;
    let disable = SetPersonRequest { name: "bob".into(), disabled: Some(true), ..Default::default() };
    cluster.owner().await.set_person(disable).await.unwrap();

    let huge = "x".repeat(32 << 10);
    let mut answers = Vec::new();
    for (name, password) in [
        ("alice", "wrong"),
        ("alice", huge.as_str()),
        ("nobody", PASSWORD),
        ("bob", PASSWORD),
        ("<script>", ""),
    ] {
        let refused = console.sign_in(name, password, "").await.unwrap_err();
        answers.push((refused.code(), refused.message().to_owned()));
    }
    assert_eq!(answers[0].0, Code::Unauthenticated);
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");

    let refused = loop {
        let refused = console.sign_in("alice", "guess", "").await.unwrap_err();
        if refused.code() != Code::Unauthenticated {
            break refused;
        }
    };
    assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");
    let wait = refused.metadata().get(RETRY_AFTER_METADATA).unwrap().to_str().unwrap();
    assert!((1..=60).contains(&wait.parse::<u64>().unwrap()), "{wait}");
    let own = console.sign_in(" Alice ", PASSWORD, &alice.browser).await.unwrap();
    assert_eq!((own.session.unwrap().person.as_str(), own.browser.as_str()), ("alice", ""));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_of_a_person_ends_calls_and_streams_at_every_coordinator() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let console = Console::enrol(&cluster).await;
    let elsewhere = console.at(&second.running).await;
    let change = |name: &str| SetPersonRequest { name: name.into(), ..Default::default() };
    let sign_out = EndSessionsRequest { name: "carol".into(), ..Default::default() };
    for name in ["alice", "bob", "carol"] {
        let begun = console.add_person(&cluster, name, "admin:operator").await;
        // A session that has just begun is known at the other coordinator, too.
        let (here, there) = (console.with_token(&begun.token), elsewhere.with_token(&begun.token));
        let mut streams = Vec::new();
        for place in [&here, &there] {
            let watch = place.admin().watch(place.request(WatchRequest::default())).await.unwrap();
            streams.push(watch.into_inner());
        }
        let mut owner = cluster.owner().await;
        match name {
            "alice" => drop(
                owner.set_person(SetPersonRequest { disabled: Some(true), ..change(name) }).await.unwrap(),
            ),
            "bob" => {
                let role = "admin:viewer".into();
                drop(owner.set_person(SetPersonRequest { role, ..change(name) }).await.unwrap());
            }
            _ => drop(owner.end_sessions(sign_out.clone()).await.unwrap()),
        }
        for mut stream in streams {
            assert_eq!(end_of_stream(&mut stream).await, Some(Code::Unauthenticated), "{name}");
        }
        let expected = if name == "bob" { Code::PermissionDenied } else { Code::Unauthenticated };
        for place in [&here, &there] {
            assert_eq!(block_code(place, "203.0.113.7").await, expected, "{name}");
        }
        assert_eq!(status_code(&here).await == Code::Ok, name == "bob");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_manage_their_own_sessions_passwords_and_tokens() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let first = console.add_person(&cluster, "alice", "admin:operator").await;
    let second = console.sign_in("alice", PASSWORD, &first.browser).await.unwrap();
    let (first, second) = (console.with_token(&first.token), console.with_token(&second.token));

    let own =
        first.admin().list_people(first.request(ListPeopleRequest::default())).await.unwrap().into_inner();
    assert_eq!(own.people[0].sessions.iter().filter(|session| session.current).count(), 1);
    let other = EndSessionsRequest { name: "bob".into(), ..Default::default() };
    assert_eq!(code(first.admin().end_sessions(first.request(other))).await, Code::PermissionDenied);

    let set =
        |current: &str| SetPasswordRequest { current: current.into(), new: "another long password".into() };
    assert_eq!(code(first.sessions().set_password(first.request(set("wrong")))).await, Code::Unauthenticated);
    first.sessions().set_password(first.request(set(PASSWORD))).await.unwrap();
    assert_eq!((status_code(&first).await, status_code(&second).await), (Code::Ok, Code::Unauthenticated));

    let create =
        |role: &str| CreateApiTokenRequest { name: "backup".into(), role: role.into(), ..Default::default() };
    let mut admin = first.admin();
    let above = admin.create_api_token(first.request(create("admin:owner")));
    assert_eq!(code(above).await, Code::PermissionDenied);
    let made =
        first.admin().create_api_token(first.request(create("admin:viewer"))).await.unwrap().into_inner();
    let program = console.with_token(&made.token);
    assert_eq!(status_code(&program).await, Code::Ok);
    let own =
        program.sessions().get_session(program.request(GetSessionRequest {})).await.unwrap().into_inner();
    assert_eq!((own.expires_at, own.ends_at), (made.created.unwrap().expires_at, own.expires_at));
    assert_eq!(block_code(&program, "203.0.113.7").await, Code::PermissionDenied);
    // A stolen token that only reads must change nothing about its person: neither sessions nor tokens.
    let mut sessions = program.sessions();
    let sign_out = sessions.sign_out(program.request(SignOutRequest {}));
    assert_eq!(code(sign_out).await, Code::FailedPrecondition);
    let more =
        CreateApiTokenRequest { name: "more".into(), role: "admin:operator".into(), ..Default::default() };
    assert_eq!(code(program.admin().create_api_token(program.request(more))).await, Code::PermissionDenied);
    let equal = CreateApiTokenRequest { name: "again".into(), ..Default::default() };
    assert_eq!(code(program.admin().create_api_token(program.request(equal))).await, Code::PermissionDenied);
    let end = program.request(EndSessionsRequest::default());
    assert_eq!(code(program.admin().end_sessions(end)).await, Code::PermissionDenied);
    let revoke = RevokeApiTokenRequest { name: "backup".into(), ..Default::default() };
    let revoked = program.admin().revoke_api_token(program.request(revoke.clone())).await;
    assert_eq!(revoked.unwrap_err().code(), Code::PermissionDenied);
    first.admin().revoke_api_token(first.request(revoke)).await.unwrap();
    assert_eq!(status_code(&program).await, Code::Unauthenticated);

    let made = first.admin().create_api_token(first.request(create("taxii"))).await.unwrap().into_inner();
    let reader = console.with_token(&made.token);
    assert_eq!(made.created.unwrap().role, "taxii");
    assert_eq!(code(reader.admin().list_shared_blocks(reader.request(Default::default()))).await, Code::Ok);
    assert_eq!(status_code(&reader).await, Code::PermissionDenied);
    assert_eq!(
        code(reader.admin().create_api_token(reader.request(create("admin:viewer")))).await,
        Code::PermissionDenied
    );

    first.sessions().sign_out(first.request(SignOutRequest {})).await.unwrap();
    assert_eq!(status_code(&first).await, Code::Unauthenticated);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nobody_signs_in_and_whoever_is_signed_in_can_still_read() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let console = Console::enrol(&cluster).await;
    let alice = console.add_person(&cluster, "alice", "admin:owner").await;
    second.drain.start();
    second.running.finished().await.unwrap();
    eventually("the first coordinator notices that it has no majority", || async {
        cluster.running.consensus.cluster().borrow().leader.is_none()
    })
    .await;
    let refused = console.sign_in("alice", PASSWORD, &alice.browser).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unavailable, "{refused}");
    assert_eq!(status_code(&console.with_token(&alice.token)).await, Code::Ok);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_console_learns_what_has_changed_and_links_begin_with_its_address() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let watch = WatchChangesRequest { public_url: "https://netguard.example.org/".into() };
    let mut changes = console.sessions().watch_changes(watch).await.unwrap().into_inner();
    let first = changes.message().await.unwrap().unwrap();
    assert_eq!((first.topics.len(), first.current), (12, true));
    cluster.owner().await.block(block("203.0.113.7")).await.unwrap();
    let decided = async {
        while !changes.message().await.unwrap().unwrap().topics.iter().any(|topic| topic == "decisions") {}
    };
    tokio::time::timeout(TIMEOUT, decided).await.expect("the decision was not reported");

    eventually("the address is recorded", || async {
        let people = cluster.owner().await.list_people(ListPeopleRequest::default()).await.unwrap();
        !people.get_ref().console_url.is_empty()
    })
    .await;
    let add = SetPersonRequest {
        name: "alice".into(),
        add: true,
        role: "admin:viewer".into(),
        link: true,
        ..Default::default()
    };
    let made = cluster.owner().await.set_person(add).await.unwrap().into_inner();
    assert_eq!(made.link_url, format!("https://netguard.example.org/ui/link/{}", made.link));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn somebody_who_watches_too_much_keeps_no_console_from_learning_of_changes() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let viewer = cluster.issue_admin(Role::AdminViewer, "bob");
    // Each connection has fewer streams than a coordinator takes in total.
    let mut clients = [cluster.admin(&viewer).await, cluster.admin(&viewer).await];
    let mut watches = Vec::new();
    let refused = loop {
        let next = watches.len() % clients.len();
        match clients[next].watch(WatchRequest::default()).await {
            Ok(watch) => watches.push(watch),
            Err(status) => break status,
        }
    };
    assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");
    let mut changes =
        console.sessions().watch_changes(WatchChangesRequest::default()).await.unwrap().into_inner();
    assert!(changes.message().await.unwrap().is_some());
}
