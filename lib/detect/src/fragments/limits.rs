//! Limits and counters of reassembly.

use std::time::Duration;

/// What a Linux host drops after a malformed IPv6 fragment: one that is not the last and whose length is not
/// a multiple of 8, or one that ends beyond the longest payload.
///
/// Before Linux 7, `ip6_frag_queue` dropped only the fragment. Since then, and on every host whose firewall
/// tracks connections (`nf_ct_frag6_queue`), the fragments received before are dropped too.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MalformedFragment {
    #[default]
    DropsDatagram,
    DropsFragment,
}

/// Limits for incomplete datagrams.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FragmentLimits {
    /// Maximum number of incomplete datagrams. With 100,000 spoofed fragments per second, 4,096 keep each one
    /// for 40 ms; the fragments of a real datagram arrive within a few milliseconds.
    pub max_datagrams: usize,
    /// Maximum memory in bytes, bookkeeping included, as `ipfrag_high_thresh` in Linux.
    pub max_bytes: usize,
    /// How long after its first fragment a datagram times out, as `ipfrag_time` and `ip6frag_time` in Linux.
    pub ipv4_timeout: Duration,
    pub ipv6_timeout: Duration,
    /// The behaviour of the hosts that receive these packets.
    pub malformed_ipv6: MalformedFragment,
}

impl Default for FragmentLimits {
    fn default() -> Self {
        Self {
            max_datagrams: 4_096,
            max_bytes: 4 << 20,
            ipv4_timeout: Duration::from_secs(30),
            ipv6_timeout: Duration::from_secs(60),
            malformed_ipv6: MalformedFragment::default(),
        }
    }
}

/// Counters since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FragmentCounts {
    /// Datagrams reassembled.
    pub reassembled: u64,
    /// Fragments ignored because their data had been received already.
    pub duplicates: u64,
    /// Datagrams discarded because fragments overlap.
    pub overlaps: u64,
    /// Datagrams discarded because fragments contradict each other about the end, or contain no data.
    pub contradictions: u64,
    /// Datagrams discarded because they exceed the maximum packet length.
    pub oversized: u64,
    /// IPv6 fragments rejected under RFC 8200 section 4.5: too short for the transport header, or a length
    /// that is not a multiple of 8.
    pub refused: u64,
    /// First fragments that end within the transport header (RFC 1858). Only attempts to evade inspection
    /// send them.
    pub tiny: u64,
    /// Datagrams whose fragments did not all arrive in time.
    pub timed_out: u64,
    /// Datagrams evicted because a limit was reached.
    pub evicted: u64,
}

impl FragmentCounts {
    /// Returns every counter with its stable name, and whether it means that traffic was lost to analysis.
    #[must_use]
    pub fn named(&self) -> [(&'static str, u64, bool); 9] {
        [
            ("fragment.reassembled", self.reassembled, false),
            ("fragment.duplicate", self.duplicates, false),
            ("fragment.overlap", self.overlaps, false),
            ("fragment.contradiction", self.contradictions, false),
            ("fragment.oversized", self.oversized, false),
            ("fragment.refused", self.refused, false),
            ("fragment.tiny", self.tiny, false),
            ("fragment.timed_out", self.timed_out, false),
            ("fragment.evicted", self.evicted, true),
        ]
    }
}
