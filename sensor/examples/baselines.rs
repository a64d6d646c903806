//! Measures what learning the baselines of monitored hosts costs: bytes per host, nanoseconds per flow.
//!
//! `cargo run --release -p netguard-sensor --example baselines`

use netguard_core::{conversations::ConnState, net::Protocol, time::Timestamp};
use netguard_detect::{
    baseline::{AddressLocation, BaselineLimits, Baselines},
    flow::{FlowEndReason, FlowId, FlowState, FlowSummary, History, IcmpErrors, Traffic},
    memory::MemoryLimit,
    packet::FiveTuple,
};
use std::{
    io::{self, Write as _},
    net::{IpAddr, Ipv4Addr},
    time::{Duration, Instant},
};

const FLOWS: u32 = 4_096;
const ROUNDS: u32 = 500;
const HOSTS: u32 = 100;

fn flow(number: u32) -> FlowSummary {
    let mixed = number.wrapping_mul(0x9e37_79b1);
    let traffic = |bytes: u32| Traffic { packets: 10, bytes: u64::from(bytes), ..Traffic::default() };
    FlowSummary {
        id: FlowId::new(number, 1),
        flow: FiveTuple {
            source: Ipv4Addr::from(0x0a00_0000 + mixed % HOSTS).into(),
            destination: Ipv4Addr::from(0xc633_0000 + (mixed >> 16) % 5_000).into(),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: 443,
        },
        start: Timestamp::default(),
        end: Timestamp::default(),
        to_server: traffic(mixed >> 12),
        to_client: traffic(mixed >> 10),
        state: FlowState::Closed,
        reason: FlowEndReason::Timeout,
        picked_up: false,
        conn_state: ConnState::Sf,
        history: History::default(),
        icmp_errors: IcmpErrors::default(),
        application: None,
        vlan: None,
        tunnel: None,
    }
}

fn location_of(address: IpAddr) -> AddressLocation {
    match address {
        IpAddr::V4(address) if address.is_private() => AddressLocation::OwnHost,
        _ => AddressLocation::External,
    }
}

fn main() -> io::Result<()> {
    let mut baselines = Baselines::new(MemoryLimit::default().baselines(), 1);
    let flows: Vec<_> = (0..FLOWS).map(flow).collect();
    let mut now = Timestamp::from_secs(1_700_000_000);
    baselines.advance(now);
    // The fastest of many rounds: other load on the machine only makes a round slower.
    let (mut adding, mut closing) = (Duration::MAX, Duration::MAX);
    for _ in 0..ROUNDS {
        let start = Instant::now();
        flows.iter().for_each(|flow| baselines.add(flow, location_of));
        adding = adding.min(start.elapsed());
        now = now.saturating_add(Duration::from_secs(300));
        let start = Instant::now();
        baselines.advance(now);
        closing = closing.min(start.elapsed());
    }
    let BaselineLimits { max_series, max_outgoing, max_receivers } = MemoryLimit::default().baselines();
    let full = max_series * BaselineLimits::SERIES_BYTES
        + max_outgoing * BaselineLimits::OUTGOING_BYTES
        + max_receivers * BaselineLimits::RECEIVER_BYTES;
    let mut out = io::stdout().lock();
    writeln!(out, "a flow: {:?}", adding / FLOWS)?;
    writeln!(out, "the end of a window, {HOSTS} hosts: {closing:?}")?;
    writeln!(out, "a host and service: {} bytes", BaselineLimits::SERIES_BYTES)?;
    writeln!(out, "a host and outgoing channel: {} bytes", BaselineLimits::OUTGOING_BYTES)?;
    writeln!(out, "a receiver: {} bytes", BaselineLimits::RECEIVER_BYTES)?;
    writeln!(out, "all tables, full: {} KiB", full >> 10)
}
