//! `/ui/`: is all handled, what needs a person, what happened, is it getting worse, and who attacks most?

mod attention;
mod numbers;
mod situation;

use crate::{
    parts::{
        DECISIONS, Moment, Place, Range, Ranks, Shown, View, action, actor, head, latest_attacks,
        location_credit, page, range_links,
    },
    problem::Problem,
    queries::first_hosts,
    session::Visitor,
    untrusted::text,
};
use maud::{Markup, html};
use netguard_proto::{
    hosts::SMALL_FLEET,
    json::{AuditEntry, Blocklist},
    v1::{
        AuditFilter, GetReportRequest, HostQuery, ListAlertsRequest, ListAuditRequest, ListDecisionsRequest,
    },
};

/// Rows of a ranking, and of the latest attacks.
const RANKS: u16 = 5;
const MAX_ATTACKS: u16 = 10;
const MAX_ALERTS: u32 = 100;
const MAX_CHANGES: u32 = 4;

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Markup, Problem> {
    let (now, range) = (visitor.now, Range::or(&view, visitor.now, "24h")?);
    let newest = ListDecisionsRequest { newest: true, group_lists: true, ..ListDecisionsRequest::default() };
    let latest =
        ListDecisionsRequest { period: Some(range.period()), limit: MAX_ATTACKS.into(), ..newest.clone() };
    let counts = GetReportRequest {
        period: Some(range.period()),
        only: None,
        step_seconds: range.step_seconds(),
        top: RANKS.into(),
        with_previous: true,
        ..GetReportRequest::default()
    };
    // The state of the fleet is shown even if its past cannot be read.
    let past =
        async { Ok::<_, Problem>(tokio::try_join!(visitor.report(counts), visitor.decisions(latest))) };
    let (status, (in_force, _), alerts, (agents, hosts), changes, past) = tokio::try_join!(
        visitor.status(),
        visitor.decisions(ListDecisionsRequest { limit: 1, ..newest }),
        visitor.alerts(ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() }),
        visitor.hosts(HostQuery { state: "attention".to_owned(), ..first_hosts(SMALL_FLEET) }),
        changes_by_people(&visitor),
        past
    )?;
    let controls = html! {
        (range_links(&view, Some(&range), None))
        a #mode.button href="/ui/policy" data-part { "Mode: " strong { (text(&status.mode)) } }
    };
    let main = html! {
        (head(&html! { "Overview" }, &controls))
        (attention::verdict(&status, &in_force, &alerts.alerts, &agents, &hosts, now))
        @match &past {
            Ok((report, (latest, _))) => {
                @let shown = Shown { report, range: &range, only: &[], now };
                (numbers::numbers(shown, &status, &in_force, &hosts))
                (happened(shown, latest))
            }
            Err(problem) => { p.problem role="alert" { "The past cannot be shown. " (problem.explanation()) } }
        }
        (last_changes(&changes, now))
        @if let Ok((report, _)) = &past { (location_credit(&report.locations)) }
    };
    Ok(page(&visitor, Place::Now, "Overview", "decisions alerts hosts rollouts policy audit", &main))
}

/// Shows the attacks of the period: over time, by their origins and targets, and the latest ones.
fn happened(shown: Shown<'_>, latest: &Blocklist) -> Markup {
    let rankings =
        |row: [Ranks; 3]| html! { div.cards { @for ranks in row { (shown.ranking(ranks, RANKS.into())) } } };
    let imports = &shown.report.imports;
    html! {
        (shown.chart("Attackers over time"))
        (rankings([Ranks::Sources, Ranks::Networks, Ranks::Hosts]))
        section #latest data-part {
            div.head { h2 { "Latest attacks" } a href=(shown.range.link(DECISIONS, &[])) { "All decisions" } }
            @if latest.decisions.is_empty() && imports.is_empty() {
                p.empty { "None " (shown.range.words(shown.now)) "." }
            } @else {
                (latest_attacks(&latest.decisions, imports, MAX_ATTACKS.into(), shown.now))
            }
        }
        (rankings([Ranks::Countries, Ranks::Kinds, Ranks::Services]))
    }
}

/// Returns the latest entries of the audit trail that people caused.
async fn changes_by_people(visitor: &Visitor) -> Result<Vec<AuditEntry>, Problem> {
    let only = Some(AuditFilter { by_people: true, ..AuditFilter::default() });
    let latest =
        ListAuditRequest { limit: MAX_CHANGES, before: Some(0), only, ..ListAuditRequest::default() };
    Ok(visitor.audit(latest).await?.0)
}

/// Lists what people changed last, since that often explains what is different.
fn last_changes(changes: &[AuditEntry], now: Moment) -> Markup {
    html! {
        section #changed data-part {
            div.head { h2 { "Last changes" } a href="/ui/audit" { "Who did what" } }
            @if changes.is_empty() { p.empty { "Nobody has changed anything lately." } }
            ul.lines {
                @for entry in changes {
                    li {
                        span.quiet { (now.minute(entry.at_us)) } " " (actor(&entry.actor)) ": " (action(entry)) (text(&entry.subject)) " "
                        span.quiet { (text(&entry.outcome)) }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
