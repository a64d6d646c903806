//! Finds members that no longer answer at the addresses that the cluster has recorded.
//!
//! Recording a new address needs a majority. If most members have moved at once, they have to find each other before that.
//!
//! Invariant: another address is tried only for a member that is silent, and each answer names the member that gave it.

use netguard_core::shard::NodeId;
use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The addresses at which silent members are tried.
#[derive(Debug, Default)]
pub(crate) struct AddressSearch(Mutex<Addresses>);

#[derive(Debug, Default)]
struct Addresses {
    /// Where this node wants to be reached, or empty.
    own: String,
    /// Where an admin has said that some member is.
    seed: Option<String>,
    /// Where each member has said that it is, since the last attempt.
    announced: HashMap<NodeId, String>,
    detours: HashMap<NodeId, Detour>,
}

/// An address that is used in place of a recorded one.
#[derive(Debug)]
struct Detour {
    recorded: String,
    used: String,
}

impl AddressSearch {
    fn addresses(&self) -> MutexGuard<'_, Addresses> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the address that this node announces, and one at which some other member may be.
    pub(crate) fn begin(&self, own: String, seed: Option<String>) {
        let mut addresses = self.addresses();
        (addresses.own, addresses.seed) = (own, seed);
    }

    pub(crate) fn forget_seed(&self) {
        self.addresses().seed = None;
    }

    pub(super) fn own(&self) -> String {
        self.addresses().own.clone()
    }

    /// Records the address that a member has announced.
    pub(super) fn note(&self, node: NodeId, address: &str) {
        if !address.is_empty() {
            self.addresses().announced.insert(node, address.to_owned());
        }
    }

    /// Returns the address at which a member is called now.
    pub(crate) fn resolve(&self, node: NodeId, recorded: &str) -> String {
        let addresses = self.addresses();
        let detour = addresses.detours.get(&node).filter(|detour| detour.recorded == recorded);
        detour.map_or(recorded, |detour| &detour.used).to_owned()
    }

    /// Chooses the next address for a silent member: the one that it has announced, or else the seed and the recorded one in turn.
    pub(super) fn try_next(&self, node: NodeId, recorded: &str) {
        let mut addresses = self.addresses();
        let had_detour = addresses.detours.remove(&node).is_some();
        let seed = addresses.seed.clone().filter(|_| !had_detour);
        if let Some(used) = addresses.announced.remove(&node).or(seed) {
            addresses.detours.insert(node, Detour { recorded: recorded.to_owned(), used });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_silent_member_is_tried_elsewhere_and_only_until_its_address_is_recorded() {
        let search = AddressSearch::default();
        search.begin("new-1:7444".into(), Some("seed:7444".into()));
        let next = || {
            search.try_next(2, "old-2:7444");
            search.resolve(2, "old-2:7444")
        };
        assert_eq!([next(), next()], ["seed:7444", "old-2:7444"]);

        search.note(2, "new-2:7444");
        assert_eq!(
            search.resolve(2, "old-2:7444"),
            "old-2:7444",
            "a copy does not divert calls from the original"
        );
        assert_eq!(next(), "new-2:7444");
        assert_eq!(search.resolve(2, "third-2:7444"), "third-2:7444");
    }
}
