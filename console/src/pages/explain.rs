//! `/ui/explain?what=`: why something is blocked or not, since when, where it holds, and how to undo it.

mod decision;

use crate::{
    parts::{Moment, Place, conversations, counted, flows_of, link, page},
    problem::Problem,
    session::Visitor,
    untrusted::{sentence, text},
};
use axum::{
    extract::Query,
    response::{IntoResponse as _, Response},
};
use decision::decision_details;
use http::StatusCode;
use maud::{Markup, html};
use netguard_core::{net::Prefix, subject::Subject};
use netguard_proto::json::{ExplainedDecision, Explanation};
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Question {
    /// An address, prefix, service, account, host, or the id of a decision.
    what: String,
}

pub(super) async fn show(
    visitor: Visitor,
    Query(Question { what }): Query<Question>,
) -> Result<Response, Problem> {
    let what = what.trim();
    let explanation = match visitor.explain(what).await {
        Ok(explanation) => explanation,
        Err(Problem::Refused(why)) => return Ok(not_understood(&visitor, what, &why)),
        Err(other) => return Err(other),
    };
    let target = target(what, &explanation);
    // Only sources have flows of their own.
    let flows = match target.parse::<Prefix>() {
        Ok(_) => Some(visitor.flows(flows_of(target)).await),
        Err(_) => None,
    };
    let main = html! {
        section #explanation data-part {
            (headline(target, &explanation, visitor.now))
            (actions(&visitor, target, &explanation))
            @if !explanation.notes.is_empty() {
                ul { @for note in &explanation.notes { li { (text(note)) } } }
            }
            @for explained in &explanation.decisions { (decision_details(explained, visitor.now)) }
        }
        @if let Some(flows) = &flows {
            section #flows data-part {
                h2 { "Who talked with " (text(target)) }
                (conversations(flows, visitor.now))
            }
        }
    };
    Ok(page(&visitor, Place::Other, target, "decisions allowlist hosts rollouts policy", &main)
        .into_response())
}

/// Returns the page for a text that names nothing.
fn not_understood(visitor: &Visitor, what: &str, why: &str) -> Response {
    let main = html! {
        h1 { "What do you want to know about?" }
        @if !what.is_empty() { p.problem role="alert" { (sentence(why)) "." } }
        ul {
            li { "an address or prefix, such as " code { "203.0.113.7" } " or " code { "198.51.100.0/24" } }
            li { "a service, such as " code { "tcp/10.0.0.24:80" } }
            li { "a host or an account, such as " code { "host:web-1" } " or " code { "account:alice" } }
            li { "the id of a decision" }
        }
        p { "Type it into the field at the top of the page." }
    };
    let status = if what.is_empty() { StatusCode::OK } else { StatusCode::UNPROCESSABLE_ENTITY };
    (status, page(visitor, Place::Other, "Explain", "", &main)).into_response()
}

/// Returns what the explanation is about. For the id of a decision, that is the decision's target.
fn target<'a>(what: &'a str, explanation: &'a Explanation) -> &'a str {
    let is_id = what.len() == 32 && what.bytes().all(|byte| byte.is_ascii_hexdigit());
    match explanation.decisions.first() {
        Some(explained) if is_id => &explained.decision.target,
        _ => what,
    }
}

fn active(explanation: &Explanation) -> impl Iterator<Item = &ExplainedDecision> {
    explanation.decisions.iter().filter(|explained| explained.active)
}

/// Returns the active decision about the whole target that matters most: one that is enforced, else one that is only shown.
fn leading<'a>(target: &str, explanation: &'a Explanation) -> Option<&'a ExplainedDecision> {
    let whole = || active(explanation).filter(|explained| includes(&explained.decision.target, target));
    whole().find(|explained| !explained.decision.simulated).or_else(|| whole().next())
}

/// Returns whether a decision about `decided` holds for the whole target. That of a prefix may be about a few of its addresses.
fn includes(decided: &str, target: &str) -> bool {
    match (decided.parse::<Prefix>(), target.parse::<Prefix>()) {
        (Ok(decided), Ok(target)) => {
            decided.prefix_len() <= target.prefix_len() && decided.contains(target.address())
        }
        _ => true,
    }
}

/// Returns whether the subject is an account or a host.
fn is_named(target: &str) -> bool {
    matches!(target.parse(), Ok(Subject::Account(_) | Subject::Host(_)))
}

/// Answers the question in one sentence.
fn headline(target: &str, explanation: &Explanation, now: Moment) -> Markup {
    html! {
        h1 {
            (text(target))
            @match (leading(target, explanation), active(explanation).count()) {
                (Some(explained), _) => (describe(explained, now)),
                (None, 0) if is_named(target) => ": no firewall can act on this, so nothing is blocked.",
                (None, 0) => {
                    " is not blocked."
                    @if !explanation.decisions.is_empty() { " An earlier decision has ended." }
                }
                (None, parts) => { " is not blocked as a whole. In force within it: " (counted(parts, "decision")) "." }
            }
        }
    }
}

fn describe(explained: &ExplainedDecision, now: Moment) -> Markup {
    let decision = &explained.decision;
    let effective = explained.hosts.iter().filter(|host| host.effective).count();
    html! {
        @if decision.simulated {
            " would be " (done(decision.verb)) ", but that is only shown"
        } @else {
            " is " (done(decision.verb))
            @if explained.hosts.is_empty() { ", although no host enforces decisions yet," }
            @else { " on " (effective) " of " (counted(explained.hosts.len(), "host")) }
            @if decision.held_by_rollout > 0 { ", its canaries" }
        }
        " until " (now.clock(decision.expires_at_us))
        @if !decision.reason.is_empty() { ": " (text(&decision.reason)) }
        "."
    }
}

/// Returns the participle of a verb.
fn done(verb: &str) -> &'static str {
    match verb {
        "block" => "blocked",
        "throttle" => "throttled",
        "shield" => "shielded",
        _ => "decided about",
    }
}

/// Returns links to previews of what the person can do about it.
fn actions(visitor: &Visitor, target: &str, explanation: &Explanation) -> Markup {
    let preview = |act: &str, what: &str| link("/ui/preview", &[("act", act), ("what", what)]);
    let is_source = target.parse::<Prefix>().is_ok();
    let leading = leading(target, explanation);
    // The address of a shield is that of the attacked host.
    let is_shielded = leading.is_some_and(|explained| explained.decision.verb == "shield");
    html! {
        @if visitor.may_operate() && (is_source || leading.is_some()) {
            p.actions {
                @if let Some(explained) = leading {
                    a.button.primary href=(preview("unblock", &explained.decision.id)) { "Unblock …" }
                } @else if active(explanation).next().is_some() {
                    a.button href=(preview("unblock", target)) { "Unblock all within it …" }
                }
                @if is_source && !is_shielded {
                    a.button href=(preview("allow", target)) { "Allow …" }
                    @if leading.is_some() {
                        a.button href=(preview("block", target)) { "Block longer …" }
                    } @else {
                        a.button href=(preview("block", target)) { "Block …" }
                        a.button href=(preview("throttle", target)) { "Throttle …" }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
