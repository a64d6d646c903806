//! Detects floods of requests to monitored web services, and connections that are slowed down on purpose.
//!
//! Invariant: a client that has always sent many requests is no flood. A proxy sends requests for thousands of users,
//! so the limit depends on the busiest client of the last hours, and that value changes slowly. No fixed number is
//! too many for a new service, so its first minutes are used for learning.

use super::*;
use crate::{
    application::ApplicationProtocol as Spoken,
    flow::{ApplicationActivity, TrafficPattern},
    lanes::LaneTable,
};
use netguard_core::{decision::Proof, subject::Service};

/// Ports on which web servers usually listen, and whether they use TLS, where the request is the client's third
/// message.
const WEB_PORTS: [(u16, bool); 8] = [
    (80, false),
    (443, true),
    (8000, false),
    (8008, false),
    (8080, false),
    (8443, true),
    (8888, false),
    (9443, true),
];
/// Number of remembered services, at some 150 bytes each.
const MAX_SERVICES: usize = 1_024;
/// Number of clients whose requests of the last [`SPAN_SECONDS`] are counted, at some 100 bytes each.
const MAX_CLIENTS: usize = 16_384;
const SPAN_SECONDS: u64 = 10;
/// Spans of 10 s in which the usual load of a new service is learned: ten minutes in all. In the first of them
/// nothing is reported, because clients that are there when a service is first seen may always have sent as much.
const LEARNING_SPANS: u64 = 60;
const SILENT_SPANS: u64 = 2;
/// Requests beyond this multiple of the usual number are a flood. Sales and news cause a few times as many.
const FACTOR: u32 = 10;
/// Exchanges of one client in a span that are always usual: 10 a second. Ten times as many is more than three times
/// the limit of CrowdSec's http-dos scenarios (30 in 1 s). The second value applies while a service is learned.
const MIN_USUAL: u32 = 100;
const MIN_USUAL_WHILE_LEARNING: u32 = 1_000;
/// Number of such clients whose exchanges together are always usual.
const CLIENTS: u32 = 10;
/// The usual number grows by at most this fraction in a span, so that a flood of some minutes does not become usual.
/// It halves within some eight hours, so that one quiet night does not reset it.
const GROWS_BY: u32 = 64;
const FADES_BY: u64 = 4_096;

/// Exchanges in a span from which a shield could turn away connections of a client: a quarter of what it admits.
const BUSY_FROM: u32 = 50;
/// Most busy clients of a service that are remembered, and for how many spans. Later ones displace none.
const MAX_BUSY: usize = 8;
const BUSY_SPANS: u64 = 360;

#[derive(Debug, Default)]
struct WebService {
    first_span: u64,
    span: u64,
    /// Exchanges of the busiest client and of all together: the usual numbers, and those of the current span.
    usual: (u32, u32),
    current: (u32, u32),
    /// Exchanges and slow connections for the next report, and the first and last time that one was counted.
    unreported: WebCounts,
    seen: Option<(Timestamp, Timestamp)>,
    /// The busy clients, each with its last busy span. Judges raise no shield that would limit a proxy among them.
    busy: Vec<(IpAddr, u64)>,
}

#[derive(Debug, Clone, Copy, Default)]
struct WebCounts {
    exchanges: u32,
    slow_connections: u32,
}

/// The load of monitored web services, see the module documentation.
#[derive(Debug)]
pub(super) struct WebLoad {
    services: LaneTable<Service, WebService, 1>,
    /// The last span in which a client sent requests to a service, and the number of exchanges in it.
    clients: LaneTable<(IpAddr, Service), (u64, u32), 1>,
    due: Vec<Service>,
    /// Clients that were evicted within the span in which they sent requests.
    pub(super) forgotten: u64,
}

fn is_tls(port: u16) -> Option<bool> {
    WEB_PORTS.iter().find(|(known, _)| *known == port).map(|(_, is_tls)| *is_tls)
}

fn is_web_port(port: u16) -> bool {
    is_tls(port).is_some()
}

fn service_of(flow: &FiveTuple) -> Service {
    Service { address: flow.destination, protocol: flow.protocol, port: flow.destination_port }
}

impl WebLoad {
    pub(super) fn new(seed: u64) -> Self {
        Self { services: LaneTable::new(seed), clients: LaneTable::new(seed), due: Vec::new(), forgotten: 0 }
    }

    /// Counts exchanges of a client, and returns how many of them are beyond the usual number.
    fn record_exchanges(&mut self, flow: &FiveTuple, exchanges: u32, at: Timestamp) -> u32 {
        let service = service_of(flow);
        let span = at.as_secs() / SPAN_SECONDS;
        let of_client = self.client_exchanges((flow.source, service), span, exchanges);
        let Some(visited) = self.service_mut(service, span) else { return 0 };
        visited.begin_span(span);
        if of_client >= BUSY_FROM {
            visited.add_busy(flow.source, span);
        }
        let (busiest, all) = &mut visited.current;
        *busiest = (*busiest).max(of_client);
        *all = all.saturating_add(exchanges);
        let all = *all;
        let (allowed, allowed_all) = visited.allowed(span);
        // When the limit is crossed, the exchanges before it are counted too, once.
        let excess = |count: u32, allowed: u32| match count.checked_sub(allowed) {
            None | Some(0) => 0,
            Some(excess) if excess <= exchanges => count,
            Some(_) => exchanges,
        };
        let excess_of_all = excess(all, allowed_all);
        visited.unreported.exchanges = visited.unreported.exchanges.saturating_add(excess_of_all);
        if excess_of_all > 0 {
            self.mark_due(service, at, at);
        }
        excess(of_client, allowed)
    }

    fn record_slow_connection(&mut self, flow: &FiveTuple, since: Timestamp, at: Timestamp) {
        let service = service_of(flow);
        if let Some(visited) = self.service_mut(service, at.as_secs() / SPAN_SECONDS) {
            visited.unreported.slow_connections = visited.unreported.slow_connections.saturating_add(1);
            self.mark_due(service, since, at);
        }
    }

    fn client_exchanges(&mut self, client: (IpAddr, Service), span: u64, exchanges: u32) -> u32 {
        if let Some(slot) = self.clients.find(&client) {
            self.clients.move_to(slot, 0);
            let Some((known, count)) = self.clients.get_mut(slot) else { return exchanges };
            *count = if *known == span { count.saturating_add(exchanges) } else { exchanges };
            *known = span;
            return *count;
        }
        // The client that was silent for longest sends few requests.
        if self.clients.len() >= MAX_CLIENTS
            && let Some((_, (last, _))) = self.clients.pop_oldest(0)
        {
            self.forgotten += u64::from(last == span);
        }
        self.clients.insert(client, (span, exchanges), 0);
        exchanges
    }

    fn service_mut(&mut self, service: Service, span: u64) -> Option<&mut WebService> {
        let new = || WebService { first_span: span, span, ..WebService::default() };
        self.services.renew(service, MAX_SERVICES, new)
    }

    fn mark_due(&mut self, service: Service, since: Timestamp, at: Timestamp) {
        let Some(visited) = self.services.find(&service).and_then(|slot| self.services.get_mut(slot)) else {
            return;
        };
        match &mut visited.seen {
            Some((first, last)) => (*first, *last) = (since.min(*first), at.max(*last)),
            None => {
                visited.seen = Some((since, at));
                self.due.push(service);
            }
        }
    }

    /// Returns the records of services that have something to report.
    pub(super) fn flush(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        let mut records = Vec::new();
        for service in std::mem::take(&mut self.due) {
            let visited = self.services.find(&service).and_then(|slot| self.services.get_mut(slot));
            let Some((visited, (first, last))) =
                visited.and_then(|visited| visited.seen.take().map(|seen| (visited, seen)))
            else {
                continue;
            };
            let unreported = std::mem::take(&mut visited.unreported);
            let mut record = EvidenceRecord::new(Subject::Service(service), now, now);
            (record.first_packet, record.last_packet) = (first, last);
            record.counters.add(Fact::ServiceExchange, unreported.exchanges.into());
            record.counters.add(Fact::ServiceSlowConnection, unreported.slow_connections.into());
            visited.busy.iter().for_each(|(client, _)| record.add_seen_from(*client));
            // Only connections with a complete handshake are counted at all.
            record.proof = Proof::Handshake;
            records.push(record);
        }
        records
    }
}

impl WebService {
    fn add_busy(&mut self, client: IpAddr, span: u64) {
        self.busy.retain(|(known, last)| *known != client && span.saturating_sub(*last) < BUSY_SPANS);
        if self.busy.len() < MAX_BUSY {
            self.busy.push((client, span));
        }
    }

    /// Begins a new span, and updates the usual numbers from the previous one within the allowed growth.
    fn begin_span(&mut self, span: u64) {
        if span <= self.span {
            return;
        }
        let is_learning = self.span.saturating_sub(self.first_span) < LEARNING_SPANS;
        let faded = (span - self.span).min(FADES_BY / 2);
        for (usual, current) in [(&mut self.usual.0, self.current.0), (&mut self.usual.1, self.current.1)] {
            let limit = if is_learning { u32::MAX } else { usual.saturating_add((*usual / GROWS_BY).max(1)) };
            let fading = u64::from(*usual) * faded / FADES_BY;
            let kept = usual.saturating_sub(u32::try_from(fading).unwrap_or(u32::MAX));
            *usual = kept.max(current.min(limit));
        }
        (self.current, self.span) = ((0, 0), span);
    }

    /// Returns the exchanges in a span that are allowed for one client, and for all together.
    fn allowed(&self, span: u64) -> (u32, u32) {
        let age = span.saturating_sub(self.first_span);
        if age < SILENT_SPANS {
            return (u32::MAX, u32::MAX);
        }
        let is_learning = age < LEARNING_SPANS;
        let minimum = if is_learning { MIN_USUAL_WHILE_LEARNING } else { MIN_USUAL };
        let (client, all) = self.usual;
        (
            client.max(minimum).saturating_mul(FACTOR),
            all.max(minimum.saturating_mul(CLIENTS)).saturating_mul(FACTOR),
        )
    }
}

impl Accumulator {
    /// Handles a conspicuous traffic pattern in a connection to a web service. Unencrypted HTTP is recognised on any
    /// port, HTTP inside TLS only by the port.
    pub(super) fn observe_pattern(
        &mut self,
        observation: &Observation,
        pattern: TrafficPattern,
        activity: ApplicationActivity,
    ) {
        let flow = observation.flow;
        let is_tls = if activity.service == Some(Spoken::Http) || activity.is_request_incomplete.is_some() {
            Some(false)
        } else {
            is_tls(flow.destination_port)
        };
        let Some(is_tls) = is_tls.filter(|_| self.is_evidence(&flow)) else { return };
        let is_slow = match pattern {
            TrafficPattern::Busy { exchanges } => {
                if is_web_port(flow.destination_port) {
                    self.record_exchanges(&flow, exchanges, observation.at);
                }
                false
            }
            TrafficPattern::SlowRequest { turns, is_first_report, is_in_pieces } => {
                match activity.is_request_incomplete {
                    Some(is_incomplete) => is_incomplete && is_first_report,
                    // After the first answer, a connection may carry data in one direction only, as WebSockets do.
                    None => is_in_pieces && turns <= if is_tls { 5 } else { 1 },
                }
            }
            TrafficPattern::SlowRead => true,
        };
        if is_slow {
            // A shield limits the connections of each source, and would turn away the other clients of a balancer.
            if !self.is_intermediary(flow.source, observation.at) {
                self.web_load.record_slow_connection(&flow, observation.since, observation.at);
            }
            self.add_fact(&flow, Fact::SlowConnection, observation.at);
            // The attack began with the connection, long before it could be recognised.
            self.add_to_record(&flow, observation.at, |record| {
                record.first_packet = record.first_packet.min(observation.since);
            });
        }
    }

    /// Counts the exchanges of a connection to a web service that ended.
    pub(super) fn record_exchanges_of(&mut self, observation: &Observation, session: &Session) {
        let flow = observation.flow;
        if session.activity.exchanges == 0 || !is_web_port(flow.destination_port) {
            return;
        }
        // Of a long connection only the share of its last ten seconds counts.
        let seconds = session.duration.as_secs().max(SPAN_SECONDS);
        let exchanges = u64::from(session.activity.exchanges) * SPAN_SECONDS / seconds;
        self.record_exchanges(&flow, u32::try_from(exchanges).unwrap_or(u32::MAX), observation.at);
    }

    fn record_exchanges(&mut self, flow: &FiveTuple, exchanges: u32, at: Timestamp) {
        let excess = self.web_load.record_exchanges(flow, exchanges, at);
        if excess > 0 {
            self.add_facts(flow, Fact::ExchangeFlood, excess.into(), None, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_700_000_000;

    #[test]
    fn the_record_of_a_service_names_its_busy_clients_and_later_ones_displace_none() {
        let (mut load, at) = (WebLoad::new(7), Timestamp::from_secs(START));
        load.record_exchanges(&flow(1), BUSY_FROM - 1, at);
        (2..100).for_each(|client| _ = load.record_exchanges(&flow(client), BUSY_FROM, at));
        load.record_slow_connection(&flow(200), at, at);
        assert_eq!(
            load.flush(at)[0].seen_from,
            (2..10).map(|client| flow(client).source).collect::<Vec<_>>()
        );
    }

    fn flow(client: u8) -> FiveTuple {
        FiveTuple {
            source: IpAddr::from([198, 51, 100, client]),
            destination: IpAddr::from([192, 0, 2, 1]),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: 443,
        }
    }

    fn at(second: u64) -> Timestamp {
        Timestamp::from_secs(START + second)
    }

    /// A client sends this number of requests each second; returns how many of them are beyond the usual number.
    fn request(visits: &mut WebLoad, client: u8, seconds: std::ops::Range<u64>, each: u32) -> u64 {
        seconds.map(|second| u64::from(visits.record_exchanges(&flow(client), each, at(second)))).sum()
    }

    #[test]
    fn the_usual_load_of_a_proxy_is_allowed_and_ten_times_more_is_a_flood() {
        let mut visits = WebLoad::new(7);
        assert_eq!(request(&mut visits, 1, 0..3_600, 900), 0, "a proxy");
        assert_eq!(request(&mut visits, 2, 3_600..3_900, 900), 0, "another proxy that replaces it");
        assert_eq!(request(&mut visits, 3, 3_900..3_910, 20_000), 200_000, "a flood");
        assert_eq!(visits.flush(at(3_910)).len(), 1);
        assert!(visits.flush(at(3_911)).is_empty());
    }

    #[test]
    fn a_quiet_service_has_a_lower_limit_than_a_new_one() {
        let mut visits = WebLoad::new(7);
        assert_eq!(request(&mut visits, 1, 0..600, 5_000), 0, "it may always have sent as much");
        let mut visits = WebLoad::new(7);
        assert_eq!(request(&mut visits, 1, 0..30, 2), 0);
        assert_eq!(request(&mut visits, 1, 30..60, 900), 0, "the usual load is not known yet");
        let mut visits = WebLoad::new(7);
        request(&mut visits, 1, 0..30, 2);
        assert!(request(&mut visits, 2, 30..40, 1_500) >= 10_000);
        let mut visits = WebLoad::new(7);
        assert_eq!(request(&mut visits, 1, 0..3_600, 2), 0);
        assert_eq!(request(&mut visits, 1, 3_600..3_620, 90), 0, "an office opens its browsers");
        assert!(request(&mut visits, 2, 3_620..3_630, 300) >= 2_000);
    }

    #[test]
    fn a_flood_does_not_become_usual_within_minutes() {
        let mut visits = WebLoad::new(7);
        request(&mut visits, 1, 0..3_600, 10);
        request(&mut visits, 2, 3_600..4_200, 1_000);
        assert_eq!(request(&mut visits, 2, 4_200..4_210, 1_000), 10_000);
    }

    #[test]
    fn a_flood_of_many_clients_is_reported_for_the_service() {
        let mut visits = WebLoad::new(7);
        request(&mut visits, 1, 0..3_600, 10);
        for client in 0..200 {
            assert_eq!(request(&mut visits, client, 3_600..3_601, 90), 0);
        }
        let [record] = &visits.flush(at(3_601))[..] else { panic!("one service") };
        assert!(record.counters.get(Fact::ServiceExchange) >= 10_000, "{record:?}");
    }

    #[test]
    fn services_and_clients_are_bounded() {
        let mut visits = WebLoad::new(7);
        for number in 0..40_000_u32 {
            let flow = FiveTuple { source: IpAddr::from(number.to_be_bytes()), ..flow(1) };
            let flow = FiveTuple { destination: IpAddr::from((number / 10).to_be_bytes()), ..flow };
            visits.record_exchanges(&flow, 1, at(0));
        }
        assert_eq!((visits.services.len(), visits.clients.len()), (MAX_SERVICES, MAX_CLIENTS));
        assert_eq!(visits.forgotten, 40_000 - MAX_CLIENTS as u64);
    }
}
