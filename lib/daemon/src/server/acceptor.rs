//! Accepts TCP connections within the limits of a listener.
use super::{
    Limits,
    connection_limits::{Admission, ConnectionSlot, ConnectionSlots},
    limits::{open_files, raise_open_files},
};
use crate::{backoff::Backoff, metrics::DropCounters};
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    time::{Instant, sleep_until},
};

/// The incoming connections of a port, each with its slot. No error ends it. Every connection that is refused, or
/// closed in favour of another one, is counted.
#[derive(Debug)]
pub(super) struct Acceptor {
    tcp: TcpListener,
    slots: Arc<ConnectionSlots>,
    backoff: Backoff,
    /// After an error, no connection is accepted before this time.
    pause: Option<Instant>,
    stage: &'static str,
    dropped: DropCounters,
}

/// Number of connections that may wait to be accepted, if the system allows it (`net.core.somaxconn`): enough for a
/// fleet that reconnects all at once, and for a health probe among thousands of connections.
const BACKLOG: u32 = 4_096;

/// Listens on `addr`. With port 0, the system chooses a free one.
pub(super) fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    raise_open_files();
    let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let listening = socket.and_then(|socket| {
        socket.set_reuseaddr(true)?;
        socket.bind(addr)?;
        socket.listen(BACKLOG)
    });
    listening.map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {addr}: {error}")))
}

impl Acceptor {
    pub(super) fn new(tcp: TcpListener, limits: Limits, stage: &'static str, dropped: DropCounters) -> Self {
        let backoff = Backoff::between(Duration::from_millis(10), Duration::from_secs(1));
        Self {
            tcp,
            slots: ConnectionSlots::new(limits.for_open_files(open_files())),
            backoff,
            pause: None,
            stage,
            dropped,
        }
    }

    /// Returns the next connection that gets a slot. The future may be dropped and created again.
    pub(super) async fn next(&mut self) -> (TcpStream, SocketAddr, ConnectionSlot) {
        loop {
            if let Some(until) = self.pause {
                sleep_until(until).await;
                self.pause = None;
            }
            let (stream, remote) = match self.tcp.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    // Too few files or memory, or a connection that was reset while it waited. None of these ends
                    // the listener.
                    self.dropped.count(self.stage, "accept_error");
                    let stage = self.stage;
                    tracing::warn!(%error, stage, "a connection could not be accepted: check the limit of open files of this process");
                    self.pause = Some(Instant::now() + self.backoff.next_delay());
                    continue;
                }
            };
            self.backoff.reset();
            match self.slots.take(remote.ip()) {
                Ok(Admission { slot, replaced_because }) => {
                    if let Some(reason) = replaced_because {
                        self.dropped.count(self.stage, reason);
                    }
                    return (stream, remote, slot);
                }
                Err(reason) => self.dropped.count(self.stage, reason),
            }
        }
    }
}
