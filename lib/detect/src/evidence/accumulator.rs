//! Turns flow events into evidence records about sources and services.

use super::{
    Distinct, EvidenceCounts, EvidenceLimits, EvidenceRecord, Fact, LoggedLogins, LoginShape,
    MonitoredNetworks, arp_claims::ArpClaims, known_clients::KnownClients, monitored::MonitoredIndex,
};
use crate::{
    flow::{FlowEvent, FlowStart, Observation, Session},
    lanes::{LaneTable, Slot},
    logins::SharedLogins,
    packet::FiveTuple,
};
use netguard_core::{
    decision::Proof,
    exposed::ExposedServices,
    net::{Protocol, address_from_number, address_to_number},
    subject::Subject,
    time::Timestamp,
};
use std::{net::IpAddr, sync::Arc, time::Duration};

mod arp_searches;
mod directions;
mod exposed;
mod flush;
mod fragments;
mod high_ports;
mod hosts;
mod inside_clients;
mod link;
mod load;
mod logins;
mod lone_acks;
mod multicast_queries;
mod pending;
mod portless;
mod protocols;
mod remote_hosts;
mod scan_proof;
mod services;
mod sessions;
mod spare_connections;
mod standalone;
mod used_services;
mod web_load;

use arp_searches::ArpSearches;
use directions::SeenDirections;
use hosts::{Hosts, PacketKind};
use inside_clients::InsideClients;
use load::HostLoads;
use lone_acks::LoneAcks;
use multicast_queries::MulticastQueries;
use pending::{Failure, RecordPool, ReportCandidate, SourceState, priority, recycle, stamped};
use portless::PortlessFlows;
use remote_hosts::RemoteHosts;
use scan_proof::{HealthChecks, ScanProof};
use services::{ConnectionStep, ServiceKey, Services};
use spare_connections::SpareConnections;
pub use standalone::RuleMatch;
use used_services::UsedServices;
use web_load::WebLoad;

mod lane {
    pub(super) const FRESH: usize = 0;
    pub(super) const KNOWN: usize = 1;
}

/// Numbers of distinct failed ports at which a source is reported at once: steps towards the threshold of a port
/// scan.
const HOT_FAILED_PORTS: [usize; 3] = [4, 8, 15];
/// Number of connections without payload within [`EMPTY_SESSIONS_WITHIN`] that prove their source by themselves: a
/// flood. Health checks open at most one a second.
const PROVING_EMPTY_SESSIONS: u32 = 20;
const EMPTY_SESSIONS_WITHIN: Duration = Duration::from_secs(10);
/// Number of datagrams to a port without an answer up to which a source counts as a prober. Media, logs and metrics
/// send more in one direction.
const MAX_PROBE_DATAGRAMS: u64 = 3;
/// Bytes that a service may send before a scanner disconnects: SSH's first line has at most 255 bytes (RFC 4253), the
/// greetings of FTP and SMTP have a few lines of 512 (RFC 5321). A passive FTP transfer, where the source sends
/// nothing either, is longer.
const MAX_BANNER_BYTES: u64 = 2_048;
/// Number of unused records kept for their allocations.
const SPARE_RECORDS: usize = 256;
const TRACEROUTE_PORTS: std::ops::RangeInclusive<u16> = 33_434..=33_534;

/// Adds up observations for each source and each monitored service. A flush returns the increments since the previous
/// one.
///
/// Invariants: memory is bounded by [`EvidenceLimits`]. [`Proof::Handshake`] comes only from sessions that are
/// themselves part of the attack, so an innocent handshake never proves spoofed attempts with the same address.
#[derive(Debug)]
pub struct Accumulator {
    monitored: MonitoredIndex,
    exposed: ExposedServices,
    limits: EvidenceLimits,
    /// Keyed by addresses as numbers, which are compared in a few steps.
    sources: LaneTable<u128, SourceState, 2>,
    /// Working clients that are not among the sources.
    known_clients: KnownClients,
    inside_clients: InsideClients,
    health_checks: HealthChecks,
    spare_connections: SpareConnections,
    used_services: UsedServices,
    remote_hosts: RemoteHosts,
    high_ports: high_ports::HighPorts,
    services: Services,
    hosts: Hosts,
    portless: PortlessFlows,
    lone_acks: LoneAcks,
    multicast_queries: MulticastQueries,
    arp_claims: ArpClaims,
    arp_searches: ArpSearches,
    web_load: WebLoad,
    loads: HostLoads,
    directions: SeenDirections,
    logins: SharedLogins,
    /// What the logs of this host's services show; `None` if none are read.
    logged_logins: Option<Arc<dyn LoggedLogins>>,
    /// Sources with pending evidence, in the order in which it was added.
    dirty: Vec<IpAddr>,
    hot: Vec<Subject>,
    /// Unused records, kept for their allocations.
    pool: RecordPool,
    window_start: Timestamp,
    counts: EvidenceCounts,
}

impl Accumulator {
    #[must_use]
    pub fn new(own: MonitoredNetworks, limits: EvidenceLimits, seed: u64) -> Self {
        let claims = ArpClaims::new(limits.retention, seed);
        Self {
            monitored: MonitoredIndex::new(&own),
            exposed: ExposedServices::default(),
            pool: Vec::with_capacity(SPARE_RECORDS),
            limits,
            sources: LaneTable::new(seed),
            known_clients: KnownClients::new(seed),
            inside_clients: InsideClients::new(seed),
            health_checks: HealthChecks::new(seed),
            spare_connections: SpareConnections::new(seed),
            used_services: UsedServices::new(seed),
            remote_hosts: RemoteHosts::new(seed),
            high_ports: high_ports::HighPorts::new(seed),
            services: Services::new(seed),
            hosts: Hosts::new(seed),
            portless: PortlessFlows::new(seed),
            lone_acks: LoneAcks::new(seed),
            multicast_queries: MulticastQueries::new(seed),
            arp_claims: claims,
            arp_searches: ArpSearches::new(seed),
            web_load: WebLoad::new(seed),
            loads: HostLoads::new(seed),
            directions: SeenDirections::default(),
            logins: SharedLogins::new(seed),
            logged_logins: None,
            dirty: Vec::new(),
            hot: Vec::new(),
            window_start: Timestamp::default(),
            counts: EvidenceCounts::default(),
        }
    }

    #[must_use]
    pub fn counts(&self) -> EvidenceCounts {
        EvidenceCounts {
            evicted_hosts: self.hosts.evicted(),
            forgotten_owners: self.arp_claims.forgotten(),
            forgotten_clients: self.web_load.forgotten,
            ..self.counts
        }
    }

    /// Updates the monitored networks after interfaces were added or removed or changed their addresses.
    pub fn set_monitored(&mut self, own: MonitoredNetworks) {
        self.count_services();
        self.monitored = MonitoredIndex::new(&own);
        self.mark_monitored_services();
    }

    fn mark_monitored_services(&mut self) {
        for (service, state) in self.services.iter_mut() {
            state.is_monitored =
                self.monitored.is_monitored(service.address) || self.exposed.has_address(service.address);
        }
    }

    /// Counts logins once that both packets and the logs of this host's services show.
    pub fn set_logged_logins(&mut self, logged: Arc<dyn LoggedLogins>) {
        self.logged_logins = Some(logged);
    }

    /// Whether something should be sent without waiting for the next flush.
    #[must_use]
    pub fn is_hot(&mut self) -> bool {
        self.count_services();
        !self.hot.is_empty()
    }

    /// Counts a bare SYN or a first datagram.
    #[inline]
    pub fn observe_start(&mut self, first: &FlowStart) {
        self.begin_window(first.at);
        self.sample_flow_start(first);
        let (is_source, is_ours) = self.monitored.roles(first.source);
        if first.protocol == Protocol::UDP {
            if is_ours {
                self.record_multicast_query(first);
            }
            if is_source {
                self.observe_first_datagram(first);
            }
            return;
        }
        if is_source {
            let key = ServiceKey::tcp(first.destination, first.port);
            let source = Distinct::value_of_number(first.source);
            self.queue_service_event(key, ConnectionStep::Syn, source, first.at, first.bytes.into());
        }
        if is_ours {
            self.hosts.credit_connection(first.source);
        }
    }

    #[inline]
    fn begin_window(&mut self, at: Timestamp) {
        if self.window_start == Timestamp::default() {
            self.window_start = at;
        }
    }

    pub fn observe(&mut self, observation: &Observation) {
        let Observation { flow, at, bytes, .. } = observation;
        self.begin_window(*at);
        self.directions.record(observation);
        match observation.event {
            FlowEvent::Syn | FlowEvent::UdpAttempt => {
                self.observe_start(&FlowStart::from_observation(observation))
            }
            FlowEvent::SynAck => {
                self.observe_accepted(observation);
                self.observe_service(flow, ConnectionStep::SynAck, *at, *bytes);
            }
            FlowEvent::OneSided => self.observe_accepted(observation),
            FlowEvent::OneSidedData => self.observe_service(flow, ConnectionStep::OneSided, *at, *bytes),
            FlowEvent::InUse if self.is_evidence(flow) => self.spare_connections.add_used(flow.source),
            FlowEvent::Handshake => {
                self.used_services.add(flow, *at);
                self.sample_handshake(observation);
                self.observe_service(flow, ConnectionStep::Handshake, *at, *bytes);
                self.credit_connection(flow.destination);
                self.count_if_source_known(observation, &[Fact::Attempt, Fact::Handshake]);
            }
            FlowEvent::IcmpEcho => {
                self.sample_flow_start(&FlowStart::from_observation(observation));
                self.count_if_source_known(observation, &[Fact::Attempt, Fact::IcmpEcho]);
            }
            FlowEvent::UdpToGroup => {
                self.record_multicast_query(&FlowStart::from_observation(observation));
                self.observe_host_packet(observation, PacketKind::Datagram);
            }
            FlowEvent::OverQuota => {
                self.sample_flow_start(&FlowStart::from_observation(observation));
                self.observe_host_packet(observation, PacketKind::Datagram);
            }
            FlowEvent::Answered => {
                self.used_services.add_answered(flow, *at);
                self.observe_host_packet(observation, PacketKind::Answer);
            }
            FlowEvent::UnansweredDatagrams(packets) => {
                self.record_multicast_query(&FlowStart::from_observation(observation));
                self.observe_host_packet(observation, PacketKind::UnansweredDatagrams(packets));
            }
            FlowEvent::Unsolicited(packets) => {
                self.observe_host_packet(observation, PacketKind::Unsolicited(packets))
            }
            FlowEvent::UnsolicitedRetracted => self.credit_connection(flow.source),
            // Regular connections of monitored hosts are handled in `outbound`.
            FlowEvent::Resumed(_) | FlowEvent::InUse => {}
            FlowEvent::StraySegment => self.observe_host_packet(observation, PacketKind::StraySegment),
            FlowEvent::HalfOpen => {
                self.note_possible_check(flow, observation.since);
                self.record_failure(observation, Fact::HalfOpen);
            }
            FlowEvent::Refused => {
                // If a service is down, its clients' attempts are no flood.
                match observation.flow.protocol {
                    Protocol::TCP => self.observe_service(flow, ConnectionStep::Refused, *at, *bytes),
                    Protocol::UDP => self.observe_host_packet(observation, PacketKind::Answer),
                    _ => {}
                }
                self.record_failure(observation, Fact::Refused);
            }
            FlowEvent::LoneAck => {
                if self.lone_acks.is_probe(observation) {
                    self.record_failure(observation, Fact::Silent);
                }
            }
            FlowEvent::Unanswered if self.directions.hides_answer(observation) => {}
            FlowEvent::Unanswered if matches!(flow.protocol, Protocol::ICMP | Protocol::ICMPV6) => {
                self.observe_host_search(observation, Fact::SilentEcho);
            }
            FlowEvent::Unanswered => self.record_failure(observation, Fact::Silent),
            FlowEvent::Stealth => {
                self.observe_host_packet(observation, PacketKind::StraySegment);
                self.record_failure(observation, Fact::StealthProbe);
            }
            FlowEvent::Ongoing(pattern, activity) => self.observe_pattern(observation, pattern, activity),
            FlowEvent::Ended(session) => self.record_session(observation, &session),
        }
    }

    fn observe_accepted(&mut self, observation: &Observation) {
        self.remote_hosts.on_answer(&observation.flow);
        // No handshake is seen then.
        if self.directions.is_one_missing(observation.at) {
            self.used_services.add(&observation.flow, observation.at);
        }
    }

    fn is_evidence(&self, flow: &FiveTuple) -> bool {
        (self.monitored.is_target(flow.destination) || self.exposed.has_address(flow.destination))
            && self.monitored.is_source(flow.source)
    }

    /// Counts facts that are no evidence by themselves, if the source is already known.
    fn count_if_source_known(&mut self, observation: &Observation, facts: &[Fact]) {
        if !self.is_evidence(&observation.flow) {
            return;
        }
        if let Some(slot) = self.sources.find(&address_to_number(observation.flow.source)) {
            self.count_facts(slot, observation, facts);
        }
    }

    fn count_facts(&mut self, slot: Slot, observation: &Observation, facts: &[Fact]) {
        let start = self.window_start;
        if let Some(source) = self.sources.get_mut(slot) {
            if !std::mem::replace(&mut source.is_listed, true) {
                self.dirty.push(observation.flow.source);
            }
            let record = source.record(observation, start, &mut self.pool);
            for fact in facts {
                record.counters.add(*fact, 1);
            }
        }
    }

    /// Counts a failed attempt.
    fn record_failure(&mut self, observation: &Observation, fact: Fact) {
        let flow = observation.flow;
        if !matches!(
            flow.protocol,
            Protocol::TCP | Protocol::UDP | Protocol::SCTP | Protocol::ICMP | Protocol::ICMPV6
        ) {
            return self.record_failed_protocol(observation);
        }
        // An unanswered echo request tries no port.
        if !self.is_evidence(&flow)
            || !matches!(flow.protocol, Protocol::TCP | Protocol::UDP)
            || is_traceroute(&flow)
            || self.high_ports.is_further(&flow)
            || self.used_services.is_of_call(&flow, observation.at)
            || is_stream(observation, fact)
            || matches!(fact, Fact::Refused | Fact::Silent)
                && (self.used_services.is_retry(&flow, observation.at)
                    || self.used_services.may_be_passive(&flow)
                        && self.logins.lock().standings.may_be_at_passive_port(flow.source, observation.at))
            || self.is_excused_by_remote_host(observation, fact)
        {
            return;
        }
        self.count_failure(observation, fact);
    }

    fn count_failure(&mut self, observation: &Observation, fact: Fact) {
        let flow = observation.flow;
        let repeated = self.sources.find(&address_to_number(flow.source)).is_some();
        let start = self.window_start;
        let retention = self.limits.retention;
        let working_sessions = self.known_clients.take_sessions(flow.source, observation.at);
        let slot = self.source_slot(flow.source, repeated, observation.at);
        let Some(source) = self.sources.get_mut(slot) else { return };
        source.forget_if_old(observation.at, retention);
        source.record_failure(Failure::new(observation, fact), working_sessions, start, &mut self.pool);
        let failed_ports = source.failed_ports.add(flow.destination_port);
        let mut is_newly_proven = false;
        // Only these can be attempts of a program that completes handshakes.
        if flow.protocol == Protocol::TCP && matches!(fact, Fact::Refused | Fact::Silent) {
            source.scan.add_failure(flow.destination_port, observation.since, retention);
            is_newly_proven = source.prove_scan(flow.source, &mut self.health_checks, &mut self.pool);
        }
        if is_newly_proven || failed_ports.is_some_and(|count| HOT_FAILED_PORTS.contains(&count)) {
            self.make_hot(flow.source);
        }
    }

    /// Notes a connection that continues with payload in both directions: its source is a working client, as after a
    /// session that ended.
    pub fn observe_ongoing(&mut self, flow: &FiveTuple, at: Timestamp) {
        if self.is_evidence(flow) {
            self.known_clients.add(flow.source, 1, at);
            self.note_working_session(flow, at, at);
        }
    }

    /// Returns the state of a source, which is created if needed. A repeated failure moves it to a lane that
    /// one-packet sources cannot reach.
    fn source_slot(&mut self, address: IpAddr, repeated: bool, at: Timestamp) -> Slot {
        let lane = if repeated { lane::KNOWN } else { lane::FRESH };
        let key = address_to_number(address);
        let slot = match self.sources.find(&key) {
            Some(slot) => {
                self.sources.move_to(slot, lane::KNOWN);
                slot
            }
            None => self.sources.insert(key, SourceState::new(at), lane),
        };
        for (lane, max) in
            [(lane::FRESH, self.limits.max_fresh_sources), (lane::KNOWN, self.limits.max_known_sources)]
        {
            if self.sources.lane_len(lane) > max.max(1)
                && let Some((_, source)) = self.sources.pop_oldest(lane)
            {
                self.counts.evicted_sources += u64::from(source.is_reportable);
                recycle(&mut self.pool, source.pending);
            }
        }
        if let Some(source) = self.sources.get_mut(slot) {
            if !std::mem::replace(&mut source.is_listed, true) {
                self.dirty.push(address);
            }
            source.last = at;
        }
        slot
    }

    fn make_hot(&mut self, address: IpAddr) {
        if let Some(source) =
            self.sources.find(&address_to_number(address)).and_then(|slot| self.sources.get_mut(slot))
            && !std::mem::replace(&mut source.hot, true)
        {
            self.hot.push(Subject::Source(address));
        }
    }
}

/// Whether a flow is a traceroute, which looks like a scan: it sends one datagram each to some dozens of ports from
/// 33434 on, until the destination refuses one (Linux traceroute(8): up to 30 hops with 3 probes).
fn is_traceroute(flow: &FiveTuple) -> bool {
    flow.protocol == Protocol::UDP && TRACEROUTE_PORTS.contains(&flow.destination_port)
}

/// Whether this is a stream of datagrams that continues without an answer.
fn is_stream(observation: &Observation, fact: Fact) -> bool {
    observation.flow.protocol == Protocol::UDP
        && fact == Fact::Silent
        && observation.packets > MAX_PROBE_DATAGRAMS
}
