//! Floods: more traffic than a service can handle, from any number of sources.

use super::{KindRow, Measure, SlowVariant};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
    net::Protocol,
};

pub(super) const ROWS: &[KindRow] = &[
    KindRow {
        kind: Kind::SynFlood,
        measure: Measure::UnansweredSyns,
        threshold: 1_000,
        window_seconds: 10,
        slow: Some(SlowVariant { threshold: 300, window_seconds: 120 }),
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One service gets many SYNs whose handshakes are never completed. The decision names no \
                source. Fast: 100 a second for 10 s. Slow: 300 half-open connections in 2 min, each kept \
                for 63 s (net.ipv4.tcp_synack_retries 5), take some 157 places at any time, more than the \
                128 of a listener's queue until Linux 5.4 (net.core.somaxconn).",
    },
    KindRow {
        kind: Kind::SynFlood,
        measure: Measure::EmptySessions,
        threshold: 100,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1499.001",
        description: "One source completes connection after connection to an endpoint and sends nothing over \
                them, which SYN cookies do not prevent. The handshakes themselves prove the source. The \
                threshold is 10 a second; frequent health checks open a connection every 2 s (HAProxy). \
                Each connection of the source that carries data excuses four unused ones. If it has any, \
                only one in twenty counts of those that stayed open for 2 s. A new source may close 1,000, if it uses \
                one before or within 2 s.",
    },
    KindRow {
        kind: Kind::SynFlood,
        measure: Measure::StraySegments,
        threshold: 5_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many segments that open no connection and belong to none: ACKs, data, FINs, \
                and flags that no TCP stack sends. The host refuses each of them. The threshold is 500 a \
                second, as for unanswered datagrams, plus the connections that the host completes: a host \
                that takes over another one's address first refuses its connections.",
    },
    KindRow {
        kind: Kind::SynFlood,
        measure: Measure::IncompleteFragments(Protocol::TCP),
        threshold: 1_800,
        window_seconds: 30,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many fragmented TCP segments that are never completed (`hping3 -x`). The \
                threshold is the number that fills Linux' fragment memory, see `amplification`. Ordinary \
                TCP avoids fragments.",
    },
    KindRow {
        kind: Kind::TcpReflection,
        measure: Measure::UnsolicitedTcpResponses,
        threshold: 1_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.002",
        description: "One host gets SYN-ACKs and resets in response to SYNs that it never sent: an attacker sends \
                SYNs with the host's address, and the servers that respond are innocent (Kührer et al., \
                WOOT 2014). The threshold is 100 a second, as for `amplification`, not counting as many \
                responses as the host sends SYNs itself.",
    },
    KindRow {
        kind: Kind::UdpFlood,
        measure: Measure::UnansweredUdpFlows,
        threshold: 5_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many UDP flows that it does not answer, since a flood changes its ports or \
                its sources with every datagram. The threshold is 500 flows a second. FastNetMon's default \
                bans a host at 3,500 flows a second of any sort, including answered ones. Packets of GRE, \
                ESP and other protocols count too: each that belongs to no tunnel, and the first one of \
                each tunnel in use. So do packets to all hosts of a link.",
    },
    KindRow {
        kind: Kind::UdpFlood,
        measure: Measure::OngoingUnansweredDatagrams,
        threshold: 100_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many datagrams in UDP flows that continue although it does not answer, in \
                however many flows. The threshold is 10,000 a second, half of that at which FastNetMon bans \
                a host by default. Logs, metrics and media that only go one way stay below it.",
    },
    KindRow {
        kind: Kind::UdpFlood,
        measure: Measure::UdpFlowsFromOnePort,
        threshold: 1_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets UDP flows from the same port of many hosts, and does not answer them. Clients \
                use a different port each, so these are servers that respond to requests in the host's \
                name, on a port that `amplification` does not list, or a single program with forged \
                addresses. The threshold is 100 a second, as there.",
    },
    KindRow {
        kind: Kind::UdpFlood,
        measure: Measure::IncompleteFragments(Protocol::UDP),
        threshold: 1_800,
        window_seconds: 30,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many fragmented datagrams that are never completed. Counted are their first \
                fragments, and all fragments of packets that are neither TCP, UDP nor ICMP. The threshold \
                is the number that fills Linux' fragment memory, see `amplification`.",
    },
    KindRow {
        kind: Kind::IcmpFlood,
        measure: Measure::IcmpMessages,
        threshold: 10_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many ICMP or ICMPv6 messages of any kind. The threshold of 1,000 a second is \
                as much as Debian 12 sends of them itself (net.ipv4.icmp_msgs_per_sec).",
    },
    KindRow {
        kind: Kind::IcmpFlood,
        measure: Measure::IncompleteFragments(Protocol::ICMP),
        threshold: 1_800,
        window_seconds: 30,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.001",
        description: "One host gets many fragmented ICMP messages that are never completed, also behind extension \
                headers of IPv6. The threshold is the number that fills Linux' fragment memory, see \
                `amplification`.",
    },
    KindRow {
        kind: Kind::Amplification,
        measure: Measure::UnsolicitedUdpResponses,
        threshold: 1_000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.002",
        description: "One host gets UDP responses to requests that it never sent: an attacker sends requests in \
                its name, to make servers send it larger responses. They come from the ports of services (DNS, \
                NTP, SNMP, SSDP, CLDAP, memcached, IKE, and every other below 1024) to any port. The threshold \
                is 100 a second, which are 1 Mbit/s of large DNS responses and disturb no host; ordinary hosts \
                get a few late responses, at most 11 in 10 s in 73 captures. Requests between servers that send \
                them from their service port are distinguished from responses by their content.",
    },
    KindRow {
        kind: Kind::Amplification,
        measure: Measure::LaterFragments,
        threshold: 1_800,
        window_seconds: 30,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1498.002",
        description: "One host gets many fragments of large UDP responses that are never completed. Only the \
                first fragment has ports; if it is lost or never sent, only the others are seen, and they \
                are counted here. 1,800 within 30 s fill Linux' fragment memory (ipfrag_high_thresh, 4 MiB, \
                held for ipfrag_time): from then on the host loses all fragments.",
    },
    KindRow {
        kind: Kind::DhcpFlood,
        measure: Measure::DhcpClients,
        threshold: 254,
        window_seconds: 60,
        slow: Some(SlowVariant { threshold: 508, window_seconds: 3600 }),
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "T1499.002",
        description: "More and more MAC addresses request an IP address, until the server has none left. The \
                thresholds are more requests within a minute than a /24 has addresses, since all its hosts \
                may start at once after a power cut, and twice as many within an hour. Raise them on larger \
                links. Only reported by default, because only the network switch can stop it.",
    },
    KindRow {
        kind: Kind::DhcpFlood,
        measure: Measure::DhcpMessages,
        threshold: 100,
        window_seconds: 60,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "T1499.002",
        description: "One MAC address sends so many DHCP messages that it keeps the server busy. A client that \
                gets no answer repeats its request after 4, 8, 16 and 32 s (RFC 2131 section 4.1): with its \
                other requests these are ten messages within a minute, and the threshold is ten times as \
                many.",
    },
    KindRow {
        kind: Kind::HttpFlood,
        measure: Measure::FactCount(Fact::ExchangeFlood),
        threshold: 1000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 70,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1499.002",
        description: "One client sends a web service more than ten times as many requests as its busiest client \
                of the last hours, and at least 100 a second: three times what CrowdSec's http-dos \
                scenarios take for a flood (30 in 1 s). Requests are counted by the timing of both \
                directions, also inside TLS. In the first ten minutes of a service, while its usual rate is \
                learnt, the threshold is 1,000 a second. A new proxy may send the requests of thousands of \
                clients, so this is only reported by default.",
    },
    KindRow {
        kind: Kind::HttpFlood,
        measure: Measure::FactCount(Fact::ServiceExchange),
        threshold: 10000,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 60,
        spoofable: false,
        verb_proven: Verb::Shield,
        verb_unproven: None,
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: true,
        technique: "T1499.002",
        description: "All clients together send a web service more than ten times as many requests as usual, and \
                at least 1,000 a second. The decision names no source. A popular news item has the same \
                effect, so this is only reported by default. A flood filter limits how many connections each \
                client opens, not the requests in them.",
    },
    KindRow {
        kind: Kind::SlowHttp,
        measure: Measure::FactCount(Fact::SlowConnection),
        threshold: 25,
        window_seconds: 300,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1499.001",
        description: "One client keeps connections to web servers busy, on every port with unencrypted HTTP: by \
                a request that is incomplete after 15 s, at any pace, or when either side gives it up after \
                2 s or more (slowloris, R.U.D.Y.), or by reading \
                a response a few bytes at a time (slow read), below 500 bytes a second as in Apache's \
                RequestReadTimeout (20 s, MinRate=500), or by requests for more than 200 ranges of a page \
                (Apache's MaxRanges). Half of slowhttptest's default of 50 connections; \
                a browser opens 6 to a host.",
    },
    KindRow {
        kind: Kind::SlowHttp,
        measure: Measure::FactCount(Fact::ServiceSlowConnection),
        threshold: 128,
        window_seconds: 300,
        slow: None,
        weight: 80,
        confidence: 75,
        spoofable: false,
        verb_proven: Verb::Shield,
        verb_unproven: None,
        proof: Proof::None,
        ttl_seconds: Some(600),
        report_only_by_default: false,
        technique: "T1499.001",
        description: "All clients together keep connections to a web server busy in the same ways. The threshold \
                is half of the connections that Apache serves at a time (MaxRequestWorkers 256). The \
                decision names no source; a flood filter limits how many connections each client opens.",
    },
];
