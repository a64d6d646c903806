//! The top of the page: the state of an address, whose it is, and what a person can do about it.

use super::summary;
use crate::{
    parts::{DECISIONS, Tone, active_badge, agent_address, badge, counted, country, host_link, link, prose},
    queries::MAX_NAMED_HOSTS,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::{
    net::{Prefix, is_public},
    subject::Subject,
};
use netguard_proto::{
    json::{ExplainedDecision, Explanation},
    v1::Agent,
};
use std::collections::BTreeSet;

/// Hosts of ours that are named. A prefix can contain thousands.
const MAX_HOSTS: usize = 5;
/// Sites that know more about an address, which follows their links.
const LOOK_UPS: [(&str, &str); 2] =
    [("RIPEstat", "https://stat.ripe.net/"), ("AbuseIPDB", "https://www.abuseipdb.com/check/")];

fn active(explanation: &Explanation) -> impl Iterator<Item = &ExplainedDecision> {
    explanation.decisions.iter().filter(|explained| explained.active)
}

/// Returns the active decision about the whole target that stops the most.
pub(super) fn leading<'a>(target: &str, explanation: &'a Explanation) -> Option<&'a ExplainedDecision> {
    let whole = active(explanation).filter(|explained| includes(&explained.decision.target, target));
    whole.min_by_key(|explained| (explained.decision.simulated, explained.decision.verb != "block"))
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

/// Returns the access rule that refuses the target, unless a decision stops it anyway.
fn refusing_rule<'a>(target: &str, explanation: &'a Explanation) -> Option<&'a String> {
    explanation
        .refused_by
        .first()
        .filter(|_| leading(target, explanation).is_none_or(|it| it.decision.simulated))
}

/// Returns whether the subject is an account or a host.
fn is_named(target: &str) -> bool {
    matches!(target.parse(), Ok(Subject::Account(_) | Subject::Host(_)))
}

/// Returns the badge that follows the address in the heading.
pub(super) fn state(target: &str, explanation: &Explanation) -> Html {
    html! {
        span.hidden { "is " }
        @match leading(target, explanation) {
            _ if refusing_rule(target, explanation).is_some() => { (badge(Tone::Warning, "refused by an access rule")) }
            Some(explained) => { (active_badge(&explained.decision)) }
            None => {
                @if active(explanation).any(|it| !it.decision.simulated) { (badge(Tone::Warning, "partly blocked")) }
                @else { (badge(Tone::Good, "not blocked")) }
            }
        }
    }
}

/// Returns the three sentences with the actions, and the owner of the address.
pub(super) fn card(
    visitor: &Visitor,
    target: &str,
    (explanation, shown): (&Explanation, Option<&ExplainedDecision>),
    address: Option<Prefix>,
    agents: &[Agent],
) -> Html {
    let is_within = |agent: &&Agent| {
        !agent.revoked && agent_address(agent).zip(address).is_some_and(|(own, all)| all.contains(own))
    };
    let hosts: BTreeSet<&str> = agents.iter().filter(is_within).map(|agent| agent.id.as_str()).collect();
    let (leading, rule) = (leading(target, explanation), refusing_rule(target, explanation));
    html! {
        section #explanation data-part {
            dl.summary {
                dt { "What it did" } dd { (summary::behaviour(target, shown.map(|it| &it.decision), explanation)) }
                dt { "What NetGuard did" }
                dd.sentence {
                    @match (rule, leading, active(explanation).count()) {
                        (Some(rule), ..) => { "The access rule " (text(rule)) " refuses it." }
                        (None, Some(explained), _) => { (summary::effect(explained, visitor.now)) }
                        (None, None, 0) if is_named(target) => { "No firewall can act on this, so nothing is blocked." }
                        (None, None, 0) => { "No decision about it is in force." @if shown.is_some() { " An earlier one has ended." } }
                        (None, None, parts) => { "It is not blocked as a whole. Within it: " (counted(parts, "decision")) "." }
                    }
                }
                dt { "What you can do" }
                dd {
                    @if leading.is_none() && explanation.never_blocked {
                        "Nothing is needed. It is on the " a href="/ui/allowlist" { "allowlist" } ", so it is never blocked."
                    } @else {
                        @if rule.is_some() && visitor.may_operate() {
                            "If it is a customer or your own, change " a href="/ui/access" { "the rule" } " or choose Never block."
                        } @else {
                            (summary::advice(leading, visitor.may_operate(), target.parse::<Prefix>().is_ok()))
                        }
                        @if visitor.may_operate() { (actions(target, explanation)) }
                    }
                }
            }
            div.facts {
                @if !hosts.is_empty() {
                    span {
                        @if hosts.len() == 1 { "This is your host" } @else { "These are your hosts" }
                        @for host in hosts.iter().take(MAX_HOSTS) { " " a href=(host_link(host)) { (text(host)) } }
                        @if hosts.len() > MAX_HOSTS { " and " @if hosts.len() >= MAX_NAMED_HOSTS as usize { "at least " } (hosts.len() - MAX_HOSTS) " more" }
                    }
                }
                @if let Ok(source) = target.parse::<Prefix>() { (whereabouts(source, explanation)) }
            }
        }
    }
}

/// Returns country and network, each with a link to its decisions, and links to other sites.
fn whereabouts(source: Prefix, explanation: &Explanation) -> Html {
    let location = explanation.location.clone().unwrap_or_default();
    let decisions = |name: &str, value: &str| link(DECISIONS, &[("range", "7d"), (name, value)]);
    let problem = explanation.locations.problem.trim_end_matches('.');
    html! {
        @if let Some(code) = &location.country {
            span { span.quiet { "Country " } a href=(decisions("country", code)) { (country(code)) } }
        }
        @if let Some(asn) = location.asn {
            span {
                span.quiet { "Network " } a href=(decisions("asn", &asn.to_string())) { "AS" (asn) } " "
                (text(location.as_name.as_deref().unwrap_or_default()))
            }
        }
        @if is_public(source.address()) {
            span {
                span.quiet { "Look it up at" }
                @for (site, start) in LOOK_UPS { " " a rel="noreferrer" href={ (start) (source.address().to_string()) } { (site) } }
            }
        }
        @if !problem.is_empty() { span.hint.capital { (prose(problem)) "." } }
    }
}

/// Returns links to previews of what the person can do about it.
fn actions(target: &str, explanation: &Explanation) -> Html {
    let preview = |act: &str, what: &str| link("/ui/preview", &[("act", act), ("what", what)]);
    let is_source = target.parse::<Prefix>().is_ok();
    let leading = leading(target, explanation).map(|explained| &explained.decision);
    let enforced = leading.filter(|decision| !decision.simulated).map(|decision| decision.verb);
    // The address of a shield is that of the attacked host.
    let is_shielded = leading.is_some_and(|decision| decision.verb == "shield");
    html! {
        @if is_source || leading.is_some() {
            p.actions {
                @if let Some(decision) = leading {
                    // A source is free only without all of its decisions, such as a throttle and the block that followed it.
                    @let has_more = is_source && active(explanation).filter(|it| it.decision.target == target).count() > 1;
                    a.button.primary[!decision.simulated] href=(preview("unblock", if has_more { target } else { &decision.id })) {
                        @if decision.simulated { "Discard the decision …" } @else if is_shielded { "End the flood filter …" } @else { "Unblock …" }
                    }
                } @else if active(explanation).next().is_some() {
                    a.button href=(link("/ui/preview", &[("act", "unblock"), ("what", target), ("as", "within")])) { "Unblock all within it …" }
                }
                @if is_source && !is_shielded {
                    @if let Some(block) = leading.filter(|_| enforced == Some("block")) {
                        a.button href=(preview("prolong", &block.id)) { "Block longer …" }
                    }
                    // A block of one service leaves room for one of all ports.
                    @if !explanation.never_blocked && (enforced != Some("block") || leading.is_some_and(|it| it.ports.is_some())) {
                        a.button href=(preview("block", target)) { "Block …" }
                    }
                    @if enforced.is_none() && !explanation.never_blocked { a.button href=(preview("throttle", target)) { "Throttle …" } }
                    a.button href=(preview("allow", target)) { "Never block …" }
                    @if !target.contains('/') { a.button href=(preview("forget", target)) { "Forget its reputation …" } }
                }
            }
        }
    }
}
