//! Tests the capture ring with the kernel of this machine.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::world::{HOST, OUTSIDE, World};
use netguard_core::evidence::MonitoredAddresses;
use netguard_daemon::{
    metrics::DropCounters,
    privileges::{Needs, Sandbox, restrict},
};
use netguard_detect::{
    evidence::MonitoredNetworks,
    packet::{Decoded, Transport, decode},
};
use netguard_sensor::{
    capture::{
        Capture, CaptureMetrics, CaptureOptions, Checksum, FanoutGroup, FrameSource as _, LiveOptions,
        LiveSource, NextFrame, PacketSockets, RingOptions, SourceKind,
    },
    pipeline::PipelineSettings,
};
use netguard_testkit::network::inside;
use pnet_datalink::{Channel, Config};
use std::{
    collections::BTreeMap,
    io::ErrorKind,
    net::{SocketAddr, TcpListener, TcpStream, UdpSocket},
    os::fd::AsRawFd as _,
    thread,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;

const DEADLINE: Duration = Duration::from_secs(180);
const PORT: u16 = 9_000;
/// Number of polls without a frame after which no more are expected. Each takes 50 ms, and the kernel of a busy
/// machine may deliver frames late.
const QUIET_POLLS: u32 = 20;

fn ring(bytes: usize) -> LiveOptions {
    LiveOptions { source: SourceKind::Ring, ring: RingOptions { bytes, ..RingOptions::default() } }
}

/// Binds a port that this test may have used just before. A process that another test starts at the same time has
/// copies of all sockets until its program begins.
fn bind(port: u16) -> UdpSocket {
    let began = Instant::now();
    loop {
        match UdpSocket::bind((OUTSIDE, port)) {
            Err(error) if error.kind() == ErrorKind::AddrInUse && began.elapsed() < DEADLINE => {
                thread::yield_now();
            }
            bound => return bound.unwrap(),
        }
    }
}

/// Sends `count` datagrams of `length` bytes from the outside, each from one of `flows` ports.
fn send(world: &World, count: usize, length: usize, flows: u16) {
    inside(&world.outside, || {
        let sockets: Vec<_> = (0..flows).map(|flow| bind(20_000 + flow)).collect();
        let payload = vec![0_u8; length];
        for socket in sockets.iter().cycle().take(count) {
            socket.send_to(&payload, (HOST, PORT)).unwrap();
        }
    });
}

/// The captured length and the length on the wire of datagrams, by source port.
type Seen = BTreeMap<u16, Vec<(usize, u32)>>;

/// Reads until `enough` datagrams to our port were seen, or no more arrive.
fn read(source: &mut LiveSource, enough: usize) -> Seen {
    read_until_quiet(source, enough, QUIET_POLLS)
}

fn read_until_quiet(source: &mut LiveSource, enough: usize, quiet_polls: u32) -> Seen {
    let mut seen = Seen::new();
    let (began, mut quiet, mut count) = (Instant::now(), 0, 0);
    while count < enough && quiet < quiet_polls {
        assert!(began.elapsed() < DEADLINE);
        let NextFrame::Frame(frame) = source.next().unwrap() else {
            quiet += 1;
            continue;
        };
        quiet = 0;
        let Ok(Decoded::Packet(packet)) = decode(frame.bytes, frame.link) else { continue };
        if let Transport::Udp(udp) = packet.header.transport
            && udp.destination_port == PORT
        {
            count += 1;
            seen.entry(udp.source_port).or_default().push((frame.bytes.len(), frame.wire_length));
        }
    }
    seen
}

#[test]
fn a_pause_of_one_second_loses_no_frame_under_light_traffic() {
    let Some(world) = World::make("pause") else { return };
    let mut source =
        inside(&world.host, || LiveSource::open("eth0", &LiveOptions::default(), &[], None)).unwrap();
    let began = Instant::now();
    let mut sent = 0_usize;
    while began.elapsed() < Duration::from_secs(1) {
        // The clock sets the rate, since a parked thread may wake early.
        if began.elapsed() >= Duration::from_micros(2_500 * sent as u64) {
            send(&world, 1, 400, 1);
            sent += 1;
        }
        thread::park_timeout(Duration::from_millis(1));
    }
    assert_eq!(read(&mut source, sent)[&20_000].len(), sent);
    assert_eq!(source.dropped(), Some(0));
}

#[test]
fn every_frame_is_seen_once_and_truncated_to_the_snap_length() {
    let Some(world) = World::make("ring") else { return };
    let mut source = inside(&world.host, || LiveSource::open("eth0", &ring(4 << 20), &[], None)).unwrap();
    for (length, wire_length) in [(10, 52), (1_400, 1_442)] {
        send(&world, 1_000, length, 10);
        let seen = read(&mut source, 1_000);
        assert_eq!(seen.len(), 10);
        for lengths in seen.values() {
            assert_eq!(*lengths, vec![(wire_length.min(512), u32::try_from(wire_length).unwrap()); 100]);
        }
    }
    assert_eq!(source.dropped(), Some(0));
}

/// Returns an Ethernet broadcast with a VLAN tag of priority 3 and an empty datagram to 10.78.0.2.
fn tagged_datagram(vlan: u16) -> Vec<u8> {
    let mut frame = vec![0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0, 0, 0, 0, 1, 0x81, 0x00];
    frame.extend((3 << 13 | vlan).to_be_bytes());
    frame.extend([0x08, 0x00, 0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0, 10, 78, 0, 1, 10, 78, 0, 2]);
    frame.extend(20_000_u16.to_be_bytes());
    frame.extend(PORT.to_be_bytes());
    frame.extend([0, 8, 0, 0]);
    frame
}

/// The network interface, here a veth pair, removes the tag and leaves the checksum to be written.
#[test]
fn a_removed_vlan_tag_is_reported_and_an_unwritten_checksum_is_trusted() {
    let Some(world) = World::make("vlan") else { return };
    let mut source = inside(&world.host, || LiveSource::open("eth0", &ring(1 << 20), &[], None)).unwrap();
    inside(&world.outside, || {
        let found = pnet_datalink::interfaces().into_iter().find(|found| found.name == "eth0").unwrap();
        let Ok(Channel::Ethernet(mut sender, _)) = pnet_datalink::channel(&found, Config::default()) else {
            panic!("no channel")
        };
        sender.send_to(&tagged_datagram(100), None).unwrap().unwrap();
        UdpSocket::bind((OUTSIDE, 20_000)).unwrap().send_to(b"untagged", (HOST, PORT)).unwrap();
    });
    let (mut seen, began) = (Vec::new(), Instant::now());
    while seen.len() < 2 {
        assert!(began.elapsed() < DEADLINE, "{seen:?}");
        let NextFrame::Frame(frame) = source.next().unwrap() else { continue };
        let Ok(Decoded::Packet(packet)) = decode(frame.bytes, frame.link) else { continue };
        if matches!(packet.header.transport, Transport::Udp(udp) if udp.destination_port == PORT) {
            seen.push((packet.header.destination.to_string(), frame.vlan, frame.checksum));
        }
    }
    seen.sort_by_key(|(_, vlan, _)| *vlan);
    assert_eq!(
        seen,
        [(HOST.to_owned(), None, Checksum::Trusted), ("10.78.0.2".to_owned(), Some(100), Checksum::Verify)]
    );
}

#[test]
fn a_filter_is_run_by_the_kernel_or_else_by_the_sensor() {
    let Some(world) = World::make("filter") else { return };
    let tcpdump = "4\n40 0 0 12\n21 0 1 2048\n6 0 0 262144\n6 0 0 0";
    for (source, expression, flows) in [
        (SourceKind::Ring, "udp and dst port 9000 and not portrange 20003-20004", 8),
        (SourceKind::Portable, "udp and dst port 9000 and not portrange 20003-20004", 8),
        (SourceKind::Ring, "host 10.77.0.1 and not (tcp or port 20000) or vlan", 9),
        (SourceKind::Ring, "ip6 or arp or tcp", 0),
        (SourceKind::Ring, tcpdump, 10),
        (SourceKind::Portable, tcpdump, 10),
    ] {
        let mut options = ring(1 << 20);
        options.source = source;
        options.ring.filter = expression.parse().unwrap();
        let mut source = inside(&world.host, || LiveSource::open("eth0", &options, &[], None)).unwrap();
        send(&world, 100, 10, 10);
        assert_eq!(read(&mut source, flows * 10).len(), flows, "{expression}");
    }
}

#[test]
fn frames_dropped_by_the_kernel_are_counted_and_reading_continues() {
    let Some(world) = World::make("drop") else { return };
    let mut source = inside(&world.host, || LiveSource::open("eth0", &ring(256 << 10), &[], None)).unwrap();
    // Two blocks have space for some 400 of them.
    send(&world, 3_000, 1_000, 1);
    let seen = read(&mut source, 3_000).values().map(Vec::len).sum::<usize>();
    let dropped = source.dropped().unwrap();
    assert!(dropped > 0);
    assert!(seen as u64 + dropped >= 3_000, "{seen} seen, {dropped} dropped");
    send(&world, 100, 10, 1);
    assert_eq!(read(&mut source, 100).values().map(Vec::len).sum::<usize>(), 100);
    assert_eq!(source.dropped(), Some(dropped));
}

#[test]
fn a_larger_ring_continues_where_the_smaller_one_ends() {
    let Some(world) = World::make("larger") else { return };
    let open = |bytes, waits| {
        let mut options = ring(bytes);
        options.ring.starts_paused = waits;
        inside(&world.host, || LiveSource::open("eth0", &options, &[], None)).unwrap()
    };
    let count = |seen: BTreeMap<u16, Vec<_>>| seen.values().map(Vec::len).sum::<usize>();
    let (mut small, mut large) = (open(1 << 20, false), open(4 << 20, true));
    send(&world, 300, 10, 1);
    large.take_over(&small).unwrap();
    send(&world, 200, 10, 1);
    // The kernel of a busy machine may deliver some of the first datagrams after the change.
    let (before, after) = (count(read(&mut small, 501)), count(read(&mut large, 501)));
    assert!(before + after == 500 && after >= 200, "{before} and {after} of 300 and 200");
}

/// As the sensor does, which opens its sockets before it gives up the capability for that.
#[test]
fn one_socket_captures_several_interfaces_in_turn_without_any_capability() {
    let Some(world) = World::make("spare") else { return };
    let mut options = ring(1 << 20);
    options.ring.promiscuous = true;
    options.ring.sockets = inside(&world.host, || PacketSockets::open(1)).unwrap();
    for (interface, expected) in [("eth0", 1), ("lo", 0), ("eth0", 1)] {
        let mut source = inside(&world.host, || {
            restrict(Sandbox::On, &Needs::of(Vec::new(), Vec::new()), || true);
            let source = LiveSource::open(interface, &options, &[], None).unwrap();
            let second = LiveSource::open(interface, &options, &[], None).unwrap_err().to_string();
            assert!(second.contains("all packet sockets"), "{second}");
            source
        });
        send(&world, 100, 10, 1);
        assert_eq!(read(&mut source, 100).len(), expected, "{interface}");
    }
}

/// As a sensor that has to start again to lose its capability.
#[test]
fn only_packet_sockets_are_taken_over_from_the_program_before() {
    let Some(world) = World::make("again") else { return };
    let sockets = inside(&world.host, || PacketSockets::open(2)).unwrap();
    let numbers = sockets.hand_over().unwrap();
    assert_eq!(numbers.split(',').count(), 2);
    // The program before has ended, so nothing else closes its sockets.
    std::mem::forget(sockets);
    let mut options = ring(1 << 20);
    options.ring.sockets = PacketSockets::take_over(&numbers).unwrap();
    let mut source = inside(&world.host, || LiveSource::open("eth0", &options, &[], None)).unwrap();
    send(&world, 10, 10, 1);
    assert_eq!(read(&mut source, 10).len(), 1);
    let other = UdpSocket::bind("127.0.0.1:0").unwrap();
    for wrong in ["", "-1", "x", "60000", &other.as_raw_fd().to_string()] {
        assert!(PacketSockets::take_over(wrong).is_err(), "{wrong:?}");
    }
    assert!(other.local_addr().is_ok(), "a descriptor of something else stays open");
}

#[test]
fn a_group_distributes_the_flows_and_each_goes_to_one_member() {
    let Some(world) = World::make("group") else { return };
    let group = FanoutGroup::default();
    let mut sources: Vec<_> = inside(&world.host, || {
        (0..3).map(|_| LiveSource::open("eth0", &ring(4 << 20), &[], Some(&group)).unwrap()).collect()
    });
    let mut seen = vec![BTreeMap::<u16, Vec<_>>::new(); sources.len()];
    let (mut count, began) = (0, Instant::now());
    // On a busy machine the frames arrive with pauses, and the kernel drops those for which its queue has no space.
    for sent in (100..=2_000).step_by(100) {
        send(&world, 100, 10, 100);
        while count < sent {
            assert!(began.elapsed() < DEADLINE, "{count} of {sent}");
            for (source, seen) in sources.iter_mut().zip(&mut seen) {
                for (flow, frames) in read_until_quiet(source, 100, 1) {
                    count += frames.len();
                    seen.entry(flow).or_default().extend(frames);
                }
            }
        }
    }
    assert!(seen.iter().all(|seen| !seen.is_empty()), "100 flows, and one of three sees none");
    for flow in 20_000..20_100 {
        let counts: Vec<_> = seen.iter().filter_map(|seen| seen.get(&flow)).map(Vec::len).collect();
        assert_eq!(counts, [20], "flow {flow}");
    }
    // A group ends with its last member; a new one begins with the next.
    drop(sources);
    let again = inside(&world.host, || LiveSource::open("eth0", &ring(1 << 20), &[], Some(&group)));
    send(&world, 10, 10, 10);
    assert_eq!(read(&mut again.unwrap(), 10).len(), 10);
}

#[test]
fn only_the_traffic_with_a_coordinator_is_left_out() {
    let Some(world) = World::make("own") else { return };
    let coordinator: SocketAddr = (HOST.parse::<std::net::IpAddr>().unwrap(), 7443).into();
    let listeners: Vec<_> =
        inside(&world.host, || [7443, 7444].map(|port| TcpListener::bind((HOST, port)).unwrap())).into();
    // Captured at the other end, where the coordinator is the remote host.
    let mut source =
        inside(&world.outside, || LiveSource::open("eth0", &ring(1 << 20), &[coordinator], None)).unwrap();
    let mut connect = |coordinators: Option<&[SocketAddr]>| {
        if let Some(coordinators) = coordinators {
            source.exclude_coordinators(coordinators).unwrap();
        }
        inside(&world.outside, || {
            for port in [7443, 7444] {
                TcpStream::connect((HOST, port)).unwrap();
            }
        });
        let (mut ports, mut quiet) = (BTreeMap::new(), 0);
        while quiet < QUIET_POLLS {
            let NextFrame::Frame(frame) = source.next().unwrap() else {
                quiet += 1;
                continue;
            };
            let Ok(Decoded::Packet(packet)) = decode(frame.bytes, frame.link) else { continue };
            if let Transport::Tcp(tcp) = packet.header.transport {
                *ports.entry(tcp.source_port.min(tcp.destination_port)).or_insert(0) += 1;
            }
        }
        ports
    };
    let seen = connect(None);
    assert!(!seen.contains_key(&7443) && seen.get(&7444).is_some_and(|packets| *packets >= 3), "{seen:?}");
    let seen = connect(Some(&[]));
    assert!(seen.contains_key(&7443) && seen.contains_key(&7444), "{seen:?}");
    drop(listeners);
}

#[test]
fn on_the_loopback_interface_each_packet_is_seen_once() {
    let Some(world) = World::make("lo") else { return };
    let mut source = inside(&world.host, || LiveSource::open("lo", &ring(1 << 20), &[], None)).unwrap();
    inside(&world.host, || {
        let socket = UdpSocket::bind("127.0.0.1:20000").unwrap();
        for _ in 0..50 {
            socket.send_to(&[0; 10], ("127.0.0.1", PORT)).unwrap();
        }
    });
    assert_eq!(read(&mut source, usize::MAX).values().map(Vec::len).sum::<usize>(), 50);
}

/// The same scan gives the same evidence, however its frames are captured.
#[test]
fn every_source_of_frames_gives_the_same_evidence() {
    let Some(world) = World::make("ways") else { return };
    for (source, workers) in [(SourceKind::Ring, 1), (SourceKind::Ring, 3), (SourceKind::Portable, 1)] {
        let (sender, mut updates) = mpsc::channel(64);
        let sources = CaptureOptions {
            live: LiveOptions { source, ..LiveOptions::default() },
            workers,
            ..CaptureOptions::for_interfaces(&["eth0"])
        };
        let settings = PipelineSettings::live(MonitoredNetworks::Known(MonitoredAddresses::default()), 7);
        let metrics = CaptureMetrics::new(DropCounters::unregistered());
        let capture = inside(&world.host, || Capture::start(&sources, &settings, &sender, &metrics)).unwrap();
        inside(&world.outside, || {
            for port in 7_000..7_040_u16 {
                assert!(TcpStream::connect((HOST, port)).is_err());
            }
        });
        let mut all = None::<netguard_core::evidence::EvidenceRecord>;
        let began = Instant::now();
        while all.as_ref().is_none_or(|all| all.failed_ports.count() < 40) {
            assert!(began.elapsed() < DEADLINE, "{source:?} with {workers}: {all:?}");
            let Ok(update) = updates.try_recv() else { continue };
            for record in update.records {
                match &mut all {
                    Some(all) => all.merge(&record),
                    None => all = Some(record),
                }
            }
        }
        assert_eq!(all.unwrap().failed_ports.count(), 40);
        capture.stop();
    }
}
