//! Connections of programs that speak neither HTTP nor gRPC, such as those that send logs.

use super::{
    Limits,
    acceptor::{Acceptor, listen},
    connection_limits::ConnectionSlot,
};
use crate::{identity::host_name_from_cert, metrics::DropCounters};
use rustls::ServerConfig;
use std::{
    fmt, io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::WaitForCancellationFutureOwned;

/// A TCP port and its incoming connections, which are limited as on every listener.
#[derive(Debug)]
pub struct Connections {
    acceptor: Acceptor,
    address: SocketAddr,
    handshake_timeout: Duration,
}

/// An accepted connection. Reading fails once it has to be closed in favour of another one.
pub struct Connection {
    stream: Box<dyn Stream>,
    remote: SocketAddr,
    host: Option<Arc<str>>,
    over: Pin<Box<WaitForCancellationFutureOwned>>,
    slot: ConnectionSlot,
    handshake_timeout: Duration,
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Why a connection got no TLS.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    #[error("the client did not finish the handshake in time")]
    Timeout,
    #[error("{0}")]
    Refused(String),
}

impl Connections {
    /// Listens on `address`. With port 0, the system chooses a free one. Refused connections are counted under `stage`.
    ///
    /// Errors: the address is in use, or not one of this host.
    pub fn bind(
        address: SocketAddr,
        limits: Limits,
        stage: &'static str,
        dropped: DropCounters,
    ) -> io::Result<Self> {
        let tcp = listen(address)?;
        Ok(Self {
            address: tcp.local_addr()?,
            acceptor: Acceptor::new(tcp, limits, stage, dropped),
            handshake_timeout: limits.handshake_timeout,
        })
    }

    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// Returns the next connection. The future may be dropped and created again.
    pub async fn next(&mut self) -> Connection {
        let (stream, remote, slot) = self.acceptor.next().await;
        Connection {
            stream: Box::new(stream),
            remote,
            host: None,
            over: Box::pin(slot.closed().clone().cancelled_owned()),
            slot,
            handshake_timeout: self.handshake_timeout,
        }
    }
}

impl Connection {
    /// Returns the address of the client.
    #[must_use]
    pub fn remote(&self) -> SocketAddr {
        self.remote
    }

    /// Returns the name of the host in the client's certificate. `None` without TLS.
    #[must_use]
    pub fn host(&self) -> Option<&Arc<str>> {
        self.host.as_ref()
    }

    /// Accepts TLS from a client whose certificate names a host. `tls` has to require one.
    ///
    /// Errors: see [`HandshakeError`].
    pub async fn secure(self, tls: Arc<ServerConfig>) -> Result<Self, HandshakeError> {
        let Self { stream, remote, over, mut slot, handshake_timeout, .. } = self;
        let accepted = TlsAcceptor::from(tls).accept(stream);
        let accepted = tokio::time::timeout(handshake_timeout, accepted).await;
        let stream = accepted.map_err(|_| HandshakeError::Timeout)?;
        let stream = stream.map_err(|error| HandshakeError::Refused(error.to_string()))?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let host = certificate.and_then(|certificate| host_name_from_cert(certificate));
        let host: Arc<str> = match host {
            Some(host) => host.into(),
            None => {
                let what = "its certificate names no host: issue it with the host's name as a DNS name";
                return Err(HandshakeError::Refused(what.to_owned()));
            }
        };
        slot.set_identity(&host);
        Ok(Self { stream: Box::new(stream), remote, host: Some(host), over, slot, handshake_timeout })
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection")
            .field("remote", &self.remote)
            .field("host", &self.host)
            .finish_non_exhaustive()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.over.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buffer));
        self.slot.mark_used();
        Poll::Ready(read)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
