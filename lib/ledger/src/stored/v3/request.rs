//! Commands in the log, and their outcomes.

use super::{
    Decision, DecisionId, Kind, NeverBlockEntry, Policy, Prefix, Role, Rollout, RolloutId, SpiffeId, Target,
    Timestamp, TraceParent, Verb,
};
use crate as ledger;

stored! { pub struct RequestId(u128) for ledger::RequestId }
stored! { pub struct TokenId(u64) for ledger::TokenId }

stored! {
    pub enum Actor for ledger::Actor { Identity(identity: SpiffeId), Judge(node: u64), Leader(node: u64) }
    without { Person }
}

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
    }
    without { RaiseVersion, SetClock, Allow, AgentsPrune, SensorNetworks, NetworksAccept, Detect, Release, Content, UnblockDecisions, Alert, Relay, People, AuditHead, Identity, Authority, Feed, Decoy, Model, Capture, Quality, HostDeleted, CountedTokenCreate, Join, AgentLeft, AdminBlockAt, BouncerAddFor, Forget, Host, BackupFetched, Signs, Expect, Access, ImportAt, Callers, ChannelSet, ChannelRemove }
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
    pub struct ImportEntry for ledger::ImportEntry {
        prefix: Prefix,
        ttl_seconds: u64,
        reason: Option<String>,
    }
}

stored! {
    pub struct RefusedEnrolments for ledger::RefusedEnrolments {
        why: EnrolmentRefusal,
        source: Option<Prefix>,
        sources: u64,
        attempts: u64,
        token: Option<TokenId>,
        since: Timestamp,
    }
}

stored! {
    pub enum EnrolmentRefusal for ledger::EnrolmentRefusal {
        Malformed, OtherCluster, Unknown, WrongSecret, Used, Expired, Revoked, OtherRole, BadRequest, TooMany,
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
    }
    without { Allowed, Pruned, Networks, Released, Content, Lifted, Created, Feed, Models, Detected }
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
    }
    without {
        AllowedShare, Barred, NoContent, NoContentVersion, NoEarlierContent, ContentTotal, NoAlert, NoSilence,
        PersonExists, NoPerson, ApiTokenExists, NoApiToken, SignIn, SignedOut, NoHoneytoken, NoModel,
    }
}
