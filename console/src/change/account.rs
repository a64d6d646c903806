//! Changes about the person's own API tokens and sessions.

use super::{
    Field,
    action::{Action, Input, Words, no_fields},
};
use crate::parts::Place;
use maud::html;
use netguard_core::identity::Role;
use netguard_proto::v1::{
    CreateApiTokenRequest, EndSessionsRequest, RevokeApiTokenRequest, preview_request::Change as Request,
};

pub(super) const CREATE_TOKEN: Action = Action {
    place: Place::Account,
    fields: |_, known| {
        let is_owner = known.own_role == Some(Role::AdminOwner);
        let roles = [
            Some(("admin:viewer", "read")),
            (is_owner || known.own_role == Some(Role::AdminOperator))
                .then_some(("admin:operator", "also block and allow")),
            is_owner.then_some(("admin:owner", "do everything")),
            Some(("taxii", "only read TAXII")),
        ];
        vec![
            Field::subject("Name"),
            Field::choice("as", "It may", roles.into_iter().flatten()),
            Field::duration([("90d", "90 days"), ("1d", "1 day"), ("30d", "30 days"), ("365d", "a year")]),
        ]
    },
    title: |name, _| html! { "Create the API token " (name) },
    request: |Input { change, seconds: ttl_seconds, .. }| {
        let (name, role) = (change.name("what")?, change.get("as").to_owned());
        Ok(Request::CreateApiToken(CreateApiTokenRequest { name, person: String::new(), role, ttl_seconds }))
    },
    preview: Words::of_cluster,
};

pub(super) const REVOKE_TOKEN: Action = Action {
    place: Place::Account,
    fields: no_fields,
    title: |name, _| html! { "Revoke the API token " (name) },
    request: |input| {
        Ok(Request::RevokeApiToken(RevokeApiTokenRequest {
            name: input.what,
            ..RevokeApiTokenRequest::default()
        }))
    },
    preview: |_| {
        Words::effect("Programs that use it are refused within 5 seconds. This cannot be undone.").ready()
    },
};

pub(super) const END_SESSION: Action = Action {
    title: |_, change| html! { @if change.what.is_empty() { "Sign out everywhere" } @else { "Sign that browser out" } },
    request: |input| {
        Ok(Request::EndSessions(EndSessionsRequest { session: input.what, ..EndSessionsRequest::default() }))
    },
    preview: |_| Words::effect("It takes effect within 5 seconds. API tokens go on working.").ready(),
    ..REVOKE_TOKEN
};
