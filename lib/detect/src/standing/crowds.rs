//! Measures through which addresses the ordinary visitors of each website come.
//!
//! A source can invent any number of visitors, but not the addresses of those that come directly. So its visitors count
//! only slowly, and only up to [`MAX_VISITORS`]. Memory is bounded by [`MAX_SOURCES`] and [`MAX_CROWDS`].

#[cfg(test)]
mod tests;

use super::day_of;
use crate::lanes::LaneTable;
use netguard_core::{
    net::{Publisher, is_public},
    standing::holder,
    time::Timestamp,
};
use std::{net::IpAddr, time::Duration};

/// Most other sources that are remembered, usually at 150 bytes each. They cannot displace a crowd.
const MAX_SOURCES: usize = 2_048;
/// Most crowds that are remembered, at 4 KiB each at most.
const MAX_CROWDS: usize = 512;
const MAX_SITES: usize = 4_096;
const OTHERS: usize = 0;
const CROWDS: usize = 1;

/// A visitor counts for this time after its last request. Browsers change their user agent with each update.
const VISITOR_LASTS: Duration = Duration::from_secs(2 * 86_400);
/// Number of visitors from which a source is a crowd, and the most that are counted.
const MIN_VISITORS: usize = 10;
const MAX_VISITORS: usize = 256;
/// A crowd counts for at most this number of visitors for each period in which it had ordinary requests.
const VISITORS_PER_PERIOD: usize = 4;
const PERIOD: Duration = Duration::from_secs(900);
/// Pages stand in for visitors from this number of periods on, since one reader has many too.
const PERIODS_FOR_PAGES: u16 = 3;
/// A browser that comes directly outweighs this number of visitors of crowds. Other direct sources outweigh one each,
/// since bots also find a server behind a load balancer.
const BROWSER_WEIGHT: usize = 8;

/// An inside source hides clients if it has this number of user agents within an hour, which one computer has not. The
/// second number is enough at a website that has no other source.
const INSIDE_AGENTS: usize = 8;
const INSIDE_AGENTS_ALONE: usize = 4;
const AT_ONCE: Duration = Duration::from_secs(3_600);
/// It also does if it names this number of clients, or if this number of attacks come through it.
const INSIDE_CLIENTS: usize = 2;
const INSIDE_ATTACKS: u8 = 3;

/// What distinguishes the visitors of one source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Visitor<'a> {
    /// The client that a header names.
    Named(IpAddr),
    Agent(&'a [u8]),
    /// The path of the request, in a log that has neither.
    Page(&'a [u8]),
}

/// A successful request without an attack.
#[derive(Debug, Clone, Copy)]
pub struct OrdinaryRequest<'a> {
    /// The number of the log that has it.
    pub site: usize,
    pub source: IpAddr,
    pub visitor: Visitor<'a>,
    /// Whether it loads a part of a page, see [`super::is_page_part`].
    pub is_of_browser: bool,
    pub at: Timestamp,
}

/// The visitors of each source at each website.
#[derive(Debug)]
pub struct Crowds {
    sources: LaneTable<(usize, IpAddr), Source, 2>,
    sites: LaneTable<usize, Site, 1>,
    /// The website at which each source was last found to be a gateway.
    gateways: LaneTable<IpAddr, usize, 1>,
}

#[derive(Debug, Default)]
struct Site {
    day: u64,
    /// The weight of the sources that are no crowds, on that day and on the one before.
    direct: [usize; 2],
    first_source: Option<IpAddr>,
    has_other_sources: bool,
}

#[derive(Debug, Default)]
struct Source {
    visitors: Vec<Seen>,
    periods: u16,
    period_began: Timestamp,
    last: Timestamp,
    /// The last day on which it counted as a direct visitor, and with which weight.
    counted: (u64, usize),
    attacks: u8,
    /// Whether it hid clients when that was last checked.
    hides_clients: bool,
}

#[derive(Debug)]
struct Seen {
    digest: u32,
    sort: Sort,
    last: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sort {
    Named,
    Agent,
    Page,
}

impl Crowds {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { sources: LaneTable::new(seed), sites: LaneTable::new(seed), gateways: LaneTable::new(seed) }
    }

    /// Counts a request for its source. Returns whether that source hides the clients of the website.
    pub fn add_ordinary(&mut self, request: &OrdinaryRequest<'_>) -> bool {
        let OrdinaryRequest { site, source, visitor, at, .. } = *request;
        let key = key_of(site, source);
        let digest = u32::try_from(self.sources.hash(&visitor) >> 32).unwrap_or_default();
        let slot =
            self.sources.find(&key).unwrap_or_else(|| self.sources.insert(key, Source::default(), OTHERS));
        let (Some(known), Some(totals)) =
            (self.sources.get_mut(slot), self.sites.renew(site, MAX_SITES, Site::default))
        else {
            return false;
        };
        let is_changed = known.add(Seen { digest, sort: visitor.sort(), last: at });
        totals.add(key.1, known, request);
        let (is_crowd, hid_clients) = (known.is_crowd(), known.hides_clients);
        self.sources.move_to(slot, if is_crowd { CROWDS } else { OTHERS });
        self.keep_limits();
        if !is_changed {
            return hid_clients;
        }
        // A regular reader has many pages too, so only an attack gets their source named.
        let is_gateway = self.is_gateway_of(site, source, at);
        let hides_clients = is_gateway && visitor.sort() != Sort::Page || self.has_inside_clients(key, at);
        if is_gateway && let Some(last_site) = self.gateways.renew(key.1, MAX_CROWDS, || site) {
            *last_site = site;
        }
        self.sources.get_mut(slot).into_iter().for_each(|known| known.hides_clients = hides_clients);
        hides_clients
    }

    /// Counts an attack. Returns whether it may be that of a client that its source hides.
    pub fn add_attack(&mut self, site: usize, source: IpAddr, at: Timestamp) -> bool {
        if is_public(source) {
            return self.is_gateway_at(site, source, at);
        }
        let key = key_of(site, source);
        // A tunnel on this host may have had no ordinary visitor yet.
        if source.is_loopback() && self.sources.find(&key).is_none() {
            self.sources.insert(key, Source::default(), OTHERS);
            self.keep_limits();
        }
        let is_alone = self.site(site).is_none_or(|totals| !totals.has_other_sources);
        let Some(known) = self.sources.find(&key).and_then(|slot| self.sources.get_mut(slot)) else {
            return false;
        };
        known.attacks = known.attacks.saturating_add(1);
        known.attacks >= INSIDE_ATTACKS && (source.is_loopback() || is_alone || known.visitors.len() > 1)
    }

    /// Whether a source is the gateway of a website. That of another one counts too if it outweighs the visitors of this
    /// one: a default server and an error log have none, and a block would close all websites.
    #[must_use]
    pub fn is_gateway_at(&self, site: usize, source: IpAddr, at: Timestamp) -> bool {
        self.is_gateway_of(site, source, at)
            || self
                .own_site(source, at)
                .is_some_and(|own| self.weight(own, source, at) > self.others(site, at))
    }

    /// Whether a source is a crowd that outweighs the other visitors of a website. One that is not public needs no majority.
    /// Public crowds do not add up, since one stranger can have many addresses.
    fn is_gateway_of(&self, site: usize, source: IpAddr, at: Timestamp) -> bool {
        let weight = self.weight(site, source, at);
        weight > 0 && (!is_public(source) || weight > self.others(site, at))
    }

    fn weight(&self, site: usize, source: IpAddr, at: Timestamp) -> usize {
        self.source(key_of(site, source)).map_or(0, |known| known.weight(at))
    }

    /// Returns the weight of the visitors that come directly, through a private balancer, or through a known CDN.
    fn others(&self, site: usize, at: Timestamp) -> usize {
        let slots =
            std::iter::successors(self.sources.oldest(CROWDS), |slot| self.sources.next_in_lane(*slot));
        let crowds = slots.filter_map(|slot| Some((self.sources.key(slot)?, self.sources.get(slot)?)));
        let known = crowds.filter(|((of, address), _)| {
            *of == site && (!is_public(*address) || Publisher::of(*address).is_some())
        });
        let direct = self.site(site).map_or(0, |totals| totals.direct(at));
        known.map(|(_, crowd)| crowd.weight(at)).fold(direct, usize::saturating_add)
    }

    /// Returns the website at which a source was last a gateway, if it still is.
    fn own_site(&self, source: IpAddr, at: Timestamp) -> Option<usize> {
        let site = *self.gateways.get(self.gateways.find(&key_of(0, source).1)?)?;
        self.is_gateway_of(site, source, at).then_some(site)
    }

    /// Whether a source is the gateway of any website.
    #[must_use]
    pub fn is_gateway(&self, source: IpAddr, at: Timestamp) -> bool {
        self.own_site(source, at).is_some()
    }

    fn keep_limits(&mut self) {
        for (lane, max) in [(OTHERS, MAX_SOURCES), (CROWDS, MAX_CROWDS)] {
            if self.sources.lane_len(lane) > max {
                self.sources.pop_oldest(lane);
            }
        }
    }

    fn has_inside_clients(&self, key: (usize, IpAddr), at: Timestamp) -> bool {
        let Some(known) = self.source(key).filter(|_| !is_public(key.1)) else { return false };
        let count =
            |sort| known.visitors.iter().filter(|it| it.sort == sort && at.since(it.last) < AT_ONCE).count();
        let is_alone = self.site(key.0).is_some_and(|totals| !totals.has_other_sources);
        count(Sort::Named) >= INSIDE_CLIENTS
            || count(Sort::Agent) >= if is_alone { INSIDE_AGENTS_ALONE } else { INSIDE_AGENTS }
    }

    fn source(&self, key: (usize, IpAddr)) -> Option<&Source> {
        self.sources.get(self.sources.find(&key)?)
    }

    fn site(&self, site: usize) -> Option<&Site> {
        self.sites.get(self.sites.find(&site)?)
    }
}

/// Returns the key of a source. A public IPv6 /64 has one owner, and a private one is a network of hosts.
fn key_of(site: usize, source: IpAddr) -> (usize, IpAddr) {
    (site, if is_public(source) { holder(source) } else { source })
}

impl Visitor<'_> {
    const fn sort(self) -> Sort {
        match self {
            Self::Named(_) => Sort::Named,
            Self::Agent(_) => Sort::Agent,
            Self::Page(_) => Sort::Page,
        }
    }
}

impl Site {
    /// Counts a source once a day as a direct visitor, and takes that back when it has become a crowd.
    fn add(&mut self, address: IpAddr, source: &mut Source, request: &OrdinaryRequest<'_>) {
        // Health checks come from the host itself.
        if !address.is_loopback() {
            self.has_other_sources |= *self.first_source.get_or_insert(address) != address;
        }
        let day = day_of(request.at);
        if day > self.day {
            self.direct = [0, if day == self.day + 1 { self.direct[0] } else { 0 }];
            self.day = day;
        }
        let before = if source.counted.0 == self.day { source.counted.1 } else { 0 };
        let weight = match (source.is_crowd(), request.is_of_browser) {
            (true, _) => 0,
            (false, true) => BROWSER_WEIGHT,
            (false, false) => before.max(1),
        };
        if weight == 0 && source.counted.0 + 1 == self.day {
            self.direct[1] = self.direct[1].saturating_sub(source.counted.1);
        }
        self.direct[0] = self.direct[0].saturating_sub(before).saturating_add(weight);
        source.counted = (self.day, weight);
    }

    fn direct(&self, at: Timestamp) -> usize {
        match day_of(at).saturating_sub(self.day) {
            0 => self.direct[0].saturating_add(self.direct[1]),
            1 => self.direct[0],
            _ => 0,
        }
    }
}

impl Source {
    /// Adds a request of a visitor. Returns whether the visitor or the period is new.
    fn add(&mut self, seen: Seen) -> bool {
        let at = seen.last;
        if at.since(self.last) >= VISITOR_LASTS {
            self.periods = 0;
        }
        self.last = self.last.max(at);
        let is_new_period = self.periods == 0 || at.since(self.period_began) >= PERIOD;
        if is_new_period {
            (self.periods, self.period_began) = (self.periods.saturating_add(1), at);
            self.visitors.retain(|known| at.since(known.last) < VISITOR_LASTS);
        }
        if let Some(known) = self.visitors.iter_mut().find(|known| known.digest == seen.digest) {
            known.last = known.last.max(at);
            return is_new_period;
        }
        let is_new = self.visitors.len() < MAX_VISITORS;
        if is_new {
            self.visitors.push(seen);
        } else if let Some(oldest) = self.visitors.iter_mut().min_by_key(|known| known.last) {
            *oldest = seen;
        }
        is_new || is_new_period
    }

    fn is_crowd(&self) -> bool {
        let has_only_pages = self.visitors.last().is_some_and(|it| it.sort == Sort::Page);
        self.visitors.len() >= MIN_VISITORS && (!has_only_pages || self.periods >= PERIODS_FOR_PAGES)
    }

    /// Returns for how many visitors it counts: none unless it is a crowd.
    fn weight(&self, at: Timestamp) -> usize {
        if !self.is_crowd() || at.since(self.last) >= VISITOR_LASTS {
            return 0;
        }
        self.visitors.len().min(usize::from(self.periods) * VISITORS_PER_PERIOD)
    }
}
