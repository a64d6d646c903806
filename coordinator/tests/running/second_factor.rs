//! People sign in with a password and a code.

use crate::{
    cluster::Cluster,
    console::{Console, PASSWORD},
    multiple_coordinators::add_coordinator,
};
use netguard_proto::v1::{
    BeginSecondFactorRequest, ConfirmSecondFactorRequest, FinishSignInRequest, ListAuditRequest,
    ListPeopleRequest, PasswordAndCode, SetPersonRequest, SignInResponse, UseLinkRequest,
};
use ring::hmac;
use tonic::{Code, Response};

/// Alice, who is an owner with a second factor.
struct Alice {
    /// The console with her session.
    console: Console,
    key: String,
    /// The time step of the code with which she turned it on.
    step: u64,
    recovery_codes: Vec<String>,
}

/// Computes a code as an app does.
fn app_code(key: &str, step: u64) -> String {
    let key = data_encoding::BASE32_NOPAD.decode(key.as_bytes()).unwrap();
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &key), &step.to_be_bytes());
    let bytes: &[u8] = tag.as_ref();
    let offset = usize::from(bytes[19] & 0x0f);
    let number = u32::from_be_bytes(bytes[offset..offset + 4].try_into().unwrap());
    format!("{:06}", (number & 0x7fff_ffff) % 1_000_000)
}

async fn enrol(cluster: &Cluster, console: &Console) -> Alice {
    let console = console.with_token(&console.add_person(cluster, "alice", "admin:owner").await.token);
    let begin = |password: &str| console.request(BeginSecondFactorRequest { password: password.into() });
    let wrong = console.sessions().begin_second_factor(begin("wrong")).await.unwrap_err();
    assert_eq!(wrong.code(), Code::Unauthenticated);
    let new = console.sessions().begin_second_factor(begin(PASSWORD)).await.unwrap().into_inner();
    assert!(
        new.uri.starts_with("otpauth://totp/NetGuard:alice") && new.uri.contains(&new.key),
        "{}",
        new.uri
    );
    let confirm =
        |code: String| console.request(ConfirmSecondFactorRequest { pending: new.pending.clone(), code });
    let wrong = console.sessions().confirm_second_factor(confirm("12345".into())).await.unwrap_err();
    assert_eq!(wrong.code(), Code::InvalidArgument);
    let step = netguard_cluster::wall_clock::now().as_secs() / 30;
    let confirmed = console.sessions().confirm_second_factor(confirm(app_code(&new.key, step))).await;
    Alice { console, key: new.key, step, recovery_codes: confirmed.unwrap().into_inner().codes }
}

async fn finish(console: &Console, pending: &str, code: &str) -> Result<SignInResponse, Code> {
    let request = FinishSignInRequest { pending: pending.into(), code: code.into(), browser: String::new() };
    let answer = console.sessions().finish_sign_in(console.request(request)).await;
    answer.map(Response::into_inner).map_err(|status| status.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_whole_cluster_accepts_each_code_once_and_limits_guesses() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let alice = enrol(&cluster, &console).await;
    let second = add_coordinator(&cluster, "second").await;
    let elsewhere = console.at(&second.running).await;

    let first_step = console.sign_in("alice", PASSWORD, "").await.unwrap();
    let pending = first_step.pending;
    assert_eq!((first_step.token.as_str(), first_step.session), ("", None));
    let next = app_code(&alice.key, alice.step + 1);
    assert_eq!(finish(&console, "00:99999999999:alice", &next).await, Err(Code::Unauthenticated));
    for code in [&next, &alice.recovery_codes[0]] {
        assert!(!finish(&console, &pending, code).await.unwrap().token.is_empty());
        assert_eq!(finish(&elsewhere, &pending, code).await, Err(Code::InvalidArgument));
    }
    for _ in 0..5 {
        assert_eq!(finish(&console, &pending, "guess").await, Err(Code::InvalidArgument));
    }
    assert_eq!(finish(&console, &pending, &alice.recovery_codes[1]).await, Err(Code::ResourceExhausted));

    let mut owner = cluster.owner().await;
    let people = owner.list_people(ListPeopleRequest::default()).await.unwrap().into_inner().people;
    assert_eq!((people[0].has_second_factor, people[0].recovery_codes_left), (true, 9));
    let audit = owner.list_audit(ListAuditRequest::default()).await.unwrap().into_inner();
    let shown = format!("{people:?} {audit:?}");
    assert!(shown.contains("alice by password and recovery code from 192.0.2.7"), "{shown}");
    assert!(!shown.contains(&alice.key) && !shown.contains(&alice.recovery_codes[0]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_need_the_code_until_another_owner_removes_the_factor() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let alice = enrol(&cluster, &console).await;
    let wrong = console.sign_in("alice", "wrong", "").await.unwrap_err();
    assert_eq!(wrong.message(), console.sign_in("nobody", "wrong", "").await.unwrap_err().message());

    let mut owner = cluster.owner().await;
    let person = SetPersonRequest { name: "alice".into(), ..SetPersonRequest::default() };
    let link =
        owner.set_person(SetPersonRequest { link: true, ..person.clone() }).await.unwrap().into_inner().link;
    assert_eq!(console.use_link(&link, "").await.unwrap_err().code(), Code::InvalidArgument);
    let with_code = UseLinkRequest { link, password: String::new(), code: alice.recovery_codes[0].clone() };
    console.sessions().use_link(console.request(with_code)).await.unwrap();

    let remove = SetPersonRequest { remove_second_factor: true, ..person };
    let own = alice.console.admin().set_person(alice.console.request(remove.clone())).await.unwrap_err();
    assert_eq!(own.code(), Code::FailedPrecondition);
    owner.set_person(remove).await.unwrap();
    assert!(!console.sign_in("alice", PASSWORD, "").await.unwrap().token.is_empty());
    let audit = owner.list_audit(ListAuditRequest::default()).await.unwrap().into_inner().entries;
    assert!(audit.iter().any(|entry| entry.action == "second_factor.remove" && entry.subject == "alice"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn renewing_recovery_codes_and_turning_off_need_the_password_and_a_code() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let Alice { console: own, recovery_codes: old, .. } = enrol(&cluster, &console).await;
    let with = |code: &str| own.request(PasswordAndCode { password: PASSWORD.into(), code: code.into() });
    let new = own.sessions().renew_recovery_codes(with(&old[0])).await.unwrap().into_inner().codes;
    let refused = own.sessions().remove_second_factor(with(&old[1])).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    own.sessions().remove_second_factor(with(&new[0])).await.unwrap();
    assert!(!console.sign_in("alice", PASSWORD, "").await.unwrap().token.is_empty());
}
