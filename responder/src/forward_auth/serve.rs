//! The listener for reverse proxies, on its own threads.

use super::{
    ForwardAuth, ForwardAuthConfig, ForwardAuthMetrics,
    config::Tls,
    envoy::{Caller, PATH},
    forward::Responder,
};
use crate::emergency_stop::EmergencyStop;
use anyhow::Context as _;
use http::{Request, Response};
use hyper::body::Incoming;
use netguard_daemon::{
    drain::Drain,
    metrics::DropCounters,
    server::{
        CertificateFiles, Limits,
        http::{Body, HttpListener, Peer, bind, discard_body, streamed_body, with_connection_close},
    },
};
use netguard_proto::envoy::authorization_server::AuthorizationServer;
use std::{convert::Infallible, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{sync::oneshot, time::MissedTickBehavior};
use tonic::codegen::Service as _;

/// Maximum number of threads. Two are fast enough for any proxy; more would take time from the host's
/// services.
const THREADS: usize = 2;
/// Maximum time to finish answers when the responder stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// How often to check whether enforcement is switched off.
const CHECK_EVERY: Duration = Duration::from_millis(250);
/// Maximum size of Envoy's requests, which may contain the client's body. The body is ignored.
const MAX_REQUEST_BYTES: usize = 4 << 20;

/// Answers proxies at `config.listen` until `drain` starts. Returns the bound address. `clients_ca_pem` is
/// the CA for optional client certificates.
///
/// Errors: the address or a file cannot be used.
pub async fn listen(
    forward_auth: ForwardAuth,
    config: ForwardAuthConfig,
    clients_ca_pem: &str,
    switch: EmergencyStop,
    metrics: ForwardAuthMetrics,
    dropped: DropCounters,
    drain: Drain,
) -> anyhow::Result<SocketAddr> {
    let files = config.tls.clone().map(|Tls { certificate, key }| CertificateFiles {
        setting: "forward_auth.tls",
        certificate,
        key,
        clients_ca: clients_ca_pem.to_owned().into(),
    });
    let tls = files.map(|files| files.watch(&drain)).transpose()?;
    let responder = Responder { forward_auth: forward_auth.clone(), config: Arc::new(config), metrics };
    let (bound, wait) = oneshot::channel();
    let (ended, finished) = oneshot::channel::<()>();
    let ending = drain.clone();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(thread_count())
        .thread_name("forward-auth")
        .enable_all()
        .build()
        .context("the threads for reverse proxies cannot be started")?;
    // The drain also waits until this listener has stopped.
    drain.spawn(async move { drop(finished.await) });
    std::thread::Builder::new().name("forward-auth".to_owned()).spawn(move || {
        runtime.block_on(async move {
            let listener = bind(responder.config.listen, tls, "gate_listener", dropped).await;
            let config = responder.config.clone();
            let listener = listener.map(|listener| {
                let is_trusted = move |address| config.may_query(address);
                listener.with_limits(Limits::for_proxies()).with_http2().for_proxies(is_trusted)
            });
            let address = listener.as_ref().map_err(|e| std::io::Error::new(e.kind(), e.to_string()));
            let sent = bound.send(address.and_then(HttpListener::local_addr));
            if let (Ok(()), Ok(listener)) = (sent, listener) {
                tokio::spawn(watch_emergency_stop(forward_auth, switch));
                // Connections have their own drain, which finishes them before the threads end.
                let own = Drain::new();
                let stop = own.clone();
                tokio::spawn(async move {
                    ending.started().await;
                    stop.start();
                });
                serve(responder, listener, own.clone()).await;
                let _ = own.finish(DRAIN_TIMEOUT).await;
            }
        });
        drop(ended);
    })?;
    wait.await.context("the thread for reverse proxies ended")?.context("forward_auth.listen")
}

/// Returns the number of threads. On a small host a second thread would take time from the proxy without
/// faster answers.
fn thread_count() -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    (cores / 2).clamp(1, THREADS)
}

async fn serve(responder: Responder, listener: HttpListener, drain: Drain) {
    let authorizer = AuthorizationServer::new(responder.clone()).max_decoding_message_size(MAX_REQUEST_BYTES);
    let handler = move |request: Request<Incoming>, peer: Peer| {
        let (responder, authorizer) = (responder.clone(), authorizer.clone());
        async move {
            if request.uri().path() == PATH && request.version() == http::Version::HTTP_2 {
                return answer_envoy(authorizer, request, peer).await;
            }
            let (head, body) = request.into_parts();
            let answer = responder.answer_http(&head, peer.remote.ip()).await;
            let request = Request::from_parts(head, body);
            // Some proxies forward their client's body, whatever the method is.
            if discard_body(request).await { answer } else { with_connection_close(answer) }
        }
    };
    listener.serve(handler, drain).await;
}

async fn answer_envoy(
    mut authorizer: AuthorizationServer<Responder>,
    mut request: Request<Incoming>,
    peer: Peer,
) -> Response<Body> {
    request.extensions_mut().insert(Caller(peer.remote.ip()));
    let answered: Result<_, Infallible> = authorizer.call(request).await;
    match answered {
        Ok(response) => response.map(streamed_body),
        Err(never) => match never {},
    }
}

/// Lets every client pass while enforcement is switched off.
async fn watch_emergency_stop(forward_auth: ForwardAuth, mut switch: EmergencyStop) {
    let mut checks = tokio::time::interval(CHECK_EVERY);
    checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        checks.tick().await;
        forward_auth.set_switched_off(switch.is_stopped());
    }
}
