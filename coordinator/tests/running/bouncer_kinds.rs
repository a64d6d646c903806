//! Tests what different kinds of bouncers require of an answer, with the requests that their source code makes.

use crate::{
    bouncers::{add_bouncer, block, get, raw, stream, unblock},
    cluster::{Cluster, TIMEOUT, eventually},
    multiple_coordinators::add_coordinator,
    outages::run_at,
};
use netguard_daemon::drain::Drain;
use netguard_proto::v1::{AddBouncerRequest, AllowlistEntry, BlockRequest, ImportEntry, ImportRequest, Verb};
use serde_json::Value;
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

const UNCHANGED: &str = r#"{"new":[],"deleted":[]}"#;

async fn block_for(cluster: &Cluster, prefix: &str, ttl_seconds: u64) {
    let request = BlockRequest { prefix: prefix.into(), ttl_seconds, ..BlockRequest::default() };
    cluster.owner().await.block(request).await.unwrap();
}

async fn answer(address: SocketAddr, query: &str, key: &str) -> Value {
    let (status, body) = get(address, &format!("/v1/decisions/stream{query}"), key).await;
    assert_eq!(status, 200, "{body}");
    serde_json::from_str(&body).unwrap()
}

/// Parses a duration as strictly as the Lua bouncer: whole numbers, the largest unit first, and nothing after them.
/// Returns seconds.
pub(crate) fn seconds(duration: &str) -> u64 {
    let mut rest = duration;
    let mut take = |unit: char| {
        let Some((number, after)) = rest.split_once(unit) else { return 0 };
        rest = after;
        number.parse::<u64>().unwrap_or_else(|_| panic!("{duration} is not a whole number"))
    };
    let seconds = take('h') * 3600 + take('m') * 60 + take('s');
    assert!(rest.is_empty(), "{duration}");
    seconds
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn durations_are_whole_seconds_for_bouncers_without_fractions() {
    let cluster = Cluster::start().await;
    let (address, key) = (cluster.running.bouncers.unwrap(), add_bouncer(&cluster, "nginx").await);
    for (source, ttl) in [("203.0.113.1", 30), ("203.0.113.2", 3_600), ("203.0.113.3", 30 * 86_400)] {
        block_for(&cluster, source, ttl).await;
        let (_, body) = get(address, &format!("/v1/decisions?ip={source}"), &key).await;
        let listed: Value = serde_json::from_str(&body).unwrap();
        let left = seconds(listed[0]["duration"].as_str().unwrap());
        assert!((ttl - 29..=ttl).contains(&left), "{left} of {ttl}");
    }
    // Also in the last second, the duration must be there: a missing one would mean "never ends".
    block_for(&cluster, "203.0.113.4", 1).await;
    eventually("the decision has ended", || async {
        let (_, body) = get(address, "/v1/decisions?ip=203.0.113.4", &key).await;
        let listed: Value = serde_json::from_str(&body).unwrap();
        assert!(listed[0].is_null() || listed[0]["duration"] == "1s", "{body}");
        listed.is_null()
    })
    .await;
}

/// After an error Traefik's plugin refuses every client, and the Python bouncer exits.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_a_bouncer_gets_no_error_and_later_all_changes() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let (address, key) = (cluster.running.bouncers.unwrap(), add_bouncer(&cluster, "traefik").await);
    block(&cluster, "203.0.113.1", Verb::Block).await;
    assert_eq!(stream(address, true, &key).await.0, ["203.0.113.1"]);
    block(&cluster, "203.0.113.2", Verb::Block).await;
    unblock(&cluster, "203.0.113.1").await;

    let peers = second.running.peers;
    second.drain.start();
    second.running.finished().await.unwrap();
    for _ in 0..3 {
        assert_eq!(get(address, "/v1/decisions/stream", &key).await, (200, UNCHANGED.to_owned()));
    }
    let drain = Drain::new();
    let back = run_at(&cluster.dir.path().join("second"), peers, drain.clone()).await;
    tokio::time::timeout(TIMEOUT, cluster.running.readiness.ready()).await.expect("there is no leader");
    eventually("the bouncer gets the changes", || async {
        let (new, deleted) = stream(address, false, &key).await;
        assert!(new.is_empty() == deleted.is_empty(), "the changes came separately");
        new == ["203.0.113.2"] && deleted == ["203.0.113.1"]
    })
    .await;
    drain.start();
    back.finished().await.unwrap();
}

/// `nginx -s reload` keeps the sources of the Lua bouncer, and a cache in Redis outlives Traefik's plugin.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bouncer_that_starts_gets_the_lifted_sources_too() {
    let cluster = Cluster::start().await;
    let (address, key) = (cluster.running.bouncers.unwrap(), add_bouncer(&cluster, "nginx").await);
    block(&cluster, "203.0.113.1", Verb::Block).await;
    block(&cluster, "203.0.113.2", Verb::Block).await;
    assert_eq!(stream(address, true, &key).await.1, [""; 0]);
    unblock(&cluster, "203.0.113.1").await;
    for _ in 0..2 {
        let changes = stream(address, true, &key).await;
        assert_eq!(changes, (vec!["203.0.113.2".to_owned()], vec!["203.0.113.1".to_owned()]));
    }
}

/// The firewall bouncer has a set for each origin, and removes a source only from the set of the origin in the message.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unblock_is_sent_for_every_origin_that_a_source_had() {
    let cluster = Cluster::start().await;
    let (address, key) = (cluster.running.bouncers.unwrap(), add_bouncer(&cluster, "web-1").await);
    let entry = ImportEntry { prefix: "203.0.113.1".into(), ttl_seconds: 3_600, ..ImportEntry::default() };
    let import = ImportRequest { entries: vec![entry], reason: "a list".into(), ..ImportRequest::default() };
    cluster.owner().await.import(import).await.unwrap();
    let origins = |answer: &Value, list: &str| {
        let of = |one: &Value| one["origin"].as_str().unwrap().to_owned();
        let mut origins: Vec<String> = answer[list].as_array().unwrap().iter().map(of).collect();
        origins.sort_unstable();
        origins
    };
    assert_eq!(origins(&answer(address, "?startup=true", &key).await, "new"), ["cscli-import"]);

    // An admin's block takes the source over from the import. It stays blocked, so no bouncer may remove it, whatever
    // it processes first.
    block_for(&cluster, "203.0.113.1", 7_200).await;
    let changes = answer(address, "", &key).await;
    assert_eq!((origins(&changes, "new"), origins(&changes, "deleted")), (vec!["cscli".to_owned()], vec![]));
    assert_eq!(answer(address, "?origins=cscli-import", &key).await["deleted"], Value::Array(vec![]));
    unblock(&cluster, "203.0.113.1").await;
    assert_eq!(origins(&answer(address, "", &key).await, "deleted"), ["cscli", "cscli-import"]);
    assert_eq!(origins(&answer(address, "?origins=cscli-import", &key).await, "deleted"), ["cscli-import"]);
}

/// In nftables mode the firewall bouncer keeps the first end time that it received.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_prolonged_block_is_sent_again_after_its_first_end_time() {
    let cluster = Cluster::start().await;
    let (address, key) = (cluster.running.bouncers.unwrap(), add_bouncer(&cluster, "web-1").await);
    for (source, seconds) in [("203.0.113.1", 6), ("203.0.113.2", 120)] {
        let begin = Instant::now();
        block_for(&cluster, source, seconds).await;
        let first_end = Instant::now() + Duration::from_secs(seconds);
        let mut responses = vec![stream(address, true, &key).await.0];
        block_for(&cluster, source, 3_600).await;
        for _ in 0..2 {
            responses.push(stream(address, false, &key).await.0);
        }
        // A machine may be too busy for all of this within the first few seconds.
        if seconds == 6 && begin.elapsed() >= Duration::from_secs(seconds) {
            continue;
        }
        let is_sent = |sources: &Vec<String>| sources.iter().any(|sent| sent == source);
        assert!(responses.iter().all(is_sent), "every change is sent twice: {responses:?}");
        tokio::time::sleep_until(first_end.into()).await;
        assert!(is_sent(&stream(address, false, &key).await.0));
        break;
    }
    eventually("the block is no longer sent", || async { stream(address, false, &key).await.0.is_empty() })
        .await;
}

/// Traefik's plugin always sends the key's header.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_key_is_refused() {
    let cluster = Cluster::start().await;
    let request = "GET /v1/decisions HTTP/1.1\r\nHost: x\r\nX-Api-Key:\r\nConnection: close\r\n\r\n";
    assert_eq!(raw(cluster.running.bouncers.unwrap(), request.as_bytes()).await.0, 403);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_gets_the_blocks_of_its_ports_and_the_prefixes_around_a_hole() {
    let cluster = Cluster::start().await;
    let (address, mut owner) = (cluster.running.bouncers.unwrap(), cluster.owner().await);
    let blocks = [("203.0.113.0/30", ""), ("203.0.113.7", "web"), ("203.0.113.8", "ssh")];
    for (prefix, ports) in blocks {
        owner
            .block(BlockRequest {
                prefix: prefix.into(),
                ports: ports.into(),
                verb: Verb::Block.into(),
                ..Default::default()
            })
            .await
            .unwrap();
    }
    let mut key = String::new();
    for (ports, count) in [("", 3), ("web", 2), ("443", 2), ("all", 1)] {
        key = owner
            .add_bouncer(AddBouncerRequest {
                name: format!("b{ports}"),
                ports: ports.into(),
                key_sha256: Vec::new(),
            })
            .await
            .unwrap()
            .into_inner()
            .key;
        assert_eq!(stream(address, true, &key).await.0, blocks.map(|(prefix, _)| prefix)[..count]);
    }
    assert_eq!(get(address, "/v1/decisions?ip=203.0.113.7", &key).await.1, "null");
    owner.add_allowlist(AllowlistEntry { prefix: "203.0.113.1".into(), ..Default::default() }).await.unwrap();
    let (new, deleted) = stream(address, false, &key).await;
    assert_eq!([new.join(" "), deleted.join(" ")], ["203.0.113.0 203.0.113.2/31", "203.0.113.0/30"]);
}
