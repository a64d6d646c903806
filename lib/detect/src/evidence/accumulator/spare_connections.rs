//! Distinguishes connections that were opened in advance from a flood of connections without data.
//!
//! Pools, proxies, browsers and load tests open more connections than they use, and close the rest. They use some of
//! them, and a flood uses none.

use super::*;

/// Unused connections that each used one excuses. A source that floods at this ratio sends requests as a load test does.
const SPARE_FOR_EACH_USED: u16 = 4;
/// The most connections that a source can save up, so that a working client that begins to flood is found within seconds.
const MAX_SPARE: u16 = 4_096;
/// Number of sources remembered, at some 100 bytes each.
const MAX_SOURCES: usize = 16_384;
/// A connection that stayed open for this time was kept ready. Only one in [`READY_FRACTION`] of them needs an excuse,
/// so that a pool which has used a single connection may close 1,500 at once.
const KEPT_READY: Duration = Duration::from_secs(2);
const READY_FRACTION: u32 = 20;

/// The number of unused connections that each source may still close.
#[derive(Debug)]
pub(super) struct SpareConnections(LaneTable<u64, u16, 1>);

impl SpareConnections {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Notes a connection with payload in both directions.
    pub(super) fn add_used(&mut self, source: IpAddr) {
        if let Some(spare) = self.0.renew(Distinct::value_of(source), MAX_SOURCES, || 0) {
            *spare = (*spare + SPARE_FOR_EACH_USED).min(MAX_SPARE);
        }
    }

    /// Whether a connection without payload was a spare one. `number` counts those of its source within
    /// [`EMPTY_SESSIONS_WITHIN`]. The first ones always count: they are no flood, and show scans and health checks.
    pub(super) fn excuses(&mut self, source: IpAddr, number: u32, duration: Duration) -> bool {
        if number <= PROVING_EMPTY_SESSIONS {
            return false;
        }
        let spare = self.0.find(&Distinct::value_of(source)).and_then(|slot| self.0.get_mut(slot));
        let Some(spare) = spare else { return false };
        if duration >= KEPT_READY && !number.is_multiple_of(READY_FRACTION) {
            return true;
        }
        spare.checked_sub(1).map(|rest| *spare = rest).is_some()
    }
}
