//! Events about agents and their hosts.

use super::{EventDecision, EventTarget, as_text};
use crate::{
    decision::{DecisionId, Verb},
    logs::LogState,
    net::Prefix,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, net::IpAddr};

/// What a responder enforces now: one decision, or the revision that it has reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EnforcedEvent {
    pub responder: String,
    /// In a large fleet: the number of responders for which the event stands. It names the slowest, with its times.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub responders: Option<u64>,
    #[serde(flatten)]
    pub decision: Option<EventDecision>,
    #[serde(with = "as_text")]
    pub effective_at: Timestamp,
    /// Time from the commit of the decision, in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_commit_us: Option<u64>,
    /// The revision that the host enforced before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_revision: Option<u64>,
    /// Number of further decisions that are now effective.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decisions_not_listed: Option<u64>,
}

/// Similar events about hosts of a large fleet, which were counted instead of emitted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostSummaryEvent {
    /// Their type.
    pub summary_of: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    pub count: u64,
    /// The first of them, in words.
    pub example: String,
    /// Whether they report a problem.
    pub alarm: bool,
}

/// The packets that decisions have stopped since the coordinator's last such event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoppedEvent {
    /// All of them, also those that are in no entry.
    pub packets: u64,
    pub bytes: u64,
    /// Those with the most packets. In other events `entries` is a number, and search engines allow one type for a name.
    #[serde(rename = "by_decision")]
    pub entries: Vec<StoppedEntry>,
    /// The packets of imported decisions among those that are in no entry.
    #[serde(default)]
    pub imported_not_listed: u64,
}

/// The packets that one decision has stopped on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoppedEntry {
    #[serde(with = "as_text")]
    pub id: DecisionId,
    /// What the decision applies to. Empty if it had already ended.
    #[serde(default)]
    pub target: String,
    /// Empty in a large fleet, where the entry is the sum of all hosts of the coordinator.
    pub host: String,
    pub packets: u64,
    #[serde(default)]
    pub bytes: u64,
}

impl Default for StoppedEntry {
    fn default() -> Self {
        Self { id: DecisionId(0), target: String::new(), host: String::new(), packets: 0, bytes: 0 }
    }
}

/// A host on which one decision is not effective, or on which none may be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotEffectiveEvent {
    pub responder: String,
    #[serde(flatten)]
    pub decision: Option<IneffectiveDecision>,
    pub why: String,
}

/// A decision that a host does not enforce.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IneffectiveDecision {
    /// Missing in events that early releases have stored.
    #[serde(default, with = "as_text::optional")]
    pub id: Option<DecisionId>,
    pub verb: Verb,
    pub target: EventTarget,
    /// The decision with the reason, in words.
    pub reason: String,
}

/// A test packet that a responder sent through its own firewall.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeEvent {
    pub responder: String,
    /// Whether the firewall rules applied to the packet.
    pub met: bool,
    pub why: String,
}

/// A change that another program made to a host's firewall.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DriftEvent {
    pub responder: String,
    pub what: String,
    #[serde(default, with = "as_text::optional")]
    pub noticed_at: Option<Timestamp>,
    #[serde(default, with = "as_text::optional")]
    pub repaired_at: Option<Timestamp>,
    /// Time from noticing the change until it was repaired, in microseconds.
    pub repaired_after_us: Option<u64>,
}

/// Packets or evidence that a sensor dropped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LossEvent {
    pub sensor: String,
    /// Numbers by `stage.reason`.
    pub losses: BTreeMap<String, u64>,
    pub detail: String,
}

/// A condition of a sensor or responder that changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConditionEvent {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sensor: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub responder: Option<String>,
    /// The name, as `stage.reason`.
    pub condition: String,
    pub action: ConditionAction,
    /// Networks that the sensor reports and no admin has accepted yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub networks: Option<Vec<Prefix>>,
    /// The sensor's addresses in these networks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub addresses: Option<Vec<IpAddr>>,
}

/// How a condition changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConditionAction {
    Begins,
    /// It existed before the agent connected to this coordinator.
    Holds,
    Ends,
}

impl ConditionAction {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Begins => "begins",
            Self::Holds => "holds",
            Self::Ends => "ends",
        }
    }
}

/// A log of a host that can be read or understood now, or cannot any more.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogSourceEvent {
    pub sensor: String,
    /// A path, `journal`, or the address of a listener.
    pub log: String,
    pub state: LogState,
    pub why: String,
    /// The command or the setting that mends it.
    pub remedy: String,
}

/// What happened to an agent, or to an attempt to enrol one. Roles have the names of
/// [`crate::identity::Role`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum AgentEvent {
    Connected(AgentConnection),
    Disconnected(AgentConnection),
    /// Too much of a sensor's evidence was invalid, so that all of it is ignored.
    Quarantined(AgentConnection),
    /// A sensor's evidence counts again.
    Released(AgentConnection),
    Enrolled {
        role: String,
        agent: String,
        node_id: Option<u64>,
    },
    /// The agent renewed its certificate.
    Renewed {
        role: String,
        agent: String,
    },
    Revoked {
        role: String,
        agent: String,
        reason: String,
    },
    /// A certificate of an admin connected that no coordinator is known to have issued.
    UnknownCertificate {
        role: String,
        agent: String,
        address: String,
    },
    /// Agents left the registry, because their last certificates expired long ago.
    Pruned {
        agents: u64,
    },
    EnrolRefused {
        why: String,
        attempts: u64,
        source: Option<String>,
        sources: u64,
        token: Option<String>,
        #[serde(with = "as_text")]
        since: Timestamp,
    },
}

/// The connection of an agent to a coordinator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentConnection {
    pub role: String,
    pub agent: String,
    /// The address and port from which the agent connected.
    pub address: String,
    pub detail: String,
}
