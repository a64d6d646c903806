//! The entries of feeds.

use netguard_core::{net::Prefix, time::Timestamp};
use std::fmt;

const DAY_MICROS: u64 = 86_400_000_000;

/// Something that a sensor can see, in the form in which it is compared.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Indicator {
    /// An address or a network.
    Network(Prefix),
    /// A DNS name in lower-case ASCII, without a dot at its end. It stands for the names below it too.
    Name(String),
    /// The host in lower case, a port other than 80 and 443, the path from its `/` on, and the query; no scheme.
    Url(String),
    /// In lower case.
    Ja4(String),
}

/// A day in UTC, counted from 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Day(pub u32);

/// What a feed says about an entry. Most say nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Label {
    /// 0 to 100.
    pub confidence: Option<u8>,
    pub last_seen: Option<Day>,
    /// The last day on which it counts.
    pub valid_until: Option<Day>,
    /// The feed's object that has it, by which a later page replaces or revokes it.
    pub reference: Option<String>,
    pub actor: Option<String>,
}

impl Indicator {
    /// Returns the text that is parsed as this indicator again. Without a scheme, a URL could be a network.
    #[must_use]
    pub fn written(&self) -> String {
        if let Self::Url(url) = self { format!("http://{url}") } else { self.to_string() }
    }

    pub(crate) const fn network(&self) -> Option<Prefix> {
        if let Self::Network(network) = self { Some(*network) } else { None }
    }
}

impl Day {
    #[must_use]
    pub fn of(time: Timestamp) -> Self {
        Self(u32::try_from(time.as_micros() / DAY_MICROS).unwrap_or(u32::MAX))
    }

    #[must_use]
    pub fn begin(self) -> Timestamp {
        Timestamp::from_micros(u64::from(self.0).saturating_mul(DAY_MICROS))
    }
}

impl fmt::Display for Indicator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network(prefix) => prefix.fmt(f),
            Self::Name(text) | Self::Url(text) | Self::Ja4(text) => f.write_str(text),
        }
    }
}
