//! One host: what is wrong there, its services, its attacks, its traffic, its logs, its sensor and its responder.

use super::{Host, capture, manage, rules};
use crate::{
    parts::{
        DECISIONS, Gap, Moment, Place, Range, Ranks, Shown, Talks, Tile, Tone, View, alert_title, badge,
        central_address, count, counted, describe_gap, gap, head, latest_attacks, link, location_credit,
        page, prose, range_links, recent_flows, tiles,
    },
    problem::Problem,
    queries::newest_attackers,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::logs::Protection;
use netguard_core::{alert::AGENT_GONE, logs::LogState, net::Prefix};
use netguard_proto::{
    json::{Alert, Blocklist, ServiceOnHost, Services, Status},
    v1::{
        Agent, GetReportRequest, HostQuery, ListAgentsResponse, ListAlertsRequest, ListDecisionsRequest,
        ListFlowsRequest, ListPausesRequest, LogStatus, Selection,
    },
};
use std::collections::BTreeMap;

/// Rows of a ranking, and of the latest attacks.
const RANKS: u16 = 5;
const MAX_ATTACKS: u16 = 8;
/// Alerts that are read, which are the most that a cluster has.
const MAX_ALERTS: u32 = 2_000;

pub(super) async fn show(visitor: &Visitor, view: &View, range: &Range) -> Result<Html, Problem> {
    let (name, now) = (view.get("name"), visitor.now);
    let query = HostQuery { names: vec![name.to_owned()], with_decoys: true, ..HostQuery::default() };
    let ((agents, fleet), status) = tokio::try_join!(visitor.hosts(query), visitor.status())?;
    let host = Host::new(name, agents.iter().collect(), &fleet);
    if host.agents.is_empty() {
        return Err(Problem::NotFound);
    }
    let selection = Selection { host: name.to_owned(), ..Selection::default() };
    let counts = GetReportRequest {
        period: Some(range.period()),
        only: Some(selection.clone()),
        step_seconds: range.step_seconds(),
        top: RANKS.into(),
        with_previous: true,
        ..GetReportRequest::default()
    };
    let latest = ListDecisionsRequest {
        period: Some(range.period()),
        only: Some(selection),
        with_total: false,
        ..newest_attackers(MAX_ATTACKS.into())
    };
    let seen = ListFlowsRequest { sensor: name.to_owned(), ..recent_flows() };
    let pauses = async { visitor.cluster().list_pauses(ListPausesRequest {}).await };
    let sensor = host.agents.iter().find(|agent| agent.role == "sensor" && !agent.revoked);
    let open = visitor.alerts(ListAlertsRequest { limit: MAX_ALERTS, ..ListAlertsRequest::default() });
    let (report, latest, flows, pauses, open) =
        tokio::join!(visitor.report(counts), visitor.decisions(latest), visitor.flows(seen), pauses, open);
    let open = open.map(|open| open.alerts).unwrap_or_default();
    let networks = host.agents.iter().flat_map(|agent| &agent.networks).filter_map(|it| it.parse().ok());
    let mut own: Vec<Prefix> = host.addresses().into_iter().map(Prefix::host).chain(networks).collect();
    // A host beside its coordinator connects from no address of its own.
    let central = flows.as_ref().ok().filter(|_| host.addresses().is_empty()).and_then(central_address);
    own.extend(central.filter(|address| own.iter().any(|it| it.contains(*address))).map(Prefix::host));
    let only = [("host", name)];
    let all = link("/ui/traffic", &[("host", name), ("range", "24h")]);
    let peers = visitor.agents_at(None, flows.as_ref().ok()).await;
    let talks = Talks { name, flows: &flows, own: &own, agents: &peers, all, now };
    let title = html! { (text(name)) " " span #state data-part { (host.badge()) } };
    let open = needing_a_person(&host, &open);
    let tone = if host.state().0 == Tone::Good && !open.is_empty() { Tone::Warning } else { host.state().0 };
    let main = html! {
        (head(&title, &range_links(view, Some(range), None)))
        section #host.verdict.(tone.class()) data-part {
            (alerts(&open, now))
            (host.problems(now))
            @if visitor.is_owner() && matches!(host.gap, Some(Gap::Silent | Gap::Gone)) { (manage::endings(name)) }
        }
        section #listening data-part { (services(&agents)) }
        @match &report {
            Ok(report) => {
                @let shown = Shown { report, range, only: &only, now };
                (numbers(shown, &talks))
                (shown.chart("Attackers over time"))
                div.cards {
                    (shown.ranking(Ranks::Sources, RANKS.into()))
                    (shown.ranking(Ranks::Services, RANKS.into()))
                    (talks.peer_ranking(RANKS.into()))
                }
            }
            Err(problem) => { p.problem { "Its attacks cannot be shown. " (problem.explanation()) } }
        }
        (talks.card())
        @if let Ok((latest, _)) = &latest { (attacks(latest, &range.link(DECISIONS, &only), now)) }
        div #agents.columns data-part {
            @for agent in &host.agents { section { (details(&host, agent, &status, now)) } }
        }
        section #capture data-part {
            @if let (Some(sensor), Ok(listed)) = (sensor, &pauses) { (capture::card(visitor, sensor, &listed.get_ref().pauses)) }
        }
        section #manage data-part { (manage::card(visitor, name, &host.agents, &status)) }
        section #logs data-part { @for agent in &host.agents { @if !agent.logs.is_empty() { (logs(&agent.logs)) } } }
        @if let Ok(report) = &report { (location_credit(&report.locations)) }
    };
    Ok(page(visitor, Place::Hosts, name, "hosts decisions", &main))
}

/// Returns the alerts about a host that need a person, except those about the problems of its agents.
fn needing_a_person<'a>(host: &Host<'_>, open: &'a [Alert]) -> Vec<&'a Alert> {
    let is_problem =
        |kind: &String| kind == AGENT_GONE || host.agents.iter().any(|agent| agent.conditions.contains(kind));
    let own = open
        .iter()
        .filter(|it| it.host.as_deref() == Some(host.id) && !it.needs_nobody() && !is_problem(&it.kind));
    own.collect()
}

fn alerts(open: &[&Alert], now: Moment) -> Html {
    html! {
        @for alert in open {
            p {
                (badge(Tone::of_severity(&alert.severity), &alert.severity)) " "
                a href=(link("/ui/alerts", &[("id", &alert.id.to_string())])) { (text(&alert_title(alert))) } " "
                span.quiet { (now.since(alert.last_at_us)) }
            }
        }
    }
}

fn numbers(shown: Shown<'_>, talks: &Talks<'_>) -> Html {
    let [attackers, packets] = shown.tiles();
    let peers = count(talks.peers().len() as u64);
    let all = [
        attackers,
        packets,
        Tile {
            label: "Peers",
            value: match talks.flows {
                Ok(flows) if flows.rest.flows > 0 => format!("{peers}+"),
                Ok(_) => peers,
                Err(_) => "?".to_owned(),
            },
            note: html! { "addresses that it talked with in 24 h" },
            href: talks.all.clone(),
            trend: Vec::new(),
        },
    ];
    html! { div #numbers data-part { (tiles(&all)) } }
}

fn attacks(latest: &Blocklist, all: &str, now: Moment) -> Html {
    html! {
        section #latest data-part {
            @if !latest.decisions.is_empty() {
                div.head { h2 { "Latest attacks" } a href=(all) { "All attackers" } }
                (latest_attacks(&latest.decisions, &[], MAX_ATTACKS.into(), now))
            }
        }
    }
}

fn details(host: &Host<'_>, agent: &Agent, status: &Status, now: Moment) -> Html {
    // In the order of their names, so that the page stays the same as long as nothing changes.
    let lost: BTreeMap<&str, u64> = agent
        .losses
        .iter()
        .filter(|(_, number)| **number > 0)
        .map(|(reason, number)| (reason.as_str(), *number))
        .collect();
    let state = match gap(agent) {
        _ if agent.revoked => html! { "revoked: it may not connect any more" },
        Some(gap) => html! { strong.bad { (describe_gap(agent, gap, now)) } },
        None => badge(Tone::Good, "reporting"),
    };
    html! {
        h2.capital { (text(&agent.role)) }
        dl {
            dt { "State" } dd { (state) }
            dt { "Last seen" } dd { (now.since(agent.last_seen)) " at " (text(&agent.address)) ", by coordinator " (text(&status.coordinator_title(agent.coordinator))) }
            dt { "Version" } dd { (text(&agent.version)) }
            dt { "Certificate" } dd { "expires " (now.until(agent.certificate_expires_at)) }
            @if agent.role == "responder" { (responder_facts(host, agent, status.revision)) }
            @if agent.role == "decoy" { dt { "Listeners" } dd { a href="/ui/decoys#listeners" { "on the page Decoys" } } }
            @if !agent.networks.is_empty() { dt { "Networks" } dd { (text(&agent.networks.join(", "))) } }
            @if !agent.unconfirmed_networks.is_empty() {
                dt { "Unconfirmed networks" }
                dd {
                    (text(&agent.unconfirmed_networks.join(", "))) ": what the sensor reports about them is ignored until an owner runs "
                    (prose(&format!("`netguard agents accept-networks {}`", agent.id)))
                }
            }
            @if !lost.is_empty() {
                dt { "Lost" } dd { @for (reason, number) in lost { (text(reason)) " " (count(number)) " " } }
            }
        }
        @if !agent.explained.is_empty() {
            h3 { "To be solved" }
            ul { @for condition in &agent.explained { li { code { (condition.name) } ": " (prose(&condition.what)) } } }
        }
        @if !agent.not_effective.is_empty() {
            h3 { "Rules that are not effective" }
            ul { @for why in &agent.not_effective { li { (text(why)) } } }
        }
    }
}

fn responder_facts(host: &Host<'_>, agent: &Agent, revision: u64) -> Html {
    html! {
        dt { "Firewall" } dd { (text(&agent.backend)) ", " (counted(agent.entries, "rule")) }
        dt { "Decisions" }
        dd {
            (rules(host, revision))
            @if !agent.digest_equal { ", " strong.bad { "and its rules differ from the fleet's" } }
        }
        dt { "Test packet" }
        dd {
            @match &agent.probe {
                Some(probe) if probe.probed_at > 0 && probe.met => "was stopped by its rules",
                Some(probe) if probe.probed_at > 0 => strong.bad { "passed its rules: " (text(&probe.why)) },
                _ => "not sent yet",
            }
        }
        @if let Some(peers) = &agent.good_peers {
            dt { "Known peers" }
            dd {
                (count(peers.known))
                @if peers.withheld > 0 { ", " strong.bad { "blocks withheld from them: " (count(peers.withheld)) } }
                @if !peers.unmeasured.is_empty() { ", " (text(&peers.unmeasured)) }
            }
        }
    }
}

fn services(agents: &[Agent]) -> Html {
    let agents = agents.iter().filter(|agent| agent.role != "decoy" && !agent.revoked).cloned().collect();
    let services = Services::from(ListAgentsResponse { agents, ..ListAgentsResponse::default() }).services;
    if services.is_empty() {
        return html! {};
    }
    html! {
        h2 { "Services" }
        ul.lines {
            @for ServiceOnHost { service, .. } in &services {
                @let tone = match service.state {
                    Protection::Protected => Tone::Good,
                    state if state.is_fault() && !service.accepted => Tone::Bad,
                    _ => Tone::Neutral,
                };
                li {
                    code { (text(&service.title())) } " on port " (service.port_list().replace(',', ", ")) " "
                    (badge(tone, service.state.words()))
                    @if service.accepted { " (accepted)" }
                    @if service.state == Protection::Protected { " by " (service.protected_by.join(" and ")) }
                    @if !service.why.is_empty() { ": " (prose(&service.why)) }
                    @if !service.remedy.is_empty() { " (" (prose(&service.remedy)) ")" }
                }
            }
        }
        @if services.iter().any(|it| !it.service.remedy.is_empty()) { (crate::parts::where_settings_are()) }
    }
}

fn logs(logs: &[LogStatus]) -> Html {
    html! {
        h2 { "Logs" }
        ul.lines {
            @for log in logs.iter().filter_map(|log| netguard_core::logs::LogStatus::try_from(log.clone()).ok()) {
                li {
                    @let (tone, state) = match log.state {
                        LogState::Read => (Tone::Good, "read"),
                        LogState::BehindProxy => (Tone::Good, "read, behind a proxy"),
                        LogState::Gone => (Tone::Neutral, "gone"),
                        LogState::Unreadable => (Tone::Bad, "cannot be read"),
                        LogState::NotUnderstood => (Tone::Bad, "not understood"),
                        LogState::NotRead => (Tone::Warning, "not read"),
                        LogState::HidesClients => (Tone::Warning, "names a proxy, not its clients"),
                        LogState::Behind => (Tone::Warning, "judged too slowly"),
                        LogState::CannotBlock => (Tone::Warning, "a rule cannot block"),
                    };
                    code { (text(&log.log)) } " " (badge(tone, state))
                    @if !log.why.is_empty() { " " (prose(&log.why)) }
                    @if !log.remedy.is_empty() { " (" (prose(&log.remedy)) ")" }
                }
            }
        }
    }
}
