//! Follows evidence from sensors to decisions, and to the answers of `explain` and previews.

use super::{
    agents::{Responder, Sensor, hello, scan},
    cluster::{Cluster, until},
};
use crate::evidence::{
    policy_preview::{PolicyPreview, PreviewRequest},
    routing::SubBatch,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{Origin, Target, Verb},
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    net::{Prefix, Protocol},
    shard,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::Command;
use netguard_proto::v1;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::Duration,
};
use tonic::Code;

/// Returns an address whose owner is `owner` while all three coordinators are live.
pub(super) fn owned_by(owner: u64, skip: usize) -> IpAddr {
    let addresses = (0..=255u8).map(|net| IpAddr::from([203, 0, net, 9]));
    let mut owned =
        addresses.filter(|address| shard::owner(&Subject::Source(*address), &[1, 2, 3]) == Some(owner));
    owned.nth(skip).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evidence_from_several_coordinators_leads_to_one_decision_everywhere() {
    let cluster = Cluster::of_three().await;
    let mut responders = Vec::new();
    for node in [1, 2, 3] {
        let mut responder = Responder::subscribe(&cluster, node, &format!("r{node}")).await;
        responder.until_digest().await;
        responders.push(responder);
    }
    // Two sensors are connected to coordinators that do not own the source. The evidence of neither is sufficient
    // alone.
    let source = owned_by(3, 0);
    let mut one = Sensor::connect(&cluster, 1, "s1").await;
    let mut two = Sensor::connect(&cluster, 2, "s2").await;
    let sent = one.send(vec![scan(source, 1..11)]).await;
    one.until_acknowledged(sent).await;
    assert_eq!(cluster.nodes[&3].consensus.ledger().decision_count(), 0, "ten ports are below the threshold");
    let trace = TraceParent::parse("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
    let sent = two.send_traced(vec![scan(source, 11..21)], &trace).await;
    two.until_acknowledged(sent).await;

    let decided = cluster.decisions(3, 1).await;
    let [decision] = decided.as_slice() else { panic!("{decided:?}") };
    assert_eq!(decision.target, Target::Source(netguard_core::net::Prefix::host(source)));
    assert_eq!(
        (decision.verb, decision.origin),
        (Verb::Throttle, Origin::Detector),
        "a SYN scan proves no handshake"
    );
    assert!(decision.kinds.contains(&Kind::PortScan) && !decision.is_simulated());
    assert_eq!(decision.sensors, ["s1", "s2"]);
    assert_eq!(
        decision.trace.trace_id(),
        trace.trace_id(),
        "the trace of the batch that crossed the threshold"
    );
    // Both sensors are connected to coordinators other than the one that judged.
    one.until_decided_with(1).await;
    two.until_decided_with(sent).await;
    for responder in &mut responders {
        responder.until_revision(decision.revision).await;
        let enforced: Vec<_> = responder.entries.values().map(|entry| (entry.decision, entry.verb)).collect();
        assert_eq!(enforced, [(decision.id, Verb::Throttle)]);
        assert_eq!(responder.snapshots, 1);
    }
    // Repeated evidence changes nothing, because it is identified by sensor, epoch and sequence number.
    let before = cluster.nodes[&1].consensus.ledger().revision();
    let sent = two.send_as(1, vec![scan(source, 11..21)], Some(now())).await;
    two.until_acknowledged(sent).await;
    assert_eq!(cluster.decisions(1, 1).await.len(), 1);
    assert_eq!(cluster.nodes[&1].consensus.ledger().revision(), before);
    assert!(cluster.nodes[&1].pipeline.metrics().sub_batches_forwarded.get() > 0);
    assert_eq!(cluster.nodes[&1].pipeline.metrics().records_judged.get(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_batches_in_a_row_are_all_acknowledged() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let mut last = 0;
    for number in 0..150 {
        last = sensor.send(vec![scan(owned_by(1 + number % 3, 0), 1..3)]).await;
    }
    sensor.until_acknowledged(last).await;
    let judged = cluster.nodes.values().map(|node| node.pipeline.metrics().records_judged.get());
    assert_eq!(judged.sum::<u64>(), 150);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flooding_sensor_does_not_delay_others() {
    let cluster = Cluster::of_three().await;
    let judge = &cluster.nodes[&1].pipeline.judge;
    let enqueue = |sensor: &str, sequence: u64, records: Vec<EvidenceRecord>| {
        let (sensor, trace) = (sensor.into(), TraceParent::default());
        judge.enqueue(Arc::new(SubBatch { sensor, epoch: 1, sequence, trace, records })).unwrap()
    };
    let random_scan = |number: u32| scan(Ipv4Addr::from_bits(0x0b00_0000 + number).into(), 1..3);
    let mut flood: Vec<_> = (0..400)
        .map(|batch| {
            enqueue(
                "flood",
                u64::from(batch) + 1,
                (batch * 256..(batch + 1) * 256).map(random_scan).collect(),
            )
        })
        .collect();
    // Only what is judged from now on could delay the other sensor.
    flood.retain_mut(|accepted| accepted.try_recv().is_err());
    enqueue("web-1", 1, vec![scan(owned_by(1, 0), 1..31)]).await.unwrap();
    let judged = flood.iter_mut().filter_map(|accepted| accepted.try_recv().ok()).count();
    assert!(judged < 200, "{judged} of 400 batches were judged before it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sensor_can_only_report_for_its_own_id_and_networks() {
    let cluster = Cluster::of_three().await;
    let mut impostor = Sensor::connect_as(&cluster, 1, "sensor/s1", hello("s2")).await;
    assert_eq!(impostor.end().await.code(), Code::PermissionDenied);

    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let service = |address: [u8; 4]| {
        Subject::Service(Service { address: IpAddr::from(address), protocol: Protocol::TCP, port: 80 })
    };
    let at = now();
    let own = EvidenceRecord::new(service([10, 1, 2, 3]), at, at);
    let foreign = EvidenceRecord::new(service([192, 0, 2, 1]), at, at);
    let sent = sensor.send(vec![own, foreign]).await;
    sensor.until_acknowledged(sent).await;
    let metrics = cluster.nodes[&1].pipeline.metrics();
    assert_eq!(metrics.dropped("ingest", "not_on_sensors_networks"), 1);

    // A malformed record is dropped without the rest of its batch; too many of them end the stream.
    let bad = v1::EvidenceRecord { subject: None, ..v1::EvidenceRecord::default() };
    let batch = |sequence, count| v1::EvidenceBatch {
        sequence,
        cut_at: at.as_micros(),
        records: vec![bad.clone(); count],
        ..v1::EvidenceBatch::default()
    };
    sensor.send_raw(batch(2, 10)).await;
    sensor.until_acknowledged(2).await;
    assert_eq!(metrics.dropped("ingest", "record_malformed"), 10);
    sensor.send_raw(batch(3, 2_000)).await;
    assert_eq!(sensor.end().await.code(), Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_sensor_that_reports_on_foreign_networks_is_quarantined() {
    let cluster = Cluster::of_three().await;
    let mut faulty = Sensor::connect(&cluster, 1, "s1").await;
    let mut healthy = Sensor::connect(&cluster, 1, "s2").await;
    let foreign_scan = |number: u8| {
        let mut record = scan(IpAddr::from([198, 51, 100, number]), 1..31);
        record.destinations = vec!["192.0.2.1".parse().unwrap()];
        record
    };
    let sent = faulty.send((0..100).map(foreign_scan).collect()).await;
    faulty.until_acknowledged(sent).await;
    // The quarantine continues after a reconnect, and also applies to valid evidence.
    let mut faulty = Sensor::connect(&cluster, 1, "s1").await;
    let scanner_address = owned_by(1, 0);
    let sent = faulty.send_as(2, vec![scan(scanner_address, 1..31)], Some(now())).await;
    faulty.until_acknowledged(sent).await;
    let metrics = cluster.nodes[&1].pipeline.metrics();
    let dropped = |reason| metrics.dropped("ingest", reason);
    assert_eq!((dropped("not_on_sensors_networks"), dropped("quarantined")), (100, 1));
    assert_eq!(metrics.quarantines.get(), 1);
    let shown = cluster.nodes[&1].pipeline.agents().local_state(false).agents;
    let shown = shown.iter().find(|agent| agent.id == "s1").unwrap();
    assert_eq!(shown.quarantined_for, "100 records about networks of others, and 0 malformed records");
    assert!(shown.quarantined_until > now().as_micros());

    let scanner = owned_by(1, 1);
    let sent = healthy.send(vec![scan(scanner, 1..31)]).await;
    healthy.until_acknowledged(sent).await;
    let decided = cluster.decisions(1, 1).await;
    let targets: Vec<_> = decided.iter().map(|decision| decision.target).collect();
    assert_eq!(targets, [Target::Source(netguard_core::net::Prefix::host(scanner))]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evidence_from_a_sensor_with_a_wrong_clock_is_judged() {
    let cluster = Cluster::of_three().await;
    let source = owned_by(2, 0);
    let mut sensor = Sensor::connect(&cluster, 2, "s1").await;
    let year = Duration::from_secs(365 * 86_400);
    let mut record = scan(source, 1..31);
    for at in [&mut record.start, &mut record.end, &mut record.first_packet, &mut record.last_packet] {
        *at = at.saturating_add(year);
    }
    let sent = sensor.send_as(1, vec![record], Some(now().saturating_add(year))).await;
    sensor.until_acknowledged(sent).await;
    let decision = cluster.decisions(2, 1).await.remove(0);
    let bound = now().saturating_add(Duration::from_secs(1));
    let times = [decision.first_packet_at, decision.threshold_at, Some(decision.created_at)];
    assert!(times.into_iter().flatten().all(|at| at <= bound && at > Timestamp::from_secs(1)), "{times:?}");
    assert_eq!(cluster.nodes[&2].pipeline.metrics().dropped("ingest", "clock_off"), 1);
    let all = cluster.nodes[&1].pipeline.agents().query_agents(&cluster.nodes[&1].consensus).await;
    let described = &all.agents[&("sensor".to_owned(), "s1".to_owned())];
    assert_eq!(described.conditions, ["clock.off"]);
    assert!(described.explained[0].what.contains("365d ahead; "), "{:?}", described.explained);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_stream_of_a_sensor_replaces_the_old_one() {
    let cluster = Cluster::of_three().await;
    let mut first = Sensor::connect(&cluster, 1, "s1").await;
    let sent = first.send(vec![]).await;
    first.until_acknowledged(sent).await;
    let mut second = Sensor::connect(&cluster, 1, "s1").await;
    assert_eq!(first.end().await.code(), Code::Aborted);
    let sent = second.send(vec![scan(owned_by(1, 0), 1..3)]).await;
    second.until_acknowledged(sent).await;
    assert_eq!(cluster.nodes[&1].pipeline.agents().connected_count(netguard_core::identity::Role::Sensor), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_alert_about_a_host_that_must_never_be_blocked_is_shown() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let source = owned_by(2, 0);
    let allow =
        Command::AllowlistAdd { prefix: Prefix::host(source), reason: "ours".into(), expires_at: None };
    cluster.commit(1, allow).await.outcome.unwrap();
    let mut record = EvidenceRecord::new(Subject::Source(source), now(), now());
    record.counters.add(Fact::TunnelEcho, 9);
    record.add_destination("10.0.0.1".parse().unwrap());
    let sent = sensor.send(vec![record]).await;
    sensor.until_acknowledged(sent).await;
    let decided = cluster.decisions(1, 1).await;
    let shown: Vec<_> = decided.iter().map(|alert| (&alert.kinds[..], alert.is_simulated())).collect();
    assert_eq!(shown, [(&[Kind::IcmpTunnel][..], true)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn explain_queries_the_judge_that_owns_the_subject() {
    let cluster = Cluster::of_three().await;
    let source = owned_by(3, 1);
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let sent = sensor.send(vec![scan(source, 1..8)]).await;
    sensor.until_acknowledged(sent).await;
    let notes = cluster.nodes[&3].pipeline.explain(Subject::Source(source)).await;
    assert!(!notes.scores.is_empty() && notes.scores.len() < notes.notes.len(), "{notes:?}");
    assert_eq!(cluster.nodes[&2].pipeline.explain(Subject::Source(source)).await, notes);
    until("all coordinators have counted the sensors", async || {
        cluster.nodes.values().all(|node| node.pipeline.sensor_count.recent_maximum() == 1).then_some(())
    })
    .await;
}

/// Previews a policy that enforces decisions about smaller port scans.
async fn preview_stricter_policy(cluster: &Cluster, period_seconds: u64) -> PolicyPreview {
    let yaml = "mode: enforce\nkinds:\n  port_scan:\n    threshold: 8\n".to_owned();
    let policy = crate::service::policy_file::parse_policy(&yaml).unwrap();
    let request = PreviewRequest { policy, period_seconds };
    cluster.nodes[&2].pipeline.preview_policy(yaml, request).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_is_previewed_on_the_state_of_all_judges() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let sources = [owned_by(1, 0), owned_by(2, 0), owned_by(3, 0)];
    let sent = sensor.send(sources.iter().map(|source| scan(*source, 1..12)).collect()).await;
    sensor.until_acknowledged(sent).await;
    let mut gained: Vec<_> = preview_stricter_policy(&cluster, 0).await.decisions;
    gained.retain(|trial| trial.effect == "gained" && !trial.simulated);
    let targets: BTreeSet<_> = gained.iter().map(|trial| trial.target.clone()).collect();
    assert_eq!(targets, sources.iter().map(ToString::to_string).collect());
    assert_eq!(cluster.nodes[&2].consensus.ledger().decision_count(), 0, "a preview makes no decisions");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_is_previewed_on_the_archived_evidence() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let sources = [owned_by(1, 0), owned_by(2, 0), owned_by(3, 0)];
    let sent = sensor.send(sources.iter().map(|source| scan(*source, 1..12)).collect()).await;
    sensor.until_acknowledged(sent).await;
    let current = preview_stricter_policy(&cluster, 0).await;
    let archived = preview_stricter_policy(&cluster, 86_400).await;
    assert_eq!((current.reaches_back_to, &current.silent, &archived.silent), (None, &vec![], &vec![]));
    let age = now().since(archived.reaches_back_to.unwrap());
    assert!(age < Duration::from_secs(600), "{age:?}");
    let rows = |preview: &PolicyPreview| -> BTreeSet<_> {
        let decisions = preview.decisions.iter();
        decisions.map(|change| (change.effect.clone(), change.target.clone(), change.simulated)).collect()
    };
    assert_eq!(rows(&archived), rows(&current));
    assert_eq!(rows(&archived).len(), sources.len());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_botnet_that_rotates_within_a_network_gets_one_decision() {
    let cluster = Cluster::of_three().await;
    cluster.commit(1, Command::RaiseVersion { to: netguard_ledger::NEWEST_VERSION }).await;
    let guess = |last: u8| {
        let mut record = scan(IpAddr::from([203, 0, 113, last]), 1..2);
        record.counters.add(Fact::Guess, 1);
        record.proof = netguard_core::decision::Proof::Handshake;
        record
    };
    for (node, addresses) in [(1, 1..7), (2, 7..13), (3, 13..30)] {
        let mut sensor = Sensor::connect(&cluster, node, &format!("s{node}")).await;
        let sent = sensor.send(addresses.map(guess).collect()).await;
        sensor.until_acknowledged(sent).await;
    }
    let decided = cluster.decisions(1, 1).await;
    let decided: Vec<_> =
        decided.iter().map(|it| (it.verb, it.target.to_string(), it.is_simulated())).collect();
    assert_eq!(decided, [(Verb::Block, "203.0.113.0/24".to_owned(), false)]);
}
