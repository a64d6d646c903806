//! Tests which events readers get, whichever coordinator they use.

use super::{
    agents::{Responder, Sensor, hello, scan},
    cluster::{Cluster, TIMEOUT, until},
    evidence::owned_by,
};
use crate::events::{EventStream, WatchedEvent};
use netguard_cluster::raft::Timing;
use netguard_core::{
    decision::{DecisionId, Verb},
    event::Event,
    identity::Role,
};
use netguard_ledger::Command;
use netguard_proto::{convert, v1};
use prometheus_client::{encoding::text, registry::Registry};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tokio_stream::StreamExt as _;

async fn next(stream: &mut EventStream) -> WatchedEvent {
    tokio::time::timeout(TIMEOUT, stream.next())
        .await
        .expect("no event was received")
        .expect("the stream continues")
}

/// Returns the next event of a type, and its JSON.
pub(super) async fn next_of(stream: &mut EventStream, event_type: &str) -> (WatchedEvent, Value) {
    loop {
        let watched = next(stream).await;
        if watched.event.event.event_type() == event_type {
            let json = serde_json::from_str(watched.event.json()).unwrap();
            return (watched, json);
        }
    }
}

pub(super) async fn block(cluster: &Cluster, node: u64, n: u8) -> DecisionId {
    let id = DecisionId(rand::random());
    let command = Command::AdminBlock {
        id,
        verb: Verb::Block,
        prefix: format!("198.51.100.{n}").parse().unwrap(),
        ttl_seconds: 3_600,
        reason: "test".into(),
        canary: false,
    };
    cluster.commit(node, command).await.outcome.unwrap();
    id
}

/// Returns what a test event is about: a decision or a sensor. Nothing may be lost.
fn name(event: &Event) -> Option<String> {
    match event {
        Event::Decision(event) => Some(event.decision.id.unwrap().to_string()),
        Event::Loss(event) => Some(event.sensor.clone()),
        Event::Lost(_) => panic!("{event:?}"),
        _ => None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_gets_every_event_once_whenever_it_changes_the_coordinator() {
    let cluster = Cluster::of_three().await;
    let hub = |node: u64| cluster.nodes[&node].pipeline.events();
    let mut stream = hub(1).subscribe(None);
    let mut wanted = BTreeSet::new();
    for n in 1..=30 {
        wanted.insert(block(&cluster, 2, n).await.to_string());
        let sensor = format!("s{n}");
        hub(u64::from(n) % 3 + 1).emit_loss(&sensor, &BTreeMap::new(), "");
        wanted.insert(sensor);
    }
    let (mut seen, mut node) = (Vec::new(), 1);
    while seen.len() < wanted.len() {
        let watched = next(&mut stream).await;
        let Some(name) = name(&watched.event.event) else { continue };
        seen.push(name);
        if seen.len() % 7 == 0 {
            node = node % 3 + 1;
            stream = hub(node).subscribe(Some(watched.cursor.to_string().parse().unwrap()));
        }
    }
    seen.sort();
    assert_eq!(seen, wanted.into_iter().collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_that_caught_up_by_a_snapshot_has_the_events_that_it_missed() {
    let timing = Timing { snapshot_every: Some(20), ..Timing::default() };
    let cluster = Cluster::with_timing(timing).await;
    let away = &cluster.nodes[&3];
    let mut stream = away.pipeline.events().subscribe(None);
    cluster.links.isolate(3);
    let mut wanted = Vec::new();
    for n in 1..=100 {
        wanted.push(block(&cluster, 1, n).await.to_string());
        let sensor = format!("s{n}");
        cluster.nodes[&1].pipeline.events().emit_loss(&sensor, &BTreeMap::new(), "");
        wanted.push(sensor);
    }
    let applied = away.consensus.applied().borrow().log_index;
    until("the leader has purged what the third coordinator lacks", async || {
        let leader = cluster.nodes[&1].consensus.cluster().borrow().leader?;
        (cluster.nodes[&leader].consensus.purged_to() > applied).then_some(())
    })
    .await;
    cluster.links.clear_faults();
    let mut seen = Vec::new();
    while seen.len() < wanted.len() {
        seen.extend(name(&next(&mut stream).await.event.event));
    }
    assert!(away.consensus.events_begin_after() > applied, "it got a snapshot");
    seen.sort();
    wanted.sort();
    assert_eq!(seen, wanted);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_show_a_decision_from_the_scan_to_the_kernel() {
    let cluster = Cluster::of_three().await;
    for responder in ["r1", "r2"] {
        cluster.enrol_as(Role::Responder, responder).await;
    }
    // The watcher, the sensor and the responder are connected to different coordinators.
    let mut stream = cluster.nodes[&1].pipeline.events().subscribe(None);
    let connected = async {
        // A coordinator needs a moment to connect to the others.
        let mut sensor = Sensor::connect(&cluster, 2, "s0").await;
        let sent = sensor.send(vec![]).await;
        sensor.until_acknowledged(sent).await;
    };
    connected.await;
    let mut responder = Responder::subscribe(&cluster, 3, "r1").await;
    responder.until_digest().await;
    let report = |revision| v1::EnforcementReport {
        effective_revision: revision,
        effective_at: netguard_cluster::wall_clock::now().as_micros(),
        backend: "memory".into(),
        ..v1::EnforcementReport::default()
    };
    responder.report(&cluster, 3, vec![report(responder.revision)]).await;
    let received = until("the event of a report reaches the watcher", async || {
        let wait = std::time::Duration::from_millis(50);
        responder.report(&cluster, 3, vec![report(responder.revision)]).await;
        let n = rand::random_range(100..200);
        let id = block(&cluster, 1, n).await;
        let revision = cluster.nodes[&1].consensus.ledger().decision(id).unwrap().revision;
        responder.until_revision(revision).await;
        responder.report(&cluster, 3, vec![report(revision)]).await;
        tokio::time::timeout(wait, next_of(&mut stream, "enforced")).await.ok()
    })
    .await;
    assert_eq!(received.1["netguard"]["coordinator"], 3);

    let mut sensor = Sensor::connect(&cluster, 2, "s1").await;
    let source = owned_by(1, 3);
    let sent = sensor.send(vec![scan(source, 1..30)]).await;
    sensor.until_acknowledged(sent).await;
    let (_, decided) = loop {
        let (event, json) = next_of(&mut stream, "decision").await;
        if json["netguard"]["origin"] == "detector" {
            break (event, json);
        }
    };
    assert_eq!(decided["src_ip"], source.to_string());
    let id = decided["netguard"]["id"].as_str().unwrap().to_owned();
    let decision = cluster.nodes[&1].consensus.ledger().decision(id.parse().unwrap()).unwrap().clone();
    responder.until_revision(decision.revision).await;
    responder.report(&cluster, 3, vec![report(decision.revision)]).await;
    loop {
        let (_, enforced) = next_of(&mut stream, "enforced").await;
        if enforced["netguard"]["id"] == id {
            assert_eq!(enforced["netguard"]["responder"], "r1");
            assert_eq!(enforced["src_ip"], source.to_string());
            break;
        }
    }
    // Blocks by an admin have no threshold, so they are not measured.
    let mut registry = Registry::default();
    let measured = cluster.nodes[&3].pipeline.metrics().threshold_to_effective.0.clone();
    registry.register("threshold_to_effective", "", measured);
    let mut shown = String::new();
    text::encode(&mut shown, &registry).unwrap();
    assert!(shown.contains("threshold_to_effective_count 1\n"), "{shown}");

    // Any coordinator knows on which responders the decision is effective, and which agents are connected anywhere.
    for node in cluster.nodes.values() {
        let effects = node.pipeline.agents().query_effects(
            &node.consensus,
            decision.id,
            (decision.verb, decision.target),
            decision.revision,
        );
        let effects = effects.await;
        let [effect, absent] = effects.as_slice() else { panic!("{effects:?}") };
        assert!(effect.effective && effect.connected && effect.effective_at.is_some(), "{effect:?}");
        assert_eq!((absent.responder.as_str(), absent.effective, absent.connected), ("r2", false, false));
        let all = node.pipeline.agents().query_agents(&node.consensus).await;
        assert_eq!(
            (all.connected_count(Role::Sensor), all.connected_count(Role::Responder)),
            (1, 1),
            "{all:?}"
        );
        assert!(all.silent.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_event_has_the_same_id_and_json_at_every_coordinator() {
    let cluster = Cluster::of_three().await;
    let hubs = [1, 2, 3].map(|node| cluster.nodes[&node].pipeline.events());
    let mut streams = hubs.map(|hub| hub.subscribe(None));
    block(&cluster, 2, 1).await;
    let mut seen = Vec::new();
    for stream in &mut streams {
        let (watched, json) = next_of(stream, "decision").await;
        seen.push((watched.event.id().unwrap().to_string(), json));
    }
    assert!(seen.iter().all(|event| *event == seen[0]), "{seen:?}");
    assert!(
        seen[0].0.ends_with(".1") && seen[0].0.starts_with(&seen[0].1["netguard"]["log_index"].to_string())
    );

    // A coordinator receives the local events of the others once it is connected to them.
    let [first, second, _] = &mut streams;
    let ids = until("a local event reaches another coordinator", async || {
        hubs[0].emit_loss("s1", &BTreeMap::from([("capture.kernel".to_owned(), 1)]), "");
        let wait = std::time::Duration::from_millis(50);
        let there = tokio::time::timeout(wait, next_of(second, "loss")).await.ok()?;
        loop {
            let (here, json) = next_of(first, "loss").await;
            if here.event.id() == there.0.event.id() {
                return Some((json, there.1));
            }
        }
    })
    .await;
    assert_eq!(ids.0, ids.1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conditions_of_a_sensor_are_events_when_they_begin_and_end() {
    let cluster = Cluster::of_three().await;
    let events = cluster.nodes[&2].pipeline.events();
    let mut stream = events.subscribe(None);
    let fields = |json: &Value| {
        ["sensor", "condition", "action"].map(|name| json["netguard"][name].as_str().unwrap().to_owned())
    };
    let batch = |sequence, conditions: &[&str]| v1::EvidenceBatch {
        sequence,
        cut_at: netguard_cluster::wall_clock::now().as_micros(),
        conditions: conditions.iter().map(|name| (*name).to_owned()).collect(),
        ..v1::EvidenceBatch::default()
    };
    let sensor = Sensor::connect(&cluster, 2, "s1").await;
    for (sequence, conditions) in [(1, ["flow.emergency"].as_slice()), (2, &["flow.emergency"]), (3, &[])] {
        sensor.send_raw(batch(sequence, conditions)).await;
    }
    let (_, begins) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&begins), ["s1", "flow.emergency", "begins"]);
    let (_, ends) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&ends), ["s1", "flow.emergency", "ends"]);

    // The sensor reconnects with a condition that began meanwhile. The list of agents shows it, too.
    let hello = convert::Hello { conditions: ["capture.blind".to_owned()].into(), ..hello("s1") };
    let mut again = Sensor::connect_as(&cluster, 2, "sensor/s1", hello.clone()).await;
    let (_, holds) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&holds), ["s1", "capture.blind", "holds"]);
    let all = cluster.nodes[&1].pipeline.agents().query_agents(&cluster.nodes[&1].consensus).await;
    let shown = &all.agents[&("sensor".to_owned(), "s1".to_owned())].conditions;
    assert_eq!(shown, &["capture.blind"]);
    again.send_raw(batch(1, &["capture.blind"])).await;
    again.until_acknowledged(1).await;
    // A third stream with the same condition causes no event, so the next event is the condition's end.
    let third = Sensor::connect_as(&cluster, 2, "sensor/s1", hello).await;
    third.send_raw(batch(1, &[])).await;
    let (_, ends) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&ends), ["s1", "capture.blind", "ends"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conditions_of_a_responder_are_events_and_shown_with_an_explanation() {
    let cluster = Cluster::of_three().await;
    let mut stream = cluster.nodes[&2].pipeline.events().subscribe(None);
    let fields = |json: &Value| {
        ["responder", "condition", "action"].map(|name| json["netguard"][name].as_str().unwrap().to_owned())
    };
    let wrong = v1::Condition { name: "clock.off".into(), what: "the clock is 15m ahead".into() };
    let report = |revision, conditions: &[v1::Condition]| v1::EnforcementReport {
        effective_revision: revision,
        conditions: conditions.to_vec(),
        ..v1::EnforcementReport::default()
    };
    let mut responder = Responder::subscribe(&cluster, 2, "r1").await;
    let id = block(&cluster, 2, 7).await;
    let revision = cluster.nodes[&2].consensus.ledger().decision(id).unwrap().revision;
    responder.until_revision(revision).await;
    let holds = std::slice::from_ref(&wrong);
    responder.report(&cluster, 2, vec![report(revision, holds), report(revision, holds)]).await;
    let (_, begins) = next_of(&mut stream, "condition").await;
    assert_eq!(
        fields(&begins),
        ["r1", "clock.off", "holds"],
        "it began before the first report to this coordinator"
    );
    let all = cluster.nodes[&1].pipeline.agents().query_agents(&cluster.nodes[&1].consensus).await;
    let agent = &all.agents[&("responder".to_owned(), "r1".to_owned())];
    assert_eq!(
        (agent.conditions.as_slice(), agent.explained.as_slice()),
        (
            ["clock.off".to_owned()].as_slice(),
            [convert::Condition::try_from(wrong.clone()).unwrap()].as_slice()
        )
    );
    responder.report(&cluster, 2, vec![report(revision, &[]), report(revision, holds)]).await;
    let (_, ends) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&ends), ["r1", "clock.off", "ends"]);
    let (_, again) = next_of(&mut stream, "condition").await;
    assert_eq!(fields(&again), ["r1", "clock.off", "begins"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_proposal_is_a_held_back_event() {
    let cluster = Cluster::of_three().await;
    let mut stream = cluster.nodes[&2].pipeline.events().subscribe(None);
    let source = owned_by(2, 1);
    let prefix = netguard_core::net::Prefix::host(source);
    let allow = Command::AllowlistAdd { prefix, reason: "a friend".into(), expires_at: None };
    cluster.commit(1, allow).await.outcome.unwrap();
    // The refusal is a local event, which can overtake those of the ledger.
    let (_, allowed) = next_of(&mut stream, "allowlist").await;
    assert_eq!(allowed["netguard"]["prefix"], source.to_string());
    let mut sensor = Sensor::connect(&cluster, 2, "s1").await;
    let sent = sensor.send(vec![scan(source, 1..30)]).await;
    sensor.until_acknowledged(sent).await;
    let (_, event) = next_of(&mut stream, "held_back").await;
    assert_eq!(event["src_ip"], source.to_string());
    assert!(event["netguard"]["held_back_by"].as_str().unwrap().contains("allowlist"), "{event}");
    assert_eq!(cluster.nodes[&2].consensus.ledger().decision_count(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_continues_within_a_log_entry() {
    let cluster = Cluster::of_three().await;
    for n in 1..=3 {
        block(&cluster, 1, n).await;
    }
    let mut stream = cluster.nodes[&1].pipeline.events().subscribe(None);
    let prefix = "198.51.100.0/24".parse().unwrap();
    let allow = Command::AllowlistAdd { prefix, reason: "friends".into(), expires_at: None };
    cluster.commit(1, allow).await.outcome.unwrap();
    // One log entry has four events: the new entry of the allowlist, and three lifted decisions.
    let (allowed, _) = next_of(&mut stream, "allowlist").await;
    let (_, first) = next_of(&mut stream, "unblock").await;
    let mut lifted = vec![first["src_ip"].clone()];
    let mut resumed = cluster.nodes[&2].pipeline.events().subscribe(Some(allowed.cursor));
    let (again, second) = next_of(&mut resumed, "unblock").await;
    assert_eq!(second["src_ip"], lifted[0]);
    let mut resumed = cluster.nodes[&3].pipeline.events().subscribe(Some(again.cursor));
    for _ in 0..2 {
        let (_, json) = next_of(&mut resumed, "unblock").await;
        lifted.push(json["src_ip"].clone());
    }
    lifted.sort_by_key(ToString::to_string);
    assert_eq!(lifted, ["198.51.100.1", "198.51.100.2", "198.51.100.3"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_that_is_far_behind_gets_every_event_from_the_disk() {
    let cluster = Cluster::of_three().await;
    let events = cluster.nodes[&1].pipeline.events();
    let mut stream = events.subscribe(None);
    const EMITTED: u64 = 20_000;
    for n in 0..EMITTED {
        events.emit_loss(&format!("s{n}"), &BTreeMap::from([("capture.ring_full".to_owned(), n)]), "");
    }
    events.flush().await;
    let (mut wanted, mut ids) = (0, Vec::new());
    while wanted < EMITTED {
        let watched = next(&mut stream).await;
        if let Some(sensor) = name(&watched.event.event) {
            assert_eq!(sensor, format!("s{wanted}"));
            if wanted % 9_999 == 0 {
                ids.extend(watched.event.id());
            }
            wanted += 1;
        }
    }
    // Events that a target refused are fetched by their ids.
    let found = events.find(&[&ids[..], &["9.9.9".parse().unwrap()]].concat()).await;
    let found: Vec<_> = found.iter().filter_map(|event| name(&event.event)).collect();
    assert_eq!(found, ["s0", "s9999", "s19998"]);
}
