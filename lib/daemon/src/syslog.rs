//! Sends messages to a syslog server or to journald, for the coordinator's `events` and the relay's outputs.
//!
//! Invariant: these servers never answer, so only the end of a connection shows that messages may be lost. A
//! [`Sender`] therefore reports each such end before it opens another connection.

mod socket;

pub use socket::{Destination, SendError};

use crate::BoxFuture;
use socket::Socket;
use std::{fs, io, time::Duration};
use tokio::time::timeout;

/// Returns the name of this host for the header of messages. It is empty if it cannot be read, and is then sent as `-`.
#[must_use]
pub fn host_name() -> String {
    fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_owned()
}

/// Appends a message with its length in front, which separates the messages on a connection (RFC 6587, section 3.4.1).
pub fn append_with_length(message: &str, out: &mut Vec<u8>) {
    out.extend(format!("{} ", message.len()).as_bytes());
    out.extend(message.as_bytes());
}

/// The socket to one server. It is opened when it is needed, and again after each error.
#[derive(Debug)]
pub struct Sender {
    destination: Destination,
    /// Time limit for opening the socket, and for the server to accept what is sent.
    patience: Duration,
    socket: Option<Socket>,
}

impl Sender {
    #[must_use]
    pub const fn new(destination: Destination, patience: Duration) -> Self {
        Self { destination, patience, socket: None }
    }

    /// Returns whether messages go over a connection, on which the caller has to separate them.
    #[must_use]
    pub const fn is_stream(&self) -> bool {
        matches!(self.destination, Destination::Stream(_))
    }

    /// Returns whether there is a socket that has not been found to have ended.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        self.socket.is_some()
    }

    /// Checks without waiting whether the connection has ended, and drops it if so. Call it before [`Self::send`], since
    /// the kernel accepts a message for a connection that the server has closed.
    ///
    /// Errors: why the connection has ended.
    pub fn check_connection(&mut self) -> Result<(), SendError> {
        let Some(mut socket) = self.socket.take() else { return Ok(()) };
        socket.check_open()?;
        self.socket = Some(socket);
        Ok(())
    }

    /// Opens the socket, unless it is open.
    pub fn connect(&mut self) -> BoxFuture<'_, Result<(), SendError>> {
        Box::pin(async move {
            self.socket = Some(self.take_socket().await?);
            Ok(())
        })
    }

    /// Sends one datagram, or any number of messages on a connection.
    pub fn send<'a>(&'a mut self, bytes: &'a [u8]) -> BoxFuture<'a, Result<(), SendError>> {
        Box::pin(async move {
            let mut socket = self.take_socket().await?;
            timeout(self.patience, socket.send(bytes)).await.map_err(io::Error::from)??;
            self.socket = Some(socket);
            Ok(())
        })
    }

    /// Ends the connection, and waits until the server has done the same, since it has then read all messages. The caller
    /// limits the wait.
    pub fn close(&mut self) -> BoxFuture<'static, Result<(), SendError>> {
        let socket = self.socket.take();
        Box::pin(async move {
            match socket {
                Some(socket) => socket.close().await,
                None => Ok(()),
            }
        })
    }

    /// Returns the open socket, or a new one. After an error or a cancelled write it is not put back, since the server
    /// may have half a message.
    async fn take_socket(&mut self) -> Result<Socket, SendError> {
        match self.socket.take() {
            Some(socket) => Ok(socket),
            None => timeout(self.patience, Socket::open(&self.destination)).await.map_err(io::Error::from)?,
        }
    }
}
