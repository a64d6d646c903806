//! What no feed may list, and when a whole set has to wait for a person.

mod ranges;

use crate::{Indicator, IndicatorSet, ReadFeed, value};
use netguard_core::net::{Prefix, Publisher, address_to_number, embedded_ipv4};
use std::{collections::HashSet, net::IpAddr, sync::LazyLock};

/// A set may always grow, and always shrink, by these numbers of entries. An error message in place of a short list shrinks it.
const SMALL_GROWTH: u64 = 1_000;
const SMALL_LOSS: u64 = 20;

/// A list with fewer addresses may always double.
const SMALL_LIST: u128 = 32;

/// A list with fewer addresses may always be halved.
const SHRINKING_LIST: u128 = 4;

/// The key under which a refused entry is counted, and the reason in words.
pub(crate) type Refusal = (&'static str, &'static str);

pub(crate) const UNREADABLE: &str = "unreadable";
pub(crate) const SINGLE_LABEL: Refusal = ("too-wide", "a single label, which would list all names below it");
pub(crate) const NO_NETWORK: Refusal =
    (UNREADABLE, "no address or network: write a DNS name or as:64496 into the rule itself");
const REGISTRY: Refusal = ("too-wide", "a public suffix, below which unrelated people have their names");
const TOO_WIDE: Refusal = ("too-wide", "wider than /12, or /29 for IPv6");
const RESERVED: Refusal = ("reserved", "a reserved range, such as loopback, link-local or multicast");
const PRIVATE: Refusal = ("reserved", "a private or test range: --allow-reserved admits it");
pub(crate) const OURS: Refusal =
    ("ours", "on the never-block list or the allowlist, or the address of a sensor");
const CDN: Refusal = ("cdn", "an address of a CDN, which many sites share");
const SHARED: Refusal = ("shared", "a site that millions use: list the URL instead");
const RESOLVER: Refusal = ("resolver", "a public resolver or a root server of the DNS");

/// What a feed may list in this cluster.
#[derive(Debug, Clone, Default)]
pub struct Guard {
    /// Whether private and test ranges are taken. The setting of the feed admits them too.
    pub allow_reserved: bool,
    /// A network with one of these is refused, since it has the neighbours of our hosts.
    pub ours: Vec<Prefix>,
    /// These are cut out of their networks.
    pub allowed: Vec<Prefix>,
    /// The size of a document for which this host has memory.
    pub max_bytes: Option<usize>,
}

impl Guard {
    /// Returns the largest size of a document, packed and unpacked.
    #[must_use]
    pub fn document_bytes(&self) -> usize {
        self.max_bytes.unwrap_or(usize::MAX).min(crate::MAX_FEED_BYTES)
    }
}

/// A [`Guard`] that checks an entry with one binary search.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    /// First and last address, sorted and without overlaps.
    ranges: Vec<(u128, u128, Refusal)>,
    /// Otherwise it is for a list of networks, which may have any but private ones.
    accuses: bool,
}

fn ends(network: Prefix) -> (u128, u128) {
    (address_to_number(network.address()), address_to_number(network.last_address()))
}

impl Checks {
    pub(crate) fn new(allow_reserved: bool, ours: &[Prefix], accuses: bool) -> Self {
        let private = if allow_reserved { "" } else { ranges::PRIVATE };
        let lists = [
            (ranges::RESERVED, RESERVED),
            (private, PRIVATE),
            (ranges::SHARED, SHARED),
            (ranges::AKAMAI, CDN),
            (ranges::DNS, RESOLVER),
        ];
        let built_in = lists.into_iter().flat_map(|(list, refusal)| {
            list.split_whitespace().filter_map(move |network| Some((network.parse().ok()?, refusal)))
        });
        let fronts = Publisher::Cdn.addresses();
        let all = built_in
            .chain(fronts.prefixes().map(|network| (network, CDN)))
            .chain(ours.iter().map(|network| (*network, OURS)));
        let all = all.filter(|(_, why)| accuses || *why == PRIVATE);
        let mut ranges: Vec<_> = all.map(|(network, why)| (ends(network).0, ends(network).1, why)).collect();
        // Prefixes overlap only by containing each other, and the widest comes first.
        ranges.sort_by_key(|(first, last, _)| (*first, !last));
        ranges.dedup_by(|next, kept| next.1 <= kept.1);
        Self { ranges, accuses }
    }

    pub(crate) fn refusal(&self, indicator: &Indicator) -> Option<Refusal> {
        match indicator {
            Indicator::Network(network) => self.of_network(*network),
            _ if !self.accuses => Some(NO_NETWORK),
            Indicator::Name(name) => of_name(name),
            // One path on a shared server accuses nobody else.
            Indicator::Url(_) => match value::host_of(indicator) {
                Some(Indicator::Network(host)) => {
                    self.of_network(host).filter(|refusal| ![CDN, SHARED].contains(refusal))
                }
                Some(_) => None,
                None => Some((UNREADABLE, "a URL without a whole name or address")),
            },
            Indicator::Ja4(_) => None,
        }
    }

    fn of_network(&self, network: Prefix) -> Option<Refusal> {
        let (first, last) = ends(network);
        let next = self.ranges.get(self.ranges.partition_point(|range| range.1 < first));
        let is_wide = network.prefix_len() < if network.is_ipv4() { 12 } else { 29 };
        match (next.filter(|range| range.0 <= last), network.address()) {
            (overlap, _) if !self.accuses => overlap.map(|(_, _, refusal)| *refusal),
            (Some(&(from, to, refusal)), _) if !is_wide || from <= first && last <= to => Some(refusal),
            _ if is_wide => Some(TOO_WIDE),
            (_, IpAddr::V4(_)) => None,
            (_, IpAddr::V6(address)) => match embedded_ipv4(address) {
                Some(carried) if network.is_host() => self.of_network(Prefix::host(carried.into())),
                // Only 2000::/3 is assigned (RFC 4291).
                None if first >> 125 == 1 || address.is_unique_local() => None,
                _ => Some(RESERVED),
            },
        }
    }
}

fn of_name(name: &str) -> Option<Refusal> {
    static SHARED_NAMES: LazyLock<HashSet<&str>> =
        LazyLock::new(|| ranges::SHARED_NAMES.split_whitespace().collect());
    match name {
        _ if ranges::CDN_NAMES.contains(&name) => Some(CDN),
        _ if ranges::DNS_NAMES.contains(&name) => Some(RESOLVER),
        _ if SHARED_NAMES.contains(name.trim_start_matches("www.")) => Some(SHARED),
        _ => netguard_suffixes::is_public_suffix(name).then_some(REGISTRY),
    }
}

/// Returns why a new set must not replace the old one until a person accepts it.
#[must_use]
pub fn why_held(old: Option<&IndicatorSet>, new: &ReadFeed) -> Option<String> {
    if old.is_some_and(|old| old.body() == new.set.body()) {
        return None;
    }
    let (summary, after) = (&new.summary, new.set.len());
    let unreadable = summary.refused.get(UNREADABLE).copied().unwrap_or(0);
    let all = after + summary.unmatched + summary.refused.values().sum::<u64>();
    if unreadable * 20 > all || new.is_list && unreadable > 0 {
        let first = summary.samples.iter().find(|sample| sample.reason == UNREADABLE);
        let first = first.map(|first| format!(" (line {}: {})", first.line, first.why)).unwrap_or_default();
        return Some(format!("{unreadable} of {all} entries are unreadable{first}"));
    }
    // A person who has accepted this once need not do so at each change.
    if let (true, None, Some(private)) = (new.is_list, old, summary.refused.get(PRIVATE.0)) {
        return Some(format!(
            "{private} of {all} entries are private or test ranges, and are left out without --allow-reserved"
        ));
    }
    let before = old?.len();
    // Each address of a list may be trusted, so addresses count, and not entries.
    if new.is_list {
        let mut sizes = old?.addresses().sizes().into_iter().zip(new.set.addresses().sizes());
        if let Some((before, after)) = sizes.find(|(before, after)| {
            *after >= before.saturating_mul(2).max(SMALL_LIST)
                || *before >= after.saturating_mul(2).max(SHRINKING_LIST)
        }) {
            return Some(format!("the list has {after} addresses in place of {before}"));
        }
    }
    let change = match after {
        0 if before > 0 => "the list is empty",
        _ if after <= before + SMALL_GROWTH && before <= after + SMALL_LOSS => return None,
        _ if after * 2 <= before => "half of the list or more is gone",
        _ if after > before * 2 => "the list has more than doubled",
        _ => return None,
    };
    Some(format!("{change}: {after} entries in place of {before}"))
}
