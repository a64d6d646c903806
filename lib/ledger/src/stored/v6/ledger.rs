//! The ledger as version 6 stores it.

use super::{Decisions, Feeds, People, Policies, RequestCache, request::BouncerScope};
use crate as ledger;
use crate::stored::{
    ByPrefix, Map,
    v3::{AllowlistEntry, Breaker, NeverBlockEntry, Offences, Removals, Rollouts, Timestamp},
    v4::{Admins, AlertState, Audit, Claims, Clock, Contents, Relay},
    v5::{AuthorityState, Decoys, Detections, Models, Pauses, Quality, Quotas, Registry},
};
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
        first_version: Option<u16>,
        first_id: String,
        feeds: Feeds,
        decoys: Decoys,
        models: Models,
        pauses: Pauses,
        quality: Quality,
        quotas: Quotas,
        forgotten: Map<IpAddr, Timestamp>,
        hosts: super::hosts::Hosts,
        backup_fetched_at: Option<Timestamp>,
        suspects: super::suspects::Suspects,
        access: super::Access,
    }
    without { channels = ledger::channels::Channels::default() }
    derived { version, derived }
}

stored! {
    pub(crate) struct Bouncer for ledger::Bouncer {
        name: String,
        key_sha256: [u8; 32],
        created_by: String,
        created_at: Timestamp,
        scope: BouncerScope,
    }
}
