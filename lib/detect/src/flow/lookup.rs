//! The key and the probable place of a packet's flow in the table.

use super::key::FlowKey;
use crate::lanes::{HashTag, Slot};

/// The prepared lookup of a packet's flow, which need not exist.
#[derive(Debug, Clone, Copy)]
pub struct FlowLookup {
    pub(super) key: FlowKey,
    pub(super) tag: HashTag,
    pub(super) source_is_low: bool,
    /// Slot in which the flow probably is, if it exists.
    pub(super) slot: Slot,
}
