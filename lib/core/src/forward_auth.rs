//! Blocked and throttled sources for forward authentication: a reverse proxy queries whether a client's request
//! may pass.
//!
//! Invariants:
//! * A lookup takes at most as many steps as an address has bits, however many decisions there are.
//! * An expired decision has no effect, whether it was removed or not.
//! * A block takes precedence over a throttle, and among decisions of one verb the one that expires last.
//! * Only trusted proxies can name the client.

mod arena;
mod forwarded;
mod rate;
mod trie;

pub use forwarded::{ClientAddressError, MAX_HOPS, client_address, is_trusted};
pub use rate::admit;

use crate::{
    decision::{DecisionId, Target, Verb},
    net::{Prefix, canonical},
    plan::{Element, Layout},
    time::Timestamp,
};
use std::net::IpAddr;
use trie::Trie;

/// A decision about a source, in 24 bytes, since there may be a million.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceDecision {
    /// Stored as bytes, because a `u128` is aligned to 16 bytes.
    decision: [u8; 16],
    pub expires_at: Timestamp,
}

impl SourceDecision {
    #[must_use]
    pub fn new(decision: DecisionId, expires_at: Timestamp) -> Self {
        Self { decision: decision.0.to_ne_bytes(), expires_at }
    }

    #[must_use]
    pub fn decision(&self) -> DecisionId {
        DecisionId(u128::from_ne_bytes(self.decision))
    }
}

/// All blocked and throttled sources, each with its decision.
#[derive(Debug, Clone, Default)]
pub struct DecidedSources {
    blocked: FamilyTries,
    throttled: FamilyTries,
}

#[derive(Debug, Clone, Default)]
struct FamilyTries {
    v4: Trie<u32>,
    v6: Trie<u128>,
}

impl DecidedSources {
    fn tries(&self, verb: Verb) -> Option<&FamilyTries> {
        match verb {
            Verb::Block => Some(&self.blocked),
            Verb::Throttle => Some(&self.throttled),
            Verb::Shield => None,
        }
    }

    fn tries_mut(&mut self, verb: Verb) -> Option<&mut FamilyTries> {
        match verb {
            Verb::Block => Some(&mut self.blocked),
            Verb::Throttle => Some(&mut self.throttled),
            Verb::Shield => None,
        }
    }

    /// Sets the decision of an element, replacing the one before. Elements without a source are ignored.
    pub fn insert(&mut self, element: &Element, decision: SourceDecision) {
        let Some((prefix, families)) = source(element).zip(self.tries_mut(element.verb)) else { return };
        match prefix.address() {
            IpAddr::V4(address) => families.v4.insert(address.to_bits(), prefix.prefix_len(), decision),
            IpAddr::V6(address) => families.v6.insert(address.to_bits(), prefix.prefix_len(), decision),
        };
    }

    pub fn remove(&mut self, element: &Element) {
        let Some((prefix, families)) = source(element).zip(self.tries_mut(element.verb)) else { return };
        match prefix.address() {
            IpAddr::V4(address) => families.v4.remove(address.to_bits(), prefix.prefix_len()),
            IpAddr::V6(address) => families.v6.remove(address.to_bits(), prefix.prefix_len()),
        };
    }

    /// Returns the decision of exactly this element.
    #[must_use]
    pub fn get(&self, element: &Element) -> Option<SourceDecision> {
        let (prefix, families) = source(element).zip(self.tries(element.verb))?;
        match prefix.address() {
            IpAddr::V4(address) => families.v4.get(address.to_bits(), prefix.prefix_len()),
            IpAddr::V6(address) => families.v6.get(address.to_bits(), prefix.prefix_len()),
        }
    }

    #[must_use]
    pub fn len(&self) -> usize {
        [&self.blocked, &self.throttled].map(|families| families.v4.len() + families.v6.len()).iter().sum()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the memory in use, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        [&self.blocked, &self.throttled]
            .map(|families| families.v4.memory_bytes() + families.v6.memory_bytes())
            .iter()
            .sum()
    }

    /// Returns the decision that applies to `address` at `now`, if there is one.
    #[must_use]
    pub fn find(&self, address: IpAddr, now: Timestamp) -> Option<(Verb, SourceDecision)> {
        [Verb::Block, Verb::Throttle].into_iter().find_map(|verb| {
            let mut longest: Option<SourceDecision> = None;
            let mut keep_longest = |decision: &SourceDecision| {
                if decision.expires_at > now
                    && longest.is_none_or(|other| other.expires_at < decision.expires_at)
                {
                    longest = Some(*decision);
                }
            };
            let families = self.tries(verb)?;
            match canonical(address) {
                IpAddr::V4(address) => families.v4.for_each_containing(address.to_bits(), &mut keep_longest),
                IpAddr::V6(address) => families.v6.for_each_containing(address.to_bits(), &mut keep_longest),
            }
            longest.map(|decision| (verb, decision))
        })
    }

    /// Returns the stored elements that are in the scope of `layout` but not part of it.
    #[must_use]
    pub fn stale_elements(&self, layout: &Layout) -> Vec<Element> {
        let mut stale = Vec::new();
        let everything = [Verb::Block, Verb::Throttle].into_iter().flat_map(|verb| {
            ["0.0.0.0/0", "::/0"]
                .into_iter()
                .filter_map(move |all| Some(Element { verb, target: Target::Source(all.parse().ok()?) }))
        });
        match layout.regions() {
            None => everything.for_each(|region| self.collect_stale(layout, &region, &mut stale)),
            Some(regions) => regions.iter().for_each(|region| self.collect_stale(layout, region, &mut stale)),
        }
        stale
    }

    fn collect_stale(&self, layout: &Layout, region: &Element, stale: &mut Vec<Element>) {
        let Some((prefix, families)) = source(region).zip(self.tries(region.verb)) else { return };
        let mut check = |address: IpAddr, len: u8| {
            let target = Target::Source(Prefix::containing(address, len));
            let element = Element { verb: region.verb, target };
            if !layout.elements().contains_key(&element) {
                stale.push(element);
            }
        };
        match prefix.address() {
            IpAddr::V4(address) => {
                families.v4.for_each_within(address.to_bits(), prefix.prefix_len(), |key, len| {
                    check(IpAddr::V4(key.into()), len);
                })
            }
            IpAddr::V6(address) => {
                families.v6.for_each_within(address.to_bits(), prefix.prefix_len(), |key, len| {
                    check(IpAddr::V6(key.into()), len);
                })
            }
        }
    }
}

fn source(element: &Element) -> Option<Prefix> {
    match element.target {
        Target::Source(prefix) => Some(prefix),
        Target::Service(_) | Target::Flood(_) => None,
    }
}

#[cfg(test)]
mod tests;
