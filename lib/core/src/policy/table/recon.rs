//! Reconnaissance: scans, sweeps and probes.

use super::{KindRow, Measure, SlowVariant};
use crate::{
    decision::{Proof, Verb},
    evidence::Fact,
    kind::Kind,
};

pub(super) const ROWS: &[KindRow] = &[
    KindRow {
        kind: Kind::PortScan,
        measure: Measure::FailedPorts,
        threshold: 15,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 60, window_seconds: 3600 }),
        weight: 80,
        confidence: 90,
        spoofable: true,
        verb_proven: Verb::Block,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1046",
        description: "One source tries many ports without success: they refuse the connection, do not answer or \
                stay half-open, or get packets that no TCP stack sends. The same port on several hosts \
                counts once. The fast threshold is that of Zeek's scan.zeek (15 in 5 min). The slow one is \
                our own: one port a minute for an hour.",
    },
    KindRow {
        kind: Kind::PortScan,
        measure: Measure::DailyFailedPorts,
        threshold: 60,
        window_seconds: 86_400,
        slow: None,
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Block,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1046",
        description: "One source tries many ports without success over a day: `nmap -T0` tries a port every five \
                minutes, 288 a day. The threshold is that of the slow window. Each successful connection \
                offsets one failed port, since four in five first contacts of a benign source succeed \
                (Threshold Random Walk, Jung et al. 2004). Ports from 32768 on are not counted, because a \
                transfer that fails (passive FTP) uses another one each time. A source is remembered for a \
                day if it tries more than once within an hour.",
    },
    KindRow {
        kind: Kind::PortScan,
        measure: Measure::DistributedScanPorts,
        threshold: 200,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 900, window_seconds: 3600 }),
        weight: 80,
        confidence: 70,
        spoofable: true,
        verb_proven: Verb::Shield,
        verb_unproven: Some(Verb::Shield),
        proof: Proof::None,
        ttl_seconds: Some(3600),
        report_only_by_default: true,
        technique: "T1046",
        description: "Many sources try the ports of one host without success, one or two ports each. Any public \
                address gets 26 unsolicited packets in 5 min (Merit's telescope: 41,500 a second for \
                475,000 addresses), one at a large cloud 94 (Cloud Telescope, AWS, May 2023: 21.9 million \
                for 26 addresses). The slow threshold is the thousand ports that nmap tries, less those \
                that are open. It is only reported, even if the detection is enforced: such addresses are used \
                once, and anybody can forge them.",
    },
    KindRow {
        kind: Kind::PortScan,
        measure: Measure::FactCount(Fact::FtpBounce),
        threshold: 4,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 8, window_seconds: 3600 }),
        weight: 80,
        confidence: 85,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1046",
        description: "One source makes an FTP server try ports for it (`nmap -b`): `PORT` and `EPRT` commands \
                that name a port below 1024, or another public host, which counts once whatever its port. RFC \
                2577 advises servers to refuse both. No client expects data on a port below 1024, a client \
                behind NAT names only one address, and few servers send files to each other. The threshold is \
                that of `service_probe`, for the same reason.",
    },
    KindRow {
        kind: Kind::PortSweep,
        measure: Measure::FailedHosts,
        threshold: 25,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 25, window_seconds: 3600 }),
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Block,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1595.001",
        description: "One source tries many hosts without success, counted over the whole fleet, so that a \
                single probe on each host is noticed. If only one sensor reports, the threshold is that of \
                Zeek's scan.zeek (25 in 5 min). If several do, all hosts of a smaller fleet are enough, at \
                least 3 (Threshold Random Walk, Jung et al. 2004: four failed first contacts in a row are \
                256 times likelier from a scanner), also within the slow window.",
    },
    KindRow {
        kind: Kind::PortSweep,
        measure: Measure::DailyFailedHosts,
        threshold: 25,
        window_seconds: 86_400,
        slow: None,
        weight: 80,
        confidence: 75,
        spoofable: true,
        verb_proven: Verb::Block,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1595.001",
        description: "One source tries many hosts without success over a day, if several sensors report it within \
                an hour. Successful connections offset failed hosts, and high ports are not counted, as for \
                `port_scan`. All hosts of a smaller fleet are enough if three or more ports are tried: \
                clients of a service that is down try one or two all day long.",
    },
    KindRow {
        kind: Kind::ProtocolScan,
        measure: Measure::UnansweredProtocols,
        threshold: 15,
        window_seconds: 300,
        slow: None,
        weight: 80,
        confidence: 85,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1046",
        description: "One source tries one IP protocol after the other, and none is answered (`nmap -sO` tries \
                all 256). The threshold is that of a port scan (Zeek's scan.zeek, 15 in 5 min); tunnels \
                and routing use one or two protocols.",
    },
    KindRow {
        kind: Kind::HostSweep,
        measure: Measure::UnansweredPings,
        threshold: 25,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 25, window_seconds: 3600 }),
        weight: 80,
        confidence: 80,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1018",
        description: "One source pings many hosts that do not answer, or requests their time or address mask. \
                The threshold is that of a port sweep (Zeek's scan.zeek, 25 in 5 min): monitoring pings \
                hosts that answer.",
    },
    KindRow {
        kind: Kind::ArpScan,
        measure: Measure::ArpRequestedHosts,
        threshold: 100,
        window_seconds: 10,
        slow: None,
        weight: 80,
        confidence: 75,
        spoofable: true,
        verb_proven: Verb::Throttle,
        verb_unproven: Some(Verb::Throttle),
        proof: Proof::None,
        ttl_seconds: None,
        report_only_by_default: true,
        technique: "T1018",
        description: "One station sends ARP requests for many addresses of its segment at once. A router \
                requests as many, but over minutes (its table forgets an address after 60 s: gc_stale_time \
                of Linux); a scanner requests all within seconds. A router that takes over from another \
                one requests all addresses in use at once, so hosts with a sensor are not counted. A request counts \
                if its address is next to a recently requested one, or if the station requests more than 20 \
                addresses a second.",
    },
    KindRow {
        kind: Kind::ServiceProbe,
        measure: Measure::FactCount(Fact::ServiceProbe),
        threshold: 4,
        window_seconds: 300,
        slow: Some(SlowVariant { threshold: 8, window_seconds: 3600 }),
        weight: 80,
        confidence: 80,
        spoofable: false,
        verb_proven: Verb::Block,
        verb_unproven: None,
        proof: Proof::Handshake,
        ttl_seconds: None,
        report_only_by_default: false,
        technique: "T1046",
        description: "One source sends to ports what no client of the service there sends, to find out which \
                service it is: an empty line, HELP, or an RTSP, SIP or SMB request to another service, as nmap \
                -sV does with dozens of them. The same payload to the same port counts once over the fleet, \
                because a misconfigured check sends only one. nmap sends up to 29 to a port. The threshold is \
                the number of failed first contacts in a row that Threshold Random Walk takes for a scan (see \
                `port_sweep`), and hardly any client sends even one of these payloads.",
    },
];
