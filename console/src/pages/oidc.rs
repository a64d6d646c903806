//! `/ui/oidc`: signing in at an OpenID Connect provider. The coordinators redeem its code and decide who that is; the console only leads the
//! browser there and back.

use super::sign_in::{Next, sign_in_again, signed_in};
use crate::{client::Client, problem::Problem, session::cookie, state::Console};
use axum::{
    Extension,
    extract::{Query, State},
    response::{IntoResponse as _, Redirect, Response},
};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use http::{HeaderMap, header::SET_COOKIE};
use netguard_proto::v1::{BeginOidcRequest, FinishOidcRequest};
use serde::Deserialize;
use tonic::{Code, Status};

/// Where the provider sends browsers back to.
const CALLBACK: &str = "/ui/oidc/callback";
/// Longest address of a page to open afterwards, in bytes. Browsers drop a cookie of more than 4,096.
const MAX_NEXT: usize = 2_000;

/// What the provider adds to the address.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ProviderAnswer {
    code: String,
    state: String,
    /// Why nobody signed in, such as `access_denied`.
    error: String,
}

/// Answers `GET /ui/oidc`: leads to the provider, which comes back within 10 minutes.
pub(super) async fn begin(
    State(console): State<Console>,
    Extension(client): Extension<Client>,
    Query(Next { next }): Query<Next>,
) -> Result<Response, Problem> {
    if console.public_url.is_empty() {
        let why =
            "The console does not know its own address. An owner has to set `public_url` in its settings.";
        return sign_in_again(&console, client, &next, why).await;
    }
    let request = BeginOidcRequest { redirect_uri: format!("{}{CALLBACK}", console.public_url) };
    let begun = match console.cluster.without_person(Some(client)).begin_oidc(request).await {
        Ok(begun) => begun.into_inner(),
        Err(status) => return sign_in_again(&console, client, &next, reason(&status)).await,
    };
    // The page to open afterwards cannot be in the redirect, since its whole address is registered with the provider.
    let next = Some(next).filter(|next| next.len() <= MAX_NEXT).unwrap_or_default();
    let pending = format!("{}~{}", begun.pending, BASE64_URL_SAFE_NO_PAD.encode(next));
    let pending = cookie::OIDC.at(client.port).set(&pending);
    let pending =
        pending.ok_or_else(|| Problem::Failed("the coordinator sent an invalid state".to_owned()))?;
    let mut response = Redirect::to(&begun.url).into_response();
    response.headers_mut().append(SET_COOKIE, pending);
    Ok(response)
}

/// Answers `GET /ui/oidc/callback`. Whatever goes wrong, the person can go on with a password.
pub(super) async fn finish(
    State(console): State<Console>,
    Extension(client): Extension<Client>,
    headers: HeaderMap,
    Query(answer): Query<ProviderAnswer>,
) -> Result<Response, Problem> {
    let pending = cookie::OIDC.at(client.port).read(&headers).and_then(|pending| pending.rsplit_once('~'));
    let (pending, next) = pending.unwrap_or_default();
    let next = BASE64_URL_SAFE_NO_PAD.decode(next).ok().and_then(|next| String::from_utf8(next).ok());
    let next = next.unwrap_or_default();
    let why = if pending.is_empty() {
        "The sign-in took longer than 10 minutes, or began in another browser."
    } else if !answer.error.is_empty() {
        "The provider has signed nobody in."
    } else {
        let request =
            FinishOidcRequest { code: answer.code, state: answer.state, pending: pending.to_owned() };
        match console.cluster.without_person(Some(client)).finish_oidc(request).await {
            Ok(answer) => {
                let mut response = signed_in(&answer.into_inner(), client, &next)?;
                if let Some(used) = cookie::OIDC.at(client.port).delete() {
                    response.headers_mut().append(SET_COOKIE, used);
                }
                return Ok(response);
            }
            Err(status) => {
                tracing::info!(why = status.message(), "a sign-in at the OpenID Connect provider failed");
                reason(&status)
            }
        }
    };
    sign_in_again(&console, client, &next, why).await
}

/// Says why the cluster signed nobody in.
fn reason(status: &Status) -> &'static str {
    match status.code() {
        Code::Unavailable | Code::DeadlineExceeded => {
            "The provider does not answer now. Use your password, or try again later."
        }
        Code::ResourceExhausted => {
            "Too many users sign in at the provider now. Use your password, or try again in a minute."
        }
        _ => {
            "The provider's answer was not accepted, or you have no role here. The log of the coordinators says why."
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Browser, FakeCoordinator, session};
    use netguard_proto::v1;
    use tonic::Status;

    #[tokio::test]
    async fn a_browser_goes_to_the_provider_and_comes_back_signed_in() {
        let fake = FakeCoordinator::start().await;
        fake.answer("GetSignInOptions", |_: v1::GetSignInOptionsRequest| Ok(v1::SignInOptions::default()));
        fake.answer("BeginOidc", |request: v1::BeginOidcRequest| {
            assert!(request.redirect_uri.ends_with("/ui/oidc/callback"), "{}", request.redirect_uri);
            let url = "https://id.example/authorize?state=s".to_owned();
            Ok(v1::BeginOidcResponse { url, pending: "state.nonce~verifier".into() })
        });
        fake.answer("FinishOidc", |request: v1::FinishOidcRequest| {
            if (request.state.as_str(), request.pending.as_str()) != ("s", "state.nonce~verifier") {
                return Err(Status::unauthenticated("wrong state"));
            }
            let session = Some(session("admin:viewer"));
            Ok(v1::SignInResponse { token: "new-session".into(), session, ..v1::SignInResponse::default() })
        });
        let mut browser = Browser::open(&fake).await;
        browser.set("cookie", "");
        browser.set("sec-fetch-site", "cross-site");
        let begun = browser.get("/ui/oidc?next=/ui/alerts").await;
        assert_eq!(begun.header("location"), "https://id.example/authorize?state=s");
        let pending = begun.header("set-cookie").split(';').next().unwrap().to_owned();
        let long = browser.get(&format!("/ui/oidc?next=/ui/{}", "x".repeat(4_000))).await;
        assert!(long.header("set-cookie").len() < 4_096, "browsers would drop it");
        browser.set("cookie", &pending);
        let back = browser.get("/ui/oidc/callback?code=c&state=s").await;
        assert_eq!((back.status.as_u16(), back.header("location")), (303, "/ui/alerts"));
        for (address, why) in [
            ("/ui/oidc/callback?code=c&state=forged", "was not accepted"),
            ("/ui/oidc/callback?error=access_denied&state=s", "has signed nobody in"),
        ] {
            let failed = browser.get(address).await;
            assert!(failed.status == 403 && failed.text().contains(why), "{}", failed.text());
        }
        browser.set("cookie", "");
        assert!(
            browser
                .get("/ui/oidc/callback?code=c&state=s")
                .await
                .text()
                .contains("took longer than 10 minutes")
        );
    }
}
