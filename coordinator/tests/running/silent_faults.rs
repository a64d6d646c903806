//! Nothing that ends or weakens the protection passes without a word.

use crate::{
    agent::Agent,
    cluster::{Cluster, eventually},
    decoys::alerts,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    event::Severity, evidence::EvidenceRecord, policy::Mode, subject::Subject, time::Timestamp,
};
use netguard_proto::v1::{
    AllowlistEntry, ApplyPolicyRequest, BlockRequest, GetStatusRequest, UnblockRequest,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_policy_changes_nothing_and_leaving_enforce_is_an_alert() {
    let cluster = Cluster::start().await;
    let apply = async |yaml: &str| {
        cluster
            .owner()
            .await
            .apply_policy(ApplyPolicyRequest { yaml: yaml.into(), ..Default::default() })
            .await
    };
    apply("mode: enforce").await.unwrap();
    for empty in [
        "",
        "\u{feff}\r\n",
        "# mode: enforce\n",
        "---\n",
        "{}",
        "null",
        "kinds: {}",
        "[]",
        "{\"kinds\": []}",
        "trusted:\n",
    ] {
        assert!(apply(empty).await.is_err(), "{empty:?}");
    }
    assert_eq!(cluster.running.consensus.ledger().policy().mode, Mode::Enforce);

    apply("act_score: 70").await.unwrap();
    let open = alerts(&cluster, |all| !all.is_empty()).await;
    assert_eq!((open[0].kind.as_str(), open[0].severity), ("enforcement_off", Severity::Warning));
    apply("mode: enforce").await.unwrap();
    alerts(&cluster, |all| all.iter().all(|alert| !alert.is_open(now()))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_evidence_is_a_problem_in_the_status() {
    let cluster = Cluster::start().await;
    let mut sensor = Agent::join(&cluster, "sensor").await;
    let without_time =
        EvidenceRecord::new(Subject::Source([203, 0, 113, 7].into()), Timestamp::default(), now());
    sensor.report(vec![without_time], vec![]).await;
    sensor.report(vec![], vec![]).await;
    eventually("the status names it", || async {
        let status = cluster.owner().await.get_status(GetStatusRequest {}).await.unwrap();
        format!("{:?}", status.get_ref().conditions).contains("evidence.invalid")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unblock_names_the_host_that_it_cannot_reach() {
    let cluster = Cluster::start().await;
    cluster.enrol("responder", "web-1").await;
    let mut owner = cluster.owner().await;
    owner.block(BlockRequest { prefix: "203.0.113.7".into(), ..Default::default() }).await.unwrap();
    let lifted =
        owner.unblock(UnblockRequest { what: "203.0.113.7".into(), ..Default::default() }).await.unwrap();
    assert!(lifted.get_ref().notes.concat().starts_with("not unblocked yet on web-1:"), "{lifted:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn allowing_an_address_again_without_a_reason_keeps_its_reason() {
    let cluster = Cluster::start().await;
    for reason in ["partner", ""] {
        let entry =
            AllowlistEntry { prefix: "203.0.113.7".into(), reason: reason.into(), ..Default::default() };
        cluster.owner().await.add_allowlist(entry).await.unwrap();
    }
    let ledger = cluster.running.consensus.ledger();
    assert_eq!(ledger.allowlist_entry(&"203.0.113.7".parse().unwrap()).unwrap().reason, "partner");
}
