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
    sync::Semaphore,
    time::{Instant, sleep_until},
};

/// The incoming connections of a port, each with its slot. No error ends it. Every connection that is refused, or
/// closed in favour of another one, is counted.
#[derive(Debug)]
pub(super) struct Acceptor {
    tcp: TcpListener,
    slots: Arc<ConnectionSlots>,
    /// Counts the sockets of connections without a certificate. One that has lost its slot is an open file until its
    /// task has run, so a flood could otherwise take the files that the Raft log needs.
    unknown_sockets: Arc<Semaphore>,
    backoff: Backoff,
    /// After an error, no connection is accepted before this time.
    pause: Option<Instant>,
    stage: &'static str,
    dropped: DropCounters,
}

/// Number of connections that may wait to be accepted, if the system allows it (`net.core.somaxconn`): enough for a
/// fleet that reconnects all at once, and for a health probe among thousands of connections.
const BACKLOG: u32 = 4_096;

/// Beyond the limit of unknown connections, this fraction of it may be open after they were replaced.
const CLOSING_FRACTION: usize = 4;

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
        let limits = limits.for_open_files(open_files());
        let sockets = limits.max_unknown + limits.max_unknown.div_ceil(CLOSING_FRACTION);
        Self {
            tcp,
            slots: ConnectionSlots::new(limits),
            unknown_sockets: Arc::new(Semaphore::new(sockets)),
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
            // The semaphore is never closed.
            let socket = self.unknown_sockets.clone().acquire_owned().await.ok();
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
                Ok(Admission { mut slot, replaced_because }) => {
                    slot.unknown_socket = socket;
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        pin::pin,
        task::{Context, Waker},
    };

    #[tokio::test]
    async fn no_connection_is_accepted_while_too_many_replaced_ones_are_still_open() {
        let tcp = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = tcp.local_addr().unwrap();
        let _clients: Vec<_> = (0..12).map(|_| std::net::TcpStream::connect(address).unwrap()).collect();
        let limits = Limits { max_unknown: 4, ..Limits::default() };
        let mut acceptor = Acceptor::new(tcp, limits, "agents", DropCounters::unregistered());
        let must_wait = |acceptor: &mut Acceptor| {
            pin!(acceptor.next()).poll(&mut Context::from_waker(Waker::noop())).is_pending()
        };
        let mut open = Vec::new();
        for _ in 0..5 {
            open.push(acceptor.next().await.2);
        }
        assert!(open[0].closed().is_cancelled());
        assert!(must_wait(&mut acceptor));

        open.remove(0);
        open.push(acceptor.next().await.2);
        assert!(must_wait(&mut acceptor));

        open[4].set_identity("web-1");
        assert!(!must_wait(&mut acceptor), "a connection with a certificate makes room");
    }
}
