//! Updates forward authentication with each plan, before the firewall and independently of what the firewall
//! supports.

use super::{Enforcer, Mirror};
use crate::{backend::Backend, forward_auth::ForwardAuth};
use netguard_core::{
    decision::DecisionId,
    forward_auth::SourceDecision,
    plan::{Element, Layout, Scope},
    time::Timestamp,
};
use std::collections::BTreeSet;

/// The forward authentication that follows the plans.
#[derive(Debug)]
pub(super) struct ForwardAuthUpdates {
    pub(super) forward_auth: ForwardAuth,
    /// Whether the next update covers all elements. Not set if only the firewall has to be compared again.
    updates_all: bool,
}

impl<B: Backend> Enforcer<B> {
    /// Lets `forward_auth` follow what is enforced on this host.
    #[must_use]
    pub fn with_forward_auth(self, forward_auth: ForwardAuth) -> Self {
        Self { forward_auth: Some(ForwardAuthUpdates { forward_auth, updates_all: true }), ..self }
    }

    pub(crate) fn serves_proxies(&self) -> bool {
        self.forward_auth.as_ref().is_some_and(|it| {
            it.forward_auth.was_asked() || it.forward_auth.web().websites().reads_block_files()
        })
    }

    pub(super) fn update_forward_auth_fully(&mut self) {
        if let Some(updates) = &mut self.forward_auth {
            updates.updates_all = true;
        }
    }

    /// Lets proxies refuse the sources in the firewall until the first snapshot. The `stored` decisions may be older, and only name them.
    pub(crate) fn answer_from_firewall(&self, stored: Option<&Mirror>) {
        let Some(ForwardAuthUpdates { forward_auth, .. }) = &self.forward_auth else { return };
        let is_new = stored.is_none() && self.actual.elements.is_empty() && forward_auth.entries() == 0;
        if is_new || self.mirror.position().is_some() {
            return;
        }
        let desired = stored.unwrap_or(&self.mirror).desired();
        let entries = self.rules().map(|(element, expires_at)| {
            let decision = desired.entry_behind(&element).map_or(DecisionId(0), |entry| entry.decision);
            (element, SourceDecision::new(decision, expires_at))
        });
        forward_auth.replace(entries, desired.throttle_per_minute());
    }

    /// Passes on the elements that changed since the last successful transaction, and those that are withheld
    /// to protect known peers.
    pub(super) fn update_forward_auth(&mut self, now: Timestamp) {
        let Some(updates) = &self.forward_auth else { return };
        let desired = self.mirror.desired();
        let touched: BTreeSet<Element>;
        let scope = if updates.updates_all {
            Scope::All
        } else {
            let withheld = self.peer_protection.withheld();
            touched = self.changed.iter().copied().chain(withheld).collect();
            Scope::Touched(&touched)
        };
        let layout = Layout::for_firewall(desired, now, scope, |element| self.exclusion_reason(element));
        updates.forward_auth.update(&layout, desired.throttle_per_minute(), |element| {
            desired.entry_behind(element).map(|entry| entry.decision)
        });
        if let Some(updates) = &mut self.forward_auth {
            updates.updates_all = false;
        }
    }
}
