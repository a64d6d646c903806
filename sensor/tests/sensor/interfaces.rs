//! Interfaces that appear and disappear, and packets that pass several of them.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use crate::world::{HOST, OUTSIDE, World};
use netguard_core::{
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    subject::Subject,
};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::evidence::MonitoredNetworks;
use netguard_evidence::UplinkUpdate;
use netguard_sensor::{
    capture::{Capture, CaptureMetrics, CaptureOptions},
    pipeline::PipelineSettings,
};
use netguard_testkit::{
    network::{LinkEnd, inside, ip},
    waiting::wait_until,
};
use std::{
    net::{IpAddr, SocketAddr, TcpStream, UdpSocket},
    time::Duration,
};
use tokio::sync::mpsc;

/// Shorter than the five seconds after which interfaces are checked without a notification. Each interface is added
/// right after such a check or a notification.
const SOON: Duration = Duration::from_secs(3);

struct Running {
    capture: Capture,
    updates: mpsc::Receiver<UplinkUpdate>,
    metrics: CaptureMetrics,
    dropped: DropCounters,
}

fn start(world: &World, interfaces: &[&str], change: impl FnOnce(&mut CaptureOptions)) -> Running {
    let (sender, updates) = mpsc::channel(1024);
    let dropped = DropCounters::unregistered();
    let metrics = CaptureMetrics::new(dropped.clone());
    let settings = PipelineSettings::live(MonitoredNetworks::Known(MonitoredAddresses::default()), 7);
    let mut sources = CaptureOptions::for_interfaces(interfaces);
    change(&mut sources);
    let capture = inside(&world.host, || Capture::start(&sources, &settings, &sender, &metrics)).unwrap();
    Running { capture, updates, metrics, dropped }
}

#[test]
fn interfaces_are_opened_when_they_appear_and_closed_when_they_disappear() {
    let Some(world) = World::make("come") else { return };
    let running = start(&world, &["eth0", "pod*", "!pod-mgmt"], |_| {});
    let watched = running.capture.watched();
    let is_watched = |name: &str| watched.borrow().interfaces.iter().any(|known| known == name);
    assert!(is_watched("eth0"), "from the start");
    ip(&world.host, "link add pod0 type veth peer name peer0\nlink add pod-mgmt type veth peer name peer1");
    for name in ["peer0", "pod-mgmt", "peer1"] {
        ip(&world.host, &format!("link set {name} up"));
    }
    assert!(!is_watched("pod0"), "still down");
    ip(&world.host, "addr add 10.79.0.1/24 dev pod0\nlink set pod0 up");
    wait_until("pod0 is watched", || is_watched("pod0"));
    assert_eq!(watched.borrow().interfaces, ["eth0", "pod0"]);
    assert!(watched.borrow().monitored.addresses.contains(&"10.79.0.1".parse::<IpAddr>().unwrap()));
    // Packets are counted by the name of the interface; the first ones are its own IPv6 packets.
    wait_until("a packet of pod0 is counted", || running.metrics.frames_of("pod0") > 0);
    ip(&world.host, "link del pod0");
    wait_until("pod0 is not watched any more", || !is_watched("pod0"));
    assert!(!watched.borrow().monitored.addresses.contains(&"10.79.0.1".parse::<IpAddr>().unwrap()));
    running.capture.stop();
}

/// The kernel notifies the capture of each change. A busy machine may delay some of the notifications.
#[test]
fn new_interfaces_are_noticed_at_once() {
    let Some(world) = World::make("soon") else { return };
    let running = start(&world, &["eth0", "pod*"], |_| {});
    let watched = running.capture.watched();
    let delay_of = |number: u8| {
        let name = format!("pod{number}");
        ip(&world.host, &format!("link add {name} type veth peer name peer{number}"));
        ip(&world.host, &format!("link set {name} up"));
        wait_until("the interface is watched", || watched.borrow().interfaces.contains(&name))
    };
    let mut delays = [0, 1, 2, 3, 4].map(delay_of);
    delays.sort();
    assert!(delays[2] < SOON, "{delays:?}");
    running.capture.stop();
}

#[test]
fn very_many_interfaces_share_the_memory_and_the_threads() {
    const MANY: usize = 200;
    let Some(world) = World::make("many") else { return };
    let threads = || std::fs::read_dir("/proc/self/task").unwrap().count();
    let mut running = start(&world, &["eth0", "pod*"], |sources| sources.ring_total = 16 << 20);
    let (before, total) = (threads(), 16 << 20);
    assert_eq!(running.metrics.ring_bytes(), 4 << 20);
    // More than there is memory for: 128 rings of 128 KiB.
    let create: String = (0..MANY)
        .map(|n| format!("link add pod{n} type veth peer name peer{n}\nlink set pod{n} up\n"))
        .collect();
    ip(&world.host, &create);
    wait_until("all are accounted for", || running.metrics.interfaces() == (128, 1 + MANY as i64 - 128));
    assert!(running.metrics.ring_bytes() <= total, "{}", running.metrics.ring_bytes());
    // Other tests may start threads in the same process, but fewer than there are rings.
    assert!(threads() <= before + 16, "{} threads, {before} before", threads());
    // The interface that was captured first still is, with a smaller ring.
    wait_until_refused(&world, &mut running.updates);
    let delete: String = (0..MANY).map(|n| format!("link del pod{n}\n")).collect();
    ip(&world.host, &delete);
    wait_until("all are closed", || running.metrics.interfaces() == (1, 0));
    wait_until_refused(&world, &mut running.updates);
    running.capture.stop();
}

fn flood(count: usize) {
    let socket = UdpSocket::bind((OUTSIDE, 0)).unwrap();
    for _ in 0..count {
        socket.send_to(&[0; 1_000], (HOST, 9_000)).unwrap();
    }
}

#[test]
fn an_interface_whose_packets_had_to_wait_gets_a_larger_ring() {
    for workers in [1, 2] {
        let Some(world) = World::make(&format!("grow{workers}")) else { return };
        let running = start(&world, &["eth0"], |sources| {
            (sources.live.ring.bytes, sources.ring_total) = (256 << 10, workers << 20);
            sources.workers = workers;
        });
        let kib = || running.metrics.ring_bytes() >> 10;
        let workers = i64::try_from(workers).unwrap();
        assert_eq!(kib(), 256 * workers);
        let listener = inside(&world.host, || UdpSocket::bind((HOST, 9_000)).unwrap());
        let mut sent = 0;
        wait_until("the ring is enlarged", || {
            // More threads send than read, so that they get most of the processor time, however busy the machine is.
            std::thread::scope(|threads| {
                for _ in 0..8 {
                    threads.spawn(|| inside(&world.outside, || flood(2_000)));
                }
            });
            sent += 16_000;
            kib() == 512 * workers
        });
        // There is no memory for a ring of twice the size next to this one.
        let seen = || running.metrics.frames_of("eth0") + running.dropped.get("capture", "kernel");
        // Both rings capture while the worker is preempted within the handover, so there is no upper bound.
        wait_until("all are accounted for", || seen() >= sent);
        assert_eq!(kib(), 512 * workers);
        drop(listener);
        running.capture.stop();
    }
}

/// Connects to a closed port until the capture reports it.
fn wait_until_refused(world: &World, updates: &mut mpsc::Receiver<UplinkUpdate>) {
    while updates.try_recv().is_ok() {}
    wait_until("the refused connection is reported", || {
        inside(&world.outside, || {
            let address = SocketAddr::new(HOST.parse().unwrap(), 7000);
            let _ = TcpStream::connect_timeout(&address, Duration::from_millis(200));
        });
        let mut reported = false;
        while let Ok(update) = updates.try_recv() {
            reported |= update.records.iter().any(|record| record.counters.get(Fact::Refused) > 0);
        }
        reported
    });
}

/// A host that routes between the outside and a container, and captures on both interfaces.
#[test]
fn a_packet_on_two_captured_interfaces_is_evidence_once() {
    const CONTAINER: &str = "10.79.0.2";
    let Some(world) = World::make("twice") else { return };
    world.network.connect([
        LinkEnd { namespace: &world.host, interface: "pod0", addresses: &["10.79.0.1/24"] },
        LinkEnd { namespace: &world.elsewhere, interface: "eth1", addresses: &["10.79.0.2/24"] },
    ]);
    ip(&world.elsewhere, "route add default via 10.79.0.1");
    ip(&world.outside, &format!("route add 10.79.0.0/24 via {HOST}"));
    inside(&world.host, || std::fs::write("/proc/sys/net/ipv4/ip_forward", "1").unwrap());
    let scan = |interfaces: &[&str]| -> EvidenceRecord {
        let mut running = start(&world, interfaces, |_| {});
        inside(&world.outside, || {
            for port in 7_000..7_020_u16 {
                let address = SocketAddr::new(CONTAINER.parse().unwrap(), port);
                assert!(TcpStream::connect_timeout(&address, Duration::from_secs(2)).is_err());
            }
        });
        let subject = Subject::Source(OUTSIDE.parse::<IpAddr>().unwrap());
        let mut seen = None::<EvidenceRecord>;
        wait_until("the scan is seen", || {
            while let Ok(update) = running.updates.try_recv() {
                for record in update.records.into_iter().filter(|record| record.subject == subject) {
                    match &mut seen {
                        Some(seen) => seen.merge(&record),
                        None => seen = Some(record),
                    }
                }
            }
            seen.as_ref().is_some_and(|seen| seen.failed_ports.count() >= 20)
        });
        running.capture.stop();
        // The evidence of the last flush.
        while let Ok(update) = running.updates.try_recv() {
            for record in update.records.into_iter().filter(|record| record.subject == subject) {
                seen.as_mut().unwrap().merge(&record);
            }
        }
        seen.unwrap()
    };
    let (one, both) = (scan(&["pod0"]), scan(&["eth0", "pod*"]));
    assert_eq!(one.counters.get(Fact::Refused), 20);
    let counters = |record: &EvidenceRecord| record.counters.iter().collect::<Vec<_>>();
    assert_eq!(counters(&both), counters(&one));
    assert_eq!(both.failed_ports.count(), 20);
    assert_eq!(both.proof, one.proof);
}
