//! Rollouts, and the circuit breaker.

use crate::{
    breaker::{Breaker, Trip},
    rollouts::Rollouts,
    stored::standard::Map,
};
use netguard_core::{
    decision::DecisionId,
    rollout::{Rollout, RolloutId, RolloutState},
    time::Timestamp,
};
use std::collections::BTreeMap;

stored! { struct RolloutId(u64) }
stored! { enum RolloutState { Canary, All, Reverted, Empty } }

stored! {
    struct Rollout {
        id: RolloutId,
        state: RolloutState,
        what: String,
        opened_by: String,
        opened_at: Timestamp,
        canaries: Vec<String>,
        staged_at: Option<Timestamp>,
        decisions: u64,
        revision: u64,
        ended_at: Option<Timestamp>,
        why: String,
    }
}

stored! {
    struct Rollouts {
        pending: Map<RolloutId, Rollout>,
        past: Map<RolloutId, Rollout>,
        members: Map<DecisionId, RolloutId>,
        opened_so_far: u64,
        burst: Vec<(u64, u32)>,
    }
}

stored! { struct Breaker { trips: BTreeMap<String, Trip>, open_since: Option<Timestamp>, resets: u64 } }
stored! { struct Trip { at: Timestamp, why: String } }
