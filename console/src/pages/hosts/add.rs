//! *Add a host*, and the join tokens that are open.

use crate::{
    change::{Act, Change},
    parts::{actor, counted, prose},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::{
    json::{Status, Tokens},
    v1::ListTokensRequest,
};
use std::net::SocketAddr;

/// Join tokens that are listed.
const MAX_TOKENS: usize = 20;

/// Returns whether the only coordinator listens on loopback, as that of `netguard run` does.
pub(super) fn is_alone(status: &Status) -> bool {
    let is_loopback = |address: &str| address.parse::<SocketAddr>().is_ok_and(|it| it.ip().is_loopback());
    matches!(status.coordinators.as_slice(), [only] if is_loopback(&only.agent_address))
}

pub(super) fn section(visitor: &Visitor, status: &Status) -> Html {
    html! {
        section #add {
            h2 { "Add a host" }
            @if is_alone(status) {
                p { "Other hosts cannot reach this one yet. First run " code { "sudo netguard init" } " on it." }
            } @else {
                p { "A host joins with one command. Owners get it here, or from " (prose("`netguard token create`")) "." }
                @if visitor.is_owner() { p { a.button href=(Change::new(Act::AddHost, "").preview_link()) { "Create the command …" } } }
            }
        }
    }
}

/// Lists the join tokens that can still be used, for owners.
pub(super) async fn open_tokens(visitor: &Visitor) -> Html {
    if !visitor.is_owner() {
        return Html::default();
    }
    let listed = visitor.cluster().list_tokens(ListTokensRequest {}).await;
    let mut open = listed.map(|it| Tokens::from(it.into_inner()).tokens).unwrap_or_default();
    open.retain(|token| token.state == "open");
    html! {
        section #tokens data-part {
            @if !open.is_empty() {
                h2 { "Open invitations" }
                ul.lines {
                    @for token in open.iter().rev().take(MAX_TOKENS) {
                        li.with-action {
                            span {
                                "A token for " (counted(token.uses.saturating_sub(token.spent), &token.role)) " expires " (visitor.now.until(token.expires_at_us)) ". "
                                small { (text(&token.id)) ", by " (actor(&token.created_by)) }
                            }
                            a.button href=(Change::new(Act::RevokeToken, &token.id).preview_link()) { "Withdraw" span.hidden { " " (text(&token.id)) } " …" }
                        }
                    }
                }
                @if open.len() > MAX_TOKENS { p.hint { (prose("`netguard token list` has the others.")) } }
            }
        }
    }
}
