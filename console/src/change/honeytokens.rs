//! Changes about honeytokens.

use super::action::{Action, Choices, Form, Input, PendingWords, Trial, Words};
use crate::parts::{Place, prose};
use maud::html;
use netguard_proto::v1::{
    CreateHoneytokenRequest, RevokeHoneytokenRequest, preview_request::Change as Request,
};

/// Each kind, with its format unless that is the default.
const FORMS: Choices = &[
    ("login", "a login in .netrc"),
    ("login-env", "a login in a .env file"),
    ("key", "an API key in a .env file"),
    ("key-json", "an API key in JSON"),
    ("link", "a link"),
    ("link-html", "a link in HTML"),
    ("link-svg", "a link in SVG"),
    ("link-csv", "a link in CSV"),
    ("record", "a database record in SQL"),
    ("document", "a Word document"),
    ("document-pdf", "a PDF document"),
];

pub(super) const CREATE: Action = Action {
    place: Place::Decoys,
    form: Form { choices: FORMS, button: Some("Create it"), ..Form::SUBJECT },
    title: |place, change| html! { "Create a honeytoken" @if !change.what.is_empty() { " for " (place) } },
    request: |Input { change, what: place, .. }| {
        let (kind, format) = change.choice.split_once('-').unwrap_or((&change.choice, ""));
        let [kind, format, endpoint] = [kind, format, change.host.trim()].map(str::to_owned);
        Ok(Request::CreateHoneytoken(CreateHoneytokenRequest { kind, place, format, endpoint }))
    },
    preview,
};

pub(super) const REVOKE: Action = Action {
    place: Place::Decoys,
    form: Form::SUBJECT,
    title: |id, _| html! { "Revoke the honeytoken " (id) },
    request: |input| Ok(Request::RevokeHoneytoken(RevokeHoneytokenRequest { id: input.what })),
    preview,
};

pub(super) fn preview(Trial { preview, .. }: Trial<'_>) -> PendingWords<'_> {
    Words { effects: vec![html! { "Then " (prose(&preview.outcome)) "." }], ..Words::default() }.ready()
}
