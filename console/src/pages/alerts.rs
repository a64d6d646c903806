//! `/ui/alerts`: what waits for a person, who took it, and who is notified. A cluster has few alerts, so the page filters them itself.

mod notifying;
mod one;

pub(super) use notifying::test_channel;

use crate::{
    change::Act,
    parts::{
        Batch, Column, Field, Listing, Moment, Place, Row, Tone, View, actor, alert_title, badge, checkbox,
        choices, count, counted, export_link, filters, head, host_link, is_of_honeytoken, link, list_page,
        notices, page_links, page_of, prose, selectable, table,
    },
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::response::{IntoResponse as _, Response};
use maud::{Html, html};
use netguard_core::{alert, event::Severity, kind::kind_title};
use netguard_proto::{json::Alert, search::Words, v1::ListAlertsRequest};
use std::collections::BTreeSet;

/// Alerts that are read, which are the most that a cluster has, and those on a page.
const MAX_ALERTS: u32 = 2_000;
const PAGE: usize = 100;
/// The state that the page gives to an open alert which needs nobody.
const NOTED: &str = "noted";
const STATES: [(&str, &str); 6] = [
    ("open", "open"),
    (NOTED, "noted: needs nobody"),
    ("acknowledged", "acknowledged"),
    ("silenced", "silenced"),
    ("ended", "over or resolved"),
    ("all", "any"),
];
const CHANGES: [(&str, &str); 2] =
    [(Act::Acknowledge.name(), "Acknowledge"), (Act::Resolve.name(), "Resolve")];
const COLUMNS: [Column; 6] = [
    Column::SELECT,
    Column::new("Severity", "-severity", ""),
    Column::new("What happened", "title", "grows"),
    Column::new("Where", "host", "wide"),
    Column::new("State", "state", ""),
    Column::new("Last", "-time", ""),
];

pub(super) async fn show(visitor: Visitor, listing: Listing) -> Result<Response, Problem> {
    let view = match listing.view.get("all") {
        "true" => listing.view.changed(&[("all", ""), ("state", "all")]),
        _ => listing.view.clone(),
    };
    if !matches!(view.get("id"), "" | "0") {
        let id = view.get("id").parse().map_err(|_| Problem::NotFound)?;
        return Ok(one::show(&visitor, id).await?.into_response());
    }
    let with_ended = matches!(view.get("state"), "ended" | "all");
    // The cluster also knows the attackers that an alert does not name.
    let source = Words::new(view.get("q")).prefixes.first().map(ToString::to_string).unwrap_or_default();
    let all = visitor.alerts(ListAlertsRequest { id: 0, with_ended, limit: MAX_ALERTS, source }).await?;
    let is_cut = all.count as usize > all.alerts.len();
    let found = select(&all.alerts, &view);
    let batch =
        |_: String| std::future::ready(Ok(Batch { rows: found.clone(), next: String::new(), is_cut }));
    if let Some(answer) = listing.answer(batch).await? {
        return Ok(answer);
    }
    // The alerts are worth showing without the notices.
    let (status, notifying) = tokio::join!(visitor.status(), notifying::cards(&visitor));
    let top = html! {
        (head(&html! { "Alerts" }, &export_link(&view)))
        (notices(&status.map(|status| status.notices).unwrap_or_default()))
        (form(&view, &all.alerts))
    };
    let (shown, next) = page_of(&view, &found, PAGE);
    let waiting = found.iter().filter(|alert| rank(alert) == 0).count();
    let noted = all.alerts.iter().filter(|alert| alert.needs_nobody()).count();
    let caption = html! {
        @if found.len() > shown.len() { (shown.len()) " of " }
        (counted(found.len(), "alert")) ", " (count(waiting as u64)) " open"
    };
    let rows = html! { @for alert in shown { (row(alert, visitor.now)) } };
    let list = html! {
        section #alerts data-part {
            h2.hidden { "List" }
            @if shown.is_empty() {
                p.empty {
                    @if all.alerts.len() == noted && !with_ended { "Nothing waits for a person. " } @else { "No alert matches. " }
                    @if !with_ended { a href=(view.with(&[("state", "all")])) { "Also show those that are over" } }
                }
            } @else {
                (selectable(&visitor, &view, &CHANGES, &table(&caption, &COLUMNS, Some(&view), &rows)))
            }
            @if noted > 0 && !found.iter().any(Alert::needs_nobody) && view.get("state").is_empty() {
                p.hint { "Not listed: " a href=(view.with(&[("state", NOTED)])) { (counted(noted, "attack")) " for which nobody is needed" } "." }
            }
            @if is_cut { p.hint { "This list is cut: there are " (all.count) " alerts, and the " (all.alerts.len()) " most severe were read." } }
            (page_links(&view, &next))
        }
        (notifying?)
    };
    list_page(&visitor, (Place::Alerts, "Alerts"), "alerts", &top, Ok(list))
}

/// Returns the alerts that the filters select, in the chosen order.
fn select(alerts: &[Alert], view: &View) -> Vec<Alert> {
    let severity = |alert: &Alert| alert.severity.parse::<Severity>().ok();
    let (lowest, words) = (view.get("severity").parse::<Severity>().ok(), Words::new(view.get("q")).others);
    let matches = |alert: &&Alert| {
        let has_state = match view.get("state") {
            // A person who searches also looks for what needs nobody.
            "" => {
                !alert.needs_nobody() || ["q", "kind", "host"].iter().any(|name| !view.get(name).is_empty())
            }
            "all" => true,
            "ended" => has_ended(alert),
            "silenced" => alert.silenced_by.is_some(),
            state => state_name(alert) == state,
        };
        let all = format!(
            "{} {} {} {} {}",
            alert_title(alert),
            alert.kind,
            alert.summary,
            place_name(alert),
            alert.named_sources.join(" ")
        );
        let all = all.to_lowercase();
        has_state
            && severity(alert) >= lowest
            && ["", alert.kind.as_str()].contains(&view.get("kind"))
            && (view.get("host").is_empty() || concerns(alert, view.get("host")))
            && words.iter().all(|word| all.contains(word))
    };
    let mut found: Vec<Alert> = alerts.iter().filter(matches).cloned().collect();
    let (column, is_ascending) = view.order();
    found.sort_by(|a, b| {
        let order = match column {
            "time" => a.last_at_us.cmp(&b.last_at_us),
            "title" => alert_title(a).cmp(&alert_title(b)),
            "host" => place_name(a).cmp(place_name(b)),
            "state" => rank(a).cmp(&rank(b)),
            _ => severity(a).cmp(&severity(b)),
        };
        let order = if is_ascending { order } else { order.reverse() };
        order.then(rank(a).cmp(&rank(b))).then(b.last_at_us.cmp(&a.last_at_us))
    });
    found
}

/// Returns whether an alert is about a host, or about the group of hosts to which its name belongs.
fn concerns(alert: &Alert, host: &str) -> bool {
    let is_in = |group: &str| host.strip_prefix(group).is_some_and(|rest| rest.starts_with('-'));
    place_name(alert) == host || alert.group.as_deref().is_some_and(is_in)
}

fn state_name(alert: &Alert) -> &str {
    if alert.needs_nobody() { NOTED } else { &alert.state }
}

fn has_ended(alert: &Alert) -> bool {
    matches!(alert.state.as_str(), "over" | "resolved")
}

/// Returns how little an alert needs a person. 0: it waits for one.
fn rank(alert: &Alert) -> u8 {
    match state_name(alert) {
        "open" if alert.silenced_by.is_none() => 0,
        "open" | "acknowledged" | NOTED => 1,
        _ => 2,
    }
}

fn form(view: &View, alerts: &[Alert]) -> Html {
    let kinds: BTreeSet<&str> = alerts.iter().map(|alert| alert.kind.as_str()).collect();
    let hosts: BTreeSet<&str> = alerts
        .iter()
        .filter(|it| !is_of_honeytoken(it))
        .map(place_name)
        .filter(|name| !name.is_empty())
        .collect();
    let states = choices("needs somebody", STATES, view.get("state"));
    let severities = choices(
        "any",
        Severity::ALL.map(|severity| (severity.name(), severity.name())),
        view.get("severity"),
    );
    let kinds = choices("any", kinds.into_iter().map(|kind| (kind, kind_title(kind))), view.get("kind"));
    let hosts = choices("any", hosts.into_iter().map(|host| (host, host)), view.get("host"));
    let fields = [
        Field::Text("q", "Address or word"),
        Field::Choice("state", "State", &states),
        Field::Choice("severity", "At least", &severities),
        Field::Choice("kind", "Kind", &kinds),
        Field::Choice("host", "Host", &hosts),
    ];
    filters(view, &fields)
}

fn row(alert: &Alert, now: Moment) -> Html {
    let title = alert_title(alert);
    // The summary of a problem says which part has it, unless it only repeats its meaning.
    let has_detail =
        alert::Problem::of_kind(&alert.kind).is_some_and(|problem| problem.meaning != alert.summary);
    let person = if has_ended(alert) { &alert.resolved_by } else { &alert.acknowledged_by };
    html! {
        tr {
            (checkbox(alert, &title))
            td { (severity_badge(alert)) }
            td.grows {
                a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&title)) }
                @if has_detail { " " small { (prose(&alert.summary)) } }
            }
            td.short.wide { (place(alert)) }
            td {
                (state_badges(alert, &html! {
                    @if let Some(person) = person.as_ref().filter(|_| alert.state != "open") { " " small { "by " (actor(person)) } }
                }))
            }
            td { (now.since(alert.last_at_us)) }
        }
    }
}

fn severity_badge(alert: &Alert) -> Html {
    badge(Tone::of_severity(&alert.severity), &alert.severity)
}

/// Returns the state, who has brought it about, and after that whether a silence hides the alert.
fn state_badges(alert: &Alert, handling: &Html) -> Html {
    let tone = match state_name(alert) {
        "open" => Tone::Warning,
        "acknowledged" => Tone::Info,
        "resolved" => Tone::Good,
        _ => Tone::Neutral,
    };
    html! { (badge(tone, state_name(alert))) (handling) @if alert.silenced_by.is_some() { " " (badge(Tone::Neutral, "silenced")) } }
}

/// Returns the host or group that an alert concerns, or an empty text for the cluster.
fn place_name(alert: &Alert) -> &str {
    alert.host.as_deref().or(alert.group.as_deref()).unwrap_or_default()
}

/// Returns what of ours an alert concerns.
fn place(alert: &Alert) -> Html {
    html! {
        @match (&alert.host, &alert.group) {
            _ if is_of_honeytoken(alert) => a href="/ui/decoys#honeytokens" { "a honeytoken" },
            (Some(host), _) => a href=(host_link(host)) { (text(host)) },
            (None, Some(group)) => { "hosts " (text(group)) "-…" }
            (None, None) => "the fleet",
        }
    }
}

impl Row for Alert {
    const LIST: &'static str = "alerts";
    const COLUMNS: &'static [&'static str] = &[
        "id",
        "first",
        "last",
        "ended",
        "severity",
        "state",
        "silenced",
        "kind",
        "host",
        "title",
        "summary",
        "sources",
        "named_sources",
        "acknowledged_by",
        "resolved_by",
        "verdict",
    ];

    fn key(&self) -> String {
        self.id.to_string()
    }

    fn cells(&self) -> Vec<String> {
        vec![
            self.id.to_string(),
            self.first_at.clone().unwrap_or_default(),
            self.last_at.clone().unwrap_or_default(),
            self.ended_at.clone().unwrap_or_default(),
            self.severity.clone(),
            self.state.clone(),
            self.silenced_by.is_some().to_string(),
            self.kind.clone(),
            place_name(self).to_owned(),
            alert_title(self),
            self.summary.clone(),
            self.sources.to_string(),
            self.named_sources.join(" "),
            self.acknowledged_by.clone().unwrap_or_default(),
            self.resolved_by.clone().unwrap_or_default(),
            self.verdict.clone().unwrap_or_default(),
        ]
    }
}

#[cfg(test)]
mod tests;
