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
/// A pool that starts cold uses its first connection within this time, and closes at most this number before or after.
const START_TIME: Duration = Duration::from_secs(2);
const MAX_AT_START: u16 = 1_000;
/// Most sources that start at the same time, at some 150 bytes each. Further ones count at once.
const MAX_STARTING: usize = 1_024;

/// The unused connections of a source that may still use one.
#[derive(Debug)]
struct Start {
    flow: FiveTuple,
    due: Timestamp,
    unused: u16,
}

/// The number of unused connections that each source may still close.
#[derive(Debug)]
pub(super) struct SpareConnections {
    spare: LaneTable<u64, u16, 1>,
    starting: LaneTable<u64, Start, 1>,
}

impl SpareConnections {
    pub(super) fn new(seed: u64) -> Self {
        Self { spare: LaneTable::new(seed), starting: LaneTable::new(seed) }
    }

    pub(super) fn next_due(&self) -> Option<Timestamp> {
        Some(self.starting.get(self.starting.oldest(0)?)?.due)
    }

    /// Notes a connection with payload in both directions.
    pub(super) fn add_used(&mut self, source: IpAddr) {
        if let Some(spare) = self.spare.renew(Distinct::value_of(source), MAX_SOURCES, || MAX_AT_START) {
            *spare = (*spare + SPARE_FOR_EACH_USED).min(MAX_SPARE);
        }
    }

    /// Whether a connection without payload was a spare one. `number` counts those of its source within
    /// [`EMPTY_SESSIONS_WITHIN`]. The first ones always count: they are no flood, and show scans and health checks.
    pub(super) fn excuses(&mut self, observation: &Observation, number: u32, duration: Duration) -> bool {
        if number <= PROVING_EMPTY_SESSIONS {
            return false;
        }
        let source = Distinct::value_of(observation.flow.source);
        let known = self.spare.find(&source);
        if known.is_none()
            && number == PROVING_EMPTY_SESSIONS + 1
            && self.starting.len() < MAX_STARTING
            && self.starting.find(&source).is_none()
        {
            self.starting.insert(
                source,
                Start { flow: observation.flow, due: observation.at.saturating_add(START_TIME), unused: 0 },
                0,
            );
        }
        if let Some(start) = self.starting.find(&source).and_then(|slot| self.starting.get_mut(slot))
            && start.unused < MAX_AT_START
            && (start.flow.destination, start.flow.destination_port)
                == (observation.flow.destination, observation.flow.destination_port)
        {
            start.unused += 1;
            return true;
        }
        let Some(spare) = known.and_then(|slot| self.spare.get_mut(slot)) else { return false };
        if duration >= KEPT_READY && !number.is_multiple_of(READY_FRACTION) {
            return true;
        }
        spare.checked_sub(1).map(|rest| *spare = rest).is_some()
    }
}

impl Accumulator {
    /// Counts the connections of the sources that have used none by `now`.
    pub(super) fn end_starts(&mut self, now: Timestamp) {
        while self.spare_connections.next_due().is_some_and(|due| due <= now)
            && let Some((source, Start { flow, due, unused })) = self.spare_connections.starting.pop_oldest(0)
        {
            if self.spare_connections.spare.find(&source).is_none() {
                self.add_facts(
                    &flow,
                    Fact::EmptySession,
                    unused.into(),
                    None,
                    due.saturating_sub(START_TIME),
                );
            }
        }
    }
}
