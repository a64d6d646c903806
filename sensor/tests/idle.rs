//! Measures what a capture costs without traffic. This is the only test of its process, so that no other threads are
//! counted.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

#[path = "sensor/world.rs"]
mod world;

use netguard_core::evidence::{Fact, MonitoredAddresses};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::evidence::MonitoredNetworks;
use netguard_evidence::UplinkUpdate;
use netguard_sensor::{
    capture::{Capture, CaptureMetrics, CaptureOptions},
    pipeline::PipelineSettings,
};
use netguard_testkit::network::inside;
use std::{
    fs,
    net::TcpStream,
    sync::mpsc as std_mpsc,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;
use world::{HOST, World};

const DEADLINE: Duration = Duration::from_secs(180);
/// Shorter than the five seconds after which a capture wakes up by itself.
const AT_ONCE: Duration = Duration::from_secs(3);

/// An idle capture wakes up for its regular checks only. Traffic after a silence is still reported at once, although
/// the next timeout of a flow is a minute away.
#[test]
fn an_idle_capture_sleeps_and_reports_new_traffic_at_once() {
    let Some(world) = World::make("idle") else { return };
    for namespace in [&world.outside, &world.host] {
        inside(namespace, || fs::write("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1").unwrap());
    }
    let (sender, mut updates) = mpsc::channel(64);
    let metrics = CaptureMetrics::new(DropCounters::unregistered());
    let settings = PipelineSettings::live(MonitoredNetworks::Known(MonitoredAddresses::default()), 7);
    let sources = CaptureOptions::for_interfaces(&["eth0", "pod*"]);
    let capture = inside(&world.host, || Capture::start(&sources, &settings, &sender, &metrics)).unwrap();
    let connect = || {
        inside(&world.outside, || {
            assert!(TcpStream::connect((HOST, 7000)).is_err());
        });
    };
    connect();
    let (_never, pause) = std_mpsc::channel::<()>();
    // The first packets have been processed, and the interval over which their loss is added up has ended.
    let began = Instant::now();
    loop {
        let before = wake_ups();
        let _ = pause.recv_timeout(Duration::from_secs(4));
        let woken = wake_ups() - before;
        // Each of the two threads checks something every five seconds.
        if woken <= 2 {
            break;
        }
        assert!(began.elapsed() < DEADLINE, "{woken} wake-ups in four seconds");
    }
    let is_reported =
        |update: &UplinkUpdate| update.records.iter().any(|record| record.counters.get(Fact::Refused) > 0);
    let mut time_to_report = || {
        while updates.try_recv().is_ok() {}
        let connected = Instant::now();
        connect();
        while !updates.try_recv().is_ok_and(|update| is_reported(&update)) {
            assert!(connected.elapsed() < DEADLINE, "a connection after the silence is not reported");
            let _ = pause.recv_timeout(Duration::from_millis(5));
        }
        connected.elapsed()
    };
    // A busy machine may delay one report.
    assert!((0..3).any(|_| time_to_report() < AT_ONCE), "connections after the silence are reported late");
    capture.stop();
}

/// Returns how often the capture threads were woken.
fn wake_ups() -> u64 {
    let of = |task: fs::DirEntry| {
        let name = fs::read_to_string(task.path().join("comm")).ok()?;
        let status = fs::read_to_string(task.path().join("status")).ok()?;
        let line = status.lines().find(|line| line.starts_with("voluntary_ctxt_switches"))?;
        let count = line.split_whitespace().nth(1)?.parse::<u64>().ok()?;
        name.starts_with("capture-").then_some(count)
    };
    fs::read_dir("/proc/self/task").unwrap().flatten().filter_map(of).sum()
}
