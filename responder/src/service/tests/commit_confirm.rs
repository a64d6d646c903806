//! Tests of large changes, unreachable coordinators, and counters of stopped packets.

use super::*;
use crate::config::{Confirm, ResponderConfig};
use netguard_daemon::config::HumanDuration;
use tokio::net::TcpListener;

fn settings(change: impl FnOnce(&mut ResponderConfig)) -> CommitConfirm {
    let mut config = ResponderConfig {
        confirm: Confirm { elements: 3, within: HumanDuration(Duration::from_secs(1)), ..Confirm::default() },
        ..ResponderConfig::default()
    };
    change(&mut config);
    CommitConfirm::from_config(&config)
}

async fn listening() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

fn many() -> Vec<Change> {
    (11..=13).map(|n| Change::Put(block(&format!("192.0.2.{n}")))).collect()
}

#[tokio::test]
async fn a_large_change_that_cuts_off_the_coordinator_is_rolled_back_until_a_new_decision() {
    let (listener, address) = listening().await;
    let mut service = TestService::with(settings(|config| config.coordinators = vec![address])).await;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.report().await;
    // The coordinator's listener closes with the transaction.
    service.firewall.0.lock().await.closes_listener = Some(listener);
    service.delta(1, 5, 6, many()).await;
    let report = loop {
        let report = service.report().await;
        if !report.drift.is_empty() {
            break report;
        }
        assert!(report.not_effective.is_empty(), "{report:?}");
    };
    assert_eq!(report.effective_revision, 6);
    assert_eq!(report.not_effective.len(), 3);
    assert!(
        report.not_effective[0].why.starts_with("rolled back: no new connection to a coordinator"),
        "{report:?}"
    );
    assert!(report.drift[0].what.starts_with("3 new elements were rolled back"), "{report:?}");
    service.holds(&["block 192.0.2.1"]).await;
    // The elements stay out after other decisions and after a repair …
    service.delta(1, 6, 7, vec![Change::Put(block("192.0.2.2"))]).await;
    service.report().await;
    service.firewall.tamper(|actual| actual.elements.clear()).await;
    service.holds(&["block 192.0.2.1", "block 192.0.2.2"]).await;
    // … until there is a new decision about them.
    let renewed = Entry { revision: 8, ..block("192.0.2.12") };
    service.delta(1, 7, 8, vec![Change::Put(renewed)]).await;
    service.holds(&["block 192.0.2.1", "block 192.0.2.2", "block 192.0.2.12"]).await;
}

#[tokio::test]
async fn a_large_change_that_the_firewall_refused_at_first_is_rolled_back_too() {
    let (listener, address) = listening().await;
    let mut service = TestService::with(settings(|config| config.coordinators = vec![address])).await;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.report().await;
    service.firewall.0.lock().await.broken = true;
    service.delta(1, 5, 6, many()).await;
    while service.report().await.not_effective.is_empty() {}
    let mut firewall = service.firewall.0.lock().await;
    (firewall.broken, firewall.closes_listener) = (false, Some(listener));
    drop(firewall);
    let is_rolled_back = |report: &v1::EnforcementReport| {
        report.drift.iter().any(|drift| drift.what.starts_with("3 new elements were rolled back"))
    };
    while !is_rolled_back(&service.report().await) {}
    service.holds(&["block 192.0.2.1"]).await;
}

#[tokio::test]
async fn a_large_change_stays_if_everything_still_answers() {
    let (_listener, address) = listening().await;
    // A coordinator that did not answer before the change is not expected to answer after it.
    let mut service =
        TestService::with(settings(|config| config.coordinators = vec![address, "127.0.0.1:1".into()])).await;
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service.delta(1, 5, 6, many()).await;
    let wide = vec![Change::Put(block("198.0.0.0/8"))];
    service.delta(1, 6, 7, wide).await;
    while service.report().await.effective_revision < 7 {}
    let held = ["block 192.0.2.11", "block 192.0.2.12", "block 192.0.2.13", "block 198.0.0.0/8"];
    tokio::time::timeout(Duration::from_millis(1_500), async {
        loop {
            assert!(service.report().await.not_effective.is_empty());
        }
    })
    .await
    .unwrap_err();
    service.holds(&held).await;
}

#[tokio::test(start_paused = true)]
async fn without_the_cluster_blocks_last_to_their_end_in_the_firewall_and_for_proxies() {
    let mut service = TestService::start().await;
    let long = entry(Element::block("192.0.2.1".parse().unwrap()), 7 * 86_400);
    service.snapshot(1, 5, std::slice::from_ref(&long)).await;
    service.report().await;
    service.to_service.send(FromCluster::Lost { why: "test".into() }).await.unwrap();
    service.status.wait_for(|status| !status.connected).await.unwrap();

    tokio::time::advance(Duration::from_secs(2 * 86_400)).await;
    service.firewall.tamper(|actual| actual.elements.clear()).await;
    service.holds(&["block 192.0.2.1"]).await;
    let ends: Vec<_> = service.firewall.0.lock().await.memory.contents().elements.values().copied().collect();
    assert_eq!(ends, [long.expires_at]);
    let passes = |at| service.gate.decide("192.0.2.1".parse().unwrap(), at).passes();
    assert!(!passes(long.expires_at.saturating_sub(Duration::from_secs(1))) && passes(long.expires_at));
}

#[tokio::test(start_paused = true)]
async fn counters_of_stopped_packets_are_reported_when_they_change() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.1"), block("192.0.2.2")]).await;
    service.report().await;
    let element = Element::block("192.0.2.1".parse().unwrap());
    let stopped = |packets| vec![(element, Stopped { packets, bytes: packets * 60 })];
    service.firewall.0.lock().await.stopped = stopped(7);
    let report = service.report().await;
    let reported: Vec<_> = report.stopped.iter().map(|one| (one.packets, one.bytes)).collect();
    assert_eq!(reported, [(7, 420)]);
    assert_eq!(report.stopped[0].decision_id, DecisionId(9).0.to_be_bytes());
    tokio::time::sleep(Duration::from_secs(25)).await;
    assert!(service.reports.try_recv().is_err(), "the counters did not change");
    service.firewall.0.lock().await.stopped = stopped(9);
    assert_eq!(service.report().await.stopped[0].packets, 9);
    // A new coordinator gets all counters.
    service.connect(2).await;
    while service.report().await.stopped.first().map(|one| one.packets) != Some(9) {}
}
