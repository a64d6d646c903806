//! `hosts`, `sensors` and `responders`: lists agents, and revokes them.

use super::change;
use crate::{
    Failure,
    args::{AgentCommand, HostArgs},
    cluster::{Cluster, Retry},
    moment::{ago, time_left},
    output::{Output, View, table},
};
use netguard_core::alert::FIREWALL_BYPASSED;
use netguard_proto::{
    json::{Agent, Hosts, Responder, Responders, Sensor, Sensors, Services},
    v1::{
        HostPage, HostQuery, ListAgentsRequest, ListAgentsResponse, RevokeAgentRequest,
        preview_request::Change,
    },
};
use serde::Serialize;

/// The role of the agents to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Sensor,
    Responder,
}

impl Role {
    const fn name(self) -> &'static str {
        match self {
            Self::Sensor => "sensor",
            Self::Responder => "responder",
        }
    }
}

/// Describes whether an agent is connected.
fn state(agent: &Agent) -> String {
    match (agent.revoked, agent.connected) {
        (true, _) => "revoked".to_owned(),
        (false, true) => format!("connected to coordinator {}", agent.coordinator),
        (false, false) if agent.gone => "gone".to_owned(),
        (false, false) => "NOT CONNECTED".to_owned(),
    }
}

/// Adds the conditions that hold on an agent to its state. Those of a disconnected agent may be out of date, and
/// are left out.
fn with_conditions<'a>(agent: &Agent, state: String, conditions: impl Iterator<Item = &'a String>) -> String {
    let names: Vec<_> = conditions.map(|name| name.to_uppercase()).collect();
    if names.is_empty() || !agent.connected { state } else { format!("{state}, {}", names.join(" ")) }
}

fn sensor_state(sensor: &Sensor) -> String {
    let state = match &sensor.quarantined_until {
        Some(until) if !sensor.agent.revoked => {
            format!("QUARANTINED until {until} or later: {}", sensor.quarantined_for)
        }
        _ => state(&sensor.agent),
    };
    with_conditions(&sensor.agent, state, sensor.conditions.iter())
}

fn responder_state(Responder { agent, conditions, .. }: &Responder) -> String {
    with_conditions(agent, state(agent), conditions.iter().map(|condition| &condition.name))
}

impl View for Sensors {
    fn text(&self, now: u64) -> String {
        let rows = self.sensors.iter().map(|sensor| {
            let losses = sensor
                .losses
                .iter()
                .filter(|(_, count)| **count > 0)
                .map(|(reason, count)| format!("{reason}={count}"));
            let state = sensor_state(sensor);
            let state = match sensor.unconfirmed_networks.as_slice() {
                [] => state,
                networks => format!("{state}: {}", networks.join(" ")),
            };
            [
                sensor.agent.id.clone(),
                state,
                ago(sensor.agent.last_seen_us, now),
                sensor.acknowledged.to_string(),
                losses.collect::<Vec<_>>().join(" "),
                time_left(sensor.agent.certificate_expires_at_us, now),
                sensor.agent.address.clone(),
                sensor.agent.version.clone(),
            ]
        });
        table(["SENSOR", "STATE", "SEEN", "BATCHES", "LOST", "CERTIFICATE", "ADDRESS", "VERSION"], rows)
    }
}

impl View for Responders {
    fn text(&self, now: u64) -> String {
        let rows = self.responders.iter().map(|responder| {
            let behind = self.revision.saturating_sub(responder.effective_revision);
            [
                responder.agent.id.clone(),
                responder_state(responder),
                ago(responder.agent.last_seen_us, now),
                match behind {
                    0 if responder.conditions.iter().any(|condition| condition.name == FIREWALL_BYPASSED) => {
                        format!("revision {}, MAY BE BYPASSED", responder.effective_revision)
                    }
                    0 => format!("revision {}", responder.effective_revision),
                    behind => format!("revision {}, {behind} BEHIND", responder.effective_revision),
                },
                responder.entries.to_string(),
                if responder.digest_equal { "equal" } else { "not confirmed" }.to_owned(),
                match (responder.probe, responder.probe_why.as_str()) {
                    ("met", _) => "blocked".to_owned(),
                    ("unmet", _) => "NOT BLOCKED".to_owned(),
                    (_, "") => "not tested".to_owned(),
                    (_, why) => format!("not tested: {why}"),
                },
                responder.backend.clone(),
                join_by_reason(&responder.not_effective),
                time_left(responder.agent.certificate_expires_at_us, now),
                responder.agent.address.clone(),
            ]
        });
        let header = [
            "RESPONDER",
            "STATE",
            "SEEN",
            "EFFECTIVE",
            "ENTRIES",
            "DIGEST",
            "TEST PACKET",
            "BACKEND",
            "NOT EFFECTIVE",
            "CERTIFICATE",
            "ADDRESS",
        ];
        table(header, rows)
    }
}

/// Returns the address from which a host connects, without its port.
fn host_address(peer: &str) -> String {
    match peer.parse::<std::net::SocketAddr>().map(|peer| peer.ip().to_canonical()) {
        Ok(address) if address.is_loopback() => "(coordinator)".to_owned(),
        Ok(address) => address.to_string(),
        Err(_) => peer.to_owned(),
    }
}

impl View for Hosts {
    fn text(&self, now: u64) -> String {
        let rows = self.hosts.iter().map(|host| {
            let (sensor, responder) = (host.sensor.as_ref(), host.responder.as_ref());
            let agents = sensor.map(|it| &it.agent).into_iter().chain(responder.map(|it| &it.agent));
            let latest = agents.max_by_key(|agent| agent.last_seen_us);
            let cells = [
                Some(host.name.clone()),
                sensor
                    .map(sensor_state)
                    .map(|state| if host.suspected { format!("MAY BE COMPROMISED, {state}") } else { state }),
                responder.map(responder_state),
                responder.map(|it| it.backend.clone()),
                latest.map(|agent| ago(agent.last_seen_us, now)),
                latest.map(|agent| host_address(&agent.address)),
                latest.map(|agent| agent.version.clone()),
                Some(
                    host.labels
                        .iter()
                        .map(|(key, value)| format!("{key}={value}"))
                        .collect::<Vec<_>>()
                        .join(","),
                ),
            ];
            cells.map(|cell| cell.unwrap_or_else(|| "none".to_owned()))
        });
        table(["HOST", "SENSOR", "RESPONDER", "BACKEND", "SEEN", "ADDRESS", "VERSION", "LABELS"], rows)
    }
}

/// Joins the decisions that are not effective, and names the reason once that several of them have.
fn join_by_reason(not_effective: &[String]) -> String {
    let mut by_reason: Vec<(&str, Vec<&str>)> = Vec::new();
    for line in not_effective {
        let (decision, reason) = line.split_once(": ").unwrap_or((line.as_str(), ""));
        match by_reason.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, decisions)) => decisions.push(decision),
            None => by_reason.push((reason, vec![decision])),
        }
    }
    let join = |(reason, decisions): (&str, Vec<&str>)| match reason {
        "" => decisions.join("; "),
        reason => format!("{}: {reason}", decisions.join(", ")),
    };
    by_reason.into_iter().map(join).collect::<Vec<_>>().join("; ")
}

pub(super) async fn execute(
    role: Role,
    command: Option<AgentCommand>,
    args: HostArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(AgentCommand::List) {
        AgentCommand::List => list(Listing::Agents(role), args, cluster, output).await,
        AgentCommand::Revoke { id, reason } => revoke(role.name(), id, reason, cluster, output).await,
    }
}

/// Revokes the certificate of the agent or admin with this role and name.
pub(super) async fn revoke(
    role: &str,
    id: String,
    reason: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = RevokeAgentRequest { role: role.to_owned(), id, reason };
    change::make(Retry::Safe, Change::RevokeAgent(request), cluster, output).await
}

/// Requests a page of the agents with a role, or of hosts.
pub(super) async fn fetch(
    role: Option<Role>,
    query: HostQuery,
    cluster: &mut Cluster,
) -> Result<ListAgentsResponse, Failure> {
    let request = ListAgentsRequest { role: role.map_or("", Role::name).to_owned(), hosts: Some(query) };
    cluster.call(Retry::Safe, async |mut client| client.list_agents(request.clone()).await).await
}

/// A list, and where it continues.
#[derive(Serialize)]
struct Paged<'a, T> {
    #[serde(flatten)]
    list: T,
    #[serde(skip_serializing_if = "str::is_empty")]
    next_page: &'a str,
}

impl<T: View> View for Paged<'_, T> {
    fn text(&self, now: u64) -> String {
        self.list.text(now)
    }
}

/// Counts the hosts in each state that is an exception.
pub(super) fn describe_exceptions(page: &HostPage) -> String {
    let counts: Vec<_> = page.exceptions().map(|(state, hosts)| format!("{hosts} {state}")).collect();
    if counts.is_empty() { "all reporting".to_owned() } else { counts.join(", ") }
}

/// What a list shows of the selected hosts.
#[derive(Debug, Clone, Copy)]
pub(super) enum Listing {
    Hosts,
    Agents(Role),
    Services,
}

pub(super) async fn list(
    listing: Listing,
    args: HostArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let role = if let Listing::Agents(role) = listing { Some(role) } else { None };
    let limit = output.host_limit(args.limit);
    let query = HostQuery {
        search: args.search.unwrap_or_default(),
        state: args.state.unwrap_or_default(),
        problem: args.problem.unwrap_or_default(),
        version: args.agent_version.unwrap_or_default(),
        coordinator: args.connected_to.unwrap_or_default(),
        log: args.log.unwrap_or_default(),
        service: args.service.unwrap_or_default(),
        order: args.sort.unwrap_or_default(),
        page: args.page.unwrap_or_default(),
        limit,
        with_exposed_services: matches!(listing, Listing::Services),
        ..HostQuery::default()
    };
    let needs_exact_name = query.coordinator != 0
        || [&query.problem, &query.version, &query.service].iter().any(|name| !name.is_empty());
    let listed = fetch(role, query, cluster).await?;
    let page = listed.page.clone().unwrap_or_default();
    let HostPage { next_page, total, hosts, .. } = &page;
    match listing {
        Listing::Services => {
            let list = super::services::with_websites(Services::from(listed), cluster).await;
            output.show(&Paged { list, next_page })?
        }
        Listing::Hosts => output.show(&Paged { list: Hosts::from(listed), next_page })?,
        Listing::Agents(Role::Sensor) => output.show(&Paged { list: Sensors::from(listed), next_page })?,
        Listing::Agents(Role::Responder) => {
            output.show(&Paged { list: Responders::from(listed), next_page })?
        }
    }
    if *total == 0 && needs_exact_name {
        output.remark("no host matches. A misspelt value matches none either: compare it with `netguard status` and `hosts`");
    }
    if let Some(limit) = limit.filter(|_| !next_page.is_empty()) {
        output.remark(&format!(
            "{hosts} {}s: {}",
            role.map_or("host", Role::name),
            describe_exceptions(&page)
        ));
        output.remark_cut(&format!("these are {limit} of {total}; --page {next_page} shows the next ones, --limit 0 all; --state and --search select"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_that_decisions_share_is_named_once() {
        let lines =
            ["block 203.0.113.7: off", "block 2001:db8::1: set full", "block 203.0.113.8: off", "no table"];
        assert_eq!(
            join_by_reason(&lines.map(str::to_owned)),
            "block 203.0.113.7, block 203.0.113.8: off; block 2001:db8::1: set full; no table"
        );
        assert_eq!(join_by_reason(&[]), "");
    }
}
