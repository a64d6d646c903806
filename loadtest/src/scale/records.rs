//! The addresses of simulated hosts, and the evidence that their sensors report. Its sources get no packets.

use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact, LoginShape},
    subject::Subject,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr};

/// Each simulated host watches one /24 of this network.
pub(super) const HOSTS_NETWORK: &str = "10.128.0.0/9";
pub(super) const SWEEPER: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 7));
pub(super) const BOTNET: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 0);
const MONITOR: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 9));

/// Returns an address in the network of a host. Number 0 is its own.
pub(super) fn host_address(host: u32, number: u32) -> IpAddr {
    offset(Ipv4Addr::new(10, 128, 0, 1), (host << 8) + number)
}

pub(super) fn offset(first: Ipv4Addr, by: u32) -> IpAddr {
    Ipv4Addr::from_bits(first.to_bits() + by).into()
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) enum Activity {
    Probe,
    Guess,
    /// Monitoring that finds one port closed, while its other checks work.
    Monitor,
}

/// One record that the lab lets a sensor report.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Sighting {
    pub(super) activity: Activity,
    /// The number of the target. In a fleet with fewer hosts, each sensor watches several.
    pub(super) target: u32,
    pub(super) age_seconds: u32,
}

impl Sighting {
    pub(super) fn record(self, hosts: u32, at: Timestamp) -> EvidenceRecord {
        let target = host_address(self.target % hosts, self.target / hosts);
        match self.activity {
            Activity::Probe => refused(SWEEPER, target, 22, at),
            Activity::Guess => {
                let mut record = session(offset(BOTNET, 1 + self.target), target, at);
                record.add_shape(LoginShape { port: 22, sessions: 1, short_sessions: 1, long_sessions: 0 });
                record.counters.add(Fact::Guess, 1);
                record.objects_mut(Fact::Guess).insert(self.target.into());
                record
            }
            Activity::Monitor => {
                let mut record = refused(MONITOR, target, 9_100, at);
                record.counters.add(Fact::PayloadSession, 30);
                record
            }
        }
    }
}

/// Returns a harmless record. Successive sources are in different /24 of 100.64.0.0/10, so they have different owners.
pub(super) fn noise(source: u32, host: u32, has_proof: bool, at: Timestamp) -> EvidenceRecord {
    const NETWORKS: u32 = 1 << 14;
    let source = offset(Ipv4Addr::new(100, 64, 0, 1), ((source % NETWORKS) << 8) + source / NETWORKS);
    let host = host_address(host, 0);
    if has_proof { session(source, host, at) } else { refused(source, host, 23, at) }
}

fn attempt(source: IpAddr, host: IpAddr, at: Timestamp) -> EvidenceRecord {
    let mut record = EvidenceRecord::new(Subject::Source(source), at, at);
    record.add_destination(host);
    record.counters.add(Fact::Attempt, 1);
    record
}

fn refused(source: IpAddr, host: IpAddr, port: u16, at: Timestamp) -> EvidenceRecord {
    let mut record = attempt(source, host, at);
    record.counters.add(Fact::Refused, 1);
    record.failed_ports.insert_port(port);
    record.failed_hosts.insert_address(host);
    record
}

fn session(source: IpAddr, host: IpAddr, at: Timestamp) -> EvidenceRecord {
    let mut record = attempt(source, host, at);
    record.proof = Proof::Handshake;
    record.counters.add(Fact::Handshake, 1);
    record.counters.add(Fact::PayloadSession, 1);
    record
}
