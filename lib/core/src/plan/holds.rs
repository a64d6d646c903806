//! Keeps new elements away from hosts that are no canaries.

use super::Element;
use crate::{
    change::Entry,
    rollout::{Hold, RolloutId},
};
use std::collections::{BTreeMap, BTreeSet};

/// The rollouts that are limited to their canaries, with the elements of each.
#[derive(Debug, Clone, Default)]
pub struct CanaryHolds {
    /// The name of this responder. While it is empty, the host is a canary of no rollout.
    own: String,
    rollouts: BTreeMap<RolloutId, HeldRollout>,
}

#[derive(Debug, Clone, Default)]
struct HeldRollout {
    canaries: Vec<String>,
    elements: BTreeSet<Element>,
}

impl CanaryHolds {
    pub(super) fn set_own(&mut self, own: &str) {
        own.clone_into(&mut self.own);
    }

    pub(super) fn own(&self) -> &str {
        &self.own
    }

    /// Sets the canaries of a rollout. `elements` are those known to belong to it.
    pub(super) fn hold(&mut self, hold: Hold, elements: impl Iterator<Item = Element>) {
        let held = self.rollouts.entry(hold.rollout).or_default();
        held.canaries = hold.canaries;
        held.elements.extend(elements);
    }

    /// Replaces all rollouts. Their elements are added by [`Self::insert`].
    pub(super) fn replace(&mut self, holds: Vec<Hold>) {
        self.rollouts = holds
            .into_iter()
            .map(|hold| (hold.rollout, HeldRollout { canaries: hold.canaries, elements: BTreeSet::new() }))
            .collect();
    }

    pub(super) fn release(&mut self, rollout: RolloutId) {
        self.rollouts.remove(&rollout);
    }

    pub(super) fn insert(&mut self, entry: &Entry) {
        if let Some(held) = entry.rollout.and_then(|rollout| self.rollouts.get_mut(&rollout)) {
            held.elements.insert(Element { verb: entry.verb, target: entry.target });
        }
    }

    pub(super) fn remove(&mut self, entry: &Entry) {
        if let Some(held) = entry.rollout.and_then(|rollout| self.rollouts.get_mut(&rollout)) {
            held.elements.remove(&Element { verb: entry.verb, target: entry.target });
        }
    }

    /// Returns the canaries of a rollout, or `None` if it is not limited to them.
    #[must_use]
    pub fn get(&self, rollout: RolloutId) -> Option<Hold> {
        self.rollouts.get(&rollout).map(|held| Hold { rollout, canaries: held.canaries.clone() })
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Hold> {
        self.rollouts.keys().filter_map(|rollout| self.get(*rollout))
    }

    /// Returns whether an entry is limited to canaries of which this host is none.
    #[must_use]
    pub fn is_held_back(&self, entry: &Entry) -> bool {
        entry
            .rollout
            .and_then(|rollout| self.rollouts.get(&rollout))
            .is_some_and(|held| !held.canaries.contains(&self.own))
    }

    /// Iterates over the elements of a rollout that is limited to its canaries.
    pub fn elements(&self, rollout: RolloutId) -> impl Iterator<Item = &Element> {
        self.rollouts.get(&rollout).into_iter().flat_map(|held| &held.elements)
    }

    /// Iterates over the rollouts of which this host is a canary.
    pub fn own_rollouts(&self) -> impl Iterator<Item = RolloutId> {
        self.rollouts
            .iter()
            .filter(|(_, held)| held.canaries.contains(&self.own))
            .map(|(rollout, _)| *rollout)
    }
}
