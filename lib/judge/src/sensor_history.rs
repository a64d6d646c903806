//! The sum of what one sensor reported about a subject.

use super::{compact_time::CompactTime, sessions::Sessions};

/// Number of bits that distinguish failed ports.
pub(super) const PORT_BITS: u32 = 24;
pub(super) const ALL_PORTS: u32 = (1 << PORT_BITS) - 1;

/// The evidence that a sensor reported about a subject, in all its runs and epochs.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SensorHistory {
    pub(super) last: CompactTime,
    pub(super) last_failed: CompactTime,
    pub(super) last_login: CompactTime,
    pub(super) sessions: Sessions,
    /// A bit for each failed port. Two ports may share a bit.
    pub(super) failed_ports: u32,
}

impl SensorHistory {
    pub(super) fn failed_port_count(&self) -> u64 {
        u64::from(self.failed_ports.count_ones())
    }

    /// Whether the ports are too many to be distinguished.
    pub(super) fn is_scan(&self) -> bool {
        self.failed_ports == ALL_PORTS
    }

    /// Whether more connections worked than ports failed. A port that fails repeatedly belongs to a service that is
    /// down, not to a scan.
    pub(super) fn is_familiar(&self) -> bool {
        !self.is_scan() && self.sessions.working() > self.failed_port_count()
    }
}
