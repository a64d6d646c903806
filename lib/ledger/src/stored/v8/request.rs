//! Requests as version 8 stores them.

use super::Policy;
use crate as ledger;
use crate::stored::{
    v3::{
        DecisionId, NeverBlockEntry, Prefix, RefusedEnrolments, RequestId, RolloutId, Timestamp, TokenId,
        TraceParent, Verb,
    },
    v4::{
        AlertCommand, Allow, AuthorityCommand, ContentCommand, IdentityCommand, Import, RelayCommand,
        ReportedNetworks,
    },
    v5::{
        Actor, CaptureCommand, CountedToken, DecoyCommand, Detection, Join, ModelCommand, QualityCommand,
        Role,
    },
    v6::{AccessCommand, BouncerScope, Decision, FeedCommand, HostCommand, PeopleCommand, Ports},
    v7::{AddedChannel, CallerReport, Report},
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
        Feed(command: Box<FeedCommand>),
        Decoy(command: Box<DecoyCommand>),
        Model(command: Box<ModelCommand>),
        Capture(command: CaptureCommand),
        Quality(command: QualityCommand),
        HostDeleted { host: String, deleted: bool },
        CountedTokenCreate(token: Box<CountedToken>),
        Join(join: Box<Join>),
        AgentLeft { role: Role, agent: String, left: bool },
        AdminBlockAt { id: DecisionId, ports: Ports, prefix: Prefix, ttl_seconds: u64, reason: String, canary: bool },
        BouncerAddFor { name: String, key_sha256: [u8; 32], scope: BouncerScope },
        Forget { address: IpAddr },
        Host { name: String, command: HostCommand },
        BackupFetched,
        Signs(report: Box<Report>),
        Expect { host: String, peer: String, reason: Option<String> },
        Access(command: Box<AccessCommand>),
        ImportAt { ports: Ports, import: Box<Import> },
        Callers(report: Box<CallerReport>),
        ChannelSet(channel: Box<AddedChannel>),
        ChannelRemove { name: String },
    }
}
