//! The ledger as version 8 stores it.

use super::Policies;
use crate as ledger;
use crate::stored::{
    ByPrefix, Map,
    v3::{AllowlistEntry, NeverBlockEntry, Offences, Removals, Rollouts, Timestamp},
    v4::{Admins, AlertState, Audit, Claims, Clock, Contents, Relay},
    v5::{AuthorityState, Decoys, Detections, Models, Pauses, Quality, Quotas, Registry},
    v6::{Access, Bouncer, Decisions, Feeds, Hosts, People, RequestCache},
    v7::{StoredChannel, Suspects},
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
        hosts: Hosts,
        backup_fetched_at: Option<Timestamp>,
        suspects: Suspects,
        access: Access,
        channels: Map<String, StoredChannel>,
    }
    without { breaker = ledger::breaker::Breaker::default() }
    derived { version, derived }
}
