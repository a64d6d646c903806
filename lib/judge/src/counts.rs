//! The counters of a subject in a sub-window.

use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    net::is_used_by_programs,
    subject::Subject,
};
use serde::{Deserialize, Serialize};

/// Counters of the facts that the policy's measures use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Counts {
    /// Failed attempts: refused, unanswered, half-open, and stealth probes.
    pub(super) failed: u64,
    /// Successful attempts: completed handshakes, and first datagrams beyond those that failed.
    pub(super) succeeded: u64,
    /// Short sessions with login services, proven by their handshakes.
    pub(super) short_sessions: u64,
    /// Those of the short sessions that were with databases, where mostly programs log in.
    pub(super) by_programs: u64,
    /// Proven connections without payload.
    pub(super) empty_sessions: u64,
    /// Connections with payload in both directions that are no refused logins, including those before the first
    /// failure.
    pub(super) payload_sessions: u64,
    pub(super) syns: u64,
    pub(super) syn_acks: u64,
    pub(super) handshakes: u64,
    /// For a service only; refused attempts of a source are counted in `failed`.
    pub(super) refused: u64,
    /// For a host, over UDP: first datagrams, those answered, further datagrams of flows without an answer, and
    /// unsolicited answers.
    pub(super) datagrams: u64,
    pub(super) answers: u64,
    pub(super) unanswered: u64,
    pub(super) unsolicited: u64,
    pub(super) icmp: u64,
    /// For a host, over TCP: segments that belong to no connection.
    pub(super) strays: u64,
    /// Over UDP: later fragments of datagrams that were never completed.
    pub(super) later_fragments: u64,
    /// Over UDP: their first fragments; over other protocols: all fragments of incomplete packets.
    pub(super) other_fragments: u64,
    /// Over UDP: those of `datagrams` that many hosts send from the same port.
    pub(super) same_port: u64,
    /// For an address: claims by another MAC address than that of its owner.
    pub(super) claims: u64,
    /// For a source: distinct IP protocols that failed.
    pub(super) protocols: u64,
    /// For a source: ARP requests, of which each is for one address.
    pub(super) arp_requests: u64,
}

impl Counts {
    pub(super) fn of(record: &EvidenceRecord) -> Self {
        let count = |fact| record.counters.get(fact);
        let failed = [Fact::Refused, Fact::Silent, Fact::HalfOpen, Fact::StealthProbe]
            .into_iter()
            .fold(0u64, |sum, fact| sum.saturating_add(count(fact)));
        let short = |counts: fn(u16) -> bool| {
            let shapes = record.shapes.iter().filter(|shape| counts(shape.port));
            shapes.fold(0u64, |sum, shape| sum.saturating_add(shape.short_sessions))
        };
        let proven = record.proof >= Proof::Handshake;
        Self {
            failed,
            succeeded: count(Fact::Handshake).saturating_add(count(Fact::UdpAttempt).saturating_sub(failed)),
            // Sessions without proof may be forged and do not count.
            short_sessions: if proven { short(|_| true) } else { 0 },
            by_programs: if proven { short(is_used_by_programs) } else { 0 },
            empty_sessions: if proven { count(Fact::EmptySession) } else { 0 },
            payload_sessions: count(Fact::PayloadSession).saturating_sub(short(|_| true)),
            syns: count(Fact::ServiceSyn),
            syn_acks: count(Fact::ServiceSynAck),
            handshakes: count(Fact::ServiceHandshake),
            refused: if matches!(record.subject, Subject::Service(_)) { count(Fact::Refused) } else { 0 },
            datagrams: count(Fact::HostDatagram),
            answers: count(Fact::HostAnswer),
            unanswered: count(Fact::HostUnanswered),
            unsolicited: count(Fact::HostUnsolicited),
            icmp: count(Fact::HostIcmp),
            strays: count(Fact::HostStray),
            later_fragments: count(Fact::HostLaterFragment),
            other_fragments: count(Fact::HostFragment),
            same_port: count(Fact::HostSamePort),
            claims: count(Fact::HostClaim),
            protocols: count(Fact::ProtocolProbe),
            arp_requests: count(Fact::ArpRequest),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn add(&mut self, other: &Self) {
        let fields = [
            (&mut self.failed, other.failed),
            (&mut self.succeeded, other.succeeded),
            (&mut self.short_sessions, other.short_sessions),
            (&mut self.by_programs, other.by_programs),
            (&mut self.empty_sessions, other.empty_sessions),
            (&mut self.payload_sessions, other.payload_sessions),
            (&mut self.syns, other.syns),
            (&mut self.syn_acks, other.syn_acks),
            (&mut self.handshakes, other.handshakes),
            (&mut self.refused, other.refused),
            (&mut self.datagrams, other.datagrams),
            (&mut self.answers, other.answers),
            (&mut self.unanswered, other.unanswered),
            (&mut self.unsolicited, other.unsolicited),
            (&mut self.icmp, other.icmp),
            (&mut self.strays, other.strays),
            (&mut self.later_fragments, other.later_fragments),
            (&mut self.other_fragments, other.other_fragments),
            (&mut self.same_port, other.same_port),
            (&mut self.claims, other.claims),
            (&mut self.protocols, other.protocols),
            (&mut self.arp_requests, other.arp_requests),
        ];
        for (own, added) in fields {
            *own = own.saturating_add(added);
        }
    }
}

/// One counter for each fact of [`Fact::STANDALONE`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StandaloneCounts([u32; Fact::STANDALONE.len()]);

impl Default for StandaloneCounts {
    fn default() -> Self {
        Self([0; Fact::STANDALONE.len()])
    }
}

impl StandaloneCounts {
    /// Returns the count of a fact, or 0 if it is none of these.
    pub(super) fn get(&self, fact: Fact) -> u64 {
        let at = STANDALONE_POSITIONS.get(fact as usize).copied().unwrap_or(usize::MAX);
        self.0.get(at).copied().map_or(0, u64::from)
    }

    pub(super) fn add(&mut self, fact: Fact, count: u32) {
        let at = STANDALONE_POSITIONS.get(fact as usize).copied().unwrap_or(usize::MAX);
        if let Some(own) = self.0.get_mut(at) {
            *own = own.saturating_add(count);
        }
    }
}

/// Position of each fact in [`StandaloneCounts`].
const STANDALONE_POSITIONS: [usize; Fact::ALL.len()] = {
    let (mut places, mut at) = ([usize::MAX; Fact::ALL.len()], 0);
    while at < Fact::STANDALONE.len() {
        places[Fact::STANDALONE[at] as usize] = at;
        at += 1;
    }
    places
};

/// Returns the standalone facts that a record counts. Facts about outside sources count only with proof, unless they
/// are defined as unproven; facts about monitored hosts and their load need none.
pub(super) fn standalone_counts(record: &EvidenceRecord) -> impl Iterator<Item = (Fact, u32)> {
    let is_proven = record.proof >= Proof::Handshake;
    let counted = record.counters.iter().filter(move |(fact, _)| is_proven || fact.needs_no_proof());
    let standalone = counted.filter(|(fact, _)| Fact::STANDALONE.contains(fact));
    standalone.map(|(fact, count)| (fact, u32::try_from(count).unwrap_or(u32::MAX)))
}
