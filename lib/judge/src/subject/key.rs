//! The key under which the judge stores a subject.

use netguard_core::{
    decision::{Target, Verb},
    net::{Prefix, Protocol},
    rules::RuleSubject,
    signature::{Flood, Signature},
    subject::{Service, Subject, SubjectName},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::net::IpAddr;

/// Length of an IPv6 neighbourhood: the smallest prefix that subscribers get (RFC 6177), within which they can change
/// their address.
const NEIGHBOURHOOD_LEN: u8 = 64;

/// The key under which evidence is summed: a subject, the IPv6 neighbourhood of a source, or a monitored host, for
/// which the failures of all sources are summed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum SubjectKey {
    Source(IpAddr),
    /// An IPv6 /64, or an IPv4 /24, which has only [`super::RareState::suspects`].
    Neighbourhood(Prefix),
    Service(Service),
    Host(IpAddr),
    /// A network that evidence names itself.
    Network(Prefix),
    /// An account, by a digest of its name. Strangers choose the names, so they have any length.
    Account([u8; 16]),
    /// A monitored host that evidence identifies by its name.
    NamedHost([u8; 16]),
}

fn name_digest(name: &SubjectName) -> [u8; 16] {
    let digest = Sha256::digest(name.as_str());
    std::array::from_fn(|at| digest[at])
}

impl SubjectKey {
    pub(crate) fn of(subject: &Subject) -> Self {
        match subject {
            Subject::Source(address) => Self::Source(netguard_core::net::canonical(*address)),
            Subject::Service(service) => Self::Service(*service),
            Subject::Network(network) => Self::Network(*network),
            Subject::Account(name) => Self::Account(name_digest(name)),
            Subject::Host(name) => Self::NamedHost(name_digest(name)),
        }
    }

    pub(crate) fn of_target(target: &Target) -> Self {
        match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) if prefix.is_host() => {
                Self::Source(prefix.address())
            }
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Self::Neighbourhood(*prefix),
            Target::Service(service) | Target::Flood(Flood { service, .. }) => Self::Service(*service),
        }
    }

    /// Returns the address of a source, or the first address of a neighbourhood or network; `None` for other keys.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        match self {
            Self::Source(address) => Some(*address),
            Self::Neighbourhood(prefix) | Self::Network(prefix) => Some(prefix.address()),
            Self::Service(_) | Self::Host(_) | Self::Account(_) | Self::NamedHost(_) => None,
        }
    }

    /// Returns the source or the network that a decision would hit.
    pub(crate) fn source(&self) -> Option<Prefix> {
        self.target()?.source()
    }

    /// Returns which rules of packs apply. `None` for hosts with the failures of all sources, which only built-in
    /// kinds use.
    pub(crate) const fn rule_subject(&self) -> Option<RuleSubject> {
        match self {
            Self::Source(_) | Self::Neighbourhood(_) | Self::Network(_) => Some(RuleSubject::Source),
            Self::Service(_) => Some(RuleSubject::Service),
            Self::Account(_) => Some(RuleSubject::Account),
            Self::NamedHost(_) => Some(RuleSubject::Host),
            Self::Host(_) => None,
        }
    }

    /// Returns the severest verb that a decision about the subject can have.
    pub(crate) const fn severest_verb(&self) -> Verb {
        if matches!(self, Self::Service(_)) { Verb::Shield } else { Verb::Block }
    }

    /// Returns the /64 of an IPv6 source.
    pub(crate) fn neighbourhood(&self) -> Option<Self> {
        match self {
            Self::Source(address @ IpAddr::V6(_)) => {
                Some(Self::Neighbourhood(Prefix::containing(*address, NEIGHBOURHOOD_LEN)))
            }
            _ => None,
        }
    }

    /// Returns the key under which the failures of all sources at the same address are counted, or the key itself
    /// if it has no address.
    pub(crate) fn host(&self) -> Self {
        match self {
            Self::Source(address) | Self::Host(address) => Self::Host(*address),
            Self::Neighbourhood(prefix) | Self::Network(prefix) => Self::Host(prefix.address()),
            Self::Service(service) => Self::Host(service.address),
            Self::Account(_) | Self::NamedHost(_) => *self,
        }
    }

    /// Returns the service, or a service that stands for the whole host.
    pub(crate) fn service(&self) -> Option<Service> {
        match self {
            Self::Service(service) => Some(*service),
            Self::Host(address) => Some(Service { address: *address, protocol: Protocol::ANY, port: 0 }),
            _ => None,
        }
    }

    /// Returns the subject with this key. `reported` is the subject of a record about it.
    pub(crate) fn subject(&self, reported: &Subject) -> Subject {
        self.target().as_ref().map_or_else(|| reported.clone(), Subject::from)
    }

    /// Returns the target of a decision. If a service's flood has a signature, the target is only that flood.
    pub(crate) fn target_with(&self, signature: Signature) -> Option<Target> {
        match self {
            Self::Service(service) if !signature.is_any() => {
                Some(Target::Flood(Flood { service: *service, signature }))
            }
            _ => self.target(),
        }
    }

    /// Returns the target of a decision. Returns `None` for accounts, named hosts and all networks except an
    /// IPv6 neighbourhood: these are only reported.
    pub(crate) fn target(&self) -> Option<Target> {
        Some(match self {
            Self::Source(address) => Target::Source(Prefix::host(*address)),
            Self::Neighbourhood(prefix) => Target::Source(*prefix),
            Self::Service(service) => Target::Service(*service),
            Self::Host(address) => {
                Target::Service(Service { address: *address, protocol: Protocol::ANY, port: 0 })
            }
            Self::Network(prefix) if !prefix.is_ipv4() && prefix.prefix_len() == NEIGHBOURHOOD_LEN => {
                Target::Source(*prefix)
            }
            Self::Network(_) | Self::Account(_) | Self::NamedHost(_) => return None,
        })
    }
}
