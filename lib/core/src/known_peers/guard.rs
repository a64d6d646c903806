//! Withholds blocks that would stop many known peers of a host, for a limited time.
//!
//! Anybody can become a known peer, so these invariants limit what an attacker gains:
//! * Only known peers are spared. A block of a network stays in force for its other addresses.
//! * The peers of one /24 or /48 are spared for at most [`GRACE`] within [`GRACE_EVERY`]. For the rest of that time
//!   they do not count as affected either.

use super::{KnownPeers, MAX_KNOWN_PEERS};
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
/// How long known peers are spared: as long as a first automatic block lasts by default.
pub const GRACE: Duration = Duration::from_secs(600);
/// How often the peers of one network can be spared.
pub const GRACE_EVERY: Duration = Duration::from_secs(24 * 3600);
/// Most hits stored within the window, far more than it takes to withhold them.
const MAX_HITS: usize = 4_096;
/// Most networks that are spared within [`GRACE_EVERY`]: all known peers, replaced three times.
const MAX_SPARED_NETWORKS: usize = 4 * MAX_KNOWN_PEERS;

/// A firewall element that is about to be enforced for the first time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewElement {
    pub element: Element,
    pub source: Prefix,
    pub decision: DecisionId,
}

/// A block that does not apply to some known peers yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Withheld {
    pub block: NewElement,
    /// The spared addresses, each of IPv6 with its /64.
    pub spared: Vec<Prefix>,
    pub until: Timestamp,
    /// How many known peers would have been stopped, in words.
    pub affected: String,
}

impl Withheld {
    /// Returns whether it spares all that the block would stop.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        is_narrow(&self.block.source)
    }

    /// Returns why the block is not effective.
    #[must_use]
    pub fn reason(&self) -> String {
        let extent = if self.is_whole() { "" } else { " from the known peers in it" };
        let minutes = GRACE.as_secs() / 60;
        format!(
            "withheld{extent} for up to {minutes} min, since decisions would have stopped {}",
            self.affected
        )
    }
}

/// A recent block of known peers.
#[derive(Debug, Clone)]
struct Hit {
    at: Timestamp,
    block: NewElement,
    peers: Vec<IpAddr>,
    /// Whether it was withheld, which happens only once.
    was_withheld: bool,
}

/// Withholds blocks that would stop more than 1 % of a host's known peers, if that is at least
/// [`MIN_AFFECTED`] of them.
///
/// A decision about one address or one IPv6 /64, as detectors make them, counts once for the /24 or /48 of
/// the peers it stops, so that no single network counts as more than one peer. A wider prefix counts every
/// known peer in it.
#[derive(Debug, Clone, Default)]
pub struct PeerGuard {
    hits: Vec<Hit>,
    withheld: BTreeMap<Element, Withheld>,
    /// When the grace of each network began.
    spared_since: BTreeMap<Prefix, Timestamp>,
}

impl PeerGuard {
    #[must_use]
    pub fn get(&self, element: &Element) -> Option<&Withheld> {
        self.withheld.get(element)
    }

    pub fn withheld(&self) -> impl Iterator<Item = &Withheld> {
        self.withheld.values()
    }

    /// Returns whether [`Self::release`] has to be called, since the grace of a block is over.
    #[must_use]
    pub fn is_due(&self, now: Timestamp) -> bool {
        self.withheld().any(|withheld| withheld.until <= now)
    }

    /// Ends the withholding of blocks whose grace is over, or that are no longer wanted. `wanted` returns the
    /// decision of an element. Returns the blocks, which have to be planned again.
    pub fn release(
        &mut self,
        now: Timestamp,
        peers: &mut KnownPeers,
        wanted: impl Fn(&Element) -> Option<DecisionId>,
    ) -> Vec<NewElement> {
        self.hits.retain(|hit| wanted(&hit.block.element) == Some(hit.block.decision));
        let mut released = Vec::new();
        self.withheld.retain(|element, withheld| {
            let is_wanted = wanted(element) == Some(withheld.block.decision);
            if is_wanted && withheld.until > now {
                return true;
            }
            if is_wanted {
                peers.forget(&withheld.block.source);
            }
            released.push(withheld.block);
            false
        });
        released
    }

    /// Checks new blocks. Returns those that are withheld from now on, which may have been enforced already.
    pub fn check(&mut self, now: Timestamp, new: &[NewElement], peers: &mut KnownPeers) -> Vec<NewElement> {
        let old = self.hits.iter().take_while(|hit| now.since(hit.at) >= WINDOW).count();
        for hit in self.hits.drain(..old).filter(|hit| !hit.was_withheld) {
            // These peers stay blocked, so they must not count as known any more.
            peers.forget(&hit.block.source);
        }
        let known_hits = self.hits.len();
        for block in new {
            let hit: Vec<IpAddr> =
                peers.within(&block.source).filter(|peer| self.grace_end(*peer, now) > now).collect();
            if !hit.is_empty() && self.hits.len() < MAX_HITS && !self.withheld.contains_key(&block.element) {
                self.hits.push(Hit { at: now, block: *block, peers: hit, was_withheld: false });
            }
        }
        if self.hits.len() == known_hits {
            return Vec::new();
        }
        let (affected, known) = (self.affected_peers(), peers.count());
        if affected < MIN_AFFECTED || affected.saturating_mul(100) <= known {
            return Vec::new();
        }
        self.withhold_hits(now, &format!("{affected} of {known} known peers within {} s", WINDOW.as_secs()))
    }

    fn withhold_hits(&mut self, now: Timestamp, affected: &str) -> Vec<NewElement> {
        self.spared_since.retain(|_, since| now.since(*since) < GRACE_EVERY);
        let mut hits = std::mem::take(&mut self.hits);
        let mut blocks = Vec::new();
        for hit in hits.iter_mut().filter(|hit| !hit.was_withheld) {
            let until = hit.peers.iter().map(|peer| self.grace_end(*peer, now)).min().unwrap_or(now);
            if until <= now || self.spared_since.len() >= MAX_SPARED_NETWORKS {
                continue;
            }
            for peer in &hit.peers {
                self.spared_since.entry(network(*peer)).or_insert(now);
            }
            let mut spared: Vec<Prefix> =
                hit.peers.iter().map(|peer| Prefix::containing(*peer, 64)).collect();
            spared.dedup();
            let withheld = Withheld { block: hit.block, spared, until, affected: affected.to_owned() };
            self.withheld.insert(hit.block.element, withheld);
            hit.was_withheld = true;
            blocks.push(hit.block);
        }
        self.hits = hits;
        blocks
    }

    /// Returns until when a peer can be spared. That is in the past if its network has used its grace.
    fn grace_end(&self, peer: IpAddr, now: Timestamp) -> Timestamp {
        let since = self.spared_since.get(&network(peer)).filter(|since| now.since(**since) < GRACE_EVERY);
        since.unwrap_or(&now).saturating_add(GRACE)
    }

    fn affected_peers(&self) -> usize {
        let (mut networks, mut addresses) = (BTreeSet::new(), BTreeSet::new());
        for hit in &self.hits {
            if is_narrow(&hit.block.source) {
                networks.extend(hit.peers.iter().map(|peer| network(*peer)));
            } else {
                addresses.extend(hit.peers.iter().copied());
            }
        }
        networks.len().saturating_add(addresses.len())
    }
}

/// Returns whether a prefix is no wider than those that detectors block.
fn is_narrow(source: &Prefix) -> bool {
    source.is_host() || (!source.is_ipv4() && source.prefix_len() >= 64)
}

fn network(peer: IpAddr) -> Prefix {
    Prefix::containing(peer, if peer.is_ipv4() { 24 } else { 48 })
}
