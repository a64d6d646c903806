//! The severity of each event, and what it is about.

use super::{
    AgentConnection, AgentEvent, AllowlistEvent, ConditionAction, Event, EventRecord, EventTarget,
    ExpireEvent, MembershipEvent, OtherEvent, PersonAction, Severity,
};
use crate::{identity::Role, kind::Kind};
use serde_json::Value;
use std::fmt;

/// What an event is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EventSubject {
    /// A source, or a service of ours.
    Target(EventTarget),
    /// A host, by the name of its sensor or responder.
    Host(String),
    /// The cluster itself: its members, settings and lists.
    Cluster,
}

impl fmt::Display for EventSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Target(target) => target.fmt(f),
            Self::Host(name) => f.write_str(name),
            Self::Cluster => f.write_str("cluster"),
        }
    }
}

impl EventRecord {
    #[must_use]
    pub fn severity(&self) -> Severity {
        self.event.classify().0
    }

    #[must_use]
    pub fn subject(&self) -> EventSubject {
        self.event.classify().1
    }
}

impl Event {
    /// Returns the severity of the event and its subject: one row for each type, and for what is worse than
    /// usual.
    fn classify(&self) -> (Severity, EventSubject) {
        use EventSubject::Cluster;
        use Severity::{Critical, Error, Informational, Notice, Warning};
        match self {
            Self::Decision(event) => {
                let kinds = event.decision.details.as_ref().map(|details| details.kinds.as_slice());
                (severity_of(kinds.unwrap_or_default()), about(&event.decision.target))
            }
            Self::Warning(event) => (Notice, about(&event.target)),
            Self::Detection(event) if event.is_match() || event.is_of_model() => {
                (Warning, about(&event.target))
            }
            Self::Detection(event) if event.kinds.iter().any(|kind| kind == Kind::GuessedLogin.name()) => {
                (Critical, about(&event.target))
            }
            // Only clients from the fleet's own networks are detected at decoys.
            Self::Detection(event) if event.kinds == [Kind::Decoy.name()] => (Warning, about(&event.target)),
            Self::Detection(event) => (severity_of(&event.kinds), about(&event.target)),
            Self::DecoySession(event) => (Informational, about(&event.target)),
            Self::DecoyPort(event) => (Informational, host(&event.decoy)),
            Self::Honeytoken(event) => (
                if event.credential { Critical } else { Warning },
                event.target.as_ref().map_or(Cluster, about),
            ),
            Self::HeldBack(event) => (Informational, about(&event.decision.target)),
            Self::Unblock(event) => (Informational, about(&event.decision.target)),
            Self::Expire(ExpireEvent::Decision(decision)) => (Informational, about(&decision.target)),
            Self::Expire(ExpireEvent::Counts { .. }) => (Informational, Cluster),
            Self::Refused(event) => {
                (Informational, event.decision.as_ref().map_or(Cluster, |decision| about(&decision.target)))
            }
            Self::Import(_) | Self::Stopped(_) => (Informational, Cluster),
            Self::Enforced(event) => (Informational, host(&event.responder)),
            Self::NotEffective(event) => (Warning, host(&event.responder)),
            Self::Probe(event) => (Informational, host(&event.responder)),
            Self::Drift(event) if event.repaired_after_us.is_none() => (Warning, host(&event.responder)),
            Self::Drift(event) => (Informational, host(&event.responder)),
            Self::Rollout(event) => (if event.alarm { Error } else { Informational }, Cluster),
            Self::Content(event) => (if event.alarm { Error } else { Informational }, Cluster),
            Self::Model(event) => (if event.alarm { Warning } else { Informational }, Cluster),
            Self::Feed(event) => (if event.problem.is_empty() { Informational } else { Warning }, Cluster),
            Self::Breaker(event) => (if event.alarm { Error } else { Informational }, Cluster),
            Self::Allowlist(AllowlistEvent::Added { prefix, .. } | AllowlistEvent::Removed { prefix }) => {
                (Informational, EventSubject::Target(EventTarget::Source(*prefix)))
            }
            Self::Allowlist(AllowlistEvent::NeverBlockSet { .. }) => (Informational, Cluster),
            Self::Policy(event) if event.ends_enforcement() => (Warning, Cluster),
            Self::Policy(_) | Self::Token(_) | Self::Bouncer(_) | Self::AuditHead(_) => {
                (Informational, Cluster)
            }
            Self::Agent(
                event @ (AgentEvent::EnrolRefused { .. } | AgentEvent::UnknownCertificate { .. }),
            ) => (Warning, agent(event)),
            Self::Agent(event) => (Informational, agent(event)),
            Self::Person(event) if event.action == PersonAction::SignInRefused => (Notice, Cluster),
            Self::Person(_) => (Informational, Cluster),
            Self::Membership(MembershipEvent::Seen { leader: None, .. }) => (Warning, Cluster),
            Self::Membership(MembershipEvent::Changed { left_host: Some(name), .. }) => (Warning, host(name)),
            Self::Membership(_) => (Informational, Cluster),
            Self::Loss(event) => (Warning, host(&event.sensor)),
            Self::Condition(event) => {
                let severity = if event.action == ConditionAction::Begins { Warning } else { Informational };
                (
                    severity,
                    event.sensor.as_ref().or(event.responder.as_ref()).map_or(Cluster, |name| host(name)),
                )
            }
            Self::LogSource(event) => {
                (if event.state.is_problem() { Warning } else { Informational }, host(&event.sensor))
            }
            Self::HostSummary(event) => (if event.alarm { Warning } else { Informational }, Cluster),
            Self::Lost(_) => (Warning, Cluster),
            Self::Other(event) => (event.severity(), event.subject()),
        }
    }

    /// Returns the source or service in the event.
    #[must_use]
    pub fn target(&self) -> Option<&EventTarget> {
        let decision = match self {
            Self::Decision(event) => Some(&event.decision),
            Self::HeldBack(event) => Some(&event.decision),
            Self::Unblock(event) => Some(&event.decision),
            Self::Expire(ExpireEvent::Decision(decision)) => Some(decision),
            Self::Refused(event) => event.decision.as_ref(),
            Self::Enforced(event) => event.decision.as_ref(),
            Self::NotEffective(event) => return event.decision.as_ref().map(|decision| &decision.target),
            Self::DecoySession(event) => return Some(&event.target),
            Self::Honeytoken(event) => return event.target.as_ref(),
            Self::Warning(event) => return Some(&event.target),
            Self::Detection(event) => return Some(&event.target),
            _ => None,
        };
        decision.map(|decision| &decision.target)
    }

    /// Returns the community id of a flow that led to the decision.
    pub(super) fn sample_flow(&self) -> Option<&str> {
        let decision = match self {
            Self::Decision(event) => &event.decision,
            Self::HeldBack(event) => &event.decision,
            Self::Unblock(event) => &event.decision,
            _ => return None,
        };
        decision.details.as_ref()?.sample_flows.first().map(String::as_str)
    }
}

/// What only a host of ours can do, or a neighbour on its link: it attacks others or sends data out.
const OWN_HOST_KINDS: [Kind; 8] = [
    Kind::Compromised,
    Kind::MemberAttack,
    Kind::ArpSpoof,
    Kind::Beacon,
    Kind::DnsTunnel,
    Kind::IcmpTunnel,
    Kind::Exfiltration,
    Kind::Anomaly,
];

/// Returns the severity of a decision or detection: an attacker is dealt with, and a host of ours needs a person.
fn severity_of(kinds: &[String]) -> Severity {
    let is_own_host = kinds.iter().any(|kind| OWN_HOST_KINDS.iter().any(|own| own.name() == kind));
    if is_own_host { Severity::Warning } else { Severity::Notice }
}

fn about(target: &EventTarget) -> EventSubject {
    EventSubject::Target(target.clone())
}

fn host(name: &str) -> EventSubject {
    EventSubject::Host(name.to_owned())
}

/// Returns the host of a sensor or responder. Coordinators and admins belong to the cluster.
fn agent(event: &AgentEvent) -> EventSubject {
    let (role, name) = match event {
        AgentEvent::Connected(connection)
        | AgentEvent::Disconnected(connection)
        | AgentEvent::Quarantined(connection)
        | AgentEvent::Released(connection) => {
            let AgentConnection { role, agent, .. } = connection;
            (role, agent)
        }
        AgentEvent::Enrolled { role, agent, .. }
        | AgentEvent::Renewed { role, agent }
        | AgentEvent::UnknownCertificate { role, agent, .. }
        | AgentEvent::Revoked { role, agent, .. } => (role, agent),
        AgentEvent::Pruned { .. } | AgentEvent::EnrolRefused { .. } => return EventSubject::Cluster,
    };
    let is_on_host = role.parse().is_ok_and(Role::is_on_host);
    if is_on_host { host(name) } else { EventSubject::Cluster }
}

impl OtherEvent {
    /// Returns the severity that the sender gave. Without one, `alarm` says that a person should look at the
    /// event.
    fn severity(&self) -> Severity {
        let is_alarm = self.netguard.get("alarm") == Some(&Value::Bool(true));
        self.severity.unwrap_or(if is_alarm { Severity::Error } else { Severity::Informational })
    }

    /// Returns what the fields name that all versions use in the same way.
    fn subject(&self) -> EventSubject {
        let text = |name: &str| self.netguard.get(name).and_then(Value::as_str);
        if let Some(name) = text("responder").or_else(|| text("sensor")) {
            return host(name);
        }
        text("target").map_or(EventSubject::Cluster, |target| EventSubject::Target(target.to_owned().into()))
    }
}
