//! The commands that change the ledger, and their outcomes.

use super::{
    AlertCommand, Allow, Allowed, AuthorityCommand, CaptureCommand, ContentCommand, ContentItem,
    DecoyCommand, Detection, FeedCommand, FeedOutcome, IdentityCommand, Import, Imported, ModelChange,
    ModelCommand, PeopleCommand, QualityCommand, RefusedEnrolments, RelayCommand, ReportedNetworks,
};
use crate::{BouncerScope, people::SignedIn};
use netguard_core::{
    decision::{Decision, DecisionId, Ports, Target, Verb},
    identity::{Role, SpiffeId, TokenId},
    net::{NeverBlockEntry, Prefix},
    policy::Policy,
    request_id::RequestId,
    rollout::{Rollout, RolloutId},
    time::{self, Timestamp},
    trace::TraceParent,
};
use serde::Serialize;
use std::{collections::BTreeSet, fmt, net::IpAddr};

/// The sender of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Actor {
    /// A person or an agent with a certificate.
    Identity(SpiffeId),
    /// The judge of a coordinator.
    Judge(u64),
    /// The leader itself, for example for expiry.
    Leader(u64),
    /// A person who signed in to a console, or a program with their API token. Since version 4.
    Person(SignedIn),
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Identity(identity) => identity.fmt(f),
            Self::Judge(node) => write!(f, "judge@{node}"),
            Self::Leader(node) => write!(f, "leader@{node}"),
            Self::Person(person) => person.fmt(f),
        }
    }
}

/// The role of an agent in the registry.
pub type AgentRole = Role;

/// An entry of the Raft log, as the leader completed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Request {
    pub id: RequestId,
    /// The leader's clock when it proposed the request. The ledger's time never goes back to an earlier one.
    pub at: Timestamp,
    pub actor: Actor,
    pub trace: TraceParent,
    pub command: Command,
}

/// A command to the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Command {
    /// The first command of a cluster.
    Initialise {
        cluster: String,
        never_block: Vec<NeverBlockEntry>,
    },
    /// Makes an automatic decision. `apply` checks mode, proof, never-block list, limits and TTL again. The first
    /// of its sensors is the witness, to whose quota it is charged.
    Propose {
        decision: Box<Decision>,
    },
    /// Blocks or throttles a prefix for an admin, in every mode of the policy.
    AdminBlock {
        id: DecisionId,
        verb: Verb,
        prefix: Prefix,
        ttl_seconds: u64,
        reason: String,
        /// Whether it is enforced on canaries first even if it is small.
        canary: bool,
    },
    /// Lifts all decisions whose targets lie within the prefix.
    UnblockPrefix {
        prefix: Prefix,
        reason: String,
    },
    UnblockDecision {
        id: DecisionId,
        reason: String,
    },
    /// Ends all decisions, allowlist entries and tokens that have expired at `Request::at`.
    Expire,
    AllowlistAdd {
        prefix: Prefix,
        reason: String,
        expires_at: Option<Timestamp>,
    },
    AllowlistRemove {
        prefix: Prefix,
    },
    /// Replaces the never-block entries that one coordinator computed, such as its own and its peers'
    /// addresses.
    NeverBlockSet {
        owner: String,
        entries: Vec<NeverBlockEntry>,
    },
    /// Replaces the policy. With a `base_version` other than 0, this must be the current version.
    PolicyApply {
        policy: Box<Policy>,
        base_version: u64,
    },
    TokenCreate {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        ttl_seconds: u64,
    },
    TokenRevoke {
        id: TokenId,
    },
    /// Uses a token and enrols an agent in one step, so that exactly one of two simultaneous attempts
    /// succeeds. A coordinator gets the next free node id.
    Enrol {
        token: TokenId,
        secret_sha256: [u8; 32],
        agent: String,
        certificate_expires_at: Timestamp,
    },
    /// Records a renewed certificate.
    Renewed {
        role: Role,
        agent: String,
        certificate_expires_at: Timestamp,
    },
    AgentRevoke {
        role: Role,
        agent: String,
        reason: String,
    },
    /// Records a change of the cluster's members, which Raft carries out.
    MembershipChanged {
        what: String,
    },
    /// Records refused attempts to enrol that caused no other command.
    NotEnrolled(RefusedEnrolments),
    /// Imports a part of a blocklist, in every mode of the policy. Each entry is checked separately.
    Import(Box<Import>),
    /// Adds a program that reads decisions with an API key.
    BouncerAdd {
        name: String,
        key_sha256: [u8; 32],
    },
    BouncerRemove {
        name: String,
    },
    /// Sets the canaries that the leader chose for a rollout, or replaces them.
    RolloutStage {
        id: RolloutId,
        canaries: Vec<String>,
    },
    /// Enforces the decisions of a rollout on all hosts.
    RolloutPromote {
        id: RolloutId,
        why: String,
    },
    /// Lifts the decisions of a rollout.
    RolloutRevert {
        id: RolloutId,
        why: String,
    },
    /// Records that a responder refuses to stop its known peers. `resets` is the number of breaker resets that it
    /// knew of. Only older coordinators propose it, and since version 8 it has no effect.
    BreakerTrip {
        responder: String,
        resets: u64,
        why: String,
    },
    /// Closes the breaker of a version before 8, so that automatic decisions are enforced again.
    BreakerReset {
        reason: String,
    },
    /// Raises the version that the cluster uses. Proposed only if the programs of all members support it.
    RaiseVersion {
        to: u16,
    },
    /// Sets the ledger's clock, because those of a majority of the coordinators differ from it. Everything
    /// that expires has as much time left as before.
    SetClock {
        to: Timestamp,
    },
    /// Adds a part of a list to the allowlist. Each entry is checked separately. Since version 4.
    Allow(Box<Allow>),
    /// Removes agents that can no longer renew their certificates from the registry, at most
    /// [`super::MAX_PRUNED_AT_ONCE`]. Since version 4.
    AgentsPrune {
        /// Whether to remove also those that would still be shown for some days.
        at_once: bool,
    },
    /// Records which networks and addresses a sensor reports as its own, and the address from which it
    /// connected. Since version 4.
    SensorNetworks {
        sensor: String,
        from: IpAddr,
        named: Box<ReportedNetworks>,
    },
    /// Accepts networks that a sensor reports as its own, for an admin. An empty set accepts all of them.
    /// Since version 4.
    NetworksAccept {
        sensor: String,
        networks: BTreeSet<Prefix>,
    },
    /// Records a detection about something that no firewall can act on. Since version 4.
    Detect(Box<Detection>),
    /// Ends the claim that was imported for one reason. Other claims on the decision stay. Since version 4.
    Release {
        id: DecisionId,
        imported_for: String,
        reason: String,
    },
    /// Changes the content for sensors. Since version 4.
    Content(ContentCommand),
    /// Lifts up to [`super::MAX_UNBLOCK`] decisions. Those that have ended are skipped. Since version 4.
    UnblockDecisions {
        ids: Vec<DecisionId>,
        reason: String,
    },
    /// Changes alerts, silences or the record of sent messages. Since version 4.
    Alert(AlertCommand),
    /// Changes the state of the relays. Since version 4.
    Relay(RelayCommand),
    /// Changes people, their sessions or their API tokens. Since version 4.
    People(PeopleCommand),
    /// Records a signed head of the audit trail, which covers the entries up to `last`, and publishes it as an
    /// event. Since version 4.
    AuditHead {
        last: u64,
        head: String,
    },
    /// Changes the recorded certificates of admins. Since version 4.
    Identity(IdentityCommand),
    /// Replaces the certificate authorities, step by step. Since version 4.
    Authority(AuthorityCommand),
    /// Changes a feed. Since version 5.
    Feed(Box<FeedCommand>),
    /// Changes honeytokens or decoys. Since version 5.
    Decoy(Box<DecoyCommand>),
    /// Changes the learned models. Since version 5.
    Model(Box<ModelCommand>),
    /// Pauses sensors, or records that packets are fetched. Since version 5.
    Capture(CaptureCommand),
    /// Changes the figures of quality. Since version 5.
    Quality(QualityCommand),
    /// Records that the platform has deleted a host, or that it is back. Since version 5.
    HostDeleted {
        host: String,
        deleted: bool,
    },
    /// Creates a token that counts hosts. Since version 5.
    CountedTokenCreate(Box<crate::CountedToken>),
    /// Enrols with such a token. Since version 5.
    Join(Box<crate::Join>),
    /// Records that an ephemeral agent has left, or that it is back. Since version 5.
    AgentLeft {
        role: Role,
        agent: String,
        left: bool,
    },
    /// An admin's block of some ports. Since version 6.
    AdminBlockAt {
        id: DecisionId,
        ports: Ports,
        prefix: Prefix,
        ttl_seconds: u64,
        reason: String,
        canary: bool,
    },
    /// Registers a bouncer that gets only some blocks. Since version 6.
    BouncerAddFor {
        name: String,
        key_sha256: [u8; 32],
        scope: BouncerScope,
    },
    /// Erases the standing of an address. Since version 6.
    Forget {
        address: IpAddr,
    },
    /// Changes a host with all its agents. Since version 6.
    Host {
        name: String,
        command: crate::HostCommand,
    },
    /// Records that a backup went to another machine. Since version 6.
    BackupFetched,
    /// Since version 6.
    Access(Box<crate::AccessCommand>),
    /// As `Import`, with blocks that close only one service. Since version 7.
    ImportAt {
        ports: Ports,
        import: Box<Import>,
    },
    /// Adds signs that a host is compromised. Since version 6.
    Signs(Box<netguard_suspects::Report>),
    /// Adds the local programs that a responder has found behind signs. Since version 7.
    Callers(Box<netguard_suspects::CallerReport>),
    /// Adds a channel for alerts, or replaces the added one with its name. Since version 7.
    ChannelSet(Box<netguard_core::alert::AddedChannel>),
    /// Since version 7.
    ChannelRemove {
        name: String,
    },
    /// Marks a peer as expected for a host, or for all if that is empty. Without a reason, removes the mark. Since version 6.
    Expect {
        host: String,
        peer: String,
        reason: Option<String>,
    },
    /// Lets decisions end `ttl_seconds` from now, and changes nothing else about them. Since version 8.
    Prolong {
        ids: Vec<DecisionId>,
        ttl_seconds: u64,
        reason: String,
    },
    /// Restores the decisions and the allowlist entry that the command with this log index changed. Since version 8.
    Undo {
        log_index: u64,
        reason: String,
    },
}

/// The result of a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Applied {
    pub log_index: u64,
    /// The ledger's revision after the command. It grows by one with every command that changes what
    /// responders enforce.
    pub revision: u64,
    pub outcome: Result<Outcome, Refusal>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Outcome {
    /// The decisions that were made, extended or lifted.
    Decisions(Vec<Decision>),
    /// Nothing had to change.
    Unchanged,
    Done,
    Token {
        id: TokenId,
        expires_at: Timestamp,
    },
    Enrolled {
        role: Role,
        agent: String,
        node_id: Option<u64>,
    },
    PolicyVersion(u64),
    Expired {
        decisions: u64,
        allowlist: u64,
        tokens: u64,
    },
    Imported(Imported),
    /// The rollout after the command.
    Rollout(Box<Rollout>),
    /// Whether the breaker is open, so that automatic decisions are only simulated.
    Breaker {
        open: bool,
    },
    Allowed(Allowed),
    /// The number of agents that left the registry.
    Pruned(u64),
    /// The networks and addresses of a sensor that an admin has to accept.
    Networks {
        unconfirmed: ReportedNetworks,
    },
    /// A decision that lost one claim and continues for others.
    Released(Box<Decision>),
    /// The item after the command.
    Content(Box<ContentItem>),
    /// The command lifted `count` decisions, more than the outcome of a repeated request contains. Since
    /// version 4.
    Lifted {
        count: u64,
        first: Vec<Decision>,
    },
    /// The number of the object that the command created.
    Created(u64),
    /// The feed after a command that changed its state, its number of entries or its problem.
    Feed(FeedOutcome),
    /// The versions of the model that have changed. For a detection: it was beyond the daily limit, and only counted.
    Models(Vec<ModelChange>),
    /// The signs of a host have led to this detection.
    Detected(Box<Detection>),
    /// Since version 8.
    Undone(Box<crate::Undone>),
}

/// The reason for which a command was refused, with advice for the operator. The audit trail contains these texts,
/// which all replicas must write alike: do not change them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, serde::Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("{prefix} overlaps {never_block}, which is never blocked: {why}")]
    NeverBlock { prefix: Prefix, never_block: Prefix, why: String },
    #[error("{prefix} is on the allowlist ({entry}): {why}. Remove it there first")]
    Allowlisted { prefix: Prefix, entry: Prefix, why: String },
    #[error("{prefix} is wider than /{widest}, the widest prefix the policy lets anybody block")]
    TooWide { prefix: Prefix, widest: u8 },
    #[error("{}", ttl_text(*seconds, *max))]
    Ttl { seconds: u64, max: u64 },
    #[error("a {verb} cannot be put on {target}")]
    VerbTarget { verb: Verb, target: Target },
    #[error("a block needs a proven source, and the proof is {proof}: only a throttle is allowed")]
    Unproven { proof: String },
    #[error("no decision matches {what}")]
    NoDecision { what: String },
    #[error("{prefix} is not on the allowlist")]
    NotAllowlisted { prefix: Prefix },
    #[error("the join token is not valid: unknown, spent, expired, revoked or made for something else")]
    Token,
    #[error("an agent {role}/{agent} is enrolled already: revoke it first or choose another name")]
    AgentExists { role: Role, agent: String },
    #[error("no agent {role}/{agent} is enrolled")]
    NoAgent { role: Role, agent: String },
    #[error("{role}/{agent} is revoked; its name is free again 14 days after its last certificate ended")]
    Revoked { role: Role, agent: String },
    #[error(
        "the policy was changed meanwhile: it is at version {current}, the change was made against {base}"
    )]
    PolicyVersion { current: u64, base: u64 },
    #[error("{0}")]
    Policy(String),
    #[error("no rollout {id} is with its canaries: see `netguard-admin rollouts list`")]
    NoRollout { id: RolloutId },
    #[error(
        "with {prefix} more than {percent} % of all {family} addresses would be blocked or throttled \
         (policy max_address_share_percent)"
    )]
    AddressShare { prefix: Prefix, family: String, percent: u32 },
    #[error("{what} takes {takes}")]
    BadValue { what: String, takes: String },
    #[error("{what} is full: {limit} entries")]
    Full { what: String, limit: u64 },
    #[error("a bouncer {name} is there already: delete it first or choose another name")]
    BouncerExists { name: String },
    #[error("there is no bouncer {name}")]
    NoBouncer { name: String },
    #[error(
        "with {prefix} more than {percent} % of all {family} addresses would never be blocked: add it with --wide \
         if that is meant"
    )]
    AllowedShare { prefix: Prefix, family: String, percent: u32 },
    #[error("{role}/{agent} is revoked")]
    Barred { role: Role, agent: String },
    #[error("there is no content {name}: see `netguard-admin packs list`")]
    NoContent { name: String },
    #[error(
        "version {version} of {name} is not in that state any more: see `netguard-admin packs show {name}`"
    )]
    NoContentVersion { name: String, version: u64 },
    #[error(
        "{name} has no earlier version: `netguard-admin content remove {name}` removes it from all sensors"
    )]
    NoEarlierContent { name: String },
    #[error("there is no open alert {id}: see `netguard-admin alerts`")]
    NoAlert { id: u64 },
    #[error("there is no silence {id}: see `netguard-admin alerts silences`")]
    NoSilence { id: u64 },
    #[error("there is a person {name} already: choose another name")]
    PersonExists { name: String },
    #[error("there is no person {name}: see `netguard-admin people list`")]
    NoPerson { name: String },
    #[error("{person} has an API token {name} already: choose another name")]
    ApiTokenExists { person: String, name: String },
    #[error("{person} has no API token {name}: see `netguard-admin api-tokens list`")]
    NoApiToken { person: String, name: String },
    #[error("the account, password or link has changed or expired meanwhile: sign in again")]
    SignIn,
    #[error("{name} is signed out or has a lower role now: sign in again")]
    SignedOut { name: String },
    /// Since version 5.
    #[error("there is no honeytoken {id}: see `netguard-admin honeytoken list`")]
    NoHoneytoken { id: String },
    #[error("there is no version {version} of the model: see `netguard-admin models list`")]
    NoModel { version: u64 },
    #[error(
        "all content together would take more than {} MiB on each coordinator: remove some with `netguard-admin content \
         remove`",
        limit >> 20
    )]
    ContentTotal { limit: u64 },
    /// Since version 8.
    #[error("{what} cannot be undone, since it has ended or was changed meanwhile")]
    ChangedMeanwhile { what: String },
}

/// Describes a TTL that is not allowed, with durations as people write them.
fn ttl_text(seconds: u64, max: u64) -> String {
    let longest = time::format_duration(max);
    match seconds {
        0 => format!("a decision lasts at least 1s, and at most {longest} (policy max_ttl_seconds)"),
        _ => format!(
            "{} is longer than {longest}, the longest that the policy allows (max_ttl_seconds)",
            time::format_duration(seconds)
        ),
    }
}
