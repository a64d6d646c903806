//! Tests clusters of three complete coordinators that are built as operators do it: init, join, add.

use crate::cluster::{Cluster, TIMEOUT, connect, eventually, run_node};
use netguard_coordinator::{
    app::{self, Running},
    testing::{join_cluster, local_config},
};
use netguard_daemon::drain::Drain;
use netguard_proto::v1::{
    AddCoordinatorRequest, BlockRequest, GetStatusRequest, ListAllowlistRequest, ListDecisionsRequest,
    RemoveCoordinatorRequest, ReplaceCoordinatorRequest, Status, admin_service_client::AdminServiceClient,
};
use netguard_testkit::waiting::until;
use tonic::Code;

pub(crate) struct FurtherCoordinator {
    pub(crate) running: Running,
    pub(crate) drain: Drain,
}

/// Joins a coordinator with a token and starts it. Returns it with the request that adds it to the cluster.
pub(crate) async fn join_coordinator(
    cluster: &Cluster,
    name: &str,
) -> (FurtherCoordinator, AddCoordinatorRequest) {
    let data_dir = cluster.dir.path().join(name);
    let token = cluster.token("coordinator", "", 0).await;
    let node = join_cluster(&data_dir, &cluster.address(), token).await.unwrap();
    let drain = Drain::new();
    let running = run_node(&data_dir, drain.clone()).await;
    let add = AddCoordinatorRequest {
        id: node.node_id,
        peer_address: running.peers.to_string(),
        agent_address: running.agents.to_string(),
    };
    (FurtherCoordinator { running, drain }, add)
}

/// Joins a coordinator with a token, starts it and adds it to the cluster.
pub(crate) async fn add_coordinator(cluster: &Cluster, name: &str) -> FurtherCoordinator {
    let (further, request) = join_coordinator(cluster, name).await;
    add(cluster, &request).await;
    tokio::time::timeout(TIMEOUT, further.running.readiness.ready())
        .await
        .expect("the new coordinator follows no leader");
    further
}

/// Makes a coordinator that has joined a member. On a busy machine that may need more than one attempt.
pub(crate) async fn add(cluster: &Cluster, request: &AddCoordinatorRequest) {
    let added = until("the coordinator is a member", async || {
        match cluster.owner().await.add_coordinator(request.clone()).await {
            Ok(added) => Some(added.into_inner()),
            Err(status) if status.code() == Code::Unavailable => None,
            Err(status) => panic!("{status}"),
        }
    })
    .await;
    assert!(added.outcome.contains("is now a voter"), "{}", added.outcome);
}

pub(crate) async fn owner_at(cluster: &Cluster, node: &Running) -> AdminServiceClient {
    AdminServiceClient::new(connect(&cluster.owner, &node.agents.to_string()).await)
}

async fn status(cluster: &Cluster, node: &Running) -> Status {
    owner_at(cluster, node).await.get_status(GetStatusRequest {}).await.unwrap().into_inner()
}

/// Waits until a coordinator shows exactly these members, all as voters. A majority may have made the change without
/// it.
async fn wait_for_members(cluster: &Cluster, node: &Running, ids: &[u64]) {
    eventually(&format!("the members are {ids:?}"), || async {
        let members = status(cluster, node).await.coordinators;
        members.iter().map(|member| member.id).eq(ids.iter().copied())
            && members.iter().all(|member| member.membership == "voter")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_coordinator_serves_all_clients_until_it_is_removed() {
    let cluster = Cluster::start().await;
    let (second, third) =
        (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
    wait_for_members(&cluster, &third.running, &[1, 2, 3]).await;
    assert_eq!(status(&cluster, &third.running).await.answered_by, 3);

    // A block that one follower accepts is visible at another.
    let block = BlockRequest { prefix: "203.0.113.7".into(), ..BlockRequest::default() };
    owner_at(&cluster, &second.running).await.block(block.clone()).await.unwrap();
    let all = ListDecisionsRequest { linearizable: true, ..ListDecisionsRequest::default() };
    let seen = owner_at(&cluster, &third.running).await.list_decisions(all).await.unwrap().into_inner();
    assert_eq!(seen.decisions.len(), 1);

    // A sensor that enrolled at one coordinator is immediately known at the others.
    let sensor = cluster.enrol("sensor", "web-1").await;
    let channel = connect(&sensor, &third.running.agents.to_string()).await;
    let refused = AdminServiceClient::new(channel).get_status(GetStatusRequest {}).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied, "the sensor is known, but has no right to this call");

    let removed = cluster.owner().await.remove_coordinator(RemoveCoordinatorRequest { id: 3 }).await;
    assert!(removed.unwrap().into_inner().outcome.contains("is revoked"));
    wait_for_members(&cluster, &second.running, &[1, 2]).await;
    eventually("the never-block entries of the removed coordinator are deleted", || async {
        let listed =
            cluster.owner().await.list_allowlist(ListAllowlistRequest::default()).await.unwrap().into_inner();
        !listed.entries.iter().any(|entry| entry.added_by.ends_with("coordinator/3"))
    })
    .await;
    let again = AddCoordinatorRequest {
        id: 3,
        peer_address: third.running.peers.to_string(),
        agent_address: third.running.agents.to_string(),
    };
    let refused = cluster.owner().await.add_coordinator(again).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition, "{}", refused.message());

    // Two coordinators are left, which are both needed for a majority.
    let block = BlockRequest { prefix: "203.0.113.8".into(), ..block };
    cluster.owner().await.block(block).await.unwrap();
    for node in [second, third] {
        node.drain.start();
        node.running.finished().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_replaces_a_dead_coordinator_in_one_step() {
    let cluster = Cluster::start().await;
    let (second, third) =
        (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
    let (fourth, add) = join_coordinator(&cluster, "fourth").await;
    let replace = ReplaceCoordinatorRequest {
        replaced: 3,
        id: 4,
        peer_address: add.peer_address,
        agent_address: add.agent_address,
        force: false,
    };
    let refused = cluster.owner().await.replace_coordinator(replace.clone()).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition);
    assert!(refused.message().contains("is running"), "{}", refused.message());

    third.drain.start();
    third.running.finished().await.unwrap();
    eventually("the stopped coordinator no longer counts as live", || async {
        let members = status(&cluster, &second.running).await.coordinators;
        members.iter().any(|member| member.id == 3 && !member.live)
    })
    .await;
    let replaced = cluster.owner().await.replace_coordinator(replace).await.unwrap().into_inner();
    assert!(replaced.outcome.contains("3 is removed"), "{}", replaced.outcome);
    wait_for_members(&cluster, &second.running, &[1, 2, 4]).await;
    for node in [second, fourth] {
        node.drain.start();
        node.running.finished().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_that_lost_its_store_reports_what_to_do() {
    let files = Cluster::start().await.stop().await;
    let data_dir = files.path().join("data");
    for entry in std::fs::read_dir(data_dir.join("raft")).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            std::fs::remove_dir_all(path).unwrap()
        } else {
            std::fs::remove_file(path).unwrap()
        }
    }
    let refused = app::run(local_config(&data_dir), Drain::new()).await.unwrap_err();
    let message = format!("{refused:#}");
    assert!(message.contains("log.redb") && message.contains("`netguard status`"), "{message}");
}
