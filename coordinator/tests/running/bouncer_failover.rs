//! Tests a bouncer that uses one key with several coordinators in turn.

use crate::{
    bouncers::{add_bouncer, get, stream},
    cluster::{Cluster, TIMEOUT, connect, eventually, run_node},
    multiple_coordinators::{FurtherCoordinator, add, add_coordinator, join_coordinator, owner_at},
};
use netguard_coordinator::app::Running;
use netguard_daemon::drain::Drain;
use netguard_proto::v1::{
    AddBouncerRequest, BlockRequest, ListDecisionsRequest, RemoveBouncerRequest, UnblockRequest,
    admin_service_client::AdminServiceClient,
};
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

/// The sources that a bouncer blocks. Most bouncers first remove deleted sources and then add new ones, like the
/// firewall bouncer. Some do it in the other order.
#[derive(Default)]
struct BouncerState {
    deleted_first: BTreeSet<String>,
    new_first: BTreeSet<String>,
}

impl BouncerState {
    async fn poll(&mut self, node: &Running, startup: bool, key: &str) {
        let (new, deleted) = stream(node.bouncers.unwrap(), startup, key).await;
        self.new_first.extend(new.iter().cloned());
        for source in deleted {
            self.deleted_first.remove(&source);
            self.new_first.remove(&source);
        }
        self.deleted_first.extend(new);
    }

    /// Polls until the bouncer has exactly these sources. A coordinator that is too busy to learn what the others have
    /// decided sends no changes.
    async fn poll_until(&mut self, node: &Running, key: &str, expected: &BTreeSet<String>) {
        let began = Instant::now();
        loop {
            self.poll(node, false, key).await;
            assert_eq!(self.deleted_first, self.new_first);
            if self.new_first == *expected {
                return;
            }
            assert!(began.elapsed() < TIMEOUT, "{:?} instead of {expected:?}", self.new_first);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

async fn block(cluster: &Cluster, node: &Running, prefix: &str) {
    let request = BlockRequest { prefix: prefix.into(), ..BlockRequest::default() };
    owner_at(cluster, node).await.block(request).await.unwrap();
}

async fn unblock(cluster: &Cluster, node: &Running, what: &str) {
    let request = UnblockRequest { what: what.into(), ..UnblockRequest::default() };
    owner_at(cluster, node).await.unblock(request).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bouncer_that_changes_coordinators_gets_every_change() {
    let cluster = Cluster::start().await;
    let (second, third) =
        (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
    let key = add_bouncer(&cluster, "web-1").await;
    let nodes = [&cluster.running, &second.running, &third.running];
    let mut held = BouncerState::default();
    block(&cluster, nodes[0], "203.0.113.1").await;
    held.poll(nodes[0], true, &key).await;
    let mut blocked: BTreeSet<String> = ["203.0.113.1".to_owned()].into();
    // Behind a load balancer each request reaches another coordinator, and each change is made through yet another one.
    for round in 0..12_usize {
        let source = format!("203.0.113.{}", 1 + round % 4);
        if blocked.remove(&source) {
            unblock(&cluster, nodes[(round + 1) % 3], &source).await;
        } else {
            block(&cluster, nodes[(round + 1) % 3], &source).await;
            blocked.insert(source);
        }
        held.poll_until(nodes[(round * 2 + round / 5) % 3], &key, &blocked).await;
    }

    // The bouncer's coordinator stops after a decision was lifted. Another coordinator continues with the same key.
    block(&cluster, nodes[2], "203.0.113.20").await;
    block(&cluster, nodes[2], "203.0.113.21").await;
    blocked.extend(["203.0.113.20", "203.0.113.21"].map(str::to_owned));
    held.poll_until(nodes[0], &key, &blocked).await;
    blocked.remove("203.0.113.20");
    unblock(&cluster, nodes[2], "203.0.113.20").await;
    let owner = cluster.owner.clone();
    let _files = cluster.stop().await;
    let address = second.running.agents.to_string();
    let mut admin = AdminServiceClient::new(connect(&owner, &address).await);
    let all = ListDecisionsRequest { linearizable: true, ..ListDecisionsRequest::default() };
    eventually("the remaining two coordinators have a leader", || {
        let (mut admin, all) = (admin.clone(), all.clone());
        async move { admin.list_decisions(all).await.is_ok() }
    })
    .await;
    held.poll_until(&second.running, &key, &blocked).await;

    // A key that is deleted through one coordinator is refused by the others.
    let remove = RemoveBouncerRequest { name: "web-1".into() };
    admin.remove_bouncer(remove).await.unwrap();
    eventually("the other coordinator refuses the key", || async {
        get(third.running.bouncers.unwrap(), "/v1/decisions", &key).await.0 == 403
    })
    .await;

    // A coordinator without a majority cannot know what the others have decided. A bouncer that starts gets what it
    // knows, and one that is running gets no changes.
    let add = AddBouncerRequest { name: "web-2".into(), ports: String::new(), key_sha256: Vec::new() };
    let key = admin.add_bouncer(add).await.unwrap().into_inner().key;
    let alone = third.running.bouncers.unwrap();
    eventually("the new key is known", || async { get(alone, "/v1/decisions", &key).await.0 == 200 }).await;
    let FurtherCoordinator { running, drain } = second;
    drain.start();
    running.finished().await.unwrap();
    assert_eq!(stream(alone, false, &key).await, (vec![], vec![]));
    let (new, deleted) = stream(alone, true, &key).await;
    assert!(new.contains(&"203.0.113.21".to_owned()), "{new:?}");
    assert!(deleted.contains(&"203.0.113.20".to_owned()), "{deleted:?}");
    third.drain.start();
    third.running.finished().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_without_a_majority_since_its_start_gives_bouncers_no_list() {
    let cluster = Cluster::start().await;
    let key = add_bouncer(&cluster, "web-1").await;
    block(&cluster, &cluster.running, "203.0.113.1").await;
    let requests = ["/v1/decisions/stream?startup=true", "/v1/decisions", "/v1/decisions?ip=203.0.113.1"];
    let refuses = async |node: &Running| {
        for request in requests {
            let (status, body) = get(node.bouncers.unwrap(), request, &key).await;
            assert_eq!(status, 503, "{request}: {body}");
        }
    };

    let (FurtherCoordinator { running, drain }, request) = join_coordinator(&cluster, "second").await;
    refuses(&running).await;
    add(&cluster, &request).await;
    eventually("the new coordinator has caught up", || async {
        get(running.bouncers.unwrap(), "/v1/decisions", &key).await.0 == 200
    })
    .await;
    assert_eq!(stream(running.bouncers.unwrap(), true, &key).await.0, ["203.0.113.1"]);

    // After a power cut one coordinator starts alone and cannot know what the other decided.
    drain.start();
    running.finished().await.unwrap();
    let files = cluster.stop().await;
    let drain = Drain::new();
    let alone = run_node(&files.path().join("second"), drain.clone()).await;
    refuses(&alone).await;
    drain.start();
    alone.finished().await.unwrap();
}
