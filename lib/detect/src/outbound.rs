//! Detects attacks by their outbound traffic from monitored hosts: beacons that call a server at regular intervals,
//! and tunnels that hide data in DNS names or pings.
//!
//! Most signs are only activity to review, since ordinary clients give them too. A beacon is a finding
//! with each of its strong signs, and a tunnel each time that its volume has doubled.
//! Every table is bounded; peers that a host called only once or twice are evicted before those that it calls
//! repeatedly.

mod answers;
mod attacks;
mod beacons;
mod call_history;
mod called_service;
mod dns_download;
mod dns_load_test;
mod dns_tunnels;
mod first_payload;
mod floods;
mod host_window;
mod icmp_tunnels;
mod peer_day;
mod pods;
mod reports;
mod rhythm;
mod scans;
mod signs;
mod split_name;

pub use answers::UdpClients;
pub(crate) use answers::may_be_answer;
pub use first_payload::FirstPayload;
pub use peer_day::HostDay;
pub use pods::{Passage, PodOwner, PodScan, PodScans};
pub use signs::HostSign;

use crate::{
    application::{ApplicationProtocol, Dns, Fields, Transaction},
    flow::{FlowSummary, Resumption},
    lanes::LaneTable,
    packet::FiveTuple,
};
use attacks::Attacks;
use beacons::BeaconDetector;
use called_service::CalledService;
use dns_tunnels::DnsTunnelDetector;
use icmp_tunnels::IcmpTunnelDetector;
use netguard_core::{net::Protocol, time::Timestamp};
use peer_day::PeerDay;
use reports::FindingReports;
use std::net::IpAddr;

const DNS_PORT: u16 = 53;
const SMTP_PORT: u16 = 25;

/// Sizes of the tables. The defaults take about 5 MB, and 1 MB for the names; memory is allocated as entries
/// are added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutboundLimits {
    /// Number of host and service pairs, at [`Self::PEER_BYTES`] each.
    pub max_called_services: usize,
    /// Number of host and domain pairs that may be DNS tunnels, at [`Self::DOMAIN_BYTES`] each.
    pub max_domains: usize,
    /// Number of host pairs that exchange pings, at [`Self::ECHO_BYTES`] each.
    pub max_ping_pairs: usize,
    /// Number of addresses whose names are remembered, at [`Self::NAMED_BYTES`] each. With 0, names cannot be
    /// seen, so no address is suspect for lacking one.
    pub max_named_addresses: usize,
}

impl OutboundLimits {
    pub const PEER_BYTES: usize =
        beacons::ENTRY_BYTES + attacks::ENTRY_BYTES + LaneTable::<CalledService, PeerDay, 2>::ENTRY_BYTES;
    pub const DOMAIN_BYTES: usize = dns_tunnels::ENTRY_BYTES;
    pub const ECHO_BYTES: usize = icmp_tunnels::ENTRY_BYTES;
    pub const NAMED_BYTES: usize = beacons::NAMED_BYTES;
}

impl Default for OutboundLimits {
    fn default() -> Self {
        Self {
            max_called_services: 4_096,
            max_domains: 4_096,
            max_ping_pairs: 2_048,
            max_named_addresses: 8_192,
        }
    }
}

/// The kind of behaviour that was detected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FindingKind {
    Beacon,
    DnsTunnel,
    IcmpTunnel,
    /// Much more data was sent out than usual: openly, or through protocols that are made for little data.
    /// See [`crate::baseline`].
    Upload,
    HiddenUpload,
    Anomaly,
}

/// A suspicious behaviour of one of the monitored hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The monitored host that shows the behaviour.
    pub host: IpAddr,
    pub kind: FindingKind,
    /// Description of the peer for people: address and port, a domain, or an address; with the usual volume
    /// where it is known.
    pub peer: String,
    /// The amount since the last finding: DNS names, echoes, MiB sent openly, KiB sent otherwise, or unusual
    /// windows. For beacons: the number of calls so far.
    pub count: u64,
    pub since: Timestamp,
    pub at: Timestamp,
}

/// Detects suspicious outbound traffic; see the module documentation. The caller passes only flows that a
/// monitored host opened.
#[derive(Debug)]
pub struct OutboundDetector {
    beacons: BeaconDetector,
    dns_tunnels: DnsTunnelDetector,
    icmp_tunnels: IcmpTunnelDetector,
    reports: FindingReports,
    attacks: Attacks,
    days: LaneTable<CalledService, PeerDay, 2>,
    max_days: usize,
    signs: Vec<HostSign>,
    dropped_signs: u64,
}

impl OutboundDetector {
    /// Number of regular calls from which on a beacon can be recognised.
    pub const MIN_CALLS: u64 = rhythm::WINDOW as u64 + 1;

    #[must_use]
    pub fn new(limits: OutboundLimits, seed: u64) -> Self {
        Self {
            beacons: BeaconDetector::new(limits.max_called_services, limits.max_named_addresses, seed),
            dns_tunnels: DnsTunnelDetector::new(limits.max_domains, seed),
            icmp_tunnels: IcmpTunnelDetector::new(limits.max_ping_pairs, seed),
            reports: FindingReports::default(),
            attacks: Attacks::new(limits.max_called_services, seed),
            days: LaneTable::new(seed),
            max_days: limits.max_called_services.max(1),
            signs: Vec::new(),
            dropped_signs: 0,
        }
    }

    /// Records that `flow.source` completed a handshake with a peer, or sent it a first datagram.
    pub fn on_connection(&mut self, flow: &FiveTuple, at: Timestamp) {
        self.beacons.on_flow_start(flow, at);
        self.add_call(flow, true, at);
    }

    /// Sets whether the names that hosts use can be seen.
    pub fn set_shows_names(&mut self, shows_names: bool) {
        self.beacons.shows_names = shows_names;
    }

    /// Records a name that a host has used for an address.
    pub fn add_name(&mut self, address: IpAddr, name: &[u8]) {
        if is_name(name) {
            self.beacons.add_name(address, name);
        }
    }

    /// Records that `flow.source` sent data in an open conversation after a silence of both sides.
    pub fn on_resumption(&mut self, flow: &FiveTuple, at: Timestamp, resumption: &Resumption) {
        self.beacons.on_resumption(flow, at, resumption);
        self.add_call(flow, false, at);
    }

    /// Records the end of a flow, with its volumes and which side spoke first.
    pub fn on_flow_end(&mut self, flow: &FlowSummary) {
        if self.beacons.on_flow_end(flow) {
            self.report_calls(&flow.flow);
        }
    }

    /// Records a decoded message: DNS queries and responses, and server names in TLS and HTTP.
    pub fn on_transaction(&mut self, transaction: &Transaction) {
        let Some(flow) = &transaction.endpoints else { return };
        match &transaction.fields {
            Fields::Dns(message) => self.on_dns((flow.source, flow.destination), message, transaction.at),
            Fields::Anomaly(anomaly)
                if anomaly.is_dns()
                    && (flow.protocol, flow.destination_port) == (Protocol::UDP, DNS_PORT) =>
            {
                let hosts = (flow.source, flow.destination);
                if let Some(finding) = self.dns_tunnels.on_other_datagram(hosts, transaction.at) {
                    self.reports.report(finding);
                }
            }
            Fields::Tls(tls) if !tls.server_name.is_empty() => {
                self.beacons.add_name(flow.destination, tls.server_name.bytes());
            }
            Fields::Http(http) if is_name(http.host.bytes()) => {
                let host = without_port(http.host.bytes());
                self.beacons.add_name(flow.destination, host);
            }
            _ => {}
        }
    }

    /// Records a DNS query or response. `client` is the host that queries, also for a response.
    pub fn on_dns(&mut self, (client, server): (IpAddr, IpAddr), message: &Dns, at: Timestamp) {
        if message.service != ApplicationProtocol::Dns {
            return;
        }
        if message.answer_list.iter().any(|answer| answer.address.is_some())
            && let Some(host) = self.attacks.host(client, at)
        {
            host.shows_lookups = true;
        }
        let name = message.question.as_ref().map(|question| question.name.text.bytes()).unwrap_or_default();
        message
            .answer_list
            .iter()
            .filter_map(|answer| answer.address)
            .for_each(|address| self.beacons.add_name(address, name));
        if let Some(finding) = self.dns_tunnels.on_message((client, server), message, at) {
            self.reports.report(finding);
        }
    }

    /// Records an ICMP echo request or reply. `client` sent the request, also for a reply; `payload_bytes`
    /// excludes the ICMP header.
    pub fn on_echo(
        &mut self,
        client: IpAddr,
        peer: IpAddr,
        is_reply: bool,
        payload_bytes: u32,
        at: Timestamp,
    ) {
        if let Some(finding) = self.icmp_tunnels.on_echo(client, peer, is_reply, payload_bytes, at) {
            self.reports.report(finding);
        }
    }

    /// Returns the findings since the last call, in the order in which they were made.
    pub fn take_findings(&mut self) -> Vec<Finding> {
        self.reports.take()
    }

    /// Returns the number of findings dropped since the start because earlier ones had not been taken.
    #[must_use]
    pub fn dropped_findings(&self) -> u64 {
        self.reports.dropped() + self.dropped_signs
    }
}

/// Returns whether an HTTP host is a name and not an address.
fn is_name(host: &[u8]) -> bool {
    !host.starts_with(b"[") && host.iter().any(u8::is_ascii_alphabetic)
}

/// Strips the port: `example.org` from `example.org:8080`.
fn without_port(host: &[u8]) -> &[u8] {
    host.split(|byte| *byte == b':').next().unwrap_or_default()
}

#[cfg(test)]
mod tests;
