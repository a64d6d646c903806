//! Programs other than the sensor send evidence to real coordinators.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::coordinators::{Coordinators, TIMEOUT};
use netguard_client::{enrolment::enrol_client, known_coordinators::KnownCoordinators};
use netguard_core::{
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    identity::Role,
    subject::Subject,
};
use netguard_daemon::{drain::Drain, identity::JoinToken, metrics::DropCounters};
use netguard_evidence::{EvidenceQueue, Producer, UplinkMetrics, UplinkSettings, WatchedInterfaces, now};
use netguard_testkit::waiting;
use std::{
    net::{IpAddr, Ipv4Addr},
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::{sync::watch, time::timeout};

const SERVER: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 7));

/// Enrols a program and returns the directory of its identity.
async fn enrol(cluster: &Coordinators) -> PathBuf {
    let token: JoinToken = cluster.admin_client.token("sensor", "mail-log").await.unwrap().parse().unwrap();
    let directory = cluster.dir.path().join("mail-log");
    enrol_client(&cluster.addresses[0], token.into(), Role::Sensor, None, &directory).await.unwrap();
    directory
}

/// Starts a program that sends evidence about connections to [`SERVER`].
fn start(directory: &Path, coordinators: &[String], drain: &Drain) -> EvidenceQueue {
    start_counting(directory, coordinators, UplinkMetrics::default(), drain)
}

fn start_counting(
    directory: &Path,
    coordinators: &[String],
    metrics: UplinkMetrics,
    drain: &Drain,
) -> EvidenceQueue {
    let dropped = DropCounters::unregistered();
    let (queue, updates) = EvidenceQueue::new(dropped.clone());
    let networks = vec!["192.0.2.0/24".parse().unwrap()];
    let monitored = MonitoredAddresses { addresses: [SERVER].into(), networks };
    let (_, watched) = watch::channel(WatchedInterfaces { interfaces: Vec::new(), monitored });
    let settings = UplinkSettings {
        retained_bytes: 1 << 20,
        metrics,
        dropped,
        content: None,
        logs: None,
        honeytokens: None,
        decoy: None,
        sensor: None,
    };
    Producer::open(directory, coordinators.to_vec())
        .unwrap()
        .with_spool(directory.join("spool"), 16 << 20)
        .start(updates, watched, settings, drain);
    queue
}

/// Sends a record, and returns once the cluster has it.
async fn send(queue: &EvidenceQueue) {
    let at = now();
    let mut record = EvidenceRecord::new(Subject::Source(CLIENT), at, at);
    record.counters.add(Fact::Refused, 1);
    record.failed_ports.insert_port(22);
    record.destinations = vec![SERVER];
    let receipt = queue.send(vec![record]).await.unwrap();
    timeout(TIMEOUT, receipt.acknowledged()).await.expect("no acknowledgement").unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_learns_when_the_cluster_has_its_record() {
    let cluster = Coordinators::start(1).await;
    let drain = Drain::new();
    let queue = start(&enrol(&cluster).await, &cluster.addresses, &drain);
    send(&queue).await;
    let notes = async |address: &str| cluster.admin_client.explain(address).await.unwrap().notes;
    assert_ne!(notes("203.0.113.7").await, notes("203.0.113.8").await, "the judge knows only the first one");
    drain.start();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn evidence_from_an_outage_is_judged_after_a_restart_and_former_networks_bring_no_quarantine() {
    let cluster = Coordinators::start(1).await;
    let (directory, drain) = (enrol(&cluster).await, Drain::new());
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let queue = start(&directory, &[silent.local_addr().unwrap().to_string()], &drain);
    let at = now();
    let record = |number: u32| EvidenceRecord {
        destinations: vec![if number < 2_000 { CLIENT } else { SERVER }],
        ..EvidenceRecord::new(Subject::Source(Ipv4Addr::from(0xc612_0000 + number).into()), at, at)
    };
    queue.try_send((0..9_000).map(record).collect()).unwrap();
    let queued = now();
    drain.start();
    drain.finish(TIMEOUT).await.unwrap();
    waiting::eventually("the evidence is old", || now().since(queued) > Duration::from_secs(2)).await;

    let (metrics, drain) = (UplinkMetrics::default(), Drain::new());
    let _queue = start_counting(&directory, &cluster.addresses, metrics.clone(), &drain);
    waiting::eventually("all evidence is counted", || {
        metrics.totals().judged + metrics.totals().shed.values().sum::<u64>() >= 9_000
    })
    .await;
    let totals = metrics.totals();
    assert_eq!(
        (totals.sent, totals.judged, totals.shed),
        (9_000, 7_000, [("invalid".to_owned(), 2_000)].into())
    );
    drain.start();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_finds_the_cluster_after_all_configured_coordinators_were_replaced() {
    let mut cluster = Coordinators::start(1).await;
    let configured = cluster.addresses.clone();
    let directory = enrol(&cluster).await;
    let drain = Drain::new();
    let queue = start(&directory, &configured, &drain);
    send(&queue).await;
    for name in ["second", "third"] {
        cluster.join(name).await;
        let newest = cluster.addresses.last().unwrap().clone();
        timeout(TIMEOUT, async {
            while !KnownCoordinators::beside_identity(&directory).addresses().contains(&newest) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        })
        .await
        .expect("the cluster did not send the new address");
        cluster.remove_oldest().await;
        send(&queue).await;
    }
    assert!(!cluster.addresses.contains(&configured[0]));

    // A program that starts now finds the cluster too.
    drain.start();
    let drain = Drain::new();
    send(&start(&directory, &configured, &drain)).await;
    drain.start();
    cluster.stop().await;
}
