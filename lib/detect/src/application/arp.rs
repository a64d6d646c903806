//! Records which MAC address claims an IP address.

use crate::{
    lanes::LaneTable,
    packet::{self, ArpOperation},
};
use std::net::Ipv4Addr;

/// A claim to own an address, made by ARP (RFC 826). Any host on the network segment can make it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ArpClaim {
    pub address: Ipv4Addr,
    pub hardware: [u8; 6],
    /// Whether this is a reply. A request claims the address of its sender too.
    pub is_reply: bool,
    /// An announcement of the sender's own address to everybody (RFC 5227). Legitimate after a change of
    /// address, but also the way to force a false claim on others.
    pub gratuitous: bool,
    /// The MAC address that claimed the address before, if it was another one.
    pub changed_from: Option<[u8; 6]>,
    /// The address of the receiver; for a gratuitous claim the claimed address itself.
    pub target: Ipv4Addr,
}

/// The latest claim for each address. The oldest claims are evicted first, and count as new when they are
/// seen again.
#[derive(Debug)]
pub(super) struct ArpCache {
    latest_claims: LaneTable<Ipv4Addr, [u8; 6], 1>,
    capacity: usize,
}

impl ArpCache {
    pub(super) fn new(capacity: usize, seed: u64) -> Self {
        Self { latest_claims: LaneTable::new(seed), capacity }
    }

    /// Records an ARP packet. Returns the claim if it is new, changed or gratuitous, and whether another
    /// claim was evicted.
    pub(super) fn observe(&mut self, packet: &packet::Arp) -> (Option<ArpClaim>, bool) {
        // An address probe claims nothing (RFC 5227 section 1.1).
        if packet.sender.is_unspecified() || self.capacity == 0 {
            return (None, false);
        }
        let gratuitous = packet.sender == packet.target;
        let mut arp = ArpClaim {
            address: packet.sender,
            hardware: packet.sender_hardware,
            is_reply: packet.operation == ArpOperation::Reply,
            gratuitous,
            changed_from: None,
            target: packet.target,
        };
        if let Some(slot) = self.latest_claims.find(&packet.sender) {
            self.latest_claims.move_to(slot, 0);
            let Some(known) = self.latest_claims.get_mut(slot) else { return (None, false) };
            let before = std::mem::replace(known, packet.sender_hardware);
            arp.changed_from = Some(before).filter(|before| *before != packet.sender_hardware);
            return ((gratuitous || arp.changed_from.is_some()).then_some(arp), false);
        }
        let evicted = self.latest_claims.len() >= self.capacity;
        if evicted {
            self.latest_claims.pop_oldest(0);
        }
        self.latest_claims.insert(packet.sender, packet.sender_hardware, 0);
        (Some(arp), evicted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet(sender: u8, hardware: u8, target: u8) -> packet::Arp {
        packet::Arp {
            operation: ArpOperation::Reply,
            sender_hardware: [hardware; 6],
            sender: Ipv4Addr::new(10, 0, 0, sender),
            target_hardware: [0; 6],
            target: Ipv4Addr::new(10, 0, 0, target),
            frame_source: None,
            vlan: None,
            tunnel: None,
        }
    }

    #[test]
    fn new_changed_and_gratuitous_claims_are_reported_within_the_limit() {
        let mut neighbours = ArpCache::new(2, 1);
        assert!(neighbours.observe(&packet(1, 1, 9)).0.is_some_and(|arp| arp.changed_from.is_none()));
        assert_eq!(neighbours.observe(&packet(1, 1, 9)).0, None);
        let changed = neighbours.observe(&packet(1, 2, 9)).0.unwrap();
        assert_eq!((changed.changed_from, changed.hardware), (Some([1; 6]), [2; 6]));
        assert!(neighbours.observe(&packet(1, 2, 1)).0.is_some_and(|arp| arp.gratuitous));
        // A probe before an address is used claims nothing.
        let probe = packet::Arp { sender: Ipv4Addr::UNSPECIFIED, ..packet(1, 3, 7) };
        assert_eq!(neighbours.observe(&probe), (None, false));
        assert!(!neighbours.observe(&packet(2, 2, 9)).1);
        assert!(neighbours.observe(&packet(3, 3, 9)).1, "one is evicted");
        assert!(neighbours.observe(&packet(1, 2, 9)).0.is_some(), "so it counts as new");
    }
}
