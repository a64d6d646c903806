//! The blocks that a visitor can pass by solving the challenge.
//!
//! A block is renewed while its source goes on attacking. If that happens after the source was let in, it has had its chance.

use netguard_core::{decision::DecisionId, time::Timestamp};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Challenged,
    /// With the end that the block had then.
    Served(Timestamp),
    Closed,
}

#[derive(Debug, Default)]
pub(crate) struct ChallengedBlocks {
    states: BTreeMap<DecisionId, State>,
    has_changed: bool,
}

impl ChallengedBlocks {
    pub(crate) fn replace(&mut self, decisions: BTreeSet<DecisionId>) {
        self.has_changed |= self.states.keys().ne(&decisions);
        self.states = decisions
            .into_iter()
            .map(|id| (id, self.states.get(&id).copied().unwrap_or(State::Challenged)))
            .collect();
    }

    pub(super) fn take_changed(&mut self) -> Option<BTreeSet<DecisionId>> {
        std::mem::take(&mut self.has_changed)
            .then(|| self.states.iter().filter(|(_, it)| **it != State::Closed).map(|(id, _)| *id).collect())
    }

    /// Returns whether a pass opens a block that ends at `until`.
    pub(super) fn admits(&mut self, decision: DecisionId, until: Timestamp) -> bool {
        let Some(state) = self.states.get_mut(&decision) else { return false };
        if matches!(*state, State::Served(then) if until > then) {
            (*state, self.has_changed) = (State::Closed, true);
        }
        *state != State::Closed
    }

    pub(super) fn served(&mut self, decision: DecisionId, until: Timestamp) {
        if let Some(state @ State::Challenged) = self.states.get_mut(&decision) {
            *state = State::Served(until);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_renewal_after_the_visitor_was_let_in_closes_the_site() {
        let (mut blocks, id, at) = (ChallengedBlocks::default(), DecisionId(1), Timestamp::from_secs);
        blocks.replace([id].into());
        assert_eq!(blocks.take_changed(), Some([id].into()));
        assert!(
            blocks.admits(id, at(600))
                && blocks.admits(id, at(900))
                && !blocks.admits(DecisionId(2), at(900))
        );
        blocks.served(id, at(900));
        assert!(blocks.admits(id, at(900)) && !blocks.admits(id, at(1_200)));
        blocks.replace([id].into());
        assert_eq!(blocks.take_changed(), Some([].into()));
    }
}
