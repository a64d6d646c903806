//! Decides about each request: finds its site, checks its pass, and challenges it if the site does not admit it.

use crate::{
    Challenge, Demand, Request, SiteCounts,
    clients::Clients,
    languages::Language,
    passes::{Pass, Passes},
    request::Class,
    site::SiteState,
    visit::{Visit, folded},
};
use foldhash::quality::FixedState;
use netguard_core::{
    net::address_to_number,
    policy::{Mode, Site},
    standing::holder,
    time::Timestamp,
};
use ring::hmac;
use std::{cmp::Reverse, collections::BTreeMap, hash::BuildHasher as _, net::IpAddr};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    Pass,
    Challenge(Challenge),
    /// The client cannot show a page, and has to try again later.
    Limited,
}

/// The websites of one host.
#[derive(Debug, Default)]
pub struct Gate {
    /// The most specific pattern first.
    sites: Vec<ConfiguredSite>,
    other_sites: SiteState,
    clients: Clients,
    passes: Passes,
    hasher: FixedState,
}

#[derive(Debug)]
struct ConfiguredSite {
    pattern: String,
    /// The domain in which its passes hold, if they hold beyond one host.
    domain: Option<String>,
    state: SiteState,
}

impl Gate {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { hasher: FixedState::with_seed(seed), ..Self::default() }
    }

    /// Replaces the sites and the keys, of which the first one signs. Sites that stay keep their counts.
    pub fn configure(&mut self, sites: BTreeMap<String, Site>, keys: &[impl AsRef<[u8]>]) {
        self.passes.keys = keys.iter().map(|key| hmac::Key::new(hmac::HMAC_SHA256, key.as_ref())).collect();
        let mut known: BTreeMap<_, _> = self.sites.drain(..).map(|site| (site.pattern, site.state)).collect();
        let patterns: Vec<String> = sites.keys().map(|pattern| pattern.to_ascii_lowercase()).collect();
        for (pattern, settings) in sites {
            let mut state = known.remove(&pattern).unwrap_or_default();
            state.set(settings);
            state.salt = self.hasher.hash_one(&pattern);
            let domain = widest_domain(&pattern, &patterns);
            self.sites.push(ConfiguredSite { pattern, domain, state });
        }
        self.sites.sort_by_key(|site| (site.pattern.starts_with('*'), Reverse(site.pattern.len())));
    }

    pub fn counts(&self) -> impl Iterator<Item = (&str, SiteCounts)> {
        self.sites.iter().map(|site| (site.pattern.as_str(), site.state.counts))
    }

    pub fn decide(
        &mut self,
        client: IpAddr,
        request: &Request<'_>,
        demand: Demand,
        now: Timestamp,
    ) -> Verdict {
        if self.passes.keys.is_empty() {
            return Verdict::Pass;
        }
        let client = folded(address_to_number(holder(client)));
        let path = request.path();
        let class = request.class(&path);
        let visit = Visit { request, path, class, client, hash: self.hasher.hash_one(client), demand, now };
        let verdict = self.judge(&visit);
        // Any page counts, since its images may be at another site.
        if verdict == Verdict::Pass && class == Class::Page {
            self.clients.record_page(&visit);
        }
        verdict
    }

    fn judge(&mut self, visit: &Visit<'_>) -> Verdict {
        let request = visit.request;
        let (site, domain) = match self.sites.iter_mut().find(|site| request.is_for(&site.pattern)) {
            Some(site) if site.state.settings.mode != Some(Mode::Off) => {
                (&mut site.state, site.domain.as_deref())
            }
            _ if visit.demand == Demand::WhileBusy => return Verdict::Pass,
            _ => (&mut self.other_sites, None),
        };
        if site.exempts(visit) {
            return Verdict::Pass;
        }
        let scope = domain.unwrap_or(request.site());
        let pass = self.passes.check(visit, scope);
        if site.admits(visit, pass, &mut self.clients) && !self.passes.exceeds_writes(visit) {
            return Verdict::Pass;
        }
        if !request.can_show_page() {
            site.counts.limited += 1;
            return Verdict::Limited;
        }
        let Some(ticket) = self.passes.issue(visit, scope, &self.hasher) else { return Verdict::Pass };
        site.counts.challenged += 1;
        Verdict::Challenge(Challenge {
            ticket,
            is_waiting: matches!(pass, Pass::Waiting | Pass::Waited),
            site: request.site().into(),
            domain: domain.unwrap_or_default().into(),
            contact: site.settings.contact.as_str().into(),
            language: Language::preferred(request.languages),
        })
    }
}

/// Returns the shortest configured name in or below which a pattern lies.
fn widest_domain(pattern: &str, all: &[String]) -> Option<String> {
    let dotted = format!(".{}", pattern.to_ascii_lowercase());
    let domains = all.iter().filter(|other| *other != "*").map(|other| other.trim_start_matches("*."));
    domains
        .filter(|domain| dotted.ends_with(&format!(".{domain}")))
        .min_by_key(|domain| domain.len())
        .map(str::to_owned)
}
