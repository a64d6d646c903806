//! Makes the message of a past decision from its event and from what happened to it afterwards.

use crate::service::past_query::write_location;
use netguard_core::{
    decision::{Origin, Proof, Target},
    event::{EventDecision, EventTarget},
    signature::{Flood, LengthRange, Packets, Signature},
};
use netguard_proto::{convert::wire_time, v1};
use netguard_report::Listed;

/// Returns `None` for a target that only another version knows.
pub(super) fn write_decision(listed: &Listed, event: EventDecision) -> Option<v1::Decision> {
    let origin = Origin::ALL.into_iter().find(|origin| Some(origin.name()) == event.origin.as_deref());
    let decision = v1::Decision {
        id: listed.position.id.to_be_bytes().to_vec(),
        verb: v1::Verb::from(event.verb).into(),
        target: Some(target(&event.target)?.into()),
        ports: event.ports.unwrap_or_default(),
        origin: v1::Origin::from(origin.unwrap_or(Origin::Detector)).into(),
        score: Some(v1::Score::default()),
        proof: v1::Proof::from(Proof::None).into(),
        reason: listed.list.clone(),
        created_at: listed.position.at,
        expires_at: listed.expires_at.max(listed.position.at),
        service: listed.service.clone(),
        location: write_location(listed.location.clone()),
        lifted_at: listed.lifted_at.unwrap_or(0),
        ..v1::Decision::default()
    };
    // The events of an import have no details.
    let Some(details) = event.details.map(|details| *details) else { return Some(decision) };
    let proofs = [Proof::Handshake, Proof::Application, Proof::Decoy];
    let proof = proofs.into_iter().find(|proof| proof.name() == details.proof);
    let parts = details.score_parts.into_iter().map(|part| v1::ScorePart {
        kind: part.kind,
        measured: part.measured,
        threshold: part.threshold,
        weight: part.weight,
        sensors: part.sensors,
        points_milli: part.points_milli,
    });
    Some(v1::Decision {
        kinds: details.kinds,
        score: Some(v1::Score { total_milli: details.score_milli, parts: parts.collect() }),
        proof: v1::Proof::from(proof.unwrap_or_default()).into(),
        sensors: details.sensors,
        sample_flows: details.sample_flows,
        reason: details.reason,
        revision: details.decision_revision,
        simulated: details.simulated,
        first_packet_at: wire_time(details.first_packet_at),
        threshold_at: wire_time(details.threshold_at),
        ..decision
    })
}

fn target(target: &EventTarget) -> Option<Target> {
    match target {
        EventTarget::Source(prefix) => Some(Target::Source(*prefix)),
        EventTarget::Service(service) => Some(Target::Service(*service)),
        EventTarget::Flood { service, packets } => Some(match signature(packets) {
            Some(signature) => Target::Flood(Flood { service: *service, signature }),
            None => Target::Service(*service),
        }),
        EventTarget::Other(_) => None,
    }
}

/// Returns the signature with this description, which is all that events have of it. Descriptions never change.
fn signature(description: &str) -> Option<Signature> {
    let port =
        description.split_once(" from port ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    let source_port = port.unwrap_or(0);
    let begins = |packets: &Packets| description.starts_with(&Signature::for_packets(*packets).to_string());
    let packets = Packets::ALL.into_iter().find(begins)?;
    // Each range has two numbers. This finds the one that has the higher class in the upper half, as all signatures do.
    let mut all =
        (0..=u8::MAX).rev().map(|lengths| Signature { source_port, lengths: LengthRange(lengths), packets });
    all.find(|signature| signature.to_string() == description)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_found_by_its_description() {
        let ranges = [LengthRange::ANY, LengthRange::covering(60, 60), LengthRange::covering(468, 9_000)];
        for (packets, source_port) in Packets::ALL.into_iter().zip([0, 53, 0, 123, 0]) {
            for lengths in ranges {
                let known = Signature { source_port, lengths, packets };
                assert_eq!(signature(&known.to_string()), Some(known));
            }
        }
        assert_eq!(signature("packets of a newer version"), None);
    }
}
