//! Tests whole relays with a cluster and a web server on loopback: a killed relay, hand-over, refused events,
//! requests of admins.

use super::*;
use crate::{
    config::{OutputConfig, Target},
    output::{SyslogConfig, WebhookConfig},
    testing::{Request, Response, Server, cluster::Cluster},
};
use netguard_daemon::config::HumanDuration;
use netguard_proto::v1::{output_activity::State, relay_request::Action};
use netguard_testkit::waiting::eventually;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tempfile::TempDir;
use tokio::{io::AsyncReadExt as _, net::TcpListener, runtime::Runtime};

/// Time limit for each step, far more than it needs on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);

/// Returns the ids of the events in a request.
fn ids(request: &Request) -> Vec<String> {
    let events: Vec<Value> = serde_json::from_slice(&request.body).unwrap();
    events.iter().map(|event| event["event_id"].as_str().unwrap().to_owned()).collect()
}

/// Returns the number of arrivals of each event, without test events.
fn arrived(target: &Server) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for id in target.received().iter().flat_map(ids) {
        *counts.entry(id).or_default() += 1;
    }
    counts
}

fn all(count: usize) -> BTreeSet<String> {
    (1..=count).map(|number| format!("{number}.1")).collect()
}

/// Enrols a relay whose output `hook` begins with the first event.
fn configure(cluster: &Cluster, id: &str, target: &Server) -> (RelayConfig, TempDir) {
    let webhook =
        WebhookConfig { url: Some(target.url("/hook")), max_events: 10, ..WebhookConfig::default() };
    configure_output(cluster, id, Target::Webhook(webhook))
}

fn configure_output(cluster: &Cluster, id: &str, target: Target) -> (RelayConfig, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    cluster.enrol(id, directory.path());
    let output = OutputConfig {
        name: Some("hook".to_owned()),
        from: Some(HumanDuration(Duration::from_secs(3_600))),
        types: Vec::new(),
        target,
    };
    let config = RelayConfig {
        coordinators: vec![cluster.address.to_string()],
        data_dir: directory.path().to_owned(),
        metrics: "127.0.0.1:0".parse().unwrap(),
        outputs: vec![output],
        ..RelayConfig::default()
    };
    (config, directory)
}

#[tokio::test]
async fn after_a_relay_was_killed_the_next_one_sends_the_rest() {
    let (cluster, target) = (Cluster::start().await, Server::start(|_| Some(Response::status(200))).await);
    let (config, _first) = configure(&cluster, "relay-1", &target);
    // Its own runtime can end at any moment, like a process.
    let killed = Runtime::new().unwrap();
    let drain = Drain::new();
    let starting = killed.spawn({
        let drain = drain.clone();
        async move { run(config, drain).await.unwrap() }
    });
    starting.await.unwrap();
    cluster.emit(300);
    eventually("some events arrive", || arrived(&target).len() >= 100).await;
    killed.shutdown_background();
    let reported = cluster.output("hook").next;

    let (config, _second) = configure(&cluster, "relay-2", &target);
    let drain = Drain::new();
    run(config, drain.clone()).await.unwrap();
    cluster.emit(200);
    assert_eq!(cluster.holder().as_deref(), Some("relay-1"), "the lease has not ended");
    cluster.end_lease();
    eventually("all events arrive", || arrived(&target).len() == 500).await;
    let counts = arrived(&target);
    assert_eq!(counts.keys().cloned().collect::<BTreeSet<_>>(), all(500));
    let repeated = counts.iter().filter(|(_, count)| **count > 1).map(|(id, _)| id.clone());
    assert!(repeated.collect::<BTreeSet<_>>().is_disjoint(&all(reported)), "{counts:?}");
    drain.start();
}

#[tokio::test]
async fn a_relay_that_stops_hands_over_at_once_and_no_event_comes_twice() {
    let (cluster, target) = (Cluster::start().await, Server::start(|_| Some(Response::status(200))).await);
    let (config, _first) = configure(&cluster, "relay-1", &target);
    let (first, second) = (Drain::new(), Drain::new());
    run(config, first.clone()).await.unwrap();
    eventually("the first relay sends", || cluster.holder().is_some()).await;
    let (config, _second) = configure(&cluster, "relay-2", &target);
    run(config, second.clone()).await.unwrap();
    cluster.emit(100);
    eventually("some events arrive", || arrived(&target).len() >= 20).await;
    first.start();
    assert_eq!(first.finish(DEADLINE).await, Ok(()));
    cluster.emit(100);
    eventually("all events arrive", || arrived(&target).len() == 200).await;
    assert!(arrived(&target).values().all(|count| *count == 1), "{:?}", arrived(&target));
    eventually("the position is stored", || cluster.output("hook").next == 200).await;
    assert_eq!(cluster.output("hook").delivered, 200);
    second.start();
}

#[tokio::test]
async fn a_refused_event_is_listed_with_its_reason_and_can_be_sent_again() {
    let cluster = Cluster::start().await;
    let is_strict = Arc::new(AtomicBool::new(true));
    let strict = is_strict.clone();
    let target = Server::start(move |request| {
        let has_bad = ids(request).iter().any(|id| id == "7.1");
        let refusal = Response(400, "", "no field `n`".to_owned());
        Some(if has_bad && strict.load(Relaxed) { refusal } else { Response::status(200) })
    })
    .await;
    let (config, _directory) = configure(&cluster, "relay-1", &target);
    let drain = Drain::new();
    run(config, drain.clone()).await.unwrap();
    cluster.emit(30);
    eventually("all others are finished", || cluster.output("hook").next == 30).await;
    let stored = cluster.output("hook");
    let refused: Vec<_> = stored.refused.keys().map(String::as_str).collect();
    assert_eq!((stored.delivered, refused), (29, vec!["7.1"]));
    assert!(stored.refused["7.1"].contains("no field `n`"), "{stored:?}");

    is_strict.store(false, Relaxed);
    let request = cluster.request(Action::Retry, "hook");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    let answer = cluster.answer(request).unwrap();
    assert_eq!((answer.text.as_str(), answer.has_failed), ("1 event delivered, 0 refused again", false));
    eventually("it is not listed any more", || cluster.output("hook").refused.is_empty()).await;
    drain.start();
}

#[tokio::test]
async fn refused_events_that_a_target_never_accepts_can_be_removed_from_the_list() {
    let cluster = Cluster::start().await;
    let target = Server::start(|_| Some(Response::status(400))).await;
    let (config, _directory) = configure(&cluster, "relay-1", &target);
    let drain = Drain::new();
    run(config, drain.clone()).await.unwrap();
    cluster.emit(3);
    eventually("all are refused", || cluster.output("hook").refused.len() == 3).await;
    let request = cluster.request(Action::Forget, "hook");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    assert_eq!(cluster.answer(request).unwrap().text, "3 refused events are no longer listed");
    eventually("none is listed", || cluster.output("hook").refused.is_empty()).await;
    assert_eq!(cluster.output("hook").delivered, 0);
    drain.start();
}

#[tokio::test]
async fn an_output_without_valid_credentials_pauses_and_admins_can_test_and_replay_it() {
    let cluster = Cluster::start().await;
    let is_closed = Arc::new(AtomicBool::new(true));
    let closed = is_closed.clone();
    let status = move |_: &Request| Some(Response::status(if closed.load(Relaxed) { 401 } else { 200 }));
    let target = Server::start(status).await;
    let (config, _directory) = configure(&cluster, "relay-1", &target);
    let drain = Drain::new();
    run(config, drain.clone()).await.unwrap();
    cluster.emit(5);
    eventually("it pauses", || cluster.output("hook").activity.state() == State::Paused).await;
    assert!(cluster.output("hook").activity.why.contains("check the credentials"));
    let request = cluster.request(Action::TestOutput, "hook");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    assert!(cluster.answer(request).unwrap().has_failed);

    is_closed.store(false, Relaxed);
    let request = cluster.request(Action::Replay, "hook");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    eventually("all events arrive", || cluster.output("hook").delivered == 5).await;
    assert_eq!(cluster.output("hook").activity.state(), State::Sending);
    let request = cluster.request(Action::TestOutput, "other");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    assert!(cluster.answer(request).unwrap().text.contains("no output other"));
    drain.start();
}

#[tokio::test]
async fn a_restarted_syslog_server_gets_what_it_had_not_read() {
    let cluster = Cluster::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("tcp://{}", listener.local_addr().unwrap());
    let received = Arc::new(Mutex::new(Vec::new()));
    let log = received.clone();
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read_exact(&mut [0; 10]).await.unwrap();
        // The server closes the connection here, and then accepts others.
        drop(stream);
        while let Ok((mut stream, _)) = listener.accept().await {
            while let Ok(byte) = stream.read_u8().await {
                log.lock().unwrap().push(byte);
            }
        }
    });
    let syslog = SyslogConfig { url, ..SyslogConfig::default() };
    let (config, _directory) = configure_output(&cluster, "relay-1", Target::Syslog(syslog));
    let drain = Drain::new();
    run(config, drain.clone()).await.unwrap();
    cluster.emit(50);
    let have_arrived = || {
        let text = String::from_utf8_lossy(&received.lock().unwrap()).into_owned();
        all(50).iter().all(|id| text.contains(&format!("event_id=\"{id}\"")))
    };
    eventually("all events arrive", have_arrived).await;
    eventually("they count as delivered", || cluster.output("hook").delivered == 50).await;
    assert_eq!(cluster.output("hook").next, 50);
    drain.start();
    server.abort();
}
