//! The decisions that root has lifted on this host. Each stays lifted until it ends. One about a network only gets
//! a hole. Both are reported as not effective.

use super::Enforcer;
use crate::backend::{Backend, BackendError};
use netguard_core::{
    decision::{DecisionId, Target},
    net::Prefix,
    plan::{Action, Element, NotEffective},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr};

pub(crate) const LIFTED: &str = "root has unblocked it on this host, with `netguard unblock`";
pub(crate) const HAS_HOLE: &str =
    "root has unblocked it for single addresses on this host, with `netguard unblock`";

/// The lifted decisions by the address for which that was done. `None` until the cluster has sent its decisions.
pub(crate) type Lifts = BTreeMap<IpAddr, Option<Vec<DecisionId>>>;

pub(crate) fn concerns(element: &Element, address: IpAddr) -> bool {
    element.target.source().is_some_and(|source| source.contains(address))
}

impl<B: Backend> Enforcer<B> {
    pub(crate) fn is_lifted(&self, element: &Element) -> bool {
        element
            .target
            .source()
            .is_some_and(|source| source.is_host() && self.is_lifted_for(element, source.address()))
    }

    pub(crate) fn is_lifted_for(&self, element: &Element, address: IpAddr) -> bool {
        let decision = || self.mirror.desired().entry_behind(element).map(|entry| entry.decision);
        self.lifts.get(&address).is_some_and(|lifted| {
            lifted.as_ref().is_none_or(|lifted| decision().is_some_and(|id| lifted.contains(&id)))
        })
    }

    /// Limits new lifts to the decisions that exist now, and passes the holes on to the plan, with those for known
    /// peers.
    pub(super) fn settle_lifts(&mut self) {
        let mut holes = BTreeMap::<DecisionId, Vec<Prefix>>::new();
        for (address, lifted) in &mut self.lifts {
            let entries = self
                .mirror
                .desired()
                .entries()
                .filter(|entry| concerns(&Element::from_entry(entry), *address));
            for decision in lifted.get_or_insert_with(|| entries.map(|entry| entry.decision).collect()) {
                holes.entry(*decision).or_default().push(Prefix::host(*address));
            }
        }
        for withheld in self.peer_protection.partly_withheld() {
            holes.entry(withheld.block.decision).or_default().extend(&withheld.spared);
        }
        self.mirror.desired_mut().set_host_holes(holes);
    }

    /// Iterates over the decisions about networks that have a hole on this host.
    pub(super) fn with_holes(&self) -> impl Iterator<Item = NotEffective> {
        let desired = self.mirror.desired();
        let lifted = self.lifts.keys().flat_map(move |address| {
            let around = desired.protected_by(&Prefix::host(*address)).into_iter();
            around.filter(move |element| self.is_lifted_for(element, *address) && !self.is_lifted(element))
        });
        let spared = self.peer_protection.partly_withheld().map(|withheld| NotEffective {
            element: withheld.block.element,
            decision: withheld.block.decision,
            why: withheld.reason(),
        });
        spared.chain(lifted.filter_map(move |element| {
            Some(NotEffective {
                element,
                decision: desired.entry(&element)?.decision,
                why: HAS_HOLE.to_owned(),
            })
        }))
    }

    /// Iterates over the elements of the firewall, with their ends.
    pub(crate) fn rules(&self) -> impl Iterator<Item = (Element, Timestamp)> {
        self.actual.elements.iter().map(|(element, expires_at)| (*element, *expires_at))
    }

    /// Returns the elements of the firewall that stop an address.
    pub(crate) fn rules_for(&self, address: IpAddr, now: Timestamp) -> Vec<(Element, Timestamp)> {
        self.rules().filter(|(element, expires_at)| *expires_at > now && concerns(element, address)).collect()
    }

    /// Cuts the address out of these elements without a plan, which a responder lacks until it has reached a coordinator.
    pub(crate) async fn remove_rules_for(
        &mut self,
        address: IpAddr,
        now: Timestamp,
    ) -> Result<(), BackendError> {
        let mut removals = Vec::new();
        let mut parts = BTreeMap::<Element, Timestamp>::new();
        for (element, expires_at) in self.rules_for(address, now) {
            removals.push(Action::Remove { element });
            for part in
                element.target.source().iter().flat_map(|source| source.without(&[Prefix::host(address)]))
            {
                let end = parts
                    .entry(Element { target: Target::of_source(part, element.target.ports()), ..element })
                    .or_default();
                *end = expires_at.max(*end);
            }
        }
        let additions =
            parts.into_iter().filter_map(|(element, expires_at)| match self.actual.elements.get(&element) {
                Some(end) if *end > now => {
                    (*end < expires_at).then_some(Action::Extend { element, expires_at })
                }
                _ => Some(Action::Add { element, expires_at }),
            });
        let actions: Vec<Action> = additions.chain(removals).collect();
        if actions.is_empty() {
            return Ok(());
        }
        self.apply(&actions, now).await?;
        self.read_back(actions, now).await
    }
}
