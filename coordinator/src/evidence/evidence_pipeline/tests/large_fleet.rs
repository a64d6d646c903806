//! Tests pushes and events with more responders, entries and events than a small fleet has.

use super::{
    agents::Responder,
    cluster::Cluster,
    watching::{block, next_of},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{DecisionId, Verb},
    event::Event,
    net::Prefix,
};
use netguard_ledger::{Command, Import, ImportEntry};
use netguard_proto::{convert::NotEffective, v1};
use std::{collections::BTreeMap, net::Ipv4Addr};
use tokio_stream::StreamExt as _;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn enforced_events_count_each_responder_once_and_none_that_failed() {
    let cluster = Cluster::of_three().await;
    block(&cluster, 1, 1).await;
    let mut responders = Vec::new();
    for number in 0..120 {
        responders.push(Responder::subscribe(&cluster, 1, &format!("host-{number}")).await);
    }
    let mut stream = cluster.nodes[&2].pipeline.events().subscribe(None);
    let ids = [block(&cluster, 1, 2).await, block(&cluster, 1, 3).await];
    let decisions = cluster.decisions(1, 3).await;
    let [first, second] = ids.map(|id| decisions.iter().find(|it| it.id == id).unwrap());
    let failure =
        NotEffective { verb: first.verb, target: first.target, why: "full".into(), decision: Some(first.id) };
    let at = now().as_micros();
    for (number, responder) in responders.iter_mut().enumerate() {
        responder.until_revision(second.revision).await;
        assert_eq!(responder.entries.len(), 3);
        let report = v1::EnforcementReport {
            // Ten have reported the first decision to another coordinator, and it fails on three.
            reported_revision: first.revision - u64::from(number < 110),
            not_effective: vec![failure.clone().into(); usize::from(number < 3)],
            earlier: vec![v1::EffectiveStep { revision: first.revision, at: at - 1_000_000 }],
            effective_revision: second.revision,
            effective_at: at,
            ..v1::EnforcementReport::default()
        };
        responder.report(&cluster, 1, vec![report.clone(), report]).await;
    }
    let (mut counts, mut events) = ([0, 0], 0);
    while counts[0] < 107 || counts[1] < 120 {
        let (watched, _) = next_of(&mut stream, "enforced").await;
        let Event::Enforced(event) = &watched.event.event else { continue };
        let is_second = event.decision.as_ref().unwrap().id == Some(second.id);
        assert_eq!(event.effective_at.as_micros() > at - 500_000, is_second, "each has its own time");
        counts[usize::from(is_second)] += event.responders.unwrap();
        events += 1;
    }
    assert_eq!(counts, [107, 120]);
    assert!(events < 50, "{events}");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn more_responders_than_turns_get_a_large_delta_or_snapshot() {
        let cluster = Cluster::of_three().await;
        block(&cluster, 1, 1).await;
        cluster.decisions(1, 1).await;
        let mut responders = Vec::new();
        for number in 0..20 {
            let mut responder = Responder::subscribe(&cluster, 1, &format!("host-{number}")).await;
            if number < 10 {
                responder.until_digest().await;
            }
            responders.push(responder);
        }
        for list in 1..=5 {
            let entry = |number: u32| ImportEntry {
                prefix: Prefix::host(Ipv4Addr::from(0x0b00_0000 + list * 1_000 + number).into()),
                ttl_seconds: 3_600,
                reason: None,
            };
            let (first_id, entries) = (DecisionId(u128::from(list) << 32), (0..1_000).map(entry).collect());
            let import = Import { first_id, verb: Verb::Block, kind: None, reason: "list".into(), entries };
            cluster.commit(1, Command::Import(import.into())).await.outcome.unwrap();
        }
        cluster.decisions(2, 5_001).await;
        for responder in &mut responders {
            responder.resubscribe(&cluster, 2).await;
        }
        for responder in responders.iter_mut().rev() {
            while responder.entries.len() < 5_001 {
                responder.until_digest().await;
            }
            assert_eq!(responder.snapshots, 1);
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_burst_of_20_000_events_is_complete_in_every_history() {
        let cluster = Cluster::of_three().await;
        let hubs = [1, 2, 3].map(|node| cluster.nodes[&node].pipeline.events());
        let streams = hubs.map(|hub| hub.subscribe(None));
        (0..20_000).for_each(|number| hubs[0].emit_loss(&number.to_string(), &BTreeMap::new(), ""));
        for stream in streams {
            let mut losses = stream.filter(|it| matches!(it.event.event_type(), "loss" | "lost"));
            for number in 0..20_000 {
                let event = losses.next().await.unwrap().event;
                assert!(event.json().contains(&format!(r#""sensor":"{number}""#)), "{}", event.json());
            }
        }
    }
}
