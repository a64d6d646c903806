//! The latest request of each bouncer.

use netguard_cluster::wall_clock::now;
use netguard_core::{shard::NodeId, time::Timestamp};
use netguard_proto::convert::AgentStatus;
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The role under which coordinators report bouncers to each other. It is not a role in certificates.
pub(crate) const ROLE: &str = "bouncer";
/// The most bouncers stored: as many as can have keys, and some with certificates.
const MAX_BOUNCERS: usize = 20_000;
/// The most characters stored of the version that a bouncer reports.
const MAX_VERSION: usize = 64;

/// The latest request of a bouncer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LastRequest {
    pub at: Timestamp,
    pub address: IpAddr,
    pub version: String,
}

/// The bouncers that sent requests since this coordinator started. Clones share the same table.
#[derive(Debug, Clone, Default)]
pub struct LastRequests(Arc<Mutex<HashMap<String, LastRequest>>>);

impl LastRequests {
    pub(crate) fn record(&self, name: &str, address: IpAddr, version: &str) {
        let version = version.chars().filter(|c| !c.is_control()).take(MAX_VERSION).collect();
        let mut table = self.table();
        if table.len() >= MAX_BOUNCERS && !table.contains_key(name) {
            let oldest = table.iter().min_by_key(|(_, seen)| seen.at).map(|(name, _)| name.clone());
            oldest.and_then(|name| table.remove(&name));
        }
        table.insert(name.to_owned(), LastRequest { at: now(), address, version });
    }

    /// Returns up to `limit` bouncers as agents of role [`ROLE`], for the other coordinators.
    pub(crate) fn describe(&self, coordinator: NodeId, limit: usize) -> Vec<AgentStatus> {
        let agent = |(name, seen): (&String, &LastRequest)| AgentStatus {
            id: name.clone(),
            role: ROLE.to_owned(),
            last_seen: seen.at,
            coordinator,
            version: seen.version.clone(),
            address: seen.address.to_string(),
            ..AgentStatus::default()
        };
        self.table().iter().take(limit).map(agent).collect()
    }

    fn table(&self) -> MutexGuard<'_, HashMap<String, LastRequest>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
