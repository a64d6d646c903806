//! Tests whole relays with a cluster and channels on loopback, and the text of attackers in messages.

mod certificates;
mod channels;
mod chats;
mod reports;

use super::*;
use crate::{
    app,
    config::RelayConfig,
    output::WebhookConfig,
    testing::{Response, Server, cluster::Cluster},
};
use netguard_client::{endpoints::Endpoints, identity::Identity};
use netguard_core::{
    alert::{Alert, AlertId, Basis, Concern, MessageState},
    event::Severity,
};
use netguard_daemon::config::HumanDuration;
use netguard_proto::v1::relay_request::Action;
use netguard_testkit::waiting::eventually;
use serde_json::Value;
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// Time limit for each step, far more than it needs on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
/// Longer than the pause between two messages about the same kind.
const PAUSE: Duration = Duration::from_secs(301);

/// Returns an open alert of a host.
pub(super) fn problem(id: u64, kind: &str, summary: &str) -> Alert {
    let at = now();
    Alert {
        id: AlertId(id),
        kind: kind.to_owned(),
        concern: Concern::Host("web-1".to_owned()),
        severity: Severity::Warning,
        summary: summary.to_owned(),
        sources: 0,
        named_sources: Vec::new(),
        first_at: at,
        last_at: at,
        basis: Basis::Condition,
        ends_at: None,
        version: 1,
        audible_version: 1,
        acknowledged: None,
        ended: None,
    }
}

/// Returns a channel to a web server on loopback.
fn hook(name: &str, server: &Server, after: Option<Duration>) -> ChannelConfig {
    let webhook = WebhookConfig { url: Some(server.url("/hook")), ..WebhookConfig::default() };
    ChannelConfig {
        name: Some(name.to_owned()),
        severity: None,
        kinds: Vec::new(),
        hosts: Vec::new(),
        after: after.map(HumanDuration),
        template: None,
        report: None,
        report_at: None,
        alerts: true,
        target: Target::Webhook(webhook),
    }
}

fn configure(cluster: &Cluster, id: &str, alerts: Vec<ChannelConfig>) -> (RelayConfig, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    cluster.enrol(id, directory.path());
    let config = RelayConfig {
        coordinators: vec![cluster.address.to_string()],
        data_dir: directory.path().to_owned(),
        metrics: "127.0.0.1:0".parse().unwrap(),
        alerts,
        ..RelayConfig::default()
    };
    (config, directory)
}

/// Returns the id of each message, and whether it says that its first alert is over.
fn messages(server: &Server) -> Vec<(String, bool)> {
    let read = |request: &crate::testing::Request| {
        let message: Value = serde_json::from_slice(&request.body).unwrap();
        let is_over = message["alerts"][0]["over"].as_bool().unwrap();
        (request.header("webhook-id").to_owned(), is_over)
    };
    server.received().iter().map(read).collect()
}

async fn accepting() -> Server {
    Server::start(|_| Some(Response::status(200))).await
}

#[test]
fn the_daily_notice_reaches_a_default_channel_and_no_escalation() {
    let notice =
        Alert { severity: Severity::Notice, ..problem(1, netguard_core::alert::ACTIVITY_TO_REVIEW, "") };
    let gets = |change: fn(&mut ChannelConfig)| {
        let mut channel = ChannelConfig {
            name: None,
            severity: None,
            kinds: Vec::new(),
            hosts: Vec::new(),
            after: None,
            template: None,
            report: None,
            report_at: None,
            alerts: true,
            target: Target::Webhook(WebhookConfig::default()),
        };
        change(&mut channel);
        channel.route().matches(&notice) && channel.takes_reviews()
    };
    assert!(gets(|_| {}) && gets(|it| it.kinds = vec!["beacon".to_owned()]));
    assert!(!gets(|it| it.severity = Some(Severity::Warning)));
    assert!(!gets(|it| it.after = Some(HumanDuration(PAUSE))));
}

#[tokio::test]
async fn the_end_of_an_alert_reaches_its_channels_also_from_another_relay() {
    let (cluster, target) = (Cluster::start().await, accepting().await);
    let (config, _first) = configure(&cluster, "relay-1", vec![hook("hook", &target, None)]);
    // Its own runtime can end at any moment, like a process.
    let killed = Runtime::new().unwrap();
    killed.spawn(async move { app::run(config, Drain::new()).await.unwrap() }).await.unwrap();
    cluster.record("agent_gone", "web-1", false);
    let delivered = || {
        let ledger = cluster.ledger();
        ledger.sent_messages().about(AlertId(1), "hook").and_then(|sent| sent.delivered)
    };
    eventually("the message is recorded as delivered", || delivered().is_some()).await;
    killed.shutdown_background();

    let (config, _second) = configure(&cluster, "relay-2", vec![hook("hook", &target, None)]);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    cluster.end_lease();
    cluster.record("agent_gone", "web-1", true);
    cluster.advance(PAUSE);
    eventually("the end is recorded", || delivered().is_some_and(|sent| sent.is_over)).await;
    let received = messages(&target);
    assert_eq!(received.iter().map(|(_, is_over)| *is_over).collect::<Vec<_>>(), [false, true]);
    assert_ne!(received[0].0, received[1].0);
    drain.start();
}

#[tokio::test]
async fn a_message_about_a_new_alert_is_sent_without_another_command() {
    let (cluster, target) = (Cluster::start().await, accepting().await);
    let (config, _directory) = configure(&cluster, "relay-1", vec![hook("hook", &target, None)]);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    let is_delivered = |id| {
        let ledger = cluster.ledger();
        ledger.sent_messages().about(AlertId(id), "hook").is_some_and(|sent| sent.delivered.is_some())
    };
    cluster.record("breaker", "web-1", false);
    eventually("the relay sends", || is_delivered(1)).await;
    eventually("the cluster knows the channel", || !cluster.ledger().alert_routes().is_empty()).await;
    let begun = cluster.begun_messages();
    cluster.record("agent_gone", "web-1", false);
    eventually("the second message is recorded as delivered", || is_delivered(2)).await;
    assert_eq!((target.received().len(), cluster.begun_messages()), (2, begun));
    drain.start();
}

#[tokio::test]
async fn a_message_that_perhaps_did_not_arrive_is_sent_again_under_the_same_id() {
    let attempts = AtomicUsize::new(0);
    let answer = move |_: &_| match attempts.fetch_add(1, Relaxed) {
        0 => Some(Response::status(500)),
        // This answer does not prove that the first attempt failed.
        1 => Some(Response(429, "retry-after: 1\r\n", String::new())),
        _ => Some(Response::status(200)),
    };
    let (cluster, target) = (Cluster::start().await, Server::start(answer).await);
    let (config, _directory) = configure(&cluster, "relay-1", vec![hook("hook", &target, None)]);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    cluster.record("breaker", "web-1", false);
    eventually("the message arrives", || target.received().len() == 3).await;
    let received = messages(&target);
    assert!(received.iter().all(|message| *message == received[0]), "{received:?}");
    assert_eq!(received[0].0, "prod.hook.breaker.1");
    drain.start();
}

#[tokio::test]
async fn a_busy_channel_gets_an_alert_once_after_the_pause_that_it_requested() {
    let attempts = AtomicUsize::new(0);
    let answer = move |_: &crate::testing::Request| match attempts.fetch_add(1, Relaxed) {
        0 => Some(Response(429, "retry-after: 1\r\n", String::new())),
        _ => Some(Response::status(200)),
    };
    let (cluster, target) = (Cluster::start().await, Server::start(answer).await);
    let (config, _directory) = configure(&cluster, "relay-1", vec![hook("hook", &target, None)]);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    cluster.record("breaker", "web-1", false);
    let is_delivered = || {
        let ledger = cluster.ledger();
        ledger.sent_messages().about(AlertId(1), "hook").is_some_and(|sent| sent.delivered.is_some())
    };
    eventually("the message is recorded as delivered", is_delivered).await;
    assert_eq!(target.received().len(), 2);
    drain.start();
}

#[tokio::test]
async fn a_channel_that_fails_for_a_minute_passes_its_alerts_on() {
    let failing = Server::start(|_| Some(Response::status(500))).await;
    let (cluster, second) = (Cluster::start().await, accepting().await);
    let later = Some(Duration::from_secs(3_600));
    let channels = vec![hook("first", &failing, None), hook("second", &second, later)];
    let (config, _directory) = configure(&cluster, "relay-1", channels);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    cluster.record("agent_gone", "web-1", false);
    eventually("the first channel is tried", || !failing.received().is_empty()).await;
    assert!(second.received().is_empty());
    cluster.advance(Duration::from_secs(61));
    eventually("the second channel has the alert", || {
        let ledger = cluster.ledger();
        let message = ledger.sent_messages().message("second", "agent_gone");
        message.is_some_and(|message| message.state == MessageState::Delivered)
    })
    .await;
    // Events from now on are sent without waiting for another minute.
    cluster.record("agent_gone", "web-2", false);
    cluster.advance(PAUSE);
    eventually("it gets the next alert", || second.received().len() == 2).await;
    drain.start();
}

#[tokio::test]
async fn an_admin_can_test_a_channel() {
    let (cluster, target) = (Cluster::start().await, accepting().await);
    let (config, _directory) = configure(&cluster, "relay-1", vec![hook("hook", &target, None)]);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    let request = cluster.request(Action::TestChannel, "hook");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    assert!(!cluster.answer(request).unwrap().has_failed);
    let message: Value = serde_json::from_slice(&target.received()[0].body).unwrap();
    assert_eq!((&message["test"], &message["alerts"]), (&Value::Bool(true), &Value::Array(vec![])));
    let request = cluster.request(Action::TestChannel, "other");
    eventually("the relay answers", || cluster.answer(request).is_some()).await;
    assert!(cluster.answer(request).unwrap().text.contains("no channel other"));
    drain.start();
}

#[tokio::test]
async fn a_relay_that_loses_the_cluster_says_so_and_says_when_it_is_back() {
    let target = accepting().await;
    let (state, contact) = watch::channel(Contact::Reached);
    let names = ("prod".to_owned(), "relay-1".to_owned());
    let later = hook("later", &target, Some(Duration::from_secs(60)));
    tokio::spawn(unreachable::run(
        vec![hook("hook", &target, None), later],
        names,
        Installation::default(),
        contact,
    ));
    state.send_replace(Contact::Lost);
    eventually("it says so", || !target.received().is_empty()).await;
    state.send_replace(Contact::Reached);
    eventually("it says that it is over", || target.received().len() == 2).await;
    let received = messages(&target);
    assert_eq!((received[0].1, received[1].1), (false, true));
    let text = String::from_utf8(target.received()[0].body.clone()).unwrap();
    assert!(text.contains("relay-1") && text.contains("cluster_unreachable"), "{text}");
}

#[tokio::test]
async fn a_second_outage_is_reported_while_the_end_of_the_first_one_cannot_be_sent() {
    // The server accepts the first message, never answers the second one, and accepts the third.
    let messages_so_far = AtomicUsize::new(0);
    let answer = move |_: &_| match messages_so_far.fetch_add(1, Relaxed) {
        1 => None,
        _ => Some(Response::status(200)),
    };
    let target = Server::start(answer).await;
    let (state, contact) = watch::channel(Contact::Lost);
    let names = ("prod".to_owned(), "relay-1".to_owned());
    tokio::spawn(unreachable::run(
        vec![hook("hook", &target, None)],
        names,
        Installation::default(),
        contact,
    ));
    eventually("the first outage is reported", || target.received().len() == 1).await;
    state.send_replace(Contact::Reached);
    eventually("its end is being sent", || target.received().len() == 2).await;
    state.send_replace(Contact::Lost);
    eventually("the second outage is reported", || target.received().len() == 3).await;
    let are_over: Vec<_> = messages(&target).into_iter().map(|(_, is_over)| is_over).collect();
    assert_eq!(are_over, [false, true, false]);
}

#[tokio::test]
async fn hanging_channels_do_not_delay_the_others() {
    let (cluster, working) = (Cluster::start().await, accepting().await);
    let (mut channels, mut hanging) = (Vec::new(), Vec::new());
    for number in 0..4 {
        let server = Server::start(|_| None).await;
        channels.push(hook(&format!("hanging-{number}"), &server, None));
        hanging.push(server);
    }
    channels.push(hook("working", &working, None));
    let (config, _directory) = configure(&cluster, "relay-1", channels);
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    // Each kind has a message of its own.
    for number in 0..30 {
        cluster.record(&format!("problem_{number}"), "web-1", false);
    }
    eventually("the working channel has all alerts", || working.received().len() == 30).await;
    drain.start();
}

#[tokio::test]
async fn contact_is_lost_when_no_coordinator_answers() {
    let cluster = Cluster::start().await;
    let directory = tempfile::tempdir().unwrap();
    cluster.enrol("relay-1", directory.path());
    let identity = Identity::load(&directory.path().join("identity")).unwrap();
    let (_renewed, identity) = watch::channel(Arc::new(identity));
    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    for (address, expected) in [(closed, Contact::Lost), (cluster.address, Contact::Reached)] {
        let endpoints = Endpoints::new(vec![address.to_string()]).unwrap();
        let coordinators = Coordinators::new(endpoints, identity.clone());
        let (updates, mut received) = mpsc::channel(4);
        let (state, mut contact) = watch::channel(Contact::default());
        let patience = if expected == Contact::Lost { Duration::from_millis(1) } else { DEADLINE };
        tokio::select! {
            () = contact::follow(&coordinators, WatchAlertsRequest::default(), updates, state, patience) => panic!("it ended"),
            () = async { while received.recv().await.is_some() {} } => panic!("it ended"),
            reached = contact.wait_for(|state| *state == expected) => assert!(reached.is_ok()),
        }
    }
}

#[tokio::test]
async fn the_heartbeat_calls_its_address_only_while_the_cluster_is_reached() {
    let target = accepting().await;
    let config = HeartbeatConfig { url: Some(target.url("/ping")), ..HeartbeatConfig::default() };
    let (state, contact) = watch::channel(Contact::Lost);
    let calls = tokio::spawn(heartbeat::run(Some(config), contact, Conditions::default()));
    tokio::task::yield_now().await;
    assert!(target.received().is_empty());
    state.send_replace(Contact::Reached);
    eventually("the address is called", || !target.received().is_empty()).await;
    assert_eq!(target.received()[0].line, "GET /ping");
    calls.abort();
}
