//! Decisions with scoped blocks, and the types that contain them.

use crate::{
    self as ledger,
    stored::{
        Map,
        v3::{
            DecisionId, Flood, Origin, Prefix, Proof, RequestId, Rollout, Service, SetDigest, Timestamp,
            TokenId, TraceParent, Verb,
        },
        v4::{ContentItem, Kind, ReportedNetworks, Score},
        v5::{
            Allowed, EndReason, FeedOutcome, Imported, ModelChange, Refusal, Role, ServicePort,
            SimulationCause, Trait,
        },
    },
};
use netguard_core::decision;

stored! { pub enum Ports for decision::Ports { Web, Mail, Ssh, One(port: u16), Outgoing } }

stored! {
    pub enum Target for decision::Target {
        Source(prefix: Prefix),
        Service(service: Service),
        Flood(flood: Flood),
        SourceAt(ports: Ports, prefix: Prefix),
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
        service: Option<ServicePort>,
        behaviour: Option<Box<Behaviour>>,
    }
}

stored! {
    pub struct Behaviour for decision::Behaviour { techniques: Vec<String>, traits: Vec<Trait>, workloads: Vec<String>, is_user: bool, had_successes: bool }
}

stored! {
    pub(crate) struct Decisions for ledger::decisions::Decisions {
        live: Map<DecisionId, Decision>,
        ended: Map<u64, EndedDecision>,
        ended_so_far: u64,
        digest: SetDigest,
        new_by_second: Vec<(u64, u32)>,
        forgeable_by_second: Vec<(u64, u32)>,
        shields_by_second: Vec<(u64, u32)>,
    }
    derived { by_target, lengths, by_recency, evictable }
}

stored! {
    pub(crate) struct EndedDecision for ledger::EndedDecision {
        decision: Decision,
        ended_at: Timestamp,
        why: EndReason,
    }
}

stored! {
    pub(crate) struct RequestCache for ledger::request_cache::RequestCache {
        answers: Map<RequestId, Applied>,
        order: Map<u64, RequestId>,
        next: u64,
    }
}

stored! {
    pub struct Applied for ledger::Applied {
        log_index: u64,
        revision: u64,
        outcome: Result<Outcome, Refusal>,
    }
}

stored! {
    pub enum Outcome for ledger::Outcome {
        Decisions(decisions: Vec<Decision>),
        Unchanged,
        Done,
        Token { id: TokenId, expires_at: Timestamp },
        Enrolled { role: Role, agent: String, node_id: Option<u64> },
        PolicyVersion(version: u64),
        Expired { decisions: u64, allowlist: u64, tokens: u64 },
        Imported(imported: Imported),
        Rollout(rollout: Box<Rollout>),
        Breaker { open: bool },
        Allowed(allowed: Allowed),
        Pruned(agents: u64),
        Networks { unconfirmed: ReportedNetworks },
        Released(decision: Box<Decision>),
        Content(item: Box<ContentItem>),
        Lifted { count: u64, first: Vec<Decision> },
        Created(number: u64),
        Feed(feed: FeedOutcome),
        Models(changes: Vec<ModelChange>),
        Detected(detection: Box<crate::stored::v5::Detection>),
    }
}
