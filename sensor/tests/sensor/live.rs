//! Live capture, with real packets between two hosts in network namespaces.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use crate::world::{HOST, OUTSIDE, World};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    subject::Subject,
};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::evidence::MonitoredNetworks;
use netguard_evidence::UplinkUpdate;
use netguard_sensor::{
    capture::{Capture, CaptureMetrics, CaptureOptions, LiveError, LiveOptions, LiveSource},
    pipeline::PipelineSettings,
};
use netguard_testkit::{
    network::{inside, ip},
    programs::program,
    requirements::has_programs,
};
use std::{
    env,
    io::Read as _,
    net::{IpAddr, SocketAddr, TcpListener, TcpStream},
    process::Command,
    thread,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;

const DEADLINE: Duration = Duration::from_secs(180);
/// Pairs of interfaces that are created and deleted, like those of containers.
const MANY: usize = 100;

/// Receives updates until there is `enough` evidence about the outside host.
fn collect_evidence(
    updates: &mut mpsc::Receiver<UplinkUpdate>,
    enough: impl Fn(&EvidenceRecord) -> bool,
) -> EvidenceRecord {
    let subject = Subject::Source(OUTSIDE.parse::<IpAddr>().unwrap());
    let mut seen: Option<EvidenceRecord> = None;
    let began = Instant::now();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    while began.elapsed() < DEADLINE {
        let update = runtime
            .block_on(async { tokio::time::timeout(Duration::from_millis(200), updates.recv()).await });
        for record in update.ok().flatten().into_iter().flat_map(|update| update.records) {
            if record.subject == subject {
                match &mut seen {
                    Some(seen) => seen.merge(&record),
                    None => seen = Some(record),
                }
            }
        }
        if let Some(seen) = seen.as_ref().filter(|seen| enough(seen)) {
            return seen.clone();
        }
    }
    panic!("not seen in time: {seen:?}");
}

fn connect(port: u16) -> bool {
    let address = SocketAddr::new(HOST.parse().unwrap(), port);
    TcpStream::connect_timeout(&address, Duration::from_secs(2)).is_ok()
}

#[test]
fn a_connect_scan_is_measured_on_a_live_interface_and_again_after_it_was_down() {
    let Some(world) = World::make("scan") else { return };
    let (sender, mut updates) = mpsc::channel(64);
    let metrics = CaptureMetrics::new(DropCounters::unregistered());
    let settings = PipelineSettings::live(MonitoredNetworks::Known(MonitoredAddresses::default()), 7);
    let capture = inside(&world.host, || {
        Capture::start(&CaptureOptions::for_interfaces(&["eth0"]), &settings, &sender, &metrics)
    })
    .unwrap();
    // Two services that send no banner.
    inside(&world.host, || {
        for port in [8000, 8001] {
            let listener = TcpListener::bind((HOST, port)).unwrap();
            thread::spawn(move || {
                for mut stream in listener.incoming().flatten() {
                    let _ = stream.read(&mut [0; 16]);
                }
            });
        }
    });

    let scan = || {
        inside(&world.outside, || [22].into_iter().chain(7991..=8010).filter(|port| connect(*port)).count())
    };
    assert_eq!(scan(), 2);
    let seen =
        collect_evidence(&mut updates, |seen| seen.failed_ports.count() >= 19 && seen.touched.count() >= 2);
    assert_eq!((seen.failed_ports.count(), seen.failed_hosts.count(), seen.touched.count()), (19, 1, 2));
    assert_eq!(seen.counters.get(Fact::Refused), 19);
    assert_eq!(seen.proof, Proof::Handshake);
    assert!(seen.flows.iter().all(|flow| flow.starts_with("1:")));

    // Down and up again: the capture recovers by itself.
    ip(&world.host, "link set eth0 down\nlink set eth0 up");
    wait_until_reported(&world, &mut updates);
    capture.stop();
}

/// Connects to a closed port until the capture reports it. Reports from before do not count.
fn wait_until_reported(world: &World, updates: &mut mpsc::Receiver<UplinkUpdate>) {
    while updates.try_recv().is_ok() {}
    let began = Instant::now();
    loop {
        assert!(began.elapsed() < DEADLINE, "the capture did not recover");
        inside(&world.outside, || connect(7000));
        while let Ok(update) = updates.try_recv() {
            if update.records.iter().any(|record| record.counters.get(Fact::Refused) > 0) {
                return;
            }
        }
    }
}

#[test]
fn an_interface_may_change_its_mtu_name_and_namespace_among_many_others() {
    let Some(world) = World::make("change") else { return };
    let (sender, mut updates) = mpsc::channel(64);
    let metrics = CaptureMetrics::new(DropCounters::unregistered());
    let settings = PipelineSettings::live(MonitoredNetworks::Known(MonitoredAddresses::default()), 7);
    let capture = inside(&world.host, || {
        Capture::start(&CaptureOptions::for_interfaces(&["eth0"]), &settings, &sender, &metrics)
    })
    .unwrap();
    wait_until_reported(&world, &mut updates);

    ip(&world.host, "link set eth0 mtu 1280");
    wait_until_reported(&world, &mut updates);

    ip(&world.host, "link set eth0 down\nlink set eth0 name lan0\nlink set lan0 up");
    // No interface has the configured name now: the capture waits for it, and takes no other instead.
    ip(&world.host, "link set lan0 down\nlink set lan0 name eth0\nlink set eth0 up");
    wait_until_reported(&world, &mut updates);

    ip(&world.host, &format!("link set eth0 netns {}", world.elsewhere));
    ip(&world.elsewhere, &format!("link set eth0 netns {}", world.host));
    ip(&world.host, &format!("addr add {HOST}/24 dev eth0\nlink set eth0 up"));
    wait_until_reported(&world, &mut updates);

    let many: String = (0..MANY).map(|n| format!("link add ng{n} type veth peer name ngp{n}\n")).collect();
    let gone: String = (0..MANY).map(|n| format!("link del ng{n}\n")).collect();
    ip(&world.host, &many);
    wait_until_reported(&world, &mut updates);
    ip(&world.host, &gone);
    wait_until_reported(&world, &mut updates);
    capture.stop();
}

fn open(name: &str) -> Result<LiveSource, LiveError> {
    LiveSource::open(name, &LiveOptions::default(), &[], None)
}

#[test]
fn capture_errors_name_the_cause() {
    let no_such = open("nosuch0").unwrap_err();
    assert!(matches!(&no_such, LiveError::NoInterface { name, .. } if name == "nosuch0"), "{no_such}");
    assert!(no_such.to_string().contains("lo"), "{no_such}");
    let Some(world) = World::make("err") else { return };
    ip(&world.host, "link set eth0 down");
    let down = inside(&world.host, || open("eth0").unwrap_err());
    assert_eq!(down.to_string(), "interface eth0 is down: bring it up with `ip link set eth0 up`");
    // Without the privilege, the message names it.
    if !has_programs(&["setpriv"]) {
        return;
    }
    let test = env::current_exe().unwrap();
    let output = Command::new("setpriv")
        .args(["--bounding-set", "-net_raw", "--inh-caps", "-net_raw", "--reuid", "65534", "--clear-groups"])
        .arg(test)
        .args(["--ignored", "--exact", "live::unprivileged", "--nocapture"])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("CAP_NET_RAW"), "{text} {}", String::from_utf8_lossy(&output.stderr));
}

/// Run by the test above, without privileges.
#[test]
#[ignore = "a part of another test"]
fn unprivileged() {
    println!("{}", open("lo").map(|_| ()).unwrap_err());
}

#[test]
fn interfaces_are_listed_with_the_reason_why_one_cannot_be_captured() {
    let Some(world) = World::make("list") else { return };
    ip(
        &world.host,
        "link add br0 type bridge\nlink set eth0 master br0\nlink add idle0 type veth peer name idle1",
    );
    let sensor = program("sensor");
    let output = Command::new("ip")
        .args(["netns", "exec", &world.host, &sensor, "interfaces", "-o", "json"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let listed: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let listed: Vec<_> =
        listed.as_array().unwrap().iter().map(|one| (one["name"].as_str().unwrap(), one)).collect();
    assert_eq!(
        listed.iter().map(|(name, _)| *name).collect::<Vec<_>>(),
        ["br0", "eth0", "idle0", "idle1", "lo"]
    );
    let of = |name: &str| listed.iter().find(|(known, _)| *known == name).unwrap().1;
    assert_eq!(of("eth0")["capture"], "ring");
    assert!(of("eth0")["note"].as_str().unwrap().contains("belongs to br0"));
    assert!(of("eth0")["addresses"].to_string().contains(HOST));
    assert_eq!(of("idle0")["capture"], serde_json::Value::Null);
    assert!(of("idle0")["note"].as_str().unwrap().contains("ip link set idle0 up"));
    assert_eq!(of("lo")["link"], "loopback");
}
