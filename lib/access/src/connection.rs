//! Whether a website queries NetGuard about its visitors.

use std::str::FromStr;

/// The state of a site on one host, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Connection {
    Connected,
    /// nginx without Lua refuses blocked visitors, and applies no rate or access rule.
    BlocksOnly,
    /// Some locations of nginx answer without a query.
    Partly,
    /// No request has come yet, and it is too early to conclude anything.
    NotYetSeen,
    /// No request has come for a long time. The site may be on another host.
    NoRequests,
    /// The configuration of its web server shows it.
    NotConnected,
}

impl Connection {
    /// The name that stands for any site of a host.
    pub const ANY_SITE: &str = "*";
    /// What people need to know about that row, so that they do not read it as "all".
    pub const ANY_SITE_NOTE: &str = "The site `any` only means that some proxy on that host queries NetGuard. To check a \
        site that has no row, open `/.well-known/netguard` on it.";
    /// Most sites in the report of a host.
    pub const MAX_SITES: usize = 2 * netguard_core::policy::MAX_SITES;

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Connected => "connected",
            Self::BlocksOnly => "blocks_only",
            Self::Partly => "partly_connected",
            Self::NotYetSeen => "not_yet_seen",
            Self::NoRequests => "no_requests",
            Self::NotConnected => "not_connected",
        }
    }

    #[must_use]
    pub const fn queries(self) -> bool {
        matches!(self, Self::Connected | Self::Partly)
    }
}

impl FromStr for Connection {
    type Err = ();

    fn from_str(name: &str) -> Result<Self, ()> {
        [
            Self::Connected,
            Self::BlocksOnly,
            Self::Partly,
            Self::NotYetSeen,
            Self::NoRequests,
            Self::NotConnected,
        ]
        .into_iter()
        .find(|state| state.name() == name)
        .ok_or(())
    }
}
