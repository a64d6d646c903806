//! Finds out for each website whether it queries this responder.
//!
//! Invariant: only names from the policy and from nginx's files are kept, since a visitor can request any other.

use netguard_access::{Connection, nginx::Server};
use netguard_challenge::Request;
use netguard_core::time::Timestamp;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// A proxy that is set up sends its first request within this time, and a further one within that.
const FIRST_REQUEST_WITHIN: Duration = Duration::from_secs(300);
const NEXT_REQUEST_WITHIN: Duration = Duration::from_secs(86_400);

#[derive(Debug, Clone, Copy)]
enum Requests {
    NoneSince(Timestamp),
    LastAt(Timestamp),
}

#[derive(Debug, Default)]
pub(crate) struct Websites {
    in_policy: Vec<String>,
    in_nginx: BTreeMap<String, Connection>,
    /// The names for which nginx's files have had NetGuard's lines, and whether they still have them.
    has_lines: BTreeMap<String, bool>,
    /// By the patterns of both in lower case.
    requests: BTreeMap<String, Requests>,
    listeners: BTreeSet<u64>,
}

impl Websites {
    pub(crate) fn set_policy<'a>(&mut self, patterns: impl Iterator<Item = &'a String>, now: Timestamp) {
        self.in_policy = patterns.map(|pattern| pattern.to_ascii_lowercase()).collect();
        self.update_names(now);
    }

    pub(crate) fn set_nginx(&mut self, servers: Vec<Server>, now: Timestamp) {
        let best = servers.iter().map(|server| server.connection).min();
        let mut found = BTreeMap::from_iter(best.map(|state| (Connection::ANY_SITE.to_owned(), state)));
        for Server { names, connection, .. } in servers.into_iter().filter(|server| !server.serves_nothing) {
            for name in names {
                let known = found.entry(name).or_insert(connection);
                if *known != connection {
                    *known = Connection::Partly;
                }
            }
        }
        // Files that cannot be read show no server, and do not tell whether the lines are gone.
        if !found.is_empty() {
            let before = std::mem::take(&mut self.has_lines);
            let had_lines =
                found.iter().filter(|(name, state)| state.queries() || before.contains_key(*name));
            self.has_lines = had_lines.map(|(name, state)| (name.clone(), state.queries())).collect();
            // Earlier requests prove nothing once lines were removed.
            if self.has_lines.iter().any(|(name, has)| !has && before.get(name) == Some(&true)) {
                self.requests.clear();
            }
        }
        self.in_nginx = found;
        self.update_names(now);
    }

    /// Forgets all requests, because a web server was disconnected.
    pub(super) fn forget(&mut self) {
        self.requests.values_mut().for_each(|requests| *requests = Requests::NoneSince(Timestamp::default()));
    }

    /// Takes the inodes of the sockets at the host's web ports. When one is gone, another program may have its port.
    pub(crate) fn set_listeners(&mut self, inodes: BTreeSet<u64>, now: Timestamp) {
        if !self.listeners.is_subset(&inodes) {
            let proven =
                self.requests.values_mut().filter(|requests| matches!(requests, Requests::LastAt(_)));
            proven.for_each(|requests| *requests = Requests::NoneSince(now));
        }
        self.listeners = inodes;
    }

    fn update_names(&mut self, now: Timestamp) {
        let known = std::mem::take(&mut self.requests);
        let names = self.in_policy.iter().chain(self.in_nginx.keys()).map(String::as_str);
        for name in [Connection::ANY_SITE].into_iter().chain(names) {
            if self.requests.len() < Connection::MAX_SITES {
                self.requests
                    .insert(name.to_owned(), known.get(name).copied().unwrap_or(Requests::NoneSince(now)));
            }
        }
    }

    /// Whether the lines for the site of a request were removed from nginx's files.
    fn has_lost_lines(&self, request: &Request<'_>) -> bool {
        let own = self.has_lines.get(&request.site().to_ascii_lowercase());
        let with_star = self.has_lines.iter().take_while(|(pattern, _)| pattern.starts_with('*'));
        let closest = with_star
            .filter(|(pattern, _)| *pattern == Connection::ANY_SITE || request.is_for(pattern))
            .max_by_key(|(pattern, _)| pattern.len());
        own.or_else(|| closest.map(|(_, has)| has)) == Some(&false)
    }

    pub(super) fn record(&mut self, request: &Request<'_>, by_nginx: bool, now: Timestamp) {
        // nginx keeps querying until its next reload, which may be much later.
        if by_nginx && self.has_lost_lines(request) {
            return;
        }
        // The patterns with a star come first.
        for (pattern, requests) in
            self.requests.iter_mut().take_while(|(pattern, _)| pattern.starts_with('*'))
        {
            if pattern == Connection::ANY_SITE || request.is_for(pattern) {
                *requests = Requests::LastAt(now);
            }
        }
        if let Some(requests) = self.requests.get_mut(&request.site().to_ascii_lowercase()) {
            *requests = Requests::LastAt(now);
        }
    }

    pub(super) fn connections(&self, now: Timestamp) -> impl Iterator<Item = (&str, Connection)> {
        let is_recent = move |requests: &Requests| matches!(requests, Requests::LastAt(at) if now.since(*at) < NEXT_REQUEST_WITHIN);
        let has_any = self.requests.get(Connection::ANY_SITE).is_some_and(is_recent);
        self.requests.iter().map(move |(name, requests)| {
            let connection = match (self.in_nginx.get(name), requests) {
                // Files alone prove nothing: nginx may not have loaded them, or may not reach this responder.
                (Some(configured), _) if configured.queries() && has_any => *configured,
                _ if is_recent(requests) => Connection::Connected,
                (Some(Connection::NotConnected), _) => Connection::NotConnected,
                (_, Requests::NoneSince(since)) if now.since(*since) < FIRST_REQUEST_WITHIN => {
                    Connection::NotYetSeen
                }
                _ => Connection::NoRequests,
            };
            (name.as_str(), connection)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Connection::*, *};

    fn server(name: &str, connection: Connection) -> Server {
        Server { names: vec![name.into()], listeners: Vec::new(), connection, serves_nothing: false }
    }

    fn states(websites: &Websites, seconds: u64) -> Vec<Connection> {
        websites.connections(Timestamp::from_secs(seconds)).map(|(_, state)| state).collect()
    }

    #[test]
    fn one_site_does_not_vouch_for_another() {
        let at = Timestamp::from_secs;
        let mut websites = Websites::default();
        websites.set_policy(["*.a".to_owned(), "B".to_owned()].iter(), at(0));
        websites.set_nginx(vec![server("c", Connected), server("d", NotConnected)], at(0));
        assert_eq!(states(&websites, 1), [NotYetSeen, NotYetSeen, NotYetSeen, NotYetSeen, NotConnected]);
        websites.record(&Request { host: "WWW.a:443", target: "/", ..Request::default() }, false, at(2));
        assert_eq!(states(&websites, 300), [Connected, Connected, NoRequests, Connected, NotConnected]);
        assert!(!states(&websites, 90_000).contains(&Connected));
        for (inodes, is_connected) in [([1].into(), true), ([1, 2].into(), true), ([2].into(), false)] {
            websites.set_listeners(inodes, at(300));
            assert_eq!(states(&websites, 300).contains(&Connected), is_connected);
        }
        websites.record(&Request::default(), false, at(300));
        websites.set_nginx(vec![server("c", NotConnected)], at(301));
        assert!(!states(&websites, 302).contains(&Connected));
    }

    #[test]
    fn an_nginx_that_was_not_reloaded_does_not_connect_a_site_that_has_lost_its_lines() {
        let now = Timestamp::from_secs(0);
        let visit = |websites: &mut Websites, host, by_nginx| {
            websites.record(&Request { host, target: "/", ..Request::default() }, by_nginx, now);
            states(websites, 0)
        };
        let edit = |websites: &mut Websites, [below_a, b]: [Connection; 2]| {
            // An editor leaves the files unreadable for a moment.
            websites.set_nginx(Vec::new(), now);
            websites.set_nginx(vec![server("*.a", below_a), server("b", b)], now);
        };
        let mut websites = Websites::default();
        edit(&mut websites, [NotConnected; 2]);
        assert_eq!(visit(&mut websites, "b", true), [Connected, NotConnected, Connected], "another nginx");

        edit(&mut websites, [Connected; 2]);
        edit(&mut websites, [NotConnected, Connected]);
        assert_eq!(visit(&mut websites, "www.a", true), [NotYetSeen, NotConnected, NotYetSeen]);
        assert_eq!(visit(&mut websites, "b", true), [Connected, NotConnected, Connected]);

        edit(&mut websites, [NotConnected; 2]);
        for host in ["www.a", "B", "unknown", ""] {
            assert_eq!(visit(&mut websites, host, true), [NotConnected; 3], "{host}");
        }
        assert_eq!(visit(&mut websites, "b", false), [Connected, NotConnected, Connected], "Caddy in front");

        edit(&mut websites, [Connected; 2]);
        assert_eq!(visit(&mut websites, "www.a", true), [Connected; 3]);
    }
}
