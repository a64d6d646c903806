//! Tests canary rollouts with three coordinators and simulated responders.

use super::{
    agents::Responder,
    cluster::{Cluster, until},
};
use netguard_cluster::raft::Timing;
use netguard_core::{
    decision::{DecisionId, Verb},
    identity::Role,
    policy::{CanarySettings, Mode, Policy},
    rollout::{Rollout, RolloutId, RolloutState},
};
use netguard_ledger::{Command, EndReason, Outcome};
use netguard_proto::v1;
use std::time::Duration;

const FIRST: RolloutId = RolloutId(1);

/// Adds to three coordinators a responder at each, and a policy with a short time on the canaries.
async fn with_responders(cluster: Cluster) -> (Cluster, Vec<Responder>) {
    let canary = CanarySettings { hold_seconds: 1, ..CanarySettings::default() };
    let policy = Policy { mode: Mode::Enforce, canary, ..Policy::default() };
    let apply = Command::PolicyApply { policy: Box::new(policy), base_version: 0 };
    cluster.commit(1, apply).await.outcome.unwrap();
    let mut responders = Vec::new();
    for node in 1..=3 {
        let id = format!("web-{node}");
        cluster.enrol_as(Role::Responder, &id).await;
        responders.push(Responder::subscribe(&cluster, node, &id).await);
    }
    (cluster, responders)
}

async fn block_wide(cluster: &Cluster) -> DecisionId {
    let id = DecisionId(rand::random());
    let command = Command::AdminBlock {
        id,
        verb: Verb::Block,
        prefix: "198.18.0.0/15".parse().unwrap(),
        ttl_seconds: 3_600,
        reason: "test".into(),
        canary: false,
    };
    cluster.commit(1, command).await.outcome.unwrap();
    id
}

async fn rollout(cluster: &Cluster, node: u64, wanted: impl Fn(&Rollout) -> bool) -> Rollout {
    let consensus = &cluster.nodes[&node].consensus;
    until("the rollout has reached the expected state", async || {
        consensus.ledger().rollout(FIRST).filter(|rollout| wanted(rollout)).cloned()
    })
    .await
}

fn is_staged(rollout: &Rollout) -> bool {
    !rollout.canaries.is_empty()
}

fn canary_report(revision: u64, healthy_seconds: u64, bad: &str) -> v1::EnforcementReport {
    v1::EnforcementReport {
        effective_revision: revision,
        canary_reports: vec![v1::CanaryReport {
            rollout: FIRST.0,
            revision,
            elements: 1,
            healthy_for: healthy_seconds * 1_000_000,
            bad: bad.into(),
            ..v1::CanaryReport::default()
        }],
        ..v1::EnforcementReport::default()
    }
}

/// Returns the responder that is the canary, and the coordinator that it is connected to.
fn canary_of<'a>(rollout: &Rollout, responders: &'a mut [Responder]) -> (&'a mut Responder, u64) {
    let [canary] = rollout.canaries.as_slice() else { panic!("{rollout:?}") };
    let (responder, node) = responders.iter_mut().zip(1..).find(|(r, _)| r.id == *canary).unwrap();
    (responder, node)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_healthy_canary_leads_to_enforcement_on_all_hosts() {
    let (cluster, mut responders) = with_responders(Cluster::of_three().await).await;
    block_wide(&cluster).await;
    let staged = rollout(&cluster, 1, is_staged).await;
    for responder in &mut responders {
        responder.until_revision(staged.revision).await;
        responder.until_digest().await;
        assert_eq!(responder.holds[&FIRST].canaries, staged.canaries, "all responders get the same canaries");
        assert_eq!(responder.entries.len(), 1);
    }
    let (canary, node) = canary_of(&staged, &mut responders);
    // One report is too early, and the other is about another revision, so neither counts.
    canary.report(&cluster, node, vec![canary_report(staged.revision, 0, "")]).await;
    canary.report(&cluster, node, vec![canary_report(staged.revision - 1, 60, "")]).await;
    assert_eq!(rollout(&cluster, 1, is_staged).await.state, RolloutState::Canary);
    canary.report(&cluster, node, vec![canary_report(staged.revision, 1, "")]).await;
    let ended = rollout(&cluster, 1, |rollout| rollout.state != RolloutState::Canary).await;
    assert_eq!((ended.state, ended.decisions), (RolloutState::All, 1));
    for responder in &mut responders {
        responder.until_revision(ended.revision).await;
        responder.until_digest().await;
        assert!(responder.holds.is_empty() && responder.entries.len() == 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn falling_traffic_at_the_canary_reverts_the_rollout() {
    let (cluster, mut responders) = with_responders(Cluster::of_three().await).await;
    let id = block_wide(&cluster).await;
    let staged = rollout(&cluster, 1, is_staged).await;
    let (canary, node) = canary_of(&staged, &mut responders);
    canary.until_revision(staged.revision).await;
    let name = canary.id.clone();
    // Reports of responders that are not canaries do not count.
    let stranger = Responder::subscribe(&cluster, 1, "stranger").await;
    stranger.report(&cluster, 1, vec![canary_report(staged.revision, 0, "I do not like it")]).await;
    let fell = "traffic came from 9 good peers in the 10 s before it and from 2 after";
    canary.report(&cluster, node, vec![canary_report(staged.revision, 0, fell)]).await;
    let ended = rollout(&cluster, 1, |rollout| rollout.state != RolloutState::Canary).await;
    assert_eq!((ended.state, ended.why.clone()), (RolloutState::Reverted, format!("{name}: {fell}")));
    let ledger = cluster.nodes[&1].consensus.ledger();
    assert!(matches!(&ledger.ended_decision(id).unwrap().why, EndReason::Reverted { rollout: FIRST, .. }));
    for responder in &mut responders {
        responder.until_revision(ended.revision).await;
        responder.until_digest().await;
        assert!(responder.holds.is_empty() && responder.entries.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_continues_a_rollout() {
    let (mut cluster, mut responders) = with_responders(Cluster::with_quick_failover().await).await;
    block_wide(&cluster).await;
    let staged = rollout(&cluster, 1, is_staged).await;
    let leader =
        until("there is a leader", async || cluster.nodes[&1].consensus.cluster().borrow().leader).await;
    cluster.kill(leader).await;
    let survivor = if leader == 1 { 2 } else { 1 };
    // The canary may have been connected to the failed coordinator. It then connects to another one.
    let (canary, node) = canary_of(&staged, &mut responders);
    let node = if node == leader { survivor } else { node };
    if node == survivor {
        canary.resubscribe(&cluster, node).await;
    }
    canary.report(&cluster, node, vec![canary_report(staged.revision, 1, "")]).await;
    let ended = rollout(&cluster, survivor, |rollout| rollout.state != RolloutState::Canary).await;
    assert_eq!((ended.state, ended.canaries.clone()), (RolloutState::All, staged.canaries), "{}", ended.why);
    canary.until_revision(ended.revision).await;
    canary.until_digest().await;
    let ledger = cluster.nodes[&survivor].consensus.ledger();
    let promoted = ledger.audit(0, usize::MAX).filter(|entry| entry.action == "rollout.promote");
    assert_eq!(
        promoted.filter(|entry| entry.outcome == "rollout 1: all").count(),
        1,
        "the rollout is promoted once"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_breaker_that_an_older_coordinator_has_opened_closes_before_the_version_is_raised() {
    let timing = Timing::of(Duration::from_secs(1), Duration::from_secs(10));
    let cluster = Cluster::with_timing(Timing { newest_version: 7, ..timing }).await;
    let trip = Command::BreakerTrip { responder: "web-1".into(), resets: 0, why: "3 of 9".into() };
    assert_eq!(cluster.commit(1, trip).await.outcome, Ok(Outcome::Breaker { open: true }));
    let ledger = until("the breaker is closed", async || {
        Some(cluster.nodes[&3].consensus.ledger())
            .filter(|ledger| ledger.latest_audit(u64::MAX, 100).any(|entry| entry.action == "breaker.reset"))
    })
    .await;
    assert!(ledger.version() == 7 && ledger.breaker_closing().is_none());
}
