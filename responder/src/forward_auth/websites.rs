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
        // Earlier requests prove nothing once lines were removed.
        let was_connected =
            |name| self.in_nginx.get(name).is_some_and(|before: &Connection| before.queries());
        if found.iter().any(|(name, state)| was_connected(name) && !state.queries()) {
            self.requests.clear();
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

    pub(super) fn record(&mut self, request: &Request<'_>, now: Timestamp) {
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

    #[test]
    fn one_site_does_not_vouch_for_another() {
        let at = Timestamp::from_secs;
        let server = |name: &str, connection| Server {
            names: vec![name.into()],
            listeners: Vec::new(),
            connection,
            serves_nothing: false,
        };
        let states = |websites: &Websites, seconds| {
            Vec::from_iter(websites.connections(at(seconds)).map(|(_, state)| state))
        };
        let mut websites = Websites::default();
        websites.set_policy(["*.a".to_owned(), "B".to_owned()].iter(), at(0));
        websites.set_nginx(vec![server("c", Connected), server("d", NotConnected)], at(0));
        assert_eq!(states(&websites, 1), [NotYetSeen, NotYetSeen, NotYetSeen, NotYetSeen, NotConnected]);
        websites.record(&Request { host: "WWW.a:443", target: "/", ..Request::default() }, at(2));
        assert_eq!(states(&websites, 300), [Connected, Connected, NoRequests, Connected, NotConnected]);
        assert!(!states(&websites, 90_000).contains(&Connected));
        for (inodes, is_connected) in [([1].into(), true), ([1, 2].into(), true), ([2].into(), false)] {
            websites.set_listeners(inodes, at(300));
            assert_eq!(states(&websites, 300).contains(&Connected), is_connected);
        }
        websites.record(&Request::default(), at(300));
        websites.set_nginx(vec![server("c", NotConnected)], at(301));
        assert!(!states(&websites, 302).contains(&Connected));
    }
}
