//! Tests a coordinator whose last events have reached the others, but not its own disk.

use crate::{
    cluster::{Cluster, connect, eventually},
    multiple_coordinators::{FurtherCoordinator, add_coordinator, owner_at},
    outages::run_at,
};
use netguard_coordinator::app::Running;
use netguard_daemon::drain::Drain;
use netguard_proto::v1::{
    ListEventsRequest, SubscribeRequest, responder_service_client::ResponderServiceClient,
};
use std::{path::Path, process::Command};

/// Returns the ids of the events of coordinator 3 in the history of a node, each without the node's number.
async fn events_of_third(cluster: &Cluster, node: &Running) -> Vec<String> {
    let request = ListEventsRequest { limit: 1_000, ..ListEventsRequest::default() };
    let events = owner_at(cluster, node).await.list_events(request).await.unwrap().into_inner().events;
    let local = events.iter().filter_map(|event| event.id.strip_prefix("3.")).filter(|id| id.contains('.'));
    local.map(str::to_owned).collect()
}

/// Runs the third coordinator until it and the first have the same events of it, among them one of this start.
async fn run_until_equal(cluster: &Cluster, third: FurtherCoordinator, start: u8) {
    third.running.readiness.ready().await;
    // A start alone need not cause an event.
    let responder = cluster.enrol("responder", &format!("web-{start}")).await;
    let mut client =
        ResponderServiceClient::new(connect(&responder, &third.running.agents.to_string()).await);
    drop(
        client
            .subscribe(SubscribeRequest { reads: netguard_proto::PUSH_FORMAT, ..Default::default() })
            .await
            .unwrap(),
    );
    let this_start = format!("{start}.");
    eventually("both histories have the same events", || async {
        let own = events_of_third(cluster, &third.running).await;
        own.iter().any(|id| id.starts_with(&this_start))
            && own == events_of_third(cluster, &cluster.running).await
    })
    .await;
    third.drain.start();
    third.running.finished().await.unwrap();
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_gets_back_the_events_that_it_had_not_stored() {
    let cluster = Cluster::start().await;
    let (_second, third) =
        (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
    let (data_dir, peers) = (cluster.dir.path().join("third"), third.running.peers);
    let (history, earlier) = (data_dir.join("history"), cluster.dir.path().join("earlier"));
    let start = async || {
        let drain = Drain::new();
        FurtherCoordinator { running: run_at(&data_dir, peers, drain.clone()).await, drain }
    };
    run_until_equal(&cluster, third, 1).await;
    copy(&history, &earlier);
    run_until_equal(&cluster, start().await, 2).await;

    std::fs::remove_dir_all(&history).unwrap();
    copy(&earlier, &history);
    run_until_equal(&cluster, start().await, 3).await;
}
