//! A decision, with its target and its score.

use crate::stored::format::{Changed, Format, Writer, next};
use netguard_core::{
    decision::{
        Behaviour, Decision, DecisionId, Origin, Ports, Proof, Score, ScorePart, SimulationCause, Target,
        Trait, Verb, split_reason_text,
    },
    kind::Kind,
    net::{Prefix, ServicePort},
    signature::{Flood, LengthRange, Packets, Signature},
    subject::Service,
    time::Timestamp,
    trace::TraceParent,
};
use serde::de::SeqAccess;
use std::net::IpAddr;

stored! { struct DecisionId(u128) }
stored! { enum Verb { Shield, Throttle, Block } }
stored! { enum Origin { Detector, Admin, Feed, Decoy, Import } }
stored! { enum Proof { None, Handshake, Application, Decoy } }

/// The fields of a decision.
pub(in crate::stored) struct DecisionFields;

stored! {
    struct Decision as DecisionFields {
        id: DecisionId,
        verb: Verb,
        target: Target,
        origin: Origin,
        kinds: Vec<Kind>,
        score: Score,
        proof: Proof,
        sensors: Vec<String>,
        sample_flows: Vec<String>,
        reason: String,
        created_at: Timestamp,
        expires_at: Timestamp,
        revision: u64,
        trace: TraceParent,
        simulated_because: Changed<4, SimulatedFlag, Option<SimulationCause>>,
        first_packet_at: Option<Timestamp>,
        threshold_at: Option<Timestamp>,
        #[since(5, absent = None)]
        service: Option<ServicePort>,
        #[since(5, absent = None)]
        behaviour: Option<Box<Behaviour>>,
    }
}

/// Version 3 stores the cause of a simulation at the end of the reason.
impl Format for Decision {
    type Domain = Self;

    fn write<W: Writer>(decision: &Self, version: u16, writer: &mut W) -> Result<(), W::Error> {
        if version == 3 {
            let decision = Self { reason: decision.reason_text().into_owned(), ..decision.clone() };
            return DecisionFields::write(&decision, version, writer);
        }
        DecisionFields::write(decision, version, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self, R::Error> {
        let decision = DecisionFields::read(version, reader)?;
        Ok(if version == 3 { with_cause_from_reason(decision) } else { decision })
    }
}

/// Moves the cause of a simulation from the end of the reason to its own field.
pub(in crate::stored) fn with_cause_from_reason(decision: Decision) -> Decision {
    let is_simulated = decision.is_simulated();
    let (reason, simulated_because) = split_reason_text(decision.reason, is_simulated, &decision.target);
    Decision { reason, simulated_because, ..decision }
}

/// Whether a decision is simulated. The cause that is read is a placeholder, which [`with_cause_from_reason`]
/// replaces.
pub(in crate::stored) struct SimulatedFlag;

impl Format for SimulatedFlag {
    type Domain = Option<SimulationCause>;

    fn write<W: Writer>(cause: &Self::Domain, _: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(&cause.is_some())
    }

    fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        let is_simulated: bool = next(reader)?;
        Ok(is_simulated.then_some(SimulationCause::Policy))
    }
}

stored! {
    enum SimulationCause {
        Policy,
        NoService,
        SingleSensor { sensor: String, limit: u32 },
        ForeignService { sensor: String, address: IpAddr, owner: String },
        CircuitBreaker,
        DecisionLimit { per_minute: u32 },
        ReportOnlyRule,
        #[since(5)]
        SensorQuota { sensor: String, limit: u32 },
    }
}

stored! {
    struct Behaviour {
        techniques: Vec<String>,
        traits: Vec<Trait>,
        workloads: Vec<String>,
        #[since(6, absent = false)]
        is_user: bool,
        #[since(6, absent = false)]
        had_successes: bool,
        #[since(8, absent = Vec::new())]
        attacked_pods: Vec<String>,
    }
}

stored! { struct Trait { kind: String, text: String } }

stored! {
    enum Target {
        Source(prefix: Prefix),
        Service(service: Service),
        Flood(flood: Flood),
        #[since(6)]
        SourceAt(ports: Ports, prefix: Prefix),
    }
}

stored! { enum Ports { Web, Mail, Ssh, One(port: u16), Outgoing } }
stored! { struct Flood { service: Service, signature: Signature } }
stored! { struct Signature { source_port: u16, lengths: LengthRange, packets: Packets } }
stored! { struct LengthRange(u8) }
stored! { enum Packets { Any, Unsolicited, Stray, LaterFragment, NewConnection } }
stored! { struct Score { total_milli: u64, parts: Vec<ScorePart> } }

stored! {
    struct ScorePart {
        kind: Kind,
        measured: u64,
        threshold: u64,
        weight: u32,
        sensors: u32,
        points_milli: u64,
    }
}
