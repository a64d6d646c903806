//! The ledger as version 4 stores it.

use super::{
    Admins, AlertState, Applied, AuthorityState, ContentItem, Decision, Detection, Kind, Lease,
    OutputActivity, People, RefusedEvent, RelayRequest, ReportedNetworks, Role,
};
use crate as ledger;
use crate::{
    parts,
    stored::{
        ByPrefix, Map,
        v3::{
            AllowlistEntry, AuditEntry, Bouncer, Breaker, DecisionId, EndReason, NeverBlockEntry, Offences,
            Origin, Policies, Prefix, Removals, RequestId, Revocation, Rollouts, SetDigest, Timestamp,
            TokenId, TokenState,
        },
    },
};
use netguard_core::audit_chain;
use std::net::IpAddr;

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
    }
    without {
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
    pub(crate) struct Detections for parts::Detections { latest: Map<u64, Detection>, made_so_far: u64 }
}

stored! {
    pub(crate) struct EndedDecision for ledger::EndedDecision {
        decision: Decision,
        ended_at: Timestamp,
        why: EndReason,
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
        place: Option<SensorLocation>,
    }
    without { applicant = Option::default(), ephemeral = bool::default(), left_at = Option::default() }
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
    pub(crate) struct SensorLocation for ledger::SensorLocation {
        from: IpAddr,
        pinned: ReportedNetworks,
        learned: ReportedNetworks,
        unconfirmed: ReportedNetworks,
    }
}

stored! {
    pub(crate) struct Audit for parts::Audit {
        entries: Map<u64, AuditEntry>,
        written: u64,
        by_people: Map<u64, AuditEntry>,
        chain: AuditChain,
    }
}

stored! {
    pub(crate) struct AuditChain for audit_chain::AuditChain {
        after: u64,
        entries: TrailTree,
        by_people: TrailTree,
        signed_to: u64,
        head: String,
    }
}

stored! {
    pub(crate) struct TrailTree for audit_chain::TrailTree { dropped: MerkleTree, all: MerkleTree }
}

stored! {
    pub(crate) struct MerkleTree for audit_chain::MerkleTree { size: u64, peaks: Vec<[u8; 32]> }
}

stored! {
    pub(crate) struct RequestCache for parts::RequestCache {
        answers: Map<RequestId, Applied>,
        order: Map<u64, RequestId>,
        next: u64,
    }
}

stored! {
    pub(crate) struct Claims for parts::Claims { by_decision: Map<DecisionId, Vec<Claim>> }
}

stored! {
    pub(crate) struct Contents for parts::Contents { items: Map<String, ContentItem>, changes: u64, highest_removed: u64 }
}

stored! {
    pub(crate) struct Relay for parts::Relay {
        lease: Option<Lease>,
        outputs: Map<String, OutputState>,
        requests: Map<u64, RelayRequest>,
        requests_so_far: u64,
    }
}

stored! {
    pub(crate) struct OutputState for ledger::OutputState {
        position: String,
        since: Timestamp,
        activity: OutputActivity,
        delivered: u64,
        reported_at: Timestamp,
        refused: Map<String, RefusedEvent>,
    }
}

stored! {
    pub(crate) struct Claim for ledger::Claim {
        origin: Origin,
        reason: String,
        kind: Option<Kind>,
        until: Timestamp,
    }
}

stored! {
    pub(crate) struct Clock for parts::Clock { set_at: u64, postponed: Vec<PostponedExpiry> }
}

stored! {
    pub(crate) struct PostponedExpiry for parts::PostponedExpiry { prefix: Prefix, given: Timestamp, until: Timestamp }
}
