//! The traffic with which engines are measured, generated from a seed.
//!
//! The traffic consists of two-way conversations, a few with many packets and many with few. The adversarial
//! mix also contains spoofed SYNs and a scan. Invariant: the same seed gives the same bytes on every machine.

mod conversation;
mod pace;
mod scan;

use super::recording::Recording;
use crate::traffic::{
    Traffic,
    fleet::{Fleet, Host},
    frame::{ETHERNET_HEADER_BYTES, Endpoint, SYN, Segment, fill_checksums},
};
use netguard_core::{evidence::MonitoredAddresses, net::Prefix};
use netguard_detect::{evidence::MonitoredNetworks, packet::LinkType};
use netguard_sensor::capture::Frame;
use pace::Pace;
use scan::Scan;
use serde::Serialize;
use std::{net::Ipv4Addr, time::Duration};

/// The composition of a mix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum MixKind {
    /// Of 100 packets, 70 belong to conversations, 25 are spoofed SYNs, and 5 belong to a scan and the
    /// answers to it.
    Adversarial,
    /// Conversations only.
    Ordinary,
}

/// Describes a mix that can be generated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mix {
    pub kind: MixKind,
    pub packets: u32,
    pub seed: u64,
}

/// Rate of the packets: somewhat more than a gigabit per second.
const PACKETS_PER_SECOND: u32 = 300_000;
/// The servers, which have IPv4 and IPv6 addresses. All of them are monitored.
pub(in crate::bench) const SERVERS: Fleet = Fleet { size: 64 };
/// Somewhat more than the length of an average frame in bytes. It determines how much memory is reserved.
const FRAME_BYTES: usize = 900;
/// Ports that are flooded.
const FLOODED_PORTS: [u16; 3] = [80, 443, 22];

impl Mix {
    /// Returns the networks that a sensor of this traffic monitors.
    #[must_use]
    pub fn monitored_networks() -> MonitoredNetworks {
        let [v4, v6] = [false, true].map(|is_v6| Host(0).address(is_v6));
        MonitoredNetworks::Known(MonitoredAddresses {
            addresses: SERVERS.hosts().flat_map(|host| [host.address(false), host.address(true)]).collect(),
            networks: vec![Prefix::containing(v4, 16), Prefix::containing(v6, 64)],
        })
    }

    /// Returns the number of packets in conversations, of spoofed SYNs, and of packets in the scan.
    #[must_use]
    pub fn packet_counts(&self) -> (u32, u32, u32) {
        match self.kind {
            MixKind::Adversarial => {
                let (spoofed, scan) = (self.packets / 4, self.packets / 20);
                (self.packets - spoofed - scan, spoofed, scan)
            }
            MixKind::Ordinary => (self.packets, 0, 0),
        }
    }

    /// Generates the frames. This takes some seconds, and 0.7 KB of memory per packet.
    #[must_use]
    pub fn generate(&self) -> Recording {
        let (conversation_packets, spoofed_syns, scan_packets) = self.packet_counts();
        let span = Duration::from_micros(u64::from(self.packets) * 1_000_000 / u64::from(PACKETS_PER_SECOND));
        // The traffic must not end before its last packet.
        let mut traffic = Traffic::new(SERVERS, span + Duration::from_secs(1), self.seed);
        conversation::start_all(&mut traffic, conversation_packets, span);
        let end = traffic.now().saturating_add(span);
        if spoofed_syns > 0 {
            let mut pace = Pace::new(spoofed_syns, end);
            traffic.repeat("SYN flood", Duration::ZERO, move |traffic| {
                send_spoofed_syn(traffic);
                pace.next(traffic)
            });
        }
        if scan_packets > 0 {
            let mut scan = Scan::new(Pace::new(scan_packets, end));
            traffic.repeat("scan", Duration::ZERO, move |traffic| scan.send_next(traffic));
        }
        let count = usize::try_from(self.packets).unwrap_or(0);
        let mut recording = Recording::with_capacity(count, count * FRAME_BYTES);
        while let Some(mut sent) = traffic.next() {
            if let Some(packet) = sent.bytes.get_mut(ETHERNET_HEADER_BYTES..) {
                fill_checksums(packet);
            }
            recording.push(&Frame::new(sent.at, LinkType::Ethernet, &sent.bytes, sent.wire_length()));
        }
        recording
    }
}

/// Sends a SYN to a server from a random source between 11.0.0.0 and 76.255.255.255. No client has such an
/// address.
fn send_spoofed_syn(traffic: &mut Traffic) {
    let [first, second, third, fourth, port @ .., host, service] = traffic.dice.number().to_le_bytes();
    let source = Ipv4Addr::new(11 + first % 66, second, third, fourth);
    let from = Endpoint { address: source.into(), port: u16::from_le_bytes(port).max(1_024) };
    let port = FLOODED_PORTS.get(usize::from(service) % FLOODED_PORTS.len()).copied().unwrap_or(80);
    let to = Endpoint { address: Host(host % SERVERS.size).address(false), port };
    let sequence = u32::from_le_bytes([second, host, fourth, service]);
    traffic.segment(traffic.now(), from, to, &Segment { flags: SYN, sequence, acknowledgement: 0 }, &[]);
}

#[cfg(test)]
mod tests;
