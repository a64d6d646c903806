//! The calls by which a host finds the owner of a sign.

use super::{Sign, SignKind};
use std::{
    fmt,
    net::{IpAddr, SocketAddr},
};

const SMTP_PORT: u16 = 25;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Watch {
    Endpoint(SocketAddr),
    Address(IpAddr),
    /// DNS queries for this name, and for those under it.
    Domain(String),
    /// Many calls to this port, at any address.
    Port(u16),
    ManyPeers,
}

impl Watch {
    /// The most watches of a host.
    pub const MAX: usize = 32;

    /// Returns `None` for a sign that is about no calls.
    #[must_use]
    pub fn of(sign: &Sign) -> Option<Self> {
        match sign.kind {
            SignKind::Anomaly | SignKind::Model | SignKind::GuessedLogin | SignKind::Honeytoken => None,
            SignKind::Guessing if sign.port != 0 => Some(Self::Port(sign.port)),
            kind => Self::of_kind(kind).or_else(|| Self::parse(&sign.peer)),
        }
    }

    /// Returns the watch of a kind whose signs all have the same.
    #[must_use]
    pub const fn of_kind(kind: SignKind) -> Option<Self> {
        match kind {
            SignKind::Scan | SignKind::ManyPeers => Some(Self::ManyPeers),
            SignKind::Mail => Some(Self::Port(SMTP_PORT)),
            _ => None,
        }
    }

    /// Reads the form that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(Self::ManyPeers);
        }
        if let Some(port) = text.strip_prefix("*:") {
            return port.parse().ok().map(Self::Port);
        }
        let numeric = text.parse().map(Self::Endpoint).or_else(|_| text.parse().map(Self::Address));
        let is_domain = text.contains('.')
            && text.contains(char::is_alphabetic)
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        numeric.ok().or_else(|| is_domain.then(|| Self::Domain(text.to_ascii_lowercase())))
    }

    #[must_use]
    pub const fn has_many_peers(&self) -> bool {
        matches!(self, Self::Port(_) | Self::ManyPeers)
    }
}

impl fmt::Display for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Endpoint(endpoint) => endpoint.fmt(f),
            Self::Address(address) => address.fmt(f),
            Self::Domain(name) => f.write_str(name),
            Self::Port(port) => write!(f, "*:{port}"),
            Self::ManyPeers => f.write_str("*"),
        }
    }
}
