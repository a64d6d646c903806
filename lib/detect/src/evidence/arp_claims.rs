//! Detects ARP spoofing: which MAC address claims an IP address (RFC 826), and whether a request preceded the claim.
//!
//! A claim is foreign if it answers no request and another MAC address recently owned the IP address. A single one
//! is normal: a standby took over, a network interface was replaced, or the address was given to another host. Each
//! of them announces itself, and only the first announcement moves the address. An attacker who poisons ARP caches
//! has to continue, because the owner keeps sending too.
//!
//! A host that claims an address without a request and then requests it knows that the address belongs to another.
//! That counts as much as many claims.
//!
//! If only the attacker's packets are captured, no owner is known. The attacker is then recognised by two claims:
//! to each of two hosts it claims the address of the other one.
//!
//! A claim that nobody requested is that of the host whose frame it is in, whichever MAC address it names: when
//! arpspoof ends, it names that of the owner.
//!
//! Requests also claim their sender's address. They establish an owner but count as no attack: a host with two
//! interfaces on one link sends requests from either in the name of both (`arp_announce` of Linux), and answers
//! from both (`arp_ignore`).

mod mutual;

use crate::{
    lanes::LaneTable,
    packet::{Arp, ArpOperation},
};
use mutual::MutualClaims;
use netguard_core::time::Timestamp;
use std::{net::Ipv4Addr, time::Duration};

/// Number of addresses whose owner is remembered, and of requests that may still be answered: enough for a link of a
/// /20. The oldest ones are evicted, which loses at most the first foreign claim.
const MAX_OWNERS: usize = 4_096;
const MAX_REQUESTS: usize = 4_096;
/// How long a request may be answered. Linux sends three, one second apart (`ucast_solicit`, `mcast_solicit`,
/// `retrans_time_ms`), and then one more.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Number of claims that a conclusive claim counts as: the threshold of [`netguard_core::kind::Kind::ArpSpoof`].
const CONCLUSIVE: u32 = 10;
/// Number of claims that one counts as if the sender also claims the reverse to the other host: two of them reach the
/// threshold.
const MUTUAL_CLAIM: u32 = 5;
/// Claims that are repeated within this time count once (`RLB_ARP_BURST_SIZE` of Linux).
const BURST: Duration = Duration::from_millis(500);
/// For how long after an unsolicited claim a request for the same address is conclusive. A standby that steps down
/// also requests the address, but only after its successor has announced it.
const REQUEST_AFTER_CLAIM: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct ArpClaims {
    owners: LaneTable<Ipv4Addr, AddressOwner, 1>,
    /// Time of the last request of each sender for each target.
    requests: LaneTable<(Ipv4Addr, Ipv4Addr), Timestamp, 1>,
    mutual: MutualClaims,
    /// Time of the last claim to each host about a contested address, and the number of claims.
    repeats: LaneTable<(Ipv4Addr, Ipv4Addr), (Timestamp, u32), 1>,
    /// For how long an earlier owner of an address matters.
    retention: Duration,
    forgotten: u64,
}

#[derive(Debug, Clone, Copy)]
struct AddressOwner {
    hardware: [u8; 6],
    last: Timestamp,
    /// When another MAC address was last heard as the owner.
    other_owner: Option<Timestamp>,
    /// When this MAC address last claimed the IP address without a request.
    unsolicited: Option<Timestamp>,
    /// The largest number of claims to one host since the address is contested.
    max_repeats: u32,
}

/// Claims of an address that belongs to another host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ForeignClaims {
    pub(super) address: Ipv4Addr,
    /// The MAC address of the claiming host.
    pub(super) hardware: [u8; 6],
    pub(super) count: u32,
}

impl ArpClaims {
    pub(super) fn new(retention: Duration, seed: u64) -> Self {
        Self {
            owners: LaneTable::new(seed),
            requests: LaneTable::new(seed),
            mutual: MutualClaims::new(seed),
            repeats: LaneTable::new(seed),
            retention,
            forgotten: 0,
        }
    }

    /// Processes an ARP message. Returns the foreign claims to count, if there are any.
    pub(super) fn observe(&mut self, arp: &Arp, at: Timestamp) -> Option<ForeignClaims> {
        let is_announcement = arp.sender == arp.target;
        // A sender without an address sends requests from 0.0.0.0 and claims nothing (RFC 5227 section 1.1).
        let has_sender = !arp.sender.is_unspecified();
        if arp.operation == ArpOperation::Request && !is_announcement {
            self.record_request((arp.sender, arp.target), at);
            self.mutual.record_request(arp, at);
            if has_sender && self.is_conclusive(arp, at) {
                self.record_owner(arp, false, at);
                let hardware = arp.sender_hardware;
                return Some(ForeignClaims { address: arp.target, hardware, count: CONCLUSIVE });
            }
        }
        if !has_sender {
            return None;
        }
        let is_unsolicited =
            arp.operation == ArpOperation::Reply && !is_announcement && !self.was_requested(arp, at);
        let hardware = arp.frame_source.filter(|_| is_unsolicited).unwrap_or(arp.sender_hardware);
        let arp = &Arp { sender_hardware: hardware, ..*arp };
        let (changes_owner, is_contested) = self.record_owner(arp, is_unsolicited, at);
        let is_foreign = if is_announcement {
            changes_owner
        } else {
            is_unsolicited && is_contested && self.exceeds_other_receivers(arp, at)
        };
        let is_spoofed = is_unsolicited && self.mutual.is_spoofed(arp, at);
        let count = match (is_spoofed, is_foreign) {
            (true, _) => MUTUAL_CLAIM,
            (false, true) => 1,
            (false, false) => return None,
        };
        Some(ForeignClaims { address: arp.sender, hardware, count })
    }

    /// Whether this claim makes the number of claims to one host larger than that to any other. A host that moves
    /// its address to another network interface announces it to each neighbour several times (`balance-alb` of
    /// Linux), which counts as one change.
    fn exceeds_other_receivers(&mut self, claim: &Arp, at: Timestamp) -> bool {
        let pair = (claim.sender, claim.target);
        let times = match self.repeats.find(&pair) {
            Some(slot) => {
                self.repeats.move_to(slot, 0);
                let Some((last, times)) = self.repeats.get_mut(slot) else { return true };
                if at.since(*last) < BURST {
                    return false;
                }
                (*last, *times) = (at, times.saturating_add(1));
                *times
            }
            None => {
                if self.repeats.len() >= MAX_REQUESTS {
                    self.repeats.pop_oldest(0);
                }
                self.repeats.insert(pair, (at, 1), 0);
                1
            }
        };
        let owner = self.owners.find(&claim.sender).and_then(|slot| self.owners.get_mut(slot));
        owner.is_none_or(|owner| {
            let is_maximum = times > owner.max_repeats;
            owner.max_repeats = owner.max_repeats.max(times);
            is_maximum
        })
    }

    /// Whether a request is for an address that its sender claimed without a request, and nobody else claimed since.
    /// True only once for each claim.
    fn is_conclusive(&mut self, request: &Arp, at: Timestamp) -> bool {
        let owner = self.owners.find(&request.target).and_then(|slot| self.owners.get_mut(slot));
        owner.is_some_and(|owner| {
            owner.hardware == request.sender_hardware
                && owner.unsolicited.take().is_some_and(|claimed| at.since(claimed) < REQUEST_AFTER_CLAIM)
        })
    }

    /// Returns the number of addresses evicted since the start.
    pub(super) fn forgotten(&self) -> u64 {
        self.forgotten
    }

    fn record_request(&mut self, request: (Ipv4Addr, Ipv4Addr), at: Timestamp) {
        if let Some(last) = self.requests.renew(request, MAX_REQUESTS, || at) {
            *last = at;
        }
    }

    fn was_requested(&self, reply: &Arp, at: Timestamp) -> bool {
        let requested = self.requests.find(&(reply.target, reply.sender));
        requested
            .and_then(|slot| self.requests.get(slot))
            .is_some_and(|requested| at.since(*requested) < REPLY_TIMEOUT)
    }

    /// Records the owner of an address. Returns whether this changes the owner, and whether two MAC addresses
    /// recently owned it.
    fn record_owner(&mut self, arp: &Arp, is_unsolicited: bool, at: Timestamp) -> (bool, bool) {
        let hardware = arp.sender_hardware;
        let claimed = is_unsolicited.then_some(at);
        let Some(slot) = self.owners.find(&arp.sender) else {
            if self.owners.len() >= MAX_OWNERS {
                self.owners.pop_oldest(0);
                self.forgotten += 1;
            }
            self.owners.insert(
                arp.sender,
                AddressOwner { hardware, last: at, other_owner: None, unsolicited: claimed, max_repeats: 0 },
                0,
            );
            return (false, false);
        };
        self.owners.move_to(slot, 0);
        let Some(owner) = self.owners.get_mut(slot) else { return (false, false) };
        let is_recent = |last: Timestamp| at.since(last) < self.retention;
        let changes_owner = owner.hardware != hardware && is_recent(owner.last);
        let other = if changes_owner { Some(owner.last) } else { owner.other_owner };
        let unsolicited = claimed.or(owner.unsolicited.filter(|_| owner.hardware == hardware));
        let other = other.filter(|last| is_recent(*last));
        let most = if other.is_some() { owner.max_repeats } else { 0 };
        *owner = AddressOwner { hardware, last: at, other_owner: other, unsolicited, max_repeats: most };
        (changes_owner, owner.other_owner.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GATEWAY: u8 = 1;
    const OURS: u8 = 7;

    /// Counts the foreign claims among messages of (second, operation, MAC address, sender, target).
    fn foreign(messages: &[(u64, ArpOperation, u8, u8, u8)]) -> usize {
        let address = |last| Ipv4Addr::new(10, 0, 0, last);
        let mut claims = ArpClaims::new(Duration::from_secs(300), 1);
        let is_foreign = |(second, operation, hardware, sender, target): &(u64, ArpOperation, u8, u8, u8)| {
            let arp = Arp {
                operation: *operation,
                sender_hardware: [*hardware; 6],
                sender: address(*sender),
                target_hardware: [0; 6],
                target: address(*target),
                frame_source: None,
                vlan: None,
                tunnel: None,
            };
            claims.observe(&arp, Timestamp::from_secs(1_000 + second))
        };
        messages.iter().filter_map(is_foreign).map(|found| found.count as usize).sum()
    }

    use ArpOperation::{Reply, Request};

    #[test]
    fn repeated_claims_of_the_gateways_address_count_each_time() {
        let mut messages = vec![(0, Request, OURS, OURS, GATEWAY), (0, Reply, 1, GATEWAY, OURS)];
        // arpspoof sends one every 2 s; the gateway itself sends a request in between.
        messages.extend((10..40).step_by(2).map(|second| (second, Reply, 66, GATEWAY, OURS)));
        messages.insert(9, (23, Request, 1, GATEWAY, 9));
        assert_eq!(foreign(&messages), 15);
    }

    #[test]
    fn a_claim_is_that_of_the_host_that_sends_it_whichever_mac_address_it_names() {
        let mut claims = ArpClaims::new(Duration::from_secs(300), 1);
        let mut send = |second: u64, operation, named, frame_source, [sender, target]: [u8; 2]| {
            let arp = Arp {
                operation,
                sender_hardware: [named; 6],
                sender: Ipv4Addr::new(10, 0, 0, sender),
                target_hardware: [0; 6],
                target: Ipv4Addr::new(10, 0, 0, target),
                frame_source: Some([frame_source; 6]),
                vlan: None,
                tunnel: None,
            };
            claims.observe(&arp, Timestamp::from_secs(1_000 + second))
        };
        assert_eq!(send(0, Request, 1, 1, [GATEWAY, 9]), None);
        // arpspoof claims the address, and when it ends, it names the owner again.
        for (second, named) in [(10, 66), (12, 66), (14, 66), (16, 1), (17, 1), (18, 1)] {
            let expected =
                ForeignClaims { address: Ipv4Addr::new(10, 0, 0, GATEWAY), hardware: [66; 6], count: 1 };
            assert_eq!(send(second, Reply, named, 66, [GATEWAY, OURS]), Some(expected), "after {second} s");
        }
        // A wireless controller that answers for its clients.
        assert_eq!(send(20, Request, OURS, OURS, [OURS, 5]), None);
        assert_eq!(send(20, Reply, 5, 77, [5, OURS]), None);
    }

    #[test]
    fn a_move_of_an_address_counts_once_however_often_it_is_announced() {
        let mut messages = vec![(0, Request, 1, 5, 9)];
        // keepalived: five announcements at once and five more after 5 s; then it answers a request.
        messages.extend([60, 60, 60, 60, 60, 65, 65, 65, 65, 65].map(|second| (second, Reply, 2, 5, 5)));
        messages.extend([(70, Request, OURS, OURS, 5), (70, Reply, 2, 5, OURS)]);
        assert_eq!(foreign(&messages), 1);
        // The former master returns.
        messages.push((90, Request, 1, 5, 5));
        assert_eq!(foreign(&messages), 2);
    }

    #[test]
    fn a_request_for_an_address_that_the_sender_claimed_is_conclusive() {
        let claim = (10, Reply, 66, GATEWAY, OURS);
        assert_eq!(foreign(&[claim, (20, Request, 66, 6, GATEWAY)]), 10);
        assert_eq!(
            foreign(&[claim, (20, Request, 66, 6, GATEWAY), (21, Request, 66, 6, GATEWAY)]),
            10,
            "once"
        );
        assert_eq!(foreign(&[claim, (20, Request, 66, 6, 9)]), 0, "a request for another address");
        // The master steps down: its successor announces itself before the old master sends a request.
        let steps_down = [
            (0, Request, OURS, OURS, 5),
            (0, Reply, 1, 5, OURS),
            (60, Reply, 2, 5, 5),
            (61, Request, 1, 1, 5),
        ];
        assert_eq!(foreign(&steps_down), 1);
        // A host that checks whether an address is free before it uses it sends a request first.
        assert_eq!(foreign(&[(0, Request, 3, 0, 8), (2, Request, 3, 8, 8), (9, Request, 4, 4, 8)]), 0);
    }

    #[test]
    fn a_sender_that_claims_two_addresses_to_each_other_is_detected_without_their_owners() {
        // arpspoof -r, ettercap: some seconds between repetitions.
        for pause in [1, 2, 10] {
            let messages: Vec<_> = (0..4)
                .flat_map(|turn| [(turn * pause, Reply, 66, 5, 6), (turn * pause, Reply, 66, 6, 5)])
                .collect();
            assert_eq!(foreign(&messages), 30, "every {pause} s");
        }
        // Seen from one of the two hosts: the attacker requests the other's address, and then claims it.
        let one_sided: Vec<_> = [(0, Request, 66, 9, 5)]
            .into_iter()
            .chain((1..5).map(|turn| (2 * turn, Reply, 66, 5, 6)))
            .collect();
        assert_eq!(foreign(&one_sided), 15);
        // A standby that was a client of the address before.
        let standby = [(0, Request, 2, 9, 5), (9, Reply, 2, 5, 5), (9, Reply, 2, 5, 5), (14, Reply, 2, 5, 5)];
        assert_eq!(foreign(&standby), 0);
        // Proxy ARP whose requests are not seen: repeated when ARP entries expire.
        let proxy: Vec<_> =
            (0..20).flat_map(|turn| [(turn * 20, Reply, 1, 5, 6), (turn * 20, Reply, 1, 6, 5)]).collect();
        assert_eq!(foreign(&proxy), 0);
        // Linux bonding announces an address to each of its peers, up to eight times.
        let bonding: Vec<_> =
            (0..8).flat_map(|turn| (6..30).map(move |peer| (turn, Reply, 1, 5, peer))).collect();
        assert_eq!(foreign(&bonding), 0);
        // Two addresses of one host, announced to each neighbour.
        let both: Vec<_> = (0..8).flat_map(|turn| [(turn, Reply, 1, 5, 9), (turn, Reply, 1, 6, 9)]).collect();
        assert_eq!(foreign(&both), 0);
    }

    #[test]
    fn a_bond_that_moves_to_another_interface_counts_once_for_all_neighbours() {
        // Four times, each time twice (`RLB_UPDATE_RETRY`, `RLB_ARP_BURST_SIZE`).
        let claims =
            (0..4).flat_map(|turn| (6..30).flat_map(move |peer| [(10 + 2 * turn, Reply, 2, 5, peer); 2]));
        let messages: Vec<_> = [(0, Request, 1, 5, 9)].into_iter().chain(claims).collect();
        assert_eq!(foreign(&messages), 4);
        // An attacker who poisons all neighbours continues.
        let claims = (0..20).flat_map(|turn| (6..30).map(move |peer| (10 + 2 * turn, Reply, 66, 5, peer)));
        let messages: Vec<_> = [(0, Request, 1, 5, 9)].into_iter().chain(claims).collect();
        assert_eq!(foreign(&messages), 20);
    }

    #[test]
    fn two_interfaces_of_one_host_that_both_answer_are_no_claim() {
        let messages: Vec<_> = (0..50)
            .flat_map(|second| {
                [(second, Request, OURS, OURS, 5), (second, Reply, 1, 5, OURS), (second, Reply, 2, 5, OURS)]
            })
            .collect();
        assert_eq!(foreign(&messages), 0);
    }

    #[test]
    fn memory_is_bounded_however_many_addresses_are_claimed() {
        let mut claims = ArpClaims::new(Duration::from_secs(300), 1);
        for number in 0..20_000 {
            let arp = Arp {
                operation: Request,
                sender_hardware: [1; 6],
                sender: Ipv4Addr::from_bits(number + 1),
                target_hardware: [0; 6],
                target: Ipv4Addr::from_bits(number + 2),
                frame_source: None,
                vlan: None,
                tunnel: None,
            };
            claims.observe(&arp, Timestamp::from_secs(1_000));
        }
        assert_eq!((claims.owners.len(), claims.requests.len()), (MAX_OWNERS, MAX_REQUESTS));
        assert_eq!(claims.forgotten(), 20_000 - 4_096);
    }
}
