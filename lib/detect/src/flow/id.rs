//! Identifies flows within a flow table.

use std::fmt;

/// Identifies one flow of one table for as long as the table keeps it: the flow's slot (lower half) and the number of
/// flows that the table had opened before it (upper half), so that a reused slot gives another id.
///
/// Unique within a table. The same number may come again after 2^32 flows, and in another table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FlowId(u64);

impl FlowId {
    #[must_use]
    pub const fn new(slot: u32, generation: u32) -> Self {
        Self((generation as u64) << 32 | slot as u64)
    }

    /// Returns the flow's slot in the table.
    #[expect(clippy::cast_possible_truncation, reason = "the lower half")]
    pub(super) const fn slot(self) -> u32 {
        self.0 as u32
    }

    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }
}

impl fmt::Display for FlowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The flow that a packet belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlowMatch {
    pub flow: FlowId,
    /// Whether the flow's initiator sent the packet. A guess if the flow was picked up in its middle, see
    /// [`super::FlowSummary::picked_up`].
    pub from_initiator: bool,
    /// Whether the packet opened the flow.
    pub is_new: bool,
}
