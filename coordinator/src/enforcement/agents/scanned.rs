//! The marks by which a scan finds the agents that have changed.

/// What the last scan saw of an agent.
#[derive(Debug, Default)]
pub(super) struct Scanned {
    pub(super) slot: Option<u32>,
    pub(super) fingerprint: u64,
    pub(super) revision: u64,
    /// The last scans that found another fingerprint, and another revision.
    pub(super) changed_in: u64,
    pub(super) advanced_in: u64,
}
