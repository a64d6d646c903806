//! The target of a decision as events name it.

use crate::{
    decision::Target,
    net::Prefix,
    subject::{Service, Subject},
};
use serde::{Deserialize, Serialize};
use std::fmt;

/// What a decision applies to. Unlike a [`Target`], it can be read from its text, whatever version wrote
/// that.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum EventTarget {
    Source(Prefix),
    Service(Service),
    /// The packets of a flood against a service, which are described in words.
    Flood {
        service: Service,
        packets: String,
    },
    /// An account or a host by its name, or a target that only another version knows.
    Other(String),
}

impl EventTarget {
    /// Returns the service that a shield protects.
    #[must_use]
    pub const fn service(&self) -> Option<&Service> {
        match self {
            Self::Service(service) | Self::Flood { service, .. } => Some(service),
            Self::Source(_) | Self::Other(_) => None,
        }
    }
}

impl From<&Target> for EventTarget {
    fn from(target: &Target) -> Self {
        match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Self::Source(*prefix),
            Target::Service(service) => Self::Service(*service),
            Target::Flood(flood) => {
                Self::Flood { service: flood.service, packets: flood.signature.to_string() }
            }
        }
    }
}

impl From<&Subject> for EventTarget {
    fn from(subject: &Subject) -> Self {
        match subject {
            Subject::Source(address) => Self::Source(Prefix::host(*address)),
            Subject::Network(network) => Self::Source(*network),
            Subject::Service(service) => Self::Service(*service),
            Subject::Account(_) | Subject::Host(_) => Self::Other(subject.to_string()),
        }
    }
}

impl fmt::Display for EventTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Source(prefix) => prefix.fmt(f),
            Self::Service(service) => service.fmt(f),
            Self::Flood { service, packets } => write!(f, "{service} ({packets})"),
            Self::Other(text) => f.write_str(text),
        }
    }
}

impl From<EventTarget> for String {
    fn from(target: EventTarget) -> Self {
        target.to_string()
    }
}

impl From<String> for EventTarget {
    fn from(text: String) -> Self {
        if let Ok(prefix) = text.parse() {
            return Self::Source(prefix);
        }
        if let Ok(service) = text.parse() {
            return Self::Service(service);
        }
        let flood = text.strip_suffix(')').and_then(|text| text.split_once(" ("));
        match flood.map(|(service, packets)| (service.parse(), packets.to_owned())) {
            Some((Ok(service), packets)) => Self::Flood { service, packets },
            _ => Self::Other(text),
        }
    }
}
