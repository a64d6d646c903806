//! `/ui/`: is all handled, what needs a person, what happened, is it getting worse, and who attacks most?

mod attention;
mod checklist;
mod numbers;
mod review;
mod situation;

use crate::{
    parts::{
        DECISIONS, Moment, Place, Range, Ranks, Shown, View, activity, head, latest_attacks, location_credit,
        page, range_links,
    },
    problem::Problem,
    queries::{first_hosts, newest_attackers},
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::{
    hosts::SMALL_FLEET,
    json::{AuditEntry, Blocklist, Report},
    v1::{
        AuditFilter, GetReportRequest, HostQuery, ListAlertsRequest, ListAuditRequest, ListChannelsRequest,
        ListDecisionsRequest,
    },
};

/// Rows of a ranking, and of the latest attacks.
const RANKS: u16 = 5;
const MAX_ATTACKS: u16 = 10;
const MAX_ALERTS: u32 = 100;
const MAX_CHANGES: u32 = 4;

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Html, Problem> {
    let (now, chosen) = (visitor.now, Range::of(&view, visitor.now)?);
    let usual = chosen.clone().map_or_else(|| Range::last("24h"), Ok)?;
    // The state of the fleet is shown even if its past cannot be read.
    let past = async { Ok::<_, Problem>(read_past(&visitor, usual.clone(), chosen.is_none()).await) };
    let (status, (in_force, _), alerts, (agents, hosts), changes, past) = tokio::try_join!(
        visitor.status(),
        visitor.decisions(newest_attackers(1)),
        visitor.alerts(ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() }),
        visitor.hosts(HostQuery { state: "attention".to_owned(), ..first_hosts(SMALL_FLEET) }),
        changes_by_people(&visitor),
        past
    )?;
    let range = past.as_ref().map_or(&usual, |past| &past.range);
    let is_new = past.as_ref().is_ok_and(|past| past.is_new);
    let channels =
        if is_new { visitor.cluster().list_channels(ListChannelsRequest {}).await.ok() } else { None };
    let has_channel = channels.is_some_and(|listed| !listed.get_ref().channels.is_empty());
    let controls = html! {
        (range_links(&view, Some(range), None))
        a #mode.button href="/ui/policy" data-part { "Mode: " strong { (text(&status.mode)) } }
    };
    let main = html! {
        (head(&html! { "Overview" }, &controls))
        (attention::verdict(&status, &in_force, &alerts.alerts, &agents, &hosts, now))
        @match &past {
            Ok(Past { report, latest, .. }) => {
                @let shown = Shown { report, range, only: &[], now };
                (review::likely_mistakes(&visitor, shown, status.mode == "simulate"))
                @if is_new { (checklist::checklist(&status, has_channel)) }
                (numbers::numbers(shown, &status, &in_force, &hosts))
                @if is_new && report.total.decisions == 0 && report.imports.is_empty() {
                    // The script loads the page again when this part is gone.
                    section #no-attacks data-part data-until-gone { p.empty { "No attack so far. Charts appear here with the first one." } }
                } @else {
                    (happened(shown, latest))
                }
            }
            Err(problem) => { p.problem role="alert" { "The past cannot be shown. " (problem.explanation()) } }
        }
        (last_changes(&changes, now))
        @if let Ok(past) = &past { (location_credit(&past.report.locations)) }
    };
    Ok(page(
        &visitor,
        Place::Now,
        "Overview",
        "decisions alerts hosts rollouts policy audit allowlist",
        &main,
    ))
}

/// What happened in a period.
struct Past {
    range: Range,
    report: Report,
    latest: Blocklist,
    /// Whether the person has chosen no period, and the history is shorter than the usual one.
    is_new: bool,
}

/// Reads a period. If it is only the default one, a history of less than an hour gets the steps of an hour.
async fn read_past(visitor: &Visitor, range: Range, is_default: bool) -> Result<Past, Problem> {
    let read = async |range: Range| {
        let counts = GetReportRequest {
            period: Some(range.period()),
            step_seconds: range.step_seconds(),
            top: RANKS.into(),
            with_previous: true,
            ..GetReportRequest::default()
        };
        let latest = ListDecisionsRequest {
            period: Some(range.period()),
            with_total: false,
            ..newest_attackers(MAX_ATTACKS.into())
        };
        let (report, (latest, _)) = tokio::try_join!(visitor.report(counts), visitor.decisions(latest))?;
        let is_new = is_default && report.series.first().is_some_and(|step| step.incomplete);
        Ok::<_, Problem>(Past { range, report, latest, is_new })
    };
    let (past, hour) = (read(range).await?, Range::last("1h")?);
    let mut earlier = past.report.series.iter().filter(|step| step.since_us < hour.limits(visitor.now).0);
    if past.is_new && earlier.all(|step| step.incomplete && step.total.decisions == 0) {
        return Ok(Past { is_new: true, ..read(hour).await? });
    }
    Ok(past)
}

/// Shows the attacks of the period: over time, by their origins and targets, and the latest ones.
fn happened(shown: Shown<'_>, latest: &Blocklist) -> Html {
    let rankings =
        |row: [Ranks; 3]| html! { div.cards { @for ranks in row { (shown.ranking(ranks, RANKS.into())) } } };
    let imports = &shown.report.imports;
    html! {
        (shown.chart("Attackers over time"))
        (rankings([Ranks::Sources, Ranks::Networks, Ranks::Hosts]))
        section #latest data-part {
            @if !latest.decisions.is_empty() || !imports.is_empty() {
                div.head { h2 { "Latest attacks" } a href=(shown.range.link(DECISIONS, &[])) { "All attackers" } }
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
fn last_changes(changes: &[AuditEntry], now: Moment) -> Html {
    html! {
        section #changed data-part {
            @if !changes.is_empty() {
                div.head { h2 { "Last changes" } a href="/ui/audit" { "Who did what" } }
                ul.lines {
                    @for entry in changes {
                        li {
                            span.quiet { (now.minute(entry.at_us)) } " " (activity(&entry.words()))
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
