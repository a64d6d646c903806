//! An HTTP listener for programs of others: bouncers, reverse proxies and readers of metrics. It serves HTTP/1.1,
//! and optionally HTTP/2 to clients that begin with it.
//!
//! Invariants: connections are limited in number, as on every listener (`server/limits.rs`), and in time. Request
//! headers have to arrive within 10 s and have up to 16 KiB. A body is only read by handlers that need it, up to a
//! limit. Unusual requests (absolute form, no or several `Host` headers, an unexpected body) are refused before a
//! handler sees them. Only requests that reverse proxies forward may have any body, and from trusted proxies larger
//! headers. Error responses contain a single line of text. A connection that sends nothing only uses a socket and a
//! small task.

mod message;

use crate::BoxFuture;
pub use message::{
    discard_body, read_body, read_counted_body, single_header, streamed_body, text_response, typed_response,
    with_connection_close,
};

use super::{
    Limits, MAX_HEADER_BYTES, MAX_STREAMS,
    acceptor::{Acceptor, listen},
    connection_limits::ConnectionSlot,
    limits::{
        HEAD_TIMEOUT, LAST_ANSWER, LIFETIME, MAX_FORWARDED_HEADER_BYTES, MAX_FORWARDED_HEADERS, MAX_HEADERS,
    },
    tls::handshake_error,
};
use crate::{
    client::KEEPALIVE,
    drain::Drain,
    identity::{PeerCert, peer_identity_from_cert},
    metrics::DropCounters,
};
use arc_swap::ArcSwap;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::combinators::UnsyncBoxBody;
use hyper::{
    body::Incoming,
    server::conn::{http1, http2},
    service::service_fn,
};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use message::check_request;
use rustls::ServerConfig;
use std::{
    convert::Infallible,
    fmt,
    future::Future,
    io,
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
};
use tokio_rustls::TlsAcceptor;

/// The peer of a connection.
#[derive(Debug, Clone)]
pub struct Peer {
    pub remote: SocketAddr,
    /// The certificate that the client presented, if it did. It was issued by the listener's client CA.
    pub cert: Option<Arc<PeerCert>>,
}

/// Decides which addresses belong to trusted proxies.
#[derive(Clone)]
struct TrustedProxies(Arc<dyn Fn(IpAddr) -> bool + Send + Sync>);

impl fmt::Debug for TrustedProxies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TrustedProxies(…)")
    }
}

/// The body of a response.
pub type Body = UnsyncBoxBody<Bytes, BoxError>;
/// The reason why a body ended early.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

type Handler = Arc<dyn Fn(Request<Incoming>, Peer) -> BoxFuture<'static, Response<Body>> + Send + Sync>;

/// A TCP port that is open and will serve HTTP.
#[derive(Debug)]
pub struct HttpListener {
    tcp: TcpListener,
    tls: Option<Arc<ArcSwap<ServerConfig>>>,
    limits: Limits,
    both: bool,
    proxies: Option<TrustedProxies>,
    stage: &'static str,
    dropped: DropCounters,
}

/// Listens on `addr`. With port 0, the system chooses a free one. With `tls`, it serves HTTPS only, and each
/// handshake uses the current content of `tls`.
///
/// Errors: the process cannot listen on the address.
pub async fn bind(
    addr: SocketAddr,
    tls: Option<Arc<ArcSwap<ServerConfig>>>,
    stage: &'static str,
    dropped: DropCounters,
) -> io::Result<HttpListener> {
    Ok(with_socket(listen(addr)?, tls, stage, dropped))
}

/// Serves on a socket that is open already, because another program handed it over. See [`bind`] for the other
/// arguments.
///
/// Errors: the socket cannot be used.
pub fn serve_socket(
    socket: std::net::TcpListener,
    tls: Option<Arc<ArcSwap<ServerConfig>>>,
    stage: &'static str,
    dropped: DropCounters,
) -> io::Result<HttpListener> {
    socket.set_nonblocking(true)?;
    Ok(with_socket(TcpListener::from_std(socket)?, tls, stage, dropped))
}

fn with_socket(
    tcp: TcpListener,
    tls: Option<Arc<ArcSwap<ServerConfig>>>,
    stage: &'static str,
    dropped: DropCounters,
) -> HttpListener {
    // Clients need no certificate here, so the limits for unknown clients apply to all of them.
    HttpListener { tcp, tls, limits: Limits::default(), both: false, proxies: None, stage, dropped }
}

impl HttpListener {
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.tcp.local_addr()
    }

    #[must_use]
    pub fn with_limits(mut self, limits: Limits) -> Self {
        self.limits = limits;
        self
    }

    /// Serves HTTP/2 too: with TLS if the client negotiates it, otherwise to clients that begin with its preface.
    #[must_use]
    pub fn with_http2(mut self) -> Self {
        self.both = true;
        self
    }

    /// Accepts requests that reverse proxies forward for their visitors: a body with every method, and larger
    /// headers from trusted proxies.
    #[must_use]
    pub fn for_proxies(mut self, is_trusted: impl Fn(IpAddr) -> bool + Send + Sync + 'static) -> Self {
        self.proxies = Some(TrustedProxies(Arc::new(is_trusted)));
        self
    }

    /// Answers every request with the response of `handler`, until `drain` starts.
    pub fn serve<H, F>(self, handler: H, drain: Drain) -> BoxFuture<'static, ()>
    where
        H: Fn(Request<Incoming>, Peer) -> F + Send + Sync + 'static,
        F: Future<Output = Response<Body>> + Send + 'static,
    {
        self.serve_boxed(Arc::new(move |request, peer| Box::pin(handler(request, peer))), drain)
    }

    /// Is not generic, so that HTTP/1 and HTTP/2 are compiled once, here.
    #[inline(never)]
    fn serve_boxed(self, handler: Handler, drain: Drain) -> BoxFuture<'static, ()> {
        Box::pin(self.accept(handler, drain))
    }

    async fn accept(self, handler: Handler, drain: Drain) {
        let Self { tcp, tls, limits, both, proxies, stage, dropped } = self;
        let mut connections = Acceptor::new(tcp, limits, stage, dropped.clone());
        loop {
            let (stream, remote, slot) = tokio::select! {
                accepted = connections.next() => accepted,
                () = drain.started() => return,
            };
            let connection = ConnectionHandler {
                tls: tls.clone(),
                both,
                proxies: proxies.clone(),
                stage,
                handshake_timeout: limits.handshake_timeout,
                drain: drain.clone(),
            };
            let (handler, dropped) = (handler.clone(), dropped.clone());
            drain.spawn(async move {
                let ended = slot.closed().clone();
                let served = connection.serve_connection(stream, remote, slot, handler);
                // A connection that was closed in favour of another one has been counted there.
                if let Some(Err(reason)) = ended.run_until_cancelled_owned(served).await {
                    dropped.count(stage, reason);
                }
            });
        }
    }
}

/// The settings with which a connection is served.
struct ConnectionHandler {
    tls: Option<Arc<ArcSwap<ServerConfig>>>,
    both: bool,
    proxies: Option<TrustedProxies>,
    stage: &'static str,
    handshake_timeout: Duration,
    drain: Drain,
}

impl ConnectionHandler {
    /// Serves a connection from its first byte to its last. The error is the reason for the drop counter.
    async fn serve_connection(
        self,
        stream: TcpStream,
        remote: SocketAddr,
        slot: ConnectionSlot,
        handler: Handler,
    ) -> Result<(), &'static str> {
        stream.set_nodelay(true).map_err(|_| "accept_error")?;
        let spoke = tokio::time::timeout(HEAD_TIMEOUT, stream.readable()).await;
        spoke.map_err(|_| "head_timeout")?.map_err(|_| "broken")?;
        let Some(tls) = &self.tls else {
            let http2 = self.both && begins_http2(&stream).await?;
            let peer = Peer { remote, cert: None };
            // Boxed, so that a connection without a request uses little memory.
            return Box::pin(self.serve_http(stream, http2, peer, slot, handler)).await;
        };
        let mut config = ServerConfig::clone(&tls.load());
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        if self.both {
            config.alpn_protocols.insert(0, b"h2".to_vec());
        }
        let handshake = Box::pin(TlsAcceptor::from(Arc::new(config)).accept(stream));
        let stream = tokio::time::timeout(self.handshake_timeout, handshake)
            .await
            .map_err(|_| "handshake_timeout")?
            .map_err(|error| {
                let (stage, error) = (self.stage, handshake_error(&error));
                tracing::info!(%remote, error, stage, "a TLS handshake was refused");
                "handshake_failed"
            })?;
        let session = stream.get_ref().1;
        let http2 = session.alpn_protocol() == Some(b"h2");
        let leaf = session.peer_certificates().and_then(<[_]>::first);
        let cert = leaf
            .map(|leaf| peer_identity_from_cert(leaf))
            .transpose()
            .map_err(|_| "handshake_failed")?
            .map(Arc::new);
        Box::pin(self.serve_http(stream, http2, Peer { remote, cert }, slot, handler)).await
    }

    async fn serve_http<S>(
        self,
        stream: S,
        http2: bool,
        peer: Peer,
        slot: ConnectionSlot,
        handler: Handler,
    ) -> Result<(), &'static str>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (max_bytes, max_headers) = match &self.proxies {
            Some(TrustedProxies(is_trusted)) if is_trusted(peer.remote.ip()) => {
                (MAX_FORWARDED_HEADER_BYTES, MAX_FORWARDED_HEADERS)
            }
            _ => (MAX_HEADER_BYTES, MAX_HEADERS),
        };
        let any_body = self.proxies.is_some();
        let service = service_fn(move |request: Request<Incoming>| {
            slot.mark_used();
            let answer = check_request(&request, any_body).map(|()| handler(request, peer.clone()));
            async move {
                Ok::<_, Infallible>(match answer {
                    Ok(answer) => answer.await,
                    Err((status, why)) => with_connection_close(text_response(status, why)),
                })
            }
        });
        let io = TokioIo::new(stream);
        // Both connection types have the same methods, but no common trait.
        macro_rules! drive {
            ($connection:expr) => {{
                let mut connection = pin!($connection);
                tokio::select! {
                    ended = connection.as_mut() => return ended.map_err(|error| drop_reason(&error)),
                    () = tokio::time::sleep(LIFETIME) => {}
                    () = self.drain.started() => {}
                }
                connection.as_mut().graceful_shutdown();
                match tokio::time::timeout(LAST_ANSWER, connection).await {
                    Ok(ended) => ended.map_err(|error| drop_reason(&error)),
                    Err(_) => Err("too_slow"),
                }
            }};
        }
        if http2 {
            let mut builder = http2::Builder::new(TokioExecutor::new());
            builder
                .timer(TokioTimer::new())
                .keep_alive_interval(KEEPALIVE)
                .keep_alive_timeout(HEAD_TIMEOUT)
                .max_header_list_size(max_bytes)
                .max_concurrent_streams(MAX_STREAMS);
            drive!(builder.serve_connection(io, service))
        } else {
            let mut builder = http1::Builder::new();
            builder
                .timer(TokioTimer::new())
                .header_read_timeout(HEAD_TIMEOUT)
                .max_buf_size(max_bytes as usize)
                .max_headers(max_headers);
            drive!(builder.serve_connection(io, service))
        }
    }
}

/// Returns whether a connection begins with HTTP/2's preface (RFC 9113 section 3.4). HTTP/1.1 has no method `PRI`.
async fn begins_http2(stream: &TcpStream) -> Result<bool, &'static str> {
    const PREFACE: &[u8; 4] = b"PRI ";
    let preface = async {
        let mut seen = [0; PREFACE.len()];
        loop {
            let length = stream.peek(&mut seen).await.map_err(|_| "broken")?;
            if length == 0 || length == seen.len() || seen.get(..length) != PREFACE.get(..length) {
                return Ok(seen == *PREFACE);
            }
            // Only a part has arrived. `peek` would return it again immediately.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(HEAD_TIMEOUT, preface).await.map_err(|_| "head_timeout")?
}

fn drop_reason(error: &hyper::Error) -> &'static str {
    if error.is_timeout() {
        "head_timeout"
    } else if error.is_parse() {
        "not_http"
    } else {
        "broken"
    }
}
