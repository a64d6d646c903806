//! How many agents each coordinator serves. The answers to pings carry the numbers.

use netguard_core::shard::NodeId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

/// The last numbers of the coordinators that accept further agents. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct AgentCounts(Arc<Mutex<BTreeMap<NodeId, Option<u32>>>>);

impl AgentCounts {
    pub fn set(&self, node: NodeId, agents: Option<u32>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(node, agents);
    }

    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<u32> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&node)?
    }
}
