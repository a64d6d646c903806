//! Decisions that the judge proposes.

use netguard_core::{
    decision::{Behaviour, Decision, DecisionId, Origin, Proof, Score, SimulationCause, Target, Verb},
    kind::Kind,
    net::ServicePort,
    time::Timestamp,
    trace::TraceParent,
};
use std::{net::IpAddr, sync::Arc, time::Duration};

/// Maximum number of batches that a proposal names: enough to start an investigation, even of a slow scan with many
/// batches.
pub const MAX_BATCHES: usize = 8;

/// Identifies one batch of evidence.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BatchId {
    pub sensor: Arc<str>,
    pub epoch: u64,
    pub sequence: u64,
}

/// A decision that the judge proposes to the ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal {
    pub verb: Verb,
    pub target: Target,
    /// The strongest kind first.
    pub kinds: Vec<Kind>,
    pub score: Score,
    pub proof: Proof,
    /// Names, sorted; at most [`netguard_core::decision::MAX_SENSORS`].
    pub sensors: Vec<String>,
    /// The sensor that gave most of the evidence against the target.
    pub witness: Option<String>,
    pub sample_flows: Vec<String>,
    /// An explanation for people.
    pub reason: String,
    /// Duration for the first decision of this kind. The ledger extends it for repeated ones.
    pub ttl: Duration,
    /// Why the decision can only be shown, as far as the judge knows. The ledger may have further causes.
    pub simulated_because: Option<SimulationCause>,
    /// Trace of the evidence that crossed the threshold.
    pub trace: TraceParent,
    /// Earlier batches with evidence about the target, the newest of each sensor first; at most [`MAX_BATCHES`].
    pub batches: Vec<BatchId>,
    pub first_packet_at: Timestamp,
    pub threshold_at: Timestamp,
    /// The service that a source attacked, according to the strongest kind.
    pub service: Option<ServicePort>,
    pub behaviour: Option<Box<Behaviour>>,
    /// The addresses of the pods that served the source, and when, the latest one first.
    pub served_by: Vec<(IpAddr, Timestamp)>,
}

impl Proposal {
    /// Returns whether the decision can only be shown, as far as the judge knows.
    #[must_use]
    pub const fn is_simulated(&self) -> bool {
        self.simulated_because.is_some()
    }

    /// Converts the proposal to a decision for the ledger.
    #[must_use]
    pub fn into_decision(self, id: DecisionId, now: Timestamp) -> Decision {
        Decision {
            id,
            verb: self.verb,
            target: self.target,
            origin: if self.kinds.iter().any(|kind| kind.is_deception()) {
                Origin::Decoy
            } else {
                Origin::Detector
            },
            kinds: self.kinds,
            score: self.score,
            proof: self.proof,
            sensors: self.sensors,
            sample_flows: self.sample_flows,
            reason: self.reason,
            created_at: now,
            expires_at: now.saturating_add(self.ttl),
            revision: 0,
            trace: self.trace,
            simulated_because: self.simulated_because,
            first_packet_at: Some(self.first_packet_at),
            threshold_at: Some(self.threshold_at),
            service: self.service,
            behaviour: self.behaviour,
        }
    }
}
