//! A coordinator that a test controls, with real mutual TLS.

#![allow(
    unreachable_pub,
    dead_code,
    missing_debug_implementations,
    clippy::unwrap_used,
    reason = "shared by several tests"
)]

use arc_swap::ArcSwap;
use netguard_client::testing;
pub use netguard_client::testing::Ca;
use netguard_core::{
    change::{Change, Entry, SetDigest},
    decision::DecisionId,
    plan::Element,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::{drain::Drain, server};
use netguard_proto::{
    convert::{Delta, SnapshotPart},
    v1::{
        self, push,
        responder_service_server::{ResponderService, ResponderServiceServer},
    },
};
use std::{net::SocketAddr, path::Path, sync::Arc, time::Duration};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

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
    subscriptions: mpsc::Receiver<(v1::SubscribeRequest, Pushes)>,
    reports: mpsc::Receiver<v1::EnforcementReport>,
    pub drain: Drain,
}

struct Service {
    subscriptions: mpsc::Sender<(v1::SubscribeRequest, Pushes)>,
    reports: mpsc::Sender<v1::EnforcementReport>,
}

impl ResponderService for Service {
    type SubscribeStream = ReceiverStream<Result<v1::Push, Status>>;

    async fn subscribe(
        &self,
        request: Request<v1::SubscribeRequest>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let (pushes, stream) = mpsc::channel(16);
        self.subscriptions.send((request.into_inner(), pushes)).await.unwrap();
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn report_callers(
        &self,
        _: Request<v1::CallerReport>,
    ) -> Result<Response<v1::ReportSummary>, Status> {
        Ok(Response::new(v1::ReportSummary {}))
    }

    async fn report(
        &self,
        request: Request<Streaming<v1::EnforcementReport>>,
    ) -> Result<Response<v1::ReportSummary>, Status> {
        let mut stream = request.into_inner();
        while let Some(report) = stream.message().await? {
            let _ = self.reports.send(report).await;
        }
        Ok(Response::new(v1::ReportSummary {}))
    }
}

impl Coordinator {
    pub async fn start(ca: &Ca) -> Self {
        let identity = ca.server();
        let tls = server::server_config(&identity, &ca.pem, true).unwrap();
        let listener = server::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let address = listener.local_addr().unwrap();
        let incoming = server::incoming(listener, Arc::new(ArcSwap::from_pointee(tls)));
        let (subscriptions, subscribed) = mpsc::channel(4);
        let (reports, reported) = mpsc::channel(64);
        let service = ResponderServiceServer::new(Service { subscriptions, reports });
        let drain = Drain::new();
        drain.spawn_until_drain(async move {
            server::grpc().add_service(service).serve_with_incoming(incoming).await.unwrap();
        });
        Self { address, subscriptions: subscribed, reports: reported, drain }
    }

    pub async fn subscription(&mut self) -> (v1::SubscribeRequest, Pushes) {
        tokio::time::timeout(PATIENCE, self.subscriptions.recv()).await.unwrap().unwrap()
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
    let SetDigest { count, hash } = SetDigest::from_entries(entries);
    push::Of::Digest(v1::Digest { revision, count, hash: hash.to_vec(), ..v1::Digest::default() })
}
