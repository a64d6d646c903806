//! Events about sources and services: what was decided about them, and why.
//!
//! The names of kinds, origins and proofs are texts here, since newer coordinators may send others.

use super::{EventTarget, as_text};
use crate::{
    attack,
    decision::{Decision, DecisionId, Detection, ScorePart, Target, Trait, Verb},
    kind::Kind,
    location::Location,
    pod::PodName,
    subject::Subject,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The decision that an event is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventDecision {
    #[serde(default, with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    pub id: Option<DecisionId>,
    pub verb: Verb,
    pub target: EventTarget,
    /// What a scoped block closes: `web`, `mail`, `ssh` or a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ports: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    #[serde(default, with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// Everything else that `explain` shows. Events that report many decisions at once do not have it.
    #[serde(flatten)]
    pub details: Option<Box<DecisionDetails>>,
}

/// Why a decision was made, and when.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecisionDetails {
    pub kinds: Vec<String>,
    /// The score in thousandths, 0 to 100,000.
    pub score_milli: u64,
    pub score_parts: Vec<EventScorePart>,
    pub proof: String,
    pub sensors: Vec<String>,
    pub sample_flows: Vec<String>,
    pub reason: String,
    pub simulated: bool,
    #[serde(with = "as_text")]
    pub created_at: Timestamp,
    #[serde(default, with = "as_text::optional")]
    pub first_packet_at: Option<Timestamp>,
    #[serde(default, with = "as_text::optional")]
    pub threshold_at: Option<Timestamp>,
    pub decision_revision: u64,
    pub decision_trace_id: String,
    /// The attacked service, such as `ssh` or `tcp/8081`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub techniques: Vec<EventTechnique>,
    /// What a proven source did. Only the events of proposals have them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traits: Vec<Trait>,
    /// The attacked pods as `NAMESPACE/WORKLOAD`, and containers. Only the events of proposals have them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<String>,
    /// The pods of these workloads that served the source, as `NAMESPACE/NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attacked_pods: Vec<String>,
    /// Until when a detector, a decoy or an admin wants a block that a feed or an import claims too.
    #[serde(default, with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    pub own_until: Option<Timestamp>,
    /// Whether the allowlist exempts a part of a network that a detector or an admin has blocked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_holes: bool,
    /// Whether the source had logged in or used a website before. Only the events of proposals have it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_successes: bool,
}

/// A technique of MITRE ATT&CK. Name and tactic are empty if the coordinator does not know the id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventTechnique {
    pub id: String,
    pub name: String,
    pub tactic: String,
}

impl From<&str> for EventTechnique {
    fn from(id: &str) -> Self {
        let (name, tactic) = attack::technique(id).map_or(("", ""), |known| (known.name, known.tactic));
        Self { id: id.to_owned(), name: name.to_owned(), tactic: tactic.to_owned() }
    }
}

/// What one kind of detection added to a score.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventScorePart {
    pub kind: String,
    pub measured: u64,
    pub threshold: u64,
    pub weight: u32,
    pub sensors: u32,
    pub points_milli: u64,
}

impl EventDecision {
    /// Returns a decision of which only the verb and the target are known.
    #[must_use]
    pub fn new(verb: Verb, target: &Target) -> Self {
        Self {
            id: None,
            verb,
            target: target.into(),
            ports: target.ports().map(|it| it.to_string()),
            origin: None,
            expires_at: None,
            details: None,
        }
    }

    /// Returns whether the decision is only shown, not enforced.
    #[must_use]
    pub fn is_simulated(&self) -> bool {
        self.details.as_ref().is_some_and(|details| details.simulated)
    }
}

impl From<&Decision> for EventDecision {
    fn from(decision: &Decision) -> Self {
        let details = DecisionDetails {
            kinds: decision.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score_milli: decision.score.total_milli,
            score_parts: decision.score.parts.iter().map(EventScorePart::from).collect(),
            proof: decision.proof.name().to_owned(),
            sensors: decision.sensors.clone(),
            sample_flows: decision.sample_flows.clone(),
            reason: decision.reason_text().into_owned(),
            simulated: decision.is_simulated(),
            created_at: decision.created_at,
            first_packet_at: decision.first_packet_at,
            threshold_at: decision.threshold_at,
            decision_revision: decision.revision,
            decision_trace_id: decision.trace.trace_id().to_owned(),
            service: decision.service_name(),
            techniques: decision.technique_ids().into_iter().map(Into::into).collect(),
            traits: decision.behaviour.iter().flat_map(|behaviour| &behaviour.traits).cloned().collect(),
            workloads: decision.behaviour.iter().flat_map(|it| &it.workloads).cloned().collect(),
            attacked_pods: decision.behaviour.iter().flat_map(|it| &it.attacked_pods).cloned().collect(),
            own_until: None,
            has_holes: false,
            had_successes: decision.behaviour.as_ref().is_some_and(|it| it.had_successes),
        };
        Self {
            id: Some(decision.id),
            origin: Some(decision.origin.name().to_owned()),
            expires_at: Some(decision.expires_at),
            details: Some(Box::new(details)),
            ..Self::new(decision.verb, &decision.target)
        }
    }
}

impl From<&ScorePart> for EventScorePart {
    fn from(part: &ScorePart) -> Self {
        Self {
            kind: part.kind.name().to_owned(),
            measured: part.measured,
            threshold: part.threshold,
            weight: part.weight,
            sensors: part.sensors,
            points_milli: part.points_milli,
        }
    }
}

/// A decision that was made or prolonged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecisionEvent {
    #[serde(flatten)]
    pub decision: EventDecision,
    /// For decisions of the judge: whether an existing decision was prolonged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extended: Option<bool>,
    /// Where the source is, according to the coordinator that recorded the event.
    #[serde(flatten)]
    pub location: Location,
}

/// A source or service whose score reached the warning threshold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WarningEvent {
    pub target: EventTarget,
    pub kinds: Vec<String>,
    /// 0 to 100.
    pub score: u64,
    pub reason: String,
    pub sensors: Vec<String>,
    #[serde(with = "as_text")]
    pub first_packet_at: Timestamp,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub techniques: Vec<EventTechnique>,
    /// Where the source is, according to the coordinator that recorded the event.
    #[serde(flatten)]
    pub location: Location,
}

/// What reached the score of a decision, but is about something that no firewall can act on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DetectionEvent {
    pub target: EventTarget,
    pub kinds: Vec<String>,
    /// 0 to 100.
    pub score: u64,
    pub reason: String,
    pub sensors: Vec<String>,
    /// Addresses that took part.
    pub seen_from: Vec<IpAddr>,
    #[serde(with = "as_text")]
    pub first_packet_at: Timestamp,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub techniques: Vec<EventTechnique>,
    /// The pod that attacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<Box<PodName>>,
}

impl DetectionEvent {
    /// Returns whether one of our hosts has contacted something that a feed lists.
    #[must_use]
    pub fn is_match(&self) -> bool {
        self.kinds == [Kind::Intel.name()]
    }

    /// Returns the name or address of the host, if this reports that one may be compromised.
    #[must_use]
    pub fn compromised_host(&self) -> Option<String> {
        let is_meant = self.kinds.first()? == Kind::Compromised.name();
        is_meant.then(|| self.target.to_string().trim_start_matches("host:").to_owned())
    }

    /// Returns whether a model has found an address unusual.
    #[must_use]
    pub fn is_of_model(&self) -> bool {
        self.kinds == [Kind::Model.name()]
    }
}

impl From<&Detection> for DetectionEvent {
    fn from(detection: &Detection) -> Self {
        // Other kinds can be about any name that a log has.
        let pod = match (&detection.subject, detection.kinds.first()) {
            (Subject::Host(name), Some(Kind::Compromised | Kind::MemberAttack)) => {
                PodName::parse(name.as_str())
            }
            _ => None,
        };
        Self {
            pod: pod.map(Box::new),
            target: (&detection.subject).into(),
            kinds: detection.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score: detection.score.total_milli / 1000,
            reason: detection.reason.clone(),
            sensors: detection.sensors.clone(),
            seen_from: detection.sources.clone(),
            first_packet_at: detection.first_packet_at,
            techniques: detection.technique_ids().into_iter().map(Into::into).collect(),
        }
    }
}

/// A proposed decision that was not made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldBackEvent {
    #[serde(flatten)]
    pub decision: EventDecision,
    pub held_back_by: String,
    /// Where the source is, according to the coordinator that recorded the event.
    #[serde(flatten)]
    pub location: Location,
}

/// A decision that was lifted before it expired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnblockEvent {
    #[serde(flatten)]
    pub decision: EventDecision,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lifted_because: Option<String>,
    /// Where the source is, according to the coordinator that recorded the event.
    #[serde(flatten)]
    pub location: Location,
}

/// Something that has expired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ExpireEvent {
    /// A decision that was enforced.
    Decision(EventDecision),
    /// The numbers of others.
    Counts { simulated_decisions: u64, allowlist: u64, tokens: u64 },
}

/// A request of an admin that was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedEvent {
    /// The requested decision, if the request was for one.
    #[serde(flatten)]
    pub decision: Option<EventDecision>,
    /// The requested action, if it was another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
    /// The reason that the admin gave for the decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    pub refused_because: String,
}
