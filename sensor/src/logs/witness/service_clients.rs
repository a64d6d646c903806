//! Collects the clients that ports have answered and the clients that logs name, so that the two can be compared.

use super::table::Table;
use crate::logs::LogId;
use foldhash::quality::RandomState;
use netguard_core::{exposed::ExposedServices, logs::ServiceKind, net::Protocol, time::Timestamp};
use netguard_detect::{
    application::ApplicationProtocol,
    evidence::{has_usual_protocol, judged_login_service},
    flow::Session,
    packet::FiveTuple,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::BuildHasher as _,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// Number of named clients that are remembered, 16 bytes each.
const NAMED: usize = 1 << 13;
/// Most ports, and clients of each port and IP version, that are sampled between two checks.
const MAX_PORTS: usize = 512;
const MAX_SAMPLES: usize = 16;

/// A connection in which both sides have sent something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::logs) struct Served {
    pub(in crate::logs) client: IpAddr,
    pub(in crate::logs) began: Timestamp,
    pub(in crate::logs) ended: Timestamp,
    /// Whether it had more than a handshake, if it was TLS.
    pub(in crate::logs) has_request: bool,
    /// Whether packets have shown unencrypted HTTP.
    pub(in crate::logs) is_http: bool,
    /// Whether it went to an address of a Kubernetes Service.
    pub(in crate::logs) is_to_service: bool,
}

/// What the address in a line is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::logs) enum Naming {
    Client,
    /// The host itself, or a neighbour of the container.
    Gateway,
    /// A client of `netguard services --test`.
    Test(IpAddr),
}

/// What has happened since the last check. The Boolean in each key is set for IPv6.
#[derive(Debug, Default)]
pub(in crate::logs) struct Activity {
    pub(in crate::logs) served: BTreeMap<(u16, bool), Vec<Served>>,
    /// The latest address of each sort.
    pub(in crate::logs) named: BTreeMap<(LogId, ServiceKind, Naming, bool), IpAddr>,
    /// The ports that have spoken the protocol whose logins packets show there.
    pub(in crate::logs) recognised: BTreeSet<u16>,
    /// The applications and rules whose lines could block a client, by the port of that client and whether it is UDP's.
    pub(in crate::logs) counted: BTreeMap<(u16, bool), BTreeSet<String>>,
    /// The logs with runs of posts to a path that is no known login.
    pub(in crate::logs) unknown_logins: BTreeSet<LogId>,
}

#[derive(Debug)]
pub(crate) struct ServiceClients {
    activity: Mutex<Activity>,
    /// When each log last named a client, in microseconds.
    named: Table,
    /// The ports of the host's own web servers, by their logs.
    web_ports: Mutex<BTreeMap<LogId, BTreeSet<u16>>>,
    hasher: RandomState,
}

impl ServiceClients {
    pub(super) fn new() -> Self {
        Self {
            activity: Mutex::default(),
            named: Table::new(NAMED),
            web_ports: Mutex::default(),
            hasher: RandomState::default(),
        }
    }

    /// Samples a connection that has ended. A capture thread never waits for that. One to a Service counts for its node port.
    pub(crate) fn add_served(
        &self,
        flow: &FiveTuple,
        session: &Session,
        exposed: &ExposedServices,
        ended: Timestamp,
    ) {
        if flow.protocol == Protocol::TCP {
            self.add_parsed(flow, || session.activity.service);
            if has_usual_protocol(flow.destination_port, session) {
                self.add_recognised(flow.destination_port);
            }
            let has_request = session.opening.has_request_inside_tls();
            let destination_port = exposed.counted_port(flow.destination, flow.destination_port);
            self.add(
                &FiveTuple { destination_port, ..*flow },
                Served {
                    client: flow.source,
                    began: ended.saturating_sub(session.duration),
                    ended,
                    has_request,
                    is_http: matches!(
                        session.activity.service,
                        Some(ApplicationProtocol::Http | ApplicationProtocol::Http2)
                    ),
                    is_to_service: exposed.has_address(flow.destination),
                },
            );
        }
    }

    /// Records the protocol that a parser has found in an answered flow, if its port depends on that parser.
    pub(crate) fn add_parsed(
        &self,
        flow: &FiveTuple,
        protocol: impl FnOnce() -> Option<ApplicationProtocol>,
    ) {
        let expected = match judged_login_service(flow.protocol, flow.destination_port, false) {
            Some("SIP") => ApplicationProtocol::Sip,
            Some("MQTT") => ApplicationProtocol::Mqtt,
            _ => return,
        };
        if protocol() == Some(expected) {
            self.add_recognised(flow.destination_port);
        }
    }

    fn add_recognised(&self, port: u16) {
        if let Ok(mut activity) = self.activity.try_lock() {
            activity.recognised.insert(port);
        }
    }

    /// Records that a line of an application, or a match of a rule, is proven for a client of this port.
    pub(in crate::logs) fn add_counted(&self, name: &str, port: u16, is_udp: bool) {
        let mut activity = self.lock();
        if activity.counted.len() < MAX_PORTS {
            let names = activity.counted.entry((port, is_udp)).or_default();
            if names.len() < MAX_SAMPLES && !names.contains(name) {
                names.insert(name.to_owned());
            }
        }
    }

    pub(in crate::logs) fn add_unknown_login(&self, log: LogId) {
        self.lock().unknown_logins.insert(log);
    }

    /// Samples datagrams that were answered, if their port has logins.
    pub(super) fn add_answered(&self, flow: &FiveTuple, at: Timestamp) {
        if judged_login_service(flow.protocol, flow.destination_port, false).is_some() {
            self.add(
                flow,
                Served {
                    client: flow.source,
                    began: at,
                    ended: at,
                    has_request: false,
                    is_http: false,
                    is_to_service: false,
                },
            );
        }
    }

    fn add(&self, flow: &FiveTuple, served: Served) {
        let Some(mut activity) = self.activity.try_lock().ok().filter(|it| it.served.len() < MAX_PORTS)
        else {
            return;
        };
        let samples = activity.served.entry((flow.destination_port, served.client.is_ipv6())).or_default();
        let is_same = |known: &Served| {
            known.client == served.client
                && (known.has_request, known.is_http) == (served.has_request, served.is_http)
        };
        if samples.len() < MAX_SAMPLES && !samples.iter().any(is_same) {
            samples.push(served);
        }
    }

    pub(in crate::logs) fn add_named(
        &self,
        (log, kind): (LogId, ServiceKind),
        naming: Naming,
        address: IpAddr,
        at: Timestamp,
    ) {
        if naming == Naming::Client {
            for client in [Some(address), None] {
                self.named.insert(self.key(log, kind, client), at.as_micros());
            }
        }
        self.lock().named.insert((log, kind, naming, address.is_ipv6()), address);
    }

    /// Returns when a log last named this client, or without one any client.
    pub(in crate::logs) fn named_at(
        &self,
        log: LogId,
        kind: ServiceKind,
        client: Option<IpAddr>,
    ) -> Option<Timestamp> {
        self.named.get(self.key(log, kind, client)).map(Timestamp::from_micros)
    }

    pub(in crate::logs) fn set_web_ports(&self, ports: BTreeMap<LogId, BTreeSet<u16>>) {
        *self.web_ports.lock().unwrap_or_else(PoisonError::into_inner) = ports;
    }

    /// Returns whether the web server that writes a log listens at a port. `None` if its ports are not known.
    pub(in crate::logs) fn listens_at(&self, log: LogId, port: u16) -> Option<bool> {
        self.with_web_ports(log, |ports| Some(ports?.contains(&port)))
    }

    /// Calls a function with the ports of a log's web server, if they are known.
    pub(in crate::logs) fn with_web_ports<T>(
        &self,
        log: LogId,
        read: impl FnOnce(Option<&BTreeSet<u16>>) -> T,
    ) -> T {
        read(self.web_ports.lock().unwrap_or_else(PoisonError::into_inner).get(&log))
    }

    pub(in crate::logs) fn take_activity(&self) -> Activity {
        std::mem::take(&mut self.lock())
    }

    fn key(&self, log: LogId, kind: ServiceKind, client: Option<IpAddr>) -> u64 {
        self.hasher.hash_one((log, kind, client)).max(1)
    }

    fn lock(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
