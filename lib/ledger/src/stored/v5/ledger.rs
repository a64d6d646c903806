//! The ledger as version 5 stores it.

use super::{
    Applied, AuthorityState, Decision, Decoys, Detection, Feeds, Models, Pauses, People, Policies, Quality,
    Registry,
};
use crate as ledger;
use crate::{
    parts,
    stored::{
        ByPrefix, Map,
        v3::{
            AllowlistEntry, Bouncer, Breaker, DecisionId, NeverBlockEntry, Offences, Prefix, Removals,
            RequestId, RolloutId, Rollouts, SetDigest, Timestamp,
        },
        v4::{Admins, AlertState, Audit, Claims, Clock, Contents, Relay},
    },
};

stored! {
    pub(crate) struct Ledger for ledger::Ledger {
        id: String,
        cluster: String,
        revision: u64,
        log_index: u64,
        now: Timestamp,
        decisions: Decisions,
        allowlist: ByPrefix<AllowlistEntry>,
        computed_never_block: Map<String, Vec<NeverBlockEntry>>,
        policies: Policies,
        registry: Registry,
        audit: Audit,
        request_cache: RequestCache,
        bouncers: Map<String, Bouncer>,
        removals: Removals,
        offences: Offences,
        rollouts: Rollouts,
        breaker: Breaker,
        clock: Clock,
        claims: Claims,
        detections: Detections,
        contents: Contents,
        alerts: AlertState,
        relay: Relay,
        people: People,
        admins: Admins,
        authorities: AuthorityState,
        first_version: Option<u16>,
        first_id: String,
        feeds: Feeds,
        decoys: Decoys,
        models: Models,
        pauses: Pauses,
        quality: Quality,
        quotas: Quotas,
    }
    without { forgotten = ledger::Forgotten::default(), suspects = netguard_suspects::Suspects::default(), access = ledger::Access::default(), hosts = ledger::hosts::Hosts::default(), backup_fetched_at = None, channels = ledger::channels::Channels::default() }
    derived { version, derived }
}

stored! {
    pub(crate) struct Decisions for parts::Decisions {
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
    pub(crate) enum EndReason for ledger::EndReason {
        Expired,
        Unblocked { by: String, reason: String },
        Allowlisted { prefix: Prefix },
        NeverBlock { owner: String },
        Replaced { by: DecisionId },
        Reverted { rollout: RolloutId, why: String },
        Evicted,
    }
}

stored! {
    pub(crate) struct RequestCache for parts::RequestCache {
        answers: Map<RequestId, Applied>,
        order: Map<u64, RequestId>,
        next: u64,
    }
}

stored! {
    pub(crate) struct Detections for parts::Detections { latest: Map<u64, Detection>, made_so_far: u64 }
}

stored! { pub(crate) enum Quota for parts::Quota { Proven, Forgeable, Networks } }
stored! { pub(crate) struct Charge for parts::Charge { witness: String, quota: Option<Quota> } }
stored! { pub(crate) struct Quotas for parts::Quotas { charges: Map<DecisionId, Charge> } derived { counts } }
