//! Decisions and detections, with the attacked service, techniques and traits.

use crate::stored::{
    v3::{DecisionId, Origin, Proof, Protocol, Target, Timestamp, TraceParent, Verb},
    v4::{Kind, Score, Subject},
};
use netguard_core::{decision, net};
use std::net::IpAddr;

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
        behaviour: Option<Box<Behaviour>>,
    }
}

stored! {
    pub enum SimulationCause for decision::SimulationCause {
        Policy,
        NoService,
        SingleSensor { sensor: String, limit: u32 },
        ForeignService { sensor: String, address: IpAddr, owner: String },
        CircuitBreaker,
        DecisionLimit { per_minute: u32 },
        ReportOnlyRule,
        SensorQuota { sensor: String, limit: u32 },
    }
}

stored! {
    pub struct Behaviour for decision::Behaviour { techniques: Vec<String>, traits: Vec<Trait>, workloads: Vec<String> }
    without { is_user = false, had_successes = false }
}

stored! {
    pub struct Trait for decision::Trait { kind: String, text: String }
}

stored! {
    pub struct Detection for decision::Detection {
        subject: Subject,
        kinds: Vec<Kind>,
        score: Score,
        sensors: Vec<String>,
        sources: Vec<IpAddr>,
        reason: String,
        first_packet_at: Timestamp,
        detected_at: Timestamp,
        pack_techniques: Vec<String>,
    }
}
