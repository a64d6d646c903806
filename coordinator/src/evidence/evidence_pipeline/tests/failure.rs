//! Tests that no evidence or decision is lost when a coordinator fails or stops.

use super::{
    agents::{Responder, Sensor, scan},
    cluster::{Cluster, until},
    evidence::owned_by,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{DecisionId, Proof, Target, Verb},
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    net::Prefix,
    shard,
    subject::Subject,
};
use netguard_ledger::Command;
use std::net::IpAddr;
use tokio::task::JoinSet;
use tonic::Code;

async fn block(cluster: &Cluster, node: u64, n: u8) -> u64 {
    let command = Command::AdminBlock {
        id: DecisionId(rand::random()),
        verb: Verb::Block,
        prefix: format!("198.51.100.{n}").parse().unwrap(),
        ttl_seconds: 3_600,
        reason: "test".into(),
        canary: false,
    };
    let applied = cluster.commit(node, command).await;
    applied.outcome.unwrap();
    applied.revision
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_responder_learns_of_a_new_coordinator_before_the_next_regular_digest() {
    let mut cluster = Cluster::of_three().await;
    let mut responder = Responder::subscribe(&cluster, 1, "r1").await;
    responder.until_digest().await;
    cluster.add_member(4).await;
    // These are too few to cause a digest.
    for n in 1..=20 {
        responder.until_revision(block(&cluster, 1, n).await).await;
    }
    assert_eq!(responder.coordinators, ["agents:1", "agents:2", "agents:3", "agents:4"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_responder_continues_at_any_coordinator_without_gap_or_snapshot() {
    let cluster = Cluster::of_three().await;
    let mut responder = Responder::subscribe(&cluster, 1, "r1").await;
    responder.until_digest().await;
    for n in 1..=12 {
        let revision = block(&cluster, u64::from(n) % 3 + 1, n).await;
        responder.until_revision(revision).await;
        if n % 4 == 0 {
            // A block is committed while the responder is disconnected.
            let missed = block(&cluster, 1, 100 + n).await;
            responder.resubscribe(&cluster, u64::from(n / 4) % 3 + 1).await;
            responder.until_revision(missed).await;
        }
    }
    responder.until_digest().await;
    assert_eq!((responder.snapshots, responder.entries.len()), (1, 15));
    let first = responder.revisions.first().copied().unwrap();
    assert!(responder.revisions.iter().copied().eq(first..first + 15), "{:?}", responder.revisions);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_coordinator_decides_when_the_owner_fails() {
    let mut cluster = Cluster::with_quick_failover().await;
    let (owner, source) = (3, owned_by(3, 0));
    let mut sensor = Sensor::connect(&cluster, 1, "s1").await;
    let mut responder = Responder::subscribe(&cluster, 1, "r1").await;
    responder.until_digest().await;
    // Only the owner has the first half of the evidence when it fails.
    let half = scan(source, 1..11);
    let sent = sensor.send(vec![half.clone()]).await;
    sensor.until_acknowledged(sent).await;
    cluster.kill(owner).await;
    // Evidence that arrives before the failure is detected is neither lost nor acknowledged too early.
    let other_half = scan(source, 11..21);
    let rest = sensor.send(vec![other_half.clone()]).await;
    sensor.until_resend_requested().await;
    let again = sensor.send_as(sent, vec![half.clone()], Some(now())).await;
    assert_eq!(again, sent);

    let new_owner = shard::owner(&Subject::Source(source), &[1, 2]).unwrap();
    // On a busy machine a live coordinator may seem to have failed for a moment, which leads to another request to
    // resend.
    let batches = [(sent, half), (rest, other_half)];
    let decisions = tokio::select! {
        decisions = cluster.decisions(new_owner, 1) => decisions,
        never = sensor.resend_on_every_request(&batches) => match never {},
    };
    assert_eq!(decisions.len(), 1);
    let last = sensor.send(vec![]).await;
    sensor.until_acknowledged(last).await;
    responder.until_revision(decisions[0].revision).await;
    assert_eq!(responder.entries.len(), 1);
    let judged = |node: u64| cluster.nodes[&node].pipeline.metrics().records_judged.get();
    assert!(judged(1) + judged(2) >= 2);
}

/// Returns what the log of one of our web servers shows: a single refused login over HTTPS.
fn refused_login(source: IpAddr, server: u8) -> EvidenceRecord {
    let (at, server) = (now(), IpAddr::from([10, 0, 0, server]));
    let mut record = EvidenceRecord::new(Subject::Source(source), at, at);
    record.counters.add(Fact::RefusedLogin, 1);
    record.objects_mut(Fact::RefusedLogin).insert_endpoint(server, 443);
    record.add_destination(server);
    record.proof = Proof::Handshake;
    record
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_refused_login_on_each_of_twelve_hosts_is_decided_once_although_the_owner_fails() {
    let mut cluster = Cluster::with_quick_failover().await;
    let (owner, source) = (3, owned_by(3, 0));
    // The sensors send their evidence again with each request, until the test ends.
    let mut retaining = JoinSet::new();
    for number in 1..=12 {
        if number == 6 {
            assert_eq!(cluster.nodes[&owner].consensus.ledger().decision_count(), 0);
            cluster.kill(owner).await;
        }
        let mut sensor = Sensor::connect(&cluster, 1 + u64::from(number % 2), &format!("web-{number}")).await;
        let login = refused_login(source, number);
        let sent = sensor.send(vec![login.clone()]).await;
        if number < 6 {
            sensor.until_acknowledged(sent).await;
        }
        retaining.spawn(async move { sensor.resend_on_every_request(&[(sent, login)]).await });
    }
    for node in [1, 2] {
        let decisions = cluster.decisions(node, 1).await;
        let decided: Vec<_> =
            decisions.iter().map(|decision| (decision.target, &decision.kinds[..])).collect();
        assert_eq!(decided, [(Target::Source(Prefix::host(source)), &[Kind::PasswordSpray][..])]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proposal_is_committed_after_the_leader_fails() {
    let mut cluster = Cluster::with_quick_failover().await;
    let leader =
        until("there is a leader", async || cluster.nodes[&1].consensus.cluster().borrow().leader).await;
    let others: Vec<u64> = [1, 2, 3].into_iter().filter(|node| *node != leader).collect();
    let source = owned_by(others[0], 2);
    let mut sensor = Sensor::connect(&cluster, others[0], "s1").await;
    let sent = sensor.send(vec![scan(source, 1..3)]).await;
    sensor.until_acknowledged(sent).await;
    cluster.kill(leader).await;
    let sent = sensor.send(vec![scan(source, 3..40)]).await;
    sensor.until_acknowledged(sent).await;
    let decisions = cluster.decisions(others[1], 1).await;
    assert_eq!(decisions.len(), 1);
    assert_ne!(cluster.nodes[&others[1]].consensus.cluster().borrow().leader, Some(leader));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_coordinator_sends_its_agents_to_another_one() {
    let cluster = Cluster::of_three().await;
    let mut sensor = Sensor::connect(&cluster, 2, "s1").await;
    let mut responder = Responder::subscribe(&cluster, 2, "r1").await;
    let sent = sensor.send(vec![]).await;
    sensor.until_acknowledged(sent).await;
    responder.until_digest().await;
    cluster.drain(2);
    assert_eq!(sensor.end().await.code(), Code::Unavailable);
    assert_eq!(responder.end().await.code(), Code::Unavailable);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_behind_a_responder_sends_it_to_another_one() {
    let mut cluster = Cluster::with_quick_failover().await;
    let mut responder = Responder::subscribe(&cluster, 1, "r1").await;
    responder.until_digest().await;
    // The responder has a revision that this coordinator lacks. Without a majority, it cannot know whether others
    // have it.
    cluster.kill(2).await;
    cluster.kill(3).await;
    responder.revision += 1_000;
    responder.resubscribe(&cluster, 1).await;
    assert_eq!(responder.end().await.code(), Code::Unavailable);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_responder_with_a_lost_revision_gets_a_snapshot() {
    let cluster = Cluster::of_three().await;
    let mut responder = Responder::subscribe(&cluster, 1, "r1").await;
    responder.until_digest().await;
    responder.revision += 1_000;
    responder.resubscribe(&cluster, 1).await;
    responder.revision = 0;
    responder.until_digest().await;
    assert_eq!(responder.snapshots, 2);
}
