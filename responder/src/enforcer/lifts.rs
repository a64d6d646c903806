//! The decisions that root has lifted on this host. Each stays lifted until it ends, and is reported as not effective.

use super::Enforcer;
use crate::backend::{Backend, BackendError};
use netguard_core::{
    decision::DecisionId,
    plan::{Action, Element},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr};

pub(crate) const LIFTED: &str = "root has lifted it on this host, with `netguard unblock`";

/// The lifted decisions by the address for which that was done. `None` until the cluster has sent its decisions.
pub(crate) type Lifts = BTreeMap<IpAddr, Option<Vec<DecisionId>>>;

pub(crate) fn concerns(element: &Element, address: IpAddr) -> bool {
    element.target.source().is_some_and(|source| source.contains(address))
}

impl<B: Backend> Enforcer<B> {
    pub(crate) fn is_lifted(&self, element: &Element) -> bool {
        let decision = || self.mirror.desired().entry_behind(element).map(|entry| entry.decision);
        self.lifts.iter().any(|(address, lifted)| {
            concerns(element, *address)
                && lifted.as_ref().is_none_or(|lifted| decision().is_some_and(|id| lifted.contains(&id)))
        })
    }

    /// Limits new lifts to the decisions that exist now.
    pub(super) fn settle_lifts(&mut self) {
        for (address, lifted) in &mut self.lifts {
            let entries = self
                .mirror
                .desired()
                .entries()
                .filter(|entry| concerns(&Element::from_entry(entry), *address));
            lifted.get_or_insert_with(|| entries.map(|entry| entry.decision).collect());
        }
    }

    /// Takes back the lifts of all decisions that stop an address, also if they were made for another address of its network.
    pub(crate) fn end_lifts_for(&mut self, address: IpAddr) {
        let entries =
            self.mirror.desired().entries().filter(|entry| concerns(&Element::from_entry(entry), address));
        let decisions: Vec<_> = entries.map(|entry| entry.decision).collect();
        self.lifts.remove(&address);
        for lifted in self.lifts.values_mut().flatten() {
            lifted.retain(|id| !decisions.contains(id));
        }
    }

    /// Returns the elements of the firewall that stop an address.
    pub(crate) fn rules_for(&self, address: IpAddr, now: Timestamp) -> Vec<(Element, Timestamp)> {
        let all = self.actual.elements.iter().map(|(element, expires_at)| (*element, *expires_at));
        all.filter(|(element, expires_at)| *expires_at > now && concerns(element, address)).collect()
    }

    /// Removes these elements without a plan, which a responder lacks until it has reached a coordinator.
    pub(crate) async fn remove_rules_for(
        &mut self,
        address: IpAddr,
        now: Timestamp,
    ) -> Result<(), BackendError> {
        let actions: Vec<_> =
            self.rules_for(address, now).into_iter().map(|(element, _)| Action::Remove { element }).collect();
        if actions.is_empty() {
            return Ok(());
        }
        self.apply(&actions, now).await?;
        self.read_back(actions, now).await
    }
}
