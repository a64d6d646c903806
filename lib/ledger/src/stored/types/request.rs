//! The commands in the log.

use crate::{
    AccessCommand, Actor, AlertCommand, Allow, AuthorityCommand, BouncerScope, CaptureCommand, Command,
    ContentCommand, CountedToken, DecoyCommand, FeedCommand, IdentityCommand, Import, ImportEntry, Join,
    ModelCommand, PeopleCommand, QualityCommand, RefusedEnrolments, RelayCommand, ReportedNetworks, Request,
    RequestId, TokenId, hosts::HostCommand,
};
use netguard_core::{
    alert::AddedChannel,
    decision::{Decision, DecisionId, Detection, Ports, Verb},
    identity::Role,
    kind::Kind,
    net::{NeverBlockEntry, Prefix},
    policy::Policy,
    rollout::RolloutId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_suspects::{CallerReport, Report};
use std::{collections::BTreeSet, net::IpAddr};

stored! { struct RequestId(u128) }

stored! {
    struct Request { id: RequestId, at: Timestamp, actor: Actor, trace: TraceParent, command: Command }
}

stored! {
    enum Command {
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
        Enrol { token: TokenId, secret_sha256: [u8; 32], agent: String, certificate_expires_at: Timestamp },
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
        #[since(4)]
        RaiseVersion { to: u16 },
        #[since(4)]
        SetClock { to: Timestamp },
        #[since(4)]
        Allow(allow: Box<Allow>),
        #[since(4)]
        AgentsPrune { at_once: bool },
        #[since(4)]
        SensorNetworks { sensor: String, from: IpAddr, named: Box<ReportedNetworks> },
        #[since(4)]
        NetworksAccept { sensor: String, networks: BTreeSet<Prefix> },
        #[since(4)]
        Release { id: DecisionId, imported_for: String, reason: String },
        #[since(4)]
        Detect(detection: Box<Detection>),
        #[since(4)]
        Content(command: ContentCommand),
        #[since(4)]
        UnblockDecisions { ids: Vec<DecisionId>, reason: String },
        #[since(4)]
        Alert(command: AlertCommand),
        #[since(4)]
        Relay(command: RelayCommand),
        #[since(4)]
        People(command: PeopleCommand),
        #[since(4)]
        AuditHead { last: u64, head: String },
        #[since(4)]
        Identity(command: IdentityCommand),
        #[since(4)]
        Authority(command: AuthorityCommand),
        #[since(5)]
        Feed(command: Box<FeedCommand>),
        #[since(5)]
        Decoy(command: Box<DecoyCommand>),
        #[since(5)]
        Model(command: Box<ModelCommand>),
        #[since(5)]
        Capture(command: CaptureCommand),
        #[since(5)]
        Quality(command: QualityCommand),
        #[since(5)]
        HostDeleted { host: String, deleted: bool },
        #[since(5)]
        CountedTokenCreate(token: Box<CountedToken>),
        #[since(5)]
        Join(join: Box<Join>),
        #[since(5)]
        AgentLeft { role: Role, agent: String, left: bool },
        #[since(6)]
        AdminBlockAt {
            id: DecisionId,
            ports: Ports,
            prefix: Prefix,
            ttl_seconds: u64,
            reason: String,
            canary: bool,
        },
        #[since(6)]
        BouncerAddFor { name: String, key_sha256: [u8; 32], scope: BouncerScope },
        #[since(6)]
        Forget { address: IpAddr },
        #[since(6)]
        Host { name: String, command: HostCommand },
        #[since(6)]
        BackupFetched,
        #[since(6)]
        Signs(report: Box<Report>),
        #[since(6)]
        Expect { host: String, peer: String, reason: Option<String> },
        #[since(6)]
        Access(command: Box<AccessCommand>),
        #[since(7)]
        ImportAt { ports: Ports, import: Box<Import> },
        #[since(7)]
        Callers(report: Box<CallerReport>),
        #[since(7)]
        ChannelSet(channel: Box<AddedChannel>),
        #[since(7)]
        ChannelRemove { name: String },
        #[since(8)]
        Prolong { ids: Vec<DecisionId>, ttl_seconds: u64, reason: String },
        #[since(8)]
        Undo { log_index: u64, reason: String },
    }
}

stored! {
    struct Import {
        first_id: DecisionId,
        verb: Verb,
        kind: Option<Kind>,
        reason: String,
        entries: Vec<ImportEntry>,
    }
}

stored! { struct ImportEntry { prefix: Prefix, ttl_seconds: u64, reason: Option<String> } }
