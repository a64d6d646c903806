//! Decides whether a source carries the traffic of others, and which evidence therefore leads to no decision about it.
//!
//! Invariant: every proposal about an address or a network has passed [`Rulebook::exemption`].

use crate::{Judge, RecordContext, policy_scope::PolicyScope, rulebook::Rulebook, subject::SubjectKey};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    net::{Prefix, Publisher, is_public},
    policy::{Family, Measure, Policy, SubjectType},
    time::Timestamp,
};
use std::{collections::BTreeMap, fmt::Debug, net::IpAddr, sync::Arc, time::Duration};

/// Most intermediaries that a judge remembers, at some 50 bytes each. Each record names its own source again.
const MAX_REPORTED: usize = 1 << 18;
/// Sensors announce the inside sources that they serve every hour.
const REMEMBERED_FOR: Duration = Duration::from_secs(86_400);
const SWEEP_EVERY: Duration = Duration::from_secs(3_600);
/// Number of the intermediaries in a network among which the widest exemption is sought.
const COMPARED: usize = 64;

/// Why automatic decisions spare a source, from the widest exemption to the narrowest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exemption {
    /// The policy lists it under `trusted.proxies` or `trusted.fronts`.
    TrustedProxy,
    /// A host of the fleet. A node carries the traffic of its pods, and the tunnels to other nodes.
    Host,
    /// A host lists it under `logs.proxies`.
    DeclaredProxy,
    /// It is not public, and a host has served it, or it checks a port on a timer.
    Inside,
    /// Most of a website's ordinary visitors come through such addresses.
    Gateway,
    /// It belongs to a CDN or a search engine.
    Published,
}

/// The addresses of the fleet's hosts.
pub trait FleetHosts: Debug + Send + Sync {
    fn has_host_within(&self, prefix: Prefix) -> bool;
}

impl Exemption {
    /// Whether it covers what a measure counts. `is_at_website` says whether that happened at a website.
    pub(super) fn covers(self, measure: Measure, is_at_website: bool) -> bool {
        let is_of_rule = matches!(measure, Measure::RuleMatches(_) | Measure::RuleValues(_));
        let is_scan = !is_of_rule && matches!(measure.family(), Family::Scan | Family::Discovery);
        match self {
            // These detections are about a host of ours by design, and are only reported unless they are enforced by name.
            _ if matches!(measure, Measure::FactCount(fact) if fact.is_outbound()) => false,
            // The other shields admit every client that completes a handshake.
            _ if measure.subject_type() != SubjectType::Source => {
                matches!(measure, Measure::FactCount(Fact::ServiceSlowConnection | Fact::ServiceExchange))
            }
            Self::TrustedProxy | Self::Host => true,
            Self::DeclaredProxy | Self::Inside => !is_scan,
            Self::Gateway | Self::Published => is_at_website,
        }
    }

    /// Returns how the alert about a spared attack begins, or `None` if the attacks of its clients are expected.
    pub(super) const fn alert(self) -> Option<&'static str> {
        match self {
            Self::Host => Some("one of your hosts attacks, and is not blocked"),
            Self::Inside => Some("an inside address attacks, and is not blocked since it may be a proxy"),
            Self::Gateway => {
                Some("an address with many visitors attacks, and is not blocked since it may be a proxy")
            }
            Self::TrustedProxy | Self::DeclaredProxy | Self::Published => None,
        }
    }

    /// Returns what follows an address in a sentence about its exemption.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::TrustedProxy => "is a trusted proxy, so no automatic decision hits it",
            Self::Host => "is one of your hosts, so no automatic decision hits it",
            Self::DeclaredProxy => {
                "is a proxy under `logs.proxies`, so only its own scans lead to decisions, and nothing that it passes on"
            }
            Self::Inside => {
                "is an inside address that a host has served, or that checks a port on a timer. It may be a load balancer or a \
                 tunnel, so only its scans lead to decisions, unless the policy's `block_inside` has its network"
            }
            Self::Gateway => {
                "carries most of the visitors of a website, so its requests to that website lead to no decision"
            }
            Self::Published => "belongs to a CDN or a search engine, so its web requests lead to no decision",
        }
    }
}

/// What the fleet knows about the addresses that carry the traffic of others.
#[derive(Debug, Clone, Default)]
pub(super) struct Intermediaries {
    /// `None` in a replay, where records say which sources are hosts.
    hosts: Option<Arc<dyn FleetHosts>>,
    /// When a record last gave an address an exemption.
    reported: Arc<BTreeMap<(IpAddr, Exemption), Timestamp>>,
    swept_at: Timestamp,
}

impl Intermediaries {
    /// Remembers what a record says about its source.
    pub(super) fn add(&mut self, source: IpAddr, record: &EvidenceRecord, now: Timestamp) {
        let of_hosts = self.hosts.is_none().then_some((Fact::Member, Exemption::Host));
        let of_sensors = [
            (Fact::DeclaredProxy, Exemption::DeclaredProxy),
            (Fact::Served, Exemption::Inside),
            (Fact::Gateway, Exemption::Gateway),
        ];
        for (fact, exemption) in of_hosts.into_iter().chain(of_sensors) {
            if record.counters.get(fact) == 0 || exemption == Exemption::Inside && is_public(source) {
                continue;
            }
            let reported = Arc::make_mut(&mut self.reported);
            if reported.len() >= MAX_REPORTED && !reported.contains_key(&(source, exemption)) {
                reported.pop_last();
            }
            reported.insert((source, exemption), now);
        }
    }

    pub(super) fn erase(&mut self, network: Prefix) {
        Arc::make_mut(&mut self.reported).retain(|(address, _), _| !network.contains(*address));
    }

    pub(super) fn age(&mut self, now: Timestamp) {
        if now.since(self.swept_at) >= SWEEP_EVERY {
            self.swept_at = now;
            Arc::make_mut(&mut self.reported).retain(|_, at| now.since(*at) < REMEMBERED_FOR);
        }
    }

    fn within(&self, prefix: Prefix) -> impl Iterator<Item = (IpAddr, Exemption)> {
        let all = (prefix.address(), Exemption::TrustedProxy)..=(prefix.last_address(), Exemption::Published);
        self.reported.range(all).map(|(key, _)| *key).take(COMPARED)
    }
}

impl Rulebook {
    /// Returns the exemption of those that a decision about a subject would hit. The shield of a web service limits the
    /// connections of each source, so it hits the busy clients that its record names.
    pub(super) fn exemption_of(&self, key: &SubjectKey, case: &RecordContext<'_>) -> Option<Exemption> {
        let of = |source| self.exemption(source, Some(case.scope), case.policy);
        let SubjectKey::Service(_) = key else { return of(key.source()?) };
        if case.record.counters.get(Fact::DeclaredProxy) > 0 {
            return Some(Exemption::DeclaredProxy);
        }
        // A stranger can come through a CDN or pose as a gateway, and must not keep the shield away by that.
        let of_clients = case.record.seen_from.iter().filter_map(|client| of(Prefix::host(*client)));
        of_clients.min().filter(|exemption| *exemption < Exemption::Gateway)
    }

    /// Returns the widest exemption of an address, or of any address in a network. `scope` is that of the evidence, or
    /// `None` to ask about any evidence.
    pub(super) fn exemption(
        &self,
        source: Prefix,
        scope: Option<PolicyScope>,
        policy: &Policy,
    ) -> Option<Exemption> {
        let is_listed = |list| policy.ranges.overlaps(list, source);
        if is_listed(&policy.trusted.proxies) || is_listed(&policy.trusted.fronts) {
            return Some(Exemption::TrustedProxy);
        }
        if self.intermediaries.hosts.as_ref().is_some_and(|hosts| hosts.has_host_within(source)) {
            return Some(Exemption::Host);
        }
        let applies = |(address, exemption): &(IpAddr, Exemption)| match exemption {
            Exemption::Inside | Exemption::Gateway if policy.blocks_inside(*address) => false,
            // A stranger can pose as a gateway where nobody else comes, which must not help it at other websites.
            Exemption::Gateway if source.is_host() => scope.is_none_or(|scope| self.is_of_gateway(scope)),
            _ => true,
        };
        let reported = self.intermediaries.within(source).filter(applies).map(|(_, exemption)| exemption);
        let is_published =
            || Publisher::of(source.address()).is_some() || is_listed(&policy.trusted.crawlers);
        reported.min().or_else(|| is_published().then_some(Exemption::Published))
    }
}

impl Judge {
    /// Names the hosts of the fleet, about which no decision is proposed.
    pub fn set_hosts(&mut self, hosts: Arc<dyn FleetHosts>) {
        self.rulebook.intermediaries.hosts = Some(hosts);
    }

    /// Returns why some evidence about an address would lead to no decision.
    #[must_use]
    pub fn exemption(&self, address: IpAddr, policy: &Policy) -> Option<Exemption> {
        self.rulebook.exemption(Prefix::host(address), None, policy)
    }
}
