//! Reads named counters.

use super::{Nftables, listing::counter, netlink::Objects, netlink_error};
use crate::backend::BackendError;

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
}
