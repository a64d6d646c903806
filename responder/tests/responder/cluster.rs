//! The fake coordinator in tests of responders, and the messages that it pushes.

#![allow(
    unreachable_pub,
    dead_code,
    missing_debug_implementations,
    clippy::unwrap_used,
    reason = "shared by several tests"
)]

pub use netguard_client::testing::Ca;
use netguard_client::testing::{
    self,
    coordinator::{FakeCoordinator, OpenCall},
};
use netguard_core::{
    change::{Change, Entry, SetDigest},
    decision::DecisionId,
    plan::Element,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_proto::{
    convert::{Delta, Digest, SnapshotPart},
    v1::{self, push},
};
use std::{net::SocketAddr, path::Path, time::Duration};
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tonic::Status;

pub const PATIENCE: Duration = netguard_testkit::waiting::TIMEOUT;

/// Stores the identity of an enrolled responder in `data_dir`.
pub fn enrol(ca: &Ca, data_dir: &Path) {
    let mut params = testing::agent("web1");
    params.subject_alt_names = vec![testing::uri("spiffe://test/responder/web1")];
    ca.identity(&params).store(&data_dir.join("identity")).unwrap();
}

pub type Pushes = mpsc::Sender<Result<v1::Push, Status>>;

/// A coordinator that sends what the test gives it, and records the requests.
pub struct Coordinator {
    pub address: SocketAddr,
    subscriptions: mpsc::UnboundedReceiver<OpenCall<v1::SubscribeRequest, v1::Push>>,
    reports: mpsc::Receiver<v1::EnforcementReport>,
    server: FakeCoordinator,
}

/// Passes on the reports of one call, and answers after the last one.
async fn forward_reports(
    mut call: OpenCall<v1::EnforcementReport, v1::ReportSummary>,
    reports: mpsc::Sender<v1::EnforcementReport>,
) {
    while let Some(Ok(report)) = call.requests.next().await {
        let _ = reports.send(report).await;
    }
    let _ = call.answers.send(Ok(v1::ReportSummary {})).await;
}

impl Coordinator {
    pub async fn start(ca: &Ca) -> Self {
        let server = FakeCoordinator::start(Some(ca));
        server.answer("ReportCallers", |()| Ok(()));
        let mut calls = server.accept("Report");
        let (sender, reports) = mpsc::channel(64);
        tokio::spawn(async move {
            while let Some(call) = calls.recv().await {
                tokio::spawn(forward_reports(call, sender.clone()));
            }
        });
        Self { address: server.address, subscriptions: server.accept("Subscribe"), reports, server }
    }

    /// Closes the port. Open streams continue.
    pub fn stop(&self) {
        self.server.stop();
    }

    pub async fn subscription(&mut self) -> (v1::SubscribeRequest, Pushes) {
        let mut call = tokio::time::timeout(PATIENCE, self.subscriptions.recv()).await.unwrap().unwrap();
        (call.requests.next().await.unwrap().unwrap(), call.answers)
    }

    /// Returns the first report for which `wanted` is true.
    pub async fn report(&mut self, wanted: impl Fn(&v1::EnforcementReport) -> bool) -> v1::EnforcementReport {
        tokio::time::timeout(PATIENCE, async {
            loop {
                let report = self.reports.recv().await.unwrap();
                if wanted(&report) {
                    return report;
                }
            }
        })
        .await
        .unwrap()
    }
}

static TOMORROW: std::sync::LazyLock<Timestamp> = std::sync::LazyLock::new(|| {
    Timestamp::from_secs(std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() + 86_400)
});

pub fn block(source: &str) -> Entry {
    let element = Element::block(source.parse().unwrap());
    Entry {
        decision: DecisionId(1),
        verb: element.verb,
        target: element.target,
        expires_at: *TOMORROW,
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

pub async fn send(pushes: &Pushes, of: push::Of) {
    pushes.send(Ok(v1::Push { of: Some(of), ..v1::Push::default() })).await.unwrap();
}

pub fn part(revision: u64, entries: &[Entry], last: bool) -> push::Of {
    let (ledger_id, entries) = ("ledger".to_owned(), entries.to_vec());
    push::Of::Snapshot(SnapshotPart { ledger_id, revision, entries, last, ..SnapshotPart::default() }.into())
}

pub fn delta(previous: u64, entry: &Entry) -> push::Of {
    let changes = vec![Change::Put(entry.clone())];
    push::Of::Delta(Delta { previous, revision: previous + 1, changes, ..Delta::default() }.into())
}

pub fn digest(revision: u64, entries: &[Entry]) -> push::Of {
    let (entries, never_block) = (SetDigest::from_entries(entries), SetDigest::default());
    push::Of::Digest(Digest { revision, entries, never_block }.into())
}
