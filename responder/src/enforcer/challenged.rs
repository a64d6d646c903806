//! Leaves blocks of websites to the reverse proxy, whose challenge lets people in.

use super::Enforcer;
use crate::backend::Backend;
use netguard_core::{
    decision::{DecisionId, Ports},
    plan::Element,
};
use std::collections::BTreeSet;

impl<B: Backend> Enforcer<B> {
    pub(crate) fn set_challengeable(&mut self, decisions: BTreeSet<DecisionId>) {
        if let Some(updates) = &self.forward_auth {
            updates.forward_auth.web().blocks().replace(decisions);
        }
    }

    /// Plans the blocks again that move between the firewall and the proxy.
    pub(crate) fn follow_challenges(&mut self) {
        let Some(current) = self.forward_auth.as_ref().and_then(|it| it.forward_auth.web().take_challenged())
        else {
            return;
        };
        let entries = self.mirror.desired().entries().filter(|it| it.target.ports() == Some(Ports::Web));
        let moved =
            entries.filter(|it| current.contains(&it.decision) != self.challenged.contains(&it.decision));
        self.changed.extend(moved.map(|entry| Element::from_entry(&entry)));
        self.challenged = current;
    }

    pub(super) fn is_left_to_proxy(&self, element: &Element) -> bool {
        !self.challenged.is_empty()
            && self
                .mirror
                .desired()
                .entry_behind(element)
                .is_some_and(|it| self.challenged.contains(&it.decision))
    }
}
