//! Decisions. Kinds are stored by name, so that rules of packs have one too and no later kind shifts the others.

use crate::stored::{
    NeedsUpgrade, Stored,
    v3::{DecisionId, Origin, Proof, Target, Timestamp, TraceParent, Verb},
};
use netguard_core::{decision, kind};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The name of a kind.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Kind(String);

impl Stored for Kind {
    type Domain = kind::Kind;

    fn store(domain: &kind::Kind) -> Result<Self, NeedsUpgrade> {
        Ok(Self(domain.name().to_owned()))
    }

    fn restore(self) -> kind::Kind {
        kind::Kind::from_name(&self.0)
    }
}

stored! {
    pub struct Score for decision::Score { total_milli: u64, parts: Vec<ScorePart> }
}

stored! {
    pub struct ScorePart for decision::ScorePart {
        kind: Kind,
        measured: u64,
        threshold: u64,
        weight: u32,
        sensors: u32,
        points_milli: u64,
    }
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
    }
    without { service = None::<netguard_core::net::ServicePort>, behaviour = None::<Box<decision::Behaviour>> }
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
    }
    without { SensorQuota }
}
