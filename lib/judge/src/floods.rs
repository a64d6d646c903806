//! Finds the signature that distinguishes a flood from a service's other traffic.

use super::subject::SubjectState;
use netguard_core::{
    decision::Verb,
    evidence::{EvidenceRecord, Fact, PacketPattern},
    kind::Kind,
    net::Protocol,
    signature::{LengthRange, Packets, Signature},
    subject::Service,
    time::Timestamp,
};

/// Maximum number of shields with a signature for one service. A flood that changes more often is shielded without
/// one.
const MAX_SIGNATURES: usize = 4;
/// A part of a flood gets its own signature if it is larger than one part in this number.
const NOTABLE_FRACTION: u64 = 4;
/// Number of length classes, of sixteen, up to which packet lengths are used as a signature.
const MAX_LENGTH_CLASSES: u8 = 4;

/// Returns the signature for a shield: that of the largest part of the flood which is not shielded yet, otherwise the
/// one that shields it already. `observed` contains the signatures of all parts, the largest first.
pub(super) fn signature_to_shield(
    observed: &[Signature],
    state: &SubjectState,
    is_enforced: impl Fn(Kind) -> bool + Copy,
    now: Timestamp,
) -> Signature {
    let is_new = |signature: &&Signature| {
        !state.is_already_proposed((Verb::Shield, **signature, None), false, is_enforced, now)
    };
    let Some(signature) = observed.iter().find(is_new).or(observed.first()) else {
        return Signature::default();
    };
    match state.shield(signature, now) {
        Some(known) => known,
        None if state.shields(now).count() >= MAX_SIGNATURES => Signature::for_packets(signature.packets),
        None => *signature,
    }
}

/// Returns the signatures of all parts of a flood, the largest first. The default signature stands for packets that
/// have nothing in common.
pub(super) fn signatures(service: &Service, record: &EvidenceRecord) -> Vec<Signature> {
    let count = |fact| record.counters.get(fact);
    match service.protocol {
        Protocol::TCP => {
            let half_open = count(Fact::ServiceSyn).saturating_sub(count(Fact::ServiceHandshake));
            let web_load = count(Fact::ServiceExchange).saturating_add(count(Fact::ServiceSlowConnection));
            let parts = notable([
                (half_open, Packets::Any),
                (web_load, Packets::NewConnection),
                (count(Fact::HostStray), Packets::Stray),
                (count(Fact::HostUnsolicited), Packets::Unsolicited),
                (count(Fact::HostFragment), Packets::LaterFragment),
            ]);
            parts.map(Signature::for_packets).collect()
        }
        Protocol::UDP => {
            let unsolicited = count(Fact::HostUnsolicited);
            let datagrams = count(Fact::HostDatagram)
                .saturating_sub(count(Fact::HostAnswer))
                .saturating_add(count(Fact::HostUnanswered));
            // The patterns cover both, so the larger number decides what kind they are.
            let datagram_kind = if unsolicited > datagrams { Packets::Unsolicited } else { Packets::Any };
            let fragments = count(Fact::HostLaterFragment).saturating_add(count(Fact::HostFragment));
            let kinds =
                notable([(datagrams.max(unsolicited), datagram_kind), (fragments, Packets::LaterFragment)]);
            let signatures_of = |packets| match packets {
                Packets::LaterFragment => vec![Signature::for_packets(packets)],
                packets => datagram_signatures(&record.streams, packets),
            };
            kinds.flat_map(signatures_of).collect()
        }
        _ => {
            let messages = count(Fact::HostIcmp).saturating_sub(count(Fact::HostFragment));
            let kinds =
                notable([(messages, Packets::Any), (count(Fact::HostFragment), Packets::LaterFragment)]);
            kinds.map(Signature::for_packets).collect()
        }
    }
}

/// Returns the kind with the largest count, and all others with more than a fourth of the total. Returns the first
/// kind if nothing was counted.
fn notable<const N: usize>(mut counted: [(u64, Packets); N]) -> impl Iterator<Item = Packets> {
    // The sort is stable, so the first kind wins if nothing was counted.
    counted.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let all = counted.iter().fold(0_u64, |sum, (count, _)| sum.saturating_add(*count));
    let is_notable =
        move |(at, (count, _)): &(usize, (u64, Packets))| *at == 0 || *count > all / NOTABLE_FRACTION;
    counted.into_iter().enumerate().filter(is_notable).map(|(_, (_, packets))| packets)
}

/// Returns the signatures of datagrams with these patterns, the largest first; at least one.
pub(super) fn datagram_signatures(patterns: &[PacketPattern], packets: Packets) -> Vec<Signature> {
    let mut patterns = patterns.to_vec();
    patterns.sort_by_key(|pattern| std::cmp::Reverse(pattern.packets));
    let mut signatures: Vec<Signature> = patterns
        .iter()
        .map(|pattern| {
            let lengths = LengthRange::covering(pattern.shortest, pattern.longest);
            match pattern.source_port {
                0 if lengths.width() > MAX_LENGTH_CLASSES => Signature::default(),
                // Without a common source port they are no answers of a server.
                0 => Signature { lengths, ..Signature::default() },
                // The answers of a server may have any length from the shortest one on.
                source_port if packets == Packets::Unsolicited => {
                    let lengths = LengthRange::covering(lengths.bounds().0, u16::MAX);
                    Signature { source_port, lengths, packets }
                }
                source_port => Signature { source_port, lengths, packets: Packets::Any },
            }
        })
        .collect();
    if signatures.is_empty() {
        signatures.push(Signature::default());
    }
    signatures
}
