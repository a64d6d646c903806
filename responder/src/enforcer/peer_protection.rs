//! Checks before new blocks are enforced whether they would cut off known peers of this host.

use super::Enforcer;
use crate::{backend::Backend, connections::Sample};
use netguard_core::{
    decision::{Target, Verb},
    known_peers::{KnownPeers, NewElement, PeerBreaker},
    net::Prefix,
    plan::Element,
    rollout::RolloutId,
    time::Timestamp,
};
use std::collections::{BTreeMap, BTreeSet};

/// The known peers of this host, and the blocks that are withheld because of them.
#[derive(Debug, Default)]
pub(crate) struct PeerProtection {
    pub(crate) peers: KnownPeers,
    pub(crate) breaker: PeerBreaker,
    /// When the host's connections were last read.
    pub(crate) sampled_at: Option<Timestamp>,
    /// Why the host's connections cannot be read, if so.
    pub(crate) sampling_error: Option<String>,
    /// For each rollout that this host is a canary of: how many known peers it would block, and the number of
    /// known peers.
    pub(crate) blocked_by_rollout: BTreeMap<RolloutId, (usize, usize)>,
}

impl PeerProtection {
    /// Returns why a rollout is unhealthy on this host, if it would block known peers. A canary reports this
    /// above 1 % of them, whatever the host's own limit is, since it is there to find out.
    pub(crate) fn problem(&self, rollout: RolloutId) -> Option<String> {
        let (hit, known) = self.blocked_by_rollout.get(&rollout)?;
        Some(format!("it would block {hit} of {known} known peers"))
    }
}

impl<B: Backend> Enforcer<B> {
    /// Learns known peers from a sample of this host's connections. Addresses with a decision against them
    /// are not learned.
    pub(crate) fn learn_peers(&mut self, sample: Sample) {
        match sample {
            Ok((at, sample)) => {
                let desired = self.mirror.desired();
                let is_suspect = |peer| {
                    let source = Target::Source(Prefix::host(peer));
                    [Verb::Block, Verb::Throttle].into_iter().any(|verb| {
                        desired.entries_enforced_by(&Element { verb, target: source }).next().is_some()
                    })
                };
                self.peer_protection.peers.observe(at, sample, is_suspect);
                self.peer_protection.sampled_at = Some(at);
                self.peer_protection.sampling_error = None;
            }
            Err(why) => {
                if self.peer_protection.sampling_error.as_ref() != Some(&why) {
                    tracing::warn!(why, "this host's connections cannot be read: no peers can be learned");
                }
                self.peer_protection.sampling_error = Some(why);
            }
        }
        self.show_known_peers();
    }

    fn show_known_peers(&self) {
        let PeerProtection { peers, breaker, .. } = &self.peer_protection;
        self.metrics.known_peers(peers.count(), breaker.withheld().count(), breaker.tripped().is_some());
    }

    /// Checks the elements that are about to be enforced for the first time. Those that would block too many
    /// known peers are withheld from the plan.
    pub(super) fn check_blast_radius(&mut self, now: Timestamp) {
        let PeerProtection { peers, breaker, blocked_by_rollout, .. } = &mut self.peer_protection;
        let desired = self.mirror.desired();
        breaker.retain_wanted(|element| desired.entry(element).map(|entry| entry.decision));
        let resets = desired.breaker_resets();
        let mut released = breaker.apply_resets(resets, peers, source_of);
        let own_rollouts: Vec<RolloutId> = desired.holds().own_rollouts().collect();
        // These were withheld only because this host was a canary. Now they are checked like all others.
        breaker.release(|element| {
            let rollout = desired.entry(element).and_then(|entry| entry.rollout);
            rollout.is_some_and(|id| blocked_by_rollout.contains_key(&id) && !own_rollouts.contains(&id))
        });
        blocked_by_rollout.retain(|rollout, _| own_rollouts.contains(rollout));

        let is_enforced = |element: Element| {
            [element]
                .into_iter()
                .chain(desired.parts_of(element))
                .any(|part| self.actual.elements.contains_key(&part))
        };
        let new_block = |element: &Element| {
            let entry = desired.entry(element)?;
            let source = source_of(element).filter(|_| element.verb == Verb::Block)?;
            let is_held = desired.holds().is_held_back(&entry)
                || is_enforced(*element)
                || desired.containing(element).any(|wider| is_enforced(Element::from_entry(&wider)));
            (!is_held && entry.expires_at > now).then_some(NewElement {
                element: *element,
                source,
                decision: entry.decision,
            })
        };
        // A canary judges a rollout as a whole, and by a stricter limit than the host's own.
        for rollout in &own_rollouts {
            let harmful: Vec<NewElement> = desired
                .holds()
                .elements(*rollout)
                .filter_map(new_block)
                .filter(|new| peers.within(&new.source).next().is_some())
                .collect();
            let blocked: BTreeSet<_> = harmful.iter().flat_map(|new| peers.within(&new.source)).collect();
            let known = peers.count();
            let blocked_before = blocked_by_rollout.get(rollout).map_or(0, |(blocked, _)| *blocked);
            if !blocked.is_empty() && blocked.len() >= blocked_before && blocked.len() * 100 > known {
                let why = format!(
                    "withheld by canary: rollout {rollout} would block {} of {known} known peers",
                    blocked.len()
                );
                harmful.iter().for_each(|new| breaker.withhold(new, &why));
                blocked_by_rollout.insert(*rollout, (blocked.len(), known));
            }
        }
        let is_in_own_rollout = |element: &Element| {
            let rollout = desired.entry(element).and_then(|entry| entry.rollout);
            rollout.is_some_and(|rollout| own_rollouts.contains(&rollout))
        };
        let new_blocks: Vec<NewElement> = if self.plans_all {
            let elements = desired.entries().map(|entry| Element { verb: entry.verb, target: entry.target });
            elements
                .filter(|element| !is_in_own_rollout(element))
                .filter_map(|element| new_block(&element))
                .collect()
        } else {
            self.changed.iter().filter(|element| !is_in_own_rollout(element)).filter_map(new_block).collect()
        };
        let new_blocks: Vec<NewElement> =
            new_blocks.into_iter().filter(|new| breaker.withheld_reason(&new.element).is_none()).collect();
        let was_tripped = breaker.tripped().is_some();
        released.extend(breaker.check(now, &new_blocks, peers));
        if let Some(why) = breaker.tripped().filter(|_| !was_tripped) {
            tracing::error!(
                why,
                "too many known peers would be blocked: the decisions against them are withheld"
            );
        }
        self.changed.extend(released);
        self.show_known_peers();
    }
}

fn source_of(element: &Element) -> Option<Prefix> {
    element.target.source()
}
