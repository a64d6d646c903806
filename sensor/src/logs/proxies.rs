//! Finds the client behind a reverse proxy that the operator listed, and reports other sources that hide clients.
//!
//! If a website is behind a proxy, packets and access log show the proxy's address. A header names the client, but
//! any client can send such a header, so it counts only behind listed proxies. Whether another source is spared for its
//! clients is for the judge to decide.

mod history;
mod known;
mod listed;
mod mirrors;
mod remedy;
mod unconnected;

pub(super) use history::sample_file;
pub use known::KnownProxies;
pub use listed::ListedProxy;
pub(super) use listed::{add_file, read_listed};
pub(super) use remedy::hidden_behind;

use super::{Log, LogId, Logs, Witness, registry::HiddenClients};
use history::sample_requests;
use mirrors::Mirrors;
use netguard_core::{
    logs::LoggedRequest,
    net::{Publisher, canonical, is_public},
    time::Timestamp,
};
use netguard_detect::{
    standing::{OrdinaryRequest, Visitor, is_page_part},
    web::{AttackDetector, HttpRequest, named_client},
};
use std::{collections::BTreeMap, net::IpAddr, path::Path, sync::Arc};
use unconnected::UnconnectedSources;

/// Most access logs whose earlier requests are read. The websites of a host usually have the same proxies.
const MAX_SAMPLED_LOGS: usize = 16;
/// The lead of edges over other visitors from which a website is behind a CDN.
const MANY_EDGES: u8 = 16;

/// The sender of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Client {
    /// The other end of the connection sent the request itself.
    Direct(IpAddr),
    /// A listed proxy forwarded the request and named this client.
    Behind(IpAddr),
    /// A listed proxy forwarded the request and did not name its client.
    Hidden,
}

/// What access logs show about the proxies in front of this host's websites.
#[derive(Debug)]
pub(super) struct Proxies {
    witness: Arc<Witness>,
    logs: BTreeMap<LogId, AccessLog>,
    detector: AttackDetector,
    mirrors: Mirrors,
}

#[derive(Debug, Default)]
struct AccessLog {
    /// Whether a line has shown a user agent. HAProxy and Traefik log none by default.
    has_agents: bool,
    unconnected: UnconnectedSources,
    /// By how many the latest visitors that were edges of a CDN outnumber the others, and the last of all.
    edges: (u8, Option<IpAddr>),
    direct_visitors: u8,
}

impl Proxies {
    pub(super) fn new(witness: Arc<Witness>) -> Self {
        Self { witness, logs: BTreeMap::new(), detector: AttackDetector::new(), mirrors: Mirrors::default() }
    }

    pub(super) fn is_listed(&self, address: IpAddr) -> bool {
        self.witness.proxies().is_listed(address)
    }

    /// Forgets the logs of containers that have ended.
    pub(super) fn retain(&mut self, exists: impl Fn(LogId) -> bool) {
        self.logs.retain(|id, _| exists(*id));
        self.mirrors.retain(exists);
    }

    /// Returns the client of a request.
    pub(super) fn client_of(&self, request: &LoggedRequest<'_>) -> Client {
        if !self.is_listed(request.peer.unwrap_or(request.source)) {
            return Client::Direct(canonical(request.source));
        }
        let by_header = self.witness.proxies().client_in(&request.forwarded_for);
        // The web server may have replaced the proxy's address by that of the client.
        let by_server = (!self.is_listed(request.source)).then_some(request.source);
        by_header.or(by_server).map_or(Client::Hidden, Client::Behind)
    }

    /// Reads the requests of a log before the time of its first line, unless that was done.
    pub(super) fn read_history(&mut self, log: &Log, first: Timestamp) {
        if self.logs.contains_key(&log.id()) {
            return;
        }
        self.witness.proxies().set_access_log();
        self.logs.insert(log.id(), AccessLog::default());
        if self.logs.len() > MAX_SAMPLED_LOGS {
            return;
        }
        sample_requests(Path::new(&**log.name()), log, |request, at| {
            if at < first && matches!(self.client_of(request), Client::Direct(_)) && !self.has_attack(request)
            {
                self.add_ordinary(log, request, at);
                let mut history = self.witness.logins.lock();
                // A path is reported once, so earlier posts must not use that up.
                if *request.method != *b"POST" {
                    history.standings.on_request(request, log.id().0, None, at);
                }
                history.learn_password(request, at);
            }
        });
    }

    /// Reports a log in which a listed proxy does not name an attacker. Its own health checks name nobody either.
    pub(super) fn on_hidden_client(&mut self, log: &Log, request: &LoggedRequest<'_>) {
        if self.has_attack(request) {
            log.set_proxy(HiddenClients::Unnamed);
        }
    }

    pub(super) fn has_attack(&mut self, request: &LoggedRequest<'_>) -> bool {
        let inspected = HttpRequest {
            method: &request.method,
            target: &request.target,
            host: &request.host,
            user_agent: &request.agent,
        };
        !self.detector.inspect(&inspected).is_empty()
    }

    /// Compares a request with those of other logs, and ends the report of a log whose clients another one names.
    pub(super) fn compare(&mut self, log: &Log, request: &LoggedRequest<'_>, logs: &Logs, at: Timestamp) {
        if let Some(mirrored) = self.mirrors.add(log.id(), request, at).and_then(|id| logs.get(id)) {
            mirrored.forget_proxy(|proxy| !is_public(proxy));
        }
    }

    /// Counts a request without an attack for its source, if it was successful.
    pub(super) fn add_ordinary(&mut self, log: &Log, request: &LoggedRequest<'_>, at: Timestamp) {
        // The status is 0 if the format has none.
        if !matches!(request.status, 0 | 200..=299 | 304) {
            return;
        }
        let source = canonical(request.source);
        self.count_edge(log, source);
        let visitor = self.visitor(log, request);
        let visit =
            OrdinaryRequest { site: log.id().0, source, visitor, is_of_browser: is_page_part(request), at };
        if self.witness.logins.lock().standings.crowds.add_ordinary(&visit) {
            self.report(log, source);
        }
    }

    /// Counts a successful request without an attack that a listed proxy has passed on for the source.
    pub(super) fn add_passed_on(&self, log: &Log, request: &LoggedRequest<'_>, at: Timestamp) {
        if matches!(request.status, 0 | 200..=299 | 304) {
            // All its requests are those of one visitor, so that it counts like one that came directly.
            let (source, visitor) = (request.source, Visitor::Agent(b""));
            let visit = OrdinaryRequest {
                site: log.id().0,
                source,
                visitor,
                is_of_browser: is_page_part(request),
                at,
            };
            self.witness.logins.lock().standings.crowds.add_ordinary(&visit);
        }
    }

    fn visitor<'a>(&mut self, log: &Log, request: &'a LoggedRequest<'_>) -> Visitor<'a> {
        let has_agents = self.logs.get_mut(&log.id()).is_some_and(|known| {
            known.has_agents |= !matches!(&*request.agent, b"" | b"-");
            known.has_agents
        });
        match named_client(request.source, &request.forwarded_for, |named| self.witness.is_own(named)) {
            Some(client) => Visitor::Named(client),
            None if has_agents => Visitor::Agent(&request.agent),
            None => Visitor::Page(request.target.split(|byte| *byte == b'?').next().unwrap_or_default()),
        }
    }

    /// Reports a source that hides the clients of a log, unless another log names them or the operator knows it.
    pub(super) fn report(&self, log: &Log, source: IpAddr) {
        let is_mirrored = !is_public(source) && self.mirrors.is_mirrored(log.id());
        if !is_mirrored && !self.witness.proxies().is_declared(source) {
            log.set_proxy(HiddenClients::Behind(source));
        }
    }

    /// Reports a log in which most visitors are edges of a CDN. A few are not enough, since VPNs use the same ranges.
    fn count_edge(&mut self, log: &Log, source: IpAddr) {
        let Some(AccessLog { edges: (lead, last), direct_visitors, .. }) = self.logs.get_mut(&log.id())
        else {
            return;
        };
        if last.replace(source) == Some(source) {
            return;
        }
        *lead = if Publisher::of(source) == Some(Publisher::Cdn) {
            (*lead + 1).min(MANY_EDGES)
        } else {
            *direct_visitors = direct_visitors.saturating_add(1);
            lead.saturating_sub(1)
        };
        if *lead == MANY_EDGES {
            log.set_proxy(HiddenClients::Behind(source));
        }
    }

    /// Whether most of the visitors in a log come through public addresses like this one.
    pub(super) fn is_gateway(&self, log: &Log, source: IpAddr, at: Timestamp) -> bool {
        is_public(source) && self.witness.logins.lock().standings.crowds.is_gateway_at(log.id().0, source, at)
    }

    /// Counts an attack, and reports its source if that may hide the attacker.
    pub(super) fn add_attack(&self, log: &Log, source: IpAddr, at: Timestamp) {
        let source = canonical(source);
        let may_hide = self.witness.logins.lock().standings.crowds.add_attack(log.id().0, source, at);
        // Scanners also use the VPN of a CDN, so an edge is reported only if others do not reach the website directly.
        let is_edge = || {
            Publisher::of(source) == Some(Publisher::Cdn)
                && self
                    .logs
                    .get(&log.id())
                    .is_some_and(|it| it.edges.0 > 1 || it.direct_visitors < MANY_EDGES)
        };
        if may_hide || is_edge() {
            self.report(log, source);
        }
    }

    /// Counts the source of a new request. Returns true if several in a row have not connected.
    pub(super) fn count_source(&mut self, log: &Log, source: IpAddr, now: Timestamp) -> bool {
        let is_connected = self.is_connected(source, now);
        let Some(known) = self.logs.get_mut(&log.id()) else { return false };
        if is_connected && known.unconnected.add_connected(source) {
            log.set_connected();
        }
        !is_connected && known.unconnected.add_unconnected()
    }

    /// Whether the web server may have written this source in the place of a listed proxy.
    pub(super) fn is_replaced(&self, source: IpAddr, now: Timestamp) -> bool {
        self.witness.proxies().has_listed_connected(now)
            && !self.witness.has_connected(source, now)
            && !source.is_loopback()
            && !self.witness.is_own(source)
    }

    /// Whether packets account for a source of requests.
    pub(super) fn is_connected(&self, source: IpAddr, now: Timestamp) -> bool {
        self.witness.has_connected(source, now)
            || self.witness.proxies().has_listed_connected(now)
            || source.is_loopback()
            || self.witness.is_own(source)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(source: &str, forwarded_for: &'static str) -> LoggedRequest<'static> {
        LoggedRequest {
            forwarded_for: forwarded_for.as_bytes().into(),
            ..LoggedRequest::of(source.parse().unwrap())
        }
    }

    #[test]
    fn a_header_names_the_client_only_behind_a_listed_proxy() {
        let proxies = Proxies::new(Arc::new(Witness::new()));
        proxies.witness.proxies().set_listed(&["192.0.2.0/28".parse().unwrap()]);
        let client = |source, header| proxies.client_of(&request(source, header));
        let [visitor, other]: [IpAddr; 2] = [[203, 0, 113, 7].into(), [198, 51, 100, 1].into()];
        assert_eq!(client("192.0.2.10", "203.0.113.7"), Client::Behind(visitor));
        assert_eq!(
            client("198.51.100.1", "203.0.113.7"),
            Client::Direct(other),
            "anybody can send the header"
        );
        let forged = "203.0.113.99, 203.0.113.7, 192.0.2.11";
        assert_eq!(
            client("192.0.2.10", forged),
            Client::Behind(visitor),
            "what the client itself sent comes first"
        );
        for without_client in ["203.0.113.99, unknown", "", "-"] {
            assert_eq!(client("192.0.2.10", without_client), Client::Hidden);
        }
        let replaced = LoggedRequest { peer: Some([192, 0, 2, 10].into()), ..request("203.0.113.7", "") };
        assert_eq!(proxies.client_of(&replaced), Client::Behind(visitor));
    }
}
