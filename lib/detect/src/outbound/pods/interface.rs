//! Judges the attempts of one pod: as those of a host, and by the ports that fail at each address.

use super::first_packet::Endpoint;
use crate::{
    flow::{FlowEvent, Observation},
    lanes::LaneTable,
    outbound::{
        attacks::{Attacks, fails_routinely},
        beacons::BeaconDetector,
    },
    packet::FiveTuple,
};
use netguard_core::{
    sign::{Sign, SignKind},
    time::Timestamp,
};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

/// As in the flow table: neither one lost SYN nor a slow answer is a failure.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_millis(2_500);
/// The endpoints, and the addresses with failed ports, that are kept for a pod. They take up to 300 KiB.
const MAX_ENDPOINTS: usize = 2_048;
const MAX_PEERS: usize = 256;
/// The defaults of `port_scan`, from which the scanned node would otherwise report the pod's node.
const MIN_PORTS: usize = 15;
const PORTS_WINDOW: Duration = Duration::from_secs(300);
/// NodePorts without endpoints and passive FTP fail at many ports from here on.
const FIRST_HIGH_PORT: u16 = 30_000;
/// The time between two reports of a pod that goes on.
const REPORT_EVERY: Duration = Duration::from_secs(60);
/// Replace the source of all attempts, so that a pod cannot spread its scan over several, or pose as a server.
const SOURCE: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
const SOURCE_PORT: u16 = u16::MAX;

/// The pod behind an interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodOwner {
    pub address: IpAddr,
    /// `NAMESPACE/POD` and its uid, if the runtime has recorded them. Otherwise they are empty.
    pub name: String,
    pub uid: String,
}

/// A scan from the interface of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodScan {
    /// `None` if no address is proven for the interface.
    pub owner: Option<PodOwner>,
    /// Has the time of the last failed attempt, when the pod still existed.
    pub sign: Sign,
}

#[derive(Debug, Default)]
struct FailedPorts {
    since: Timestamp,
    ports: Vec<u16>,
}

#[derive(Debug)]
pub(super) struct PodInterface {
    pub(super) owner: Option<PodOwner>,
    pub(super) gone_at: Option<Timestamp>,
    attacks: Attacks,
    failed_ports: LaneTable<IpAddr, FailedPorts, 1>,
    last_failure: Timestamp,
    /// The description of a scan that has not been reported yet.
    found: Option<String>,
    reported_at: Timestamp,
}

impl PodInterface {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            owner: None,
            gone_at: None,
            attacks: Attacks::new(MAX_ENDPOINTS, seed),
            failed_ports: LaneTable::new(seed),
            last_failure: Timestamp::default(),
            found: None,
            reported_at: Timestamp::default(),
        }
    }

    pub(super) fn has(&self, address: IpAddr) -> bool {
        self.gone_at.is_none() && self.owner.as_ref().is_some_and(|owner| owner.address == address)
    }

    pub(super) fn is_scanning(&self, now: Timestamp) -> bool {
        self.found.is_some()
            || self.attacks.next_deadline().is_some()
            || now.since(self.reported_at) < REPORT_EVERY
    }

    /// Counts an attempt that began at `at`.
    pub(super) fn add_outcome(
        &mut self,
        endpoint: Endpoint,
        event: FlowEvent,
        at: Timestamp,
        names: &BeaconDetector,
    ) {
        let flow = FiveTuple {
            source: SOURCE,
            destination: endpoint.address,
            protocol: endpoint.protocol,
            source_port: SOURCE_PORT,
            destination_port: endpoint.port,
        };
        let known_at = if event == FlowEvent::Unanswered { at.saturating_add(ANSWER_TIMEOUT) } else { at };
        // Its weaker signs are not reported for pods.
        self.attacks
            .observe(&Observation { at: known_at, since: at, flow, event, packets: 1, bytes: 0 }, names);
        if event != FlowEvent::Answered {
            self.last_failure = self.last_failure.max(at);
            self.add_failed_port(endpoint, at);
        }
    }

    fn add_failed_port(&mut self, Endpoint { address, port, .. }: Endpoint, at: Timestamp) {
        if port == 0 || port >= FIRST_HIGH_PORT || fails_routinely(port) {
            return;
        }
        let Some(failed) = self.failed_ports.renew(address, MAX_PEERS, FailedPorts::default) else { return };
        if at.since(failed.since) >= PORTS_WINDOW {
            *failed = FailedPorts { since: at, ports: Vec::new() };
        }
        if !failed.ports.contains(&port) {
            failed.ports.push(port);
        }
        if failed.ports.len() >= MIN_PORTS {
            failed.ports.clear();
            self.found = Some(format!("scanned {MIN_PORTS} or more ports of {address}"));
        }
    }

    pub(super) fn take_scan(&mut self, now: Timestamp) -> Option<PodScan> {
        if let Some(sweep) = self.attacks.take_scan(now, now) {
            self.found = Some(sweep.sign.text);
        }
        let text = self.found.take_if(|_| now.since(self.reported_at) >= REPORT_EVERY)?;
        self.reported_at = now;
        let sign = Sign::new(SignKind::Scan, "", &text, self.last_failure, self.last_failure);
        Some(PodScan { owner: self.owner.clone(), sign })
    }
}
