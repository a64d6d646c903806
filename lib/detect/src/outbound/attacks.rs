//! Finds the scans, guesses, floods and mail of monitored hosts in the events of their flows.

use super::{
    HostSign, SMTP_PORT,
    beacons::BeaconDetector,
    called_service::CalledService,
    floods::{Load, Victim},
    host_window::HostWindow,
    scans::{Place, Step},
};
use crate::{
    evidence::refused_logins,
    flow::{FlowEvent, Observation},
    lanes::LaneTable,
    packet::FiveTuple,
};
use netguard_core::{
    net::{Prefix, Protocol},
    sign::Sign,
    time::Timestamp,
};
use std::{collections::VecDeque, net::IpAddr, time::Duration};

/// The first port that Linux gives to clients.
const FIRST_CLIENT_PORT: u16 = 32_768;
/// A scanner repeats a probe within seconds. A monitor returns later, by default within a minute.
const MONITOR_RETURNS_AFTER: Duration = Duration::from_secs(14);
const MONITOR_RETURNS_WITHIN: Duration = Duration::from_secs(70);
/// Applications with an outdated password, and the checks of load balancers, are refused there without end.
const DATABASE_PORTS: [u16; 3] = [1433, 3306, 5432];
/// Hosts and victims have this fraction of the endpoints' capacity.
const ENDPOINTS_PER_HOST: usize = 4;

pub(super) const ENTRY_BYTES: usize = LaneTable::<CalledService, Endpoint, 1>::ENTRY_BYTES
    + (LaneTable::<IpAddr, HostWindow, 1>::ENTRY_BYTES
        + LaneTable::<(IpAddr, IpAddr), Victim, 1>::ENTRY_BYTES)
        / ENDPOINTS_PER_HOST;

#[derive(Debug, Default)]
struct Endpoint {
    is_known: bool,
    /// When and how it was counted as scanned.
    scanned: Option<(Timestamp, Step)>,
    /// The window in which it last refused a login.
    refused_in: Timestamp,
}

#[derive(Debug)]
pub(super) struct Attacks {
    hosts: LaneTable<IpAddr, HostWindow, 1>,
    endpoints: LaneTable<CalledService, Endpoint, 1>,
    victims: LaneTable<(IpAddr, IpAddr), Victim, 1>,
    /// Possible scans, with the time of their check and one of their flows.
    waiting: VecDeque<(Timestamp, FiveTuple)>,
    max_endpoints: usize,
    max_hosts: usize,
}

/// Whether resolvers, monitors and traceroute fail at many such endpoints.
pub(super) fn fails_routinely(port: u16) -> bool {
    matches!(port, 53 | 113 | 123 | 161 | 853 | 5666 | 9090..=9499 | 10_050 | 33_434..=33_534)
}

impl Attacks {
    pub(super) fn new(max_endpoints: usize, seed: u64) -> Self {
        let (hosts, endpoints, victims) = (LaneTable::new(seed), LaneTable::new(seed), LaneTable::new(seed));
        Self {
            hosts,
            endpoints,
            victims,
            waiting: VecDeque::new(),
            max_endpoints,
            max_hosts: max_endpoints.div_ceil(ENDPOINTS_PER_HOST),
        }
    }

    pub(super) fn host(&mut self, host: IpAddr, at: Timestamp) -> Option<&mut HostWindow> {
        self.hosts.renew(host, self.max_hosts, || HostWindow::new(at))
    }

    pub(super) fn observe(&mut self, observation: &Observation, names: &BeaconDetector) -> Option<Sign> {
        let (Observation { flow, at, event, .. }, pair) = (observation, CalledService::of(&observation.flow));
        let is_named = || names.name_of(pair.peer).is_some();
        match event {
            FlowEvent::Syn | FlowEvent::UdpAttempt | FlowEvent::OverQuota => {
                self.victim(&pair)?.add(&pair, Load::Flow, is_named, *at)
            }
            FlowEvent::UnansweredDatagrams(count) => {
                self.victim(&pair)?.add(&pair, Load::Datagrams(*count), is_named, *at)
            }
            FlowEvent::Handshake | FlowEvent::Answered | FlowEvent::OneSided => {
                self.victim(&pair).into_iter().for_each(|victim| victim.has_answered = true);
                self.add_outcome(observation, true, names)
            }
            FlowEvent::Refused | FlowEvent::Unanswered => {
                self.note_refusal(observation);
                self.add_outcome(observation, false, names)
            }
            FlowEvent::Ended(session) if pair.is_external() || !DATABASE_PORTS.contains(&pair.port) => {
                let refused =
                    u32::try_from(refused_logins(pair.port, session)).ok().filter(|count| *count > 0)?;
                let host = self.hosts.renew(pair.host, self.max_hosts, || HostWindow::new(*at))?;
                let endpoint = self.endpoints.renew(pair, self.max_endpoints, Endpoint::default)?;
                let window = host.counts.since;
                host.counts.refusing +=
                    u32::from(std::mem::replace(&mut endpoint.refused_in, window) != window);
                host.add_refusals(flow, refused, is_named(), *at)
            }
            _ => None,
        }
    }

    pub(super) fn note_refusal(&mut self, Observation { flow, event, .. }: &Observation) {
        if *event == FlowEvent::Refused
            && flow.protocol == Protocol::TCP
            && let Some(victim) = self.victim(&CalledService::of(flow))
        {
            victim.has_refused_connection = true;
        }
    }

    fn victim(&mut self, pair: &CalledService) -> Option<&mut Victim> {
        pair.is_external()
            .then(|| self.victims.renew((pair.host, pair.peer), self.max_hosts, Victim::default))?
    }

    fn place(&self, pair: &CalledService) -> Place {
        let hash = |address: IpAddr| u16::try_from(self.hosts.hash(&address) >> 48).unwrap_or_default();
        let network = Prefix::containing(pair.peer, if pair.peer.is_ipv4() { 24 } else { 64 });
        Place { port: pair.port, address: hash(pair.peer), network: hash(network.address()) }
    }

    fn add_outcome(
        &mut self,
        observation: &Observation,
        has_worked: bool,
        names: &BeaconDetector,
    ) -> Option<Sign> {
        let (Observation { flow, at, .. }, pair) = (*observation, CalledService::of(&observation.flow));
        let place = self.place(&pair);
        let host = self.hosts.renew(pair.host, self.max_hosts, || HostWindow::new(at))?;
        host.advance(at);
        host.hides_names |= pair.port == 853 && has_worked;
        // Another capture thread may have seen the request that a service answers.
        let is_from_service = pair.protocol == Protocol::UDP && flow.source_port < FIRST_CLIENT_PORT;
        if is_from_service || fails_routinely(pair.port) {
            return None;
        }
        let endpoint = self.endpoints.renew(pair, self.max_endpoints, Endpoint::default)?;
        if std::mem::replace(&mut endpoint.is_known, true) {
            let counted = endpoint
                .scanned
                .take_if(|(first, _)| has_worked || at.since(*first) >= MONITOR_RETURNS_AFTER);
            let (_, step) = counted.filter(|(first, _)| *first >= host.counts.since)?;
            host.counts.scan.remove(step);
            return None;
        }
        if (pair.protocol, pair.port) == (Protocol::TCP, SMTP_PORT) && pair.is_external() {
            return host.add_mail_server(at);
        }
        let is_named = names.name_of(pair.peer).is_some();
        if has_worked {
            host.counts.worked += u32::from(pair.is_external());
            host.counts.scan.worked += u32::from(!is_named);
            return host.many_peers(&flow, at);
        }
        host.counts.failed += 1;
        let shows_lookups = names.shows_names && host.shows_lookups && !host.hides_names;
        if !is_named {
            endpoint.scanned = host.counts.scan.add(&pair, place, shows_lookups).map(|step| (at, step));
        }
        let may_wait = !host.is_waiting && self.waiting.len() < self.max_hosts;
        if may_wait && host.counts.scan.is_certain() {
            host.is_waiting = true;
            self.waiting.push_back((at.saturating_add(MONITOR_RETURNS_WITHIN), flow));
        }
        host.many_peers(&flow, at)
    }

    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        self.waiting.front().map(|(due, _)| *due)
    }

    /// Returns the next scan whose endpoints were not tried again by `due`.
    pub(super) fn take_scan(&mut self, due: Timestamp, now: Timestamp) -> Option<HostSign> {
        while self.next_deadline()? <= due {
            let (_, flow) = self.waiting.pop_front()?;
            let host = self.host(flow.source, now)?;
            host.is_waiting = false;
            if let Some(sign) = host.scan(&flow, now) {
                return Some(HostSign { flow, sign });
            }
        }
        None
    }
}
