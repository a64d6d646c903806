//! Combines what hosts report about the connections of their websites.

use netguard_access::Connection;
use netguard_core::policy::{AccessRule, Mode, Policy, Source};
use netguard_ledger::Ledger;
use netguard_proto::{convert::AgentStatus, v1};
use std::collections::{BTreeMap, BTreeSet};

/// Most hosts that are named for a site, and most sites in a sentence.
const MAX_NAMED: usize = 5;
/// Most rows in an answer, at up to 600 bytes.
const MAX_ROWS: usize = 2_000;

/// The first hosts by site and state.
#[derive(Debug)]
pub(crate) struct Websites(BTreeMap<String, BTreeMap<Connection, Vec<String>>>);

impl Websites {
    pub(crate) fn of<'a>(policy: &Policy, responders: impl Iterator<Item = &'a AgentStatus>) -> Self {
        let mut named = named_by(policy);
        if !policy.trusted.fronts.is_empty() {
            named.insert(Connection::ANY_SITE.to_owned());
        }
        let mut sites: BTreeMap<_, BTreeMap<_, Vec<String>>> =
            named.iter().map(|name| (name.clone(), BTreeMap::new())).collect();
        for host in responders {
            let Some(report) =
                host.access.as_ref().filter(|it| it.answers_sites || !it.connections.is_empty())
            else {
                continue;
            };
            for name in named.iter().chain(report.connections.keys().filter(|name| !named.contains(*name))) {
                let Some(state) = connection(host, name) else { continue };
                let hosts = sites.entry(name.clone()).or_default().entry(state).or_default();
                if hosts.len() < MAX_NAMED {
                    hosts.push(host.id.clone());
                }
            }
        }
        for states in sites.values_mut() {
            // A host without requests for a site does not serve it, if another host is known to.
            let is_known =
                |state: &Connection| !matches!(state, Connection::NotYetSeen | Connection::NoRequests);
            if states.keys().any(is_known) {
                states.retain(|state, _| is_known(state));
            } else if states.is_empty() {
                states.insert(Connection::NotConnected, Vec::new());
            }
        }
        Self(sites)
    }

    /// Returns the state of a site on its best host. The others may be behind that one.
    pub(crate) fn state(&self, name: &str) -> Connection {
        let states = self.0.get(&name.to_ascii_lowercase());
        states.and_then(|states| states.keys().next().copied()).unwrap_or(Connection::NotConnected)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Names those of the sites whose state is `from` or worse.
    pub(crate) fn describe<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
        from: Connection,
    ) -> Option<String> {
        self.list(names.filter(|name| self.state(name) >= from))
    }

    /// Names the sites with their states.
    pub(crate) fn list<'a>(&self, names: impl Iterator<Item = &'a str>) -> Option<String> {
        let mut found = names.map(|name| {
            let shown = if name == Connection::ANY_SITE { "any site" } else { name };
            format!("{shown:.80} ({})", self.state(name).name().replace('_', " "))
        });
        let named = found.by_ref().take(MAX_NAMED).collect::<Vec<_>>().join(", ");
        match found.count() {
            0 => Some(named).filter(|named| !named.is_empty()),
            more => Some(format!("{named} and {more} more")),
        }
    }

    pub(crate) fn rows(self) -> Vec<v1::WebsiteConnection> {
        let rows = self.0.into_iter().flat_map(|(name, states)| {
            states.into_iter().map(move |(state, hosts)| v1::WebsiteConnection {
                name: name.clone(),
                state: state.name().to_owned(),
                hosts,
            })
        });
        rows.take(MAX_ROWS).collect()
    }
}

/// Returns the state of a site on one host.
pub(crate) fn connection(host: &AgentStatus, name: &str) -> Option<Connection> {
    let report = host.access.as_ref()?;
    report.connections.get(&name.to_ascii_lowercase())?.parse().ok()
}

/// Iterates over the sites that have to be connected for a rule.
pub(crate) fn of_rule(rule: &AccessRule) -> impl Iterator<Item = &str> {
    let is_for_any = rule.sites.is_empty() && !rule.challenge.is_empty();
    rule.sites.iter().map(String::as_str).chain(is_for_any.then_some(Connection::ANY_SITE))
}

/// Returns the sites that have a rate or a rule, in lower case.
pub(super) fn named_by(policy: &Policy) -> BTreeSet<String> {
    let with_rate =
        policy.sites.iter().filter(|(_, site)| site.mode != Some(Mode::Off)).map(|(name, _)| name.as_str());
    let with_rule = policy.access.values().filter(|rule| rule.mode != Mode::Off).flat_map(of_rule);
    with_rate.chain(with_rule).map(str::to_ascii_lowercase).collect()
}

/// Whether only a connected proxy can stop some visitors. A front in the fleet has its own firewall, and a bouncer may be a proxy.
pub(crate) fn has_foreign_front(ledger: &Ledger) -> bool {
    let is_own = |front: &Source| matches!(front, Source::Prefix(prefix) if prefix.is_host() && ledger.hosts_within(*prefix).next().is_some());
    !ledger.policy().trusted.fronts.iter().all(is_own) && ledger.bouncers().next().is_none()
}
