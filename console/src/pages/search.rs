//! `/ui/search?what=`: leads to the page about an address, a host, a service, a kind or a network, and finds any other word.

use crate::{
    parts::{
        DECISIONS, Moment, Place, Tone, View, badge, count, explain_link, head, host_link, latest_attacks,
        link, listings_card, page,
    },
    problem::Problem,
    queries::first_hosts,
    session::Visitor,
    untrusted::text,
};
use axum::response::{IntoResponse as _, Redirect, Response};
use maud::{Html, html};
use netguard_core::{
    decision::DecisionId,
    escape::beginning,
    kind::{Category, Kind, kind_title},
    net::{Protocol, is_service_name, service_name},
    subject::Subject,
};
use netguard_proto::{
    json::{Alert, Alerts, Blocklist},
    v1::{HostQuery, ListAlertsRequest, ListDecisionsRequest, ListIndicatorsRequest, Period},
};

/// Rows of each list of results.
const MAX_FOUND: u16 = 10;
/// Alerts that are searched: the most that a coordinator returns.
const MAX_ALERTS: u32 = 2_000;
/// The past that is searched.
const RANGE: &str = "7d";
const RANGE_SECONDS: u64 = 7 * 86_400;

/// Returns whether a text names something that the page Address explains.
pub(super) fn is_explained(what: &str) -> bool {
    what.parse::<Subject>().is_ok() || what.parse::<DecisionId>().is_ok()
}

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Response, Problem> {
    let what = view.get("what");
    if what.is_empty() {
        let main = html! { (head(&html! { "Search" }, &Html::default())) (examples()) };
        return Ok(page(&visitor, Place::Other, "Search", "", &main).into_response());
    }
    if is_explained(what) {
        return Ok(Redirect::to(&explain_link(what)).into_response());
    }
    let word = what.to_lowercase();
    let query = HostQuery { search: beginning(what, 200).to_owned(), with_names: true, ..first_hosts(0) };
    let names = visitor.hosts(query).await?.1.names;
    let host = names.iter().find(|name| name.eq_ignore_ascii_case(what));
    let filtered =
        || filter_of(&word).map(|(name, value)| link(DECISIONS, &[("range", RANGE), (name, &value)]));
    if let Some(address) = host.map(|name| host_link(name)).or_else(filtered) {
        return Ok(Redirect::to(&address).into_response());
    }
    let in_force = ListDecisionsRequest {
        search: what.to_owned(),
        newest: true,
        with_total: true,
        limit: MAX_FOUND.into(),
        ..ListDecisionsRequest::default()
    };
    let period = Some(Period { seconds: RANGE_SECONDS, ..Period::default() });
    let past = ListDecisionsRequest { period, ..in_force.clone() };
    let all_alerts =
        ListAlertsRequest { with_ended: true, limit: MAX_ALERTS, ..ListAlertsRequest::default() };
    let (in_force, past, all_alerts) =
        tokio::join!(visitor.decisions(in_force), visitor.decisions(past), visitor.alerts(all_alerts));
    // An older cluster has no feeds.
    let listed = ListIndicatorsRequest { what: what.to_owned(), ..ListIndicatorsRequest::default() };
    let listed = visitor.indicators(listed).await.unwrap_or_default();
    let (now, query) = (visitor.now, [("q", what)]);
    let elsewhere = html! {
        a.button href=(link("/ui/history", &query)) { "Search events" }
        a.button href=(link("/ui/audit", &query)) { "Search the audit trail" }
    };
    let main = html! {
        (head(&html! { "Results for “" (text(what)) "”" }, &elsewhere))
        (listings_card(&listed.indicators, now))
        div.columns { (hosts(&names, &word)) (alerts(&all_alerts, &word, now)) }
        (decisions("Decisions in force", &in_force, &link(DECISIONS, &query), now))
        (decisions("Decisions of the last 7 days", &past, &link(DECISIONS, &[("range", RANGE), ("q", what)]), now))
        (examples())
    };
    Ok(page(&visitor, Place::Other, "Search", "", &main).into_response())
}

/// Returns the filter of decisions that a word in lower case stands for.
fn filter_of(word: &str) -> Option<(&'static str, String)> {
    let port = || {
        let (protocol, port) = word.split_once('/')?;
        Some(("service", service_name(protocol.parse::<Protocol>().ok()?, port.parse().ok()?)))
    };
    let kind = || {
        let mut names = Kind::BUILT_IN.iter().map(|kind| kind.name());
        let name = names.find(|name| *name == word || kind_title(name).eq_ignore_ascii_case(word))?;
        Some(("kind", name.to_owned()))
    };
    let category = || {
        let category = Category::ALL.into_iter().find(|it| it.title().eq_ignore_ascii_case(word))?;
        Some(("category", category.name().to_owned()))
    };
    let network = || Some(("asn", word.strip_prefix("as")?.trim().parse::<u32>().ok()?.to_string()));
    let service = is_service_name(word).then(|| ("service", word.to_owned()));
    service.or_else(port).or_else(kind).or_else(category).or_else(network)
}

/// Returns a card with the first rows of `total` results. `all` is the page with the others.
fn results(title: &str, total: u64, all: &str, rows: &Html) -> Html {
    html! {
        section {
            div.head { h2 { (title) } @if total > u64::from(MAX_FOUND) { a href=(all) { "All " (count(total)) } } }
            @if total == 0 { p.quiet { "None matches." } } @else { (rows) }
        }
    }
}

fn unreadable(title: &str, problem: &Problem) -> Html {
    html! { section { h2 { (title) } p.problem { "They cannot be searched. " (problem.explanation()) } } }
}

fn hosts(names: &[String], word: &str) -> Html {
    let rows = html! {
        ul.lines { @for name in names.iter().take(MAX_FOUND.into()) { li { a href=(host_link(name)) { (text(name)) } } } }
    };
    results("Hosts", names.len() as u64, &link("/ui/hosts", &[("q", word)]), &rows)
}

fn alerts(all: &Result<Alerts, Problem>, word: &str, now: Moment) -> Html {
    let all = match all {
        Ok(all) => &all.alerts,
        Err(problem) => return unreadable("Alerts", problem),
    };
    let matches = |alert: &&Alert| {
        let texts = [&alert.summary, &alert.kind].into_iter().chain(&alert.host).chain(&alert.named_sources);
        texts.map(|it| it.to_lowercase()).any(|it| it.contains(word))
    };
    let found: Vec<&Alert> = all.iter().filter(matches).collect();
    let rows = html! {
        ul.lines {
            @for alert in found.iter().take(MAX_FOUND.into()) {
                li {
                    (badge(Tone::of_severity(&alert.severity), &alert.severity)) " "
                    a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&alert.summary)) } " "
                    small { (text(&alert.state)) ", " (now.since(alert.last_at_us)) }
                }
            }
        }
    };
    results("Alerts", found.len() as u64, &link("/ui/alerts", &[("q", word), ("state", "all")]), &rows)
}

fn decisions(title: &str, found: &Result<(Blocklist, String), Problem>, all: &str, now: Moment) -> Html {
    match found {
        Ok((list, _)) => {
            let total = list.total.unwrap_or(list.decisions.len() as u64);
            results(title, total, all, &latest_attacks(&list.decisions, &[], MAX_FOUND.into(), now))
        }
        Err(problem) => unreadable(title, problem),
    }
}

/// Says what the search field takes.
pub(super) fn examples() -> Html {
    html! {
        section {
            h2 { "What the search finds" }
            dl {
                dt { "Address or prefix" } dd { code { "203.0.113.7" } ", " code { "198.51.100.0/24" } }
                dt { "Host or account" } dd { code { "web-1" } ", " code { "account:alice" } }
                dt { "Service" } dd { code { "ssh" } ", " code { "tcp/8081" } ", " code { "tcp/10.0.0.24:80" } }
                dt { "Detection or network" } dd { code { "port_scan" } ", " code { "AS64500" } }
                dt { "Name or URL in a feed" } dd { code { "bad.example" } }
                dt { "Anything else" } dd { "the id of a decision, or a word in hosts, alerts and decisions" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        parts::link,
        testing::{Browser, FakeCoordinator, HOSTILE},
    };
    use netguard_proto::v1;
    use tonic::Status;

    async fn cluster() -> FakeCoordinator {
        let fake = FakeCoordinator::start().await;
        fake.answer_agents(|_| {
            let agents = ["web-2", "db-1"].map(|id| v1::Agent { id: id.into(), ..v1::Agent::default() });
            Ok(v1::ListAgentsResponse { agents: agents.into(), revision: 1, page: None })
        });
        fake
    }

    #[tokio::test]
    async fn what_has_a_page_leads_to_it() {
        let fake = cluster().await;
        let browser = Browser::open(&fake).await;
        let id = "07".repeat(16);
        let of_id = format!("/ui/explain?what={id}");
        for (what, expected) in [
            (" 203.0.113.7 ", "/ui/explain?what=203.0.113.7"),
            ("tcp/10.0.0.1:80", "/ui/explain?what=tcp%2F10.0.0.1%3A80"),
            (id.as_str(), of_id.as_str()),
            ("WEB-2", "/ui/hosts?name=web-2"),
            ("SSH", "/ui/decisions?range=7d&service=ssh"),
            ("tcp/22", "/ui/decisions?range=7d&service=ssh"),
            ("Port scan", "/ui/decisions?range=7d&kind=port_scan"),
            ("floods", "/ui/decisions?range=7d&category=floods"),
            ("AS64500", "/ui/decisions?range=7d&asn=64500"),
        ] {
            assert_eq!(
                browser.get(&link("/ui/search", &[("what", what)])).await.header("location"),
                expected
            );
        }
        assert_eq!(browser.get("/ui/explain?what=ssh").await.header("location"), "/ui/search?what=ssh");
        assert!(browser.get("/ui/search").await.text().contains("What the search finds"));
    }

    #[tokio::test]
    async fn a_word_is_found_in_hosts_alerts_and_decisions_also_without_the_past() {
        let fake = cluster().await;
        fake.answer("ListDecisions", |request: v1::ListDecisionsRequest| {
            let decisions = vec![v1::Decision { reason: request.search, ..v1::Decision::default() }];
            let found = v1::ListDecisionsResponse { decisions, total: Some(12), ..Default::default() };
            request.period.map_or(Ok(found), |_| Err(Status::internal("the history is damaged")))
        });
        fake.answer("ListAlerts", |_: v1::ListAlertsRequest| {
            let alerts = ["Web-2 is silent", "a disk is full"]
                .map(|summary| v1::Alert { summary: summary.into(), ..v1::Alert::default() });
            Ok(v1::ListAlertsResponse { alerts: alerts.into(), ..Default::default() })
        });
        let browser = Browser::open(&fake).await;
        let page = browser.get("/ui/search?what=web").await;
        for part in
            ["hosts?name=web-2", "Web-2 is silent", "All 12", "is damaged", "history?q=web", "audit?q=web"]
        {
            assert!(page.body.contains(part), "{part}: {}", page.body);
        }
        assert!(!page.body.contains("db-1") && !page.body.contains("a disk"), "{}", page.body);
        let hostile = browser.get(&link("/ui/search", &[("what", HOSTILE)])).await;
        assert!(hostile.text().contains("None matches") && !hostile.body.contains("<script>alert"));
    }
}
