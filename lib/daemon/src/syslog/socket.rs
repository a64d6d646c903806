//! The sockets over which syslog servers and journald accept messages.

use crate::stream::{Connection, Connector};
use std::{
    io,
    path::PathBuf,
    pin::Pin,
    task::{Context, Poll, Waker},
    time::Duration,
};
use tokio::{
    io::{AsyncRead as _, AsyncReadExt as _, AsyncWriteExt as _, ReadBuf},
    net::{UdpSocket, UnixDatagram, lookup_host},
    time::sleep,
};

/// A new connection is used if it is still open after this time. A server that requires another certificate closes
/// it immediately.
const SETTLING: Duration = Duration::from_millis(100);
/// Maximum number of bytes that a server may send between two checks, although it should send none.
const MAX_IGNORED: usize = 64 << 10;

/// The address of a server.
#[derive(Debug)]
pub enum Destination {
    /// A datagram socket of this host.
    Unix(PathBuf),
    /// Host and port. Lost datagrams are not detected.
    Udp(String),
    /// TCP, with or without TLS.
    Stream(Connector),
}

/// The reason why messages were not sent, or may be lost.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// Another attempt with this message would fail too.
    #[error("the message is too long for a datagram")]
    TooLong,
    #[error("the server closed the connection")]
    Closed,
    #[error("the server sends data, although this protocol has no answers")]
    UnexpectedData,
    #[error(transparent)]
    Io(io::Error),
}

impl From<io::Error> for SendError {
    fn from(error: io::Error) -> Self {
        if error.raw_os_error() == Some(libc::EMSGSIZE) { Self::TooLong } else { Self::Io(error) }
    }
}

#[derive(Debug)]
pub(super) enum Socket {
    Unix(UnixDatagram),
    Udp(UdpSocket),
    Stream(Box<dyn Connection>),
}

impl Socket {
    pub(super) async fn open(destination: &Destination) -> Result<Self, SendError> {
        match destination {
            Destination::Unix(path) => {
                let socket = UnixDatagram::unbound()?;
                socket.connect(path)?;
                Ok(Self::Unix(socket))
            }
            Destination::Udp(address) => Ok(Self::Udp(connect_udp(address).await?)),
            Destination::Stream(connector) => {
                let mut socket = Self::Stream(connector.connect().await?);
                sleep(SETTLING).await;
                socket.check_open()?;
                Ok(socket)
            }
        }
    }

    /// Checks whether a connection is still open. What the server has sent is ignored.
    pub(super) fn check_open(&mut self) -> Result<(), SendError> {
        let Self::Stream(connection) = self else { return Ok(()) };
        let mut context = Context::from_waker(Waker::noop());
        let mut ignored = 0;
        while ignored <= MAX_IGNORED {
            let mut bytes = [0; 1_024];
            let mut buffer = ReadBuf::new(&mut bytes);
            match Pin::new(&mut *connection).poll_read(&mut context, &mut buffer)? {
                // If there is nothing to read, the connection is open.
                Poll::Pending => return Ok(()),
                Poll::Ready(()) if buffer.filled().is_empty() => return Err(SendError::Closed),
                Poll::Ready(()) => ignored += buffer.filled().len(),
            }
        }
        Err(SendError::UnexpectedData)
    }

    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Unix(socket) => socket.send(bytes).await.map(drop),
            Self::Udp(socket) => socket.send(bytes).await.map(drop),
            Self::Stream(connection) => {
                connection.write_all(bytes).await?;
                connection.flush().await
            }
        }
    }

    pub(super) async fn close(self) -> Result<(), SendError> {
        let Self::Stream(mut connection) = self else { return Ok(()) };
        let closed = async {
            connection.shutdown().await?;
            let mut ignored = [0; 1_024];
            while connection.read(&mut ignored).await? > 0 {}
            io::Result::Ok(())
        };
        match closed.await {
            // Many servers end TLS without a message about it.
            Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error.into()),
            _ => Ok(()),
        }
    }
}

/// Connects to the first address of a name to which this host has a route.
async fn connect_udp(address: &str) -> io::Result<UdpSocket> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, format!("{address} has no address"));
    for address in lookup_host(address).await? {
        let any = if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
        let socket = UdpSocket::bind(any).await?;
        match socket.connect(address).await {
            Ok(()) => return Ok(socket),
            Err(error) => last = error,
        }
    }
    Err(last)
}
