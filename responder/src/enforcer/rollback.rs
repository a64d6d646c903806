//! Rollback of large changes, and the reasons for leaving elements out.

use super::Enforcer;
use crate::backend::Backend;
use netguard_core::{
    plan::{Action, Element, Scope},
    time::Timestamp,
};
use std::collections::{BTreeMap, BTreeSet};

/// Elements that were rolled back, with the revision of their decision and the reason. A newer decision about
/// the same element is tried again.
#[derive(Debug, Default)]
pub(super) struct RolledBack(BTreeMap<Element, (u64, String)>);

impl<B: Backend> Enforcer<B> {
    /// Returns why this element must not be enforced here, or `None`. The plan itself checks further reasons.
    pub(super) fn refusal_reason(&self, element: &Element) -> Option<String> {
        self.backend
            .unsupported_reason(element)
            .or_else(|| self.exclusion_reason(element))
            .or_else(|| self.is_left_to_proxy(element).then(|| "the reverse proxy challenges it".to_owned()))
    }

    /// Like [`Self::refusal_reason`], but independent of what the firewall supports.
    pub(super) fn exclusion_reason(&self, element: &Element) -> Option<String> {
        if self.is_lifted(element) {
            return Some(super::lifts::LIFTED.to_owned());
        }
        let rolled_back = || {
            let (revision, why) = self.rolled_back.0.get(element)?;
            let entry = self.mirror.desired().entry_behind(element)?;
            (entry.revision == *revision).then(|| why.clone())
        };
        self.peer_protection.withheld_reason(element).or_else(rolled_back)
    }

    /// Returns the elements that the next [`Self::enforce`] would add. Returns an empty set, without
    /// planning, if at most `few` elements changed and none of them is a prefix.
    pub fn new_elements(&self, now: Timestamp, limit: usize) -> BTreeSet<Element> {
        let small = !self.plans_all
            && self.changed.len() <= limit
            && self.changed.iter().all(|element| element.wide_prefix().is_none());
        if small || !self.is_pending() {
            return BTreeSet::new();
        }
        let scope = if self.plans_all { Scope::All } else { Scope::Touched(&self.changed) };
        let layout = self.plan(now, scope);
        let actions = layout.diff(&self.actual);
        let added = actions.into_iter().filter_map(|action| match action {
            Action::Add { element, .. } => Some(element),
            _ => None,
        });
        added.collect()
    }

    /// Removes these elements with the next [`Self::enforce`], and leaves them out until there is a new
    /// decision about them.
    pub fn roll_back(&mut self, elements: impl IntoIterator<Item = Element>, why: &str) {
        let desired = self.mirror.desired();
        let rolled_back = elements.into_iter().filter_map(|element| {
            Some((element, (desired.entry_behind(&element)?.revision, why.to_owned())))
        });
        self.rolled_back.0.extend(rolled_back);
        self.rolled_back.0.retain(|element, (revision, _)| {
            desired.entry_behind(element).is_some_and(|entry| entry.revision == *revision)
        });
        self.mark_all_changed();
    }
}
