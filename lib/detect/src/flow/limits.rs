//! Limits and counters of the flow table.

use std::time::Duration;

/// Number of flows to keep, and for how long. Timeouts run on the packets' own time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FlowLimits {
    /// Two-way flows. 131,072 × 356 bytes = 47 MB when full; memory is allocated as flows are added.
    pub max_flows: usize,
    /// Half-open, one-way and failed flows. 65,536 store every handshake for 0.4 s at 150,000 spoofed SYNs a second.
    pub max_embryonic: usize,
    /// Unanswered first packets and half-open connections of one source. A scanner that tries all ports of a silent
    /// host at 800 a second stays below this limit; a source that would fill the table does not.
    pub max_embryonic_per_source: u16,
    /// The same limit for a /24 of IPv4 or a /64 of IPv6, within which one host may have every address.
    pub max_embryonic_per_network: u16,
    /// Time after which a first packet counts as unanswered. TCP retransmits a SYN after 1 s (RFC 6298), so neither
    /// one lost SYN nor a slow answer is a failure.
    pub answer_timeout: Duration,
    /// Time after which a handshake counts as half-open. SYN-ACKs are retransmitted after 1 and 3 s.
    pub handshake_timeout: Duration,
    /// For how long a failed attempt is remembered, so that a retransmission does not count again.
    pub settled_timeout: Duration,
    /// Idle timeout of connections (Suricata's default for established TCP) and of two-way datagrams.
    pub idle_timeout: Duration,
    pub datagram_idle_timeout: Duration,
    /// For how long a closed connection is remembered, so that late segments belong to it.
    pub closed_timeout: Duration,
    /// Interval at which a flow that does not end is reported.
    pub active_timeout: Duration,
}

impl Default for FlowLimits {
    fn default() -> Self {
        Self {
            max_flows: 131_072,
            max_embryonic: 65_536,
            max_embryonic_per_source: 2_048,
            max_embryonic_per_network: 8_192,
            answer_timeout: Duration::from_millis(2_500),
            handshake_timeout: Duration::from_secs(5),
            settled_timeout: Duration::from_secs(60),
            idle_timeout: Duration::from_secs(600),
            datagram_idle_timeout: Duration::from_secs(60),
            closed_timeout: Duration::from_secs(10),
            active_timeout: Duration::from_secs(1_800),
        }
    }
}

/// Counters of evicted flows and ignored packets since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FlowCounts {
    pub evicted_embryonic: u64,
    pub evicted_two_way: u64,
    pub source_quota: u64,
    pub stray_syn_ack: u64,
    pub stray_reset: u64,
    pub bad_sequence: u64,
    pub fragments: u64,
    pub clock_went_back: u64,
    /// Number of times that the limit on embryonic flows was exceeded and an emergency began, and that one ended.
    pub emergencies: u64,
    pub emergencies_ended: u64,
    /// Attempts dropped before their timeout in an emergency, because their source made only one.
    pub dropped_early: u64,
}

impl FlowCounts {
    /// Returns each counter with its metric name, and whether an increase means that something was missed.
    #[must_use]
    pub fn named(&self) -> [(&'static str, u64, bool); 11] {
        [
            ("flow.evicted_embryonic", self.evicted_embryonic, true),
            ("flow.evicted_two_way", self.evicted_two_way, true),
            ("flow.source_quota", self.source_quota, true),
            ("flow.stray_syn_ack", self.stray_syn_ack, false),
            ("flow.stray_reset", self.stray_reset, false),
            ("flow.bad_sequence", self.bad_sequence, false),
            ("flow.fragment_without_ports", self.fragments, false),
            ("flow.clock_went_back", self.clock_went_back, false),
            ("flow.emergency_began", self.emergencies, false),
            ("flow.emergency_ended", self.emergencies_ended, false),
            ("flow.hurried", self.dropped_early, true),
        ]
    }
}
