//! Counts packets that reach a monitored host without a connection: datagrams that it does not answer, unsolicited
//! answers, TCP segments that belong to no connection, and ICMP.
//!
//! There are innocent reasons for unsolicited answers and stray segments: the sensor sees only one direction, a host
//! opens more connections than the flow table can store, or it takes over the connections of another. In these cases
//! about as many SYNs leave the host, or as many handshakes follow, and each of them excuses one packet. An attacker
//! with forged addresses can cause neither.
//!
//! Packets are counted for each host and protocol, not for each port, because a flood may use them all. If most of it
//! goes to one port, a majority vote finds that port (Boyer and Moore, 1981), so that the attacked service can be
//! shielded and the others left alone.

mod state;

use super::*;
use crate::{
    evidence::monitored::is_multicast,
    packet::{DhcpClient, Header},
};
use netguard_core::subject::Service;
use state::HostState;

/// Port of DHCP servers (RFC 2131 section 4.1).
pub(super) const DHCP_SERVER: u16 = 67;
/// Interval at which a host is moved to the end of its lane, instead of at every packet of a flood.
const MOVE_INTERVAL: Duration = Duration::from_secs(1);

/// Kind of a packet that reached a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PacketKind {
    Datagram,
    /// The host answered a datagram, or refused it.
    Answer,
    /// Further datagrams of a flow without an answer.
    UnansweredDatagrams(u32),
    Unsolicited(u32),
    Icmp,
    StraySegment,
    /// A fragment of a datagram after the first one.
    LaterFragment,
    /// The first fragment of a datagram, or any fragment of another packet.
    OtherFragment,
    /// A packet is complete, which had this number of both kinds of fragments.
    Reassembled {
        later: u32,
        other: u32,
    },
    /// A MAC address claims the host's address, and how many claims that counts as.
    ArpClaim([u8; 6], u32),
    /// A client sends a message to the DHCP server of the host's link.
    DhcpMessage(DhcpClient),
}

/// A packet to a host, with what distinguishes it from others.
#[derive(Debug, Clone, Copy)]
pub(super) struct HostPacket {
    pub(super) at: Timestamp,
    /// The host and port that it reached.
    pub(super) to: ServiceKey,
    /// The source's address as [`Distinct`] counts it, and its port.
    source: u64,
    source_port: u16,
    packets: u64,
    bytes: u64,
}

impl HostPacket {
    /// Creates one for a message of the link, which has no source address.
    pub(super) fn on_link(to: ServiceKey, at: Timestamp) -> Self {
        Self { at, to, source: 0, source_port: 0, packets: 1, bytes: 0 }
    }
}

/// Returns the addresses and the protocol of a packet, with ports of 0.
pub(super) const fn without_ports(header: &Header) -> FiveTuple {
    FiveTuple {
        source: header.source,
        destination: header.destination,
        protocol: header.protocol,
        source_port: 0,
        destination_port: 0,
    }
}

impl Accumulator {
    /// Counts an ICMP message of any type that came outside of tunnels.
    pub fn observe_icmp(&mut self, header: &Header, at: Timestamp) {
        let flow = without_ports(header);
        let bytes = u64::from(header.ip_length);
        self.observe_host_packet(
            &Observation { at, since: at, flow, event: FlowEvent::IcmpEcho, packets: 1, bytes },
            PacketKind::Icmp,
        );
    }

    /// Counts a packet that reached a monitored host.
    pub(super) fn observe_host_packet(&mut self, observation: &Observation, kind: PacketKind) {
        let Observation { at, flow, packets, bytes, .. } = *observation;
        let ends = [(flow.source, flow.source_port), (flow.destination, flow.destination_port)];
        // The flow of an unsolicited answer begins at our host, as if it had sent a request.
        let [source, ours] = if let PacketKind::Unsolicited(_) = kind { [ends[1], ends[0]] } else { ends };
        let (from, host) = (address_to_number(source.0), address_to_number(ours.0));
        if !self.monitored.roles(from).0 {
            return;
        }
        // Datagrams to a multicast group are for the hosts that joined it, and DHCP requests are counted separately.
        let is_ordinary = match kind {
            PacketKind::UnansweredDatagrams(_) if is_multicast(ours.0) => true,
            PacketKind::Unsolicited(number) if flow.protocol == Protocol::UDP => {
                self.answers_multicast_query(source.0, (host, ours.1), at)
                    || self.directions.is_stream(number, source.1, at)
            }
            _ => ours.1 == DHCP_SERVER && self.monitored.is_group_address(host),
        };
        let host = if self.receives(from, host) { Some(host) } else { self.monitored.all_hosts(host) };
        let needs_other_direction = flow.protocol != Protocol::TCP
            && matches!(
                kind,
                PacketKind::Datagram | PacketKind::UnansweredDatagrams(_) | PacketKind::Unsolicited(_)
            );
        if let (Some(host), false) = (host, is_ordinary)
            && (!needs_other_direction || self.directions.counts_datagram(at))
        {
            let to = ServiceKey::new(host, flow.protocol, ours.1);
            let (source, source_port) = (Distinct::value_of_number(from), source.1);
            self.count_host_packet(kind, &HostPacket { at, to, source, source_port, packets, bytes });
        }
    }

    /// Inlined, so that the many datagrams of a flood skip the checks for other kinds.
    #[inline(always)]
    fn count_host_packet(&mut self, kind: PacketKind, arrival: &HostPacket) {
        if self.hosts.count(kind, arrival, self.limits.max_services) {
            self.hot.push(Subject::Service(arrival.to.service()));
        }
    }

    /// Counts a first datagram from outside.
    pub(super) fn observe_first_datagram(&mut self, first: &FlowStart) {
        let is_ours = self.receives(first.source, first.destination);
        if is_ours {
            if self.directions.counts_datagram(first.at) {
                let to = ServiceKey::new(first.destination, first.protocol, first.port);
                let source = Distinct::value_of_number(first.source);
                let (source_port, bytes) = (first.source_port, u64::from(first.bytes));
                self.count_host_packet(
                    PacketKind::Datagram,
                    &HostPacket { at: first.at, to, source, source_port, packets: 1, bytes },
                );
            }
        } else if self.monitored.all_hosts(first.destination).is_some() {
            self.observe_host_packet(&first.observation(), PacketKind::Datagram);
        }
        if let Some(slot) = self.sources.find(&first.source)
            && (is_ours || self.monitored.is_target(address_from_number(first.destination)))
        {
            self.count_facts(slot, &first.observation(), &[Fact::UdpAttempt]);
        }
    }

    /// Notes a TCP connection that a host opened, completed or continues. It excuses one stray packet.
    #[inline]
    pub(super) fn credit_connection(&mut self, host: IpAddr) {
        let host = address_to_number(host);
        if self.serves_number(host) {
            self.hosts.credit_connection(host);
        }
    }

    /// Counts an attempt to find a host without trying a port.
    pub(super) fn observe_host_search(&mut self, observation: &Observation, fact: Fact) {
        let flow = observation.flow;
        if !self.is_evidence(&flow) {
            return;
        }
        let repeated = self.sources.find(&address_to_number(flow.source)).is_some();
        let (start, retention) = (self.window_start, self.limits.retention);
        let slot = self.source_slot(flow.source, repeated, observation.at);
        let Some(source) = self.sources.get_mut(slot) else { return };
        source.forget_if_old(observation.at, retention);
        let record = source.record(observation, start, &mut self.pool);
        record.counters.add(fact, 1);
        record.looked_for.insert_address(flow.destination);
        source.is_reportable = true;
    }
}

/// The state of each monitored host and protocol. When there are too many, the one without a packet for longest is
/// evicted, to the accuracy of a second.
#[derive(Debug)]
pub(super) struct Hosts {
    states: LaneTable<ServiceKey, HostState, 1>,
    evicted: u64,
}

impl Hosts {
    pub(super) fn new(seed: u64) -> Self {
        Self { states: LaneTable::new(seed), evicted: 0 }
    }

    /// Counts a packet to a host, and returns whether to report it at once. At most `max_hosts` hosts are stored.
    #[inline(always)]
    pub(super) fn count(&mut self, kind: PacketKind, arrival: &HostPacket, max_hosts: usize) -> bool {
        // The DHCP server of a link has a state of its own, besides that of the link.
        let key = if let PacketKind::DhcpMessage(_) = kind { arrival.to } else { arrival.to.host() };
        let slot = match self.states.find(&key) {
            Some(slot) => slot,
            None if matches!(kind, PacketKind::Answer | PacketKind::Reassembled { .. }) => return false,
            None => {
                if self.states.len() >= max_hosts.max(1) {
                    let evicted = self.states.pop_oldest(0);
                    self.evicted +=
                        u64::from(evicted.is_some_and(|(_, state)| state.reaches_report_threshold()));
                }
                self.states.insert(key, HostState::new(arrival.at), 0)
            }
        };
        let Some(state) = self.states.get_mut(slot) else { return false };
        let is_hot = state.count(kind, arrival);
        if arrival.at.since(state.moved) >= MOVE_INTERVAL {
            state.moved = arrival.at;
            self.states.move_to(slot, 0);
        }
        is_hot
    }

    /// Returns the number of hosts that were evicted with unsent evidence.
    pub(super) fn evicted(&self) -> u64 {
        self.evicted
    }

    /// As [`Accumulator::credit_connection`], for an address as a number.
    pub(super) fn credit_connection(&mut self, host: u128) {
        if let Some(slot) = self.states.find(&ServiceKey::new(host, Protocol::TCP, 0))
            && let Some(state) = self.states.get_mut(slot)
        {
            state.answers += 1;
        }
    }

    pub(super) fn take_hot(&mut self, service: &Service, now: Timestamp) -> Option<EvidenceRecord> {
        let key = ServiceKey::of(service);
        let slot = self.states.find(&key).or_else(|| self.states.find(&key.host()))?;
        let state = self.states.get_mut(slot).filter(|state| state.hot)?;
        Some(state.take(*service, now))
    }

    /// Returns the records of all hosts that are due.
    pub(super) fn flush(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        let mut records = Vec::new();
        let mut next = self.states.oldest(0);
        while let Some(slot) = next {
            next = self.states.next_in_lane(slot);
            let Some(host) = self.states.key(slot).map(|key| key.service()) else { continue };
            if let Some(state) = self.states.get_mut(slot)
                && state.is_due(now)
            {
                records.push(state.take(host, now));
            }
        }
        records
    }

    /// Drops hosts that no packet reached for this long.
    pub(super) fn forget(&mut self, now: Timestamp, retention: Duration) {
        while let Some(slot) = self.states.oldest(0)
            && self.states.get(slot).is_some_and(|state| now.since(state.last) >= retention)
        {
            self.states.discard(slot);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_bounded() {
        let mut hosts = Hosts::new(1);
        for host in 0..1_000_u32 {
            let address = IpAddr::from(host.to_be_bytes());
            let to = ServiceKey::new(address_to_number(address), Protocol::UDP, 53);
            hosts.count(PacketKind::Datagram, &HostPacket::on_link(to, Timestamp::from_secs(1_000)), 10);
            assert!(hosts.states.len() <= 10);
        }
        assert_eq!(hosts.states.len(), 10);
    }
}
