//! In a flood from spoofed sources memory stays bounded, every loss is counted, and real connections and scans are
//! still detected.
//!
//! `NETGUARD_FLOOD=10000000` sends ten million packets.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use netguard_core::{evidence::Fact, subject::Subject, time::Timestamp};
use netguard_detect::packet::LinkType;
use netguard_sensor::{
    capture::Frame,
    pipeline::{FLUSH_INTERVAL, Pipeline, PipelineSettings},
};
use netguard_testkit::packets::{ACK, RST, SYN, tcp};
use std::{env, fs, net::Ipv4Addr, time::Instant};

const SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 2);
const SCANNER: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 7);
/// Memory that the flood may add to the process, in KiB: 65,536 embryonic flows, 32,768 sources and 256 records a
/// flush.
const MAX_GROWTH_KIB: u64 = 96 * 1024;

fn resident_kib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[test]
fn a_flood_of_random_sources_is_bounded_and_the_scanner_in_it_is_detected() {
    let flood: u64 = env::var("NETGUARD_FLOOD").map_or(300_000, |count| count.parse().unwrap());
    let mut pipeline = Pipeline::new(PipelineSettings { seed: 0x5eed, ..PipelineSettings::replay() });
    let mut now = Timestamp::from_secs(1_700_000_000);
    let mut next_flush = now.saturating_add(FLUSH_INTERVAL);
    let (mut syns, mut handshakes, mut scanned, mut largest_flush) = (0, 0, 0, 0);
    let (mut real, mut probes) = (0u32, 0u32);
    let before = resident_kib();
    let began = Instant::now();
    let mut random = 0x1234_5678_9abc_def0u64;
    for n in 0..flood {
        // xorshift64 (Marsaglia, 2003).
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        let bytes = random.to_le_bytes();
        // An address from 1.0.0.0 to 9.255.255.255.
        let source = Ipv4Addr::new(bytes[0] % 9 + 1, bytes[1], bytes[2], bytes[3]);
        let port = u16::from_be_bytes([bytes[4], bytes[5]]);
        let mut packets =
            vec![tcp((source, port), (SERVER, 80), SYN, (u32::try_from(n % (1 << 32)).unwrap(), 0), &[])];
        if n % 1_000 == 0 {
            // A real client, and a scanner's probe to a closed port.
            real += 1;
            let client = (
                Ipv4Addr::from_bits(0xcb00_7100 | (real % 200)),
                40_000 + u16::try_from(real / 200 % 20_000).unwrap(),
            );
            packets.push(tcp(client, (SERVER, 80), SYN, (100, 0), &[]));
            packets.push(tcp((SERVER, 80), client, SYN | ACK, (500, 101), &[]));
            packets.push(tcp(client, (SERVER, 80), ACK, (101, 501), &[]));
            probes += 1;
            let closed = 1_000 + u16::try_from(probes % 50_000).unwrap();
            packets.push(tcp((SCANNER, 50_000), (SERVER, closed), SYN, (7, 0), &[]));
            packets.push(tcp((SERVER, closed), (SCANNER, 50_000), RST | ACK, (0, 8), &[]));
        }
        for packet in &packets {
            let wire_length = u32::try_from(packet.len()).unwrap();
            pipeline.push(&Frame::new(now, LinkType::RawIp, packet, wire_length));
        }
        // 150,000 packets a second.
        now = Timestamp::from_micros(now.as_micros() + 6 + u64::from(n % 3 == 0) * 2);
        let mut records = if pipeline.is_hot() { pipeline.flush_hot(now) } else { Vec::new() };
        if now >= next_flush || n + 1 == flood {
            next_flush = now.saturating_add(FLUSH_INTERVAL);
            records.extend(pipeline.flush(now));
            largest_flush = largest_flush.max(records.len());
        }
        for record in records {
            match record.subject {
                Subject::Service(_) => {
                    syns += record.counters.get(Fact::ServiceSyn);
                    handshakes += record.counters.get(Fact::ServiceHandshake);
                }
                Subject::Source(source) if source == SCANNER => {
                    scanned += record.counters.get(Fact::Refused);
                }
                _ => {}
            }
        }
        assert!(pipeline.flows() <= 65_536 + 131_072);
    }
    let (elapsed, grown) = (began.elapsed(), resident_kib().saturating_sub(before));
    println!(
        "{flood} SYNs of random sources in {elapsed:?}, {} ns each; {} KiB more resident; {handshakes} of {real} real \
         handshakes and {scanned} of {probes} probes seen; counters {:?}",
        elapsed.as_nanos() / u128::from(flood),
        grown,
        pipeline.counters(),
    );
    assert!(grown <= MAX_GROWTH_KIB, "{grown} KiB");
    // Every SYN to the service is counted, whether its flow was kept or not. So is every real handshake, except those
    // of the last moment.
    assert!(syns >= flood && syns <= flood + u64::from(real) + u64::from(probes), "{syns}");
    assert!(handshakes >= u64::from(real) * 95 / 100, "{handshakes} of {real}");
    assert!(scanned >= u64::from(probes) * 95 / 100, "{scanned} of {probes}");
    assert!(largest_flush <= 300, "{largest_flush} records in one flush");
    let counters = pipeline.counters();
    if flood > 65_536 * 2 {
        assert!(counters.get("flow.evicted_embryonic").is_some_and(|(count, loss)| *count > 0 && *loss));
    }
}
