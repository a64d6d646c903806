//! Stores first SYNs of whose flow no other packet was seen: most flows of a flood.
//!
//! A SYN becomes a flow only when another packet belongs to it. Kernels withstand floods in the same way (J. Lemon,
//! "Resisting SYN flood DoS attacks with a SYN cache", BSDCon 2002).
//!
//! Invariants: SYNs are stored in one ring in order of arrival, which is also the order of their timeouts, and take
//! one cache line each, so a flood does not touch the memory of flows. Settled SYNs, which were reported as
//! unanswered, come before the pending ones until they are forgotten.

use super::{QuotaKey, flow::encode_vlan};
use crate::{flow::key::FlowKey, lanes::HashTag, packet::Tcp};
use buckets::Buckets;
use netguard_core::time::Timestamp;
use prefetch_index::prefetch_index;

mod buckets;

/// Initial length of the ring; a power of two.
const INITIAL_LENGTH: usize = 1_024;
/// Distance in the ring at which the next SYNs are prefetched.
const PREFETCH_DISTANCE: u32 = 8;

/// A first SYN without payload, outside of tunnels.
#[derive(Debug, Clone, Copy)]
#[repr(align(64))]
pub(super) struct Syn {
    ends: [u128; 2],
    pub(super) at: Timestamp,
    tag: HashTag,
    pub(super) sequence: u32,
    ports: u32,
    pub(super) quota: QuotaKey,
    /// Bytes of the IP packet.
    pub(super) length: u16,
    pub(super) vlan: u16,
    pub(super) source_is_low: bool,
}

/// The fields of a SYN that its flow key does not contain.
#[derive(Debug, Clone, Copy)]
pub(super) struct SynFields {
    pub(super) at: Timestamp,
    pub(super) sequence: u32,
    pub(super) length: u16,
    pub(super) vlan: u16,
}

impl SynFields {
    #[inline]
    pub(super) fn new(tcp: &Tcp, ip_length: u32, vlan: Option<u16>, at: Timestamp) -> Self {
        // A packet without payload is never longer than its headers.
        let length = u16::try_from(ip_length).unwrap_or(u16::MAX);
        Self { at, sequence: tcp.sequence, length, vlan: encode_vlan(vlan) }
    }
}

impl Syn {
    #[inline]
    pub(super) fn new(
        (tag, key): (HashTag, &FlowKey),
        source_is_low: bool,
        quota: QuotaKey,
        fields: SynFields,
    ) -> Self {
        let (ends, ports) = key.tcp_ends();
        let SynFields { at, sequence, length, vlan } = fields;
        Self { ends, at, tag, sequence, ports, quota, length, vlan, source_is_low }
    }

    pub(super) fn key(&self) -> (HashTag, FlowKey) {
        (self.tag, FlowKey::from_tcp_ends(self.ends, self.ports))
    }
}

/// The cache, see the module documentation.
#[derive(Debug)]
pub(super) struct SynCache {
    /// The ring. Its length is a power of two. An entry is empty if its SYN became a flow.
    ring: Vec<Option<Syn>>,
    buckets: Buckets,
    /// Numbers of the first SYN, of the first pending one, and of the next one to come. They wrap; the lowest bits
    /// are the position in the ring.
    first: u32,
    first_pending: u32,
    next: u32,
    len: usize,
    /// Number of settled SYNs.
    settled: usize,
}

impl SynCache {
    /// Maximum memory of a SYN, given that half of the ring may be empty.
    pub(super) const ENTRY_BYTES: usize = 2 * size_of::<Option<Syn>>() + Buckets::NUMBER_BYTES;

    pub(super) fn new() -> Self {
        let (row, buckets) = (vec![None; INITIAL_LENGTH], Buckets::new(INITIAL_LENGTH));
        // Number 0 is in the past, because unused buckets contain it.
        Self { ring: row, buckets, first: 1, first_pending: 1, next: 1, len: 0, settled: 0 }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the number of settled SYNs.
    #[inline]
    pub(super) fn settled_len(&self) -> usize {
        self.settled
    }

    /// Returns the length of the part of the ring that is in use, including gaps.
    #[inline]
    fn span(&self) -> u32 {
        self.next.wrapping_sub(self.first)
    }

    #[inline]
    fn position(&self, number: u32) -> usize {
        number as usize & (self.ring.len() - 1)
    }

    /// Returns the address of the bucket in which a SYN is looked up, for [`prefetch`](crate::lanes::prefetch).
    #[inline]
    pub(super) fn bucket_address(&self, tag: HashTag) -> usize {
        self.buckets.bucket_address(tag.get())
    }

    /// Returns the oldest pending SYN.
    #[inline]
    pub(super) fn oldest_pending(&self) -> Option<&Syn> {
        self.get(self.first_pending)
    }

    /// Returns the oldest settled SYN.
    #[inline]
    pub(super) fn oldest_settled(&self) -> Option<&Syn> {
        self.get(self.first).filter(|_| self.first != self.first_pending)
    }

    /// Returns the SYN with this number, if it is still stored.
    #[inline]
    fn get(&self, number: u32) -> Option<&Syn> {
        let is_taken = number.wrapping_sub(self.first) < self.span();
        self.ring.get(self.position(number)).filter(|_| is_taken)?.as_ref()
    }

    /// Settles the oldest pending SYN, which was reported as unanswered.
    #[inline]
    pub(super) fn settle_oldest(&mut self) {
        if self.oldest_pending().is_some() {
            self.settled += 1;
            self.first_pending = self.first_pending.wrapping_add(1);
        }
        self.skip_gaps();
    }

    /// Adds a SYN, which must be new. If its bucket is full, returns the oldest SYN of that bucket, which the cache
    /// can no longer find, and whether it was settled.
    #[inline]
    #[must_use]
    pub(super) fn push(&mut self, syn: Syn) -> Option<(Syn, bool)> {
        if self.span() as usize == self.ring.len() {
            self.compact();
        }
        if self.len == self.buckets.capacity() {
            self.grow_buckets();
        }
        let at = self.position(self.next);
        if let Some(place) = self.ring.get_mut(at) {
            *place = Some(syn);
        }
        let replaced = self.buckets.insert(syn.tag.get(), self.next);
        self.next = self.next.wrapping_add(1);
        self.len += 1;
        // Nearly always a SYN that is long gone, because nothing is removed from buckets.
        if replaced.wrapping_sub(self.first) < self.span() - 1 {
            self.take_displaced(replaced, syn.tag)
        } else {
            None
        }
    }

    /// Takes out the SYN whose number its bucket has just dropped, if it is still stored.
    #[cold]
    fn take_displaced(&mut self, number: u32, tag: HashTag) -> Option<(Syn, bool)> {
        self.get(number).filter(|syn| self.buckets.same_bucket(syn.tag.get(), tag.get()))?;
        let is_settled = self.is_settled(number);
        Some((self.remove(number)?, is_settled))
    }

    /// Returns the number of the SYN with this key.
    #[inline]
    pub(super) fn find(&self, tag: HashTag, key: &FlowKey) -> Option<u32> {
        let (ends, ports) = key.tcp_ends();
        self.buckets.find(tag.get(), |number| {
            self.get(number).is_some_and(|syn| syn.ends == ends && syn.ports == ports)
        })
    }

    /// Takes out the SYN with this key, and returns whether it was settled.
    #[inline]
    pub(super) fn take(&mut self, tag: HashTag, key: &FlowKey) -> Option<(Syn, bool)> {
        let number = self.find(tag, key)?;
        let is_settled = self.is_settled(number);
        Some((self.remove(number)?, is_settled))
    }

    #[inline]
    fn is_settled(&self, number: u32) -> bool {
        number.wrapping_sub(self.first) < self.first_pending.wrapping_sub(self.first)
    }

    /// Takes out the oldest pending SYN.
    #[inline]
    pub(super) fn pop_pending(&mut self) -> Option<Syn> {
        self.remove(self.first_pending)
    }

    /// Takes out the oldest settled SYN.
    #[inline]
    pub(super) fn pop_settled(&mut self) -> Option<Syn> {
        if self.first == self.first_pending { None } else { self.remove(self.first) }
    }

    #[inline]
    fn remove(&mut self, number: u32) -> Option<Syn> {
        self.get(number)?;
        let at = self.position(number);
        let syn = self.ring.get_mut(at)?.take()?;
        self.len -= 1;
        self.settled -= usize::from(self.is_settled(number));
        // The SYNs after it are usually removed next.
        prefetch_index(&self.ring, self.position(number.wrapping_add(PREFETCH_DISTANCE)));
        self.skip_gaps();
        Some(syn)
    }

    #[inline]
    fn skip_gaps(&mut self) {
        while self.first != self.next && self.get(self.first).is_none() {
            if self.first_pending == self.first {
                self.first_pending = self.first_pending.wrapping_add(1);
            }
            self.first = self.first.wrapping_add(1);
        }
        while self.first_pending != self.next && self.get(self.first_pending).is_none() {
            self.first_pending = self.first_pending.wrapping_add(1);
        }
    }

    /// Doubles the number of buckets and distributes the SYNs again.
    #[cold]
    fn grow_buckets(&mut self) {
        let mut buckets = Buckets::new(2 * self.buckets.capacity());
        for place in 0..self.span() {
            let number = self.first.wrapping_add(place);
            if let Some(syn) = self.get(number) {
                buckets.insert(syn.tag.get(), number);
            }
        }
        self.buckets = buckets;
    }

    /// Makes space at the end of the ring: doubles it if more than half is in use, otherwise closes the gaps.
    #[cold]
    fn compact(&mut self) {
        let numbers = (0..self.span()).map(|place| self.first.wrapping_add(place));
        let all: Vec<Syn> = numbers.filter_map(|number| self.get(number).copied()).collect();
        let places = if all.len() * 2 > self.ring.len() { 2 * self.ring.len() } else { self.ring.len() };
        self.ring = vec![None; places];
        // Settled SYNs come first, now without gaps. The numbers continue, so that those left in buckets remain in
        // the past.
        let first = self.next;
        let settled = u32::try_from(self.settled).unwrap_or(0);
        (self.first, self.first_pending, self.len) = (first, first.wrapping_add(settled), 0);
        for syn in all {
            // The buckets are unchanged, so this displaces no SYN that was not displaced before.
            let _ = self.push(syn);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::VecDeque;

    #[test]
    fn a_syn_takes_a_cache_line() {
        assert_eq!(size_of::<Option<Syn>>(), 64);
    }

    #[test]
    fn a_ring_that_many_syns_pass_through_stays_short() {
        let mut cache = SynCache::new();
        assert!(cache.push(syn(0)).is_none());
        for port in 1..50_000 {
            assert!(cache.push(syn(port)).is_none());
            let (tag, key) = syn(port).key();
            assert!(cache.take(tag, &key).is_some());
        }
        assert_eq!((cache.len(), cache.ring.len()), (1, INITIAL_LENGTH));
    }

    #[test]
    fn a_syn_that_is_displaced_from_its_bucket_is_returned() {
        let mut cache = SynCache::new();
        let alike = |port| Syn { tag: HashTag::of(7), ..syn(port) };
        (0..8).for_each(|port| assert!(cache.push(alike(port)).is_none()));
        cache.settle_oldest();
        let ports =
            |displaced: Option<(Syn, bool)>| displaced.map(|(syn, is_settled)| (port_of(&syn), is_settled));
        assert_eq!(ports(cache.push(alike(8))), Some((0, true)));
        assert_eq!(ports(cache.push(alike(9))), Some((1, false)));
        assert_eq!((cache.len(), cache.settled_len()), (8, 0));
        assert!((2..10).all(|port| cache.find(HashTag::of(7), &alike(port).key().1).is_some()));
        // A SYN in another bucket displaces none.
        assert!(cache.push(syn(40_000)).is_none());
    }

    fn port_of(syn: &Syn) -> u16 {
        syn.key().1.tuple_from(true).source_port
    }

    fn syn(port: u16) -> Syn {
        let key = FlowKey::from_tcp_ends([1, 2], u32::from(port) << 16 | 80);
        let fields =
            SynFields { at: Timestamp::from_secs(u64::from(port)), sequence: 7, length: 40, vlan: 0 };
        // The tags are far apart, and a few are equal.
        let tag = u32::from(port % 30_000).wrapping_mul(0x9e37_79b1);
        Syn::new((HashTag::of(tag), &key), true, QuotaKey::default(), fields)
    }

    /// Model of the cache: the ports of pending and of settled SYNs, each in order of arrival.
    #[derive(Debug, Default)]
    struct Model {
        pending: VecDeque<u16>,
        settled: VecDeque<u16>,
    }

    impl Model {
        /// Removes a SYN and returns whether it was settled; `None` if there was none.
        fn remove(&mut self, port: u16) -> Option<bool> {
            let (is_pending, is_settled) = (self.pending.contains(&port), self.settled.contains(&port));
            self.pending.retain(|known| *known != port);
            self.settled.retain(|known| *known != port);
            (is_pending || is_settled).then_some(is_settled)
        }
    }

    proptest! {
        /// The ring behaves like two queues, also while it grows, closes gaps and wraps.
        #[test]
        fn the_cache_matches_two_queues(steps in proptest::collection::vec((0u8..6, 0u16..2_000, 1u16..600), 0..16)) {
            let (mut cache, mut model) = (SynCache::new(), Model::default());
            let mut port = 0_u16;
            for (operation, which, times) in steps {
                for number in 0..times {
                    match operation {
                        0 | 1 => {
                            port = port.wrapping_add(1);
                            let (tag, key) = syn(port).key();
                            prop_assert_eq!(cache.take(tag, &key).map(|(_, is_settled)| is_settled), model.remove(port));
                            let displaced = cache.push(syn(port)).map(|(syn, is_settled)| (port_of(&syn), is_settled));
                            if let Some((port, is_settled)) = displaced {
                                prop_assert_eq!(model.remove(port), Some(is_settled));
                            }
                            model.pending.push_back(port);
                        }
                        2 => prop_assert_eq!(cache.pop_pending().map(|syn| port_of(&syn)), model.pending.pop_front()),
                        3 => {
                            prop_assert_eq!(cache.pop_settled().map(|syn| port_of(&syn)), model.settled.pop_front());
                        }
                        4 => {
                            cache.settle_oldest();
                            model.settled.extend(model.pending.pop_front());
                        }
                        _ => {
                            let port = which.wrapping_add(number);
                            let (tag, key) = syn(port).key();
                            let found = cache.take(tag, &key).map(|(syn, is_settled)| (port_of(&syn), is_settled));
                            prop_assert_eq!(found, model.remove(port).map(|is_settled| (port, is_settled)));
                        }
                    }
                }
                let Model { pending, settled } = &model;
                prop_assert_eq!((cache.len(), cache.settled_len()), (pending.len() + settled.len(), settled.len()));
                prop_assert_eq!(cache.oldest_pending().map(port_of), pending.front().copied());
                prop_assert_eq!(cache.oldest_settled().map(port_of), settled.front().copied());
            }
        }
    }
}
