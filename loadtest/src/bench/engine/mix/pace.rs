//! The times of packets that are spread over a period.

use crate::traffic::{STOP, Traffic};
use netguard_core::time::Timestamp;
use std::time::Duration;

/// Spreads a number of packets over the time until `end`, at random intervals.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    pub(super) packets_left: u32,
    end: Timestamp,
}

impl Pace {
    pub(super) fn new(packets: u32, end: Timestamp) -> Self {
        Self { packets_left: packets, end }
    }

    /// Counts a packet that was sent. Returns the time until the next one, or [`STOP`] after the last one.
    pub(super) fn next(&mut self, traffic: &mut Traffic) -> Duration {
        self.packets_left = self.packets_left.saturating_sub(1);
        if self.packets_left == 0 {
            return STOP;
        }
        let micros = self.end.as_micros().saturating_sub(traffic.now().as_micros());
        // On average, the remaining packets need the remaining time.
        let limit = (2 * micros / u64::from(self.packets_left)).min(micros);
        Duration::from_micros(traffic.dice.number() % limit.max(1))
    }
}
