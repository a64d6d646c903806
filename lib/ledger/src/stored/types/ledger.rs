//! The state of the ledger, as snapshots contain it.

use crate::{
    Access, Admins, AllowlistEntry, Applied, AuthorityState, Bouncer, Ledger, Models, Quality, RequestId,
    StoredChannel,
    agents::Registry,
    alerts::AlertState,
    audit::Audit,
    breaker::Breaker,
    capture::Pauses,
    claims::Claims,
    clock::{Clock, PostponedExpiry},
    content::Contents,
    decisions::Decisions,
    decoys::Decoys,
    detections::Detections,
    feeds::Feeds,
    hosts::Hosts,
    offences::Offences,
    people::People,
    policies::Policies,
    quotas::Quotas,
    relay::Relay,
    removals::Removals,
    request_cache::RequestCache,
    rollouts::Rollouts,
    stored::standard::Map,
    undo::Undoable,
};
use netguard_core::{
    net::{NeverBlockEntry, Prefix, PrefixMap},
    time::Timestamp,
};
use netguard_suspects::Suspects;
use std::net::IpAddr;

stored! {
    struct Ledger {
        id: String,
        cluster: String,
        revision: u64,
        log_index: u64,
        now: Timestamp,
        decisions: Decisions,
        allowlist: PrefixMap<AllowlistEntry>,
        computed_never_block: Map<String, Vec<NeverBlockEntry>>,
        policies: Policies,
        registry: Registry,
        audit: Audit,
        request_cache: RequestCache,
        bouncers: Map<String, Bouncer>,
        removals: Removals,
        offences: Offences,
        rollouts: Rollouts,
        #[until(7, absent = Breaker::default())]
        breaker: Breaker,
        #[since(4, absent = Clock::default())]
        clock: Clock,
        #[since(4, absent = Claims::default())]
        claims: Claims,
        #[since(4, absent = Detections::default())]
        detections: Detections,
        #[since(4, absent = Contents::default())]
        contents: Contents,
        #[since(4, absent = AlertState::default())]
        alerts: AlertState,
        #[since(4, absent = Relay::default())]
        relay: Relay,
        #[since(4, absent = People::default())]
        people: People,
        #[since(4, absent = Admins::default())]
        admins: Admins,
        #[since(4, absent = AuthorityState::default())]
        authorities: AuthorityState,
        #[since(5, absent = None)]
        first_version: Option<u16>,
        #[since(5, absent = String::new())]
        first_id: String,
        #[since(5, absent = Feeds::default())]
        feeds: Feeds,
        #[since(5, absent = Decoys::default())]
        decoys: Decoys,
        #[since(5, absent = Models::default())]
        models: Models,
        #[since(5, absent = Pauses::default())]
        pauses: Pauses,
        #[since(5, absent = Quality::default())]
        quality: Quality,
        #[since(5, absent = Quotas::default())]
        quotas: Quotas,
        #[since(6, absent = Map::new_sync())]
        forgotten: Map<IpAddr, Timestamp>,
        #[since(6, absent = Hosts::default())]
        hosts: Hosts,
        #[since(6, absent = None)]
        backup_fetched_at: Option<Timestamp>,
        #[since(6, absent = Suspects::default())]
        suspects: Suspects,
        #[since(6, absent = Access::default())]
        access: Access,
        #[since(7, absent = Map::new_sync())]
        channels: Map<String, StoredChannel>,
        #[since(8, absent = Map::new_sync())]
        journal: Map<u64, Undoable>,
    }
    derived { version, derived }
}

stored! { struct RequestCache { answers: Map<RequestId, Applied>, order: Map<u64, RequestId>, next: u64 } }
stored! { struct Clock { set_at: u64, postponed: Vec<PostponedExpiry> } }
stored! { struct PostponedExpiry { prefix: Prefix, given: Timestamp, until: Timestamp } }
