//! Attacks by our own hosts and their neighbours.

use super::{KindRow, Measure};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

pub(super) const ROWS: &[KindRow] = &[
    KindRow {
        kind: Kind::ArpSpoof,
        measure: Measure::ForeignArpClaims,
        threshold: 10,
        window_seconds: 300,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "T1557.002",
        description: "A MAC address repeatedly claims an IP address that belongs to another one, without being \
                requested. A standby, a new network interface or a new lease moves an address once, and \
                Linux' bonding announces it to each neighbour up to eight times (RLB_UPDATE_RETRY, \
                RLB_ARP_BURST_SIZE); arpspoof repeats the claim every 2 s, ettercap every 10 s. A host that \
                keeps claiming each of two hosts' addresses towards the other is found even if no owner was \
                seen. Only reported by default.",
    },
    KindRow {
        kind: Kind::Beacon,
        measure: Measure::FactCount(Fact::BeaconCall),
        threshold: 5,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 70,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1071",
        description: "One of our own hosts calls the same peer regularly, in separate connections or within one \
                that stays open. Either its intervals are evenly spread around a mean, which plain timers \
                do not do; or it calls by a plain timer, and the peer is a public address that was never \
                looked up, or a public one with which it exchanges \
                the same amount of data each time; or the peer speaks first and is then answered. The \
                thresholds are 15 calls at intervals within 25 % of their median (RITA requires 23), or \
                five sessions that take orders. Inside the network, a plain timer counts only within one \
                TCP connection to an address without a name, with up to 2 KiB each way. Requests that differ by \
                up to 16 bytes are the same, and answers by up to 64, since \
                signatures and counters vary. Not counted are keep-alives of open connections, of up to \
                148 bytes (WireGuard's handshake every two minutes); UDP sessions of varying size, as of \
                voice calls and games; calls that lead to a conversation with another peer within two \
                seconds; and services that are ordinarily polled by a timer. The calls also need 55 points as an \
                [indicator](signs.md), and a peer that is neither common nor expected. Only reported by default.",
    },
    KindRow {
        kind: Kind::DnsTunnel,
        measure: Measure::FactCount(Fact::TunnelName),
        threshold: 40,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1071.004",
        description: "One of our own hosts queries many different names under one domain within an hour, each \
                longer than 64 bytes or with a record type that carries data (TXT, NULL); ordinary clients \
                query 3 to 15. The threshold is five times that of anomalous-dns, a package for Zeek, which \
                counts all names (more than 8 in 60 min) and needs a list of exceptions. An idle iodine reaches \
                it in 160 s. Names without a top-level domain, as of dnscat2 without a domain, are counted by \
                the server that is queried. As many different answers with text, of 40 bytes each on average, \
                count as well, whatever the names, and so do datagrams on port 53 that are no DNS messages: \
                iodine sends them if it reaches its server directly. A download counts from 2,000 bytes on, in \
                three or more answers with records of at least 150 bytes, at most a minute apart. Names under \
                `.local`, `.internal` and `.arpa` count unless they consist of words or come from a search list. \
                Rapid queries whose answers do not vary are a load test, unless their names are long and of one \
                length. Policies (SPF, DKIM, DMARC), blocklists and antivirus \
                services are left out. Only reported by default.",
    },
    KindRow {
        kind: Kind::IcmpTunnel,
        measure: Measure::FactCount(Fact::TunnelEcho),
        threshold: 5,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1095",
        description: "One of our own hosts exchanges pings that carry data: echo replies whose data differs \
                from that of the request, which RFC 792 does not allow, or requests of many alternating sizes. \
                The threshold is five such replies, of at least four sizes: some hosts cut their replies to \
                large pings, but always to one size. None of 73 ordinary captures has any. Only reported by \
                default.",
    },
    KindRow {
        kind: Kind::Exfiltration,
        measure: Measure::FactCount(Fact::Upload),
        threshold: 500,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 60,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1048",
        description: "One of our own hosts sends much data to few public addresses. They are new to it or never \
                received so much, and no address received a quarter as much at this hour of the week or of \
                the day before. The threshold of 500 MB an hour is that of Slips. Nothing is reported \
                until the host has been watched for a week. A backup joins the baseline after some runs; its \
                first run to a new place looks the same as theft, and is reported. Only reported by \
                default.",
    },
    KindRow {
        kind: Kind::Exfiltration,
        measure: Measure::FactCount(Fact::HiddenUpload),
        threshold: 4_096,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 60,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1048.003",
        description: "One of our own hosts sends much data in DNS queries or pings that are longer than \
                ordinary ones (128 bytes on average). The threshold of 4 MiB an hour is nine such queries a \
                second. Somebody who works over SSH through iodine sends 3.2 MiB an hour, and is found as \
                `dns_tunnel`; more than that are files. Only reported by default.",
    },
    KindRow {
        kind: Kind::Anomaly,
        measure: Measure::FactCount(Fact::UnusualWindow),
        threshold: 7,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 50,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1496",
        description: "At least three of seven measures of one of our own hosts, as a client or as a server of \
                one service, are at the same time far above its baseline for this hour of the week: \
                bytes out and in, packets, flows, failed flows, peers, ports. This holds in 7 of 9 windows \
                of 5 min (RRDtool's defaults, after Brutlag 2000), or the measures have slowly grown to \
                eight times their values of some weeks ago. Nothing is reported until the host has been \
                watched for a week. Only reported by default.",
    },
    KindRow {
        kind: Kind::Intel,
        measure: Measure::FactCount(Fact::ListedContact),
        threshold: 1,
        window_seconds: 3600,
        slow: None,
        weight: 80,
        confidence: 50,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "T1071",
        description: "One of our own hosts tries to reach an address that a feed lists with a confidence \
                of at least 30, over TCP or UDP. With `application: on`, it also counts if the \
                host looks up a listed name or sends it in TLS or HTTP, requests a listed URL, or shows a listed JA4 \
                fingerprint. This raises an alert and never a decision, in every mode but `off`. Each entry is \
                reported once an hour for a host, and at most 16 entries. For a source outside, a listing adds up \
                to 20 points to other evidence, unless the mode of this detection is `off` or `observe`.",
    },
    KindRow {
        kind: Kind::Model,
        measure: Measure::FactCount(Fact::UnusualHour),
        threshold: 1,
        window_seconds: 3600,
        slow: None,
        weight: 20,
        confidence: 30,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "",
        description: "In ten minutes of an hour, an address behaves unlike anything that the active model has learned \
                from this fleet. This raises an alert, once a day for an address, in every mode but `off`. For the \
                length of the window it also adds its weight to other evidence, unless the mode is `off` or `observe`: \
                at most 20 points together with those of feeds, for a throttle and never for a block. The policy's \
                `models.false_alarms` sets how unusual the hour has to be; `threshold` has no effect.",
    },
];
