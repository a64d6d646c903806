//! The addresses whose standing admins have erased. They are kept for sensors that are away. Since version 6.

use crate::{Ledger, Outcome};
use netguard_core::{net::Prefix, standing::holder, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use std::net::IpAddr;

/// Each sensor gets the whole list, so the oldest request beyond this number gives way.
const MAX_FORGOTTEN: usize = 256;

pub(crate) type Forgotten = RedBlackTreeMapSync<IpAddr, Timestamp>;

impl Ledger {
    /// Iterates over the erased addresses, with the time of each request.
    pub fn forgotten(&self) -> impl Iterator<Item = (IpAddr, Timestamp)> {
        self.forgotten.iter().map(|(address, at)| (*address, *at))
    }

    #[must_use]
    pub fn forgotten_at(&self, address: IpAddr) -> Option<Timestamp> {
        self.forgotten.get(&holder(address)).copied()
    }

    pub(super) fn forget(&mut self, address: IpAddr, now: Timestamp) -> Outcome {
        let erased = Prefix::containing(address, if address.is_ipv4() { 32 } else { 64 });
        let is_erased =
            |source: Prefix| source.prefix_len() >= erased.prefix_len() && source.overlaps(&erased);
        self.offences.forget(&erased);
        self.offences.forget(&Prefix::host(address));
        for (number, ended) in &self.decisions.ended.clone() {
            if ended.decision.target.source().is_some_and(is_erased) {
                self.decisions.ended.remove_mut(number);
            }
        }
        self.forgotten.insert_mut(holder(address), now);
        if self.forgotten.size() > MAX_FORGOTTEN
            && let Some((oldest, _)) = self.forgotten().min_by_key(|(_, at)| *at)
        {
            self.forgotten.remove_mut(&oldest);
        }
        Outcome::Done
    }
}
