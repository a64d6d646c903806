//! Lets only one high UDP port count for each source. `tracepath` and peers that pass a NAT try many, and no service listens
//! there. A search for hosts keeps to one.

use super::FiveTuple;
use crate::lanes::LaneTable;
use netguard_core::net::Protocol;
use std::net::IpAddr;

const FIRST_PORT: u16 = 32_768;
/// Number of sources that are remembered, at some 50 bytes each.
const MAX_SOURCES: usize = 4_096;

#[derive(Debug)]
pub(super) struct HighPorts(LaneTable<IpAddr, u16, 1>);

impl HighPorts {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Whether a failed attempt went to another such port than the first of its source.
    pub(super) fn is_further(&mut self, flow: &FiveTuple) -> bool {
        let port = flow.destination_port;
        flow.protocol == Protocol::UDP
            && port >= FIRST_PORT
            && self.0.renew(flow.source, MAX_SOURCES, || port).is_some_and(|first| *first != port)
    }
}
