//! Withholds decisions that would stop many known peers of a host.

use super::KnownPeers;
use crate::{decision::DecisionId, net::Prefix, plan::Element, time::Timestamp};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// Decisions within this time are checked together, since a faulty detector blocks known peers one by one.
pub const WINDOW: Duration = Duration::from_secs(60);
/// Fewest known peers that must be affected. A single attacker can cause one or two to be blocked.
pub const MIN_AFFECTED: usize = 3;
/// Most hits stored within the window, far more than it takes to trip the breaker.
const MAX_HITS: usize = 4_096;

/// A firewall element that is about to be enforced for the first time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewElement {
    pub element: Element,
    pub source: Prefix,
    pub decision: DecisionId,
}

/// Withholds decisions that would stop more than 1 % of a host's known peers, if that is at least
/// [`MIN_AFFECTED`] of them.
///
/// A decision about one address or one IPv6 /64, as detectors make them, counts once for the /24 or /48 of
/// the peers it stops, so that no single network counts as more than one peer. A wider prefix counts every
/// known peer in it.
#[derive(Debug, Clone, Default)]
pub struct PeerBreaker {
    hits: Vec<(Timestamp, NewElement, Vec<IpAddr>)>,
    withheld: BTreeMap<Element, (DecisionId, String)>,
    tripped: Option<String>,
    resets: u64,
}

impl PeerBreaker {
    /// Returns why an element must not be enforced, or `None` if it may be.
    #[must_use]
    pub fn withheld_reason(&self, element: &Element) -> Option<&str> {
        self.withheld.get(element).map(|(_, why)| why.as_str())
    }

    pub fn withheld(&self) -> impl Iterator<Item = &Element> {
        self.withheld.keys()
    }

    /// Returns how many known peers would have been stopped, in words, or `None` while the breaker is not
    /// tripped.
    #[must_use]
    pub fn tripped(&self) -> Option<&str> {
        self.tripped.as_deref()
    }

    #[must_use]
    pub fn resets(&self) -> u64 {
        self.resets
    }

    /// Checks new elements. Returns elements that were enforced before the breaker tripped, and now have to
    /// be planned again.
    pub fn check(&mut self, now: Timestamp, fresh: &[NewElement], peers: &mut KnownPeers) -> Vec<Element> {
        let old = self.hits.iter().take_while(|(at, ..)| now.since(*at) >= WINDOW).count();
        for (_, fresh, _) in self.hits.drain(..old) {
            // These peers stay blocked, so they must not count as known any more.
            peers.forget(&fresh.source);
        }
        for fresh in fresh {
            let affected: Vec<IpAddr> = peers.within(&fresh.source).collect();
            if affected.is_empty() {
                continue;
            }
            if let Some(why) = &self.tripped {
                self.withheld.insert(fresh.element, (fresh.decision, withheld_because(why)));
            } else if self.hits.len() < MAX_HITS {
                self.hits.push((now, *fresh, affected));
            }
        }
        let (affected, known) = (self.affected_peers(), peers.count());
        if self.tripped.is_some() || affected < MIN_AFFECTED || affected.saturating_mul(100) <= known {
            return Vec::new();
        }
        let why = format!("{affected} of {known} known peers within {} s", WINDOW.as_secs());
        let elements: Vec<Element> = self.hits.iter().map(|(_, fresh, _)| fresh.element).collect();
        for (_, fresh, _) in self.hits.drain(..) {
            self.withheld.insert(fresh.element, (fresh.decision, withheld_because(&why)));
        }
        self.tripped = Some(why);
        elements
    }

    fn affected_peers(&self) -> usize {
        let (mut networks, mut addresses) = (BTreeSet::new(), BTreeSet::new());
        for (_, fresh, affected) in &self.hits {
            if is_narrow(&fresh.source) {
                networks.extend(affected.iter().map(|peer| network(*peer)));
            } else {
                addresses.extend(affected.iter().copied());
            }
        }
        networks.len().saturating_add(addresses.len())
    }

    /// Withholds an element of a rollout, although the breaker has not tripped.
    pub fn withhold(&mut self, fresh: &NewElement, why: &str) {
        self.withheld.insert(fresh.element, (fresh.decision, why.to_owned()));
    }

    /// Releases the withheld elements for which `which` returns true.
    pub fn release(&mut self, which: impl Fn(&Element) -> bool) {
        self.withheld.retain(|element, _| !which(element));
    }

    /// Drops withheld elements that are no longer wanted or that belong to another decision by now. `wanted`
    /// returns the decision of an element.
    pub fn retain_wanted(&mut self, wanted: impl Fn(&Element) -> Option<DecisionId>) {
        self.withheld.retain(|element, (decision, _)| wanted(element) == Some(*decision));
    }

    /// Follows the cluster's count of breaker resets. After a reset all withheld elements are released, since
    /// an operator has reviewed them, and the peers that they stop are forgotten. Returns the elements that
    /// have to be planned again.
    pub fn apply_resets(
        &mut self,
        resets: u64,
        peers: &mut KnownPeers,
        source: impl Fn(&Element) -> Option<Prefix>,
    ) -> Vec<Element> {
        if resets == self.resets {
            return Vec::new();
        }
        self.resets = resets;
        self.tripped = None;
        self.hits.clear();
        let elements: Vec<Element> = std::mem::take(&mut self.withheld).into_keys().collect();
        elements.iter().filter_map(source).for_each(|source| peers.forget(&source));
        elements
    }
}

fn withheld_because(why: &str) -> String {
    format!(
        "withheld, since decisions would have stopped {why}: `netguard-admin breaker reset` enforces them"
    )
}

/// Returns whether a prefix is no wider than those that detectors block.
fn is_narrow(source: &Prefix) -> bool {
    source.is_host() || (!source.is_ipv4() && source.prefix_len() >= 64)
}

fn network(peer: IpAddr) -> Prefix {
    Prefix::containing(peer, if peer.is_ipv4() { 24 } else { 48 })
}
