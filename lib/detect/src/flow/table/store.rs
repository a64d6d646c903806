//! Stores flows in the order in which they are evicted.

use super::{Flow, lane};
use crate::{
    flow::{connection::Connection, key::FlowKey},
    lanes::{HashTag, LaneTable, Slot},
};
use std::hash::Hash;

/// The flows by key, in their lanes. Each flow is stored beside its key, so that adding one writes to a single place.
/// The connections are stored apart, because most flows of a flood have none.
///
/// Invariant: a slot is the same position in both.
#[derive(Debug)]
pub(super) struct Store {
    flows: LaneTable<FlowKey, Flow, { lane::COUNT }>,
    connections: Vec<Connection>,
}

impl Store {
    /// Memory that a flow takes, including its entry in the index.
    pub(super) const ENTRY_BYTES: usize =
        LaneTable::<FlowKey, Flow, { lane::COUNT }>::ENTRY_BYTES + size_of::<Connection>();

    /// Reserves address space for this number of flows, so that none is ever moved. Memory is used as flows are
    /// added.
    pub(super) fn with_capacity(seed: u64, flows: usize) -> Self {
        Self { flows: LaneTable::with_capacity(seed, flows), connections: Vec::with_capacity(flows) }
    }

    pub(super) fn len(&self) -> usize {
        self.flows.len()
    }

    #[inline]
    pub(super) fn lane_len(&self, lane: usize) -> usize {
        self.flows.lane_len(lane)
    }

    #[inline]
    pub(super) fn hash<T: Hash + ?Sized>(&self, value: &T) -> u64 {
        self.flows.hash(value)
    }

    #[inline]
    pub(super) fn tag(&self, key: &FlowKey) -> HashTag {
        self.flows.tag(key)
    }

    #[inline]
    pub(super) fn find(&self, tag: HashTag, key: &FlowKey) -> Option<Slot> {
        self.flows.find_tagged(tag, key)
    }

    #[inline]
    pub(super) fn get(&self, slot: Slot) -> Option<&Flow> {
        self.flows.get(slot)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, slot: Slot) -> Option<&mut Flow> {
        self.flows.get_mut(slot)
    }

    /// Returns a flow and its connection, which must have been written, see [`Self::ensure_connection`].
    #[inline]
    pub(super) fn with_connection(&self, slot: Slot) -> Option<(&Flow, &Connection)> {
        Some((self.flows.get(slot)?, self.connections.get(slot.number() as usize)?))
    }

    /// As [`Self::with_connection`], mutable.
    #[inline]
    pub(super) fn with_connection_mut(&mut self, slot: Slot) -> Option<(&mut Flow, &mut Connection)> {
        Some((self.flows.get_mut(slot)?, self.connections.get_mut(slot.number() as usize)?))
    }

    /// As [`Self::with_connection_mut`], if the flow in this slot has this key.
    #[inline]
    pub(super) fn with_connection_if_key(
        &mut self,
        slot: Slot,
        key: &FlowKey,
    ) -> Option<(&mut Flow, &mut Connection)> {
        Some((self.flows.get_mut_if_key(slot, key)?, self.connections.get_mut(slot.number() as usize)?))
    }

    /// Returns a flow and its connection, and writes the connection first if that was deferred.
    #[inline]
    pub(super) fn ensure_connection(&mut self, slot: Slot) -> Option<(&mut Flow, &mut Connection)> {
        let Self { flows, connections } = self;
        let connection = connections.get_mut(slot.number() as usize)?;
        if flows.get(slot)?.is_fresh() {
            let protocol = flows.key(slot)?.protocol();
            flows.get_mut(slot)?.write_deferred_connection(connection, protocol);
        }
        Some((flows.get_mut(slot)?, connection))
    }

    #[inline]
    pub(super) fn key(&self, slot: Slot) -> Option<&FlowKey> {
        self.flows.key(slot)
    }

    #[inline]
    pub(super) fn oldest(&self, lane: usize) -> Option<Slot> {
        self.flows.oldest(lane)
    }

    /// Adds a flow at the end of a lane. Unless it is fresh, the caller must write its connection: the slot still has
    /// that of an earlier flow.
    #[inline]
    pub(super) fn insert(&mut self, tag: HashTag, key: FlowKey, flow: Flow, lane: usize) -> Slot {
        let slot = self.flows.insert_tagged(tag, key, flow, lane);
        if slot.number() as usize == self.connections.len() {
            self.connections.push(Connection::default());
        }
        slot
    }

    pub(super) fn move_to(&mut self, slot: Slot, lane: usize) {
        self.flows.move_to(slot, lane);
    }

    pub(super) fn remove(&mut self, slot: Slot) {
        self.flows.discard(slot);
    }

    /// Prefetches the flow behind the oldest of a lane. It is often evicted soon, and its slot used again. One cache
    /// line is enough, because most flows are neither read nor written beyond it.
    #[inline]
    pub(super) fn prefetch_oldest(&self, lane: usize) {
        let Some(slot) = self.flows.second_oldest(lane) else { return };
        self.flows.prefetch_all(slot);
        // The slot of a settled flow often goes to a connection that is picked up in its middle, which is written in
        // full.
        if lane == lane::SETTLED {
            self.prefetch_connection(slot);
        }
    }

    /// Returns the address of a key's entry in the index, for [`prefetch`](crate::lanes::prefetch).
    #[inline]
    pub(super) fn index_address(&self, tag: HashTag) -> usize {
        self.flows.lookup_address(tag)
    }

    /// Prefetches the flow that probably has this tag, judging by the index alone, and returns its slot.
    #[inline]
    pub(super) fn prefetch_flow(&self, tag: HashTag) -> Slot {
        let slot = self.flows.predict(tag);
        self.flows.prefetch_all(slot);
        self.prefetch_connection(slot);
        slot
    }

    #[inline]
    fn prefetch_connection(&self, slot: Slot) {
        if let Some(connection) = self.connections.get(slot.number() as usize) {
            connection.prefetch();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The figures in docs/benchmarks.md depend on the number of lines that a packet reads and a flood writes.
    #[test]
    fn a_flow_and_its_key_take_a_cache_line_each_and_its_connection_three() {
        assert_eq!((size_of::<Flow>(), size_of::<Connection>()), (64, 3 * 64));
        assert_eq!(Store::ENTRY_BYTES, 5 * 64 + size_of::<u32>() + 4 * size_of::<u64>());
    }
}
