//! A row of an exported list.

/// A decision to export.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// An address, or a prefix with its length.
    pub target: String,
    pub ttl_seconds: u64,
    pub reason: String,
    pub origin: String,
}

impl Row {
    pub(super) fn is_ipv4(&self) -> bool {
        !self.target.contains(':')
    }
}
