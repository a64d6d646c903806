//! The bounded table of the initiators of one minute.

use foldhash::HashMap;
use netguard_core::time::Timestamp;
use netguard_detect::memory::MemoryLimit;
use netguard_learn::{Activity, Window, measures::Day};
use std::{collections::hash_map::Entry, net::IpAddr};

/// Initiators of one minute, in all threads together: 1.6 MiB.
pub const MAX_INITIATORS: usize = 2_048;
/// Memory of an initiator, with its place in a hash table that is half empty.
const INITIATOR_BYTES: usize = size_of::<Initiator>() + 80;

/// Returns the initiators that fit into a memory limit. One minute is scored while the next one fills.
#[must_use]
pub fn max_initiators(limit: MemoryLimit) -> usize {
    (limit.learning() / 2 / (INITIATOR_BYTES + super::hour::BYTES_PER_INITIATOR)).min(MAX_INITIATORS)
}

pub(super) fn minute_of(at: Timestamp) -> u32 {
    u32::try_from(at.as_micros() / 60_000_000).unwrap_or(u32::MAX)
}

pub(super) fn start_of(minute: u32) -> Timestamp {
    Timestamp::from_secs(u64::from(minute) * 60)
}

/// An initiator's claim to a place. Each priority has a quarter of the table, and may use the free places of lower ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    Outside,
    OutsideProven,
    Monitored,
    /// Also the sensor's own host.
    MonitoredProven,
}

#[derive(Debug)]
pub(super) struct Initiator {
    pub(super) activity: Activity,
    pub(super) day: Option<Day>,
    pub(super) priority: Priority,
    /// The initiator or one of its peers, in the networks about which the sensor may report.
    pub(super) target: IpAddr,
}

impl Initiator {
    pub(super) fn window(&self) -> Option<Window> {
        let minute = self.activity.window().or_else(|| self.day.map(|_| Window::default()))?;
        Some(Window { day: self.day, ..minute })
    }

    fn merge(&mut self, other: &Self) {
        self.activity.merge(&other.activity);
        self.day = self
            .day
            .into_iter()
            .chain(other.day)
            .reduce(|one, other| std::array::from_fn(|at| one[at].max(other[at])));
    }
}

/// The initiators of the flows that were reported in one minute.
#[derive(Debug)]
pub struct Minute {
    /// In Unix time.
    pub(super) number: u32,
    pub(super) initiators: HashMap<IpAddr, Box<Initiator>>,
    /// By priority.
    free: [usize; 4],
}

impl Minute {
    pub(super) fn new(capacity: usize) -> Self {
        Self { number: 0, initiators: HashMap::default(), free: [capacity / 4; 4] }
    }

    /// Returns the totals of an initiator; `None` if it is new and has no place.
    pub(super) fn activity(
        &mut self,
        address: IpAddr,
        priority: Priority,
        target: IpAddr,
    ) -> Option<&mut Activity> {
        let initiator = match self.initiators.entry(address) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let usable = self.free.iter_mut().take(priority as usize + 1);
                *usable.rev().find(|free| **free > 0)? -= 1;
                new.insert(Box::new(Initiator { activity: Activity::default(), day: None, priority, target }))
            }
        };
        Some(&mut initiator.activity)
    }

    /// Adds what another thread measured.
    pub(super) fn merge(&mut self, other: Self) {
        for (address, initiator) in other.initiators {
            match self.initiators.entry(address) {
                Entry::Occupied(known) => known.into_mut().merge(&initiator),
                Entry::Vacant(new) => _ = new.insert(initiator),
            }
        }
    }
}
