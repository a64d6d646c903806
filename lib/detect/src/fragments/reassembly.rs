//! Reassembles fragmented datagrams.

use super::{
    datagram::{FragmentOutcome, IncompleteDatagram, Reason},
    key::DatagramKey,
    limits::{FragmentCounts, FragmentLimits, MalformedFragment},
};
use crate::{
    lanes::{LaneTable, Slot},
    packet::{Fragment, Header, Packet, Transport},
};
use netguard_core::{net::Protocol, time::Timestamp};
use std::time::Duration;

/// One lane for each IP version, because their timeouts differ. Datagrams are in order of their first
/// arrival.
const IPV4: usize = 0;
const IPV6: usize = 1;

/// Memory of a datagram's table entry besides the datagram itself: the key, and the place in table and index.
const ENTRY_COST: usize = size_of::<DatagramKey>() + 48;

/// A reassembled datagram, which [`crate::packet::decode_reassembled`] decodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReassembledDatagram {
    /// Header of the first fragment. Its length is the sum of all packets that carried fragments.
    pub header: Header,
    /// Data after the IP headers, as far as it was captured without a gap.
    pub payload: Vec<u8>,
    /// Length of that data on the wire.
    pub length: u32,
    /// Whether its checksums can be verified.
    pub verify: bool,
    /// Number of fragments.
    pub fragment_count: u32,
}

/// Collects fragments until their datagrams are complete. The module documentation describes the rules.
#[derive(Debug)]
pub struct Reassembler {
    limits: FragmentLimits,
    waiting: LaneTable<DatagramKey, IncompleteDatagram, 2>,
    bytes: usize,
    counts: FragmentCounts,
    now: Timestamp,
}

impl Reassembler {
    /// Creates an empty reassembler. `seed` keys the hash.
    #[must_use]
    pub fn new(limits: FragmentLimits, seed: u64) -> Self {
        Self {
            limits,
            waiting: LaneTable::new(seed),
            bytes: 0,
            counts: FragmentCounts::default(),
            now: Timestamp::default(),
        }
    }

    /// Adds a packet that is a fragment, and returns the datagram if this completes it. `verify` says whether
    /// checksums can be verified with this fragment: its bytes may come from a sender that leaves checksums
    /// to the network interface.
    pub fn push(&mut self, packet: &Packet<'_>, verify: bool, at: Timestamp) -> Option<ReassembledDatagram> {
        let Transport::Fragment(fragment) = packet.header.transport else { return None };
        self.advance(at);
        if fragment.offset == 0 && is_tiny(&packet.header, &fragment) {
            self.counts.tiny += 1;
            if fragment.ipv6 {
                self.counts.refused += 1;
                return None;
            }
        }
        let key = DatagramKey::from_fragment(&packet.header, &fragment);
        let slot = self.waiting.find(&key).or_else(|| self.begin(key, packet, &fragment))?;
        let datagram = self.waiting.get_mut(slot)?;
        let before = datagram.memory();
        let outcome = datagram.add(&packet.header, &fragment, packet.payload);
        datagram.verify &= verify;
        self.bytes = (self.bytes + datagram.memory()).saturating_sub(before);
        let completed = match outcome {
            FragmentOutcome::Waiting => None,
            FragmentOutcome::Duplicate => {
                self.counts.duplicates += 1;
                None
            }
            FragmentOutcome::Rejected => {
                self.counts.refused += 1;
                if self.limits.malformed_ipv6 == MalformedFragment::DropsDatagram {
                    self.remove(slot);
                }
                None
            }
            FragmentOutcome::Discard(reason) => {
                match reason {
                    Reason::Overlap => self.counts.overlaps += 1,
                    Reason::Contradiction => self.counts.contradictions += 1,
                    Reason::Oversized => self.counts.oversized += 1,
                }
                self.remove(slot);
                None
            }
            FragmentOutcome::Complete => {
                self.counts.reassembled += 1;
                let datagram = self.remove(slot)?;
                let (payload, length) = datagram.assemble();
                let (header, verify, fragment_count) =
                    (datagram.reassembled_header(), datagram.verify, datagram.fragment_count);
                Some(ReassembledDatagram { header, payload, length, verify, fragment_count })
            }
        };
        // Check the limit for every outcome: even a rejected fragment may have created a datagram.
        while self.bytes > self.limits.max_bytes && self.evict() {}
        completed
    }

    /// Advances the clock and drops datagrams that have timed out.
    pub fn advance(&mut self, to: Timestamp) {
        self.now = self.now.max(to);
        for lane in [IPV4, IPV6] {
            while let Some(slot) = self.waiting.oldest(lane)
                && self.deadline(slot, lane).is_some_and(|due| due <= self.now)
            {
                self.counts.timed_out += 1;
                self.remove(slot);
            }
        }
    }

    /// Returns the number of incomplete datagrams.
    #[must_use]
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns the memory that they use, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    #[must_use]
    pub fn counts(&self) -> FragmentCounts {
        self.counts
    }

    fn deadline(&self, slot: Slot, lane: usize) -> Option<Timestamp> {
        Some(self.waiting.get(slot)?.started.saturating_add(self.timeout(lane)))
    }

    fn timeout(&self, lane: usize) -> Duration {
        if lane == IPV4 { self.limits.ipv4_timeout } else { self.limits.ipv6_timeout }
    }

    fn begin(&mut self, key: DatagramKey, packet: &Packet<'_>, fragment: &Fragment) -> Option<Slot> {
        while self.waiting.len() >= self.limits.max_datagrams.max(1) {
            if !self.evict() {
                return None;
            }
        }
        let datagram = IncompleteDatagram::new(packet.header, self.now);
        self.bytes += datagram.memory() + ENTRY_COST;
        Some(self.waiting.insert(key, datagram, if fragment.ipv6 { IPV6 } else { IPV4 }))
    }

    /// Drops the datagram that has waited longest.
    fn evict(&mut self) -> bool {
        let oldest = [IPV4, IPV6]
            .into_iter()
            .filter_map(|lane| self.waiting.oldest(lane))
            .min_by_key(|slot| self.waiting.get(*slot).map(|datagram| datagram.started));
        let Some(slot) = oldest else { return false };
        self.counts.evicted += 1;
        self.remove(slot).is_some()
    }

    fn remove(&mut self, slot: Slot) -> Option<IncompleteDatagram> {
        let (_, datagram) = self.waiting.remove(slot)?;
        self.bytes = self.bytes.saturating_sub(datagram.memory() + ENTRY_COST);
        Some(datagram)
    }
}

/// Returns whether a first fragment ends within its transport header. Linux accepts such fragments of IPv4
/// and rejects those of IPv6 (`ipv6frag_thdr_truncated`).
fn is_tiny(header: &Header, fragment: &Fragment) -> bool {
    let needed = match header.protocol {
        Protocol::TCP => 20,
        Protocol::UDP | Protocol::ICMPV6 => 8,
        _ => 1,
    };
    fragment.length < needed
}
