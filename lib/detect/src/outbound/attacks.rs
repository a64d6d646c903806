//! Finds the scans, guesses, floods and mail of monitored hosts in the events of their flows.

use super::{
    HostSign,
    called_service::{CalledService, PortUse},
    host_window::{CERTAINLY_SCANNED, HostWindow, MIN_SCANNED, take_turn},
};
use crate::{
    evidence::refused_logins,
    flow::{FlowEvent, Observation},
    lanes::LaneTable,
    packet::FiveTuple,
};
use netguard_core::{
    net::Protocol,
    sign::{Sign, SignKind},
    time::Timestamp,
};
use std::{collections::VecDeque, net::IpAddr, time::Duration};

pub(super) const SMTP_PORT: u16 = 25;
/// The first port that Linux gives to clients.
const FIRST_CLIENT_PORT: u16 = 32_768;
/// A scanner repeats a probe within seconds. A monitor returns later, by default within a minute.
const MONITOR_RETURNS_AFTER: Duration = Duration::from_secs(14);
const MONITOR_RETURNS_WITHIN: Duration = Duration::from_secs(70);
/// Flows to one silent address within [`FLOOD_WINDOW`] that are a flood.
const MIN_FLOOD_FLOWS: u32 = 5_000;
const FLOOD_WINDOW: Duration = Duration::from_secs(60);
/// Further datagrams that count as one flow. A single stream is then a flood from 16,000 a second on, far above video.
const DATAGRAMS_PER_FLOW: u32 = 200;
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
    /// When it was counted as scanned.
    failed_at: Option<Timestamp>,
    /// The window in which it last refused a login.
    refused_in: Timestamp,
}

#[derive(Debug, Default)]
struct Victim {
    since: Timestamp,
    datagrams: u32,
    has_answered: bool,
    reported: Option<Timestamp>,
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
fn fails_routinely(port: u16) -> bool {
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

    pub(super) fn observe(&mut self, observation: &Observation, shows_names: bool) -> Option<Sign> {
        let (Observation { flow, at, event, .. }, pair) = (observation, CalledService::of(&observation.flow));
        match event {
            FlowEvent::Syn | FlowEvent::UdpAttempt | FlowEvent::OverQuota => {
                self.add_load(&pair, DATAGRAMS_PER_FLOW, *at)
            }
            FlowEvent::UnansweredDatagrams(count) => self.add_load(&pair, *count, *at),
            FlowEvent::Handshake | FlowEvent::Answered | FlowEvent::OneSided => {
                self.victim(&pair).into_iter().for_each(|victim| victim.has_answered = true);
                self.add_outcome(observation, true, shows_names)
            }
            FlowEvent::Refused | FlowEvent::Unanswered => self.add_outcome(observation, false, shows_names),
            FlowEvent::Ended(session) if pair.is_external() || !DATABASE_PORTS.contains(&pair.port) => {
                let refused =
                    u32::try_from(refused_logins(pair.port, session)).ok().filter(|count| *count > 0)?;
                let host = self.hosts.renew(pair.host, self.max_hosts, || HostWindow::new(*at))?;
                let endpoint = self.endpoints.renew(pair, self.max_endpoints, Endpoint::default)?;
                let window = host.counts.since;
                host.counts.refusing +=
                    u32::from(std::mem::replace(&mut endpoint.refused_in, window) != window);
                host.add_refusals(flow, refused, *at)
            }
            _ => None,
        }
    }

    fn victim(&mut self, pair: &CalledService) -> Option<&mut Victim> {
        pair.is_external()
            .then(|| self.victims.renew((pair.host, pair.peer), self.max_hosts, Victim::default))?
    }

    fn add_load(&mut self, pair: &CalledService, datagrams: u32, at: Timestamp) -> Option<Sign> {
        // Receivers of logs and metrics never answer.
        if pair.protocol == Protocol::UDP
            && pair.port_use() == PortUse::Service
            && !matches!(pair.port, 53 | 123)
        {
            return None;
        }
        let victim = self.victim(pair).filter(|victim| !victim.has_answered)?;
        if at.since(victim.since) >= FLOOD_WINDOW {
            (victim.since, victim.datagrams) = (at, 0);
        }
        victim.datagrams = victim.datagrams.saturating_add(datagrams);
        (victim.datagrams >= MIN_FLOOD_FLOWS * DATAGRAMS_PER_FLOW && take_turn(&mut victim.reported, at))
            .then(|| {
                let text =
                    format!("flooded {} with {MIN_FLOOD_FLOWS} or more packets in a minute", pair.peer);
                Sign::new(SignKind::Flood, &pair.peer.to_string(), &text, victim.since, at)
            })
    }

    fn add_outcome(
        &mut self,
        observation: &Observation,
        has_worked: bool,
        shows_names: bool,
    ) -> Option<Sign> {
        let (Observation { flow, at, .. }, pair) = (*observation, CalledService::of(&observation.flow));
        let address_hash = self.hosts.hash(&pair.peer).to_le_bytes();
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
            let counted =
                endpoint.failed_at.take_if(|first| has_worked || at.since(*first) >= MONITOR_RETURNS_AFTER);
            host.counts.failed =
                host.counts.failed.saturating_sub((counted >= Some(host.counts.since)).into());
            return None;
        }
        if (pair.protocol, pair.port) == (Protocol::TCP, SMTP_PORT) && pair.is_external() {
            host.counts.mail_servers += 1;
            host.counts.mail_failures += u32::from(!has_worked);
            return host.mail(shows_names, at);
        }
        if has_worked {
            host.counts.worked += 1;
            return None;
        }
        endpoint.failed_at = Some(at);
        host.add_failed(pair.port, u16::from_le_bytes([address_hash[0], address_hash[1]]));
        if host.counts.failed == MIN_SCANNED && !host.is_waiting && self.waiting.len() < self.max_hosts {
            host.is_waiting = true;
            self.waiting.push_back((at.saturating_add(MONITOR_RETURNS_WITHIN), flow));
        }
        (host.counts.failed >= CERTAINLY_SCANNED).then(|| host.scan(&flow, at))?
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
