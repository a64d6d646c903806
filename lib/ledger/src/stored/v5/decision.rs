//! Decisions, with the attacked service.

use crate::stored::{
    v3::{DecisionId, Origin, Proof, Protocol, Target, Timestamp, TraceParent, Verb},
    v4::{Kind, Score, SimulationCause},
};
use netguard_core::{decision, net};

stored! {
    pub struct ServicePort for net::ServicePort { protocol: Protocol, port: u16 }
}

stored! {
    pub struct Decision for decision::Decision {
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
        simulated_because: Option<SimulationCause>,
        first_packet_at: Option<Timestamp>,
        threshold_at: Option<Timestamp>,
        service: Option<ServicePort>,
    }
}
