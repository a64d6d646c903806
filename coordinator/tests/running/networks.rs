//! Tests for which networks a sensor's evidence counts, from its hello to the decision.

use crate::cluster::{Cluster, eventually};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
    time::Timestamp,
};
use netguard_daemon::identity::Identity;
use netguard_proto::{
    convert::{Batch, Hello},
    v1::{
        AcceptNetworksRequest, Agent, ListAgentsRequest, ListDecisionsRequest, SensorMessage, sensor_message,
        sensor_service_client::SensorServiceClient,
    },
};
use std::{collections::BTreeSet, time::SystemTime};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

/// Returns evidence of a scan of `destination`, which the sensor says is in one of its networks.
fn scan(source: &str, destination: &str, sequence: u64) -> Batch {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    let at = Timestamp::default().saturating_add(since);
    let mut record = EvidenceRecord::new(Subject::Source(source.parse().unwrap()), at, at);
    record.counters.add(Fact::Attempt, 30);
    record.counters.add(Fact::Refused, 30);
    (1..=30).for_each(|port| record.failed_ports.insert_port(port));
    record.add_destination(destination.parse().unwrap());
    Batch { sequence, cut_at: at, sent_at: Some(at), records: vec![record], ..Batch::default() }
}

/// Opens a stream of evidence and sends the hello.
async fn hello(
    cluster: &Cluster,
    sensor: &Identity,
    epoch: u64,
    networks: &[&str],
    log_hosts: &[&str],
) -> mpsc::Sender<SensorMessage> {
    let hello = Hello {
        sensor_id: "web-1".into(),
        epoch,
        version: "test".into(),
        networks: networks.iter().map(|network| network.parse().unwrap()).collect(),
        addresses: vec![],
        log_hosts: log_hosts.iter().map(|host| host.parse().unwrap()).collect(),
        interfaces: vec!["eth0".into()],
        conditions: BTreeSet::new(),
    };
    let (messages, outgoing) = mpsc::channel(4);
    messages.send(SensorMessage { of: Some(sensor_message::Of::Hello(hello.into())) }).await.unwrap();
    let mut client = SensorServiceClient::new(cluster.connect(sensor).await);
    let instructions = client.stream_evidence(ReceiverStream::new(outgoing)).await.unwrap().into_inner();
    // The stream lasts as long as its answers are read.
    tokio::spawn(async move {
        let mut instructions = instructions;
        while let Ok(Some(_)) = instructions.message().await {}
    });
    messages
}

async fn web_1(cluster: &Cluster) -> Agent {
    let request = ListAgentsRequest { role: "sensor".into(), hosts: None };
    let mut agents = cluster.owner().await.list_agents(request).await.unwrap().into_inner().agents;
    agents.remove(0)
}

async fn is_blocked(cluster: &Cluster, source: &str) -> bool {
    let request = ListDecisionsRequest { linearizable: true, ..ListDecisionsRequest::default() };
    let decisions = cluster.owner().await.list_decisions(request).await.unwrap().into_inner().decisions;
    let source = netguard_core::net::Prefix::host(source.parse().unwrap());
    decisions.into_iter().any(|decision| {
        matches!(netguard_core::decision::Decision::try_from(decision).unwrap().target,
            netguard_core::decision::Target::Source(target) if target == source)
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evidence_about_additional_networks_counts_after_an_owner_accepted_them() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    let first = hello(&cluster, &sensor, 1, &["10.1.0.0/24"], &[]).await;
    eventually("the sensor's networks are stored", || async {
        web_1(&cluster).await.networks == ["10.1.0.0/24"]
    })
    .await;
    drop(first);

    let stream = hello(&cluster, &sensor, 2, &["10.1.0.0/24", "10.0.0.0/8"], &[]).await;
    counts_once_accepted(&cluster, &stream, "10.9.0.1", "10.0.0.0/8").await;
    let unknown = AcceptNetworksRequest { id: "web-9".into(), networks: vec![] };
    let refused = cluster.owner().await.accept_networks(unknown).await.unwrap_err();
    assert_eq!(refused.code(), Code::NotFound);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evidence_from_the_logs_of_another_host_counts_after_an_owner_accepted_it() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    let stream = hello(&cluster, &sensor, 1, &["10.1.0.0/24"], &["10.9.0.7"]).await;
    eventually("the sensor's networks are stored", || async {
        web_1(&cluster).await.networks == ["10.1.0.0/24"]
    })
    .await;
    counts_once_accepted(&cluster, &stream, "10.9.0.7", "10.9.0.7").await;
}

/// Sends evidence about a host that the sensor named besides 10.1.0.0/24, and checks that it only counts once an
/// owner accepted it.
async fn counts_once_accepted(
    cluster: &Cluster,
    stream: &mpsc::Sender<SensorMessage>,
    host: &str,
    unconfirmed: &str,
) {
    let batch = |batch: Batch| SensorMessage { of: Some(sensor_message::Of::Batch(batch.into())) };
    stream.send(batch(scan("198.51.100.1", host, 1))).await.unwrap();
    stream.send(batch(scan("198.51.100.2", "10.1.0.1", 2))).await.unwrap();
    eventually("evidence about the confirmed network counts", || is_blocked(cluster, "198.51.100.2")).await;
    assert!(!is_blocked(cluster, "198.51.100.1").await, "earlier evidence about {host} counted");

    let shown = web_1(cluster).await;
    assert_eq!(shown.unconfirmed_networks, [unconfirmed]);
    assert!(shown.conditions.contains(&"networks.unconfirmed".to_owned()), "{:?}", shown.conditions);

    let accept = AcceptNetworksRequest { id: "web-1".into(), networks: vec![] };
    cluster.owner().await.accept_networks(accept).await.unwrap();
    let shown = web_1(cluster).await;
    assert_eq!((shown.networks.len(), shown.unconfirmed_networks.len()), (2, 0));
    let mut sequence = 2;
    eventually("evidence about the accepted host counts", || {
        sequence += 1;
        let again = batch(scan("198.51.100.3", host, sequence));
        async move {
            stream.send(again).await.unwrap();
            is_blocked(cluster, "198.51.100.3").await
        }
    })
    .await;
}
