//! `/ui/`: are we attacked, is it handled, what needs a person, and which hosts are not seen?

mod situation;

use crate::{
    parts::{
        Enforcement, Gap, Moment, Place, action, actor, counted, decisions_table, describe_gap, find_gaps,
        host_link, link, notices, page,
    },
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Markup, html};
use netguard_core::identity::{SpiffeId, is_name};
use netguard_proto::{
    json::{Alert, AuditEntry, Blocklist, Status},
    v1::{Agent, ListAlertsRequest, ListAuditRequest, ListDecisionsRequest},
};
use situation::situation;

/// Decisions, alerts and hosts that the page lists. It says how many more there are.
const MAX_DECISIONS: u32 = 20;
const MAX_ALERTS: u32 = 100;
const MAX_LINES: usize = 8;
/// Entries of the audit trail that are read, and those of people that are listed.
const MAX_AUDIT: u32 = 100;
const MAX_CHANGES: usize = 4;

pub(super) async fn show(visitor: Visitor) -> Result<Markup, Problem> {
    let newest =
        ListDecisionsRequest { newest: true, limit: MAX_DECISIONS, ..ListDecisionsRequest::default() };
    let open = ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() };
    let (status, (decisions, _), alerts, agents, changes) = tokio::try_join!(
        visitor.status(),
        visitor.decisions(newest),
        visitor.alerts(open),
        visitor.agents(),
        changes_by_people(&visitor)
    )?;
    let main = html! {
        h1.hidden { "Now" }
        (situation(&status, &decisions, visitor.now))
        (notices(&status.notices))
        div.columns {
            (needs_you(&status, &alerts.alerts, visitor.now))
            (not_seen(&status, &agents, visitor.now))
        }
        (stopped(&status, &decisions, &agents, visitor.now))
        (last_changes(&changes, visitor.now))
    };
    Ok(page(&visitor, Place::Now, "Now", "decisions alerts hosts rollouts policy audit", &main))
}

/// Lists what waits for a person: alerts that nobody has taken, and problems of the cluster.
fn needs_you(status: &Status, alerts: &[Alert], now: Moment) -> Markup {
    // An attacker who was blocked is only a notice, and needs nobody.
    let waits = |alert: &&Alert| {
        alert.state == "open"
            && alert.silenced_by.is_none()
            // The problem names all its hosts, and its remedy.
            && !status.alert_kinds.contains(&alert.kind)
            && !matches!(alert.severity.as_str(), "notice" | "informational")
    };
    let waiting: Vec<_> = alerts.iter().filter(waits).collect();
    let problems = &status.attention_besides_agents;
    let total = waiting.len() + problems.len();
    html! {
        section #needs data-part {
            h2 { "Needs you (" (total) ")" }
            @if total == 0 { p.quiet { "Nothing waits for a person." } }
            ul.lines {
                @for alert in waiting.iter().take(MAX_LINES) {
                    li {
                        strong class=(alert.severity) { (alert.severity) } " "
                        a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&alert.summary)) } " "
                        span.quiet { (now.since(alert.last_at_us)) }
                    }
                }
                @for problem in problems.iter().take(MAX_LINES) { li { (text(problem)) } }
            }
            @if waiting.len() > MAX_LINES { p { a href="/ui/alerts" { "All " (waiting.len()) " alerts" } } }
            @if problems.len() > MAX_LINES { p { "And " (problems.len() - MAX_LINES) " more problems of the cluster" } }
        }
    }
}

/// Lists the hosts that are not seen or not protected, so that their silence does not look like peace.
fn not_seen(status: &Status, agents: &[Agent], now: Moment) -> Markup {
    let mut gaps = find_gaps(agents);
    // A host that only has problems which `needs_you` lists is seen.
    let is_listed = |agent: &Agent| agent.conditions.iter().all(|name| status.alert_kinds.contains(name));
    gaps.retain(|(agent, gap)| *gap != Gap::Impaired || !is_listed(agent));
    html! {
        section #unseen data-part {
            h2 { "Not seen (" (gaps.len()) ")" }
            @if gaps.is_empty() {
                @if status.sensors == 0 {
                    p { "No sensor has joined yet. " code { "netguard-admin token create --role sensor" } " prints how to add one." }
                } @else {
                    p.quiet { (counted(status.sensors, "sensor")) " and " (counted(status.responders, "responder")) " report." }
                }
            }
            ul.lines {
                @for (agent, gap) in gaps.iter().take(MAX_LINES) {
                    li { a href=(host_link(&agent.id)) { (text(&agent.id)) } ": " (describe_gap(agent, *gap, now)) }
                }
            }
            @if gaps.len() > MAX_LINES { p { a href="/ui/hosts" { "All " (gaps.len()) " of them" } } }
        }
    }
}

/// Lists the newest decisions.
fn stopped(status: &Status, decisions: &Blocklist, agents: &[Agent], now: Moment) -> Markup {
    let caption = html! {
        "The newest " (decisions.decisions.len()) " of " (counted(status.decisions + status.simulated, "decision")) ". " a href="/ui/decisions" { "Search all" }
    };
    html! {
        section #stopped data-part {
            h2 { "Stopped now" }
            @if decisions.decisions.is_empty() {
                p.quiet { "No decision is in force." }
            } @else {
                (decisions_table(&caption, &decisions.decisions, &Enforcement::of(agents), now))
            }
        }
    }
}

/// Returns the latest entries of the audit trail that people caused.
async fn changes_by_people(visitor: &Visitor) -> Result<Vec<AuditEntry>, Problem> {
    // The other entries are of programs: an identity, or a component such as `judge@1`. A person may have used an API token.
    let is_person = |actor: &str| match actor.parse::<SpiffeId>() {
        Ok(program) => program.role.is_admin(),
        Err(_) => actor.split(" (").next().is_some_and(is_name),
    };
    let latest = ListAuditRequest { limit: MAX_AUDIT, before: Some(0), ..ListAuditRequest::default() };
    let entries = visitor.cluster().list_audit(latest).await?.into_inner().entries;
    let by_people = entries.into_iter().filter(|entry| is_person(&entry.actor));
    Ok(by_people.take(MAX_CHANGES).map(AuditEntry::from).collect())
}

/// Lists what people changed last, since that often explains what is different.
fn last_changes(changes: &[AuditEntry], now: Moment) -> Markup {
    html! {
        section #changed data-part {
            h2 { "Last changes" }
            ul.lines {
                @for entry in changes {
                    li {
                        (now.clock(entry.at_us)) " " (actor(&entry.actor)) ": " (action(entry)) (text(&entry.subject)) " "
                        span.quiet { (text(&entry.outcome)) }
                    }
                }
            }
            p { a href="/ui/audit" { "Who did what" } }
        }
    }
}

#[cfg(test)]
mod tests;
