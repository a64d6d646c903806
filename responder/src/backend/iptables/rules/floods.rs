//! Rules against floods that go to a whole host, or that a signature distinguishes from the rest of a
//! service's traffic. They work like those of the nftables ruleset. Each signature in use has a set and rules
//! of its own.

use super::{
    NEW_TCP, Rule, Table,
    rates::{hashlimit_options, rate_name, reply_match},
};
use crate::backend::{
    iptables::sets::{Family, Set},
    kernel::REPLY_TIMEOUT_SECONDS,
    limits::{CONNECTION_BURST, CONNECTIONS_PER_SOURCE, ICMP_BURST, ICMP_PER_HOST, ICMP_PER_SOURCE},
};
use netguard_core::{
    net::{ANSWERING_PORTS, FIRST_USER_PORT, Protocol, REFLECTING_PORTS},
    signature::{LengthRange, Packets, Signature},
};

/// Number of sources whose messages and connections are counted at a time.
const COUNTED_SOURCES: u32 = 65_536;
/// How long the kernel keeps unused counts, in milliseconds.
const CONNECTIONS_EXPIRE_MS: u32 = 60_000;
const ICMP_EXPIRES_MS: u32 = 10_000;

/// Matches datagrams that look like replies, as a sensor recognises them. The arguments are the option names of
/// the replying and the querying port.
fn datagram_reply_match(reply_port: &str, query_port: &str) -> String {
    let others: Vec<String> = ANSWERING_PORTS.iter().map(ToString::to_string).collect();
    format!(
        "-p udp -m udp --{query_port} {FIRST_USER_PORT}:65535 -m multiport --{reply_port}s 0:{},{}",
        FIRST_USER_PORT - 1,
        others.join(",")
    )
}

/// Maximum number of ports in one `multiport` match.
pub(super) const MAX_PORTS_PER_RULE: usize = 15;

/// Matches datagrams from services that attackers use for reflection to a system port, where servers listen.
/// Two servers of the same service talk from and to the same port, and repeat lost datagrams, so these
/// datagrams are challenged instead of dropped.
fn reflection_matches() -> impl Iterator<Item = String> {
    REFLECTING_PORTS.chunks(MAX_PORTS_PER_RULE).map(|ports| {
        let ports: Vec<String> = ports.iter().map(ToString::to_string).collect();
        let system = FIRST_USER_PORT - 1;
        format!("-p udp -m udp --dport 0:{system} -m multiport --sports {}", ports.join(","))
    })
}

/// Returns the rules for traffic to the hosts and services in a flood set.
pub(super) fn flood_rules(set: Set) -> Vec<Rule> {
    let Signature { source_port, lengths, packets } = set.signature;
    let length = match lengths.bounds() {
        _ if lengths == LengthRange::ANY => String::new(),
        (shortest, longest) => format!(" -m length --length {shortest}:{longest}"),
    };
    let port = if source_port == 0 { String::new() } else { format!(" --sport {source_port}") };
    let includes = |protocol| set.host_protocol.is_none_or(|host| host == protocol);
    let icmp = match set.family {
        Family::V4 => (Protocol::ICMP, "-p icmp"),
        Family::V6 => (Protocol::ICMPV6, "-p ipv6-icmp"),
    };
    let matches = match packets {
        Packets::Any if set.host_protocol == Some(icmp.0) => vec![(icmp.1.to_owned() + &length, "ICMP-RATE")],
        Packets::Any => vec![(format!("-p udp -m udp{port}{length}"), "UDP-CHALLENGE")],
        Packets::Unsolicited if source_port == 0 => {
            let segments = ["-p tcp -m tcp --tcp-flags SYN,ACK SYN,ACK", "-p tcp -m tcp --tcp-flags RST RST"];
            let segments = segments.into_iter().filter(|_| includes(Protocol::TCP)).map(str::to_owned);
            let datagrams = includes(Protocol::UDP).then(|| datagram_reply_match("sport", "dport") + &length);
            let reflected = reflection_matches()
                .filter(|_| includes(Protocol::UDP))
                .map(|matches| (matches + &length, "UDP-CHALLENGE"));
            segments.chain(datagrams).map(|matches| (matches, "UNSOLICITED")).chain(reflected).collect()
        }
        // Queries to a service of this host may come from such a port too.
        Packets::Unsolicited => {
            let to_user = format!("-p udp -m udp{port} --dport {FIRST_USER_PORT}:65535{length}");
            let system = FIRST_USER_PORT - 1;
            let others = format!("-m multiport ! --dports {source_port}");
            let to_system = format!("-p udp -m udp{port} --dport 0:{system} {others}{length}");
            let is_reflected = REFLECTING_PORTS.contains(&source_port);
            let matches = [Some(to_user), is_reflected.then_some(to_system)];
            matches.into_iter().flatten().map(|matches| (matches, "UNSOLICITED")).collect()
        }
        Packets::Stray => vec![("-p tcp -m tcp --tcp-flags SYN,RST NONE".to_owned(), "UDP-CHALLENGE")],
        Packets::NewConnection => vec![(NEW_TCP.to_owned(), "CONNECTION-RATE")],
        Packets::LaterFragment => Vec::new(),
    };
    let directions = if set.host_protocol.is_some() { "dst" } else { "dst,dst" };
    let numbered = matches.into_iter().enumerate();
    numbered
        .map(|(number, (matches, chain))| {
            Rule::new(
                &format!("{} {number}", set.name()),
                &format!("{matches} -m set --match-set {} {directions}", set.name()),
                &format!("-j NETGUARD-{chain}"),
            )
        })
        .collect()
}

/// Returns the rules that record queries whose replies would match a flood set.
pub(super) fn query_recording_rules(set: Set) -> Vec<Rule> {
    let Signature { source_port, packets, .. } = set.signature;
    let matches = match packets {
        Packets::Unsolicited if source_port == 0 => {
            vec![NEW_TCP.to_owned(), datagram_reply_match("dport", "sport")]
        }
        Packets::Unsolicited => vec![format!("-p udp -m udp --dport {source_port}")],
        // A flood of any packets to a host would cover the replies to its queries.
        Packets::Any if set.host_protocol == Some(Protocol::UDP) => {
            vec![datagram_reply_match("dport", "sport")]
        }
        Packets::Any | Packets::Stray | Packets::NewConnection | Packets::LaterFragment => Vec::new(),
    };
    let numbered = matches.into_iter().enumerate();
    numbered
        .map(|(number, matches)| {
            Rule::new(&format!("queries for {} {number}", set.name()), &matches, "-j NETGUARD-RECORD-QUERIES")
        })
        .collect()
}

/// Returns the rules that record a query, so that its reply is recognised.
pub(super) fn record_queries_rules(family: Family) -> Vec<Rule> {
    let f = family.digit();
    let lifetime = format!("--exist --timeout {REPLY_TIMEOUT_SECONDS}");
    vec![
        Rule::new("sent to", "", &format!("-j SET --add-set netguard-sent{f} dst,dst {lifetime}")),
        Rule::new("sent from", "", &format!("-j SET --add-set netguard-asked{f} dst,src {lifetime}")),
    ]
}

pub(super) fn unsolicited_rules(table: Table, family: Family) -> Vec<Rule> {
    let proven = format!("-p tcp -m set --match-set netguard-proven{} src", family.digit());
    vec![
        Rule::new("reply", &reply_match(table, family), "-j RETURN"),
        // A refused connection is answered with RST, which must reach the host. Its source is known from
        // earlier connections.
        Rule::new("proven", &proven, "-j RETURN"),
        Rule::new("dropped, unsolicited", "", "-j DROP"),
    ]
}

pub(super) fn icmp_rate_rules(family: Family) -> Vec<Rule> {
    let mut rules = Vec::new();
    let echo = match family {
        Family::V4 => "-p icmp -m icmp --icmp-type 8",
        Family::V6 => {
            // Neighbour discovery: no router forwards these messages (RFC 4861 section 11.2), and a hop limit
            // of 255 shows that none did.
            for kind in 133..=136 {
                rules.push(Rule::new(
                    &format!("neighbours {kind}"),
                    &format!("-p ipv6-icmp -m icmp6 --icmpv6-type {kind} -m hl --hl-eq 255"),
                    "-j RETURN",
                ));
            }
            rules.push(Rule::new("link", "-s fe80::/10", "-j RETURN"));
            "-p ipv6-icmp -m icmp6 --icmpv6-type 128"
        }
    };
    let name = rate_name("messages", Table::Filter, family);
    let over = over_rate_match(&name, ICMP_PER_SOURCE, ICMP_BURST, ICMP_EXPIRES_MS, family);
    rules.extend([
        Rule::new("dropped, over rate of source", &over, "-j DROP"),
        Rule::new("echo", echo, "-g NETGUARD-UDP-CHALLENGE"),
        Rule::new(
            "others",
            &format!("-m limit --limit {ICMP_PER_HOST}/second --limit-burst {ICMP_PER_HOST}"),
            "-j RETURN",
        ),
        Rule::new("dropped, too many", "", "-j DROP"),
    ]);
    rules
}

pub(super) fn connection_rate_rules(table: Table, family: Family) -> Vec<Rule> {
    let name = rate_name("openings", table, family);
    let over =
        over_rate_match(&name, CONNECTIONS_PER_SOURCE, CONNECTION_BURST, CONNECTIONS_EXPIRE_MS, family);
    vec![Rule::new("dropped, over rate of source", &over, "-j DROP")]
}

fn over_rate_match(name: &str, per_second: u32, burst: u32, expires_ms: u32, family: Family) -> String {
    let table = hashlimit_options(name, COUNTED_SOURCES, expires_ms, family);
    format!("-m hashlimit --hashlimit-above {per_second}/second --hashlimit-burst {burst} {table}")
}
