//! Changes about honeytokens.

use super::{
    Field,
    action::{Action, Input, Words, no_fields},
};
use crate::parts::Place;
use maud::html;
use netguard_proto::v1::{
    CreateHoneytokenRequest, RevokeHoneytokenRequest, preview_request::Change as Request,
};

/// Each kind, with its format unless that is the default.
const FORMS: [(&str, &str); 11] = [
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
    fields: |_, _| {
        vec![
            Field::subject("Place")
                .hint("Where you will put it, such as web-3:/root/.netrc. Each place gets its own."),
            Field::choice("as", "Form", FORMS),
            Field::text("host", "Endpoint").hint("The URL of a web decoy. Empty: an open one.").folded(),
        ]
    },
    title: |place, change| html! { "Create a honeytoken" @if !change.what.is_empty() { " for " (place) } },
    request: |Input { change, what: place, .. }| {
        let (kind, format) = change.get("as").split_once('-').unwrap_or((change.get("as"), ""));
        let [kind, format, endpoint] = [kind, format, change.get("host")].map(str::to_owned);
        Ok(Request::CreateHoneytoken(CreateHoneytokenRequest { kind, place, format, endpoint }))
    },
    preview: Words::of_cluster,
};

pub(super) const REVOKE: Action = Action {
    place: Place::Decoys,
    fields: no_fields,
    title: |id, _| html! { "Revoke the honeytoken " (id) },
    request: |input| Ok(Request::RevokeHoneytoken(RevokeHoneytokenRequest { id: input.what })),
    preview: Words::of_cluster,
};
