//! `/ui/account`: one's own sessions, password, second factor and API tokens. The forms that take the password have no preview.

pub(super) mod second_factor;

use crate::{
    change::{Act, Change},
    parts::{Place, Tone, badge, head, page, prose},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::{
    Form,
    response::{IntoResponse as _, Response},
};
use http::StatusCode;
use maud::{Html, html};
use netguard_proto::{
    json::{ApiToken, Session},
    v1::{ListApiTokensRequest, SetPasswordRequest},
};
use serde::Deserialize;
use tonic::{Code, Status};

pub(super) async fn show(visitor: Visitor) -> Result<Response, Problem> {
    Ok(account(&visitor, &Html::default()).await?.into_response())
}

/// Returns the page, with the result of a change at its top.
async fn account(visitor: &Visitor, result: &Html) -> Result<Html, Problem> {
    let (people, tokens) = tokio::try_join!(visitor.people(&visitor.name), visitor.api_tokens())?;
    let person = people.people.into_iter().next();
    let person = person.ok_or_else(|| Problem::SignedOut { next: String::new() })?;
    let title = html! { (text(&visitor.name)) " " (badge(Tone::Info, visitor.role.name().trim_start_matches("admin:"))) };
    let sign_out = html! { form method="post" action="/ui/sign-out" { button { "Sign out" } } };
    let main = html! {
        (head(&title, &sign_out))
        (result)
        @if person.issuer.is_empty() {
            div.columns {
                section { h2 { "Password" } (password_form(person.has_password)) }
                (second_factor::card(&person))
            }
        } @else {
            section { h2 { "Password and second factor" } p { "You sign in at " (text(&person.issuer)) ". Change both there." } }
        }
        section #sessions data-part { h2 { "Where you are signed in" } (session_table(visitor, &person.sessions)) }
        section {
            div.head { h2 { "API tokens" } a.button href=(Change::new(Act::CreateApiToken, "").preview_link()) { "Create an API token …" } }
            section #tokens data-part { (token_table(visitor, &tokens)) }
        }
    };
    // The answer to a form has an address that cannot be read again.
    let topics = if result.clone().into_string().is_empty() { "people" } else { "" };
    Ok(page(visitor, Place::Account, "Account", topics, &main))
}

fn session_table(visitor: &Visitor, sessions: &[Session]) -> Html {
    let now = visitor.now;
    html! {
        ul.lines.entries {
            @for session in sessions {
                li {
                    div {
                        strong { @if session.address.is_empty() { "A browser" } @else { (text(&session.address)) } }
                        @if session.current { " " (badge(Tone::Good, "this browser")) }
                        br;
                        small { "Since " (now.clock(session.started_at_us)) ", last used " (now.since(session.last_used_at_us)) }
                    }
                    @if !session.current { (end_session(&session.id, "Sign out there")) }
                }
            }
        }
        div.actions { (end_session("", "Sign out everywhere")) }
    }
}

fn end_session(id: &str, label: &str) -> Html {
    html! { a.button href=(Change::new(Act::EndSession, id).preview_link()) { (label) " …" } }
}

fn password_form(has_password: bool) -> Html {
    html! {
        form.fields method="post" action="/ui/account/password" {
            @if has_password {
                label for="current" { "Current password" }
                input #current type="password" name="current" autocomplete="current-password" required;
            }
            label for="new" { "New password" }
            input #new type="password" name="new" autocomplete="new-password" required;
            label for="repeated" { "Repeat it" }
            input #repeated type="password" name="repeated" autocomplete="new-password" required;
            button { "Change the password" }
        }
    }
}

fn token_table(visitor: &Visitor, tokens: &[ApiToken]) -> Html {
    let now = visitor.now;
    html! {
        @if tokens.is_empty() { p.quiet { "You have none. Programs need one for the API." } }
        ul.lines.entries {
            @for token in tokens {
                li {
                    div {
                        strong { (text(&token.name)) } " " (badge(Tone::Neutral, token.role.trim_start_matches("admin:")))
                        br;
                        small {
                            "Expires " (now.until(token.expires_at_us)) ", "
                            @if token.last_used_at_us > 0 { "last used " (now.since(token.last_used_at_us)) } @else { "never used" }
                        }
                    }
                    a.button href=(Change::new(Act::RevokeApiToken, &token.name).preview_link()) { "Revoke" span.hidden { " " (text(&token.name)) } " …" }
                }
            }
        }
    }
}

fn done(words: &str) -> Html {
    html! { p.done role="status" { (words) } }
}

/// Returns the page with the reason why a form had no effect.
async fn refused(visitor: &Visitor, problem: Problem) -> Result<Response, Problem> {
    let Problem::Refused(why) = problem else { return Err(problem) };
    let page = account(visitor, &html! { p.problem role="alert" { (prose(&why)) "." } }).await?;
    Ok((StatusCode::UNPROCESSABLE_ENTITY, page).into_response())
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct PasswordForm {
    current: String,
    new: String,
    repeated: String,
}

/// Answers `POST /ui/account/password`.
pub(super) async fn set_password(
    visitor: Visitor,
    Form(PasswordForm { current, new, repeated }): Form<PasswordForm>,
) -> Result<Response, Problem> {
    if new != repeated {
        return refused(&visitor, Problem::Refused("the two new passwords differ".to_owned())).await;
    }
    let request = SetPasswordRequest { current, new };
    match visitor.console.cluster.session_of(&visitor.credential).set_password(request).await {
        Ok(_) => {
            let result = done("Your password is changed, and you are signed out everywhere else.");
            Ok(account(&visitor, &result).await?.into_response())
        }
        Err(status) => refused_with_password(&visitor, status).await,
    }
}

/// As [`refused`], for a form with the current password.
async fn refused_with_password(visitor: &Visitor, status: Status) -> Result<Response, Problem> {
    // If the session has ended meanwhile, the page says so.
    let wrong = || Problem::Refused("the current password is not right".to_owned());
    let problem = if status.code() == Code::Unauthenticated { wrong() } else { status.into() };
    refused(visitor, problem).await
}

impl Visitor {
    /// Returns the person's own API tokens.
    async fn api_tokens(&self) -> Result<Vec<ApiToken>, Problem> {
        let tokens = self.cluster().list_api_tokens(ListApiTokensRequest::default()).await?.into_inner();
        Ok(tokens.tokens.into_iter().map(ApiToken::from).collect())
    }
}

#[cfg(test)]
mod tests;
