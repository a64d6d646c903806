//! Events about the cluster as a whole: its lists, settings, rollouts and members.

use super::{NewEnd, as_text};
use crate::{identity::TokenId, net::Prefix, rollout::RolloutId, shard::NodeId, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{net::IpAddr, ops::Not};

/// How many entries of an imported list had which result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportEvent {
    pub made: u64,
    pub prolonged: u64,
    pub unchanged: u64,
    pub refused: u64,
    /// The reason that the import gave, which is usually the name of its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub new_ends: Vec<NewEnd>,
}

/// A feed after a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedEvent {
    pub name: String,
    /// The name of a [`crate::feed::FeedState`], or `removed`.
    pub state: String,
    /// The number of entries in use.
    pub entries: u64,
    /// What is wrong, and what to do. Empty if nothing is.
    pub problem: String,
}

/// A change of one version of the learned model, or of models as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelEvent {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    pub state: String,
    pub why: String,
    /// Whether a person should look at it.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub alarm: bool,
}

/// A change of the allowlist, or of what must never be blocked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action")]
pub enum AllowlistEvent {
    #[serde(rename = "allowlist_add")]
    Added {
        prefix: Prefix,
        reason: String,
        #[serde(default, with = "as_text::optional")]
        expires_at: Option<Timestamp>,
    },
    #[serde(rename = "allowlist_remove")]
    Removed { prefix: Prefix },
    /// A coordinator replaced the entries that it computed.
    #[serde(rename = "never_block_set")]
    NeverBlockSet { owner: String, entries: u64 },
}

/// The version of the policy that is in force now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyEvent {
    pub version: u64,
    pub mode: String,
    /// The mode before this version, if it was another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_mode: Option<String>,
}

impl PolicyEvent {
    /// Returns whether automatic decisions were enforced until this version.
    #[must_use]
    pub fn ends_enforcement(&self) -> bool {
        self.previous_mode.as_deref() == Some(crate::policy::Mode::Enforce.name())
    }
}

/// A change of a rule pack, indicator set or model for sensors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentEvent {
    pub action: ContentAction,
    pub content: String,
    /// Whether a person should look at it.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub alarm: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// The sensors that use it first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canaries: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ContentAction {
    Added,
    Staged,
    Promoted,
    RolledBack,
    Removed,
}

/// A join token that was created or revoked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action")]
pub enum TokenEvent {
    #[serde(rename = "token_create")]
    Created {
        #[serde(with = "as_text")]
        token: TokenId,
        role: String,
        /// The agent's name, if the token is for a single one.
        name: Option<String>,
    },
    #[serde(rename = "token_revoke")]
    Revoked {
        #[serde(with = "as_text")]
        token: TokenId,
    },
}

/// A program that may read decisions from now on, or may no longer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BouncerEvent {
    pub action: BouncerAction,
    pub bouncer: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BouncerAction {
    Added,
    Removed,
}

/// Something that a person at the console did, or what they may do now. Fields that do not apply are missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonEvent {
    pub action: PersonAction,
    pub person: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Where the person's browser is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<IpAddr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api_token: Option<String>,
    /// Number of refused attempts to sign in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PersonAction {
    Added,
    /// The person has another role, is disabled or enabled, has a new link, or the second factor has changed.
    Changed,
    Removed,
    SignedIn,
    /// Somebody tried to sign in under this name.
    SignInRefused,
    SignedOut,
    PasswordSet,
    TokenCreated,
    TokenRevoked,
}

impl PersonAction {
    /// Returns what happened, as words after the name.
    pub(super) const fn in_words(self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Changed => "changed",
            Self::Removed => "removed",
            Self::SignedIn => "signed in",
            Self::SignInRefused => "could not sign in",
            Self::SignedOut => "signed out",
            Self::PasswordSet => "has a new password",
            Self::TokenCreated => "has the new API token",
            Self::TokenRevoked => "lost the API token",
        }
    }
}

/// A step of a rollout. Fields that a step does not have are missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutEvent {
    pub action: RolloutAction,
    pub rollout: RolloutId,
    /// Whether a person should look at it.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub alarm: bool,
    /// Its decisions in words, their number, and who made them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub what: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decisions: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub opened_by: Option<String>,
    /// The hosts that enforce it first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canaries: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RolloutAction {
    Opened,
    /// The canaries were chosen, and enforce it.
    Staged,
    /// All hosts enforce it.
    Promoted,
    /// Its decisions were lifted.
    Reverted,
}

/// A change of the breaker, which keeps automatic decisions from blocking known peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BreakerEvent {
    pub action: BreakerAction,
    /// Whether a person should look at it.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub alarm: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub responder: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// What happens to automatic decisions now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub automatic_decisions: Option<String>,
    /// The reason that the admin gave for a reset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BreakerAction {
    /// One host withholds decisions.
    Tripped,
    /// Automatic decisions are only simulated.
    Open,
    Reset,
}

/// A change of the coordinators, or of what they have in common.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum MembershipEvent {
    /// The cluster was created.
    Initialise,
    Changed {
        what: String,
        /// A host that is not ephemeral, and has removed itself.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        left_host: Option<String>,
    },
    /// The cluster uses a newer version.
    Upgraded { what: String },
    /// The clock of the ledger was set.
    ClockSet {
        #[serde(with = "as_text")]
        to: Timestamp,
    },
    /// One coordinator sees another leader, or other members.
    Seen { leader: Option<NodeId>, term: u64, live: Vec<NodeId>, voters: Vec<NodeId>, learners: Vec<NodeId> },
}

/// A signed head of the audit trail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditHeadEvent {
    /// The number of the last entry that it covers.
    pub last_entry: u64,
    pub head: String,
}

/// Events that are missing in a stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostEvent {
    pub what: String,
    pub count: Option<u64>,
}
