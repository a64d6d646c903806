//! The live and the ended decisions, with their claims, offences and quotas.

use crate::{
    Claim, EndReason, EndedDecision, SetDigest,
    claims::Claims,
    decisions::Decisions,
    offences::{Offence, Offences},
    quotas::{Charge, Quota, Quotas},
    stored::standard::Map,
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin},
    kind::Kind,
    net::Prefix,
    rollout::RolloutId,
    time::Timestamp,
};

stored! {
    struct Decisions {
        live: Map<DecisionId, Decision>,
        ended: Map<u64, EndedDecision>,
        ended_so_far: u64,
        digest: SetDigest,
        new_by_second: Vec<(u64, u32)>,
        #[since(5, absent = Vec::new())]
        forgeable_by_second: Vec<(u64, u32)>,
        #[since(5, absent = Vec::new())]
        shields_by_second: Vec<(u64, u32)>,
    }
    derived { by_target, lengths, by_recency, evictable }
}

stored! { struct SetDigest { count: u64, hash: [u8; 16] } }
stored! { struct EndedDecision { decision: Decision, ended_at: Timestamp, why: EndReason } }

stored! {
    enum EndReason {
        Expired,
        Unblocked { by: String, reason: String },
        Allowlisted { prefix: Prefix },
        NeverBlock { owner: String },
        Replaced { by: DecisionId },
        Reverted { rollout: RolloutId, why: String },
        #[since(5)]
        Evicted,
    }
}

stored! { struct Claims { by_decision: Map<DecisionId, Vec<Claim>> } }
stored! { struct Claim { origin: Origin, reason: String, kind: Option<Kind>, until: Timestamp } }

stored! {
    struct Offences { by_source: Map<Prefix, Offence> }
    derived { by_end }
}

stored! { struct Offence { count: u32, until: Timestamp } }

stored! {
    struct Quotas { charges: Map<DecisionId, Charge> }
    derived { counts }
}

stored! { struct Charge { witness: String, quota: Option<Quota> } }
stored! { enum Quota { Proven, Forgeable, Networks } }
