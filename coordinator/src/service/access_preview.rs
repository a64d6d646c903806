//! Checks the lists and locations that a new policy names, and finds the real clients that its rules would refuse.

use super::{Service, error::ServiceError};
use crate::{
    access::{
        conditions::advise_on_crawlers,
        names,
        ranges::{check_age, check_size, locate},
    },
    enforcement::push::{applies_to, fleet_addresses},
    evidence::flow_summaries::FlowQuery,
};
use netguard_access::{Exemptions, Refused};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    feed::FeedAction,
    identity::Role,
    net::{AddressSet, Prefix, Protocol, PublishedList},
    policy::{AccessRule, Mode, Policy, Source},
    time::format_duration,
};
use netguard_ledger::Ledger;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The most conversations that a query of flow summaries returns, and the most clients that are named.
const MAX_CONVERSATIONS: usize = 1_000;
const MAX_CLIENTS: usize = 10;
/// Twice the IPv4 addresses of CloudFront.
const LARGEST_CDN: u128 = 1 << 23;
/// A scan gets answers too, but only headers.
const HEADER_BYTES: u64 = 80;

pub(super) fn exemptions(ledger: &Ledger, policy: &Policy) -> Exemptions {
    let (trusted, fronts) =
        (policy.ranges.union(policy.trusted.sources()), policy.ranges.union(&policy.trusted.fronts));
    Exemptions::new(&fleet_addresses(ledger), &trusted, fronts)
}

/// Whether the policy may use a feed with this action in the way that it does.
pub(super) fn is_trustworthy(policy: &Policy, list: &Source, action: FeedAction) -> bool {
    action == FeedAction::List || policy.trusted.sources().all(|it| it != list)
}

/// Errors: two sites differ only in the case of their letters, so that one of them would have no effect.
fn check_site_names(policy: &Policy) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    let repeated = policy.sites.keys().find(|name| !seen.insert(name.to_ascii_lowercase()));
    repeated
        .map_or(Ok(()), |name| Err(format!("`sites` has {name} twice, in upper and lower case: keep one")))
}

/// Names the side effects of a rule, and how to enforce it.
fn advice(name: &str, rule: &AccessRule) -> Vec<String> {
    let is_wide = !rule.only.is_empty() || rule.deny.iter().any(Source::is_location);
    let mut notes = Vec::new();
    if is_wide && rule.closes(false, 25) {
        notes.push(format!(
            "the rule {name} closes port 25, so mail from the servers that it refuses does not arrive"
        ));
    }
    if is_wide && (rule.closes(false, 80) || rule.closes(false, 443)) {
        notes.push(format!(
            "the rule {name} closes web ports: with `sites` instead, certificates are still renewed, and it also works behind a CDN"
        ));
    }
    if rule.mode != Mode::Enforce {
        notes.push(format!(
            "the rule {name} only counts until you run `netguard policy set access.{name}.mode=enforce`"
        ));
    }
    notes
}

impl Service {
    /// Returns what an owner should know about the new and changed rules of a policy, or about all for a period of `seconds`.
    ///
    /// Errors: a list or location is not known, or the database is too old.
    pub(super) async fn preview_access(
        &self,
        mut policy: Policy,
        seconds: u64,
    ) -> Result<Vec<String>, ServiceError> {
        let (ledger, mut notes) = (self.ledger(), Vec::new());
        check_site_names(&policy).map_err(ServiceError::invalid)?;
        self.look_up(&ledger, &mut policy).await.map_err(ServiceError::invalid)?;
        policy.access.retain(|name, rule| {
            rule.mode != Mode::Off && (seconds > 0 || ledger.policy().access.get(name) != Some(rule))
        });
        if seconds == 0 {
            let created_at = ledger
                .access()
                .ranges
                .values()
                .filter_map(|it| it.created_at)
                .chain(self.shared.locations.source().created_at)
                .max();
            check_age(&policy, created_at).map_err(ServiceError::invalid)?;
        }
        for (name, rule) in &policy.access {
            notes.extend(self.refused_clients(&policy, name, rule, seconds).await);
            if ledger
                .policy()
                .access
                .get(name)
                .is_some_and(|it| *it == AccessRule { mode: it.mode, ..rule.clone() })
            {
                notes.extend(self.obstacle(name).await);
            }
            notes.extend(advice(name, rule));
        }
        notes.extend(policy.access.values().find_map(|rule| advise_on_crawlers(&ledger, rule, 0)));
        for front in
            policy.trusted.fronts.iter().filter(|front| !ledger.policy().trusted.fronts.contains(front))
        {
            let [addresses, _] = policy.ranges.get(front).map(AddressSet::sizes).unwrap_or_default();
            if addresses > LARGEST_CDN {
                notes.push(format!(
                    "the trusted proxy {front} has {addresses} IPv4 addresses, and anybody who rents one can name any visitor: if it lists a \
                     whole cloud, select its CDN with --path, see docs/reference/access-rules.md"
                ));
            }
        }
        Ok(notes)
    }

    /// Returns what a host reports against the present form of a rule, such as a login that it would lock out.
    pub(super) async fn obstacle(&self, name: &str) -> Option<String> {
        let fleet = self.shared.pipeline.agents().fleet(&self.shared.consensus).await;
        fleet.connected_as(Role::Responder).find_map(|host| {
            let report =
                host.access.as_ref()?.rules.iter().find(|it| it.name == name && !it.problem.is_empty())?;
            Some(format!("{name} will not be in force on {}: {}", host.id, report.problem))
        })
    }

    /// Adds the addresses that the ledger lacks to a policy.
    async fn look_up(&self, ledger: &Ledger, policy: &mut Policy) -> Result<(), String> {
        let (mut ranges, mut locations, named) =
            ((*policy.ranges.0).clone(), Vec::new(), policy.named_sources());
        if named == ledger.policy().named_sources() && policy.trusted == ledger.policy().trusted {
            return Ok(());
        }
        for &source in &named {
            let Source::List(name) = source else {
                locations.extend((!ranges.contains_key(source)).then(|| source.clone()));
                continue;
            };
            match ledger.feed(name).filter(|feed| feed.enabled) {
                Some(feed) if !is_trustworthy(policy, source, feed.settings.action) => {
                    return Err(format!(
                        "the feed {name} accuses its entries: to trust them, give it `--action list`"
                    ));
                }
                Some(feed) => ranges.extend(
                    self.shared
                        .pipeline
                        .feed_sets()
                        .loaded(name, feed.version)
                        .map(|it| (source.clone(), it.set.addresses())),
                ),
                None if PublishedList::named(name).is_some() => {}
                None if names::of_source(ledger, source).is_some() => {
                    if !ranges.contains_key(source) {
                        let found = names::resolve(name)
                            .await
                            .map_err(|why| format!("there is no list {name}, and as a DNS name {why}"))?;
                        ranges.insert(source.clone(), found.into_iter().collect());
                    }
                }
                None => {
                    let built_in: Vec<_> = PublishedList::all()
                        .filter(|it| !it.addresses.is_empty())
                        .map(|it| it.name)
                        .collect();
                    return Err(format!(
                        "there is no list {name}: add or enable a feed with that name, or use one of {}. A country is written as country:DE",
                        built_in.join(", ")
                    ));
                }
            }
        }
        if !locations.is_empty() {
            let _permit = self.shared.searches.acquire().await;
            let found = locate(&self.shared.locations, locations).await?;
            if let Some((source, _)) = found.iter().find(|(_, set)| set.is_empty()) {
                return Err(format!(
                    "the database of locations has no address of {source}: check the spelling, and `geoip`"
                ));
            }
            ranges.extend(found);
        }
        check_size(named.iter().filter_map(|it| ranges.get(it)))?;
        policy.ranges.0 = Arc::new(ranges);
        Ok(())
    }

    /// Names the clients that a rule refuses among those that exchanged data in the last `seconds`, or in a day for 0.
    pub(super) async fn refused_clients(
        &self,
        policy: &Policy,
        name: &str,
        rule: &AccessRule,
        seconds: u64,
    ) -> Option<String> {
        let (ledger, seconds) = (self.ledger(), if seconds == 0 { 86_400 } else { seconds });
        let refused = Refused::by(rule, &policy.ranges, &exemptions(&ledger, policy)).ok()?;
        let web: &[u16] = if rule.sites.is_empty() && rule.challenge.is_empty() { &[] } else { &[80, 443] };
        let ports: BTreeSet<_> = rule
            .closed_ports()
            .iter()
            .map(|it| (it.first == it.last).then_some(it.first))
            .chain(web.iter().copied().map(Some))
            .collect();
        let (mut seen, mut clients) = (BTreeSet::new(), Vec::new());
        for port in ports {
            let query = FlowQuery {
                port,
                since: now().saturating_sub(Duration::from_secs(seconds)),
                top: MAX_CONVERSATIONS,
                ..FlowQuery::default()
            };
            for (host, it) in self.flows(query).await.flows.rows {
                let is_client = (rule.closes(it.protocol != Protocol::TCP, it.port)
                    || web.contains(&it.port))
                    && it.totals.bytes_to_client > it.totals.packets_to_client.saturating_mul(HEADER_BYTES)
                    && applies_to(policy, rule, &host)
                    && ledger.hosts_within(Prefix::host(it.source)).all(|(_, own)| own != &*host);
                if is_client
                    && seen.insert(it.source)
                    && refused.at(it.port).contains(it.source)
                    && ledger.never_block().find_overlap(&Prefix::host(it.source)).is_none()
                {
                    clients.push(it);
                }
            }
        }
        clients.sort_by_key(|it| !it.totals.bytes());
        let named: Vec<_> = clients
            .iter()
            .take(MAX_CLIENTS)
            .map(|it| {
                let country = self
                    .shared
                    .locations
                    .lookup(it.source)
                    .country
                    .map(|code| code + ", ")
                    .unwrap_or_default();
                format!("{} ({country}port {})", it.source, it.port)
            })
            .collect();
        let (period, limit) = (
            format_duration(seconds),
            if web.is_empty() { "" } else { "; these are the direct clients of all websites" },
        );
        Some(match (clients.len(), seen.len()) {
            (_, 0) => format!(
                "the rule {name} was not tried on real clients: no connections of the last {period} are recorded for it"
            ),
            (0, all) => format!(
                "the rule {name} applies to none of the {all} clients with the largest connections of the last {period}{limit}"
            ),
            (count, all) => format!(
                "the rule {name} applies to {count} of the {all} clients with the largest connections of the last {period}: {}{limit}",
                named.join(", ")
            ),
        })
    }
}
