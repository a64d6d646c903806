//! Adds, removes, renames, replaces and labels a host.

use super::{
    Field, Wrong,
    action::{Action, Input, Words, no_fields},
};
use crate::{
    parts::{Place, counted},
    untrusted::text,
};
use maud::html;
use netguard_core::identity::Token;
use netguard_proto::{
    hosts::parse_label,
    v1::{self, preview_request::Change as Request},
};

pub(super) const REMOVE: Action = Action {
    place: Place::Hosts,
    fields: no_fields,
    title: |host, _| html! { "Remove the host " (host) },
    request: |input| Ok(Request::RemoveHost(v1::RemoveHostRequest { name: input.what })),
    preview: Words::of_cluster,
};

pub(super) const ADD: Action = Action {
    fields: |_, _| {
        let endings = [("alert", "raises an alert"), ("leave", "leaves the fleet, for autoscaling")];
        vec![
            Field::text("uses", "Number of hosts").initially("1").required().blamed(),
            Field::duration([("1h", "1 hour"), ("1d", "1 day"), ("30d", "30 days")]),
            Field::choice("gone", "A host that is gone", endings).folded(),
        ]
    },
    title: |_, change| html! { "Invite " (counted(change.get("uses").parse::<u32>().unwrap_or(1), "host")) },
    request: |Input { change, seconds: ttl_seconds, .. }| {
        let uses = change.whole::<u32>("uses")?.filter(|uses| *uses > 0);
        Ok(Request::CreateToken(v1::CreateTokenRequest {
            role: Token::HOST.to_owned(),
            name: String::new(),
            ttl_seconds,
            uses: uses.ok_or_else(|| Wrong::at("uses", "write a whole number from 1 on"))?,
            ephemeral: change.get("gone") == "leave",
        }))
    },
    preview: |_| {
        Words::effect("You get a command and a token. Each host then appears under its host name.").ready()
    },
    ..REMOVE
};

pub(super) const RENAME: Action = Action {
    fields: |_, _| vec![Field::text("to", "New name").required().blamed()],
    title: |host, change| html! { "Rename " (host) @if let Some(to) = change.given("to") { " to " (text(&to)) } },
    request: |Input { what: name, change, .. }| {
        Ok(Request::RenameHost(v1::RenameHostRequest { name, to: change.name("to")? }))
    },
    ..REMOVE
};

pub(super) const LABEL: Action = Action {
    fields: |_, _| {
        vec![
            Field::text("labels", "Labels")
                .hint("KEY=VALUE sets one, and KEY- removes it.")
                .required()
                .blamed(),
        ]
    },
    title: |host, _| html! { "Change the labels of " (host) },
    request: |Input { what: name, change, .. }| {
        let labels = change.list("labels").map(parse_label).collect::<Result<_, _>>();
        let labels = labels.map_err(|why| Wrong::at("labels", why))?;
        Ok(Request::LabelHost(v1::LabelHostRequest { name, labels, ..Default::default() }))
    },
    ..REMOVE
};

pub(super) const REPLACE: Action = Action {
    title: |host, _| html! { "Replace the machine of " (host) },
    request: |input| {
        Ok(Request::ReplaceHost(v1::ReplaceHostRequest { name: input.what, ..Default::default() }))
    },
    preview: |_| {
        Words::effect("You get a command for the new machine. Until it has run, the present one stays.")
            .ready()
    },
    ..REMOVE
};

pub(super) const REVOKE_TOKEN: Action = Action {
    title: |id, _| html! { "Withdraw the token " (id) },
    request: |input| Ok(Request::RevokeToken(v1::RevokeTokenRequest { id: input.what })),
    preview: |_| Words::effect("No further host can join with it. Those that have joined stay.").ready(),
    ..REMOVE
};
