//! Counts SYNs to monitored services and their outcome.

use super::*;
use crate::lanes::{HashTag, prefetch};
use netguard_core::subject::Service;
use prefetch_index::prefetch_index;
use std::hash::{Hash, Hasher};

/// Number of unanswered SYNs at which a service is reported at once, and the shortest interval between such
/// reports.
const HOT_UNANSWERED_SYNS: u32 = 250;
const HOT_SERVICE_INTERVAL: Duration = Duration::from_millis(50);
/// A service is reported when this number of SYNs is unanswered within [`SERVICE_HOLD`]. That is 2.5 a second, the
/// slowest flood that any detection rule covers. After a report it continues to be reported for a while, so that
/// handshakes which complete later are counted.
const REPORT_UNANSWERED_SYNS: u32 = 20;
const SERVICE_HOLD: Duration = Duration::from_secs(8);
const SERVICE_REPORT_AFTERWARDS: Duration = Duration::from_secs(15);
/// Number of connections that a browser opens to a host at once.
const MAX_CONNECTIONS_PER_CLIENT: u64 = 6;
/// A service is moved to the end of its lane when this fraction of the maximum number of services came after it,
/// instead of at every SYN of a flood.
const MOVES_PER_CAPACITY: usize = 8;

/// Number of events of services that are counted in one batch.
const BATCH: usize = 64;

/// A service as a key that is compared at every SYN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ServiceKey {
    address: u128,
    /// Protocol and port.
    protocol_and_port: u32,
}

impl ServiceKey {
    /// Creates a key. `address` comes from [`address_to_number`].
    #[inline]
    pub(super) fn new(address: u128, protocol: Protocol, port: u16) -> Self {
        Self { address, protocol_and_port: u32::from(protocol.0) << 16 | u32::from(port) }
    }

    #[inline]
    pub(super) fn tcp(address: u128, port: u16) -> Self {
        Self::new(address, Protocol::TCP, port)
    }

    pub(super) fn of(service: &Service) -> Self {
        Self::new(address_to_number(service.address), service.protocol, service.port)
    }

    /// Returns the key for all traffic of this protocol to the service's host: port 0.
    #[inline]
    pub(super) fn host(self) -> Self {
        Self { protocol_and_port: self.protocol_and_port >> 16 << 16, ..self }
    }

    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "the port is the lower half")]
    pub(super) fn port(self) -> u16 {
        self.protocol_and_port as u16
    }

    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "the protocol is the lowest byte of the upper half")]
    pub(super) fn protocol(self) -> Protocol {
        Protocol((self.protocol_and_port >> 16) as u8)
    }

    pub(super) fn service(self) -> Service {
        Service { address: address_from_number(self.address), protocol: self.protocol(), port: self.port() }
    }
}

impl Hash for ServiceKey {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u128(self.address);
        state.write_u32(self.protocol_and_port);
    }
}

/// How far a connection to a service has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionStep {
    Syn,
    SynAck,
    Handshake,
    /// The client sends data after an answer that was not seen. A flood only acknowledges it.
    OneSided,
    Refused,
}

/// Counters of a service since its last report. Small, because a scan creates thousands of them. The first cache
/// line has everything that a SYN changes.
#[derive(Debug, Default)]
#[repr(C, align(64))]
pub(super) struct ServiceState {
    /// Buffer for the latest sources of SYNs, see [`Distinct::buffer`].
    recent: Vec<u64>,
    /// Total length of the SYNs.
    bytes: u64,
    /// Time of the last event that is counted here.
    last: Timestamp,
    syns: u32,
    syn_acks: u32,
    handshakes: u32,
    refused: u32,
    /// Its number among all services that were moved to the end of the lane. The numbers wrap.
    place: u32,
    /// Whether its address is monitored.
    pub(super) is_monitored: bool,
    hot: bool,
    /// Number of connections whose clients sent data after an answer that was not seen.
    one_sided: u16,
    /// Time of the first event that is counted here.
    first: Timestamp,
    last_report: Option<Timestamp>,
    last_hot: Option<Timestamp>,
    sources: Distinct,
}

/// An event of a service that was not counted yet.
#[derive(Debug, Clone, Copy)]
struct ServiceEvent {
    key: ServiceKey,
    tag: HashTag,
    step: ConnectionStep,
    /// The source as [`Distinct`] counts it.
    source: u64,
    at: Timestamp,
    bytes: u64,
}

impl Accumulator {
    /// Records an event of the service that a flow goes to.
    pub(super) fn observe_service(
        &mut self,
        flow: &FiveTuple,
        step: ConnectionStep,
        at: Timestamp,
        bytes: u64,
    ) {
        let source = address_to_number(flow.source);
        if self.monitored.roles(source).0 {
            let key =
                ServiceKey::new(address_to_number(flow.destination), flow.protocol, flow.destination_port);
            self.queue_service_event(key, step, Distinct::value_of_number(source), at, bytes);
        }
    }

    /// Queues an event, which is counted in a batch with later ones.
    #[inline]
    pub(super) fn queue_service_event(
        &mut self,
        key: ServiceKey,
        step: ConnectionStep,
        source: u64,
        at: Timestamp,
        bytes: u64,
    ) {
        let tag = self.services.keys.tag(&key);
        self.services.pending_events.push(ServiceEvent { key, tag, step, source, at, bytes });
        if self.services.pending_events.len() >= BATCH {
            self.count_services();
        }
    }

    /// Counts all queued events. In a batch, the processor can fetch the memory of several services at once.
    pub(super) fn count_services(&mut self) {
        let mut events = std::mem::take(&mut self.services.pending_events);
        events.iter().for_each(|event| prefetch(self.services.keys.lookup_address(event.tag)));
        events.iter().for_each(|event| self.services.prefetch(event.tag));
        events.drain(..).for_each(|event| self.count_service(&event));
        self.services.pending_events = events;
    }

    fn count_service(&mut self, event: &ServiceEvent) {
        let slot = match self.services.keys.find_tagged(event.tag, &event.key) {
            Some(slot) => slot,
            // An answer or a handshake follows a SYN; if that is unknown, the service was dropped.
            None if event.step != ConnectionStep::Syn || !self.serves_number(event.key.address) => return,
            None => self.new_service(event.key, event.at),
        };
        let Some(state) = self.services.get_mut(slot) else { return };
        if !state.is_monitored {
            return;
        }
        let place = state.place;
        if state.count(event) {
            self.hot.push(Subject::Service(event.key.service()));
        }
        self.services.refresh(slot, place, self.limits.max_services / MOVES_PER_CAPACITY);
    }

    fn new_service(&mut self, key: ServiceKey, at: Timestamp) -> Slot {
        if self.services.keys.len() >= self.limits.max_services.max(1)
            && let Some(oldest) = self.services.keys.oldest(0)
        {
            let owed = self
                .services
                .get_mut(oldest)
                .is_some_and(|state| state.unanswered() >= REPORT_UNANSWERED_SYNS);
            self.counts.evicted_services += u64::from(owed);
            self.services.keys.discard(oldest);
        }
        self.services.insert(key, at)
    }

    /// Drops services that no packet reached for as long as evidence is kept.
    pub(super) fn forget_services(&mut self, now: Timestamp) {
        while let Some(slot) = self.services.keys.oldest(0) {
            let retention = self.limits.retention;
            let old = self.services.get_mut(slot).is_some_and(|state| now.since(state.last) >= retention);
            if !old {
                break;
            }
            self.services.keys.discard(slot);
        }
    }
}

/// The monitored services, roughly ordered by their last packets. The counters are stored apart from the keys, so
/// that they can be prefetched.
#[derive(Debug)]
pub(super) struct Services {
    keys: LaneTable<ServiceKey, (), 1>,
    states: Vec<ServiceState>,
    /// Events that were not counted yet, in order.
    pending_events: Vec<ServiceEvent>,
    /// Number of services moved to the end of the lane so far.
    moved: u32,
}

impl Services {
    pub(super) fn new(seed: u64) -> Self {
        let events = Vec::with_capacity(BATCH);
        Self { keys: LaneTable::new(seed), states: Vec::new(), pending_events: events, moved: 0 }
    }

    /// Prefetches the counters of a service, whose slot is read from the index alone.
    #[inline]
    fn prefetch(&self, tag: HashTag) {
        let slot = self.keys.predict(tag);
        self.keys.prefetch_all(slot);
        prefetch_index(&self.states, slot.number() as usize);
    }

    #[inline]
    fn get_mut(&mut self, slot: Slot) -> Option<&mut ServiceState> {
        self.states.get_mut(slot.number() as usize)
    }

    pub(super) fn find(&mut self, service: &Service) -> Option<&mut ServiceState> {
        let slot = self.keys.find(&ServiceKey::of(service))?;
        self.get_mut(slot)
    }

    /// Adds a monitored service. Reuses the memory of a removed one.
    fn insert(&mut self, key: ServiceKey, at: Timestamp) -> Slot {
        let slot = self.keys.insert(key, (), 0);
        if slot.number() as usize == self.states.len() {
            self.states.push(ServiceState::default());
        }
        self.moved = self.moved.wrapping_add(1);
        let place = self.moved;
        if let Some(state) = self.get_mut(slot) {
            state.clear();
            (state.is_monitored, state.hot, state.place) = (true, false, place);
            (state.first, state.last) = (at, at);
            (state.last_report, state.last_hot) = (None, None);
        }
        slot
    }

    /// Moves a service to the end of the lane, out of reach of eviction, if more than `distance` others came after
    /// its `place`.
    #[inline]
    fn refresh(&mut self, slot: Slot, place: u32, distance: usize) {
        if self.moved.wrapping_sub(place) as usize > distance {
            self.keys.move_to(slot, 0);
            self.moved = self.moved.wrapping_add(1);
            let place = self.moved;
            if let Some(state) = self.get_mut(slot) {
                state.place = place;
            }
        }
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (Service, &mut ServiceState)> {
        let Self { keys, states, .. } = self;
        keys.keys_by_slot().zip(states).filter_map(|(key, state)| Some((key?.service(), state)))
    }
}

impl ServiceState {
    /// Counts an event, and returns whether the service must be reported at once.
    #[inline]
    fn count(&mut self, event: &ServiceEvent) -> bool {
        if self.is_empty() {
            self.first = event.at;
        }
        self.last = self.last.max(event.at);
        let counter = match event.step {
            ConnectionStep::Syn => {
                self.bytes = self.bytes.saturating_add(event.bytes);
                self.sources.buffer(&mut self.recent, event.source);
                &mut self.syns
            }
            ConnectionStep::SynAck => &mut self.syn_acks,
            ConnectionStep::Handshake => &mut self.handshakes,
            ConnectionStep::OneSided => {
                self.one_sided = self.one_sided.saturating_add(1);
                return false;
            }
            ConnectionStep::Refused => &mut self.refused,
        };
        *counter = counter.saturating_add(1);
        let is_hot = !self.hot
            && self.unanswered() >= HOT_UNANSWERED_SYNS
            && self.last_hot.is_none_or(|last| event.at.since(last) >= HOT_SERVICE_INTERVAL);
        if is_hot {
            self.hot = true;
            self.last_hot = Some(event.at);
        }
        is_hot
    }

    /// Excludes the SYNs of clients whose connections to this host worked within an hour, if the service answers
    /// nobody: it is down, and its clients retry. The latest sources are taken as a sample of all. A host under
    /// attack still answers some SYNs.
    fn exclude_known_clients(&mut self, clients: &KnownClients, now: Timestamp) {
        if self.syn_acks | self.handshakes != 0 {
            return;
        }
        let unknown_sources = self.recent.iter().filter(|source| !clients.contains(**source, now)).count();
        let unknown = u64::from(self.syns) * unknown_sources as u64 / self.recent.len().max(1) as u64;
        self.syns = u32::try_from(unknown).unwrap_or(u32::MAX);
    }

    /// Returns the number of SYNs that led to neither a handshake nor a refusal.
    fn unanswered(&self) -> u32 {
        self.syns.saturating_sub(self.handshakes).saturating_sub(self.refused)
    }

    /// Returns the number of handshakes that were completed although no answer of the service is seen, as behind a
    /// load balancer with direct server return. Clients open a few connections each; a few sources with very many
    /// are a flood.
    fn completed_unseen(&self) -> u64 {
        let syns_of_clients = self.sources.count().saturating_mul(MAX_CONNECTIONS_PER_CLIENT);
        let is_ordinary = self.syn_acks == 0 && syns_of_clients >= u64::from(self.syns);
        if is_ordinary { self.one_sided.into() } else { 0 }
    }

    pub(super) fn is_hot(&self) -> bool {
        self.hot
    }

    fn is_empty(&self) -> bool {
        self.syns | self.syn_acks | self.handshakes | self.refused | u32::from(self.one_sided) == 0
    }

    fn clear(&mut self) {
        (self.syns, self.syn_acks, self.handshakes, self.refused, self.one_sided) = (0, 0, 0, 0, 0);
        self.bytes = 0;
        self.sources.clear();
        self.recent.clear();
    }

    pub(super) fn is_due(&mut self, now: Timestamp) -> bool {
        if self.is_empty() {
            return false;
        }
        if self.unanswered() >= REPORT_UNANSWERED_SYNS
            || self.last_report.is_some_and(|reported| now.since(reported) < SERVICE_REPORT_AFTERWARDS)
        {
            return true;
        }
        // Ordinary traffic: its handshakes are complete by now.
        if now.since(self.first) >= SERVICE_HOLD {
            self.clear();
        }
        false
    }

    pub(super) fn take(
        &mut self,
        service: Service,
        now: Timestamp,
        clients: &KnownClients,
    ) -> EvidenceRecord {
        self.hot = false;
        if self.unanswered() >= REPORT_UNANSWERED_SYNS {
            self.last_report = Some(now);
        }
        let packets = u64::from(self.syns);
        self.exclude_known_clients(clients, now);
        self.sources.insert_all(&mut self.recent);
        let mut record = EvidenceRecord::new(Subject::Service(service), now, now);
        (record.first_packet, record.last_packet) = (self.first, self.last);
        for (fact, count) in [
            (Fact::ServiceSyn, u64::from(self.syns)),
            (Fact::ServiceSynAck, u64::from(self.syn_acks)),
            (Fact::ServiceHandshake, u64::from(self.handshakes) + self.completed_unseen()),
            (Fact::Refused, u64::from(self.refused)),
            (Fact::Packet, packets),
            (Fact::Byte, self.bytes),
        ] {
            record.counters.add(fact, count);
        }
        record.sources = std::mem::take(&mut self.sources);
        // Reserved here, so that no later packet has to wait for it.
        self.sources.reserve();
        self.clear();
        record
    }
}
