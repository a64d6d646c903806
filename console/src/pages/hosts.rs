//! `/ui/hosts`: which host is silent, behind, or refuses rules, and why.

mod host;
mod rollouts;

use crate::{
    parts::{Gap, Moment, Place, counted, describe_gap, gap, host_link, link, page},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::extract::Query;
use maud::{Markup, html};
use netguard_core::alert::FIREWALL_BYPASSED;
use netguard_proto::v1::Agent;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Hosts on a page.
const PAGE: usize = 100;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Selection {
    /// Only this host, with its details.
    name: String,
    /// A part of the name.
    q: String,
    /// The number of the page, from 0.
    page: usize,
}

/// A host with its agents.
struct Host<'a> {
    id: &'a str,
    agents: Vec<&'a Agent>,
    /// The worst problem of its agents.
    gap: Option<Gap>,
}

pub(super) async fn show(visitor: Visitor, Query(selection): Query<Selection>) -> Result<Markup, Problem> {
    if !selection.name.is_empty() {
        return host::show(&visitor, &selection.name).await;
    }
    let (agents, rollouts, status) =
        tokio::try_join!(visitor.agents(), visitor.rollouts(), visitor.status())?;
    let hosts = group(&agents, &selection.q);
    let with_gaps = hosts.iter().filter(|host| host.gap.is_some()).count();
    let shown = hosts.iter().skip(selection.page.saturating_mul(PAGE)).take(PAGE);
    let main = html! {
        h1 {
            @if agents.is_empty() { "No host has joined yet" }
            @else if with_gaps == 0 { (counted(hosts.len(), "host")) ", no problems" }
            @else { "Attention: " (with_gaps) " of " (counted(hosts.len(), "host")) }
        }
        form.filter role="search" {
            label { "Name" input type="search" name="q" value=(selection.q) maxlength="63"; }
            button { "Search" }
        }
        section #hosts data-part {
            @if agents.is_empty() {
                p { "Create a token with " code { "netguard-admin token create --role sensor" } ", and enrol a host with it." }
            } @else {
                (table(shown, status.revision, visitor.now))
            }
            (pages(&selection, hosts.len()))
        }
        (rollouts::list(&visitor, &rollouts))
    };
    Ok(page(&visitor, Place::Hosts, "Hosts", "hosts rollouts", &main))
}

/// Groups agents by their hosts. Those with the worst problems come first.
fn group<'a>(agents: &'a [Agent], filter: &str) -> Vec<Host<'a>> {
    let mut by_id: BTreeMap<&str, Vec<&Agent>> = BTreeMap::new();
    for agent in agents.iter().filter(|agent| !agent.revoked && agent.id.contains(filter.trim())) {
        by_id.entry(&agent.id).or_default().push(agent);
    }
    let hosts = by_id.into_iter().map(|(id, agents)| {
        let gap = agents.iter().filter_map(|agent| gap(agent)).min();
        Host { id, agents, gap }
    });
    let mut hosts: Vec<Host<'a>> = hosts.collect();
    // The sort is stable, so that hosts with the same problem stay in the order of their names.
    hosts.sort_by_key(|host| (host.gap.is_none(), host.gap));
    hosts
}

fn table<'a>(hosts: impl Iterator<Item = &'a Host<'a>>, revision: u64, now: Moment) -> Markup {
    html! {
        table {
            thead {
                tr {
                    th scope="col" { "Host" }
                    th scope="col" { "State" }
                    th.wide scope="col" { "Agents" }
                    th.wide scope="col" { "Rules" }
                }
            }
            tbody {
                @for host in hosts {
                    tr {
                        th scope="row" { a href=(host_link(host.id)) { (text(host.id)) } }
                        td { (problems(host, now)) }
                        td.wide { @for agent in &host.agents { (text(&agent.role)) " " (text(&agent.version)) " " } }
                        td.wide { (rules(host, revision)) }
                    }
                }
            }
        }
    }
}

fn problems(host: &Host<'_>, now: Moment) -> Markup {
    html! {
        @if host.gap.is_none() { span.good { "reports" } }
        @for agent in &host.agents {
            @if let Some(gap) = gap(agent) { div.bad[gap != Gap::Impaired].warning[gap == Gap::Impaired] { (describe_gap(agent, gap, now)) } }
        }
    }
}

/// Says whether a host enforces all decisions.
fn rules(host: &Host<'_>, revision: u64) -> Markup {
    html! {
        @match host.agents.iter().find(|agent| agent.role == "responder") {
            None => span.quiet { "no responder" },
            Some(agent) if agent.conditions.iter().any(|name| name == FIREWALL_BYPASSED) => span.warning { "may be bypassed" },
            Some(agent) if agent.effective_revision >= revision => { "all in force, " (text(&agent.backend)) }
            Some(agent) => span.warning { (counted(revision - agent.effective_revision, "revision")) " behind" },
        }
    }
}

fn pages(selection: &Selection, hosts: usize) -> Markup {
    let last = hosts.saturating_sub(1) / PAGE;
    let address = |page: usize| link("/ui/hosts", &[("q", &selection.q), ("page", &page.to_string())]);
    html! {
        @if last > 0 {
            p.actions {
                "Page " (selection.page.saturating_add(1)) " of " (last + 1)
                // There may be fewer pages than when the address was made.
                @if selection.page > 0 { a.button rel="prev" href=(address(last.min(selection.page - 1))) { "Previous" } }
                @if selection.page < last { a.button rel="next" href=(address(selection.page + 1)) { "Next" } }
            }
        }
    }
}

#[cfg(test)]
mod tests;
