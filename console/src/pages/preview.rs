//! `/ui/preview?act=…`: the dialog of every change, with one form, its preview and one button.
//!
//! Invariant: a change is made only of the fields that the form sends, and only if the person has seen the preview of
//! exactly these values and the cluster still finds the same outcome. Otherwise the dialog is shown again.

mod dialog;
mod form;
mod outcome;
mod result;
mod seen;

use crate::{problem::Problem, session::Visitor};
use axum::{Form, extract::RawQuery, response::Response};
use dialog::{Dialog, Parameters};
use maud::html;
use seen::Seen;

/// Answers `GET /ui/preview`, and changes nothing.
pub(super) async fn show(visitor: Visitor, RawQuery(query): RawQuery) -> Result<Response, Problem> {
    let parameters =
        Parameters(form_urlencoded::parse(query.unwrap_or_default().as_bytes()).into_owned().collect());
    Dialog::read(&visitor, &parameters, 0).await?.show(None).await
}

/// Answers the form. Without the seal of a preview, as the script sends it while a person types, it changes nothing.
pub(super) async fn submit(
    visitor: Visitor,
    Form(sent): Form<Vec<(String, String)>>,
) -> Result<Response, Problem> {
    let parameters = Parameters(sent);
    let show = async |notice| Dialog::read(&visitor, &parameters, 0).await?.show(notice).await;
    let Some((seen, has_expired)) = Seen::open(&visitor, &parameters)? else { return show(None).await };
    let dialog = Dialog::read(&visitor, &parameters, seen.policy_version).await?;
    if seen.fields != dialog.digest() || !seen.has_effect() {
        return show(Some(
            html! { "Nothing has been changed. Check the fields and the preview, then press the button." },
        ))
        .await;
    }
    let outcomes = dialog.outcomes(seen.request, false).await?;
    let is_repeated = outcomes.iter().any(outcome::Outcome::is_repeated);
    if is_repeated || (!has_expired && seen.has_outcomes(&outcomes)) {
        return result::carry_out(dialog, &seen, outcomes).await;
    }
    // A change with a new secret is not recognised when the script sends it again.
    show(Some(html! {
        @if !parameters.get("again").is_empty() {
            "The connection was lost, and the change may have been made: " a href="/ui/audit" { "Audit" } " lists it if so."
        } @else if has_expired { "This preview was an hour old, so nothing was done." }
        @else { "Something has changed since you looked, so nothing was done." }
        " This is what would happen now."
    }))
    .await
}

#[cfg(test)]
mod tests;
