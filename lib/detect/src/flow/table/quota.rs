//! Limits how many unanswered flows one source can open.

use super::FlowLimits;

/// Number of counters, indexed by a hash of source or network: 32 KiB however many sources there are. Sources that
/// share a counter share a quota; the hash is keyed, so no attacker can choose the networks that share one with it.
const COUNTERS: usize = 8_192;

/// Counts the flows that wait for an answer, for each source and for each /24 and /64.
#[derive(Debug)]
pub(super) struct Quota {
    sources: Vec<u16>,
    networks: Vec<u16>,
}

/// Positions of the two counters of a source.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct QuotaKey {
    source: u16,
    network: u16,
}

impl Quota {
    pub(super) fn new() -> Self {
        Self { sources: vec![0; COUNTERS], networks: vec![0; COUNTERS] }
    }

    /// Returns the positions of a source's counters. `source` comes from
    /// [`address_to_number`](netguard_core::net::address_to_number), and the hash must be keyed.
    #[inline]
    pub(super) fn key_of(source: u128, hash: impl Fn(u64) -> u64) -> QuotaKey {
        let [network, host] = halves(source);
        // A site with a /64 can use every address in it (RFC 6177), and a /24 is the smallest prefix that is routed.
        let (network, host) = match (network, host >> 32) {
            (0, 0xffff) => (host >> 8, host & 0xff),
            _ => (network, hash(!host)),
        };
        let network = hash(network);
        // The sources of a /24 have counters in one block, each a counter of its own.
        let counter = |hash: u64| u16::try_from(hash % COUNTERS as u64).unwrap_or(0);
        QuotaKey { source: counter(network >> 32 ^ host), network: counter(network) }
    }

    /// Returns the number of flows of a source that wait for an answer.
    #[inline]
    pub(super) fn pending(&self, counters: QuotaKey) -> u16 {
        self.sources.get(usize::from(counters.source)).copied().unwrap_or(0)
    }

    #[inline]
    pub(super) fn is_exhausted(&self, counters: QuotaKey, limits: &FlowLimits) -> bool {
        let network = self.networks.get(usize::from(counters.network)).copied().unwrap_or(0);
        self.pending(counters) >= limits.max_embryonic_per_source
            || network >= limits.max_embryonic_per_network
    }

    #[inline]
    pub(super) fn add(&mut self, counters: QuotaKey) {
        for counter in self.counters(counters).into_iter().flatten() {
            *counter = counter.saturating_add(1);
        }
    }

    #[inline]
    pub(super) fn remove(&mut self, counters: QuotaKey) {
        for counter in self.counters(counters).into_iter().flatten() {
            *counter = counter.saturating_sub(1);
        }
    }

    #[inline]
    fn counters(&mut self, counters: QuotaKey) -> [Option<&mut u16>; 2] {
        let Self { sources, networks } = self;
        [sources.get_mut(usize::from(counters.source)), networks.get_mut(usize::from(counters.network))]
    }
}

#[expect(clippy::cast_possible_truncation, reason = "splits a number into its halves")]
const fn halves(number: u128) -> [u64; 2] {
    [(number >> 64) as u64, number as u64]
}
