//! Finds out whether another program has damaged a large table, without reading all its elements.
//!
//! Docker changes the ruleset with each container. Programs empty or reload whole sets, which one element of each shows.

use super::{
    Elements, Nftables,
    shards::{KernelSet, ShardedSets},
};
use crate::backend::BackendError;
use netguard_core::{
    plan::{Action, EXPIRY_TOLERANCE, Element},
    time::Timestamp,
};
use std::{collections::BTreeMap, time::Instant};

/// Up to this number, all elements are read after each change, which takes a millisecond.
const MAX_READ_ALWAYS: usize = 1_000;

/// The element of each set that lasts longest. One that was lifted causes a survey, which chooses another.
#[derive(Debug)]
pub(super) struct Sentinels {
    by_set: BTreeMap<KernelSet, (Element, Timestamp)>,
    /// The caller's clock at an instant.
    clock: (Timestamp, Instant),
}

impl Sentinels {
    /// Returns `None` for a small table.
    pub(super) fn among(
        elements: &Elements,
        sharded: &ShardedSets,
        clock: (Timestamp, Instant),
    ) -> Option<Self> {
        (elements.len() > MAX_READ_ALWAYS).then(|| {
            let mut sentinels = Self { by_set: BTreeMap::new(), clock };
            elements.iter().for_each(|(element, until)| sentinels.offer(*element, *until, sharded));
            sentinels
        })
    }

    pub(super) fn follow(&mut self, action: &Action, sharded: &ShardedSets) {
        if let Action::Add { element, expires_at } | Action::Extend { element, expires_at } = *action {
            self.offer(element, expires_at, sharded);
        }
    }

    fn offer(&mut self, element: Element, until: Timestamp, sharded: &ShardedSets) {
        let Some(place) = sharded.locate(&element) else { return };
        let sentinel = self.by_set.entry(place).or_insert((element, until));
        if until > sentinel.1 {
            *sentinel = (element, until);
        }
    }
}

impl Nftables {
    /// Returns whether the table has its rules and sentinels. False without sentinels.
    pub(super) fn seems_intact(&mut self) -> Result<bool, BackendError> {
        let Some(Sentinels { by_set, clock: (time, at) }) = &self.sentinels else { return Ok(false) };
        let now = time.saturating_add(at.elapsed());
        let filled = by_set
            .iter()
            .filter(|(place, (_, until))| *until > now && self.counts.get(&place.set) > Some(&0));
        let wanted: Elements = filled.map(|(_, sentinel)| *sentinel).collect();
        let held = self.read_elements(&wanted.keys().copied().collect(), now)?;
        // A saved copy of the table has the timeouts of the moment at which it was saved.
        let is_held = |(element, until): (&Element, &Timestamp)| {
            held.get(element)
                .is_some_and(|found| found.since(*until).max(until.since(*found)) <= EXPIRY_TOLERANCE)
        };
        Ok(wanted.iter().all(is_held)
            && self.list()?.is_some_and(|listing| listing.faults(&self.config).is_empty())
            && self.has_management_peers()?)
    }
}
