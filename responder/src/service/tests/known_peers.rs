//! Tests of canaries and known peers.

use super::*;
use netguard_core::{
    known_peers::ConnectionSample,
    rollout::{Hold, RolloutId},
};

const ROLLOUT: RolloutId = RolloutId(7);

fn hold(canaries: &[&str]) -> Change {
    Change::Hold(Hold { rollout: ROLLOUT, canaries: canaries.iter().map(|id| (*id).to_owned()).collect() })
}

fn block_in_rollout(prefix: &str) -> Entry {
    Entry { rollout: Some(ROLLOUT), ..block(prefix) }
}

impl TestService {
    /// Simulates ten minutes of traffic with these peers.
    async fn make_known(&self, peers: &[&str]) {
        let began = now().saturating_sub(Duration::from_secs(600));
        for minute in 0..=10_u64 {
            let at = began.saturating_add(Duration::from_secs(minute * 60));
            let sample = peers.iter().zip(0..).map(|(peer, cookie)| ConnectionSample {
                cookie,
                peer: peer.parse().unwrap(),
                sent: minute,
                received: minute,
            });
            self.samples.send(Ok((at, sample.collect()))).await.unwrap();
        }
    }

    /// Returns the next report about the rollout that satisfies a condition.
    async fn canary_report(&mut self, wanted: impl Fn(&v1::CanaryReport) -> bool) -> v1::CanaryReport {
        for _ in 0..200 {
            let reports = self.report().await.canary_reports;
            if let Some(report) = reports.into_iter().find(|report| wanted(report)) {
                return report;
            }
        }
        panic!("no such report arrived");
    }

    async fn report_where(
        &mut self,
        wanted: impl Fn(&v1::EnforcementReport) -> bool,
    ) -> v1::EnforcementReport {
        for _ in 0..200 {
            let report = self.report().await;
            if wanted(&report) {
                return report;
            }
        }
        panic!("no such report arrived");
    }
}

#[tokio::test(start_paused = true)]
async fn a_rollout_on_other_hosts_is_not_enforced_until_it_is_released() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service
        .delta(
            1,
            5,
            6,
            vec![hold(&[]), Change::Put(block_in_rollout("198.18.0.0/15")), Change::Put(block("192.0.2.1"))],
        )
        .await;
    service.delta(1, 6, 7, vec![hold(&["web-2"])]).await;
    let report = service.report_where(|report| report.effective_revision == 7).await;
    assert!(report.not_effective.is_empty(), "waiting is no failure: {report:?}");
    assert!(report.canary_reports.is_empty());
    service.holds(&["block 192.0.2.1"]).await;

    let (waiting, plain) = (block_in_rollout("198.18.0.0/15"), block("192.0.2.1"));
    let mut digest = SetDigest::from_entries([&waiting, &plain]);
    digest.insert_hold(&Hold { rollout: ROLLOUT, canaries: vec!["web-2".into()] });
    let SetDigest { count, .. } = digest;
    assert_eq!(count, 2);

    service.delta(1, 7, 8, vec![Change::Release(ROLLOUT)]).await;
    service.holds(&["block 192.0.2.1", "block 198.18.0.0/15"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_canary_enforces_a_rollout_and_reports_how_long_it_was_healthy() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service.delta(1, 5, 6, vec![hold(&["web-1"]), Change::Put(block_in_rollout("198.18.0.0/15"))]).await;
    service.holds(&["block 198.18.0.0/15"]).await;
    let report = service.canary_report(|report| report.healthy_for >= 10_000_000).await;
    assert_eq!((report.rollout, report.revision, report.elements, report.failing), (7, 6, 1, 0));
    assert_eq!(report.bad, "");

    // This host is not a canary any more, so the element is removed.
    service.delta(1, 6, 7, vec![hold(&["web-2"])]).await;
    service.holds(&[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_canary_reports_at_once_that_a_known_peer_would_be_blocked() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service.make_known(&["198.18.0.9", "192.0.2.9"]).await;
    let changes = vec![
        hold(&["web-1"]),
        Change::Put(block_in_rollout("198.18.0.0/15")),
        Change::Put(block_in_rollout("203.0.113.0/24")),
    ];
    service.delta(1, 5, 6, changes).await;
    let report = service.canary_report(|report| report.revision == 6).await;
    assert_eq!(report.bad, "it would block 1 of 2 known peers");
    assert_eq!((report.good_hit, report.good_known, report.failing, report.elements), (1, 2, 1, 2));
    service.holds(&["block 203.0.113.0/24"]).await;

    // After the operator's release the block applies here too: one peer is too few to withhold it.
    service.delta(1, 6, 7, vec![Change::Release(ROLLOUT)]).await;
    service.holds(&["block 198.18.0.0/15", "block 203.0.113.0/24"]).await;
}

#[tokio::test(start_paused = true)]
async fn withheld_blocks_are_a_condition_until_they_are_lifted() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service.make_known(&["198.51.1.9", "198.51.2.9", "198.51.3.9", "198.51.4.9"]).await;
    service.delta(1, 5, 6, vec![Change::Put(block("198.51.1.9")), Change::Put(block("192.0.2.1"))]).await;
    service.holds(&["block 192.0.2.1", "block 198.51.1.9"]).await;
    service.delta(1, 6, 7, vec![Change::Put(block("198.51.2.9")), Change::Put(block("198.51.3.9"))]).await;
    let report = service.report_where(|report| report.effective_revision == 7).await;
    assert_eq!(report.good_peers.clone().unwrap().withheld, 3);
    assert_eq!(Vec::from_iter(report.conditions.iter().map(|it| it.name.as_str())), ["decisions.withheld"]);
    assert!(report.not_effective.iter().all(|not| not.why.starts_with("withheld")), "{report:?}");
    service.holds(&["block 192.0.2.1"]).await;

    let lifted = ["198.51.1.9", "198.51.2.9", "198.51.3.9"].map(block);
    let lifted = lifted.map(|entry| Change::Remove { verb: entry.verb, target: entry.target });
    service.delta(1, 7, 8, lifted.into()).await;
    let report = service.report_where(|report| report.effective_revision == 8).await;
    assert!(report.not_effective.is_empty() && report.conditions.is_empty(), "{report:?}");
}

#[tokio::test(start_paused = true)]
async fn peers_that_were_blocked_before_the_start_stay_blocked() {
    let mut service = TestService::start().await;
    service.make_known(&["198.51.1.9", "198.51.2.9", "198.51.3.9"]).await;
    let held = [block("198.51.1.9"), block("198.51.2.9"), block("198.51.3.9")];
    let until = held[0].expires_at;
    service
        .firewall
        .tamper(|actual| {
            let elements = held.iter().map(|e| (Element { verb: e.verb, target: e.target }, until));
            actual.elements.extend(elements);
        })
        .await;
    // The firewall already had these elements before the start.
    tokio::time::sleep(Duration::from_secs(60)).await;
    service.snapshot(1, 5, &held).await;
    let report = service.report_where(|report| report.effective_revision == 5).await;
    assert_eq!(report.good_peers.unwrap().withheld, 0);
    service.holds(&["block 198.51.1.9", "block 198.51.2.9", "block 198.51.3.9"]).await;
}
