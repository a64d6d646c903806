//! Removes, renames, replaces and labels a host. `Change::host` has its new name, or its labels.

use super::action::{Action, Form, Input, Words};
use super::honeytokens::preview;
use crate::{parts::Place, problem::Problem, untrusted::text};
use maud::html;
use netguard_proto::{
    hosts::parse_label,
    v1::{self, preview_request::Change as Request},
};

pub(super) const REMOVE: Action = Action {
    place: Place::Hosts,
    form: Form::SUBJECT,
    title: |host, _| html! { "Remove the host " (host) },
    request: |input| Ok(Request::RemoveHost(v1::RemoveHostRequest { name: input.what })),
    preview,
};

pub(super) const RENAME: Action = Action {
    title: |host, change| html! { "Rename " (host) " to " (text(&change.host)) },
    request: |Input { what: name, change, .. }| {
        Ok(Request::RenameHost(v1::RenameHostRequest { name, to: change.host.trim().to_owned() }))
    },
    ..REMOVE
};

pub(super) const LABEL: Action = Action {
    title: |host, _| html! { "Change the labels of " (host) },
    request: |Input { what: name, change, .. }| {
        let labels =
            change.host.replace(',', " ").split_whitespace().map(parse_label).collect::<Result<_, _>>();
        Ok(Request::LabelHost(v1::LabelHostRequest {
            name,
            labels: labels.map_err(Problem::Refused)?,
            ..Default::default()
        }))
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
