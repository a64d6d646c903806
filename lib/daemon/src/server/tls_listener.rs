//! Accepts TLS connections. Each handshake runs in its own task, limited in time and number.

use super::{
    Limits,
    acceptor::{Acceptor, listen},
    connection_limits::ConnectionSlot,
    handshake_turns::HandshakeTurns,
    stream::{PeerInfo, TlsStream},
    tls::handshake_error,
};
use crate::{client::Lane, identity::peer_identity_from_cert, metrics::DropCounters};
use arc_swap::ArcSwap;
use rustls::ServerConfig;
use std::{io, net::SocketAddr, sync::Arc};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::JoinSet,
};
use tokio_rustls::LazyConfigAcceptor;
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
    start(listener, tls, Queues { apart: None, others: ready });
    ReceiverStream::new(stream)
}

/// Returns two streams like that of [`incoming`]: the connections in `lane`, and all others, with which the port closes.
pub fn incoming_apart(
    listener: TlsListener,
    tls: Arc<ArcSwap<ServerConfig>>,
    lane: Lane,
) -> [ReceiverStream<io::Result<TlsStream>>; 2] {
    let (apart, in_lane) = mpsc::channel(READY_QUEUE);
    let (others, remaining) = mpsc::channel(READY_QUEUE);
    start(listener, tls, Queues { apart: Some((lane, apart)), others });
    [in_lane, remaining].map(ReceiverStream::new)
}

/// Where connections wait for their servers.
#[derive(Clone)]
struct Queues {
    apart: Option<(Lane, mpsc::Sender<io::Result<TlsStream>>)>,
    others: mpsc::Sender<io::Result<TlsStream>>,
}

/// Why a connection reaches no server.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("{0}")]
    Limit(&'static str),
    #[error(transparent)]
    Failed(#[from] io::Error),
}

fn start(listener: TlsListener, tls: Arc<ArcSwap<ServerConfig>>, ready: Queues) {
    tokio::spawn(async move {
        let listening = accept(listener, tls, ready.clone());
        tokio::select! { () = listening => {} () = ready.others.closed() => {} }
    });
}

async fn accept(listener: TlsListener, tls: Arc<ArcSwap<ServerConfig>>, ready: Queues) {
    let TlsListener { tcp, limits, stage, dropped } = listener;
    let mut connections = Acceptor::new(tcp, limits, stage, dropped.clone());
    // When this future is dropped, all handshakes are dropped too.
    let mut handshakes = JoinSet::new();
    let turns = Arc::new(HandshakeTurns::new());
    loop {
        let (stream, remote, slot) = tokio::select! {
            accepted = connections.next() => accepted,
            Some(_) = handshakes.join_next(), if !handshakes.is_empty() => continue,
        };
        let (tls, turns) = (tls.load_full(), turns.clone());
        let (ready, dropped) = (ready.clone(), dropped.clone());
        let ended = slot.closed().clone();
        handshakes.spawn(async move {
            let attempt = async {
                // A client that sends nothing only uses a socket.
                stream.readable().await?;
                Box::pin(handshake(tls, &turns, stream, remote, slot, limits)).await
            };
            let attempt = tokio::time::timeout(limits.handshake_timeout, attempt);
            // A connection that was closed in favour of another one has been counted there.
            let Some(result) = ended.run_until_cancelled(attempt).await else { return };
            match result {
                Ok(Ok((stream, had_too_many))) => {
                    if had_too_many {
                        dropped.count(stage, "identity_connections_full");
                    }
                    let queue = match ready.apart {
                        Some((lane, queue)) if lane == stream.lane => queue,
                        _ => ready.others,
                    };
                    // Sending fails only when the server is gone.
                    drop(queue.send(Ok(stream)).await);
                }
                Ok(Err(Refusal::Limit(reason))) => dropped.count(stage, reason),
Ok(Err(Refusal::Failed(error))) => {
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
    tls: Arc<ServerConfig>,
    turns: &HandshakeTurns,
    stream: TcpStream,
    remote: SocketAddr,
    mut slot: ConnectionSlot,
    limits: Limits,
) -> Result<(TlsStream, bool), Refusal> {
    stream.set_nodelay(true)?;
    let hello = LazyConfigAcceptor::new(rustls::server::Acceptor::default(), stream).await?;
    let lane = Lane::announced(hello.client_hello().alpn().into_iter().flatten());
    let check_reserve = || if lane == Lane::Urgent { Ok(()) } else { slot.check_reserve() };
    check_reserve().map_err(Refusal::Limit)?;
    let work = Box::pin(async {
        // Connections that have cost nothing yet are replaced before this one.
        slot.mark_used();
        hello.into_stream(tls).await.map(Box::new)
    });
    let inner = turns.run(lane, work).await.ok_or(Refusal::Limit("handshakes_busy"))??;
    // Other handshakes may have ended in the meantime.
    check_reserve().map_err(Refusal::Limit)?;
    let session = inner.get_ref().1;
    if session.alpn_protocol() != Some(b"h2") {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the client did not offer h2").into());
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
    Ok((TlsStream::new(inner, info, lane, unknown_lifetime, slot), had_too_many))
}
