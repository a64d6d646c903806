//! Groups of measures that are no independent evidence.

use super::Measure;
use crate::{balance::Tries, evidence::Fact};
use serde::{Deserialize, Serialize};

/// Measures of one family depend on the same packets or log lines, so that their agreement proves nothing: of each
/// family only the strongest one counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Family {
    /// Failed connections to ports and hosts.
    Scan,
    /// Refused logins.
    Login,
    /// More traffic than a service can bear.
    Flood,
    /// Searches for hosts and protocols.
    Discovery,
    /// What our own hosts do from the inside out.
    Outbound,
    /// Attacks on web applications, and tools that look for them.
    Web,
    /// Everything else that rules of packs detect.
    #[default]
    Other,
}

impl Family {
    pub const COUNT: usize = Self::Other as usize + 1;
}

impl Measure {
    #[must_use]
    pub const fn family(self) -> Family {
        match self {
            Self::FailedPorts
            | Self::FailedHosts
            | Self::DailyFailedPorts
            | Self::DailyFailedHosts
            | Self::DistributedScanPorts => Family::Scan,
            Self::ShortLoginSessions
            | Self::DailyLogins(_)
            | Self::Balance(Tries::Logins)
            | Self::Strict(Tries::Logins) => Family::Login,
            Self::EmptySessions
            | Self::UnansweredSyns
            | Self::UnansweredUdpFlows
            | Self::OngoingUnansweredDatagrams
            | Self::UnsolicitedUdpResponses
            | Self::IcmpMessages
            | Self::UnsolicitedTcpResponses
            | Self::StraySegments
            | Self::LaterFragments
            | Self::IncompleteFragments(_)
            | Self::UdpFlowsFromOnePort
            | Self::DhcpClients
            | Self::DhcpMessages
            | Self::ForeignArpClaims => Family::Flood,
            Self::UnansweredPings | Self::ArpRequestedHosts | Self::UnansweredProtocols => Family::Discovery,
            Self::FactCount(fact) if fact.is_outbound() => Family::Outbound,
            Self::FactCount(
                Fact::RefusedLogin
                | Fact::RefusedUser
                | Fact::Guess
                | Fact::UnprovenGuess
                | Fact::WebLogin
                | Fact::LoggedLogin
                | Fact::UnprovenLogin
                | Fact::RefusedRequest,
            ) => Family::Login,
            Self::FactCount(
                Fact::ExchangeFlood
                | Fact::SlowConnection
                | Fact::ServiceExchange
                | Fact::ServiceSlowConnection,
            ) => Family::Flood,
            Self::FactCount(fact) if fact.is_load() => Family::Flood,
            Self::FactCount(Fact::DecoyContact | Fact::DecoyAct | Fact::Honeytoken) => Family::Other,
            Self::FactCount(_) | Self::Balance(Tries::Probes) | Self::Strict(Tries::Probes) => Family::Web,
            Self::RuleMatches(family) | Self::RuleValues(family) => family,
        }
    }
}
