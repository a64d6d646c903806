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
mod trie;

pub use forwarded::{ClientAddressError, MAX_HOPS, client_address, client_behind, is_trusted};

use crate::{
    decision::{DecisionId, Ports, Target, Verb},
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
pub struct DecidedSources([FamilyTries; LISTS.len()]);

/// The decisions that apply to requests, in the order of their precedence.
const LISTS: [(Verb, Option<Ports>); 3] =
    [(Verb::Block, None), (Verb::Block, Some(Ports::Web)), (Verb::Throttle, None)];

#[derive(Debug, Clone, Default)]
struct FamilyTries {
    v4: Trie<u32>,
    v6: Trie<u128>,
}

impl DecidedSources {
    fn tries(&self, element: &Element) -> Option<&FamilyTries> {
        self.0.get(list_of(element)?)
    }

    fn tries_mut(&mut self, element: &Element) -> Option<&mut FamilyTries> {
        self.0.get_mut(list_of(element)?)
    }

    /// Sets the decision of an element, replacing the one before. Elements without a source are ignored.
    pub fn insert(&mut self, element: &Element, decision: SourceDecision) {
        let Some((prefix, families)) = element.target.source().zip(self.tries_mut(element)) else { return };
        match prefix.address() {
            IpAddr::V4(address) => families.v4.insert(address.to_bits(), prefix.prefix_len(), decision),
            IpAddr::V6(address) => families.v6.insert(address.to_bits(), prefix.prefix_len(), decision),
        };
    }

    pub fn remove(&mut self, element: &Element) {
        let Some((prefix, families)) = element.target.source().zip(self.tries_mut(element)) else { return };
        match prefix.address() {
            IpAddr::V4(address) => families.v4.remove(address.to_bits(), prefix.prefix_len()),
            IpAddr::V6(address) => families.v6.remove(address.to_bits(), prefix.prefix_len()),
        };
    }

    /// Returns the decision of exactly this element.
    #[must_use]
    pub fn get(&self, element: &Element) -> Option<SourceDecision> {
        let (prefix, families) = element.target.source().zip(self.tries(element))?;
        match prefix.address() {
            IpAddr::V4(address) => families.v4.get(address.to_bits(), prefix.prefix_len()),
            IpAddr::V6(address) => families.v6.get(address.to_bits(), prefix.prefix_len()),
        }
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.0.each_ref().map(|families| families.v4.len() + families.v6.len()).iter().sum()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the decision that applies to `address` at `now`, if there is one.
    #[must_use]
    pub fn find(&self, address: IpAddr, now: Timestamp) -> Option<(Verb, SourceDecision)> {
        LISTS.into_iter().zip(&self.0).find_map(|((verb, _), families)| {
            let mut longest: Option<SourceDecision> = None;
            let mut keep_longest = |decision: &SourceDecision| {
                if decision.expires_at > now
                    && longest.is_none_or(|other| other.expires_at < decision.expires_at)
                {
                    longest = Some(*decision);
                }
            };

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
        let everything = LISTS.into_iter().flat_map(|(verb, ports)| {
            ["0.0.0.0/0", "::/0"].into_iter().filter_map(move |all| {
                Some(Element { verb, target: Target::of_source(all.parse().ok()?, ports) })
            })
        });
        match layout.regions() {
            None => everything.for_each(|region| self.collect_stale(layout, &region, &mut stale)),
            Some(regions) => regions.iter().for_each(|region| self.collect_stale(layout, region, &mut stale)),
        }
        stale
    }

    fn collect_stale(&self, layout: &Layout, region: &Element, stale: &mut Vec<Element>) {
        let Some((prefix, families)) = region.target.source().zip(self.tries(region)) else { return };
        let mut check = |address: IpAddr, len: u8| {
            let target = Target::of_source(Prefix::containing(address, len), region.target.ports());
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

fn list_of(element: &Element) -> Option<usize> {
    LISTS.iter().position(|list| *list == (element.verb, element.target.ports()))
}

#[cfg(test)]
mod tests;
