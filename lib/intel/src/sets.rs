//! Searches the sets of all feeds.

use crate::{
    Day, Indicator, IndicatorSet, Label,
    set::Kind,
    value::{self, MAX_NAME},
};
use netguard_core::{
    feed::{Listing, Listings, MIN_CONFIDENCE},
    net::Prefix,
    time::Timestamp,
};
use std::{cmp::Reverse, collections::BTreeMap, net::IpAddr, sync::Arc};

/// The set of a feed.
#[derive(Debug, Clone)]
pub struct NamedSet {
    pub feed: String,
    pub version: u64,
    pub set: Arc<IndicatorSet>,
}

/// What the entries of a set can do today.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Strength {
    pub able_to_alert: u64,
    /// The addresses and networks that are not blocked: those without any confidence left, and those that an owner has excepted.
    pub faded: u64,
    pub excepted: u64,
}

impl NamedSet {
    /// Counts the entries, in linear time.
    #[must_use]
    pub fn strength(&self, now: Timestamp) -> Strength {
        let (mut strength, mut entries, exceptions) =
            (Strength::default(), 0.., &self.set.rating().exceptions);
        for kind in Kind::ALL {
            let (mut known, networks) = (BTreeMap::new(), u64::from(kind == Kind::Network));
            for (_, entry) in (0..self.set.count(kind)).zip(&mut entries) {
                let rate = || self.rate(entry, kind, now).map_or(0, |(confidence, _)| confidence);
                let is_excepted = !exceptions.is_empty()
                    && self.set.indicator(entry).is_some_and(|it| exceptions.covers(&it));
                match *known.entry(self.set.label_number(entry)).or_insert_with(rate) {
                    _ if is_excepted => strength.excepted += networks,
                    0 => strength.faded += networks,
                    confidence => strength.able_to_alert += u64::from(confidence >= MIN_CONFIDENCE),
                }
            }
        }
        strength
    }

    /// Iterates over networks, names, URLs and fingerprints, after the first `offset`. Expired and excepted ones have confidence 0.
    pub fn listings(&self, offset: u64, now: Timestamp) -> impl Iterator<Item = Listing> {
        self.set.indicators(usize::try_from(offset).unwrap_or(usize::MAX)).map(move |(entry, indicator)| {
            let expired = || (0, self.set.labels(entry).next().unwrap_or_default());
            self.listing(&indicator, self.best_label(entry, &indicator, now).unwrap_or_else(expired))
        })
    }

    /// Iterates over the networks that may be blocked: those with some confidence left, without the exceptions in them.
    pub fn blockable(&self, now: Timestamp) -> impl Iterator<Item = Prefix> {
        self.set
            .indicators(0)
            .filter_map(move |(entry, indicator)| {
                let Indicator::Network(network) = indicator else { return None };
                let (confidence, _) = self.best_label(entry, &indicator, now)?;
                (confidence > 0).then(|| self.set.rating().exceptions.cut(network))
            })
            .flatten()
    }

    fn best_label(&self, entry: usize, indicator: &Indicator, now: Timestamp) -> Option<(u8, Label)> {
        self.rate(entry, Kind::of(indicator), now).filter(|_| !self.excepts(indicator))
    }

    fn excepts(&self, indicator: &Indicator) -> bool {
        self.set.rating().exceptions.covers(indicator) || self.set.holes().covers(indicator)
    }

    fn rate(&self, entry: usize, kind: Kind, now: Timestamp) -> Option<(u8, Label)> {
        let rate = |label| Some((self.set.rating().confidence(kind, &label, Day::of(now))?, label));
        let rated = self.set.labels(entry).filter_map(rate);
        rated.max_by_key(|(confidence, label)| (*confidence, label.actor.is_some(), label.last_seen))
    }

    fn listing(&self, indicator: &Indicator, (confidence, label): (u8, Label)) -> Listing {
        Listing {
            feed: self.feed.clone(),
            version: self.version,
            entry: indicator.to_string(),
            confidence,
            last_seen: label.last_seen.or(self.set.rating().undated_seen).map(Day::begin),
            reference: label.reference,
            actor: label.actor,
        }
    }

    /// Returns the match with the highest confidence, and of equal ones the most specific.
    fn find(&self, seen: &Indicator, now: Timestamp) -> Option<Listing> {
        let listings = self.set.matches(seen).filter_map(|entry| {
            let indicator = self.set.indicator(entry)?;
            Some(self.listing(&indicator, self.best_label(entry, &indicator, now)?))
        });
        listings.max_by_key(|listing| listing.confidence).filter(|_| !self.excepts(seen))
    }
}

/// The sets of all enabled feeds.
#[derive(Debug, Clone, Default)]
pub struct Sets {
    sets: Vec<NamedSet>,
    /// Without any, the URLs of requests need not be parsed.
    has_urls: bool,
}

impl Sets {
    #[must_use]
    pub fn new(mut sets: Vec<NamedSet>) -> Self {
        sets.sort_by(|a, b| a.feed.cmp(&b.feed));
        Self { has_urls: sets.iter().any(|named| named.set.count(Kind::Url) > 0), sets }
    }

    /// Iterates in the order of the feeds' names.
    pub fn iter(&self) -> impl Iterator<Item = &NamedSet> {
        self.sets.iter()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sets.is_empty()
    }

    /// Returns the best listing of each feed for an address, network, name, URL or JA4, the highest first. A URL is also
    /// found by its host.
    #[must_use]
    pub fn search(&self, what: &str, now: Timestamp) -> Vec<Listing> {
        let Some(seen) = Indicator::parse(what) else { return Vec::new() };
        let host = value::host_of(&seen);
        let find = |set: &NamedSet| {
            let found = host.iter().chain([&seen]).filter_map(|seen| set.find(seen, now));
            found.max_by_key(|listing| listing.confidence)
        };
        let mut listings: Vec<_> = self.iter().filter_map(find).collect();
        listings.sort_by_key(|listing| Reverse(listing.confidence));
        listings
    }

    /// Returns the feeds that would list something if it were not excepted.
    pub fn excepting(&self, what: &str) -> impl Iterator<Item = &str> {
        let seen = Indicator::parse(what);
        let excepts = move |it: &&NamedSet| {
            seen.iter().any(|seen| it.excepts(seen) && it.set.matches(seen).next().is_some())
        };
        self.iter().filter(excepts).map(|it| &*it.feed)
    }

    fn best(&self, seen: &Indicator, now: Timestamp) -> Option<Listing> {
        self.iter().filter_map(|set| set.find(seen, now)).min_by_key(|listing| Reverse(listing.confidence))
    }
}

impl Listings for Sets {
    fn address(&self, address: IpAddr, now: Timestamp) -> Option<Listing> {
        self.best(&Indicator::Network(Prefix::host(address)), now)
    }

    fn name(&self, name: &str, now: Timestamp) -> Option<Listing> {
        let name = Some(name.trim_end_matches('.')).filter(|name| name.len() <= MAX_NAME)?;
        self.best(&Indicator::Name(name.to_ascii_lowercase()), now)
    }

    fn url(&self, host: &str, target: &str, now: Timestamp) -> Option<Listing> {
        // A request to a proxy has the whole URL as its target.
        let host = if target.starts_with('/') { host } else { "" };
        self.best(&self.has_urls.then(|| value::url(&format!("{host}{target}")))??, now)
    }

    fn ja4(&self, fingerprint: &str, now: Timestamp) -> Option<Listing> {
        self.best(&Indicator::Ja4(fingerprint.to_ascii_lowercase()), now)
    }
}
