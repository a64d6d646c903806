//! The top of the first page: the verdict, what needs a person, and which hosts are not seen.

use super::situation::judge;
use crate::{
    parts::{
        Gap, Moment, Tone, alert_title, badge, counted, describe_gap, find_gaps, host_link, link, prose,
        where_settings_are,
    },
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::kind::Kind;
use netguard_core::pod::PodName;
use netguard_proto::{
    json::{Alert, Blocklist, Status},
    v1::{Agent, HostPage},
};

/// Lines of each list. The page says how many more there are.
const MAX_LINES: usize = 4;

pub(super) fn verdict(
    status: &Status,
    newest: &Blocklist,
    alerts: &[Alert],
    agents: &[Agent],
    hosts: &HostPage,
    now: Moment,
) -> Html {
    let is_many = status.is_large() && hosts.attention as usize > MAX_LINES;
    let gaps = if is_many { sum_up(hosts) } else { not_seen(status, agents, now) };
    let needs = needs_you(status, alerts, now);
    let compromised = || alerts.iter().filter(|alert| alert.state == "open" && alert.kind == "compromised");
    let is_compromised = compromised().any(|alert| alert.host.as_deref().and_then(PodName::parse).is_none());
    let (tone, sentence) = match judge(status, newest, hosts, now) {
        ("good" | "warning", _) if is_compromised => {
            ("bad", html! { "One of your hosts " a href="/ui/suspects" { "may be compromised" } "." })
        }
        ("good" | "warning", _) if compromised().next().is_some() => {
            ("bad", html! { "One of your pods " a href="/ui/alerts" { "may be compromised" } "." })
        }
        judged => judged,
    };
    let tone = if tone == "good" && !(needs.is_empty() && gaps.is_empty()) { "warning" } else { tone };
    html! {
        section #situation.verdict.(tone) data-part {
            p.sentence { (sentence) }
            @if status.sensors == 0 { p { a href="/ui/hosts#add" { "Add a host" } } }
            (list("Needs you", &needs, "/ui/alerts"))
            (list("Not seen", &gaps, "/ui/hosts"))
            @if !status.attention_besides_agents.is_empty() { (where_settings_are()) }
            @for notice in &status.notices { p.hint { (prose(notice)) } }
        }
    }
}

fn list(title: &str, lines: &[Html], all: &str) -> Html {
    html! {
        @if !lines.is_empty() {
            div.attention {
                h2 { (title) " (" (lines.len()) ")" }
                ul {
                    @for line in lines.iter().take(MAX_LINES) { li { (line) } }
                    @if lines.len() > MAX_LINES { li { a href=(all) { "And " (lines.len() - MAX_LINES) " more" } } }
                }
            }
        }
    }
}

/// Lists what waits for a person: problems of the cluster, and alerts that nobody has taken.
fn needs_you(status: &Status, alerts: &[Alert], now: Moment) -> Vec<Html> {
    // An attacker who was blocked is only a notice, and needs nobody.
    let waits = |alert: &&Alert| {
        alert.state == "open"
            && alert.silenced_by.is_none()
            // `not_seen` lists these hosts.
            && alert.kind != "agent_gone"
            // The problem names all its hosts, and its remedy.
            && !status.alert_kinds.contains(&alert.kind)
            && !matches!(alert.severity.as_str(), "notice" | "informational")
    };
    let waiting = alerts.iter().filter(waits).map(|alert| {
        let is_attack = Kind::is_name(&alert.kind);
        let title = if is_attack { alert_title(alert) } else { alert.summary.clone() };
        html! {
            (badge(Tone::of_severity(&alert.severity), &alert.severity)) " "
            a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&title)) } " "
            span.quiet { (now.since(alert.last_at_us)) }
        }
    });
    status.attention_besides_agents.iter().map(|problem| prose(problem)).chain(waiting).collect()
}

/// Returns one line for all hosts in the same state. `needs_you` lists the problems of impaired ones.
fn sum_up(hosts: &HostPage) -> Vec<Html> {
    let line = |(state, number): (&str, u32)| {
        html! { a href=(link("/ui/hosts", &[("state", state)])) { (counted(number, "host")) } ": " (state.replace('_', " ")) }
    };
    hosts.exceptions().filter(|(state, _)| *state != Gap::Impaired.name()).map(line).collect()
}

/// Lists the hosts that are not seen or not protected, so that their silence does not look like peace.
fn not_seen(status: &Status, agents: &[Agent], now: Moment) -> Vec<Html> {
    let mut gaps = find_gaps(agents);
    // A host that only has problems which `needs_you` lists is seen.
    let is_listed = |agent: &Agent| agent.conditions.iter().all(|name| status.alert_kinds.contains(name));
    gaps.retain(|(agent, gap)| *gap != Gap::Impaired || !is_listed(agent));
    gaps.dedup_by_key(|(agent, gap)| (agent.id.clone(), *gap));
    let line = |(agent, gap): (&Agent, Gap)| {
        html! { a href=(host_link(&agent.id)) { (text(&agent.id)) } ": " (describe_gap(agent, gap, now)) }
    };
    gaps.into_iter().map(line).collect()
}
