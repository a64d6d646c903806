//! Decisions and their scores.

use super::{
    ConvertError, MAX_FLOW_ID_BYTES, at_most, decision_id,
    enumerations::{origin, proof, verb},
    known_time, name, optional_time, required,
    scalar::visible,
    text, wire_time,
};
use crate::v1;
use netguard_core::{
    decision::{
        Claim, Decision, MAX_KINDS, MAX_SAMPLE_FLOWS, MAX_SENSORS, Score, ScorePart, Target, Verb,
        split_reason_text,
    },
    kind::{Kind, MAX_RULE_NAME},
    trace::TraceParent,
};

/// Reads the name of a kind. Names of removed rules and of newer versions are kept.
pub(super) fn kind(name: &str) -> Result<Kind, ConvertError> {
    visible("kind", name.to_owned(), MAX_RULE_NAME).map(|name| Kind::from_name(&name))
}

/// Checks that the target of a shield is a service, and that of the other verbs a source.
pub(super) fn verb_fits(verb: Verb, target: &Target) -> Result<(), ConvertError> {
    match (verb, target) {
        (Verb::Shield, Target::Service(_) | Target::Flood(_))
        | (Verb::Block | Verb::Throttle, Target::Source(_))
        | (Verb::Block, Target::SourceAt(..)) => Ok(()),
        _ => Err(ConvertError::VerbTarget),
    }
}

impl TryFrom<v1::Score> for Score {
    type Error = ConvertError;

    fn try_from(wire: v1::Score) -> Result<Self, ConvertError> {
        at_most("score.parts", wire.parts.len(), MAX_KINDS)?;
        let parts = wire.parts.into_iter().map(ScorePart::try_from).collect::<Result<_, _>>()?;
        Ok(Self { total_milli: wire.total_milli, parts })
    }
}

impl From<Score> for v1::Score {
    fn from(score: Score) -> Self {
        Self { total_milli: score.total_milli, parts: score.parts.into_iter().map(Into::into).collect() }
    }
}

impl TryFrom<v1::ScorePart> for ScorePart {
    type Error = ConvertError;

    fn try_from(wire: v1::ScorePart) -> Result<Self, ConvertError> {
        Ok(Self {
            kind: kind(&wire.kind)?,
            measured: wire.measured,
            threshold: wire.threshold,
            weight: wire.weight,
            sensors: wire.sensors,
            points_milli: wire.points_milli,
        })
    }
}

impl From<ScorePart> for v1::ScorePart {
    fn from(part: ScorePart) -> Self {
        Self {
            kind: part.kind.name().to_owned(),
            measured: part.measured,
            threshold: part.threshold,
            weight: part.weight,
            sensors: part.sensors,
            points_milli: part.points_milli,
        }
    }
}

impl TryFrom<v1::Decision> for Decision {
    type Error = ConvertError;

    fn try_from(wire: v1::Decision) -> Result<Self, ConvertError> {
        at_most("decision.kinds", wire.kinds.len(), MAX_KINDS)?;
        at_most("decision.sensors", wire.sensors.len(), MAX_SENSORS)?;
        let verb = verb(wire.verb)?;
        let target = match Target::try_from(required("decision.target", wire.target)?)? {
            Target::Source(source) if !wire.ports.is_empty() => {
                Target::SourceAt(super::net::ports(&wire.ports)?, source)
            }
            target => target,
        };
        verb_fits(verb, &target)?;
        let created_at = known_time("decision.created_at", wire.created_at)?;
        let expires_at = known_time("decision.expires_at", wire.expires_at)?;
        if expires_at < created_at {
            return Err(ConvertError::Order { field: "decision.expires_at", other: "decision.created_at" });
        }
        let (reason, simulated_because) =
            split_reason_text(text("decision.reason", wire.reason)?, wire.simulated, &target);
        Ok(Self {
            id: decision_id("decision.id", &wire.id)?,
            verb,
            target,
            origin: origin(wire.origin)?,
            kinds: wire.kinds.iter().map(|name| kind(name)).collect::<Result<_, _>>()?,
            score: wire.score.unwrap_or_default().try_into()?,
            proof: proof(wire.proof)?,
            sensors: wire
                .sensors
                .into_iter()
                .map(|sensor| name("decision.sensors", sensor))
                .collect::<Result<_, _>>()?,
            sample_flows: sample_flows(wire.sample_flows)?,
            reason,
            created_at,
            expires_at,
            revision: wire.revision,
            trace: TraceParent::parse(&wire.traceparent),
            simulated_because,
            first_packet_at: optional_time("decision.first_packet_at", wire.first_packet_at)?,
            threshold_at: optional_time("decision.threshold_at", wire.threshold_at)?,
            // The message has only its name, which stands for several ports.
            service: None,
            behaviour: None,
        })
    }
}

fn sample_flows(flows: Vec<String>) -> Result<Vec<String>, ConvertError> {
    at_most("flows", flows.len(), MAX_SAMPLE_FLOWS)?;
    flows.into_iter().map(|flow| visible("flows", flow, MAX_FLOW_ID_BYTES)).collect()
}

impl From<Claim> for v1::Claim {
    fn from(claim: Claim) -> Self {
        Self {
            origin: v1::Origin::from(claim.origin).into(),
            reason: claim.reason,
            kind: claim.kind.map_or_else(String::new, |kind| kind.name().to_owned()),
            until: claim.until.as_micros(),
        }
    }
}

impl From<Decision> for v1::Decision {
    fn from(decision: Decision) -> Self {
        let (reason, simulated) = (decision.reason_text().into_owned(), decision.is_simulated());
        let service = decision.service_name().unwrap_or_default();
        Self {
            id: decision.id.0.to_be_bytes().to_vec(),
            verb: v1::Verb::from(decision.verb).into(),
            target: Some(decision.target.source().map_or(decision.target, Target::Source).into()),
            ports: decision.target.ports().map(|it| it.to_string()).unwrap_or_default(),
            origin: v1::Origin::from(decision.origin).into(),
            kinds: decision.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score: Some(decision.score.into()),
            proof: v1::Proof::from(decision.proof).into(),
            sensors: decision.sensors,
            sample_flows: decision.sample_flows,
            reason,
            created_at: decision.created_at.as_micros(),
            expires_at: decision.expires_at.as_micros(),
            revision: decision.revision,
            traceparent: decision.trace.as_str().to_owned(),
            simulated,
            first_packet_at: wire_time(decision.first_packet_at),
            threshold_at: wire_time(decision.threshold_at),
            held_by_rollout: 0,
            holes: Vec::new(),
            closed_services: Vec::new(),
            closed_endpoints: Vec::new(),
            witness: String::new(),
            claims: Vec::new(),
            service,
            location: None,
            lifted_at: 0,
        }
    }
}
