//! An operator gives sensors a pack of patterns with `netguard-admin packs`: two coordinators and a sensor
//! without capture, all in this process.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::coordinators::{Coordinators, TIMEOUT};
use netguard_client::enrolment::enrol_client;
use netguard_core::{decision::Decision, evidence::MonitoredAddresses, identity::Role, kind::Kind};
use netguard_daemon::{drain::Drain, identity::JoinToken, metrics::DropCounters};
use netguard_detect::{application::ApplicationLimits, evidence::MonitoredNetworks, packet::LinkType};
use netguard_evidence::{EvidenceQueue, Producer, UplinkMetrics, UplinkSettings, WatchedInterfaces, now};
use netguard_rules::logs::LineInput;
use netguard_sensor::{
    capture::Frame,
    content::{LoadedContent, SensorContent},
    pipeline::{ChecksumPolicy, Pipeline, PipelineSettings},
};
use netguard_testkit::packets::{ACK, SYN, tcp};
use netguard_testkit::waiting;
use serde_json::Value;
use std::{
    fs,
    net::{IpAddr, Ipv4Addr},
    path::Path,
    time::Duration,
};
use tempfile::TempDir;
use tokio::sync::watch;

const SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const CLIENT: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 7);
const REQUEST: &[u8] = b"GET /old-shop/cart?id=7 HTTP/1.1\r\nHost: shop.example\r\n\r\n";
const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const FIRST: &str = "patterns: [{ name: old-shop, kind: web_rce, path: { starts_with: /old-shop/ } }]";
const SECOND: &str = "patterns: [{ name: new-shop, kind: web_rce, path: { starts_with: /new-shop/ } }]";

/// A hub as `CrowdSec` has it, with two scenarios that cannot be used.
const HUB: [(&str, &str); 4] = [
    (
        "parsers/s01-parse/acme/door.yaml",
        "name: acme/door-logs
filter: evt.Parsed.program == 'doord'
grok:
  pattern: wrong code from %{IP:source_ip}
  apply_on: message
statics:
  - { meta: source_ip, expression: evt.Parsed.source_ip }
  - { meta: log_type, value: door_refused }
",
    ),
    (
        "scenarios/acme/door.yaml",
        "type: trigger
name: acme/door
filter: evt.Meta.log_type == 'door_refused'
groupby: evt.Meta.source_ip
labels: { remediation: true }
",
    ),
    (
        "scenarios/acme/typo.yaml",
        "type: leaky
name: acme/typo
filter: evt.Meta.log_type == 'door_refused'
groupby: evt.Meta.sorce_ip
capacity: 1
leakspeed: 10s
labels: { remediation: true }
",
    ),
    ("scenarios/acme/wrong.yaml", "type: leaky\nfiltre: x\n"),
];

fn monitored() -> MonitoredAddresses {
    MonitoredAddresses {
        addresses: [IpAddr::V4(SERVER)].into(),
        networks: vec!["192.0.2.0/24".parse().unwrap()],
    }
}

/// A sensor whose packets come from the test.
struct Sensor {
    queue: EvidenceQueue,
    content: watch::Receiver<LoadedContent>,
    drain: Drain,
}

impl Sensor {
    async fn start(data_dir: &Path, coordinators: &[String]) -> Self {
        let (drain, dropped) = (Drain::new(), DropCounters::unregistered());
        let (queue, updates) = EvidenceQueue::new(dropped.clone());
        let (content, link) = SensorContent::open(data_dir).await;
        let loaded = content.for_capture();
        let (_, watched) =
            watch::channel(WatchedInterfaces { interfaces: Vec::new(), monitored: monitored() });
        let metrics = UplinkMetrics::default();
        let settings = UplinkSettings {
            retained_bytes: 1 << 20,
            metrics,
            dropped,
            content: Some(link),
            logs: None,
            honeytokens: None,
            decoy: None,
            sensor: None,
        };
        let producer = Producer::open(&data_dir.join("identity"), coordinators.to_vec()).unwrap();
        let endpoints = producer.endpoints().clone();
        let running = producer.start(updates, watched, settings, &drain);
        drain.spawn_until_drain(content.follow(endpoints, running.identity));
        Self { queue, content: loaded, drain }
    }

    /// Shows the sensor a connection with one request, and sends the evidence.
    async fn observe_request(&self) {
        let settings = PipelineSettings {
            checksums: ChecksumPolicy::Ignore,
            application: Some(ApplicationLimits::default()),
            ..PipelineSettings::live(MonitoredNetworks::Known(monitored()), 7)
        };
        let mut pipeline = Pipeline::new(settings);
        pipeline.set_web_patterns(self.content.borrow().web_patterns.clone());
        let at = now();
        for packet in connection() {
            let length = u32::try_from(packet.len()).unwrap();
            pipeline.push(&Frame::new(at, LinkType::RawIp, &packet, length));
        }
        self.queue.send(pipeline.flush(at.saturating_add(Duration::from_millis(100)))).await.unwrap();
    }
}

/// Returns the packets of a connection from [`CLIENT`] to [`SERVER`] with a request and its response.
fn connection() -> Vec<Vec<u8>> {
    let (request, response) = (u32::try_from(REQUEST.len()).unwrap(), u32::try_from(RESPONSE.len()).unwrap());
    let (client, server) = ((CLIENT, 50_000), (SERVER, 80));
    vec![
        tcp(client, server, SYN, (100, 0), b""),
        tcp(server, client, SYN | ACK, (500, 101), b""),
        tcp(client, server, ACK, (101, 501), b""),
        tcp(client, server, ACK, (101, 501), REQUEST),
        tcp(server, client, ACK, (501, 101 + request), RESPONSE),
        tcp(client, server, ACK, (101 + request, 501 + response), b""),
    ]
}

/// Enrols a sensor and returns its data directory, which outlives the cluster and its files.
async fn enrol(cluster: &Coordinators) -> TempDir {
    let token: JoinToken = cluster.admin_client.token("sensor", "web-1").await.unwrap().parse().unwrap();
    let data_dir = tempfile::tempdir().unwrap();
    let identity = data_dir.path().join("identity");
    enrol_client(&cluster.addresses[0], token.into(), Role::Sensor, None, &identity).await.unwrap();
    data_dir
}

/// Runs `netguard-admin packs` and returns its JSON.
async fn content(cluster: &Coordinators, arguments: &[&str]) -> Result<Value, String> {
    let (servers, owner) = (cluster.addresses.join(","), cluster.owner());
    let connection =
        ["netguard-admin", "--server", &servers, "--identity", owner.to_str().unwrap(), "-o", "json"];
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let all = [&connection[..], &["content"], arguments].concat();
    match netguard_admin::run(all, &mut out, &mut err).await {
        0 => Ok(serde_json::from_slice(&out).unwrap()),
        _ => Err(String::from_utf8_lossy(&err).into_owned()),
    }
}

async fn add(cluster: &Coordinators, text: &str) -> Result<Value, String> {
    let file = cluster.dir.path().join("shop.yaml");
    fs::write(&file, text).unwrap();
    content(cluster, &["add", file.to_str().unwrap()]).await
}

async fn eventually(event: &str, mut is_true: impl AsyncFnMut() -> bool) {
    waiting::poll(TIMEOUT, async || is_true().await.then_some(())).await.expect(event);
}

/// Waits until the sensor uses a version, and all others would.
async fn until_active(cluster: &Coordinators, version: u64) {
    eventually(&format!("version {version} is in use"), async || {
        let shown = content(cluster, &["show", "shop"]).await.unwrap();
        let versions = shown["versions"].as_array().unwrap();
        let active = versions.iter().find(|shown| shown["state"] == "active");
        active.is_some_and(|active| active["version"] == version) && shown["sensors"][0]["version"] == version
    })
    .await;
}

async fn is_detected(cluster: &Coordinators) -> bool {
    let decisions = cluster.admin_client.decisions().await.unwrap();
    decisions.into_iter().any(|decision| Decision::try_from(decision).unwrap().kinds.contains(&Kind::WebRce))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pack_reaches_the_sensor_and_stays_in_use_after_a_restart() {
    let mut cluster = Coordinators::start(2).await;
    cluster.admin_client.change_policy(|policy| policy.canary.hold_seconds = 1).await.unwrap();
    let data_dir = enrol(&cluster).await;
    let sensor = Sensor::start(data_dir.path(), &cluster.addresses).await;
    eventually("the sensor is connected", async || {
        cluster.admin_client.status().await.unwrap().sensors_connected == 1
    })
    .await;
    let refused =
        add(&cluster, "patterns: [{ name: x, kind: web_rce, path: { regex: a } }]").await.unwrap_err();
    assert!(refused.contains("shop.yaml: pattern x: path: add a text"), "{refused}");

    add(&cluster, FIRST).await.unwrap();
    until_active(&cluster, 1).await;
    eventually("the request leads to a decision", async || {
        sensor.observe_request().await;
        is_detected(&cluster).await
    })
    .await;

    add(&cluster, SECOND).await.unwrap();
    until_active(&cluster, 2).await;
    content(&cluster, &["rollback", "shop"]).await.unwrap();
    until_active(&cluster, 1).await;

    cluster.join("late").await;
    let late = cluster.dir.path().join("late/content");
    eventually("a new coordinator has both versions", async || {
        let files = fs::read_dir(&late).into_iter().flatten().flatten();
        files.filter(|file| file.path().extension().is_none()).count() == 2
    })
    .await;

    sensor.drain.start();
    cluster.stop().await;
    let (restarted, _link) = SensorContent::open(data_dir.path()).await;
    assert!(restarted.for_capture().borrow().web_patterns.is_some(), "no cluster is needed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_pack_is_no_longer_used() {
    let cluster = Coordinators::start(1).await;
    add(&cluster, FIRST).await.unwrap();
    let data_dir = enrol(&cluster).await;
    let sensor = Sensor::start(data_dir.path(), &cluster.addresses).await;
    until_active(&cluster, 1).await;
    content(&cluster, &["remove", "shop"]).await.unwrap();
    eventually("the sensor forgets it", async || sensor.content.borrow().web_patterns.is_none()).await;
    assert!(content(&cluster, &["show", "shop"]).await.unwrap_err().contains("there is no content shop"));
    sensor.drain.start();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hub_reaches_the_sensor_and_its_disabled_items_are_named() {
    let cluster = Coordinators::start(1).await;
    let hub = cluster.dir.path().join("doors");
    for (path, text) in HUB {
        let file = hub.join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }
    let added = content(&cluster, &["add", hub.to_str().unwrap()]).await.unwrap();
    let notes = [0, 1].map(|number: usize| added["notes"][number].as_str().unwrap());
    let typo = "off: scenarios/acme/typo.yaml:4: no parser sets evt.Meta.sorce_ip (did you mean evt.Meta.source_ip?)";
    assert!(notes[0].starts_with(typo), "{notes:?}");
    assert!(notes[1].starts_with("off: scenarios/acme/wrong.yaml:2: unknown field `filtre`"), "{notes:?}");
    let shown = content(&cluster, &["show", "doors"]).await.unwrap();
    assert_eq!((&shown["type"], &shown["problems"][0]), (&"log-rules".into(), &added["notes"][0]));
    let status = cluster.admin_client.status().await.unwrap();
    let [incomplete] = status.incomplete_packs.as_slice() else { panic!("{status:?}") };
    assert_eq!((incomplete.name.as_str(), incomplete.off), ("doors", 2));

    let data_dir = enrol(&cluster).await;
    let sensor = Sensor::start(data_dir.path(), &cluster.addresses).await;
    eventually("the sensor has the rules", async || sensor.content.borrow().log_rules.is_some()).await;
    let rules = sensor.content.borrow().log_rules.clone().unwrap();
    let (text, program, log_path) = (&b"wrong code from 203.0.113.7"[..], "doord", "/var/log/door.log");
    let mut matches = Vec::new();
    rules.engine(7).on_line(&LineInput { text, at: now(), program, log_path, known: None }, &mut matches);
    let names: Vec<&str> = matches.iter().map(|found| found.rule.name()).collect();
    assert_eq!((names, matches[0].source), (vec!["doors/acme/door"], Some(CLIENT.into())));
    sensor.drain.start();
    cluster.stop().await;
}
