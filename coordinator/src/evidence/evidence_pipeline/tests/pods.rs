//! Scans from pods: their alert, and their block.

use super::{
    agents::{Sensor, hello},
    cluster::{Cluster, until},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    alert::Alert,
    evidence::{EvidenceRecord, Fact},
    sign::{Sign, SignKind},
    subject::Subject,
};
use netguard_kubernetes::{ClusterMap, Node, ObjectName, Pod, Workload};
use netguard_ledger::{Command, NEWEST_VERSION};
use netguard_proto::v1::{SensorHello, sensor_instruction::Of};
use std::net::{IpAddr, Ipv4Addr};

const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 244, 1, 7));
const SCANNER: &str = "shop/worker/worker-1";

fn pod(name: &str, uid: &str) -> Pod {
    Pod {
        name: ObjectName::new("shop", name),
        uid: uid.to_owned(),
        workload: Workload { kind: "StatefulSet".into(), name: "worker".into() },
        node: "node-1".into(),
        addresses: vec![ADDRESS],
        ..Pod::default()
    }
}

fn scanner() -> Pod {
    pod("worker-1", "174eecc3-58fa-42d1-8a11-5d2f0c9b7e01")
}

fn scan() -> EvidenceRecord {
    let mut record = EvidenceRecord::new(Subject::Source(ADDRESS), now(), now());
    record.counters.add(Fact::PodScan, 1);
    record.add_destination("10.0.0.1".parse().unwrap());
    record.add_sign(Sign::new(SignKind::Scan, "", "scanned 15 or more ports of 10.0.0.2", now(), now()));
    record
}

impl Cluster {
    async fn with_scanner() -> Self {
        let cluster = Self::with_quick_failover().await;
        cluster.commit(1, Command::RaiseVersion { to: NEWEST_VERSION }).await.outcome.unwrap();
        cluster.change_map(|map| {
            *map = ClusterMap::listed();
            map.add_pod(scanner(), now());
        });
        cluster
    }

    fn change_map(&self, change: impl Fn(&mut ClusterMap)) {
        self.nodes.values().for_each(|node| node.pipeline.cluster_map.send_modify(&change));
    }

    /// Returns all alerts of the kinds of a scan, once one of them has this text.
    async fn alerts_with(&self, text: &str) -> Vec<Alert> {
        until("an alert has the text", async || {
            let ledger = self.nodes[&1].consensus.ledger();
            let is_of_scan = |alert: &&Alert| ["compromised", "port_scan"].contains(&alert.kind.as_str());
            let alerts: Vec<_> = ledger.alerts().iter().filter(is_of_scan).cloned().collect();
            alerts.iter().any(|alert| alert.summary.contains(text)).then_some(alerts)
        })
        .await
    }
}

fn concerns(alerts: &[Alert]) -> Vec<String> {
    alerts.iter().map(|alert| alert.concern.to_string()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pod_has_one_alert_and_is_blocked_only_with_the_label_of_its_namespace() {
    let cluster = Cluster::with_scanner().await;
    let mut sensor = Sensor::connect(&cluster, 1, "node-1").await;
    sensor.send(vec![scan()]).await;
    let alerts = cluster.alerts_with("it is not blocked, since its namespace").await;
    assert_eq!(concerns(&alerts), [SCANNER]);
    assert_eq!(cluster.nodes[&1].consensus.ledger().decision_count(), 0);

    cluster.change_map(|map| map.enforce_in("shop"));
    sensor.send(vec![scan()]).await;
    assert_eq!(concerns(&cluster.alerts_with("; it is blocked").await), [SCANNER]);
    let block = &cluster.decisions(1, 1).await[0];
    assert_eq!((block.target.to_string(), block.is_simulated()), (ADDRESS.to_string(), false));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_lifts_the_block_of_a_pod_whose_address_has_another_owner() {
    let mut cluster = Cluster::with_scanner().await;
    cluster.change_map(|map| map.enforce_in("shop"));
    let mut sensor = Sensor::connect(&cluster, 1, "node-1").await;
    sensor.send(vec![scan()]).await;
    cluster.alerts_with("; it is blocked").await;

    let leader = cluster.nodes[&1].consensus.cluster().borrow().leader.unwrap();
    cluster.kill(leader).await;
    // After a restart, the map knows nothing of the first pod.
    cluster.change_map(|map| {
        *map = ClusterMap::listed();
        map.enforce_in("shop");
        map.add_pod(pod("worker-2", "9b0c1d2e-58fa-42d1-8a11-5d2f0c9b7e02"), now());
    });
    let left = cluster.nodes.values().next().unwrap();
    until("the block is lifted", async || {
        let ledger = left.consensus.ledger();
        (ledger.decision_count() == 0 && ledger.ended_count() > 0).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sensor_cannot_accuse_the_pod_of_another_node() {
    let cluster = Cluster::with_scanner().await;
    cluster.change_map(|map| map.enforce_in("shop"));
    let mut sensor = Sensor::connect(&cluster, 1, "node-2").await;
    sensor.send(vec![scan()]).await;
    assert_eq!(concerns(&cluster.alerts_with("which is no known pod").await), ["node-2"]);
    assert_eq!(cluster.nodes[&1].consensus.ledger().decision_count(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_sensor_that_knows_kubernetes_learns_that_its_host_is_a_node() {
    let cluster = Cluster::with_scanner().await;
    for name in ["node-1", "node-2"] {
        cluster.change_map(|map| map.add_node(Node { name: name.into(), ..Node::default() }));
    }
    let mut older = Sensor::connect(&cluster, 1, "node-2").await;
    let current = SensorHello { reads_services: true, ..hello("node-1").into() };
    let mut current = Sensor::connect_raw(&cluster, 1, "sensor/node-1", current).await;

    while !matches!(current.next().await.unwrap().unwrap(), Of::IsNode(true)) {}

    let sequence = older.send(Vec::new()).await;
    loop {
        match older.next().await.unwrap().unwrap() {
            Of::Credit(credit) if credit.acknowledged >= sequence => break,
            other => assert!(!matches!(other, Of::IsNode(_))),
        }
    }
}
