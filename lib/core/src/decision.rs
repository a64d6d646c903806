//! Decisions: what responders enforce, why, and until when.

mod behaviour;
mod budget;
mod claim;
mod detection;
mod ports;
mod reason_text;
mod simulation;

pub use behaviour::{Behaviour, MAX_TRAITS, Trait};
pub use budget::Budget;
pub use claim::{Claim, MAX_CLAIMS, MERGED_CLAIMS};
pub use detection::{Detection, MAX_DETECTION_SOURCES};
pub use ports::{BadPorts, Ports, only_at};
pub use reason_text::split_reason_text;
pub use simulation::SimulationCause;

use crate::{
    kind::Kind,
    net::{Prefix, Protocol, ServicePort, service_name},
    signature::Flood,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The number of last digits by which people can name a decision's id.
pub const SHORT_ID_DIGITS: usize = 12;

/// 128 random bits drawn by the proposer, shown as 32 hex digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct DecisionId(pub u128);

impl fmt::Display for DecisionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl FromStr for DecisionId {
    type Err = BadDecisionId;

    fn from_str(text: &str) -> Result<Self, BadDecisionId> {
        if text.len() != 32 || text.starts_with('+') {
            return Err(BadDecisionId);
        }
        u128::from_str_radix(text, 16).map(Self).map_err(|_| BadDecisionId)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a decision id is 32 hex digits, as `netguard blocklist` shows it")]
pub struct BadDecisionId;

/// What responders do with traffic of the target. Ordered by severity towards a source: a block outweighs a
/// throttle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verb {
    /// Limit the traffic that reaches a service of ours, whatever its source.
    Shield,
    /// Limit *new* connections of a source. Used if its address may be spoofed.
    Throttle,
    /// Drop all packets of a source that proved its address by a two-way exchange.
    Block,
}

impl Verb {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Shield => "shield",
            Self::Throttle => "throttle",
            Self::Block => "block",
        }
    }
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// What a decision applies to: a service or a flood for [`Verb::Shield`], a source for the other verbs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Target {
    Source(Prefix),
    Service(Service),
    /// Only the packets that match the flood's signature. Other traffic of the service passes.
    Flood(Flood),
    /// A source at one service, which a scoped block closes. The ports come first, so that the sources of each service are
    /// adjacent in the order.
    SourceAt(Ports, Prefix),
}

impl Target {
    /// Returns the same source or service, without the ports of a scoped block.
    #[must_use]
    pub fn without_ports(self) -> Self {
        self.source().map_or(self, Self::Source)
    }

    /// Returns a source at some ports, or with `None` at all.
    #[must_use]
    pub const fn of_source(prefix: Prefix, ports: Option<Ports>) -> Self {
        match ports {
            Some(ports) => Self::SourceAt(ports, prefix),
            None => Self::Source(prefix),
        }
    }

    /// Returns the last of all sources at these ports, in the order of targets.
    #[must_use]
    pub fn last_source(ports: Option<Ports>) -> Self {
        Self::of_source(Prefix::host([u16::MAX; 8].into()), ports)
    }

    /// Returns the source, whatever its ports.
    #[must_use]
    pub const fn source(&self) -> Option<Prefix> {
        match self {
            Self::Source(prefix) | Self::SourceAt(_, prefix) => Some(*prefix),
            Self::Service(_) | Self::Flood(_) => None,
        }
    }

    /// Returns the ports of a scoped block.
    #[must_use]
    pub const fn ports(&self) -> Option<Ports> {
        if let Self::SourceAt(ports, _) = self { Some(*ports) } else { None }
    }

    /// Returns the service that a shield protects.
    #[must_use]
    pub const fn service(&self) -> Option<Service> {
        match self {
            Self::Source(_) | Self::SourceAt(..) => None,
            Self::Service(service) => Some(*service),
            Self::Flood(flood) => Some(flood.service),
        }
    }

    /// Returns whether the target is a host as a whole, and not one of its services.
    #[must_use]
    pub fn is_whole_host(&self) -> bool {
        self.service().is_some_and(|service| service.protocol == Protocol::ANY)
    }
}

impl From<&Target> for Subject {
    fn from(target: &Target) -> Self {
        match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Self::from(*prefix),
            Target::Service(service) => Self::Service(*service),
            Target::Flood(flood) => Self::Service(flood.service),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Source(prefix) => prefix.fmt(f),
            Self::SourceAt(ports, prefix) => write!(f, "{prefix}{}", only_at(Some(ports))),
            Self::Service(service) => service.fmt(f),
            Self::Flood(flood) => flood.fmt(f),
        }
    }
}

/// Who or what made a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Origin {
    Detector,
    Admin,
    Feed,
    Decoy,
    Import,
}

impl Origin {
    pub const ALL: [Self; 5] = [Self::Detector, Self::Admin, Self::Feed, Self::Decoy, Self::Import];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Detector => "detector",
            Self::Admin => "admin",
            Self::Feed => "feed",
            Self::Decoy => "decoy",
            Self::Import => "import",
        }
    }
}

/// How certain it is that the source address is not spoofed. Ordered: a greater value is stronger proof.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Proof {
    /// None: anybody could have sent the packets with this source address.
    #[default]
    None,
    /// A completed TCP handshake *in the evidence itself*: the source answered our SYN-ACK.
    Handshake,
    /// An authenticated application event (a log line of a service of ours).
    Application,
    /// A session with a decoy.
    Decoy,
}

impl Proof {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Handshake => "handshake",
            Self::Application => "application",
            Self::Decoy => "decoy",
        }
    }
}

/// A score and its components. Points are stored in thousandths, as integers, so that all replicas compute
/// the same value and NaN cannot occur.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    pub total_milli: u64,
    pub parts: Vec<ScorePart>,
}

/// The contribution of one kind of detection to a score.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScorePart {
    pub kind: Kind,
    /// The value measured within the window, in the unit of the kind (ports, hosts, sessions, half-open
    /// connections …).
    pub measured: u64,
    /// The threshold of the kind, in the same unit.
    pub threshold: u64,
    /// The kind's weight, 0 to 100.
    pub weight: u32,
    /// Number of sensors that reported it.
    pub sensors: u32,
    /// Contribution to the total, in thousandths of a point.
    pub points_milli: u64,
}

/// A decision of the cluster, as listed by `netguard blocklist`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub id: DecisionId,
    pub verb: Verb,
    pub target: Target,
    pub origin: Origin,
    pub kinds: Vec<Kind>,
    pub score: Score,
    pub proof: Proof,
    /// Ids of the sensors that reported evidence, sorted, at most [`MAX_SENSORS`].
    pub sensors: Vec<String>,
    /// Community ids (v1, seed 0) of at most [`MAX_SAMPLE_FLOWS`] flows.
    pub sample_flows: Vec<String>,
    /// The reason, in words for operators. [`Self::reason_text`] adds why the decision is only simulated.
    pub reason: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// The ledger revision of the last change, 0 before the decision is applied.
    pub revision: u64,
    pub trace: TraceParent,
    /// Why the decision is only shown; `None` if it is enforced.
    pub simulated_because: Option<SimulationCause>,
    /// When the first packet of the evidence arrived, and when the packet that reached the threshold did, by
    /// the coordinator's clock.
    pub first_packet_at: Option<Timestamp>,
    pub threshold_at: Option<Timestamp>,
    /// The service that a source attacked, if it is a single one and known. Stored since version 5 of the ledger.
    pub service: Option<ServicePort>,
    /// `None` if it would be empty. Stored since version 5 of the ledger.
    pub behaviour: Option<Box<Behaviour>>,
}

impl Decision {
    /// Returns whether its only evidence are connections to decoys.
    #[must_use]
    pub fn rests_on_contacts(&self) -> bool {
        self.kinds == [Kind::DecoyContact]
    }

    /// Returns whether it would not have been made without the supporting points of a model.
    #[must_use]
    pub fn rests_on_model(&self) -> bool {
        self.score.parts.iter().any(|part| part.kind == Kind::Model)
    }

    /// Returns the name of the attacked service, such as `ssh` or `tcp/8081`. For a shield it is that of the target.
    #[must_use]
    pub fn service_name(&self) -> Option<String> {
        let shielded = self.target.service().and_then(|it| ServicePort::new(it.protocol, it.port));
        shielded.or(self.service).map(|it| service_name(it.protocol, it.port))
    }
}

/// Most sensors named in a decision. The score has the number of all.
pub const MAX_SENSORS: usize = 16;
/// Most kinds in a decision, the built-in ones first. At least as many as there are built-in ones that decide, which are never left out.
pub const MAX_KINDS: usize = 32;
/// Most sample flows stored with evidence and decisions: enough to find one in a capture.
pub const MAX_SAMPLE_FLOWS: usize = 4;
