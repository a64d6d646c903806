//! Remembers the external receivers of monitored hosts' data, and how much is usual for each.

use super::{DAY, KNOWN_LANE, NEW_LANE, decay, evict_if_full};
use crate::lanes::LaneTable;
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, net::IpAddr};

pub(super) const ENTRY_BYTES: usize = LaneTable::<(IpAddr, IpAddr), Receiver, 2>::ENTRY_BYTES;

/// A receiver of more than this number of bytes within an hour is evicted after those that received less.
const MIN_KNOWN_BYTES: u64 = 1 << 20;
/// Maximum number of receivers in a finding. Implants have one to three servers, cloud storage has a few
/// addresses.
const MAX_TOP_RECEIVERS: usize = 8;
/// Number of doublings above the previous maximum that still count as usual, because backups grow.
const GROWTH: u32 = 2;

/// Receivers by monitored host and receiver.
#[derive(Debug)]
pub(super) struct Receivers {
    pub(super) table: LaneTable<(IpAddr, IpAddr), Receiver, 2>,
    capacity: usize,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Receiver {
    /// Number of bytes within about an hour, as of the window `at`.
    bytes: u64,
    at: u32,
    /// Maximum of any earlier day, and of the current day, in doublings of a byte.
    earlier_maximum: u32,
    maximum_today: u32,
    day: u32,
}

/// The receivers that received far more than ever before.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TopReceivers {
    pub(super) largest: IpAddr,
    pub(super) others: usize,
    pub(super) bytes: u64,
}

impl Receivers {
    pub(super) fn new(limit: usize, seed: u64) -> Self {
        Self { table: LaneTable::new(seed), capacity: limit }
    }

    /// Counts sent data. Returns the number of bytes that the receiver got within about an hour, and whether
    /// a known receiver was evicted.
    pub(super) fn add(&mut self, host: IpAddr, to: IpAddr, bytes: u64, current_window: u32) -> (u64, bool) {
        let key = (host, to);
        let (slot, evicted) = match self.table.find(&key) {
            Some(slot) => (slot, false),
            None => {
                let evicted = evict_if_full(&mut self.table, self.capacity);
                let new = Receiver {
                    bytes: 0,
                    at: current_window,
                    earlier_maximum: 0,
                    maximum_today: 0,
                    day: current_window / DAY,
                };
                (self.table.insert(key, new, NEW_LANE), evicted)
            }
        };
        let Some(receiver) = self.table.get_mut(slot) else { return (bytes, evicted) };
        receiver.add(bytes, current_window);
        let received = receiver.bytes;
        let lane = if receiver.earlier_maximum.max(receiver.maximum_today) > MIN_KNOWN_BYTES.ilog2() {
            KNOWN_LANE
        } else {
            NEW_LANE
        };
        self.table.move_to(slot, lane);
        (received, evicted)
    }

    /// Returns the receivers that got most of a host's data within about an hour, among those that are new or
    /// received far more than before. Scans the whole table.
    pub(super) fn top_receivers(&self, host: IpAddr, current_window: u32) -> Option<TopReceivers> {
        let of_host = self.table.keys_by_slot().flatten().filter(|(from, _)| *from == host);
        let mut unusual: Vec<_> = of_host
            .filter_map(|key| {
                let receiver = self.table.get(self.table.find(key)?)?;
                let bytes = decay(receiver.bytes, current_window.saturating_sub(receiver.at));
                receiver.is_unusual(bytes, current_window).then_some((Reverse(bytes), key.1))
            })
            .collect();
        unusual.sort_unstable();
        unusual.truncate(MAX_TOP_RECEIVERS);
        let (Reverse(maximum), largest) = *unusual.first()?;
        // Leave out receivers that got little compared with the largest one.
        unusual.retain(|(Reverse(bytes), _)| *bytes >= maximum / 8);
        let bytes = unusual.iter().fold(0_u64, |sum, (Reverse(bytes), _)| sum.saturating_add(*bytes));
        Some(TopReceivers { largest, others: unusual.len() - 1, bytes })
    }
}

impl Receiver {
    fn add(&mut self, bytes: u64, current_window: u32) {
        self.bytes = decay(self.bytes, current_window.saturating_sub(self.at)).saturating_add(bytes);
        self.at = current_window;
        let day = current_window / DAY;
        if day != self.day {
            self.earlier_maximum = self.earlier_maximum.max(self.maximum_today);
            (self.day, self.maximum_today) = (day, 0);
        }
        self.maximum_today =
            self.maximum_today.max(self.bytes.checked_ilog2().map_or(0, |doublings| doublings + 1));
    }

    fn is_unusual(&self, bytes: u64, current_window: u32) -> bool {
        let usual = if current_window / DAY == self.day {
            self.earlier_maximum
        } else {
            self.earlier_maximum.max(self.maximum_today)
        };
        bytes.checked_ilog2().is_some_and(|doublings| doublings + 1 > usual + GROWTH)
    }
}
