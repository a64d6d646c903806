//! `/ui/hosts`: which host is attacked, silent, behind, or refuses rules, and why.

pub(super) mod add;
pub(super) mod capture;
mod cluster;
mod exposed;
mod host;
mod manage;
mod rollouts;

use crate::{
    parts::{
        Column, DECISIONS, Field, Gap, Moment, Place, Range, Tile, Tone, View, agent_address, badge, count,
        counted, describe_gap, filters, gap, head, host_link, link, page, range_links, services_line,
        services_tile, table, tiles,
    },
    problem::Problem,
    queries::first_hosts,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::alert::{ENFORCEMENT_STOPPED, FIREWALL_BYPASSED, IDENTITY_COPIED};
use netguard_proto::{
    convert::AgentStatus,
    hosts::Row,
    json::{Report, Status},
    v1::{Agent, GetReportRequest, HostPage, HostQuery, ServiceCounts},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

/// Hosts on a page.
const PAGE: u32 = 100;
/// Hosts whose attacks are counted: the most rows of a ranking.
const MAX_RANKED: u32 = 1_000;
const FILTERS: [Field<'static>; 4] = [
    Field::Text("q", "Name, address or version"),
    Field::Choice(
        "state",
        "State",
        &[
            ("", "All"),
            ("attention", "Need attention"),
            ("reporting", "Reporting"),
            ("compromised", "May be compromised"),
            ("silent", "Silent"),
            ("ignored", "Ignored"),
            ("impaired", "Impaired"),
            ("not_effective", "Not effective"),
            ("behind", "Behind"),
            ("gone", "Gone"),
            ("unprotected", "With an unprotected service"),
            ("unrenewed", "Certificate not replaced yet"),
        ],
    ),
    Field::Text("problem", "Problem"),
    Field::Text("coordinator", "Coordinator"),
];
const COLUMNS: [Column; 7] = [
    Column::new("Host", "name", ""),
    Column::new("State", "state", "grows"),
    Column::new("Services", "", ""),
    Column::new("Attackers", "-decisions", "number"),
    Column::new("Address", "", "wide"),
    Column::new("Rules", "", "wide"),
    Column::new("Version", "version", "wide"),
];

/// A host with its agents.
struct Host<'a> {
    id: &'a str,
    agents: Vec<&'a Agent>,
    /// The worst problem of its agents.
    gap: Option<Gap>,
    /// Whether an alert says that it may be compromised.
    is_suspected: bool,
    /// The number of its attackers, if that is known.
    attackers: Option<u64>,
}

impl<'a> Host<'a> {
    fn new(id: &'a str, agents: Vec<&'a Agent>, all: &HostPage) -> Self {
        let gap = agents.iter().filter_map(|agent| gap(agent)).min();
        Self { id, agents, gap, is_suspected: all.suspected.iter().any(|name| name == id), attackers: None }
    }

    fn services(&self) -> ServiceCounts {
        let agents: Vec<AgentStatus> = self.agents.iter().map(|agent| Agent::clone(agent).into()).collect();
        let mut counts = ServiceCounts::default();
        counts.add_host(&agents.iter().map(|agent| Row::of(agent, 0)).collect::<Vec<_>>());
        counts
    }

    fn addresses(&self) -> BTreeSet<IpAddr> {
        self.agents.iter().filter_map(|agent| agent_address(agent)).collect()
    }

    fn versions(&self) -> String {
        let versions: BTreeSet<&str> = self.agents.iter().map(|agent| agent.version.as_str()).collect();
        Vec::from_iter(versions.into_iter().filter(|version| !version.is_empty())).join(", ")
    }

    fn state(&self) -> (Tone, &'static str) {
        match self.gap {
            _ if self.is_suspected => (Tone::Bad, "may be compromised"),
            None if self.agents.iter().all(|agent| agent.revoked) => (Tone::Neutral, "revoked"),
            None if self.agents.iter().any(|agent| agent.revoked) => (Tone::Warning, "partly revoked"),
            None if self.services().unprotected > 0 => (Tone::Warning, "unprotected service"),
            None => (Tone::Good, "reporting"),
            Some(Gap::Silent) => (Tone::Bad, "silent"),
            Some(Gap::Quarantined) => (Tone::Bad, "ignored"),
            Some(Gap::NotEffective) => (Tone::Bad, "not effective"),
            Some(Gap::Impaired) => (Tone::Warning, "impaired"),
            Some(Gap::Gone) => (Tone::Neutral, "gone"),
        }
    }

    fn badge(&self) -> Html {
        let (tone, word) = self.state();
        badge(tone, word)
    }

    fn problems(&self, now: Moment) -> Html {
        html! {
            @if self.is_suspected { div { a href=(link("/ui/suspects", &[("host", self.id)])) { "Look at its indicators" } } }
            @for agent in &self.agents {
                @if let Some(gap) = gap(agent) { div.capital { (describe_gap(agent, gap, now)) } }
            }
        }
    }
}

pub(super) async fn show(visitor: Visitor, view: View) -> Result<Html, Problem> {
    let (now, range) = (visitor.now, Range::or(&view, visitor.now, "24h")?);
    if !view.get("name").is_empty() {
        return host::show(&visitor, &view, &range).await;
    }
    let counts =
        GetReportRequest { period: Some(range.period()), top: MAX_RANKED, ..GetReportRequest::default() };
    let cluster = async { tokio::try_join!(visitor.status(), visitor.rollouts()) };
    let (cluster, report) = tokio::join!(cluster, visitor.report(counts));
    let (status, rollouts) = cluster?;
    // The default order is marked in the table like a chosen one.
    let sort = if view.get("sort").is_empty() { "state" } else { view.get("sort") };
    let address = view.with(&[("sort", sort)]);
    let sorted = View::new(&view.path, address.split_once('?').unwrap_or_default().1);
    let number: usize = view.get("page").parse().unwrap_or_default();
    let (agents, all) = visitor.hosts(query(&sorted, number, report.as_ref().ok())).await?;
    let shown = group(&agents, &all, report.as_ref().ok());
    let rows = html! { @for host in &shown { (row(&visitor, host, &range, &status)) } };
    let caption = html! {
        @if all.total < all.hosts { (count(all.total.into())) " of " } (counted(all.hosts, "host"))
        ", with their attackers " (range.words(now)) "."
        @if report.as_ref().is_ok_and(|report| report.cut.contains_key("top_hosts")) {
            " Only those of the " (count(MAX_RANKED.into())) " most attacked hosts are counted."
        }
    };
    let needs_all_filters =
        status.is_large() || !view.get("problem").is_empty() || !view.get("coordinator").is_empty();
    let main = html! {
        (head(&html! { "Hosts" }, &html! { a.button href="#add" { "Add a host" } (range_links(&view, Some(&range), None)) }))
        (numbers(&all, &status, report.as_ref().ok(), &range))
        @if all.hosts > 0 { (filters(&view, if needs_all_filters { &FILTERS } else { &FILTERS[..2] })) }
        section #hosts data-part {
            @if all.hosts == 0 { p.empty { "No host has joined yet." } }
            @else if all.total == 0 { p.empty { "No host matches." } }
            @else { (table(&caption, &COLUMNS, Some(&sorted), &rows)) }
            @if let Err(problem) = &report { p.hint { "Attacks cannot be counted. " (problem.explanation()) } }
            (pages(&view, number, all.total as usize))
        }
        (exposed::section(&all.exposed_services))
        div.columns { (cluster::coordinators(&status)) (rollouts::list(&visitor, &rollouts)) }
        (add::section(&visitor, &status))
        (add::open_tokens(&visitor).await)
    };
    Ok(page(&visitor, Place::Hosts, "Hosts", "hosts rollouts decisions", &main))
}

/// Groups agents by their hosts, in the order of the page.
fn group<'a>(agents: &'a [Agent], all: &HostPage, report: Option<&Report>) -> Vec<Host<'a>> {
    let ranked = report.into_iter().flat_map(|report| &report.top_hosts);
    let ranked: BTreeMap<&str, u64> = ranked.map(|row| (row.key.as_str(), row.tally.attackers)).collect();
    let unranked = report.filter(|report| !report.cut.contains_key("top_hosts")).map(|_| 0);
    let host = |agents: &'a [Agent]| {
        let id = agents.first()?.id.as_str();
        Some(Host {
            attackers: ranked.get(id).copied().or(unranked),
            ..Host::new(id, agents.iter().collect(), all)
        })
    };
    agents.chunk_by(|a, b| a.id == b.id).filter_map(host).collect()
}

/// Returns the query for the page with this number, which counts from 0.
fn query(view: &View, number: usize, report: Option<&Report>) -> HostQuery {
    let (order, descending) = match view.order() {
        ("decisions", is_ascending) => ("ranking", is_ascending),
        (column @ ("name" | "version"), is_ascending) => (column, !is_ascending),
        (_, is_ascending) => ("state", !is_ascending),
    };
    let mut ranked: Vec<_> = report.iter().flat_map(|report| &report.top_hosts).collect();
    ranked.retain(|row| order == "ranking" && row.tally.decisions > 0);
    ranked.sort_by_key(|row| (std::cmp::Reverse(row.tally.attackers), &row.key));
    let [search, state, problem, log, service] =
        ["q", "state", "problem", "log", "service"].map(|name| view.get(name).to_owned());
    HostQuery {
        search,
        state,
        problem,
        log,
        service,
        // No coordinator has a text as its number.
        coordinator: if view.get("coordinator").is_empty() {
            0
        } else {
            view.get("coordinator").parse().unwrap_or(u64::MAX)
        },
        with_decoys: true,
        with_exposed_services: true,
        order: order.to_owned(),
        descending,
        ranking: ranked.into_iter().map(|row| row.key.clone()).collect(),
        skip: u32::try_from(number).unwrap_or(u32::MAX).saturating_mul(PAGE),
        ..first_hosts(PAGE)
    }
}

fn numbers(hosts: &HostPage, status: &Status, report: Option<&Report>, range: &Range) -> Html {
    let tile = |label, value, note: &str, parameters: &[(&str, &str)]| Tile {
        label,
        value,
        note: html! { (note) },
        href: range.link("/ui/hosts", parameters),
        trend: Vec::new(),
    };
    let attacked = report.map_or_else(
        || "?".to_owned(),
        |report| {
            let listed = report.top_hosts.iter().filter(|row| row.tally.decisions > 0).count() as u64;
            count(report.cut.get("top_hosts").copied().unwrap_or(listed))
        },
    );
    let decoys =
        if status.decoys > 0 { format!(", {}", counted(status.decoys, "decoy")) } else { String::new() };
    let agents =
        format!("{}, {}{decoys}", counted(status.sensors, "sensor"), counted(status.responders, "responder"));
    let enforcing =
        format!("{} of {}", count(status.responders_effective.into()), count(status.responders.into()));
    let all = [
        tile("Hosts", count(hosts.hosts.into()), &agents, &[]),
        tile(
            "Need attention",
            count(hosts.attention.into()),
            "suspect, silent, impaired or unprotected",
            &[("state", "attention")],
        ),
        services_tile(hosts.services.unwrap_or_default()),
        tile("Enforcing", enforcing, "responders have all decisions in force", &[]),
        tile("Attacked", attacked, "hosts in this period", &[("sort", "-decisions")]),
    ];
    html! { div #numbers data-part { (tiles(&all)) } }
}

fn row(visitor: &Visitor, host: &Host<'_>, range: &Range, status: &Status) -> Html {
    let addresses = host.addresses();
    // The agents beside a coordinator connect from no address of their own.
    let coordinator = status.coordinators.iter().find(|it| it.host == host.id && addresses.is_empty());
    let own = coordinator
        .and_then(|it| it.agent_address.rsplit_once(':'))
        .map(|(name, _)| name.trim_matches(['[', ']']));
    html! {
        tr {
            th.short scope="row" { a href=(host_link(host.id)) { (text(host.id)) } }
            td.grows { (host.badge()) " " (manage::labels(&host.agents)) div.hint { (host.problems(visitor.now)) } }
            td.short.later { (services_line(host.services())) }
            td.number.later data-label="Attackers" {
                @match host.attackers {
                    None => { span.quiet { "–" } }
                    Some(0) => { span.quiet { "0" } }
                    Some(number) => { a href=(range.link(DECISIONS, &[("host", host.id)])) { (count(number)) } }
                }
            }
            td.wide {
                @for address in &addresses { div.short { (address.to_string()) } }
                @if let Some(own) = own { div.short { (text(own)) } }
            }
            td.wide.short { (rules(host, status.revision)) }
            td.wide { (text(&host.versions())) }
        }
    }
}

/// Says whether a host enforces all decisions.
fn rules(host: &Host<'_>, revision: u64) -> Html {
    html! {
        @match host.agents.iter().find(|agent| agent.role == "responder") {
            None => span.quiet { "no responder" },
            Some(agent) if agent.conditions.iter().any(|name| name == FIREWALL_BYPASSED) => span.warning { "may be bypassed" },
            Some(agent) if !agent.connected => span.quiet { "not known" },
            Some(agent) if agent.conditions.iter().any(|name| name == ENFORCEMENT_STOPPED) => span.bad { "switched off" },
            Some(agent) if agent.conditions.iter().any(|name| name == IDENTITY_COPIED) => span.warning { "late, since it is cloned" },
            Some(agent) if gap(agent) == Some(Gap::NotEffective) => span.warning { "not all in force" },
            Some(agent) if agent.effective_revision >= revision => "all in force",
            Some(_) => span.warning { "not up to date" },
        }
    }
}

/// Returns the links to other pages than that with this number, which counts from 0.
fn pages(view: &View, number: usize, hosts: usize) -> Html {
    let last = hosts.saturating_sub(1) / PAGE as usize;
    let address = |page: usize| view.with(&[("page", &page.to_string())]);
    html! {
        @if last > 0 {
            p.actions {
                "Page " (number.saturating_add(1)) " of " (last + 1)
                // There may be fewer pages than when the address was made.
                @if number > 0 { a.button rel="prev" href=(address(last.min(number - 1))) { "Previous" } }
                @if number < last { a.button rel="next" href=(address(number + 1)) { "Next" } }
            }
        }
    }
}

#[cfg(test)]
mod tests;
