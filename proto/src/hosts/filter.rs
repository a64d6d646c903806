//! The filters of a list of hosts.

use super::Row;
use crate::v1::{HostQuery, ServiceStatus};
use netguard_core::net::{Prefix, canonical};
use std::{
    collections::HashSet,
    net::{IpAddr, SocketAddr},
};

/// The states by which hosts can be selected.
pub const STATES: [&str; 12] = [
    "attention",
    "reporting",
    "compromised",
    "silent",
    "ignored",
    "impaired",
    "not_effective",
    "behind",
    "gone",
    "unprotected",
    "unrenewed",
    "revoked",
];
const MAX_TEXT_BYTES: usize = 200;
const MAX_ENTRIES: usize = 10_000;

/// Why a query for hosts is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidQuery {
    #[error("a filter has at most {MAX_TEXT_BYTES} bytes, or {MAX_ENTRIES} entries")]
    TooLong,
    #[error("the state of a host is one of: {}", STATES.join(", "))]
    State,
    #[error("hosts are sorted by `name`, `state` or `version`")]
    Order,
    #[error("`within` takes addresses and prefixes")]
    Prefix,
    #[error(
        "the page is not from a list in this order: copy the value at the end of the previous page, and sort as there"
    )]
    Page,
}

impl From<InvalidQuery> for tonic::Status {
    fn from(error: InvalidQuery) -> Self {
        Self::invalid_argument(error.to_string())
    }
}

pub(super) struct Filter<'a> {
    query: &'a HostQuery,
    search: String,
    names: HashSet<&'a str>,
    /// Sorted, and none contains another.
    within: Vec<Prefix>,
}

impl<'a> Filter<'a> {
    pub(super) fn new(query: &'a HostQuery) -> Result<Self, InvalidQuery> {
        let texts = [&query.search, &query.problem, &query.version, &query.log, &query.service];
        let lists = [&query.names, &query.within, &query.ranking];
        if texts.iter().any(|it| it.len() > MAX_TEXT_BYTES) || lists.iter().any(|it| it.len() > MAX_ENTRIES) {
            return Err(InvalidQuery::TooLong);
        }
        if !query.state.is_empty() && !STATES.contains(&query.state.as_str()) {
            return Err(InvalidQuery::State);
        }
        if !["", "name", "state", "version", "ranking"].contains(&query.order.as_str()) {
            return Err(InvalidQuery::Order);
        }
        let within: Result<Vec<Prefix>, _> = query.within.iter().map(|prefix| prefix.parse()).collect();
        let mut within = within.map_err(|_| InvalidQuery::Prefix)?;
        let mut search = query.search.to_lowercase();
        if within.is_empty()
            && let Ok(prefix) = search.parse()
        {
            within.push(prefix);
            search.clear();
        }
        within.sort_by_key(|prefix| (prefix.address(), prefix.prefix_len()));
        within.dedup_by(|later, earlier| earlier.contains(later.address()));
        let names = query.names.iter().map(String::as_str).collect();
        Ok(Self { query, search, names, within })
    }

    /// Whether each filter that is set matches one of the agents of a host.
    pub(super) fn matches(&self, host: &[Row<'_>]) -> bool {
        let HostQuery { problem, version, coordinator, log, service, .. } = self.query;
        let any = |matches: &dyn Fn(&Row<'_>) -> bool| host.iter().any(matches);
        (self.names.is_empty() || any(&|row| self.names.contains(row.id)))
            && self.has_state(host)
            && (version.is_empty() || any(&|row| row.live.version == *version))
            && (*coordinator == 0 || any(&|row| row.live.connected && row.live.coordinator == *coordinator))
            && (problem.is_empty() || any(&|row| has_problem(row, problem)))
            && (log.is_empty() || any(&|row| row.live.logs.iter().any(|it| it.log.contains(log))))
            && (service.is_empty() || any(&|row| row.live.services.iter().any(|it| it.name == *service)))
            && (self.within.is_empty() || any(&|row| address(row).is_some_and(|it| self.is_within(it))))
            && (self.search.is_empty() || any(&|row| self.is_found(row)))
    }

    fn has_state(&self, host: &[Row<'_>]) -> bool {
        let (mut rows, name) = (host.iter(), &self.query.service);
        let is_open = |it: &ServiceStatus, row: &Row<'_>| {
            it.can_be_judged()
                && it.protection_behind(row.obstacles).is_fault()
                && (name.is_empty() || it.name == *name)
        };
        match self.query.state.as_str() {
            "" => true,
            "attention" => rows.any(Row::needs_attention),
            "compromised" => rows.any(|row| row.is_suspected),
            "reporting" => rows.all(|row| !row.needs_attention()) && host.iter().any(|row| !row.is_revoked),
            "behind" => rows.any(|row| row.is_behind),
            "unprotected" => rows.any(|row| row.live.services.iter().any(|it| is_open(it, row))),
            "unrenewed" => rows.any(|row| row.is_unrenewed),
            "revoked" => rows.any(|row| row.is_revoked),
            state => rows.filter_map(Row::gap).any(|gap| gap.name() == state),
        }
    }

    fn is_within(&self, address: IpAddr) -> bool {
        let before = self.within.partition_point(|prefix| prefix.address() <= address);
        before.checked_sub(1).and_then(|last| self.within.get(last)).is_some_and(|it| it.contains(address))
    }

    fn is_found(&self, row: &Row<'_>) -> bool {
        row.id.to_lowercase().contains(&self.search)
            || row.live.version.contains(&self.search)
            || address(row).is_some_and(|address| address.to_string().contains(&self.search))
    }
}

/// Returns the address from which an agent connects, unless it runs beside its coordinator.
fn address(row: &Row<'_>) -> Option<IpAddr> {
    Some(canonical(row.live.address.parse::<SocketAddr>().ok()?.ip())).filter(|it| !it.is_loopback())
}

/// Whether an agent has a condition, or unusable content, whose name has this beginning.
fn has_problem(row: &Row<'_>, beginning: &str) -> bool {
    let live = row.live;
    let derived = [
        ("networks.unconfirmed", row.has_unconfirmed_networks),
        ("evidence.ignored", !live.quarantined_for.is_empty()),
        ("not_effective", !live.not_effective.is_empty()),
        ("agent_gone", !live.connected && !row.is_revoked && !row.is_gone),
    ];
    derived.iter().any(|(name, holds)| *holds && name.starts_with(beginning))
        || live.conditions.iter().any(|name| name.starts_with(beginning))
        || live.logs.iter().any(|log| log.condition().is_some_and(|name| name.starts_with(beginning)))
        || live.contents.iter().any(|used| !used.problem.is_empty() && used.name.starts_with(beginning))
}
