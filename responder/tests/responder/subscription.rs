//! Tests a complete responder with coordinators that the test controls, over real mutual TLS.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::cluster::{Ca, Coordinator, PATIENCE, block, delta, digest, enrol, part, send};
use netguard_core::change::Entry;
use netguard_daemon::{crypto, drain::Drain};
use netguard_proto::v1::{self, push};
use netguard_responder::{
    app::{self, Running},
    config::{BackendKind, ResponderConfig},
};
use std::{net::SocketAddr, path::Path};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

async fn responder(ca: &Ca, data_dir: &Path, coordinators: &[SocketAddr], drain: &Drain) -> Running {
    enrol(ca, data_dir);
    let config = ResponderConfig {
        coordinators: coordinators.iter().map(ToString::to_string).collect(),
        backend: BackendKind::Memory,
        data_dir: data_dir.to_owned(),
        metrics: "127.0.0.1:0".parse().unwrap(),
        ..ResponderConfig::default()
    };
    app::run(config, drain.clone()).await.unwrap()
}

#[tokio::test]
async fn a_responder_resumes_after_losses_gaps_and_differing_digests() {
    let ca = Ca::new();
    let data_dir = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    let mut first = Coordinator::start(&ca).await;
    // There is only one coordinator, so the responder always returns to it.
    let running = responder(&ca, data_dir.path(), &[first.address], &drain).await;
    let (request, pushes) = first.subscription().await;
    assert_eq!(
        (request.from_revision, request.ledger_id.as_str(), request.backend.as_str()),
        (0, "", "memory")
    );

    let [a, b, c] = [block("198.51.100.1"), block("2001:db8::/48"), block("198.51.100.3")];
    send(&pushes, part(7, std::slice::from_ref(&a), false)).await;
    send(&pushes, part(7, std::slice::from_ref(&b), true)).await;
    assert_eq!(first.report(|report| report.effective_revision == 7).await.entries, 2);
    assert!(running.ready.is_ready());
    send(&pushes, delta(7, &c)).await;
    let held = [a.clone(), b.clone(), c.clone()];
    send(&pushes, digest(8, &held)).await;
    let report = first.report(|report| report.digest_revision == 8).await;
    assert!(report.digest_equal && report.effective_revision == 8, "{report:?}");
    assert!(report.not_effective.is_empty(), "{report:?}");

    // The stream ends, and the next one continues at the same revision.
    drop(pushes);
    let (request, pushes) = first.subscription().await;
    assert_eq!((request.from_revision, request.ledger_id.as_str()), (8, "ledger"));
    first.report(|report| report.effective_revision == 8).await;

    // After a gap, the responder requests a snapshot that is not older than its own revision.
    send(&pushes, delta(9, &c)).await;
    let (request, pushes) = first.subscription().await;
    assert_eq!((request.from_revision, request.ledger_id.as_str(), request.at_least), (0, "ledger", 8));
    send(&pushes, part(10, &held, true)).await;
    first.report(|report| report.effective_revision == 10).await;

    // A different digest is reported, and causes a new snapshot.
    send(&pushes, digest(10, &held[..2])).await;
    assert!(!first.report(|report| report.digest_revision == 10).await.digest_equal);
    let (request, pushes) = first.subscription().await;
    assert_eq!(request.from_revision, 0);
    drop(pushes);
    drain.start();
    first.stop();
}

#[tokio::test]
async fn a_snapshot_is_requested_even_if_pushes_keep_arriving() {
    let ca = Ca::new();
    let data_dir = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    let mut coordinator = Coordinator::start(&ca).await;
    responder(&ca, data_dir.path(), &[coordinator.address], &drain).await;
    let (_, pushes) = coordinator.subscription().await;
    let entry = block("198.51.100.1");
    send(&pushes, part(7, std::slice::from_ref(&entry), true)).await;
    let push_after_gap = || v1::Push { of: Some(delta(9, &entry)), ..v1::Push::default() };
    let push_until_the_stream_ends = async { while pushes.send(Ok(push_after_gap())).await.is_ok() {} };
    let ((), (request, _)) = tokio::join!(push_until_the_stream_ends, coordinator.subscription());
    assert_eq!((request.from_revision, request.at_least), (0, 7));
    drain.start();
}

#[tokio::test]
async fn a_responder_changes_to_another_coordinator_if_its_own_stops() {
    let ca = Ca::new();
    let data_dir = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    let mut coordinators = [Coordinator::start(&ca).await, Coordinator::start(&ca).await];
    let addresses = [coordinators[0].address, coordinators[1].address];
    let running = responder(&ca, data_dir.path(), &addresses, &drain).await;
    let [one, other] = &mut coordinators;
    let (chosen, (_, pushes)) = tokio::select! {
        subscription = one.subscription() => (0, subscription),
        subscription = other.subscription() => (1, subscription),
    };
    send(&pushes, part(3, &[block("198.51.100.1")], true)).await;
    coordinators[chosen].report(|report| report.effective_revision == 3).await;

    // The coordinator closes its listener, and the stream ends.
    coordinators[chosen].stop();
    drop(pushes);
    let (request, pushes) = coordinators[1 - chosen].subscription().await;
    assert_eq!((request.from_revision, request.ledger_id.as_str()), (3, "ledger"));
    send(&pushes, delta(3, &block("198.51.100.2"))).await;
    let report = coordinators[1 - chosen].report(|report| report.effective_revision == 4).await;
    assert_eq!(report.entries, 2);
    assert!(running.status.borrow().connected);
    drain.start();
}

#[tokio::test]
async fn unknown_items_of_newer_coordinators_are_ignored_and_reported() {
    let ca = Ca::new();
    let data_dir = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    let mut coordinator = Coordinator::start(&ca).await;
    let running = responder(&ca, data_dir.path(), &[coordinator.address], &drain).await;
    let (_, pushes) = coordinator.subscription().await;
    let [a, b, c, d] = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"].map(block);
    let unknown = |entry: &Entry, decision: u8, change: fn(&mut v1::Entry)| {
        let mut wire = v1::Entry::from(entry.clone());
        wire.decision_id = vec![decision; 16];
        change(&mut wire);
        wire
    };

    // An entry with an unknown verb. The cluster's digest includes it, and is equal except for this entry.
    let verb = unknown(&c, 3, |entry| entry.verb = 77);
    let entries = vec![a.clone().into(), b.clone().into(), verb];
    let snapshot = v1::SnapshotPart {
        ledger_id: "ledger".into(),
        revision: 7,
        entries,
        last: true,
        ..Default::default()
    };
    send(&pushes, push::Of::Snapshot(snapshot.clone())).await;
    for _ in 0..2 {
        send(&pushes, digest(7, &[a.clone(), b.clone(), c.clone()])).await;
        let report = coordinator.report(|report| report.digest_revision == 7).await;
        assert_eq!((report.digest_equal, report.effective_revision, report.entries), (true, 7, 2));
        assert_eq!(report.left_out_decisions, [[3; 16]]);
    }
    let is_old = |condition: &v1::Condition| {
        condition.name == "version.old" && condition.what.contains("does not understand 1 items")
    };
    coordinator.report(|report| report.conditions.iter().any(is_old)).await;

    // An unknown requirement, target and kind of change. The known entry that such an entry replaces is
    // removed.
    let needs = unknown(&a, 1, |entry| entry.needs = 1 << 9);
    let target = unknown(&c, 4, |entry| entry.target = Some(v1::Target::default()));
    let put = |entry| v1::Change { of: Some(v1::change::Of::Put(entry)) };
    let changes = vec![v1::Change { of: None }, put(needs), put(target), put(d.clone().into())];
    let delta = v1::Delta { previous: 7, revision: 8, changes, ..Default::default() };
    send(&pushes, push::Of::Delta(delta)).await;
    send(&pushes, digest(8, &[a.clone(), b.clone(), c.clone(), d.clone()])).await;
    let report = coordinator.report(|report| report.digest_revision == 8).await;
    assert_eq!((report.digest_equal, report.effective_revision, report.entries), (true, 8, 2));
    assert_eq!(report.left_out_decisions, [[3; 16], [1; 16], [4; 16]]);
    assert!(
        metrics(running.metrics)
            .await
            .contains("netguard_dropped_total{stage=\"subscription\",reason=\"unknown_change\"} 4")
    );

    // Other differences are still detected. The next snapshot may have unknown items again.
    send(&pushes, digest(8, &[b])).await;
    assert!(!coordinator.report(|report| report.digest_revision == 8).await.digest_equal);
    let (_, pushes) = coordinator.subscription().await;
    send(&pushes, push::Of::Snapshot(v1::SnapshotPart { revision: 9, ..snapshot })).await;
    send(&pushes, digest(9, &[a, c])).await;
    assert!(coordinator.report(|report| report.digest_revision == 9).await.digest_equal);
    drain.start();
}

async fn metrics(address: SocketAddr) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

#[tokio::test]
async fn a_responder_finds_a_coordinator_that_the_cluster_has_sent_after_its_own_is_gone() {
    let ca = Ca::new();
    let data_dir = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    let (mut old, mut new) = (Coordinator::start(&ca).await, Coordinator::start(&ca).await);
    responder(&ca, data_dir.path(), &[old.address], &drain).await;
    let (_, pushes) = old.subscription().await;
    let entries = [block("198.51.100.1")];
    let coordinators = vec![new.address.to_string()];
    let part = v1::Push { of: Some(part(3, &entries, true)), coordinators, ..v1::Push::default() };
    pushes.send(Ok(part)).await.unwrap();
    old.report(|report| report.effective_revision == 3).await;

    old.stop();
    drop(pushes);
    let (request, pushes) = new.subscription().await;
    assert_eq!(request.from_revision, 3);

    // It is still known after a restart.
    drain.start();
    drop(pushes);
    let config = ResponderConfig {
        coordinators: vec![old.address.to_string()],
        backend: BackendKind::Memory,
        data_dir: data_dir.path().to_owned(),
        metrics: "127.0.0.1:0".parse().unwrap(),
        ..ResponderConfig::default()
    };
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    new.subscription().await;
    drain.start();
}

#[tokio::test]
async fn without_an_identity_the_error_explains_how_to_enrol() {
    crypto::install();
    let data_dir = tempfile::tempdir().unwrap();
    let config = ResponderConfig {
        coordinators: vec!["127.0.0.1:1".into()],
        backend: BackendKind::Memory,
        data_dir: data_dir.path().to_owned(),
        ..ResponderConfig::default()
    };
    let error = app::run(config, Drain::new()).await.unwrap_err();
    assert!(format!("{error:#}").contains("netguard responder enroll"), "{error:#}");
}

#[tokio::test]
async fn a_restart_needs_no_snapshot_unless_the_stored_decisions_differ_or_are_damaged() {
    let (ca, data_dir) = (Ca::new(), tempfile::tempdir().unwrap());
    let start = async || {
        let (mut coordinator, drain) = (Coordinator::start(&ca).await, Drain::new());
        responder(&ca, data_dir.path(), &[coordinator.address], &drain).await;
        let (request, pushes) = coordinator.subscription().await;
        (coordinator, drain, (request.from_revision, request.restarted), pushes)
    };
    let held = [block("198.51.100.1"), block("2001:db8::/48"), block("198.51.100.3")];
    let (mut coordinator, drain, _, pushes) = start().await;
    send(&pushes, part(7, &held[..2], true)).await;
    coordinator.report(|report| report.effective_revision == 7).await;
    drain.start();
    drain.finish(PATIENCE).await.unwrap();

    let (mut coordinator, drain, from, pushes) = start().await;
    assert_eq!(from, (7, true));
    send(&pushes, delta(7, &held[2])).await;
    send(&pushes, digest(8, &held)).await;
    let first = coordinator.report(|_| true).await;
    assert_eq!((first.entries, first.digest_equal), (3, true), "nothing is enforced before the digest");
    drain.start();
    drain.finish(PATIENCE).await.unwrap();

    let (mut coordinator, drain, from, pushes) = start().await;
    assert_eq!(from, (8, true));
    send(&pushes, digest(8, &held[..1])).await;
    assert_eq!(coordinator.subscription().await.0.from_revision, 0);
    drain.start();
    drain.finish(PATIENCE).await.unwrap();

    let file = data_dir.path().join("decisions");
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[4] ^= 1;
    std::fs::write(&file, bytes).unwrap();
    let (_coordinator, drain, from, _pushes) = start().await;
    assert_eq!(from, (0, false));
    drain.start();
}
