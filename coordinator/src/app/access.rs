//! Decides who may call the services of this coordinator, and records who did.

use crate::{
    api::authorise::{AuthoriseLayer, PresentedCertificate},
    caller::{
        Caller, CertificateDetails, LedgerRegistry, Registry, RenewedAgents, Sessions, UnknownCertificates,
    },
    coordinator_metrics::AccessMetrics,
    enforcement::agents::Components,
    never_block::RecentCallers,
    sign_in::uses::UseLog,
};
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus, wall_clock};
use netguard_core::time::Timestamp;
use netguard_daemon::{
    drain::Drain,
    metrics::Metrics,
    server::{self, PeerInfo},
};
use std::{net::SocketAddr, sync::Arc};
use tower::layer::util::{Identity as NoLayer, Stack};

/// The most calls that one connection can have in progress. A stream counts until it has been answered.
const CALLS_PER_CONNECTION: usize = 64;

/// What all listeners need to know about callers.
pub(super) struct AccessControl {
    pub(super) registry: Arc<dyn Registry>,
    pub(super) sessions: Sessions,
    pub(super) recent_callers: RecentCallers,
    pub(super) metrics: AccessMetrics,
    uses: UseLog,
}

type AuthorisedServer = tonic::transport::Server<Stack<AuthoriseLayer, NoLayer>>;

impl crate::caller::Problems for Components {
    fn show(&self, host: String, kind: &'static str, duration: std::time::Duration) {
        self.hold_problem(host, kind, duration);
    }
}

impl AccessControl {
    /// Starts the tasks that record in the ledger which certificates and sessions are used, and end the streams of callers that lose
    /// their access.
    pub(super) fn start(
        consensus: &Consensus,
        node: &Node,
        ring: &Arc<KeyRing>,
        components: Components,
        metrics: &mut Metrics,
        drain: &Drain,
    ) -> Self {
        let uses = UseLog::default();
        drain.spawn_until_drain(uses.clone().run(consensus.clone()));
        let (unknown, unknown_recorder) = UnknownCertificates::new();
        drain.spawn_until_drain(unknown_recorder.run(consensus.clone()));
        let (renewed, renewal_recorder) = RenewedAgents::new();
        drain.spawn_until_drain(renewal_recorder.run(consensus.clone()));
        let registry = LedgerRegistry::new(
            consensus.clone(),
            node.cluster.clone(),
            unknown,
            renewed,
            ring.clone(),
            Box::new(components),
        );
        let registry: Arc<dyn Registry> = Arc::new(registry);
        let sessions = Sessions::default();
        drain.spawn(sessions.clone().sweep_until(registry.clone(), wall_clock::now, drain.token()));
        let (recent_callers, metrics) = (RecentCallers::default(), AccessMetrics::register(metrics));
        Self { registry, sessions, recent_callers, metrics, uses }
    }

    /// Returns a gRPC server that authorises every call before a service receives it.
    pub(super) fn server(&self) -> AuthorisedServer {
        let (recent_callers, uses, metrics) =
            (self.recent_callers.clone(), self.uses.clone(), self.metrics.clone());
        let authorise = AuthoriseLayer::new(
            self.registry.clone(),
            self.sessions.clone(),
            wall_clock::now,
            presented_certificate,
            move |caller: &Caller| {
                recent_callers.record_call(caller);
                uses.note(caller);
            },
            move |reason| metrics.count_refusal(reason),
        );
        server::grpc().concurrency_limit_per_connection(CALLS_PER_CONNECTION).layer(authorise)
    }
}

/// Returns the address and the certificate of a request's connection.
fn presented_certificate(extensions: &http::Extensions) -> Option<(SocketAddr, PresentedCertificate)> {
    let peer = extensions.get::<PeerInfo>()?;
    let certificate = peer.cert.as_ref().map(|cert| (cert.uri.clone(), Timestamp::from(cert.not_after)));
    let valid_from = peer.cert.as_ref().map(|cert| Timestamp::from(cert.not_before)).unwrap_or_default();
    let details = peer.cert.as_ref().map(|cert| CertificateDetails {
        sha256: cert.fingerprint,
        issuer: cert.issuer,
        generation: cert.generation,
        is_renamed: false,
        is_server: !cert.server_names.is_empty(),
        expires_at: Timestamp::from(cert.not_after),
        address: Some(peer.remote.ip()),
    });
    Some((
        peer.remote,
        PresentedCertificate { certificate, valid_from, details: details.unwrap_or_default() },
    ))
}
