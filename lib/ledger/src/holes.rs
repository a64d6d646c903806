//! Allowed addresses inside blocked networks. Since version 6; before, they lifted the whole decision.
//!
//! Invariant: holes are not stored. They follow from the allowlist, so one closes when its entry ends.

use super::{Change, Ledger, context::Context};
use netguard_core::{
    decision::{Decision, DecisionId, Verb},
    net::Prefix,
};
use std::collections::BTreeSet;

impl Ledger {
    /// Returns the entries of the allowlist inside the network of a decision.
    #[must_use]
    pub fn holes_in(&self, decision: &Decision) -> Vec<Prefix> {
        decision.target.source().into_iter().flat_map(|source| self.allowlist.inside(source)).collect()
    }

    /// Returns the prefixes that a decision stops: its source, or the parts around its holes.
    #[must_use]
    pub fn parts_of(&self, decision: &Decision) -> Vec<Prefix> {
        decision.target.source().map(|source| self.allowlist.rest_of(source)).unwrap_or_default()
    }

    /// Iterates over the live decisions with this verb that have this prefix among [`Self::parts_of`].
    pub fn decisions_with_part(&self, part: Prefix, verb: Verb) -> impl Iterator<Item = &Decision> {
        let has_hole = |prefix: Prefix| self.allowlist.overlapping(&prefix).next().is_some();
        let (is_whole, is_beside_hole) = (
            !has_hole(part),
            has_hole(Prefix::containing(part.address(), part.prefix_len().saturating_sub(1))),
        );
        let wider = self.decisions.lengths.wider_prefixes(part).filter(move |_| is_beside_hole);
        wider
            .chain([part])
            .filter(move |_| is_whole)
            .flat_map(move |source| self.decisions_about(source, verb))
    }

    /// Publishes the decisions again whose holes a command has changed, and notes the parts that bouncers must remove.
    pub(super) fn publish_holes(&mut self, context: &mut Context<'_>) {
        let changed = context.changes.iter().filter_map(|change| match change {
            Change::NeverBlockPut(entry) => Some(entry.prefix),
            Change::NeverBlockRemove(prefix) => Some(*prefix),
            _ => None,
        });
        let around = changed.flat_map(|prefix| self.decisions.overlapping(prefix));
        let ids: BTreeSet<DecisionId> = around.filter(|it| !it.is_simulated()).map(|it| it.id).collect();
        for id in ids {
            let Some(decision) = self.decision(id).cloned() else { continue };
            let (mut gone, parts) = (context.earlier_parts(&decision), self.parts_of(&decision));
            if gone != parts {
                gone.retain(|part| parts.binary_search(part).is_err());
                self.removals.note_ended(context.revision, &decision, &gone);
                self.reinsert_decision(context, decision);
            }
        }
    }
}

impl Context<'_> {
    /// Returns the prefixes that a decision stopped before this command.
    pub(super) fn earlier_parts(&self, decision: &Decision) -> Vec<Prefix> {
        decision.target.source().map(|source| self.earlier_allowlist.rest_of(source)).unwrap_or_default()
    }
}
