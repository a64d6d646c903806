//! An HTTP API that serves decisions as CrowdSec's local API does, so that its bouncers work unchanged.
//!
//! Invariants:
//!
//! * It only reads, from this node's applied ledger, so that any coordinator can serve it. A client needs an API
//!   key or a certificate that may list decisions.
//! * Simulated decisions are never served, and throttles only to clients that request them by name: a throttle can
//!   concern a spoofed address, and a bouncer that does not know the type would ban it.
//! * A client that polled this node before gets what has changed since the response before its last one. All others get
//!   everything in force and everything that ended recently: too much does no harm, but a missed removal does.
//! * Until this node has caught up with a majority once since its start, no request gets a list, since that could be
//!   empty or old. If the majority is lost later, the stream responds that nothing has changed.

mod decision;
mod decision_stream;
mod earlier_expiries;
mod names;
mod positions;
mod query;
mod routes;

use crate::caller::Registry;
use crate::{enforcement::last_requests::LastRequests, service::api_key::ApiKey};
use anyhow::Context as _;
use arc_swap::ArcSwap;
use earlier_expiries::EarlierExpiries;
use netguard_cluster::{key_ring::KeyRing, raft::Consensus};
use netguard_daemon::{
    drain::Drain,
    metrics::{
        Metrics,
        prometheus_client::{
            encoding::EncodeLabelSet,
            metrics::{counter::Counter, family::Family},
        },
    },
    server::{
        CertificateFiles, ClientsCa,
        http::{HttpListener, bind},
    },
};
use positions::StreamPositions;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    net::SocketAddr,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

/// How long a request waits until this node has the leader's state. Bouncers time out after 10 s or more.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause between attempts to reach a majority after the start.
const CATCH_UP_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// A certificate for the listener, if bouncers do not trust the coordinator's own.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// PEM file with the certificate chain, leaf first.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
}

/// Handles the requests of bouncers.
#[derive(Clone)]
pub(crate) struct BouncerApi {
    consensus: Consensus,
    registry: Arc<dyn Registry>,
    sightings: LastRequests,
    positions: Arc<StreamPositions>,
    earlier_ends: Arc<EarlierExpiries>,
    /// Whether this node has caught up with a majority since it started.
    caught_up: Arc<AtomicBool>,
    requests: Family<RequestOutcomeLabel, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestOutcomeLabel {
    outcome: &'static str,
}

impl BouncerApi {
    pub(crate) fn new(
        consensus: Consensus,
        registry: Arc<dyn Registry>,
        sightings: LastRequests,
        metrics: &mut Metrics,
    ) -> Self {
        let requests: Family<RequestOutcomeLabel, Counter> = Family::default();
        for outcome in ["ok", "forbidden", "unknown", "no_leader", "bad"] {
            drop(requests.get_or_create(&RequestOutcomeLabel { outcome }));
        }
        metrics.registry.register(
            "bouncer_requests",
            "Requests of bouncers, by outcome",
            Family::clone(&requests),
        );
        let (positions, earlier_ends, caught_up) = (Arc::default(), Arc::default(), Arc::default());
        Self { consensus, registry, sightings, positions, earlier_ends, caught_up, requests }
    }

    /// Serves requests until `drain` starts.
    pub(crate) async fn serve(self, listener: HttpListener, drain: Drain) {
        // Catch up now: the majority may be lost again before the first request.
        let api = self.clone();
        drain.spawn_until_drain(async move {
            while !api.catch_up().await {
                tokio::time::sleep(CATCH_UP_RETRY_INTERVAL).await;
            }
        });
        let handler = move |request, peer| {
            let api = self.clone();
            async move { api.handle(request, peer).await }
        };
        listener.serve(handler, drain).await;
    }

    /// Waits until this node has applied everything that was decided before. Returns whether it has.
    async fn catch_up(&self) -> bool {
        let current = tokio::time::timeout(CATCH_UP_TIMEOUT, self.consensus.ensure_linearizable()).await;
        let is_current = matches!(current, Ok(Ok(_)));
        self.caught_up.fetch_or(is_current, Ordering::Relaxed);
        is_current
    }

    /// Whether the state of this node is recent enough for a bouncer that has no list yet.
    async fn has_caught_up(&self) -> bool {
        self.caught_up.load(Ordering::Relaxed) || self.catch_up().await
    }

    fn count_request(&self, outcome: &'static str) {
        self.requests.get_or_create(&RequestOutcomeLabel { outcome }).inc();
    }
}

/// Binds the listener for bouncers: HTTP on loopback, HTTPS on every other address.
///
/// Errors: the address cannot be bound, or a certificate file cannot be read.
pub(crate) async fn listen(
    address: SocketAddr,
    tls: Option<&Tls>,
    own: &Arc<ArcSwap<rustls::ServerConfig>>,
    ring: &Arc<KeyRing>,
    metrics: &Metrics,
    drain: &Drain,
) -> anyhow::Result<HttpListener> {
    let tls = match tls {
        Some(Tls { certificate, key }) => {
            let ring = ring.clone();
            let files = CertificateFiles {
                setting: "bouncer_tls",
                certificate: certificate.clone(),
                key: key.clone(),
                clients_ca: ClientsCa::replaceable(move || ring.set().agents_ca()),
            };
            Some(files.watch(drain)?)
        }
        None if address.ip().is_loopback() => None,
        None => Some(own.clone()),
    };
    bind(address, tls, "bouncer_listener", metrics.dropped()).await.context("bouncer_listen")
}
