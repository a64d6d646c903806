mod conditions;
mod constant_pushes;
mod gate;
mod known_peers;
mod log;

use super::*;
use crate::backend::{Counters, Memory, Stopped, Survey};
use netguard_core::{
    change::{Change, Entry, SetDigest},
    decision::{DecisionId, Target},
    net::NeverBlockEntry,
    plan::{Action, Actual, Element},
    trace::TraceParent,
};
use netguard_daemon::{
    metrics::prometheus_client::{encoding::text, registry::Registry},
    readiness::Readiness,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use tokio::sync::Mutex;

mod commit_confirm;

/// A firewall that a test can inspect, break and slow down.
#[derive(Clone, Default)]
struct TestFirewall(Arc<Mutex<TestFirewallState>>);

#[derive(Default)]
struct TestFirewallState {
    memory: Memory,
    broken: bool,
    transaction_time: Duration,
    transactions: usize,
    surveys: usize,
    stopped: Vec<(Element, Stopped)>,
    /// This listener is closed by the next transaction.
    closes_listener: Option<tokio::net::TcpListener>,
}

impl TestFirewall {
    async fn held(&self) -> Vec<String> {
        self.0.lock().await.memory.contents().elements.keys().map(ToString::to_string).collect()
    }

    async fn tamper(&self, change: impl FnOnce(&mut Actual)) {
        self.0.lock().await.memory.tamper(change);
    }
}

impl Backend for TestFirewall {
    fn name(&self) -> &'static str {
        "glass"
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        let mut inside = self.0.lock().await;
        inside.surveys += 1;
        inside.memory.survey(now).await
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        let takes = self.0.lock().await.transaction_time;
        tokio::time::sleep(takes).await;
        let mut inside = self.0.lock().await;
        if inside.broken {
            return Err(BackendError::Refused { program: "nft", why: "broken".into() });
        }
        inside.transactions += 1;
        inside.closes_listener = None;
        inside.memory.apply(actions, now).await
    }

    async fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
        self.0.lock().await.memory.read(elements, now).await
    }

    async fn find_ineffective(&mut self, elements: &[Element]) -> Vec<(Element, String)> {
        let shields = elements.iter().filter(|element| matches!(element.target, Target::Service(_)));
        shields.map(|element| (*element, "no cookies".to_owned())).collect()
    }

    async fn changed_by_others(&mut self) -> bool {
        self.0.lock().await.memory.changed_by_others().await
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        self.0.lock().await.memory.flush().await
    }

    fn counters(&self) -> Counters {
        Counters::default()
    }

    async fn top_stopped(&mut self, _: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        Ok(self.0.lock().await.stopped.clone())
    }
}

/// A running service; the test takes the cluster's part.
struct TestService {
    firewall: TestFirewall,
    to_service: mpsc::Sender<FromCluster>,
    reports: mpsc::Receiver<Box<v1::EnforcementReport>>,
    resume: watch::Receiver<ResumePoint>,
    host: watch::Sender<HostView>,
    ready: Readiness,
    status: watch::Receiver<Status>,
    drain: Drain,
    samples: mpsc::Sender<Sample>,
    gate: crate::forward_auth::ForwardAuth,
    metrics: ResponderMetrics,
}

impl TestService {
    async fn start() -> Self {
        Self::with(CommitConfirm::default()).await
    }

    async fn with(settings: CommitConfirm) -> Self {
        let firewall = TestFirewall::default();
        let gate = crate::forward_auth::ForwardAuth::new();
        let enforcer = Enforcer::new(firewall.clone(), ResponderMetrics::default());
        let mut enforcer = enforcer.with_forward_auth(gate.clone());
        enforcer.mirror.set_own_name("web-1");
        enforcer.survey(now()).await.unwrap();
        let (to, from_cluster) = mpsc::channel(PUSH_QUEUE);
        let (resume_sender, resume) = watch::channel(ResumePoint::default());
        let (host, view) = watch::channel(HostView::default());
        let (samples, taken) = mpsc::channel(1);
        let (ready, metrics) = (Readiness::new(), ResponderMetrics::default());
        let service = Service::new(
            enforcer,
            Inputs { host: view, from_cluster, samples: taken },
            resume_sender,
            metrics.clone(),
            DropCounters::unregistered(),
            ready.block("first snapshot"),
        )
        .with_commit_confirm(settings);
        let status = service.status.subscribe();
        let drain = Drain::new();
        drain.spawn(service.run(drain.clone()));
        let mut service = Self {
            firewall,
            to_service: to,
            reports: mpsc::channel(1).1,
            resume,
            host,
            ready,
            status,
            drain,
            samples,
            gate,
            metrics,
        };
        service.connect(1).await;
        service
    }

    async fn connect(&mut self, number: u64) {
        let (reports, receiver) = mpsc::channel(16);
        self.reports = receiver;
        self.to_service.send(FromCluster::Connected { number, reports }).await.unwrap();
    }

    async fn push(&self, number: u64, of: push::Of) {
        self.to_service
            .send(FromCluster::Push {
                number,
                push: Box::new(v1::Push { of: Some(of), ..v1::Push::default() }),
                came_at: 0,
            })
            .await
            .unwrap();
    }

    async fn snapshot(&self, number: u64, revision: u64, entries: &[Entry]) {
        let part = SnapshotPart {
            ledger_id: "ledger".into(),
            revision,
            entries: entries.to_vec(),
            last: true,
            ..SnapshotPart::default()
        };
        self.push(number, push::Of::Snapshot(part.into())).await;
    }

    async fn delta(&self, number: u64, previous: u64, revision: u64, changes: Vec<Change>) {
        let delta = Delta { previous, revision, changes, ..Delta::default() };
        self.push(number, push::Of::Delta(delta.into())).await;
    }

    async fn digest(&self, revision: u64, entries: &[Entry]) {
        let (entries, never_block) = (SetDigest::from_entries(entries), SetDigest::default());
        self.push(1, push::Of::Digest(Digest { revision, entries, never_block }.into())).await;
    }

    async fn report(&mut self) -> v1::EnforcementReport {
        *tokio::time::timeout(Duration::from_secs(120), self.reports.recv()).await.unwrap().unwrap()
    }

    /// Waits until the firewall holds exactly these elements.
    async fn holds(&self, expected: &[&str]) {
        let deadline = Instant::now() + Duration::from_secs(120);
        while self.firewall.held().await != expected {
            assert!(Instant::now() < deadline, "{:?} instead of {expected:?}", self.firewall.held().await);
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

impl Drop for TestService {
    fn drop(&mut self) {
        self.drain.start();
    }
}

fn entry(element: Element, seconds: u64) -> Entry {
    Entry {
        decision: DecisionId(9),
        verb: element.verb,
        target: element.target,
        // The test's virtual clock and the wall clock drift apart, so the expiry is far in the future.
        expires_at: now().saturating_add(Duration::from_secs(seconds)),
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

fn block(prefix: &str) -> Entry {
    entry(Element::block(prefix.parse().unwrap()), 3600)
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_and_its_deltas_take_effect_and_are_reported() {
    let mut service = TestService::start().await;
    assert!(!service.ready.is_ready());
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    let report = service.report().await;
    assert_eq!((report.effective_revision, report.entries, report.backend.as_str()), (5, 1, "glass"));
    assert!(report.effective_at > 0 && report.not_effective.is_empty());
    assert!(service.ready.is_ready());

    let shield: Target = Target::Service(netguard_core::subject::Service {
        address: "10.0.0.1".parse().unwrap(),
        protocol: netguard_core::net::Protocol::TCP,
        port: 80,
    });
    let shield = entry(Element { verb: netguard_core::decision::Verb::Shield, target: shield }, 60);
    let lifted = block("192.0.2.1");
    let remove = Change::Remove { verb: lifted.verb, target: lifted.target };
    service.delta(1, 5, 9, vec![Change::Put(block("198.51.100.0/24")), Change::Put(shield), remove]).await;
    let report = service.report().await;
    assert_eq!((report.effective_revision, report.entries), (9, 2));
    let why: Vec<_> = report.not_effective.iter().map(|not| not.why.as_str()).collect();
    assert_eq!(why, ["no cookies"]);
    service.holds(&["shield tcp/10.0.0.1:80", "block 198.51.100.0/24"]).await;
    assert_eq!(service.resume.borrow().position.as_ref().map(|position| position.revision), Some(9));
    assert_eq!(service.status.borrow().not_effective, ["shield tcp/10.0.0.1:80: no cookies"]);
}

#[tokio::test(start_paused = true)]
async fn after_a_gap_a_snapshot_is_requested_and_decisions_stay_in_force() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.report().await;
    service.delta(1, 6, 7, vec![Change::Put(block("192.0.2.2"))]).await;
    service.resume.wait_for(|resume| resume.restart == 1 && resume.needs_snapshot).await.unwrap();
    // Later messages of the same subscription are ignored.
    service.delta(1, 5, 6, vec![Change::Put(block("192.0.2.3"))]).await;
    service.holds(&["block 192.0.2.1"]).await;

    service.connect(2).await;
    service.snapshot(2, 7, &[block("192.0.2.2")]).await;
    // The first report contains the state from before.
    assert_eq!(service.report().await.effective_revision, 7);
    service.holds(&["block 192.0.2.2"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_different_digest_causes_a_new_subscription() {
    let mut service = TestService::start().await;
    let held = [block("192.0.2.1"), block("192.0.2.2")];
    service.snapshot(1, 5, &held).await;
    service.report().await;
    service.digest(5, &held).await;
    let report = service.report().await;
    assert_eq!((report.digest_revision, report.digest_equal), (5, true));
    service.digest(5, &held[..1]).await;
    let report = service.report().await;
    assert_eq!((report.digest_revision, report.digest_equal), (5, false));
    service.resume.wait_for(|resume| resume.restart == 1 && resume.needs_snapshot).await.unwrap();
    service.holds(&["block 192.0.2.1", "block 192.0.2.2"]).await;
}

#[tokio::test(start_paused = true)]
async fn changes_during_a_transaction_are_applied_in_one_more() {
    let mut service = TestService::start().await;
    service.firewall.0.lock().await.transaction_time = Duration::from_secs(1);
    service.snapshot(1, 1, &[]).await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    for revision in 1..50 {
        service
            .delta(1, revision, revision + 1, vec![Change::Put(block(&format!("192.0.2.{revision}")))])
            .await;
    }
    while service.report().await.effective_revision != 50 {}
    assert_eq!(service.firewall.held().await.len(), 49);
    assert_eq!(service.firewall.0.lock().await.transactions, 2);
}

#[tokio::test(start_paused = true)]
async fn without_the_cluster_elements_are_restored_with_their_ends() {
    let mut service = TestService::start().await;
    let (kept, gone) = (block("192.0.2.1"), block("192.0.2.2"));
    service.snapshot(1, 5, &[kept.clone(), gone.clone()]).await;
    service.report().await;
    service.to_service.send(FromCluster::Lost { why: "test".into() }).await.unwrap();
    service.status.wait_for(|status| !status.connected).await.unwrap();

    let element = |entry: &Entry| Element { verb: entry.verb, target: entry.target };
    let shorter = now().saturating_add(Duration::from_secs(1800));
    service
        .firewall
        .tamper(|actual| {
            actual.elements.insert(element(&kept), shorter);
            actual.elements.remove(&element(&gone));
        })
        .await;
    service.holds(&["block 192.0.2.1", "block 192.0.2.2"]).await;
    tokio::time::sleep(Duration::from_secs(120)).await;
    let held = service.firewall.0.lock().await.memory.contents().elements.clone();
    assert_eq!(held.get(&element(&kept)), Some(&kept.expires_at));
    assert_eq!(held.get(&element(&gone)), Some(&gone.expires_at));
}

#[tokio::test(start_paused = true)]
async fn changes_by_other_programs_are_repaired_within_a_second_and_reported() {
    let mut service = TestService::start().await;
    let held = [block("192.0.2.1"), block("192.0.2.2")];
    service.snapshot(1, 5, &held).await;
    service.report().await;
    let began = Instant::now();
    service
        .firewall
        .tamper(|actual| {
            actual.elements.remove(&Element::block("192.0.2.2".parse().unwrap()));
            actual.elements.insert(Element::block("8.8.8.8".parse().unwrap()), Timestamp::MAX_SANE);
        })
        .await;
    let report = service.report().await;
    assert!(began.elapsed() <= Duration::from_secs(1), "{:?}", began.elapsed());
    let what: Vec<_> = report.drift.iter().map(|drift| drift.what.as_str()).collect();
    assert_eq!(what, ["block 192.0.2.2 was missing", "block 8.8.8.8 was added by another program"]);
    assert!(report.drift.iter().all(|drift| drift.noticed_at > 0 && drift.repaired_at >= drift.noticed_at));
    assert_eq!(service.firewall.held().await, ["block 192.0.2.1", "block 192.0.2.2"]);
    let (mut registry, mut shown) = (Registry::default(), String::new());
    service.metrics.register(&mut registry);
    text::encode(&mut shown, &registry).unwrap();
    assert!(shown.contains("responder_drift_repair_seconds_count 1\n"), "{shown}");

    // Frequent changes that do not concern our elements are checked at intervals, and not reported.
    let before = service.firewall.0.lock().await.surveys;
    for _ in 0..1000 {
        service.firewall.tamper(|_| {}).await;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let surveys = service.firewall.0.lock().await.surveys - before;
    assert!((9..=11).contains(&surveys), "{surveys} looks in 10 s");
    assert!(service.reports.try_recv().is_err());
}

#[tokio::test(start_paused = true)]
async fn a_drift_found_without_the_cluster_is_reported_after_a_reconnection() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.report().await;
    service.to_service.send(FromCluster::Lost { why: "test".into() }).await.unwrap();
    service.firewall.tamper(|actual| actual.elements.clear()).await;
    while service.firewall.held().await.is_empty() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    service.connect(2).await;
    let report = service.report().await;
    assert_eq!(report.drift.len(), 1, "{report:?}");
    service.to_service.send(FromCluster::Lost { why: "test".into() }).await.unwrap();
    service.connect(3).await;
    assert_eq!(service.report().await.drift.len(), 0, "reported once");
}

#[tokio::test(start_paused = true)]
async fn a_refused_transaction_is_reported_and_tried_again() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.report().await;
    service.firewall.0.lock().await.broken = true;
    service.delta(1, 5, 6, vec![Change::Put(block("192.0.2.2"))]).await;
    let report = service.report().await;
    assert_eq!(report.effective_revision, 5);
    assert!(report.not_effective.iter().any(|not| not.why.contains("broken")), "{report:?}");
    service.firewall.0.lock().await.broken = false;
    while service.report().await.effective_revision != 6 {}
    service.holds(&["block 192.0.2.1", "block 192.0.2.2"]).await;
    assert!(service.status.borrow().not_effective.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_new_never_block_entry_is_applied_at_once() {
    let mut service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.0/24"), block("198.51.100.1")]).await;
    service.report().await;
    let gateway = NeverBlockEntry { prefix: "192.0.2.1".parse().unwrap(), why: "default gateway".into() };
    service.host.send_replace(HostView { never_block: vec![gateway], ..HostView::default() });
    let report = service.report().await;
    assert_eq!(report.effective_revision, 5);
    assert!(report.not_effective[0].why.contains("default gateway"));
    service.holds(&["block 198.51.100.1"]).await;
    service.host.send_replace(HostView::default());
    assert!(service.report().await.not_effective.is_empty());
    service.holds(&["block 192.0.2.0/24", "block 198.51.100.1"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_restart_changes_nothing_before_the_first_snapshot() {
    let mut service = TestService::start().await;
    let before = Element::block("192.0.2.1".parse().unwrap());
    let until = now().saturating_add(Duration::from_secs(3600));
    service.firewall.tamper(|actual| actual.elements.extend([(before, until)])).await;
    tokio::time::sleep(Duration::from_secs(120)).await;
    service.holds(&["block 192.0.2.1"]).await;
    assert!(service.reports.try_recv().is_err());
    service.snapshot(1, 5, &[]).await;
    service.report().await;
    service.holds(&[]).await;
}
