//! Explains a decision in words for people.

use super::{
    last_peers::LastPeers,
    measure::Measurement,
    wording::{describe_matches, rounded},
};
use netguard_core::{
    evidence::Fact,
    net::Protocol,
    plural::counted,
    policy::{Measure, SubjectType},
    subject::Service,
};
use std::fmt::Write;

/// Names that appear in a reason besides numbers.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReasonContext<'a> {
    pub(super) service: Option<Service>,
    /// The port of the last login service.
    pub(super) login_port: u16,
    /// The last peers of a monitored host.
    pub(super) peer: &'a LastPeers,
}

/// Returns the reason of a proposal, from its measurements with the strongest first.
pub(super) fn sentence(measurements: &[&Measurement], names: ReasonContext<'_>) -> String {
    let parts: Vec<_> = measurements.iter().map(|measurement| describe(measurement, names)).collect();
    parts.join("; ")
}

fn describe(measurement: &Measurement, names: ReasonContext<'_>) -> String {
    let kind = measurement.rule.row.kind;
    let mut text = describe_evidence(measurement, names);
    let _ = write!(text, " within {}", rounded(measurement.last_packet.since(measurement.first_packet)));
    // A rule names the hosts on which it matched, and each host has its own sensor.
    let names_hosts = measurement.matches > 0 && measurement.hosts > 0;
    if measurement.sensors.count > 1 && !names_hosts {
        let _ = write!(text, ", reported by {} sensors", measurement.sensors.count);
    }
    let _ = write!(text, " ({kind}{})", describe_proof(measurement));
    text
}

fn describe_evidence(measurement: &Measurement, names: ReasonContext<'_>) -> String {
    let ReasonContext { service, login_port, peer } = names;
    match measurement.rule.row.measure {
        Measure::FailedPorts
        | Measure::FailedHosts
        | Measure::DailyFailedPorts
        | Measure::DailyFailedHosts => {
            let (ports, hosts) = (counted(measurement.ports, "port"), counted(measurement.hosts, "host"));
            format!("failed connections to {ports} on {hosts}")
        }
        Measure::DistributedScanPorts => {
            let host = service.map(|service| format!(" of {}", service.address)).unwrap_or_default();
            let (sources, ports) = (counted(measurement.hosts, "source"), counted(measurement.ports, "port"));
            format!("failed connections from {sources} to {ports}{host}")
        }
        Measure::ShortLoginSessions => {
            format!("{} on port {login_port}", counted(measurement.value, "refused login"))
        }
        Measure::EmptySessions => {
            let connections = counted(measurement.handshakes, "connection");
            format!("{connections} to {} without sending data", counted(measurement.hosts, "endpoint"))
        }
        Measure::UnansweredSyns => {
            let service = service.map(|service| format!(" to {service}")).unwrap_or_default();
            let handshakes = counted(measurement.counts.handshakes, "handshake");
            format!(
                "{} of {}{service} without a handshake, {handshakes} completed",
                measurement.value,
                counted(measurement.counts.syns, "SYN"),
            )
        }
        Measure::UnansweredUdpFlows
        | Measure::OngoingUnansweredDatagrams
        | Measure::UnsolicitedUdpResponses
        | Measure::UnsolicitedTcpResponses
        | Measure::StraySegments
        | Measure::LaterFragments
        | Measure::IncompleteFragments(_)
        | Measure::UdpFlowsFromOnePort
        | Measure::IcmpMessages => {
            let is_without_ports = service.is_none_or(|service| service.protocol != Protocol::UDP);
            let unit = match measurement.rule.row.measure {
                Measure::UnansweredUdpFlows | Measure::OngoingUnansweredDatagrams if is_without_ports => {
                    "unanswered packets"
                }
                measure => unit(measure),
            };
            let service = service.map(|service| format!(" to {service}")).unwrap_or_default();
            format!("{} {unit}{service}", measurement.value)
        }
        Measure::DhcpClients => {
            format!("{} requested an IP address", counted(measurement.value, "MAC address"))
        }
        Measure::DhcpMessages => {
            format!("{} from one MAC address", counted(measurement.value, "DHCP message"))
        }
        Measure::ForeignArpClaims => {
            let address = service.map(|service| format!(" {}", service.address)).unwrap_or_default();
            let mac = peer.peer_of(Fact::HostClaim);
            format!("{mac} claimed{address} {} without a request", counted(measurement.value, "time"))
        }
        Measure::UnansweredProtocols => {
            format!("{} without an answer", counted(measurement.value, "IP protocol"))
        }
        Measure::UnansweredPings => format!("unanswered pings to {}", counted(measurement.hosts, "host")),
        Measure::ArpRequestedHosts => format!("ARP requests for {}", counted(measurement.hosts, "address")),
        Measure::FactCount(fact) if fact.is_outbound() => {
            let unit = unit(measurement.rule.row.measure);
            format!("{} {unit}{} {}", measurement.value, before_peer(fact), peer.peer_of(fact))
        }
        Measure::FactCount(fact) if fact.is_load() => {
            let host = service.map(|service| format!(" to {}", service.address)).unwrap_or_default();
            let limit = measurement.threshold;
            format!(
                "{} {}{host}, above its group's limit of {limit},",
                measurement.value,
                unit(measurement.rule.row.measure)
            )
        }
        Measure::FactCount(Fact::ServiceExchange | Fact::ServiceSlowConnection) => {
            let service = service.map(|service| format!(" at {service}")).unwrap_or_default();
            format!("{} {}{service}", measurement.value, unit(measurement.rule.row.measure))
        }
        Measure::Balance(_) | Measure::Strict(_) => {
            measurement.statement.as_ref().map(|statement| statement.summary()).unwrap_or_default()
        }
        Measure::FactCount(_) | Measure::DailyLogins(_) => {
            describe_matches(measurement.value, unit(measurement.rule.row.measure), 0)
        }
        Measure::RuleMatches(_) | Measure::RuleValues(_) => {
            let unit = measurement.unit.as_deref().unwrap_or_else(|| unit(measurement.rule.row.measure));
            describe_matches(measurement.matches, unit, measurement.hosts)
        }
    }
}

fn describe_proof(measurement: &Measurement) -> String {
    match measurement.rule.row.measure {
        measure if measure.subject_type() != SubjectType::Source => String::new(),
        Measure::FactCount(fact) if fact.is_outbound() => String::new(),
        Measure::RuleMatches(_) | Measure::RuleValues(_) if measurement.is_proven => String::new(),
        Measure::FactCount(Fact::Guess) | Measure::DailyLogins(_) if measurement.is_proven => {
            ", proven by handshakes or nonces".to_owned()
        }
        Measure::FactCount(_) | Measure::Balance(_) | Measure::Strict(_) if measurement.is_proven => {
            ", proven by completed handshakes".to_owned()
        }
        Measure::ShortLoginSessions if measurement.is_proven => ", proven by completed handshakes".to_owned(),
        _ if measurement.is_proven => {
            format!(", proven by {}", counted(measurement.handshakes, "completed handshake"))
        }
        _ => ", not proven: the address may be forged".to_owned(),
    }
}

pub(super) fn unit(measure: Measure) -> &'static str {
    match measure {
        Measure::FailedPorts => "ports with failed connections",
        Measure::FailedHosts => "hosts with failed connections",
        Measure::DailyFailedPorts => "ports with failed connections, minus successful connections,",
        Measure::DailyFailedHosts => "hosts with failed connections, minus successful connections,",
        Measure::DistributedScanPorts => "ports with failed connections, each from another source,",
        Measure::ShortLoginSessions => "refused logins",
        Measure::FactCount(Fact::Guess | Fact::UnprovenGuess)
        | Measure::DailyLogins(_)
        | Measure::Balance(_)
        | Measure::Strict(_) => measure.name(),
        Measure::EmptySessions => "connections per endpoint without sending data",
        Measure::UnansweredSyns => "SYNs without a handshake",
        Measure::UnansweredUdpFlows => "unanswered UDP flows",
        Measure::OngoingUnansweredDatagrams => "unanswered datagrams",
        Measure::UnsolicitedUdpResponses => "UDP responses without a request",
        Measure::IcmpMessages => "ICMP messages",
        Measure::UnsolicitedTcpResponses => "TCP responses without a SYN",
        Measure::StraySegments => "TCP segments outside any connection",
        Measure::LaterFragments => "fragments of datagrams that were never completed",
        Measure::IncompleteFragments(_) => "fragments of packets that were never completed",
        Measure::UdpFlowsFromOnePort => "unanswered UDP flows from the same port of many hosts",
        Measure::DhcpClients => "MAC addresses that request an IP address",
        Measure::DhcpMessages => "DHCP messages from one MAC address",
        Measure::ForeignArpClaims => "unrequested ARP claims by another MAC address",
        Measure::UnansweredProtocols => "IP protocols without an answer",
        Measure::UnansweredPings => "hosts that did not answer a ping",
        Measure::ArpRequestedHosts => "addresses requested by ARP",
        Measure::FactCount(Fact::LoadPacket) => "packets",
        Measure::FactCount(Fact::LoadKilobyte) => "kB",
        Measure::FactCount(Fact::LoadSyn) => "SYNs",
        Measure::FactCount(Fact::LoadFlow) => "new flows",
        Measure::FactCount(Fact::BeaconCall) => "regular connections",
        Measure::FactCount(Fact::TunnelName) => "DNS names or answers that carry data",
        Measure::FactCount(Fact::TunnelEcho) => "pings that carry data",
        Measure::FactCount(Fact::Upload) => "MiB sent out",
        Measure::FactCount(Fact::HiddenUpload) => "KiB sent out covertly",
        Measure::FactCount(Fact::UnusualWindow) => "windows of 5 min with far more traffic than usual",
        Measure::FactCount(Fact::WebSqli | Fact::UnprovenSqli) => "requests with SQL in parameters",
        Measure::FactCount(Fact::WebXss | Fact::UnprovenXss) => "requests with scripts in parameters",
        Measure::FactCount(Fact::WebPathTraversal | Fact::UnprovenPathTraversal) => {
            "requests for files outside the site's directory"
        }
        Measure::FactCount(Fact::WebRce | Fact::UnprovenRce) => "requests with commands to run",
        Measure::FactCount(Fact::RefusedLogin) => "endpoints that refused a login",
        Measure::FactCount(Fact::LoggedLogin | Fact::UnprovenLogin) => "refused logins in a log",
        Measure::FactCount(Fact::WebLogin) => "refused logins over HTTP, each with other credentials",
        Measure::FactCount(Fact::RefusedRequest) => "refused logins to websites",
        Measure::FactCount(Fact::LoggedAttack) => "different requests with an attack",
        Measure::FactCount(Fact::RefusedUser) => "user names in refused logins",
        Measure::FactCount(Fact::ExchangeFlood) => "requests above the usual number",
        Measure::FactCount(Fact::SlowConnection) => "connections that kept web servers busy",
        Measure::FactCount(Fact::ServiceExchange) => "requests of all clients above the usual number",
        Measure::FactCount(Fact::ServiceSlowConnection) => "connections kept busy by slow sending or reading",
        Measure::FactCount(Fact::ServiceProbe) => "payloads that only identify a service",
        Measure::FactCount(Fact::FtpBounce) => "endpoints to which an FTP server was made to connect",
        Measure::FactCount(Fact::DecoyContact) => "contacted decoys",
        Measure::FactCount(Fact::DecoyAct) => "attempts",
        Measure::FactCount(Fact::Honeytoken) => "uses",
        Measure::FactCount(_) => "distinct requests of a scanner",
        Measure::RuleMatches(_) => "matches",
        Measure::RuleValues(_) => "distinct values",
    }
}

/// Returns the words between what a monitored host did and its peer.
const fn before_peer(fact: Fact) -> &'static str {
    match fact {
        Fact::TunnelName => " under",
        Fact::TunnelEcho => " with",
        Fact::Upload => ", most of it to",
        Fact::HiddenUpload => " through",
        Fact::UnusualWindow => ", such as",
        _ => " to",
    }
}
