//! What an address did well. It chooses the credit of the address, and what a block closes.

use crate::{
    evidence::{EvidenceRecord, Fact},
    net::{Prefix, canonical},
};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// From the least known address to the one whose block would hit most people.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Standing {
    #[default]
    Stranger,
    Visitor,
    User,
    /// A content delivery network or a search engine.
    Shared,
}

impl Standing {
    /// Returns the fact by which sensors report it. Judges know shared addresses themselves.
    #[must_use]
    pub const fn fact(self) -> Option<Fact> {
        match self {
            Self::Visitor => Some(Fact::Visitor),
            Self::User => Some(Fact::User),
            Self::Stranger | Self::Shared => None,
        }
    }

    /// Returns the standing that a record gives its source.
    #[must_use]
    pub fn of(record: &EvidenceRecord) -> Self {
        let has = |fact| record.counters.get(fact) > 0;
        if has(Fact::Member) {
            return Self::User;
        }
        [Self::User, Self::Visitor].into_iter().find(|it| it.fact().is_some_and(has)).unwrap_or_default()
    }

    /// Returns what follows an address in a sentence about its standing.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::Stranger => {
                "is an unknown client: no host has seen it log in to SSH, mail or FTP, or use a website as a browser does"
            }
            Self::Visitor => {
                "is a known client: it has used a website here, so it has credit there, and a block closes only the attacked service"
            }
            Self::User => {
                "is a user: it has logged in within 30 days or is one of your hosts, so it has a higher limit, and a block closes only the attacked service, for an hour at most"
            }
            Self::Shared => {
                "is shared: many users share it, so it has a higher limit, and a block closes only the attacked service"
            }
        }
    }
}

/// Returns what has a standing: an IPv4 address, or the /64 within which a device changes its IPv6 address.
#[must_use]
pub fn holder(source: IpAddr) -> IpAddr {
    let source = canonical(source);
    if source.is_ipv4() { source } else { Prefix::containing(source, 64).address() }
}
