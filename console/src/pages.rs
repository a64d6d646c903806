//! The pages, one module each.

mod access;
mod account;
mod alerts;
mod allowlist;
mod audit;
mod counts;
mod decisions;
mod decoys;
mod events;
mod explain;
mod framed;
mod history;
mod hosts;
mod intel;
mod models;
mod now;
mod oidc;
mod people;
mod policy;
mod preview;
mod quality;
mod search;
mod sign_in;
mod suspects;
mod top;
mod traffic;

use crate::{assets::asset, problem::Problem, rest, session::EVENTS, state::Console};
use axum::{
    Router,
    response::{IntoResponse as _, Response},
    routing::{get, post},
};
use http::{StatusCode, Uri};

/// Returns the routes of all pages.
pub(crate) fn routes(console: Console) -> Router<Console> {
    Router::new()
        .route("/ui/", get(now::show))
        .route("/ui/counts", get(counts::show))
        .route("/ui/top", get(top::show))
        .route("/ui/search", get(search::show))
        .route("/ui/explain", get(explain::show))
        .route("/ui/decisions", get(decisions::show))
        .route("/ui/allowlist", get(allowlist::show))
        .route("/ui/alerts", get(alerts::show))
        .route("/ui/alerts/test", post(alerts::test_channel))
        .route("/ui/history", get(history::show))
        .route("/ui/traffic", get(traffic::show))
        .route("/ui/suspects", get(suspects::show))
        .route("/ui/access", get(access::show))
        .route("/ui/intel", get(intel::show))
        .route("/ui/decoys", get(decoys::show))
        .route("/ui/models", get(models::show))
        .route("/ui/quality", get(quality::show))
        .route("/ui/hosts", get(hosts::show))
        .route("/ui/hosts/packets", post(hosts::capture::save))
        .route("/ui/policy", get(policy::show))
        .route("/ui/preview", get(preview::show).post(preview::submit))
        .route("/ui/audit", get(audit::show))
        .route("/ui/people", get(people::show))
        .route("/ui/account", get(account::show))
        .route("/ui/account/password", post(account::set_password))
        .route("/ui/account/second-factor", post(account::second_factor::begin))
        .route("/ui/account/second-factor/confirm", post(account::second_factor::confirm))
        .route("/ui/account/second-factor/renew", post(account::second_factor::renew))
        .route("/ui/account/second-factor/remove", post(account::second_factor::remove))
        .route("/ui/sign-in", get(sign_in::show).post(sign_in::sign_in))
        .route("/ui/sign-in/code", get(sign_in::show).post(sign_in::second_step::finish))
        .route("/ui/link/{secret}", get(sign_in::show_link).post(sign_in::use_link))
        .route("/ui/oidc", get(oidc::begin))
        .route("/ui/oidc/callback", get(oidc::finish))
        .route("/ui/sign-out", post(sign_in::sign_out))
        .route(EVENTS, get(events::events))
        .route("/ui/assets/{name}", get(asset))
        .layer(axum::middleware::from_fn_with_state(console, framed::problems))
}

/// Answers requests for addresses that do not exist.
pub(crate) async fn not_found(uri: Uri) -> Response {
    if uri.path().starts_with("/ui/") {
        return Problem::NotFound.into_response();
    }
    if rest::is_below(uri.path()) {
        return rest::not_found().into_response();
    }
    (StatusCode::NOT_FOUND, "there is nothing at this address\n").into_response()
}
