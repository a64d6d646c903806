//! An accepted connection, and its peer.

use super::{connection_limits::ConnectionSlot, limits::MAX_UNKNOWN_BYTES};
use crate::{client::Lane, identity::PeerCert};
use std::{
    fmt, io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    time::Sleep,
};
use tokio_util::sync::WaitForCancellationFutureOwned;
use tonic::transport::server::Connected;

/// The peer of a connection, in the extensions of every request that came over a [`TlsStream`].
#[derive(Debug, Clone)]
pub struct PeerInfo {
    pub remote: SocketAddr,
    /// `None` only on listeners that allow enrolment.
    pub cert: Option<Arc<PeerCert>>,
}

/// A connection that finished its handshake.
pub struct TlsStream {
    /// Boxed, since the task of a connection has room for several copies of this type.
    inner: Box<tokio_rustls::server::TlsStream<TcpStream>>,
    info: PeerInfo,
    pub(super) lane: Lane,
    /// The limits of a connection without a certificate.
    unknown: Option<UnknownLimits>,
    /// Completes when the connection has to be closed in favour of another one.
    closed: Pin<Box<WaitForCancellationFutureOwned>>,
    _slot: ConnectionSlot,
}

/// The remaining time and bytes of a connection without a certificate. Enrolment needs only a few seconds and
/// kilobytes.
struct UnknownLimits {
    deadline: Pin<Box<Sleep>>,
    remaining_bytes: usize,
}

impl TlsStream {
    /// Wraps a connection. `unknown_lifetime` is the maximum duration of one without a certificate.
    pub(super) fn new(
        inner: Box<tokio_rustls::server::TlsStream<TcpStream>>,
        info: PeerInfo,
        lane: Lane,
        unknown_lifetime: Option<Duration>,
        slot: ConnectionSlot,
    ) -> Self {
        let closed = Box::pin(slot.closed().clone().cancelled_owned());
        let unknown = unknown_lifetime.map(|lifetime| UnknownLimits {
            deadline: Box::pin(tokio::time::sleep(lifetime)),
            remaining_bytes: MAX_UNKNOWN_BYTES,
        });
        Self { inner, info, lane, unknown, closed, _slot: slot }
    }

    #[must_use]
    pub fn info(&self) -> &PeerInfo {
        &self.info
    }

    /// Returns the error that ends the connection, once its time is over or it has lost its slot.
    fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        if let Some(unknown) = &mut self.unknown
            && unknown.deadline.as_mut().poll(cx).is_ready()
        {
            return Poll::Ready(io::ErrorKind::TimedOut.into());
        }
        self.closed.as_mut().poll(cx).map(|()| io::ErrorKind::ConnectionAborted.into())
    }

    /// Lets a write wait only while the connection may stay, since a server reads nothing while it cannot write.
    fn until_end<T>(&mut self, cx: &mut Context<'_>, written: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if written.is_pending() { self.poll_end(cx).map(Err) } else { written }
    }
}

impl fmt::Debug for TlsStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsStream").field("info", &self.info).finish_non_exhaustive()
    }
}

impl Connected for TlsStream {
    type ConnectInfo = PeerInfo;

    fn connect_info(&self) -> PeerInfo {
        self.info.clone()
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Poll::Ready(end) = self.poll_end(cx) {
            return Poll::Ready(Err(end));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buffer))?;
        if let Some(unknown) = &mut self.unknown {
            let read = buffer.filled().len() - before;
            let Some(left) = unknown.remaining_bytes.checked_sub(read) else {
                let problem = "a peer without a certificate has sent too many bytes";
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::FileTooLarge, problem)));
            };
            unknown.remaining_bytes = left;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write(cx, bytes);
        self.until_end(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let written = Pin::new(&mut self.inner).poll_flush(cx);
        self.until_end(cx, written)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let written = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.until_end(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        self.until_end(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }
}
