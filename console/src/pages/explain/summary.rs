//! Three sentences about an address: what it did, what NetGuard did, and what a person can do.

use crate::{
    parts::{Moment, attack_title, attacked_hosts, count, counted},
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::alert::capitalised;
use netguard_proto::json::{Decision, ExplainedDecision, Explanation};

/// Says what led to the decision that the page shows, or that nothing did.
pub(super) fn behaviour(target: &str, shown: Option<&Decision>, explanation: &Explanation) -> Html {
    html! {
        @if let Some(other) = shown.filter(|decision| decision.target != target) {
            "The decision is about " (text(&other.target)) ". "
        }
        @match shown {
            None if explanation.listings.is_empty() => "Nothing that led to a decision lately.",
            None => "A feed lists it, but it has done nothing here that led to a decision lately.",
            Some(decision) if decision.kinds.is_empty() || decision.sensors.is_empty() => {
                @if decision.origin == "admin" { "A person named it" } @else { "A list names it" }
                @if !decision.reason.is_empty() { ", for this reason: " (text(&decision.reason)) } "."
            }
            // The kind, the proof and further measures follow in parentheses.
            Some(decision) => {
                (text(&attack_title(decision))) ": " (attacked_hosts(decision)) " saw "
                (text(decision.reason.split(" (").next().unwrap_or_default())) "."
            }
        }
    }
}

/// Says what a decision in force stops, where, and for how long.
pub(super) fn effect(explained: &ExplainedDecision, now: Moment) -> Html {
    let decision = &explained.decision;
    let (effective, all) = explained.host_counts();
    html! {
        @if decision.simulated {
            "Nothing is stopped: the " (decision.verb) " is simulated"
        } @else {
            (capitalised(decision.past_verb())) (text(&decision.scope_text()))
            @if explained.hosts.is_empty() { ", although no host enforces decisions yet," }
            @else { " on " (count(effective)) " of " (counted(all, "host")) }
            @if decision.held_by_rollout > 0 { ", its canaries," }
        }
        @if decision.expires_at_us > 0 { " until " (now.minute(decision.expires_at_us)) }
        "."
    }
}

/// Says what a person can do about the decision in force, or without one.
pub(super) fn advice(
    leading: Option<&ExplainedDecision>,
    may_operate: bool,
    is_source: bool,
) -> &'static str {
    let is_nowhere = leading.is_some_and(|it| matches!(it.host_counts(), (0, 1..)));
    match leading.map(|it| &it.decision) {
        _ if !may_operate => "Your role can only look. An operator can block or unblock it.",
        None if is_source => {
            "Nothing is needed. You can block it by hand, or make sure that it is never blocked."
        }
        None => "Nothing is needed here.",
        Some(decision) if decision.verb == "shield" => {
            "The flood filter ends after the flood. End it sooner if it keeps your clients out."
        }
        Some(decision) if decision.simulated => "If it is a customer or your own, choose Never block.",
        Some(_) if is_nowhere => "No host enforces it. The list of hosts below says why.",
        Some(_) => "If it is an attacker, nothing is needed. If it is a customer or your own, unblock it.",
    }
}
