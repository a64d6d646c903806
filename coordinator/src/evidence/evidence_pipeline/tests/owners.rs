//! Tests of copies and bundles between coordinators. The sensors repeat nothing, as if their evidence were hours old.

use super::{
    agents::{Sensor, scan},
    cluster::{Cluster, until},
    evidence::owned_by,
};
use crate::evidence::routing::SubBatch;
use netguard_cluster::{peer_client::peer_client, wall_clock::now};
use netguard_core::{shard, subject::Subject, trace::TraceParent};
use netguard_proto::peer::ReadCopiesRequest;
use std::{net::IpAddr, ops::Range};
use tokio_stream::StreamExt as _;

fn sub_batch(sensor: u16, source: IpAddr, ports: Range<u16>) -> SubBatch {
    let (sensor, records) = (format!("web-{sensor}").into(), vec![scan(source, ports)]);
    SubBatch { sensor, epoch: 1, sequence: 2, trace: TraceParent::default(), records }
}

async fn until_known(cluster: &Cluster, source: IpAddr) {
    for node in shard::two_owners(&Subject::Source(source), &[1, 2, 3]).unwrap() {
        let judge = &cluster.nodes[&node].pipeline.judge;
        until("both owners know the source", async || {
            judge.explain(Subject::Source(source)).await.notes.pop()
        })
        .await;
    }
}

/// Sends ten of the fifteen ports of a scan whose owner is coordinator 3.
async fn begin_scan(cluster: &Cluster) -> (Sensor, IpAddr) {
    let (mut sensor, source) = (Sensor::connect(cluster, 1, "s1").await, owned_by(3, 0));
    sensor.send(vec![scan(source, 1..11)]).await;
    until_known(cluster, source).await;
    assert_eq!(cluster.nodes[&1].consensus.ledger().decision_count(), 0);
    (sensor, source)
}

#[tokio::test]
async fn the_evidence_of_many_sensors_is_forwarded_in_few_messages() {
    let (cluster, source) = (Cluster::of_three().await, owned_by(3, 0));
    let (sender, owner) = (&cluster.nodes[&1].pipeline, &cluster.nodes[&3].pipeline);
    let forward = |sensor| sender.router.forward(sub_batch(sensor, source, 1..2));
    let counts = || {
        let metrics = &sender.metrics;
        [&owner.metrics.records_judged, &metrics.bundles_forwarded, &metrics.sub_batches_rerouted]
            .map(|it| it.get())
    };
    // The first round opens the stream, and on a busy machine it may break.
    until("a thousand records are judged once, from four bundles", async || {
        let [judged, bundles, rerouted] = counts();
        sender.router.await_acks((0..1_000).flat_map(forward).collect()).await;
        assert!(counts()[0] >= judged + 1_000);
        (counts() == [judged + 1_000, bundles + 4, rerouted]).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_of_another_release_gets_single_acknowledgements_and_no_copies() {
    let cluster = Cluster::of_three().await;
    let mut client = peer_client(&cluster.nodes[&1].consensus, 3).unwrap();
    let single = sub_batch(7, owned_by(3, 0), 1..2).archive_message(now(), 1);
    let acks = client.forward_evidence(tokio_stream::once(single)).await.unwrap().into_inner();
    let ack = acks.map(Result::unwrap).filter(|ack| ack.sequence > 0).next().await.unwrap();
    assert_eq!((ack.sensor_id.as_str(), ack.epoch, ack.sequence), ("web-7", 1, 2));
    let request = ReadCopiesRequest { release: "99.0.0".into(), ..Default::default() };
    let first = client.read_copies(request.clone()).await.unwrap().into_inner();
    assert!(first.incarnation != 0 && first.subjects.is_empty(), "the first answer has only the incarnation");
    assert_eq!(client.read_copies(request).await.unwrap_err().code(), tonic::Code::Unimplemented);
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_second_owner_goes_on_with_evidence_that_no_sensor_repeats() {
        let mut cluster = Cluster::of_three().await;
        let (mut sensor, source) = begin_scan(&cluster).await;
        cluster.kill(3).await;
        sensor.until_resend_requested().await;
        let ownership = &cluster.nodes[&1].pipeline.ownership;
        until("the failure is noticed", async || (*ownership.live() == [1, 2]).then_some(())).await;
        sensor.send(vec![scan(source, 11..21)]).await;
        assert_eq!(cluster.decisions(1, 1).await[0].score.parts[0].measured, 20);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_quick_change_to_another_release_and_back_lets_sensors_repeat_their_evidence() {
        let mut cluster = Cluster::of_three().await;
        let ownership = cluster.nodes[&1].pipeline.ownership.clone();
        let is_known = || ownership.owners().borrow().iter().any(|it| it.0 == 3 && it.1 != 0);
        until("the incarnation is known", async || is_known().then_some(())).await;

        cluster.imitate_another_release(3);
        until("the downgrade is a handover", async || (!is_known()).then_some(())).await;

        cluster.restart_pipeline(3).await;
        until("the upgrade is a handover", async || is_known().then_some(())).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn evidence_survives_restarts_of_all_coordinators_that_never_change_the_live_set() {
        let mut cluster = Cluster::of_three().await;
        let (_, source) = begin_scan(&cluster).await;
        for (node, other) in [(3, 1), (2, 3), (1, 2)] {
            let ownership = cluster.nodes[&other].pipeline.ownership.clone();
            let incarnation =
                || ownership.owners().borrow().iter().find(|it| it.0 == node && it.1 != 0).copied();
            let before = until("the incarnation is known", async || incarnation()).await;
            cluster.restart_pipeline(node).await;
            until("the restart is a handover", async || (incarnation()? != before).then_some(())).await;
            until_known(&cluster, source).await;
        }
        let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
        sensor.send_as(2, vec![scan(source, 11..21)], Some(now())).await;
        assert_eq!(cluster.decisions(1, 1).await[0].score.parts[0].measured, 20);
    }
}
