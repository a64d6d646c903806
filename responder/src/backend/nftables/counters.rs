//! Reads named counters, and those of blocks.

use super::{Nftables, listing::counter, netlink::Objects, netlink_error, ruleset::STOPPED_SETS, sets::Set};
use crate::backend::{BackendError, Counters, Stopped};
use netguard_core::{decision::Verb, plan::Element};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

/// Shorter than the time for which the kernel remembers the address of a stopped packet.
const REMEMBERED_FOR: Duration = Duration::from_secs(25);
/// With more addresses, their set may have been full, and whole sets are read faster than single elements.
const MAX_ADDRESSES: usize = 512;

/// The blocks that stopped most packets.
#[derive(Debug)]
pub(super) struct Counted {
    at: Instant,
    limit: usize,
    /// The number of all blocked packets at that time.
    blocked: u64,
    pub(super) most: BTreeMap<Element, Stopped>,
}

impl Nftables {
    /// Returns the number of packets in each of these counters.
    pub(super) fn read_counters<const N: usize>(
        &mut self,
        names: [&str; N],
    ) -> Result<[u64; N], BackendError> {
        let mut totals = [0; N];
        for object in self.netlink()?.objects(Objects::Stateful).map_err(netlink_error)? {
            let Some((name, packets)) = counter(&object) else { continue };
            for (total, _) in totals.iter_mut().zip(names).filter(|(_, known)| *known == name) {
                *total = packets;
            }
        }
        Ok(totals)
    }

    /// Returns the `limit` elements that stopped most packets.
    pub(super) fn read_top_stopped(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        let at = Instant::now();
        let [blocked, throttled, shielded, proxied] =
            self.read_counters(["blocked", "throttled", "shielded", "proxied"])?;
        self.counters = Counters { blocked, throttled, shielded, proxied };
        let known = match self.last_counted.take().filter(|last| last.limit >= limit) {
            Some(last) if last.blocked == blocked => Some(last.most),
            Some(last) if last.at.elapsed() < REMEMBERED_FOR => self.update_counted(last.most)?,
            _ => None,
        };
        let mut most = match known {
            Some(known) => Vec::from_iter(known),
            None => self.read_all_counted(limit)?,
        };
        keep_largest(&mut most, limit);
        self.last_counted = Some(Counted { at, limit, blocked, most: most.iter().copied().collect() });
        Ok(most)
    }

    /// Reads the counters of the blocks that have stopped a packet lately. Returns `None` if these are too many.
    fn update_counted(
        &mut self,
        mut known: BTreeMap<Element, Stopped>,
    ) -> Result<Option<BTreeMap<Element, Stopped>>, BackendError> {
        let mut keys = Vec::new();
        for (name, _) in STOPPED_SETS {
            keys.extend(self.netlink()?.dump(name, |raw| Some(raw.key.to_vec())).map_err(netlink_error)?);
        }
        if keys.len() > MAX_ADDRESSES {
            return Ok(None);
        }
        let sets = self.counts.keys().filter(|set| set.verb() == Verb::Block);
        let elements: BTreeSet<Element> =
            sets.flat_map(|set| keys.iter().filter_map(|key| set.element_for(set.address(key)?))).collect();
        for element in elements {
            let Some(place) = self.config.sharded.locate(&element) else { continue };
            let found = self
                .netlink()?
                .element(place, &Set::key(&element), |raw| Some(raw.stopped))
                .map_err(netlink_error)?;
            known.extend(found.filter(|stopped| stopped.packets > 0).map(|stopped| (element, stopped)));
        }
        Ok(Some(known))
    }

    fn read_all_counted(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        let places: Vec<_> =
            self.config.kernel_sets().filter(|place| place.set.verb() == Verb::Block).collect();
        let mut most = Vec::new();
        for place in places {
            let counted = self.netlink()?.dump(&place.to_string(), |raw| {
                (raw.stopped.packets > 0).then_some(())?;
                Some((place.set.element(raw.key)?, raw.stopped))
            });
            most.append(&mut counted.map_err(netlink_error)?);
            keep_largest(&mut most, limit);
        }
        Ok(most)
    }
}

fn keep_largest(counted: &mut Vec<(Element, Stopped)>, limit: usize) {
    counted.sort_unstable_by_key(|(element, stopped)| (Reverse(stopped.packets), *element));
    counted.truncate(limit);
}
