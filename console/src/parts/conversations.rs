//! The traffic of an address or a host in both directions, and that which a change would stop.

use super::{Column, Moment, Rank, Ranking, count, counted, explain_link, host_link, prose, ranking, table};
use crate::{problem::Problem, untrusted::text};
use maud::{Html, html};
use netguard_core::net::{Prefix, canonical};
use netguard_proto::{
    json::{AffectedPeers, Conversation, Flows},
    v1::{Agent, ListFlowsRequest},
};
use std::{
    cmp::{Ordering, Reverse},
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
};

/// Conversations that are read: the most that a coordinator returns, so that a busy direction does not hide the other one.
const MAX_READ: u32 = 1_000;
/// Rows of a direction, and how far back they reach.
const MAX_LISTED: usize = 8;
const FLOWS_SINCE_SECONDS: u64 = 86_400;
const NO_FLOWS: &str = "Sensors send summaries every 10 s, unless `netguard.yaml` has `flow_summaries: off`.";

/// Returns the request for the conversations of the last day, without a filter.
pub(crate) fn recent_flows() -> ListFlowsRequest {
    ListFlowsRequest { since_seconds: FLOWS_SINCE_SECONDS, top: MAX_READ, ..ListFlowsRequest::default() }
}

/// Returns the address from which an agent connects, unless it runs beside its coordinator.
pub(crate) fn agent_address(agent: &Agent) -> Option<IpAddr> {
    let address = agent.address.parse::<SocketAddr>().ok()?;
    Some(canonical(address.ip())).filter(|address| !address.is_loopback())
}

/// Returns the names of hosts by their addresses.
pub(crate) fn host_names(agents: &[Agent]) -> BTreeMap<String, &str> {
    let named = agents.iter().filter(|agent| !agent.revoked);
    named.filter_map(|agent| Some((agent_address(agent)?.to_string(), agent.id.as_str()))).collect()
}

/// Keeps only one report of each conversation that several sensors saw: that of the server's host, or else that of the client's. Equal
/// addresses of containers on different hosts belong to no host, and so stay apart.
pub(crate) fn count_once(flows: &mut Flows, agents: &[Agent]) {
    let names = host_names(agents);
    let key = |row: &Conversation| {
        (row.source.clone(), row.destination.clone(), row.protocol.clone(), row.destination_port)
    };
    let mut reporters = BTreeMap::new();
    for is_server in [false, true] {
        for row in &flows.conversations {
            let end = if is_server { &row.destination } else { &row.source };
            if names.get(end) == Some(&row.sensor.as_str()) {
                reporters.insert(key(row), row.sensor.clone());
            }
        }
    }
    flows.conversations.retain(|row| reporters.get(&key(row)).is_none_or(|sensor| *sensor == row.sensor));
}

/// Returns the address that takes part in more of a sensor's conversations than any other one. That is usually its host's.
pub(crate) fn central_address(flows: &Flows) -> Option<IpAddr> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for address in flows.conversations.iter().flat_map(|row| [&row.source, &row.destination]) {
        *counts.entry(address).or_default() += 1;
    }
    let most = counts.values().copied().max()?;
    let mut central = counts.into_iter().filter(|(_, count)| *count == most);
    central.next().filter(|_| central.next().is_none())?.0.parse().ok()
}

/// The conversations of an address or a host.
pub(crate) struct Talks<'a> {
    pub(crate) name: &'a str,
    pub(crate) flows: &'a Result<Flows, Problem>,
    /// Its addresses and networks. Of the two ends of a conversation, its own is the one in the narrower of them.
    pub(crate) own: &'a [Prefix],
    /// They give names to the addresses of hosts.
    pub(crate) agents: &'a [Agent],
    /// The page with all of these conversations.
    pub(crate) all: String,
    pub(crate) now: Moment,
}

impl Talks<'_> {
    /// Returns `Less` for a conversation to it, `Greater` for one from it, and `Equal` if both ends or none are its own.
    fn direction(&self, row: &Conversation) -> Ordering {
        let narrowest = |address: &str| {
            let address = address.parse::<IpAddr>().ok()?;
            self.own.iter().filter(|own| own.contains(address)).map(Prefix::prefix_len).max()
        };
        narrowest(&row.source).cmp(&narrowest(&row.destination))
    }

    fn rows(&self) -> &[Conversation] {
        self.flows.as_ref().map(|flows| flows.conversations.as_slice()).unwrap_or_default()
    }

    /// Returns the other ends of its conversations with their bytes, the largest first.
    pub(crate) fn peers(&self) -> Vec<(&str, u64)> {
        let mut bytes: BTreeMap<&str, u64> = BTreeMap::new();
        for row in self.rows() {
            let peer = match self.direction(row) {
                Ordering::Less => &row.source,
                Ordering::Greater => &row.destination,
                Ordering::Equal => continue,
            };
            let sum = bytes.entry(peer.as_str()).or_default();
            *sum = sum.saturating_add(row.volume.bytes());
        }
        let mut peers: Vec<_> = bytes.into_iter().collect();
        peers.sort_by_key(|(_, bytes)| Reverse(*bytes));
        peers
    }

    /// Returns a card with the largest peers.
    pub(crate) fn peer_ranking(&self, most: usize) -> Html {
        let (names, peers) = (host_names(self.agents), self.peers());
        let rows = peers.iter().take(most).map(|&(address, bytes)| {
            let name = names.get(address).copied();
            Rank {
                label: text(name.unwrap_or(address)),
                detail: html! { @if name.is_some() { (text(address)) } },
                href: name.map_or_else(|| explain_link(address), host_link),
                value: bytes,
                shown: data_size(bytes),
            }
        });
        let all = (peers.len() > most).then(|| ("All traffic".to_owned(), self.all.clone()));
        let empty = html! { "None is known." };
        ranking(&Ranking {
            id: "peers",
            title: "Peers",
            unit: "bytes in 24 h",
            rows: rows.collect(),
            all,
            empty,
        })
    }

    /// Returns a card with the largest conversations of each direction.
    pub(crate) fn card(&self) -> Html {
        let names = host_names(self.agents);
        let of = |direction: Ordering| -> Vec<&Conversation> {
            self.rows().iter().filter(|row| self.direction(row) == direction).collect()
        };
        let part = |title: Html, rows: &[&Conversation]| {
            html! {
                div {
                    h3 { (title) }
                    @if rows.is_empty() { p.quiet { "None." } } @else {
                        @let listed: Vec<_> = rows.iter().copied().take(MAX_LISTED).collect();
                        @let caption = html! {
                            @if rows.len() > MAX_LISTED { "The largest " (MAX_LISTED) " of " } (counted(rows.len(), "conversation"))
                        };
                        (list(&caption, &listed, &names, self.now))
                    }
                }
            }
        };
        let within = of(Ordering::Equal);
        html! {
            section #flows data-part {
                div.head { h2 { "Traffic" } a href=(self.all) { "All traffic" } }
                @match self.flows {
                    Err(problem) => { p.problem { "Its traffic cannot be read now. " (problem.explanation()) } }
                    Ok(flows) => {
                        @if flows.conversations.is_empty() {
                            p.empty { "None" (period(flows.since_us, &flows.silent, self.now)) ". " (prose(NO_FLOWS)) }
                        } @else {
                            div.columns.apart {
                                (part(html! { "Connections to " (text(self.name)) }, &of(Ordering::Less)))
                                (part(html! { "Connections from " (text(self.name)) }, &of(Ordering::Greater)))
                            }
                            @if !within.is_empty() { (part(html! { "Within its networks, or passing through" }, &within)) }
                            p.hint {
                                "As sensors saw it" (period(flows.since_us, &flows.silent, self.now)) "."
                                @if flows.rest.flows > 0 { " Left out: " (counted(flows.rest.flows, "flow")) " of smaller conversations." }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Lists the conversations that a change would stop.
pub(crate) fn affected_peers(peers: &AffectedPeers, now: Moment) -> Html {
    let period = period(peers.since_us, &peers.silent, now);
    let rows: Vec<_> = peers.conversations.iter().collect();
    html! {
        @if rows.is_empty() { p.quiet { "Nobody" (period) "." } }
        @else { (list(&html! { "The largest conversations" (period) "." }, &rows, &BTreeMap::new(), now)) }
        p.hint { (AffectedPeers::DELAY) }
    }
}

/// Says since when the coordinators have flows, and which coordinators did not answer.
fn period(since_us: u64, silent: &[u64], now: Moment) -> Html {
    html! {
        @if since_us == 0 { ", as far as is known: the coordinators have no flows" }
        @else { " since " (now.minute(since_us.max(now.0.saturating_sub(FLOWS_SINCE_SECONDS * 1_000_000)))) }
        @if !silent.is_empty() { ", without what is only known to " (counted(silent.len(), "silent coordinator")) }
    }
}

fn list(caption: &Html, rows: &[&Conversation], names: &BTreeMap<String, &str>, now: Moment) -> Html {
    const COLUMNS: [Column; 6] = [
        Column::new("From", "", ""),
        Column::new("To", "", ""),
        Column::new("Port", "", ""),
        Column::new("Flows", "", "number wide"),
        Column::new("Bytes", "", "number"),
        Column::new("Last", "", "wide"),
    ];
    let end = |address: &str| match names.get(address) {
        Some(name) => html! { a href=(host_link(name)) title=(address) { (text(name)) } },
        None => html! { a href=(explain_link(address)) { (text(address)) } },
    };
    let cells = html! {
        @for row in rows {
            tr {
                td { (end(&row.source)) }
                td { (end(&row.destination)) }
                td title={ "Seen by " (netguard_core::escape::one_line(&row.sensor)) } {
                    (text(&row.protocol)) "/" (row.destination_port) " " small { (text(&row.service)) }
                }
                td.number.wide { (count(row.volume.flows)) }
                td.number.short { (data_size(row.volume.bytes())) }
                td.wide { (now.minute(row.last_us)) }
            }
        }
    };
    table(caption, &COLUMNS, None, &cells)
}

/// Formats a number of bytes, such as "4.8 MB".
pub(crate) fn data_size(bytes: u64) -> String {
    let units: [(u64, &str); 4] =
        [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(unit, _)| bytes >= *unit) {
        Some((unit, name)) => format!("{}.{} {name}", bytes / unit, bytes / (unit / 10) % 10),
        None => format!("{bytes} B"),
    }
}
