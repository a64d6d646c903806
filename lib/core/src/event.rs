//! The event stream: what happened, when, how severe it is, and what it is about.
//!
//! Coordinators emit [`EventRecord`]s; logs, alerts, exports and command lines read them. Between programs a
//! record is one JSON object in Suricata's EVE format ([`EventRecord::to_json`] and
//! [`EventRecord::from_json`]).
//!
//! Invariants: a record that a newer coordinator sent is never refused for a type or field that this version
//! does not know, and is written again as it came. Texts in events may come from attackers;
//! [`EventRecord::describe`] is safe for one line of a terminal or a log.

mod as_text;
mod classify;
mod cluster;
mod decisions;
mod decoys;
mod hosts;
mod id;
mod json;
mod log_record;
mod new_ends;
mod severity;
mod syslog;
mod target;
#[cfg(test)]
mod tests;
mod words;

pub use classify::EventSubject;
pub use cluster::{
    AllowlistEvent, AuditHeadEvent, BouncerAction, BouncerEvent, BreakerAction, BreakerEvent, ContentAction,
    ContentEvent, FeedEvent, ImportEvent, LostEvent, MembershipEvent, ModelEvent, PersonAction, PersonEvent,
    PolicyEvent, RolloutAction, RolloutEvent, TokenEvent,
};
pub use decisions::{
    DecisionDetails, DecisionEvent, DetectionEvent, EventDecision, EventScorePart, EventTechnique,
    ExpireEvent, HeldBackEvent, RefusedEvent, UnblockEvent, WarningEvent,
};
pub use decoys::{DecoyLogin, DecoyPortEvent, DecoySessionEvent, DroppedFile, Engagement, HoneytokenEvent};
pub use hosts::{
    AgentConnection, AgentEvent, ConditionAction, ConditionEvent, DriftEvent, EnforcedEvent,
    HostSummaryEvent, IneffectiveDecision, LogSourceEvent, LossEvent, NotEffectiveEvent, ProbeEvent,
    StoppedEntry, StoppedEvent,
};
pub use id::{EventId, InvalidEventId};
pub use json::InvalidEvent;
pub use log_record::LogRecord;
pub use new_ends::NewEnd;
pub use severity::{Severity, UnknownSeverity};
pub use syslog::SyslogHeader;
pub use target::EventTarget;

use crate::{shard::NodeId, time::Timestamp};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

/// Defines the events with their bodies, names and descriptions. The reference page is generated from the
/// same table.
macro_rules! events {
    ($($variant:ident($body:ty) = $name:literal $description:literal,)*) => {
        /// What happened. There is one variant for each event type.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(tag = "event_type", content = "netguard", rename_all = "snake_case")]
        pub enum Event {
            $(#[doc = $description] $variant($body),)*
            /// An event that this version does not know, or only by its type.
            #[serde(untagged)]
            Other(OtherEvent),
        }

        impl Event {
            /// The names and descriptions of all types, in the order of the reference page.
            pub const TYPES: &[(&str, &str)] = &[$(($name, $description),)*];

            /// Returns the value of the field `event_type`.
            #[must_use]
            pub fn event_type(&self) -> &str {
                match self {
                    $(Self::$variant(_) => $name,)*
                    Self::Other(other) => &other.event_type,
                }
            }

            /// Reads an event of the type `event_type` from its object `netguard`. Returns `None` if this version does not know the type
            /// or cannot read the object. This is faster than deserialising an `Event`, for which serde buffers the whole event.
            pub fn from_body<'de>(event_type: &str, body: impl Deserializer<'de>) -> Option<Self> {
                match event_type {
                    $($name => Deserialize::deserialize(body).ok().map(Self::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

events! {
    Decision(DecisionEvent) = "decision"
        "A source or service is now blocked, throttled or shielded, or will be for longer than before (`extended`). With \
         `simulated` nothing is enforced.",
    Warning(WarningEvent) = "warning"
        "The score of a source or service has reached `warn_score`; there is no decision yet.",
    Detection(DetectionEvent) = "detection"
        "An account, a host or a network behaves suspiciously. No firewall can act on these, so nothing was decided; `seen_from` \
         names addresses that took part, and `pod` a pod that attacks.",
    DecoySession(Box<DecoySessionEvent>) = "decoy_session"
        "A client used a decoy, and chose the texts in this event. A later event with the same `session` replaces it.",
    DecoyPort(DecoyPortEvent) = "decoy_port"
        "A decoy opened or closed a spare port; `reason` says why.",
    Honeytoken(HoneytokenEvent) = "honeytoken"
        "The login or key of a honeytoken was used (`credential`), so its `place` has leaked; or its link was opened.",
    HeldBack(HeldBackEvent) = "held_back"
        "A proposed decision was not made; `held_back_by` gives the reason: never-block, the allowlist, a missing proof or a cap.",
    Unblock(UnblockEvent) = "unblock"
        "A decision was removed before it expired: by an admin, by the allowlist, or because its target must never be blocked.",
    Expire(ExpireEvent) = "expire"
        "Something has expired. There is an event for each decision that was enforced; simulated decisions, allowlist entries and \
         tokens are only counted.",
    Refused(RefusedEvent) = "refused"
        "An admin's request was refused; `refused_because` gives the reason and what to do.",
    Import(ImportEvent) = "import"
        "A list was imported, or a feed blocks its entries; a `decision` follows for each new entry. `new_ends` lists the \
         decisions that it extended.",
    Enforced(EnforcedEvent) = "enforced"
        "A responder has read a decision back from its kernel, so it is effective on that host. In a large fleet one event \
         stands for several `responders`, and names the slowest.",
    NotEffective(NotEffectiveEvent) = "not_effective"
        "A decision is not effective on a host; `why` gives the reason.",
    Stopped(StoppedEvent) = "stopped"
        "The packets that decisions have stopped on the hosts of a coordinator since its last such event. There is at most one a \
         minute.",
    Probe(ProbeEvent) = "probe"
        "A responder sent a test packet through its own firewall; `met` says whether the rules applied to it.",
    Drift(DriftEvent) = "drift"
        "Another program changed a host's firewall; the event says when the responder restored it.",
    Rollout(RolloutEvent) = "rollout"
        "A large change is enforced on a few hosts first: `opened`, `staged`, `promoted` to all hosts, or `reverted`.",
    Breaker(BreakerEvent) = "breaker"
        "Only from coordinators up to 0.5.0, whose breaker stopped all automatic decisions: `tripped` by one host, `open`, `reset`.",
    Allowlist(AllowlistEvent) = "allowlist"
        "The allowlist, or the list of what must never be blocked, has changed.",
    Policy(PolicyEvent) = "policy"
        "Another version of the policy is in force.",
    Agent(AgentEvent) = "agent"
        "A sensor, responder, coordinator or admin was enrolled, renewed its certificate, was revoked, connected, disconnected or was \
         removed from the registry (`pruned`); an attempt to enrol was refused; or an admin uses an `unknown_certificate`.",
    Token(TokenEvent) = "token"
        "A join token was created or revoked.",
    Bouncer(BouncerEvent) = "bouncer"
        "A bouncer was added or removed.",
    Person(PersonEvent) = "person"
        "A person signed in to the console or out of it, or may do something else now. `sign_in_refused` counts the `attempts` of a \
         minute.",
    AuditHead(AuditHeadEvent) = "audit_head"
        "A signed head of the audit trail, at most one a minute. Keep it where no coordinator can change it: `netguard audit verify` \
         compares the trail with it.",
    Membership(MembershipEvent) = "membership"
        "The members of the cluster, the leader or the live coordinators have changed. If a host has removed itself, \
         `left_host` names it, and the event is a warning.",
    Content(ContentEvent) = "content"
        "A version of a rule pack, indicator set or model for sensors was added, given to its canaries (`staged`), given to all sensors \
         (`promoted`) or rolled back; or all versions were removed.",
    Feed(FeedEvent) = "feed"
        "A feed was added or `removed`, or its `state` (`ok`, `stale`, `held`, `failing`, `disabled`), its number of entries or its \
         problem has changed.",
    Model(ModelEvent) = "model"
        "A `version` of the learned model has another `state` (`shadow`, `ready`, `active`, `retired`, `refused`), or models are \
         `training`, `off` or `on`. With `alarm`, the active version was withdrawn, for example because the fleet changed.",
    Loss(LossEvent) = "loss"
        "A sensor dropped packets or evidence; `losses` counts them by stage and reason.",
    Condition(ConditionEvent) = "condition"
        "A problem of a sensor or responder began (`begins`), ended (`ends`), or existed before the agent connected (`holds`).",
    LogSource(LogSourceEvent) = "log_source"
        "A log of a host can now be read (`read`), cannot be read (`unreadable`), is in another format than the expected one \
         (`not_understood`), names a proxy instead of its clients (`hides_clients`), is needed by a service or pack \
         but not read (`not_read`), is judged too slowly (`behind`), has a rule that cannot block (`cannot_block`), \
         or does not exist any more (`gone`). `remedy` says what to do.",
    HostSummary(HostSummaryEvent) = "host_summary"
        "Many hosts of a large fleet caused similar events within ten seconds. The first were emitted, and this one has the `count` \
         of the others.",
    Lost(LostEvent) = "lost"
        "Some events are missing in this stream, because the reader was too slow or disconnected for too long.",
}

/// An event of a type that this version does not know, or whose fields it cannot read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherEvent {
    pub event_type: String,
    #[serde(default)]
    pub netguard: Map<String, Value>,
    /// The severity that the sender gave, if it did.
    #[serde(skip)]
    pub severity: Option<Severity>,
}

/// Where an event comes from. Each field is missing in events that have none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventContext {
    /// The entry of the replicated log. Only replicated events have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_index: Option<u64>,
    /// The revision of the enforced decisions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Who made the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actor: Option<String>,
    /// The W3C trace that the event belongs to, or an empty text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// The coordinator that observed the event. Only local events have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coordinator: Option<NodeId>,
}

/// One entry of the event stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRecord {
    pub at: Timestamp,
    pub context: EventContext,
    pub event: Event,
    /// Fields that this version does not know, or that it would write differently.
    unknown: Map<String, Value>,
}

impl EventRecord {
    #[must_use]
    pub fn new(at: Timestamp, context: EventContext, event: Event) -> Self {
        Self { at, context, event, unknown: Map::new() }
    }
}
