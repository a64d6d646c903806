//! The table of all built-in detections.

mod access;
mod deception;
mod family;
mod floods;
pub(super) mod limits;
mod own_hosts;
mod recon;
mod standing;
mod web;

pub use family::Family;

use crate::{
    balance::Tries,
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
    net::Protocol,
};

/// The quantity that is compared with a kind's threshold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Measure {
    /// Distinct ports on all hosts to which connections failed. If a single sensor reports about one port on
    /// each of many hosts, that is peer-to-peer traffic and no scan, so three ports are subtracted for each
    /// further host.
    FailedPorts,
    /// Distinct hosts of ours to which connections failed, as reported by all sensors, minus those with more
    /// successful connections than failed ports. The report of a single sensor is corrected as for ports,
    /// with ports and hosts exchanged.
    FailedHosts,
    /// Distinct ports to which connections failed within up to a day, minus the successful connections in
    /// that time: each is as strong a sign of a benign source as a failure is of a scan (Jung et al., 2004).
    /// Ephemeral ports are not counted, because a transfer that fails uses another one each time.
    DailyFailedPorts,
    /// Distinct hosts to which connections failed within up to a day, minus the successful connections, if
    /// several sensors report.
    DailyFailedHosts,
    /// Distinct ports of one host of ours to which connections from any source failed, or the number of these
    /// sources if that is smaller. Ephemeral ports are not counted, because late responses reach them behind
    /// a gateway.
    DistributedScanPorts,
    /// Short sessions with login services, each with its own completed handshake.
    ShortLoginSessions,
    /// Distinct objects of a fact about logins within up to a day, see [`Fact::is_daily`].
    DailyLogins(Fact),
    /// The points of a source at one service, see [`crate::balance`].
    Balance(Tries),
    /// The same for sources that are no users, with the classes that count only for them.
    Strict(Tries),
    /// Connections that a source completed and left without sending data, per endpoint. Health checks do the
    /// same, but rarely.
    EmptySessions,
    /// SYNs to one service without a completed handshake, if they are at least half of all. The slow variant
    /// counts only those that our service answered, so that clients that keep trying a dead service do not
    /// count as a flood.
    UnansweredSyns,
    /// UDP flows to one host that it does not answer, if they are at least half of all.
    UnansweredUdpFlows,
    /// Datagrams of flows that continue although the host does not answer.
    OngoingUnansweredDatagrams,
    /// UDP responses to requests that the host never sent.
    UnsolicitedUdpResponses,
    /// ICMP messages of all kinds to one host.
    IcmpMessages,
    /// SYN-ACKs and resets in response to SYNs that the host never sent.
    UnsolicitedTcpResponses,
    /// TCP segments to a host that neither open a connection nor belong to one.
    StraySegments,
    /// Fragments after the first one of datagrams to one host that were never completed.
    LaterFragments,
    /// For UDP, the first fragments of datagrams that were never completed. For another protocol, all
    /// fragments of such packets.
    IncompleteFragments(Protocol),
    /// Those of [`Self::UnansweredUdpFlows`] that come from the same port of many hosts.
    UdpFlowsFromOnePort,
    /// Distinct MAC addresses that request an IP address on one link.
    DhcpClients,
    /// DHCP messages from one MAC address, if all others on its link send less.
    DhcpMessages,
    /// Unrequested ARP claims of an IP address by a MAC address that does not own it.
    ForeignArpClaims,
    /// Distinct IP protocols that were not answered, except ICMP and those with ports.
    UnansweredProtocols,
    /// Distinct own addresses that did not answer a ping.
    UnansweredPings,
    /// Distinct addresses of ours that one host requested by ARP.
    ArpRequestedHosts,
    /// The count of one fact, see [`Fact::STANDALONE`].
    FactCount(Fact),
    /// How often a rule of a pack matched.
    RuleMatches(Family),
    /// The distinct values with which a rule of a pack matched.
    RuleValues(Family),
}

impl Measure {
    /// Returns what is counted, in words for operators.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::FailedPorts => "distinct ports with failed connections",
            Self::FailedHosts => "distinct hosts with failed connections",
            Self::DailyFailedPorts => "distinct ports with failed connections, minus successful connections",
            Self::DailyFailedHosts => "distinct hosts with failed connections, minus successful connections",
            Self::DistributedScanPorts => {
                "distinct ports of one host with failed connections, each from another source"
            }
            Self::ShortLoginSessions => "sessions that look like refused logins",
            Self::EmptySessions => "connections completed without sending data, per endpoint",
            Self::UnansweredSyns => "SYNs to one service without a completed handshake",
            Self::UnansweredUdpFlows => "unanswered UDP flows to one host",
            Self::OngoingUnansweredDatagrams => "datagrams of unanswered flows that continue",
            Self::UnsolicitedUdpResponses => "UDP responses to requests that the host never sent",
            Self::IcmpMessages => "ICMP messages to one host",
            Self::UnsolicitedTcpResponses => "TCP responses to SYNs that the host never sent",
            Self::StraySegments => "TCP segments to one host outside any connection",
            Self::LaterFragments => "fragments of datagrams to one host that were never completed",
            Self::IncompleteFragments(_) => "fragments of packets to one host that were never completed",
            Self::UdpFlowsFromOnePort => "unanswered UDP flows to one host from the same port of many hosts",
            Self::DhcpClients => "distinct MAC addresses that request an IP address on one link",
            Self::DhcpMessages => "DHCP messages from one MAC address",
            Self::ForeignArpClaims => "unrequested ARP claims of another host's address",
            Self::UnansweredProtocols => "distinct IP protocols without an answer",
            Self::UnansweredPings => "distinct hosts that did not answer a ping",
            Self::ArpRequestedHosts => "distinct addresses requested by ARP",
            Self::Balance(_) => "points of a failure score",
            Self::Strict(_) => "points of an unknown or known client's failure score",
            Self::FactCount(fact) | Self::DailyLogins(fact) => match fact {
                Fact::GuessedLogin => "accepted logins after guesses",
                Fact::Sign => "indicators of compromise",
                Fact::UnknownLogin => "runs of posts to one path",
                Fact::Member => "attacks of a host of the fleet, or of a possible proxy",
                Fact::Guess => "guesses of credentials",
                Fact::UnprovenGuess => "guesses of credentials from an address that is not verified",
                Fact::FirstRefusal => "endpoints that refused all logins",
                Fact::FirstFailedLogin => "endpoints at which all logins were abandoned or refused",
                Fact::ListedContact => "contacts with different entries of feeds",
                Fact::UnusualHour => "hours that the active model finds unusual",
                Fact::DecoyContact => "different decoys contacted",
                Fact::DecoyAct => "passwords, commands and requests at decoys",
                Fact::Honeytoken => "uses of a honeytoken",
                Fact::BeaconCall => "regular calls to one peer",
                Fact::TunnelName => "DNS names or answers under one domain that carry data",
                Fact::TunnelEcho => "pings that carry data",
                Fact::Upload => "MiB sent to a few addresses, above the baseline",
                Fact::HiddenUpload => "KiB sent in DNS queries or pings, above the baseline",
                Fact::UnusualWindow => "windows of 5 min with far more traffic than usual",
                Fact::WebScan => "distinct requests of a scanner",
                Fact::UnprovenScan => "distinct requests of a scanner whose address is not verified",
                Fact::LoggedLogin => "refused logins in a log that others than the service can write to",
                Fact::UnprovenLogin => "refused logins in a log, from an address that is not verified",
                fact if fact.is_unproven() => "requests with the attack from an address that is not verified",
                Fact::RefusedLogin => "distinct endpoints that refused a login",
                Fact::RefusedUser => "distinct user names in refused unencrypted logins",
                Fact::WebLogin => "refused logins over HTTP, each with other credentials",
                Fact::RefusedRequest => "refused logins to websites in access logs",
                Fact::LoggedAttack => "different requests with an attack in access logs",
                Fact::ExchangeFlood => "requests of one client above ten times the baseline",
                Fact::ServiceExchange => "requests of all clients above ten times the baseline",
                Fact::SlowConnection => {
                    "connections that one client keeps busy by sending or reading slowly, or by many ranges"
                }
                Fact::ServiceSlowConnection => {
                    "connections that all clients keep busy by sending or reading slowly"
                }
                Fact::ServiceProbe => "distinct payloads and ports used to identify a service",
                Fact::FtpBounce => "distinct ports and hosts to which an FTP server was made to connect",
                _ => "requests with the attack",
            },
            Self::RuleMatches(_) => "matches of the rule",
            Self::RuleValues(_) => "distinct values with which the rule matched",
        }
    }

    /// Returns what it adds up, if it is a balance.
    #[must_use]
    pub const fn tries(self) -> Option<Tries> {
        if let Self::Balance(tries) | Self::Strict(tries) = self { Some(tries) } else { None }
    }

    /// Returns whether it counts only for strangers.
    #[must_use]
    pub const fn is_strict(self) -> bool {
        matches!(self, Self::Strict(_))
    }

    /// Returns whether it counts failures for up to a day, longer than other evidence is kept.
    #[must_use]
    pub const fn is_long_term(self) -> bool {
        matches!(
            self,
            Self::DailyFailedPorts
                | Self::DailyFailedHosts
                | Self::DailyLogins(_)
                | Self::Balance(_)
                | Self::Strict(_)
        )
    }

    /// Returns whether decisions are only reported, whatever the operator's mode, because the source is not
    /// certain.
    #[must_use]
    pub const fn is_report_only(self) -> bool {
        match self {
            Self::DistributedScanPorts
            | Self::FactCount(
                Fact::ListedContact
                | Fact::UnusualHour
                | Fact::GuessedLogin
                | Fact::Member
                | Fact::UnknownLogin
                | Fact::Sign,
            ) => true,
            Self::FactCount(fact) => fact.is_unproven(),
            _ => false,
        }
    }

    /// Returns the kind of subject for which it is measured.
    #[must_use]
    pub const fn subject_type(self) -> SubjectType {
        match self {
            Self::UnansweredSyns
            | Self::UnsolicitedTcpResponses
            | Self::StraySegments
            | Self::FactCount(Fact::ServiceExchange | Fact::ServiceSlowConnection) => {
                SubjectType::Service(Protocol::TCP)
            }
            Self::UnansweredUdpFlows
            | Self::OngoingUnansweredDatagrams
            | Self::UnsolicitedUdpResponses
            | Self::LaterFragments
            | Self::UdpFlowsFromOnePort
            | Self::DhcpClients
            | Self::DhcpMessages => SubjectType::Service(Protocol::UDP),
            Self::IncompleteFragments(protocol) => SubjectType::Service(protocol),
            Self::ForeignArpClaims => SubjectType::Service(Protocol::ARP),
            Self::IcmpMessages => SubjectType::Service(Protocol::ICMP),
            Self::FactCount(fact) if fact.is_load() => SubjectType::Service(Protocol::ANY),
            Self::DistributedScanPorts => SubjectType::Host,
            _ => SubjectType::Source,
        }
    }
}

/// The kind of subject for which a [`Measure`] is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubjectType {
    Source,
    /// A service of ours over this protocol. [`Protocol::ICMP`] stands for both versions, and
    /// [`Protocol::UDP`] also for protocols without ports.
    Service(Protocol),
    /// A host of ours, with the traffic of all sources.
    Host,
}

/// A second threshold over a longer window, for slow attacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlowVariant {
    pub threshold: u64,
    pub window_seconds: u64,
}

/// A row of the table of kinds: what is measured, from which threshold on it is an attack, and what follows.
#[derive(Debug, Clone, Copy)]
pub struct KindRow {
    pub kind: Kind,
    pub measure: Measure,
    pub threshold: u64,
    pub window_seconds: u64,
    pub slow: Option<SlowVariant>,
    /// Points at the threshold, 0 to 100. A decision takes `act_score` points, 80 by default.
    pub weight: u32,
    /// How rarely the row is wrong, 0 to 100.
    pub confidence: u32,
    /// Whether the traffic can be sent with a forged source address.
    pub spoofable: bool,
    /// The verb if the evidence has [`Proof::Handshake`] or better, and the verb if it has not.
    pub verb_proven: Verb,
    pub verb_unproven: Option<Verb>,
    pub proof: Proof,
    /// How long a shield lasts after its flood. `None` for decisions about a source, which last as long as
    /// the policy's ladder of TTLs says.
    pub ttl_seconds: Option<u64>,
    /// Whether decisions are only reported, whatever the policy's mode, until the operator enforces this kind
    /// by name.
    pub report_only_by_default: bool,
    /// MITRE ATT&CK technique.
    pub technique: &'static str,
    /// What triggers the row, for docs/reference/detection.md. Ends with the source of the numbers.
    pub description: &'static str,
}

/// All rows of the kinds that are implemented. A kind has one row for each way to detect it. The operator's
/// threshold and window replace those of the first row, and those of the others change by the same factor.
pub static KINDS: &[KindRow] = &ALL;

const TABLES: [&[KindRow]; 7] =
    [recon::ROWS, access::ROWS, floods::ROWS, web::ROWS, own_hosts::ROWS, deception::ROWS, standing::ROWS];
static ALL: [KindRow; count()] = concatenated();

const fn count() -> usize {
    let (mut count, mut table) = (0, 0);
    while table < TABLES.len() {
        count += TABLES[table].len();
        table += 1;
    }
    count
}

const fn concatenated() -> [KindRow; count()] {
    let mut rows = [recon::ROWS[0]; count()];
    let (mut at, mut table) = (0, 0);
    while table < TABLES.len() {
        let mut row = 0;
        while row < TABLES[table].len() {
            rows[at] = TABLES[table][row];
            (at, row) = (at + 1, row + 1);
        }
        table += 1;
    }
    rows
}

/// Returns the first row of a kind, or `None` if the kind is not implemented.
#[must_use]
pub fn first_row(kind: Kind) -> Option<&'static KindRow> {
    KINDS.iter().find(|row| row.kind == kind)
}

/// Returns whether decisions of a built-in kind with this verb are only reported until the operator enforces it by
/// name. For rules of packs the judge knows it, see [`crate::rules::PackRule`].
#[must_use]
pub fn is_report_only_by_default(kind: Kind, verb: Verb) -> bool {
    row_for_verb(kind, verb).is_some_and(|row| row.report_only_by_default)
}

/// Returns the row by which a kind leads to `verb`. A kind has separate rows for shields and for decisions
/// about a source.
#[must_use]
pub fn row_for_verb(kind: Kind, verb: Verb) -> Option<&'static KindRow> {
    let leads =
        |row: &&KindRow| row.kind == kind && (row.verb_proven == Verb::Shield) == (verb == Verb::Shield);
    KINDS.iter().chain(&limits::ROWS).find(leads).or_else(|| first_row(kind))
}
