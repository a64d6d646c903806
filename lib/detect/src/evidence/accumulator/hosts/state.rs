//! The packets without a connection that one host received, and when they are reported.

use super::{HostPacket, PacketKind};
use crate::evidence::patterns::LastPackets;
use netguard_core::{
    evidence::{Distinct, EvidenceRecord, Fact},
    net::Protocol,
    subject::{Service, Subject},
    time::Timestamp,
};
use std::time::Duration;

/// Number of unanswered packets at which a host is reported at once.
const HOT_PACKETS: u64 = 250;
/// Shortest interval between such immediate reports.
const HOT_INTERVAL: Duration = Duration::from_millis(50);

/// A host is reported when this number of packets is unanswered within [`HOLD_TIME`].
const REPORT_PACKETS: u64 = 20;
const HOLD_TIME: Duration = Duration::from_secs(1);
/// Time for which a host continues to be reported after that.
const REPORT_AFTERWARDS: Duration = Duration::from_secs(15);

/// Answers to at most one in this number of datagrams may be chance; a working service answers nearly all.
const ANSWERED_FRACTION: u64 = 8;

/// Number of messages by which the busiest MAC address must lead: twice what a client sends to start, get its address
/// and renew it.
const BUSY_LEAD: u32 = 10;

/// What a host received since its last record, and when it was last reported.
#[derive(Debug, Default)]
pub(super) struct HostState {
    datagrams: u64,
    pub(super) answers: u64,
    unanswered: u64,
    unsolicited: u64,
    icmp: u64,
    strays: u64,
    later_fragments: u64,
    other_fragments: u64,
    claims: u64,
    claimant: [u8; 6],
    clients: Distinct,
    /// The MAC address that sends more than all others of the link together, and by how many messages it leads.
    busiest: (u64, u32),
    bytes: u64,
    /// Buffer for the latest sources, which are counted later.
    recent: Vec<u64>,
    sources: Distinct,
    /// The port that leads the vote, and by how much.
    top_port: (u16, u64),
    /// The same vote for the source ports of first datagrams.
    top_source_port: (u16, u64),
    /// The last packets of a host that is reported.
    last_packets: Option<Box<LastPackets>>,
    first: Timestamp,
    pub(super) last: Timestamp,
    /// When the host was last moved to the end of its lane.
    pub(super) moved: Timestamp,
    last_report: Option<Timestamp>,
    last_hot: Option<Timestamp>,
    /// Whether the host waits to be reported at once.
    pub(super) hot: bool,
}

impl HostState {
    pub(super) fn new(first: Timestamp) -> Self {
        Self { first, ..Self::default() }
    }

    /// Counts a packet, and returns whether the host became hot: it should be reported at once.
    #[inline(always)]
    pub(super) fn count(&mut self, kind: PacketKind, arrival: &HostPacket) -> bool {
        if self.is_empty() {
            self.first = arrival.at;
        }
        self.last = self.last.max(arrival.at);
        let port = arrival.to.port();
        match kind {
            PacketKind::Datagram => {
                self.datagrams += 1;
                vote(&mut self.top_source_port, arrival.source_port, 1);
            }
            PacketKind::Answer => self.answers += 1,
            PacketKind::UnansweredDatagrams(packets) => self.unanswered += u64::from(packets),
            PacketKind::Unsolicited(packets) => self.unsolicited += u64::from(packets),
            PacketKind::Icmp => self.icmp += 1,
            PacketKind::StraySegment => self.strays += 1,
            PacketKind::LaterFragment => self.later_fragments += 1,
            PacketKind::OtherFragment => self.other_fragments += 1,
            PacketKind::Reassembled { later, other } => {
                self.later_fragments = self.later_fragments.saturating_sub(u64::from(later));
                self.other_fragments = self.other_fragments.saturating_sub(u64::from(other));
            }
            PacketKind::ArpClaim(hardware, count) => {
                self.claims += u64::from(count);
                self.claimant = hardware;
            }
            PacketKind::DhcpMessage(client) => {
                let mac = client.hardware.into_iter().fold(0, |number, byte| number << 8 | u64::from(byte));
                let is_busy = self.is_busy(mac);
                self.unanswered += u64::from(is_busy);
                if client.is_discover || is_busy {
                    self.clients.insert(mac);
                }
            }
        }
        match kind {
            PacketKind::Reassembled { .. } | PacketKind::ArpClaim(..) => {}
            PacketKind::Answer => self.unvote(port),
            PacketKind::DhcpMessage(_) => vote(&mut self.top_port, port, 1),
            PacketKind::UnansweredDatagrams(packets) => vote(&mut self.top_port, port, packets.into()),
            PacketKind::Datagram
            | PacketKind::Icmp
            | PacketKind::StraySegment
            | PacketKind::LaterFragment
            | PacketKind::OtherFragment
            | PacketKind::Unsolicited(_) => {
                let packets = if let PacketKind::Unsolicited(packets) = kind { packets } else { 1 };
                vote(&mut self.top_port, port, packets.into());
                self.record_length(kind, arrival);
                self.sources.buffer(&mut self.recent, arrival.source);
                self.bytes = self.bytes.saturating_add(arrival.bytes);
            }
        }
        let is_hot = !self.hot
            && self.unmatched() >= HOT_PACKETS
            && self.last_hot.is_none_or(|last| arrival.at.since(last) >= HOT_INTERVAL);
        if is_hot {
            self.hot = true;
            self.last_hot = Some(arrival.at);
        }
        is_hot
    }

    /// Whether one MAC address sends more than all others together. A vote as for ports, but one that is never reset.
    fn is_busy(&mut self, mac: u64) -> bool {
        let (busiest, lead) = &mut self.busiest;
        if *busiest == mac {
            *lead = lead.saturating_add(1);
        } else if *lead == 0 {
            self.busiest = (mac, 1);
        } else {
            *lead -= 1;
        }
        self.busiest.0 == mac && self.busiest.1 > BUSY_LEAD
    }

    /// Collects the lengths of datagrams once there are enough to be reported.
    fn record_length(&mut self, kind: PacketKind, arrival: &HostPacket) {
        let has_length =
            arrival.packets == 1 && matches!(kind, PacketKind::Datagram | PacketKind::Unsolicited(_));
        if has_length && arrival.to.protocol() == Protocol::UDP {
            if self.last_packets.is_none() && self.reaches_report_threshold() {
                self.last_packets = Some(Box::default());
            }
            if let Some(last) = &mut self.last_packets {
                last.record(arrival.source_port, arrival.bytes);
            }
        }
    }

    /// Takes back a vote for a port whose datagram was answered.
    fn unvote(&mut self, port: u16) {
        if self.top_port.0 == port {
            self.top_port.1 = self.top_port.1.saturating_sub(1);
        }
    }

    /// Returns the number of packets without an answer, or without a request that they would answer.
    fn unmatched(&self) -> u64 {
        self.datagrams.saturating_sub(self.answers)
            + self.unanswered
            + self.unsolicited
            + self.icmp
            + self.strays
            + self.later_fragments
            + self.other_fragments
    }

    /// Whether enough packets are unmatched to report the host.
    pub(super) fn reaches_report_threshold(&self) -> bool {
        self.unmatched() >= REPORT_PACKETS
    }

    /// Whether the host is reported regardless of the number of packets, because these messages are rare or an
    /// attack.
    fn is_always_reported(&self) -> bool {
        self.claims > 0 || !self.clients.is_empty()
    }

    fn is_empty(&self) -> bool {
        // Checked first, because it decides for most hosts.
        self.datagrams == 0
            && self.answers | self.unanswered | self.unsolicited | self.icmp | self.strays == 0
            && self.later_fragments | self.other_fragments == 0
            && !self.is_always_reported()
    }

    fn clear(&mut self) {
        (self.datagrams, self.answers, self.unanswered, self.unsolicited, self.icmp) = (0, 0, 0, 0, 0);
        (self.strays, self.later_fragments, self.other_fragments, self.claims) = (0, 0, 0, 0);
        (self.bytes, self.top_port, self.top_source_port) = (0, (0, 0), (0, 0));
        self.clients.clear();
        self.recent.clear();
        self.sources.clear();
    }

    /// Whether the host is to be reported now. Drops what it received if that stayed below the threshold.
    pub(super) fn is_due(&mut self, now: Timestamp) -> bool {
        if self.is_empty() {
            return false;
        }
        if self.is_always_reported()
            || self.reaches_report_threshold()
            || self.last_report.is_some_and(|reported| now.since(reported) < REPORT_AFTERWARDS)
        {
            return true;
        }
        if now.since(self.first) >= HOLD_TIME {
            self.clear();
            self.last_packets = None;
        }
        false
    }

    /// Returns the host's record. Its service is the port that most packets went to, if there is one.
    pub(super) fn take(&mut self, host: Service, now: Timestamp) -> EvidenceRecord {
        self.hot = false;
        if self.reaches_report_threshold() {
            self.last_report = Some(now);
        }
        self.sources.insert_all(&mut self.recent);
        let same_port = if self.share_source_port(host.protocol) { self.datagrams } else { 0 };
        let (leading, votes) = self.top_port;
        let port = if votes * 2 >= self.unmatched() { leading } else { 0 };
        let mut record = EvidenceRecord::new(Subject::Service(Service { port, ..host }), now, now);
        (record.first_packet, record.last_packet) = (self.first, self.last);
        for (fact, count) in [
            (Fact::HostDatagram, self.datagrams),
            (Fact::HostAnswer, self.answers),
            (Fact::HostUnanswered, self.unanswered),
            (Fact::HostUnsolicited, self.unsolicited),
            (Fact::HostIcmp, self.icmp),
            (Fact::HostStray, self.strays),
            (Fact::HostLaterFragment, self.later_fragments),
            (Fact::HostFragment, self.other_fragments),
            (Fact::HostSamePort, same_port),
            (Fact::HostClaim, self.claims),
            (Fact::Byte, self.bytes),
        ] {
            record.counters.add(fact, count);
        }
        if self.claims > 0 {
            record.peer = self.claimant.map(|byte| format!("{byte:02x}")).join(":");
        }
        record.streams = self.last_packets.as_ref().map(|last| last.patterns()).unwrap_or_default();
        record.looked_for = std::mem::take(&mut self.clients);
        record.sources = std::mem::take(&mut self.sources);
        self.clear();
        record
    }

    /// Whether most first datagrams come from the same port of many hosts and get no answer. Clients use different
    /// ports. Servers that answer requests with a forged source look like this, even if their port is in no list.
    fn share_source_port(&self, protocol: Protocol) -> bool {
        let (source_port, votes) = self.top_source_port;
        protocol == Protocol::UDP
            && source_port != 0
            && source_port != self.top_port.0
            && self.datagrams >= REPORT_PACKETS
            && votes * 2 >= self.datagrams
            && self.answers * ANSWERED_FRACTION <= self.datagrams
            && self.sources.count() * 2 >= self.datagrams
    }
}

/// Adds votes for a port in a majority vote.
fn vote((leading, votes): &mut (u16, u64), port: u16, added: u64) {
    if *leading == port {
        *votes += added;
    } else if *votes < added {
        (*leading, *votes) = (port, added - *votes);
    } else {
        *votes -= added;
    }
}
