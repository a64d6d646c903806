//! One host with its sensor and its responder.

use crate::{
    parts::{Moment, Place, count, counted, describe_gap, gap, page},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Markup, html};
use netguard_core::logs::LogState;
use netguard_proto::v1::{Agent, LogStatus};
use std::collections::BTreeMap;

pub(super) async fn show(visitor: &Visitor, name: &str) -> Result<Markup, Problem> {
    let (agents, status) = tokio::try_join!(visitor.agents(), visitor.status())?;
    let own: Vec<&Agent> = agents.iter().filter(|agent| agent.id == name).collect();
    if own.is_empty() {
        return Err(Problem::NotFound);
    }
    let main = html! {
        section #host data-part {
            h1 { (text(name)) }
            @for agent in own { (details(agent, status.revision, visitor.now)) }
        }
    };
    Ok(page(visitor, Place::Hosts, name, "hosts", &main))
}

fn details(agent: &Agent, revision: u64, now: Moment) -> Markup {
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
        None => html! { span.good { "reports" } },
    };
    html! {
        h2 { (text(&agent.role)) }
        dl {
            dt { "State" } dd { (state) }
            dt { "Last seen" } dd { (now.since(agent.last_seen)) " at " (text(&agent.address)) ", by coordinator " (agent.coordinator) }
            dt { "Version" } dd { (text(&agent.version)) }
            dt { "Certificate" } dd { "expires " (now.until(agent.certificate_expires_at)) }
            @if agent.role == "responder" { (responder_facts(agent, revision)) }
            @if !agent.networks.is_empty() { dt { "Networks" } dd { (text(&agent.networks.join(", "))) } }
            @if !agent.unconfirmed_networks.is_empty() {
                dt { "Unconfirmed networks" }
                dd {
                    (text(&agent.unconfirmed_networks.join(", "))) ": what the sensor reports about them is ignored until an owner runs "
                    code { "netguard-admin agents accept-networks " (agent.id) }
                }
            }
            @if !lost.is_empty() {
                dt { "Lost" } dd { @for (reason, number) in lost { (text(reason)) " " (count(number)) " " } }
            }
        }
        @if !agent.explained.is_empty() {
            h3 { "To be solved" }
            ul { @for condition in &agent.explained { li { code { (condition.name) } ": " (text(&condition.what)) } } }
        }
        @if !agent.not_effective.is_empty() {
            h3 { "Rules that are not effective" }
            ul { @for why in &agent.not_effective { li { (text(why)) } } }
        }
        @if !agent.logs.is_empty() { (logs(&agent.logs)) }
    }
}

fn responder_facts(agent: &Agent, revision: u64) -> Markup {
    let behind = revision.saturating_sub(agent.effective_revision);
    html! {
        dt { "Firewall" } dd { (text(&agent.backend)) ", " (counted(agent.entries, "rule")) }
        dt { "Decisions" }
        dd {
            @if behind == 0 { "all in force" }
            @else { span.warning { (counted(behind, "revision")) " behind" } }
            @if !agent.digest_equal { ", " strong.bad { "and its rules differ from the cluster's" } }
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
                @if !peers.tripped.is_empty() { ", " strong.bad { (text(&peers.tripped)) } }
                @if !peers.unmeasured.is_empty() { ", " (text(&peers.unmeasured)) }
            }
        }
    }
}

fn logs(logs: &[LogStatus]) -> Markup {
    html! {
        h3 { "Logs" }
        ul.lines {
            @for log in logs.iter().filter_map(|log| netguard_core::logs::LogStatus::try_from(log.clone()).ok()) {
                li {
                    code { (text(&log.log)) } ": "
                    @match log.state {
                        LogState::Read => "read",
                        LogState::BehindProxy => "read, behind a proxy",
                        LogState::Gone => "gone",
                        LogState::Unreadable => strong.bad { "cannot be read" },
                        LogState::NotUnderstood => strong.bad { "not understood" },
                        LogState::NotRead => strong.warning { "not read" },
                        LogState::HidesClients => strong.warning { "names a proxy instead of its clients" },
                    }
                    @if !log.why.is_empty() { ", " (text(&log.why)) }
                    @if !log.remedy.is_empty() { " (" (text(&log.remedy)) ")" }
                }
            }
        }
    }
}
