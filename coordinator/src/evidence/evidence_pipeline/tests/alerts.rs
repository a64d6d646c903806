//! Tests that events become alerts, whichever coordinator leads.

use super::cluster::{Cluster, until};
use netguard_core::{
    alert::{Alert, SilenceMatch},
    decision::Score,
    event::Severity,
    time::Timestamp,
};
use netguard_ledger::{AlertCommand, Command, Detection};

/// Returns an alert of this kind as a node knows it, once it is as expected.
async fn alert(cluster: &Cluster, node: u64, kind: &str, is_expected: impl Fn(&Alert) -> bool) -> Alert {
    let consensus = &cluster.nodes[&node].consensus;
    until("there is such an alert", async || {
        let ledger = consensus.ledger();
        ledger.alerts().iter().rfind(|alert| alert.kind == kind && is_expected(alert)).cloned()
    })
    .await
}

/// Records that an address tried the same password for several accounts.
async fn detect(cluster: &Cluster, node: u64, source: &str) {
    let detection = Detection {
        subject: "account:alice".parse().unwrap(),
        kinds: vec!["acme/shared-password".parse().unwrap()],
        score: Score { total_milli: 80_000, parts: vec![] },
        sensors: vec!["web-1".into()],
        sources: vec![source.parse().unwrap()],
        reason: "3 logins".into(),
        first_packet_at: Timestamp::default(),
        detected_at: Timestamp::default(),
        pack_techniques: Vec::new(),
    };
    cluster.commit(node, Command::Detect(Box::new(detection))).await.outcome.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_event_counts_once_in_its_alert_also_after_the_leader_was_killed() {
    let mut cluster = Cluster::with_quick_failover().await;
    detect(&cluster, 1, "203.0.113.7").await;
    let first = alert(&cluster, 2, "acme/shared-password", |_| true).await;
    assert_eq!((first.sources, first.severity), (1, Severity::Notice));
    assert_eq!(first.concern.to_string(), "web-1");

    let leader = cluster.nodes[&1].consensus.cluster().borrow().leader.unwrap();
    cluster.kill(leader).await;
    let left = *cluster.nodes.keys().next().unwrap();
    until("there is another leader", async || {
        let now = cluster.nodes[&left].consensus.cluster().borrow().leader;
        now.filter(|now| *now != leader)
    })
    .await;
    detect(&cluster, left, "203.0.113.8").await;
    let second = alert(&cluster, left, "acme/shared-password", |alert| alert.sources > 1).await;
    assert_eq!((second.id, second.sources), (first.id, 2));
    assert_eq!(second.named_sources, ["203.0.113.7", "203.0.113.8"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_people_did_with_alerts_at_any_coordinator_survives_the_loss_of_the_leader() {
    let mut cluster = Cluster::with_quick_failover().await;
    detect(&cluster, 1, "203.0.113.7").await;
    let id = alert(&cluster, 1, "acme/shared-password", |_| true).await.id;
    for node in [1, 2, 3] {
        let matches = SilenceMatch { host: Some(format!("db-{node}")), ..SilenceMatch::default() };
        let silence = AlertCommand::Silence { matches, for_seconds: 3_600, reason: "new disk".into() };
        cluster.commit(node, Command::Alert(silence)).await.outcome.unwrap();
        let acknowledge = AlertCommand::Acknowledge { id, for_seconds: Some(3_600) };
        cluster.commit(node, Command::Alert(acknowledge)).await.outcome.unwrap();
    }

    let leader = cluster.nodes[&1].consensus.cluster().borrow().leader.unwrap();
    cluster.kill(leader).await;
    for node in cluster.nodes.keys() {
        let known =
            alert(&cluster, *node, "acme/shared-password", |alert| alert.acknowledged.is_some()).await;
        assert_eq!(known.id, id);
        let consensus = &cluster.nodes[node].consensus;
        until("all silences are known", async || {
            let ledger = consensus.ledger();
            (ledger.silences().current(Timestamp::default()).count() == 3).then_some(())
        })
        .await;
    }
}
