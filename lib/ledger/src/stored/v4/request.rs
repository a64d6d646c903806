//! Requests as version 4 stores them.

use super::{
    Actor, AlertCommand, AuthorityCommand, ContentCommand, ContentItem, Decision, Detection, IdentityCommand,
    Kind, PeopleCommand, RelayCommand, Role,
};
use crate as ledger;
use crate::stored::v3::{
    DecisionId, ImportEntry, NeverBlockEntry, Policy, Prefix, RefusedEnrolments, RequestId, Rollout,
    RolloutId, Target, Timestamp, TokenId, TraceParent, Verb,
};
use std::{collections::BTreeSet, net::IpAddr};

stored! {
    pub struct Request for ledger::Request {
        id: RequestId,
        at: Timestamp,
        actor: Actor,
        trace: TraceParent,
        command: Command,
    }
}

stored! {
    pub enum Command for ledger::Command {
        Initialise { cluster: String, never_block: Vec<NeverBlockEntry> },
        Propose { decision: Box<Decision> },
        AdminBlock {
            id: DecisionId,
            verb: Verb,
            prefix: Prefix,
            ttl_seconds: u64,
            reason: String,
            canary: bool,
        },
        UnblockPrefix { prefix: Prefix, reason: String },
        UnblockDecision { id: DecisionId, reason: String },
        Expire,
        AllowlistAdd { prefix: Prefix, reason: String, expires_at: Option<Timestamp> },
        AllowlistRemove { prefix: Prefix },
        NeverBlockSet { owner: String, entries: Vec<NeverBlockEntry> },
        PolicyApply { policy: Box<Policy>, base_version: u64 },
        TokenCreate {
            id: TokenId,
            secret_sha256: [u8; 32],
            role: Role,
            name: Option<String>,
            ttl_seconds: u64,
        },
        TokenRevoke { id: TokenId },
        Enrol {
            token: TokenId,
            secret_sha256: [u8; 32],
            agent: String,
            certificate_expires_at: Timestamp,
        },
        Renewed { role: Role, agent: String, certificate_expires_at: Timestamp },
        AgentRevoke { role: Role, agent: String, reason: String },
        MembershipChanged { what: String },
        NotEnrolled(refused: RefusedEnrolments),
        Import(import: Box<Import>),
        BouncerAdd { name: String, key_sha256: [u8; 32] },
        BouncerRemove { name: String },
        RolloutStage { id: RolloutId, canaries: Vec<String> },
        RolloutPromote { id: RolloutId, why: String },
        RolloutRevert { id: RolloutId, why: String },
        BreakerTrip { responder: String, resets: u64, why: String },
        BreakerReset { reason: String },
        RaiseVersion { to: u16 },
        SetClock { to: Timestamp },
        Allow(allow: Box<Allow>),
        AgentsPrune { at_once: bool },
        SensorNetworks { sensor: String, from: IpAddr, named: Box<ReportedNetworks> },
        NetworksAccept { sensor: String, networks: BTreeSet<Prefix> },
        Release { id: DecisionId, imported_for: String, reason: String },
        Detect(detection: Box<Detection>),
        Content(command: ContentCommand),
        UnblockDecisions { ids: Vec<DecisionId>, reason: String },
        Alert(command: AlertCommand),
        Relay(command: RelayCommand),
        People(command: PeopleCommand),
        AuditHead { last: u64, head: String },
        Identity(command: IdentityCommand),
        Authority(command: AuthorityCommand),
    }
    without { Feed, Decoy, Model, Capture, Quality, HostDeleted, CountedTokenCreate, Join, AgentLeft, AdminBlockAt, BouncerAddFor, Forget, Host, BackupFetched, Signs, Expect, Access, ImportAt, Callers, ChannelSet, ChannelRemove }
}

stored! {
    pub struct Import for ledger::Import {
        first_id: DecisionId,
        verb: Verb,
        kind: Option<Kind>,
        reason: String,
        entries: Vec<ImportEntry>,
    }
}

stored! {
    pub struct Allow for ledger::Allow { entries: Vec<AllowEntry>, wide: bool }
}

stored! {
    pub struct AllowEntry for ledger::AllowEntry {
        prefix: Prefix,
        reason: String,
        expires_at: Option<Timestamp>,
    }
}

stored! {
    pub struct ReportedNetworks for ledger::ReportedNetworks {
        networks: BTreeSet<Prefix>,
        addresses: BTreeSet<IpAddr>,
        log_hosts: BTreeSet<IpAddr>,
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
    }
    without { Feed, Models, Detected }
}

stored! {
    pub struct Imported for ledger::Imported {
        made: u32,
        prolonged: u32,
        unchanged: u32,
        refused: Vec<(u32, Refusal)>,
    }
}

stored! {
    pub struct Allowed for ledger::Allowed {
        unchanged: Vec<u32>,
        refused: Vec<(u32, Refusal)>,
        lifted: u64,
    }
}

stored! {
    pub enum Refusal for ledger::Refusal {
        NeverBlock { prefix: Prefix, never_block: Prefix, why: String },
        Allowlisted { prefix: Prefix, entry: Prefix, why: String },
        TooWide { prefix: Prefix, widest: u8 },
        Ttl { seconds: u64, max: u64 },
        VerbTarget { verb: Verb, target: Target },
        Unproven { proof: String },
        NoDecision { what: String },
        NotAllowlisted { prefix: Prefix },
        Token,
        AgentExists { role: Role, agent: String },
        NoAgent { role: Role, agent: String },
        Revoked { role: Role, agent: String },
        PolicyVersion { current: u64, base: u64 },
        Policy(what: String),
        NoRollout { id: RolloutId },
        AddressShare { prefix: Prefix, family: String, percent: u32 },
        BadValue { what: String, takes: String },
        Full { what: String, limit: u64 },
        BouncerExists { name: String },
        NoBouncer { name: String },
        AllowedShare { prefix: Prefix, family: String, percent: u32 },
        Barred { role: Role, agent: String },
        NoContent { name: String },
        NoContentVersion { name: String, version: u64 },
        NoEarlierContent { name: String },
        ContentTotal { limit: u64 },
        NoAlert { id: u64 },
        NoSilence { id: u64 },
        PersonExists { name: String },
        NoPerson { name: String },
        ApiTokenExists { person: String, name: String },
        NoApiToken { person: String, name: String },
        SignIn,
        SignedOut { name: String },
    }
    without { NoHoneytoken, NoModel }
}
