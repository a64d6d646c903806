//! Recognises addresses that carry the requests of many clients: proxies, balancers, edges of content networks.
//!
//! Anybody can send a header that names a client, and any user agent. So only successful requests without an attack
//! earn credit, and only for attacks that begin later. Memory is bounded by [`MAX_SOURCES`] and [`MAX_CROWDS`].

#[cfg(test)]
mod tests;

use crate::lanes::LaneTable;
use foldhash::quality::FixedState;
use netguard_core::{forward_auth::client_address, net::Prefix, time::Timestamp};
use std::{hash::BuildHasher as _, net::IpAddr, time::Duration};

/// Most other sources that are remembered, usually at 250 bytes each. They cannot displace a crowd.
const MAX_SOURCES: usize = 2_048;
/// Most crowds that are remembered, at 3 KiB each at most.
const MAX_CROWDS: usize = 512;
const OTHERS: usize = 0;
const CROWDS: usize = 1;
/// Time without an ordinary request after which a source loses its credit.
const CREDIT_LASTS: Duration = Duration::from_secs(7 * 86_400);

/// Number of clients that a source must have named.
const MIN_CLIENTS: usize = 10;
/// Most named clients that are counted. Behind a larger proxy, any number of clients may attack.
const MAX_CLIENTS: usize = 256;
/// Number of ordinary clients for each client that may attack at the same time.
const CLIENTS_PER_SUSPECT: usize = 5;
/// Most attacking clients of a source that are remembered: more than [`MAX_CLIENTS`] allow.
const MAX_SUSPECTS: usize = 64;
/// Time after its last attack for which a client counts as attacking.
const SUSPECT_FOR: Duration = Duration::from_secs(600);

/// Number of user agents that a source must have had if it names no clients. A household has fewer.
const MIN_AGENTS: usize = 16;
const MAX_AGENTS: usize = 32;
/// A user agent counts from this time after its first request, since tools can change theirs with each request.
const AGENT_COUNTS_AFTER: Duration = Duration::from_secs(1_800);
/// A user agent counts for this time after its last request. Browsers change theirs with each update.
const AGENT_LASTS: Duration = Duration::from_secs(2 * 86_400);
/// A source is named as the only way to a site if it had enough user agents within this time. A household does not.
const AGENTS_AT_ONCE: Duration = Duration::from_secs(3_600);
/// User agents count only if the source had ordinary requests in this number of periods.
const MIN_PERIODS: u8 = 3;
const PERIOD_SECONDS: u64 = 900;
/// A crowd that names no clients is taken for a proxy of the site if it sends one in this number of requests. Smaller
/// ones are offices and mobile networks.
const PROXY_SHARE: u64 = 50;

/// The client that a request names in a header such as `X-Forwarded-For`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NamedClient {
    Address(IpAddr),
    /// The request has no such header, or one with an address that cannot be a client.
    Nobody,
    /// The log does not show the header, but a user agent with this digest.
    Agent(u32),
    /// Nothing is known about the request.
    Unknown,
}

impl NamedClient {
    /// Takes the user agent for the client.
    #[must_use]
    pub fn of_agent(agent: &[u8]) -> Self {
        Self::Agent(digest(FixedState::default().hash_one(agent)))
    }

    /// Reads the last entry of a header, which the nearest proxy wrote. `is_server` recognises the addresses of the
    /// web server.
    #[must_use]
    pub fn of(source: IpAddr, header: &[u8], is_server: impl Fn(IpAddr) -> bool) -> Self {
        let named = client_address(source, std::iter::once(header), &[Prefix::host(source)]).ok();
        match named {
            Some(client) if client != source && !is_server(client) => Self::Address(client),
            _ => Self::Nobody,
        }
    }
}

/// The ordinary clients and the attacking ones of each source.
#[derive(Debug)]
pub struct Crowds {
    sources: LaneTable<IpAddr, Source, 2>,
    /// Number of ordinary requests of all sources.
    requests: u64,
    /// Number of sources that had ordinary requests.
    visitors: usize,
}

#[derive(Debug, Default)]
struct Source {
    /// Digests of the named clients.
    clients: Vec<u32>,
    agents: Vec<Agent>,
    suspects: Vec<Suspect>,
    periods: u8,
    /// The time of the last ordinary request.
    at: Timestamp,
    requests: u64,
    /// Number of requests of all sources before the first one of this source.
    requests_before: u64,
}

#[derive(Debug)]
struct Agent {
    digest: u32,
    first: Timestamp,
    last: Timestamp,
}

/// A named client that attacks.
#[derive(Debug)]
struct Suspect {
    digest: u32,
    /// Whether its source had enough credit when its attack began.
    is_spared: bool,
    last: Timestamp,
}

impl Crowds {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { sources: LaneTable::new(seed), requests: 0, visitors: 0 }
    }

    /// Counts a successful request without an attack. Returns whether its source is a proxy of the site.
    pub fn add_ordinary(
        &mut self,
        address: IpAddr,
        client: NamedClient,
        agent: &[u8],
        at: Timestamp,
    ) -> bool {
        let is_unnamed = matches!(client, NamedClient::Agent(_));
        let client = match client {
            NamedClient::Address(client) => {
                Some((digest(self.sources.hash(&client)), self.suspect_digest(client)))
            }
            NamedClient::Nobody | NamedClient::Agent(_) | NamedClient::Unknown => None,
        };
        let agent = digest(self.sources.hash(agent));
        let (all_requests, visitors) = (self.requests + 1, self.visitors);
        let Some(source) = self.renew(address, at) else { return false };
        let visitors = visitors.saturating_add(usize::from(source.requests == 0));
        source.add(client, agent, at);
        let (names_clients, has_agents) = (source.names_clients(), source.has_many_agents(at));
        let is_busy = source.requests.saturating_mul(PROXY_SHARE) >= all_requests - source.requests_before;
        let is_gateway = is_unnamed && source.gateway_agents(visitors, AGENTS_AT_ONCE, at) > 0;
        (self.requests, self.visitors) = (all_requests, visitors);
        if (names_clients || has_agents)
            && let Some(slot) = self.sources.find(&address)
        {
            self.sources.move_to(slot, CROWDS);
            if self.sources.lane_len(CROWDS) > MAX_CROWDS {
                self.sources.pop_oldest(CROWDS);
            }
        }
        names_clients || is_gateway || has_agents && is_busy
    }

    /// Whether a request is one of a client among many, so that it must not count against its source. `is_attack`
    /// is false for a request that only adds to a counter, as ordinary ones do too.
    pub fn spares(&mut self, address: IpAddr, client: NamedClient, is_attack: bool, at: Timestamp) -> bool {
        let suspect = match client {
            NamedClient::Address(client) => Some(self.suspect_digest(client)),
            NamedClient::Agent(agent) => Some(agent),
            NamedClient::Nobody | NamedClient::Unknown => None,
        };
        // A source without credit is remembered too, so that later credit does not cover this attack.
        if self.sources.find(&address).is_none() && !(is_attack && suspect.is_some()) {
            return false;
        }
        let visitors = self.visitors;
        let Some(source) = self.renew(address, at) else { return false };
        let named = source.clients.len();
        let by_clients = match (client, suspect) {
            (NamedClient::Address(_), Some(suspect)) => source.spares_client(suspect, named, is_attack, at),
            (NamedClient::Agent(agent), _) if !source.names_clients() => {
                let agents = source.gateway_agents(visitors, AGENT_LASTS, at);
                source.spares_client(agent, agents, is_attack, at)
            }
            _ => client != NamedClient::Nobody && allows(named, source.suspects.len()),
        };
        // One client can have any number of user agents, so those of attacks say nothing about a share.
        by_clients || source.has_many_agents(at)
    }

    /// Returns the entry of a source, without what has expired.
    fn renew(&mut self, address: IpAddr, at: Timestamp) -> Option<&mut Source> {
        let requests_before = self.requests;
        let new = || Source { at, requests_before, ..Source::default() };
        let slot = match self.sources.find(&address) {
            Some(slot) => slot,
            None => self.sources.insert(address, new(), OTHERS),
        };
        let source = self.sources.get_mut(slot)?;
        if at.since(source.at) >= CREDIT_LASTS {
            *source = new();
        }
        source.suspects.retain(|suspect| at.since(suspect.last) < SUSPECT_FOR);
        if !source.names_clients() && !source.has_many_agents(at) {
            self.sources.move_to(slot, OTHERS);
            if self.sources.lane_len(OTHERS) > MAX_SOURCES {
                self.sources.pop_oldest(OTHERS);
            }
        }
        self.sources.get_mut(slot)
    }

    /// Returns the digest of an attacking client, which can use any address of its IPv6 network.
    fn suspect_digest(&self, client: IpAddr) -> u32 {
        digest(self.sources.hash(&Prefix::containing(client, 64)))
    }
}

impl Source {
    /// Adds an ordinary request. `client` has the digests of the named client, as such and as a suspect.
    fn add(&mut self, client: Option<(u32, u32)>, agent: u32, at: Timestamp) {
        if self.periods == 0 || at.as_secs() / PERIOD_SECONDS > self.at.as_secs() / PERIOD_SECONDS {
            self.periods = self.periods.saturating_add(1);
        }
        (self.at, self.requests) = (self.at.max(at), self.requests + 1);
        if let Some((client, as_suspect)) = client
            && self.clients.len() < MAX_CLIENTS
            && !self.clients.contains(&client)
            && self.suspects.iter().all(|suspect| suspect.digest != as_suspect)
        {
            self.clients.push(client);
        }
        if let Some(known) = self.agents.iter_mut().find(|known| known.digest == agent) {
            known.last = known.last.max(at);
            return;
        }
        // New agents do not count yet, so they replace older ones only while enough others remain.
        let new = Agent { digest: agent, first: at, last: at };
        let is_young = |agent: &Agent| at.since(agent.first) < AGENT_COUNTS_AFTER;
        if self.agents.len() < MAX_AGENTS {
            self.agents.push(new);
        } else if self.agents.iter().filter(|known| is_young(known)).count() < MAX_AGENTS - MIN_AGENTS
            && let Some(oldest) =
                self.agents.iter_mut().filter(|old| !is_young(old)).min_by_key(|old| old.last)
        {
            *oldest = new;
        }
    }

    fn names_clients(&self) -> bool {
        self.clients.len() >= MIN_CLIENTS
    }

    fn has_many_agents(&self, at: Timestamp) -> bool {
        let counts = |agent: &&Agent| {
            at.since(agent.first) >= AGENT_COUNTS_AFTER && at.since(agent.last) < AGENT_LASTS
        };
        self.periods >= MIN_PERIODS && self.agents.iter().filter(counts).count() >= MIN_AGENTS
    }

    /// Returns the number of its recent user agents if they are many, and no fewer than the sources that the site ever
    /// had; otherwise 0. Most visitors come through such a source, which an attacker cannot imitate at a visited site.
    fn gateway_agents(&self, visitors: usize, within: Duration, at: Timestamp) -> usize {
        let agents = self.agents.iter().filter(|agent| at.since(agent.last) < within).count();
        if agents >= MIN_CLIENTS.max(visitors) { agents } else { 0 }
    }

    fn spares_client(&mut self, digest: u32, clients: usize, is_attack: bool, at: Timestamp) -> bool {
        if let Some(known) = self.suspects.iter_mut().find(|known| known.digest == digest) {
            if is_attack {
                known.last = known.last.max(at);
            }
            return known.is_spared;
        }
        let is_spared = allows(clients, self.suspects.len() + usize::from(is_attack));
        if is_attack && self.suspects.len() < MAX_SUSPECTS {
            self.suspects.push(Suspect { digest, is_spared, last: at });
        }
        is_spared
    }
}

/// Whether the attacking clients are a small share of the ordinary ones.
const fn allows(clients: usize, suspects: usize) -> bool {
    clients >= MIN_CLIENTS && (clients >= MAX_CLIENTS || suspects * CLIENTS_PER_SUSPECT <= clients)
}

fn digest(hash: u64) -> u32 {
    u32::try_from(hash >> 32).unwrap_or_default()
}
