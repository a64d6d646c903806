//! `/ui/alerts`: what waits for a person, who took it, and what nobody is notified of.

use crate::{
    parts::{Moment, Place, count, counted, explain_link, host_link, link, notices, page},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::extract::Query;
use maud::{Markup, html};
use netguard_core::alert;
use netguard_proto::{
    json::{Alert, AlertDetails, Silence},
    v1::ListAlertsRequest,
};
use serde::Deserialize;

/// Alerts that the page lists, which are the most that a cluster has.
const MAX_ALERTS: u32 = 2_000;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Selection {
    /// Only this alert, with its details. 0: all.
    id: u64,
    /// Also those that are over.
    all: bool,
}

pub(super) async fn show(
    visitor: Visitor,
    Query(Selection { id, all }): Query<Selection>,
) -> Result<Markup, Problem> {
    if id > 0 {
        return details(&visitor, id).await;
    }
    let request = ListAlertsRequest { with_ended: all, limit: MAX_ALERTS, ..ListAlertsRequest::default() };
    let (found, silences) = tokio::try_join!(visitor.alerts(request), visitor.silences())?;
    // The alerts are worth showing without the notices.
    let standing = visitor.status().await.map(|status| status.notices).unwrap_or_default();
    let (waiting, others): (Vec<&Alert>, Vec<&Alert>) =
        found.alerts.iter().partition(|alert| alert.state == "open" && alert.silenced_by.is_none());
    let main = html! {
        h1 { "Alerts" }
        (notices(&standing))
        section #waiting data-part {
            @if waiting.is_empty() {
                p { "Nothing waits for a person." }
            } @else {
                (table(&html! { (counted(waiting.len(), "alert")) " that nobody has taken yet" }, &waiting, visitor.now))
            }
        }
        section #others data-part {
            @if !others.is_empty() {
                (table(&html! { (counted(others.len(), "alert")) " that somebody has taken, that are silenced or over" }, &others, visitor.now))
            }
            @let listed = found.alerts.len();
            @if (found.count as usize) > listed {
                p { "This list is cut: there are " (found.count) " alerts, and the " (listed) " most severe are shown." }
            }
            @if !all { p { a href="/ui/alerts?all=true" { "Also show those that are over" } } }
        }
        (silence_list(&visitor, &silences))
    };
    Ok(page(&visitor, Place::Alerts, "Alerts", "alerts", &main))
}

fn table(caption: &Markup, alerts: &[&Alert], now: Moment) -> Markup {
    html! {
        table {
            caption { (caption) }
            thead {
                tr {
                    th scope="col" { "Severity" }
                    th scope="col" { "What happened" }
                    th.wide scope="col" { "Where" }
                    th scope="col" { "Last" }
                    th.wide scope="col" { "State" }
                }
            }
            tbody {
                @for alert in alerts {
                    tr {
                        td { span class=(alert.severity) { (alert.severity) } }
                        th scope="row" {
                            a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&alert.summary)) }
                        }
                        td.wide { (place(alert)) }
                        td { (now.since(alert.last_at_us)) }
                        td.wide { (state(alert, now)) }
                    }
                }
            }
        }
    }
}

/// Returns what of ours an alert concerns.
fn place(alert: &Alert) -> Markup {
    html! {
        @match (&alert.host, &alert.group) {
            (Some(host), _) => a href=(host_link(host)) { (text(host)) },
            (None, Some(group)) => { "hosts " (text(group)) "-…" }
            (None, None) => "the cluster",
        }
    }
}

/// Says who takes care of an alert, or how it ended.
fn state(alert: &Alert, now: Moment) -> Markup {
    html! {
        @match (alert.state.as_str(), &alert.acknowledged_by, &alert.resolved_by) {
            ("acknowledged", Some(person), _) => {
                "taken by " (text(person))
                @if alert.acknowledged_until_us > 0 { " until " (now.clock(alert.acknowledged_until_us)) }
            }
            ("resolved", _, Some(person)) => {
                "resolved by " (text(person)) @if let Some(verdict) = &alert.verdict { " as " (text(verdict)) }
            }
            ("over", ..) => { "over since " (now.clock(alert.ended_at_us)) }
            _ => (text(&alert.state)),
        }
        @if alert.silenced_by.is_some() { ", silenced" }
    }
}

async fn details(visitor: &Visitor, id: u64) -> Result<Markup, Problem> {
    let AlertDetails { alert, channels } = visitor.alert(id).await?;
    let alert = alert.ok_or(Problem::NotFound)?;
    let now = visitor.now;
    let main = html! {
        section #alert data-part {
            h1 { span class=(alert.severity) { (alert.severity) } " " (text(&alert.summary)) }
            (actions(visitor, &alert))
            dl {
                dt { "State" } dd { (state(&alert, now)) }
                dt { "Where" } dd { (place(&alert)) }
                dt { "Kind" } dd { (text(&alert.kind)) }
                @if let Some(known) = alert::Problem::of_kind(&alert.kind) {
                    dt { "What to do" }
                    dd {
                        // Commands and settings are between backticks.
                        @for (index, part) in known.remedy.split('`').enumerate() {
                            @if index.is_multiple_of(2) { (part) } @else { code { (part) } }
                        }
                    }
                }
                dt { "First" } dd { (now.clock(alert.first_at_us)) }
                dt { "Last" } dd { (now.clock(alert.last_at_us)) ", " (now.since(alert.last_at_us)) }
                @if alert.sources > 0 {
                    dt { "Attackers" }
                    dd {
                        (count(alert.sources)) " in total, such as "
                        @for source in &alert.named_sources { a href=(explain_link(source)) { (text(source)) } " " }
                    }
                }
            }
            h2 { "Who was notified" }
            @if channels.is_empty() { p.quiet { "Nobody. Channels are in the settings of the relay." } }
            ul.lines {
                @for notice in &channels {
                    li {
                        (text(&notice.channel)) ": "
                        @if notice.delivered { "notified " (now.since(notice.first_at_us)) } @else { strong.bad { "not delivered yet" } }
                        @if notice.end_delivered { ", also that it is over" }
                    }
                }
            }
        }
    };
    Ok(page(visitor, Place::Alerts, "Alert", "alerts", &main))
}

/// Returns links to previews of what the person can do about an alert.
fn actions(visitor: &Visitor, alert: &Alert) -> Markup {
    let id = alert.id.to_string();
    let preview = |act: &str| link("/ui/preview", &[("act", act), ("what", &id)]);
    let is_open = matches!(alert.state.as_str(), "open" | "acknowledged");
    html! {
        @if visitor.may_operate() && is_open {
            p.actions {
                @if alert.state == "open" { a.button.primary href=(preview("acknowledge")) { "I take care of it …" } }
                a.button href=(preview("resolve")) { "Resolve …" }
                a.button href=(link("/ui/preview", &[("act", "silence"), ("what", &alert.kind), ("host", alert.host.as_deref().unwrap_or_default())])) {
                    "Silence …"
                }
            }
        }
    }
}

fn silence_list(visitor: &Visitor, silences: &[Silence]) -> Markup {
    let now = visitor.now;
    html! {
        section #silences data-part {
            h2 { "Silences" }
            @if silences.is_empty() { p.quiet { "No alert is silenced." } }
            ul.lines {
                @for silence in silences {
                    li {
                        "Nobody is notified of "
                        @match &silence.kind { Some(kind) => (text(kind)), None => "anything" }
                        @if let Some(source) = &silence.source { " from " (text(source)) }
                        @if let Some(host) = &silence.host { " on " (text(host)) }
                        " until " (now.clock(silence.until_us)) ", as " (text(&silence.by)) " decided: " (text(&silence.reason)) " "
                        @if visitor.may_operate() {
                            a href=(link("/ui/preview", &[("act", "unsilence"), ("what", &silence.id.to_string())])) { "End it …" }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE};
    use netguard_proto::v1;

    fn alert(id: u64, state: &str) -> v1::Alert {
        let acknowledged =
            v1::Acknowledgement { by: HOSTILE.into(), at: AT, ..v1::Acknowledgement::default() };
        v1::Alert {
            id,
            state: state.into(),
            severity: v1::Severity::Warning.into(),
            summary: HOSTILE.into(),
            host: "web-1".into(),
            sources: 1,
            named_sources: vec!["203.0.113.7".into()],
            acknowledged: (state == "acknowledged").then_some(acknowledged),
            ..v1::Alert::default()
        }
    }

    async fn get(path: &str) -> Answer {
        let fake = FakeCoordinator::start().await;
        fake.answer("ListSilences", |_: v1::ListSilencesRequest| Ok(v1::ListSilencesResponse::default()));
        fake.answer("ListAlerts", |request: v1::ListAlertsRequest| {
            let alerts = match request.id {
                0 => vec![alert(1, "open"), alert(2, "acknowledged")],
                7 => vec![],
                id => vec![alert(id, "open")],
            };
            Ok(v1::ListAlertsResponse { alerts, count: 2_500 })
        });
        Browser::open(&fake).await.get(path).await
    }

    #[tokio::test]
    async fn what_waits_comes_before_what_somebody_has_taken() {
        let page = get("/ui/alerts").await;
        let text = page.text();
        let at = |part: &str| text.find(part).unwrap_or_else(|| panic!("{part} is missing: {text}"));
        assert!(at("1 alert that nobody has taken yet") < at("1 alert that somebody has taken"));
        assert!(at("This list is cut: there are 2500 alerts") > at("taken by <script>"));
        assert!(!page.body.contains("<script>alert"), "{}", page.body);
    }

    #[tokio::test]
    async fn an_alert_has_its_attackers_and_its_buttons() {
        let page = get("/ui/alerts?id=3").await;
        assert!(page.body.contains("/ui/explain?what=203.0.113.7"), "{}", page.body);
        assert!(page.body.contains("/ui/preview?act=resolve&amp;what=3"), "{}", page.body);
        assert_eq!(get("/ui/alerts?id=7").await.status, 404);
    }
}
