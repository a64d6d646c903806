//! Marks a peer of a host as expected, or removes the mark.

use super::{
    Change, Field,
    action::{Action, Input, Words},
};
use crate::{parts::Place, untrusted::text};
use maud::{Html, html};
use netguard_proto::v1::{ExpectPeerRequest, preview_request::Change as Request};

pub(super) const EXPECT: Action = Action {
    place: Place::Suspects,
    fields: |_, _| vec![Field::hidden("host"), Field::reason()],
    title: |peer, change| html! { "Expect " (peer) " on " (hosts(change)) },
    request: |input| Ok(request(input, false)),
    preview: |_| Words::effect("Its entries leave the list. An alert that has no other reason ends.").ready(),
};

pub(super) const UNEXPECT: Action = Action {
    place: Place::Suspects,
    fields: |_, _| vec![Field::hidden("host")],
    title: |peer, change| html! { "No longer expect " (peer) " on " (hosts(change)) },
    request: |input| Ok(request(input, true)),
    preview: |_| Words::effect("Its indicators count again.").ready(),
};

fn hosts(change: &Change) -> Html {
    text(change.given("host").as_deref().unwrap_or("all hosts"))
}

fn request(Input { what: peer, reason, change, .. }: Input<'_>, remove: bool) -> Request {
    Request::ExpectPeer(ExpectPeerRequest {
        peer,
        host: change.get("host").to_owned(),
        reason,
        remove,
        owner: String::new(),
    })
}
