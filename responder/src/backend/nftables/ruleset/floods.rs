//! Rules against floods that go to a whole host, or that a signature (ports, packet lengths, kind of packets)
//! distinguishes from the rest of a service's traffic.
//!
//! Each signature in use has a set of its own, as each prefix length has, so that the kernel removes an
//! element when it expires. The signature itself is in the rules that look up the set.
//!
//! Invariants: open connections that manage the host pass before these rules. Replies to the host's own
//! queries pass, and so do clients that repeat a dropped first packet. Neighbours on the link are never
//! affected.

use super::{
    RulesetConfig,
    datagrams::{DROP, drop_over_rate},
    rule::{Rule, Rules},
    rules::{NEW_TCP, TCP},
    stage::Stage,
};
use crate::backend::{
    kernel::REPLY_TIMEOUT_SECONDS,
    limits::{CONNECTION_BURST, CONNECTIONS_PER_SOURCE, ICMP_BURST, ICMP_PER_HOST, ICMP_PER_SOURCE},
    nftables::sets::Set,
};
use netguard_core::{
    net::{ANSWERING_PORTS, FIRST_USER_PORT, REFLECTING_PORTS},
    signature::{LengthRange, Packets, Signature},
};

/// Fragments per second for a host that did not query their sender: what Linux can hold for the 30 s that it
/// keeps fragments (ipfrag_high_thresh, 4 MiB, about 1,800 fragments).
const FRAGMENTS_PER_SECOND: u32 = 60;

/// Matches datagrams that look like replies, as a sensor recognises them. The arguments are the nft names of
/// the replying and the querying port.
fn reply_expression(reply_port: &str, query_port: &str) -> String {
    let others: Vec<String> = ANSWERING_PORTS.iter().map(ToString::to_string).collect();
    format!(
        "meta l4proto 17 th {reply_port} {{ 0-{}, {} }} th {query_port} {FIRST_USER_PORT}-65535",
        FIRST_USER_PORT - 1,
        others.join(", ")
    )
}

/// Matches datagrams from a service that attackers use for reflection to a system port, where servers listen.
/// Two servers of the same service talk from and to the same port, so equal ports are excluded.
fn reflection_expression() -> String {
    let ports = |name: fn(&u16) -> String| REFLECTING_PORTS.iter().map(name).collect::<Vec<_>>().join(", ");
    format!(
        "meta l4proto 17 th sport {{ {} }} th dport 0-{} th sport . th dport != {{ {} }}",
        ports(|port| port.to_string()),
        FIRST_USER_PORT - 1,
        ports(|port| format!("{port} . {port}"))
    )
}

/// Returns what matches the packets of a flood, and the chain that handles each kind.
fn flood_expressions(set: Set) -> Vec<(String, &'static str)> {
    let Signature { source_port, lengths, packets } = set.signature();
    let port = if source_port == 0 { String::new() } else { format!(" th sport {source_port}") };
    let length = match lengths.bounds() {
        _ if lengths == LengthRange::ANY => String::new(),
        (shortest, longest) => format!(" meta length {shortest}-{longest}"),
    };
    let datagrams = format!("meta l4proto 17{port}{length}");
    match packets {
        Packets::Any if source_port == 0 => {
            let icmp = if set.is_ipv4() { 1 } else { 58 };
            vec![(datagrams, "udp_challenge"), (format!("meta l4proto {icmp}{length}"), "icmp_rate")]
        }
        Packets::Any => vec![(datagrams, "udp_challenge")],
        Packets::Unsolicited if source_port == 0 => vec![
            (reply_expression("sport", "dport") + &length, "unsolicited"),
            (reflection_expression() + &length, "unsolicited"),
            ("tcp flags & (syn | ack) == syn | ack".to_owned(), "unsolicited"),
            ("tcp flags & rst == rst".to_owned(), "unsolicited"),
        ],
        // Queries to a service of this host may come from such a port too.
        Packets::Unsolicited => {
            let to_user = format!("{datagrams} th dport {FIRST_USER_PORT}-65535");
            let system = FIRST_USER_PORT - 1;
            let to_system = format!("{datagrams} th dport 0-{system} th dport != {source_port}");
            let is_reflected = REFLECTING_PORTS.contains(&source_port);
            [Some(to_user), is_reflected.then_some(to_system)]
                .into_iter()
                .flatten()
                .map(|datagrams| (datagrams, "unsolicited"))
                .collect()
        }
        Packets::Stray => vec![("tcp flags & (syn | rst) == 0x0".to_owned(), "udp_challenge")],
        Packets::NewConnection => vec![(NEW_TCP.to_owned(), "connection_rate")],
        // The `fragments` chain handles these before `input` sees them.
        Packets::LaterFragment => Vec::new(),
    }
}

/// Matches the host's own queries whose replies would fit the signature.
fn query_expression(set: Set) -> Option<String> {
    let Signature { source_port, packets, .. } = set.signature();
    match packets {
        Packets::Unsolicited if source_port == 0 => Some(reply_expression("dport", "sport")),
        // A flood of any packets to a host would cover the replies to its queries.
        Packets::Any if set.is_for_whole_hosts() => Some(reply_expression("dport", "sport")),
        Packets::Unsolicited => Some(format!("meta l4proto 17 th dport {source_port}")),
        Packets::LaterFragment => Some("meta l4proto 17".to_owned()),
        Packets::Any | Packets::Stray | Packets::NewConnection => None,
    }
}

impl RulesetConfig {
    /// Whether a flood of fragments is held off, which needs a chain before reassembly.
    pub(super) fn limits_fragments(&self) -> bool {
        self.flood_sets.iter().copied().any(|set| set.signature().packets == Packets::LaterFragment)
    }

    /// Returns the rules for traffic to the hosts under attack.
    pub(super) fn flood_rules(&self, stage: Stage) -> Rules {
        let of_set = |set: Set| {
            let numbered = flood_expressions(set).into_iter().enumerate();
            // ICMP has no ports that could be published.
            let filtered =
                numbered.filter(move |(_, (_, chain))| stage == Stage::Late || *chain != "icmp_rate");
            filtered.map(move |(number, (packets, chain))| Rule {
                name: format!("{} {number}", set.name()),
                statement: format!("{packets} {} jump {}", to_elements(set), stage.name(chain)),
            })
        };
        self.flood_sets.iter().copied().flat_map(of_set).collect()
    }

    /// Returns the rules that record the queries of the hosts under attack.
    pub(super) fn query_recording_rules(&self) -> Rules {
        let of_set = |set: Set| {
            let statement = format!("{} jump record_queries", query_expression(set)?);
            Some(Rule { name: format!("queries for {}", set.name()), statement })
        };
        let rules: Rules = self.flood_sets.iter().copied().filter_map(of_set).collect();
        let is_reflected = |set: Set| set.signature() == Signature::for_packets(Packets::Unsolicited);
        if self.flood_sets.iter().copied().any(is_reflected) {
            rules.rule("tcp queries", format!("{NEW_TCP} jump record_queries"))
        } else {
            rules
        }
    }

    pub(super) fn record_queries_rules() -> Rules {
        let key = format!("$ip daddr . meta l4proto . th dport . th sport timeout {REPLY_TIMEOUT_SECONDS}s");
        Rules::default()
            .rule("sent$v", format!("update @sent$v {{ {key} }}"))
            .rule("sent$v other", "update @sent$v_other { $ip daddr . meta l4proto }")
    }

    pub(super) fn unsolicited_rules(stage: Stage) -> Rules {
        Rules::default()
            .rule("reply$v", stage.reply_rule())
            // A refused connection is answered with RST, which must reach the host. Its source is known from
            // earlier connections.
            .rule("proven$v", format!("{TCP} $source @proven$v return"))
            .rule("unsolicited", DROP)
    }

    pub(super) fn icmp_rate_rules() -> Rules {
        Rules::default()
            // Neighbour discovery: no router forwards these messages (RFC 4861 section 11.2), and a hop limit
            // of 255 shows that none did.
            .rule(
                "neighbours",
                "icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 return",
            )
            .rule("link", "ip6 saddr fe80::/10 return")
            .rule("over rate$v", drop_over_rate("icmp_rate$v", ICMP_PER_SOURCE, ICMP_BURST))
            .rule("echo4", "icmp type echo-request goto udp_challenge")
            .rule("echo6", "icmpv6 type echo-request goto udp_challenge")
            .rule("others", format!("limit rate {ICMP_PER_HOST}/second burst {ICMP_PER_HOST} packets return"))
            .rule("too many", DROP)
    }

    pub(super) fn connection_rate_rules(stage: Stage) -> Rules {
        let set = stage.name("connection_rate$v");
        Rules::default().rule("over rate$v", drop_over_rate(&set, CONNECTIONS_PER_SOURCE, CONNECTION_BURST))
    }

    pub(super) fn fragment_rate_rules() -> Rules {
        Rules::default()
            .rule("reply$v", "$ip saddr . meta l4proto @sent$v_other return")
            .rule(
                "within rate",
                format!(
                    "limit rate {FRAGMENTS_PER_SECOND}/second burst {FRAGMENTS_PER_SECOND} packets return"
                ),
            )
            .rule("too many", DROP)
    }

    /// Returns the rules of the chain before reassembly.
    pub(super) fn fragment_rules(&self) -> Rules {
        let of_set = |set: Set| {
            // A fragment has the more-fragments flag or an offset.
            let fragment = if set.is_ipv4() { "ip frag-off & 0x3fff != 0x0" } else { "exthdr frag exists" };
            Rule {
                name: format!("{} 0", set.name()),
                statement: format!("{fragment} {} jump fragment_rate", to_elements(set)),
            }
        };
        let sets = self.flood_sets.iter().copied();
        sets.filter(|set| set.signature().packets == Packets::LaterFragment).map(of_set).collect()
    }
}

/// Matches packets to the hosts or services in a set.
fn to_elements(set: Set) -> String {
    format!("{} @{}", set.service_expression("daddr", "dport"), set.name())
}
