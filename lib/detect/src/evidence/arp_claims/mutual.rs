//! Detects a spoofing host though no owner of the address was heard: it tells each of two hosts that it is the other
//! one, or requested the address before it claimed it.
//!
//! A host that has both addresses sends no ARP messages to itself. A router with proxy ARP answers requests, and a
//! host repeats its request when its entry has expired: after 15 s at the earliest (`base_reachable_time_ms` of
//! Linux, between half of it and one and a half times; RFC 4861 section 6.3.2). Claims that are repeated within a
//! shorter time answer no request.

use crate::{lanes::LaneTable, packet::Arp};
use netguard_core::time::Timestamp;
use std::{net::Ipv4Addr, time::Duration};

/// Number of remembered claims: enough for a link on which one host poisons some two thousand others.
const MAX_CLAIMS: usize = 4_096;
const MIN_REQUEST_INTERVAL: Duration = Duration::from_secs(15);
/// Repetitions within this time are the same claim: a frame may be captured twice, or sent twice to be sure.
const SAME_WITHIN: Duration = Duration::from_millis(500);
/// For how long the reverse claim is remembered. arpspoof sends one every 2 s, ettercap every 10 s, and each side
/// receives as many.
const BOTH_WITHIN: Duration = Duration::from_secs(60);

/// The claimed address, the host that the claim was sent to, and the claiming MAC address. A request for an address
/// is stored with that address twice.
type ClaimKey = (Ipv4Addr, Ipv4Addr, [u8; 6]);

#[derive(Debug)]
pub(super) struct MutualClaims(LaneTable<ClaimKey, Timestamp, 1>);

impl MutualClaims {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Records that a MAC address requests an IP address.
    pub(super) fn record_request(&mut self, request: &Arp, at: Timestamp) {
        self.record((request.target, request.target, request.sender_hardware), at);
    }

    /// Whether an unsolicited answer is repeated while its sender also claims the reverse, or requested the address
    /// before. A standby may also request an address before it takes it over, but then announces itself to all and
    /// stops.
    pub(super) fn is_spoofed(&mut self, reply: &Arp, at: Timestamp) -> bool {
        let claim = (reply.sender, reply.target, reply.sender_hardware);
        let reverse = (reply.target, reply.sender, reply.sender_hardware);
        let request = (reply.sender, reply.sender, reply.sender_hardware);
        let last =
            |pairs: &Self, claim: &ClaimKey| pairs.0.find(claim).and_then(|slot| pairs.0.get(slot)).copied();
        let silence = last(self, &claim).map(|last| at.since(last));
        if silence.is_some_and(|silence| silence < SAME_WITHIN) {
            return false;
        }
        self.record(claim, at);
        let is_repeated = silence.is_some_and(|silence| silence < MIN_REQUEST_INTERVAL);
        is_repeated
            && [reverse, request]
                .iter()
                .any(|claim| last(self, claim).is_some_and(|last| at.since(last) < BOTH_WITHIN))
    }

    fn record(&mut self, claim: ClaimKey, at: Timestamp) {
        if let Some(last) = self.0.renew(claim, MAX_CLAIMS, || at) {
            *last = at;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packet::ArpOperation;

    fn reply(hardware: u8, sender: u32, target: u32) -> Arp {
        Arp {
            operation: ArpOperation::Reply,
            sender_hardware: [hardware; 6],
            sender: Ipv4Addr::from_bits(sender),
            target_hardware: [0; 6],
            target: Ipv4Addr::from_bits(target),
            frame_source: None,
            vlan: None,
            tunnel: None,
        }
    }

    #[test]
    fn claims_are_bounded() {
        let mut pairs = MutualClaims::new(1);
        for host in 0..20_000 {
            pairs.is_spoofed(&reply(66, 1, host), Timestamp::from_secs(1_000));
        }
        assert_eq!(pairs.0.len(), MAX_CLAIMS);
    }
}
