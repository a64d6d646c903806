//! Accepts TLS connections. Each handshake runs in its own task, limited in time and number.

use super::{
    Limits,
    acceptor::{Acceptor, listen},
    connection_limits::ConnectionSlot,
    stream::{PeerInfo, TlsStream},
    tls::handshake_error,
};
use crate::{identity::peer_identity_from_cert, metrics::DropCounters};
use arc_swap::ArcSwap;
use rustls::ServerConfig;
use std::{io, net::SocketAddr, sync::Arc};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::JoinSet,
};
use tokio_rustls::TlsAcceptor;
use tokio_stream::{Stream, wrappers::ReceiverStream};

/// Number of finished handshakes that may wait for the server, which accepts them as fast as it can spawn tasks.
const READY_QUEUE: usize = 64;

/// A TCP port that is open and will serve TLS.
#[derive(Debug)]
pub struct TlsListener {
    tcp: TcpListener,
    limits: Limits,
    stage: &'static str,
    dropped: DropCounters,
}

/// Listens on `addr`. With port 0, the system chooses a free one.
pub async fn bind(addr: SocketAddr) -> io::Result<TlsListener> {
    let tcp = listen(addr)?;
    Ok(TlsListener {
        tcp,
        limits: Limits::default(),
        stage: "listener",
        dropped: DropCounters::unregistered(),
    })
}

impl TlsListener {
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.tcp.local_addr()
    }

    /// Sets the stage under which refused connections are counted.
    #[must_use]
    pub fn with_drop_counters(mut self, stage: &'static str, dropped: DropCounters) -> Self {
        self.stage = stage;
        self.dropped = dropped;
        self
    }

    #[must_use]
    pub fn with_limits(mut self, limits: Limits) -> Self {
        self.limits = limits;
        self
    }
}

/// Returns the connections that finished their handshake, for `serve_with_incoming`. The stream yields no errors
/// and does not end by itself. Each handshake uses the current content of `tls`, so a renewed certificate needs no
/// restart. Dropping the stream closes the port and ends unfinished handshakes.
pub fn incoming(
    listener: TlsListener,
    tls: Arc<ArcSwap<ServerConfig>>,
) -> impl Stream<Item = io::Result<TlsStream>> + Send + Unpin + 'static {
    let (ready, stream) = mpsc::channel(READY_QUEUE);
    tokio::spawn(async move {
        let listening = accept(listener, tls, ready.clone());
        tokio::select! { () = listening => {} () = ready.closed() => {} }
    });
    ReceiverStream::new(stream)
}

async fn accept(
    listener: TlsListener,
    tls: Arc<ArcSwap<ServerConfig>>,
    ready: mpsc::Sender<io::Result<TlsStream>>,
) {
    let TlsListener { tcp, limits, stage, dropped } = listener;
    let mut connections = Acceptor::new(tcp, limits, stage, dropped.clone());
    // When this future is dropped, all handshakes are dropped too.
    let mut handshakes = JoinSet::new();
    loop {
        let (stream, remote, slot) = tokio::select! {
            accepted = connections.next() => accepted,
            Some(_) = handshakes.join_next(), if !handshakes.is_empty() => continue,
        };
        let acceptor = TlsAcceptor::from(tls.load_full());
        let (ready, dropped) = (ready.clone(), dropped.clone());
        let ended = slot.closed().clone();
        handshakes.spawn(async move {
            let attempt = handshake(acceptor, stream, remote, slot, limits);
            let attempt = tokio::time::timeout(limits.handshake_timeout, attempt);
            // A connection that was closed in favour of another one has been counted there.
            let Some(result) = ended.run_until_cancelled(attempt).await else { return };
            match result {
                Ok(Ok((stream, had_too_many))) => {
                    if had_too_many {
                        dropped.count(stage, "identity_connections_full");
                    }
                    // Sending fails only when the server is gone.
                    drop(ready.send(Ok(stream)).await);
                }
                Ok(Err(error)) => {
                    dropped.count(stage, "handshake_failed");
                    tracing::info!(%remote, error = %handshake_error(&error), stage, "a TLS handshake was refused");
                }
                Err(_) => dropped.count(stage, "handshake_timeout"),
            }
        });
    }
}

/// Returns the connection, and whether an older one of the same identity was closed for it.
async fn handshake(
    acceptor: TlsAcceptor,
    stream: TcpStream,
    remote: SocketAddr,
    mut slot: ConnectionSlot,
    limits: Limits,
) -> io::Result<(TlsStream, bool)> {
    stream.set_nodelay(true)?;
    // A client that sends nothing only uses a socket.
    stream.readable().await?;
    let inner = acceptor.accept(stream).await?;
    let session = inner.get_ref().1;
    if session.alpn_protocol() != Some(b"h2") {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the client did not offer h2"));
    }
    let cert = match session.peer_certificates().and_then(<[_]>::first) {
        Some(leaf) => Some(Arc::new(
            peer_identity_from_cert(leaf)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?,
        )),
        None => None,
    };
    let had_too_many = cert.as_ref().is_some_and(|cert| slot.set_identity(&cert.uri));
    let unknown_lifetime = cert.is_none().then_some(limits.unknown_lifetime);
    let info = PeerInfo { remote, cert };
    Ok((TlsStream::new(inner, info, unknown_lifetime, slot), had_too_many))
}
