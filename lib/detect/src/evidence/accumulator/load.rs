//! Measures how much reaches each monitored host, for limits that operators set.
//!
//! One packet in [`Accumulator::PACKETS_PER_SAMPLE`] is counted and stands for all of them, as in sFlow (RFC 3176).
//! At a thousand packets a second the error over ten seconds is some 4 %, and the other packets cost nothing.
//!
//! For each host the services with the largest shares are kept, because what reaches a host is limited by limiting
//! one of them.

use super::*;
use crate::{
    evidence::patterns::LastPackets,
    packet::{Header, Transport},
};
use netguard_core::{evidence::LoadShare, subject::Service};

/// Interval between reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A host is reported if its load in this interval reaches one of these minimums. They are an eighth of the lowest
/// limits that operators can set, since several capture workers may each see a fraction of a host's traffic.
const MIN_PACKETS: u64 = 128;
const MIN_KILOBYTES: u64 = 125;
const MIN_STARTS: u64 = 64;

/// Number of services that are counted for each host. When there are more, the one with the smallest share is
/// replaced, which is never one with half of the traffic.
const SERVICES: usize = 8;
/// A service is reported if it has at least one part in this number of the packets, bytes, SYNs or flows.
const NOTABLE_FRACTION: u64 = 4;

/// Load of a host since the last report. Keeps its allocations from one report to the next.
#[derive(Debug, Default)]
struct HostLoad {
    packets: u64,
    bytes: u64,
    syns: u64,
    flows: u64,
    /// Protocols and ports of the services, in the order of `shares`. Most packets need only this for their lookup.
    keys: [u32; SERVICES],
    /// Services and their shares. Only the first `used` entries are in use.
    shares: Vec<ServiceLoad>,
    used: usize,
}

/// The share of one service.
#[derive(Debug)]
struct ServiceLoad {
    share: LoadShare,
    bytes: u64,
    /// The last packets, for UDP services with enough of them to find a pattern.
    last_packets: Option<Box<LastPackets>>,
}

impl ServiceLoad {
    /// Resets the share for another service.
    fn reset(&mut self, protocol: Protocol, port: u16) {
        (self.share, self.bytes) = (LoadShare::new(protocol, port), 0);
        self.last_packets.iter_mut().for_each(|last| last.clear());
    }
}

impl HostLoad {
    fn service_mut(&mut self, protocol: Protocol, port: u16) -> Option<&mut ServiceLoad> {
        let name = u32::from(protocol.0) << 16 | u32::from(port);
        let known = self.keys.iter().take(self.used).position(|known| *known == name);
        let at = known.unwrap_or_else(|| self.position_for(protocol, port));
        if let Some(place) = self.keys.get_mut(at) {
            *place = name;
        }
        self.shares.get_mut(at)
    }

    /// Returns the position of an unused share, or resets the smallest one.
    #[cold]
    fn position_for(&mut self, protocol: Protocol, port: u16) -> usize {
        let shares = self.shares.iter().enumerate();
        let smallest =
            shares.min_by_key(|(_, part)| part.share.packets + part.share.flows).map_or(0, |(at, _)| at);
        let at = if self.used < SERVICES { self.used } else { smallest };
        self.used = self.used.max(at + 1);
        match self.shares.get_mut(at) {
            Some(part) => part.reset(protocol, port),
            None => {
                self.shares.reserve_exact(SERVICES - self.shares.len());
                self.shares.push(ServiceLoad {
                    share: LoadShare::new(protocol, port),
                    bytes: 0,
                    last_packets: None,
                });
            }
        }
        at
    }

    /// Returns the shares that are large enough to report.
    fn notable_shares(&self) -> impl Iterator<Item = LoadShare> {
        let totals = [self.packets, self.bytes, self.syns, self.flows];
        let is_notable = move |part: &&ServiceLoad| {
            let counts = [part.share.packets, part.bytes, part.share.syns, part.share.flows];
            counts
                .iter()
                .zip(totals)
                .any(|(part, all)| *part > 0 && part.saturating_mul(NOTABLE_FRACTION) >= all)
        };
        self.shares.iter().take(self.used).filter(is_notable).map(|part| LoadShare {
            kilobytes: part.bytes / 1_000,
            streams: part.last_packets.as_ref().map(|last| last.patterns()).unwrap_or_default(),
            ..part.share.clone()
        })
    }

    /// Whether nothing arrived since the last report.
    fn is_idle(&self) -> bool {
        self.packets | self.flows == 0 && self.used == 0
    }

    fn clear(&mut self) {
        (self.packets, self.bytes, self.syns, self.flows, self.used) = (0, 0, 0, 0, 0);
    }
}

#[derive(Debug)]
pub(super) struct HostLoads {
    /// Keyed by addresses as numbers, which are compared in a few steps.
    hosts: LaneTable<u128, HostLoad, 1>,
    /// Numbers of started flows and completed handshakes, of which samples are counted.
    begun: u64,
    completed: u64,
    last_report: Timestamp,
}

impl HostLoads {
    pub(super) fn new(seed: u64) -> Self {
        Self { hosts: LaneTable::new(seed), begun: 0, completed: 0, last_report: Timestamp::default() }
    }

    /// Returns the load of a host. If there are more than `max_hosts` hosts, the one that was idle for longest is
    /// removed.
    fn host_mut(&mut self, host: u128, max_hosts: usize) -> Option<&mut HostLoad> {
        let slot = match self.hosts.find(&host) {
            Some(slot) => {
                if self.hosts.get(slot).is_some_and(HostLoad::is_idle) {
                    self.hosts.move_to(slot, 0);
                }
                slot
            }
            None => {
                if self.hosts.len() >= max_hosts.max(1) {
                    self.hosts.pop_oldest(0);
                }
                self.hosts.insert(host, HostLoad::default(), 0)
            }
        };
        self.hosts.get_mut(slot)
    }

    /// Returns the records of hosts with enough load, once in a reporting interval.
    pub(super) fn flush(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        let since = std::mem::replace(&mut self.last_report, now);
        if now.since(since) < REPORT_INTERVAL {
            self.last_report = since;
            return Vec::new();
        }
        let mut records = Vec::new();
        let mut next = self.hosts.oldest(0);
        while let Some(slot) = next {
            next = self.hosts.next_in_lane(slot);
            if self.hosts.get(slot).is_some_and(HostLoad::is_idle) {
                self.hosts.discard(slot);
            }
            let host = self.hosts.key(slot).copied();
            let (Some(host), Some(load)) = (host, self.hosts.get_mut(slot)) else { continue };
            let kilobytes = load.bytes / 1_000;
            let starts = load.syns.max(load.flows);
            if load.packets < MIN_PACKETS && kilobytes < MIN_KILOBYTES && starts < MIN_STARTS {
                load.clear();
                continue;
            }
            let service = Service { address: address_from_number(host), protocol: Protocol::ANY, port: 0 };
            let mut record = EvidenceRecord::new(Subject::Service(service), now, now);
            record.first_packet = since.max(now.saturating_sub(REPORT_INTERVAL));
            record.last_packet = now;
            for (fact, count) in [
                (Fact::LoadPacket, load.packets),
                (Fact::LoadKilobyte, kilobytes),
                (Fact::LoadSyn, load.syns),
                (Fact::LoadFlow, load.flows),
            ] {
                record.counters.add(fact, count);
            }
            load.notable_shares().for_each(|share| record.add_share(share));
            load.clear();
            records.push(record);
        }
        records
    }
}

impl Accumulator {
    /// One packet in this number must be passed to [`Self::sample_load`].
    pub const PACKETS_PER_SAMPLE: u64 = 16;

    /// Counts a sampled packet for its host. It stands for [`Self::PACKETS_PER_SAMPLE`] packets.
    pub fn sample_load(&mut self, header: &Header) {
        self.add_load_sample(header, true, false);
    }

    /// Counts the same packet for its service, once its flow is known. A packet of a flow that the monitored host
    /// began belongs to none of its services.
    pub fn sample_service_load(&mut self, header: &Header) {
        self.add_load_sample(header, false, true);
    }

    /// Counts a sampled packet for its host, for the host's service, or for both at once.
    pub fn add_load_sample(&mut self, header: &Header, of_host: bool, of_service: bool) {
        let host = address_to_number(header.destination);
        let is_ours = self.receives(address_to_number(header.source), host);
        let bytes = Self::PACKETS_PER_SAMPLE * u64::from(header.ip_length);
        let Some(load) = is_ours.then(|| self.loads.host_mut(host, self.limits.max_services)).flatten()
        else {
            return;
        };
        if of_host {
            load.packets += Self::PACKETS_PER_SAMPLE;
            load.bytes += bytes;
        }
        let (source_port, port) = match &header.transport {
            Transport::Tcp(tcp) => (tcp.source_port, tcp.destination_port),
            Transport::Udp(udp) => (udp.source_port, udp.destination_port),
            Transport::Icmp(_) => (0, 0),
            _ => return,
        };
        if of_service && let Some(part) = load.service_mut(header.protocol, port) {
            part.share.packets += Self::PACKETS_PER_SAMPLE;
            part.bytes += bytes;
            if header.protocol == Protocol::UDP && part.share.packets >= MIN_PACKETS {
                part.last_packets.get_or_insert_default().record(source_port, u64::from(header.ip_length));
            }
        }
    }

    /// Counts the start of a flow. Flows are sampled like packets.
    #[inline]
    pub(super) fn sample_flow_start(&mut self, first: &FlowStart) {
        self.loads.begun += 1;
        if self.loads.begun.is_multiple_of(Self::PACKETS_PER_SAMPLE) {
            let syns = if first.protocol == Protocol::TCP { Self::PACKETS_PER_SAMPLE } else { 0 };
            self.count_start(first, (syns, Self::PACKETS_PER_SAMPLE, 0));
        }
    }

    /// Counts a completed handshake. Handshakes are sampled like packets.
    #[inline]
    pub(super) fn sample_handshake(&mut self, handshake: &Observation) {
        self.loads.completed += 1;
        if self.loads.completed.is_multiple_of(Self::PACKETS_PER_SAMPLE) {
            self.count_start(&FlowStart::from_observation(handshake), (0, 0, Self::PACKETS_PER_SAMPLE));
        }
    }

    /// Adds SYNs, flows and handshakes to the load of a host and its service.
    #[cold]
    fn count_start(&mut self, first: &FlowStart, (syns, flows, handshakes): (u64, u64, u64)) {
        if !self.receives(first.source, first.destination) {
            return;
        }
        let Some(load) = self.loads.host_mut(first.destination, self.limits.max_services) else { return };
        load.syns += syns;
        load.flows += flows;
        let has_ports = matches!(first.protocol, Protocol::TCP | Protocol::UDP);
        if let Some(ServiceLoad { share, .. }) =
            load.service_mut(first.protocol, if has_ports { first.port } else { 0 })
        {
            share.syns += syns;
            share.flows += flows;
            share.handshakes += handshakes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_with_much_load_are_reported_once_a_second_and_bounded() {
        let mut loads = HostLoads::new(7);
        let at = |millis: u64| Timestamp::from_micros(1_700_000_000_000_000 + millis * 1_000);
        assert!(loads.flush(at(0)).is_empty());
        for host in 0..1_000_u32 {
            let load = loads.host_mut(host.into(), 10).unwrap();
            (load.packets, load.bytes) = (if host == 999 { 2_000 } else { 16 }, 1_000);
        }
        assert_eq!(loads.hosts.len(), 10);
        assert!(loads.flush(at(900)).is_empty());
        let [record] = &loads.flush(at(1_000))[..] else { panic!("only one host has enough load") };
        assert_eq!(record.counters.get(Fact::LoadPacket), 2_000);
        assert!(loads.flush(at(2_000)).is_empty() && loads.hosts.is_empty());
    }

    #[test]
    fn the_largest_services_are_reported_however_many_there_are() {
        let mut load = HostLoad { packets: 100_000, bytes: 100_000_000, ..HostLoad::default() };
        for number in 0..10_000_u16 {
            let port = if number % 2 == 0 { 444 } else { number };
            load.service_mut(Protocol::TCP, port).unwrap().share.packets += 10;
            assert!(load.shares.len() <= SERVICES);
        }
        let shares: Vec<_> = load.notable_shares().map(|share| (share.port, share.packets)).collect();
        assert_eq!(shares, [(444, 50_000)]);
    }
}
