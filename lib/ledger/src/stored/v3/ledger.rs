//! The state of the ledger, as snapshots contain it.

use super::{
    Applied, Decision, DecisionId, NeverBlockEntry, Origin, Policy, Prefix, RequestId, Role, Rollout,
    RolloutId, Timestamp, TokenId, TraceParent, Verb,
};
use crate as ledger;
use crate::{
    parts, people,
    stored::{ByPrefix, Map},
};
use netguard_core::audit_chain::AuditChain;
use rpds::RedBlackTreeMapSync;
use std::collections::BTreeMap;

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
    }
    without {
        clock = parts::Clock::default(),
        claims = parts::Claims::default(),
        detections = parts::Detections::default(),
        contents = parts::Contents::default(),
        alerts = parts::AlertState::default(),
        relay = parts::Relay::default(),
        people = people::People::default(),
        admins = parts::Admins::default(),
        authorities = parts::AuthorityState::default(),
        first_version = None::<u16>,
        first_id = String::new(),
        feeds = parts::Feeds::default(),
        decoys = parts::Decoys::default(),
        models = ledger::Models::default(),
        pauses = parts::Pauses::default(),
        quotas = parts::Quotas::default(),
        forgotten = ledger::Forgotten::default(),
        suspects = netguard_suspects::Suspects::default(),
        access = ledger::Access::default(),
        channels = ledger::channels::Channels::default(),
        hosts = ledger::hosts::Hosts::default(),
        backup_fetched_at = None,
        quality = ledger::Quality::default(),
    }
    derived { version, derived }
}

stored! {
    pub(crate) struct Decisions for parts::Decisions {
        live: Map<DecisionId, Decision>,
        ended: Map<u64, EndedDecision>,
        ended_so_far: u64,
        digest: SetDigest,
        new_by_second: Vec<(u64, u32)>,
    }
    without { forgeable_by_second = Vec::<(u64, u32)>::new(), shields_by_second = Vec::<(u64, u32)>::new() }
    derived { by_target, lengths, by_recency, evictable }
}

stored! {
    pub(crate) struct SetDigest for ledger::SetDigest { count: u64, hash: [u8; 16] }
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
    }
    without { Evicted }
}

stored! {
    pub(crate) struct AllowlistEntry for ledger::AllowlistEntry {
        prefix: Prefix,
        reason: String,
        added_by: String,
        added_at: Timestamp,
        expires_at: Option<Timestamp>,
    }
}

stored! {
    pub(crate) struct Policies for parts::Policies { versions: Map<u64, PolicyVersion> }
}

stored! {
    pub(crate) struct PolicyVersion for ledger::PolicyVersion {
        version: u64,
        policy: Policy,
        applied_by: String,
        applied_at: Timestamp,
    }
}

stored! {
    pub(crate) struct Registry for parts::Registry {
        agents: Map<(Role, String), Agent>,
        tokens: Map<TokenId, Token>,
        closed: Map<u64, TokenId>,
        closed_so_far: u64,
        next_node_id: u64,
    }
    without { departed = parts::Departed::default() }
    derived { by_end, places, sensors }
}

stored! {
    pub(crate) struct Agent for ledger::Agent {
        role: Role,
        id: String,
        enrolled_at: Timestamp,
        certificate_expires_at: Timestamp,
        revoked: Option<Revocation>,
        token: Option<TokenId>,
        node_id: Option<u64>,
    }
    without { place = Option::default(), applicant = Option::default(), ephemeral = bool::default(), left_at = Option::default() }
}

stored! {
    pub(crate) struct Revocation for ledger::Revocation { by: String, at: Timestamp, reason: String }
}

stored! {
    pub(crate) struct Token for ledger::Token {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        created_by: String,
        created_at: Timestamp,
        expires_at: Timestamp,
        state: TokenState,
    }
    without { uses = Option::default() }
}

stored! {
    pub(crate) enum TokenState for ledger::TokenState {
        Open,
        Used { by: String, at: Timestamp },
        Revoked { by: String, at: Timestamp },
        Expired,
    }
}

stored! {
    pub(crate) struct Audit for parts::Audit { entries: Map<u64, AuditEntry>, written: u64 }
    without { by_people = RedBlackTreeMapSync::new_sync(), chain = AuditChain::default() }
}

stored! {
    pub(crate) struct AuditEntry for ledger::AuditEntry {
        number: u64,
        log_index: u64,
        at: Timestamp,
        actor: String,
        action: String,
        subject: String,
        outcome: String,
        trace: TraceParent,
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
    pub(crate) struct Removals for parts::Removals {
        entries: Map<u64, Removal>,
        removed_so_far: u64,
        complete_after: u64,
    }
    derived { newest }
}

stored! {
    pub(crate) struct Bouncer for ledger::Bouncer {
        name: String,
        key_sha256: [u8; 32],
        created_by: String,
        created_at: Timestamp,
    }
    without { scope = ledger::BouncerScope::EveryBlock }
}

stored! {
    pub(crate) struct Removal for ledger::Removal {
        revision: u64,
        decision: DecisionId,
        origin: Origin,
        verb: Verb,
        source: Prefix,
    }
}

stored! {
    pub(crate) struct Offences for parts::Offences { by_source: Map<Prefix, Offence> }
    derived { by_end }
}

stored! {
    pub(crate) struct Offence for parts::Offence { count: u32, until: Timestamp }
}

stored! {
    pub(crate) struct Rollouts for parts::Rollouts {
        pending: Map<RolloutId, Rollout>,
        past: Map<RolloutId, Rollout>,
        members: Map<DecisionId, RolloutId>,
        opened_so_far: u64,
        burst: Vec<(u64, u32)>,
    }
}

stored! {
    pub(crate) struct Breaker for ledger::breaker::Breaker {
        trips: BTreeMap<String, Trip>,
        open_since: Option<Timestamp>,
        resets: u64,
    }
}

stored! {
    pub(crate) struct Trip for ledger::breaker::Trip { at: Timestamp, why: String }
}
