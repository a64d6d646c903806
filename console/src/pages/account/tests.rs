//! What people change about their own account.

use crate::testing::{Browser, FakeCoordinator, HOSTILE, session};
use netguard_proto::v1;
use tonic::Status;

async fn cluster() -> FakeCoordinator {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListPeople", |request: v1::ListPeopleRequest| {
        let other = v1::Session {
            id: "0a".into(),
            address: HOSTILE.into(),
            current: false,
            ..session("admin:owner")
        };
        let sessions = vec![session("admin:owner"), other];
        let person = v1::Person { name: request.name, sessions, ..v1::Person::default() };
        Ok(v1::ListPeopleResponse { people: vec![person], ..v1::ListPeopleResponse::default() })
    });
    fake.answer("ListApiTokens", |_: v1::ListApiTokensRequest| {
        let token = v1::ApiToken { name: "backup".into(), ..v1::ApiToken::default() };
        Ok(v1::ListApiTokensResponse { tokens: vec![token] })
    });
    fake
}

#[tokio::test]
async fn a_person_sees_all_own_sessions_and_tokens() {
    let page = Browser::open(&cluster().await).await.get("/ui/account").await;
    let text = page.text();
    assert!(
        text.contains("this browser") && text.contains("Sign out there") && text.contains("backup"),
        "{text}"
    );
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
}

#[tokio::test]
async fn a_new_token_is_shown_once_and_never_to_another_website() {
    let fake = cluster().await;
    fake.answer("CreateApiToken", |request: v1::CreateApiTokenRequest| {
        assert_eq!((request.name.as_str(), request.ttl_seconds), ("ci", 90 * 86_400));
        Ok(v1::CreateApiTokenResponse { token: "the-secret".into(), created: None })
    });
    let mut browser = Browser::open(&fake).await;
    for call in ["Preview", "ListAgents"] {
        fake.answer(call, |(): ()| Ok(()));
    }
    let dialog = browser.get("/ui/preview?act=create-api-token&what=ci").await;
    assert!(browser.press(&dialog, &[]).await.text().contains("the-secret"));
    assert!(!browser.get("/ui/account").await.body.contains("the-secret"));
    browser.set("sec-fetch-site", "cross-site");
    assert_eq!(browser.press(&dialog, &[]).await.status, 403);
    assert_eq!(fake.calls("CreateApiToken"), 1);
    fake.sign_in_viewer();
    assert!(!browser.get("/ui/preview?act=create-api-token").await.text().contains("everything"));
}

#[tokio::test]
async fn a_password_that_is_refused_says_why() {
    let fake = cluster().await;
    fake.answer("SetPassword", |request: v1::SetPasswordRequest| -> Result<v1::SetPasswordResponse, _> {
        Err(match request.current.as_str() {
            "wrong" => Status::unauthenticated("this name and password do not match"),
            _ => Status::invalid_argument("a password has at least 12 characters"),
        })
    });
    let browser = Browser::open(&fake).await;
    let differ = browser.post("/ui/account/password", &[("new", "a"), ("repeated", "b")]).await;
    assert!(differ.text().contains("the two new passwords differ") && fake.calls("SetPassword") == 0);
    let short = browser.post("/ui/account/password", &[("new", "a"), ("repeated", "a")]).await;
    assert!(short.status == 422 && short.text().contains("at least 12 characters"), "{}", short.text());
    let form = [("current", "wrong"), ("new", "a"), ("repeated", "a")];
    let wrong = browser.post("/ui/account/password", &form).await;
    assert!(wrong.text().contains("the current password is not right"), "{:?}", wrong.headers);
}

#[tokio::test]
async fn a_second_factor_is_on_only_after_the_right_code_and_shows_its_recovery_codes_once() {
    const URI: &str = "otpauth://totp/NetGuard:alice?secret=GEZDGNBV&issuer=NetGuard";
    let fake = cluster().await;
    fake.answer("BeginSecondFactor", |request: v1::BeginSecondFactorRequest| {
        match request.password.as_str() {
            "right" => {
                Ok(v1::NewSecondFactor { key: "GEZDGNBV".into(), uri: URI.into(), pending: "signed".into() })
            }
            _ => Err(Status::unauthenticated("this name and password do not match")),
        }
    });
    fake.answer("ConfirmSecondFactor", |request: v1::ConfirmSecondFactorRequest| {
        match request.code.as_str() {
            "123456" => Ok(v1::RecoveryCodes { codes: vec!["abcd-efgh".into()] }),
            _ => Err(Status::invalid_argument("wrong code")),
        }
    });
    let browser = Browser::open(&fake).await;
    let refused = browser.post("/ui/account/second-factor", &[("password", "wrong")]).await;
    assert!(refused.text().contains("the current password is not right"), "{}", refused.text());
    let key = browser.post("/ui/account/second-factor", &[("password", "right")]).await;
    assert!(key.body.contains("<svg class=\"qr\"") && !key.body.contains("style="), "{}", key.body);
    assert!(key.text().contains(URI) && key.hidden_field("pending") == "signed", "{}", key.text());
    let form = |code: &'static str| [("pending", "signed"), ("key", HOSTILE), ("uri", URI), ("code", code)];
    let wrong = browser.post("/ui/account/second-factor/confirm", &form("000000")).await;
    assert!(wrong.status == 422 && wrong.text().contains(URI) && !wrong.body.contains("<script>alert"));
    let right = browser.post("/ui/account/second-factor/confirm", &form("123456")).await;
    assert!(right.text().contains("abcd-efgh"), "{}", right.text());
    assert!(!browser.get("/ui/account").await.body.contains("abcd-efgh"));
}
