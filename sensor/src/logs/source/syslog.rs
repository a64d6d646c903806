//! Receives syslog over UDP (RFC 5426) and TCP (RFC 6587) from this host, and over TLS (RFC 5425) from others. Over
//! TLS each message should begin with its length. But rsyslog ends messages with a line feed unless it is
//! configured otherwise, so both forms are accepted.

mod frames;
#[cfg(test)]
mod tests;

pub use frames::{InvalidFrame, SyslogFrames};

use super::{
    super::{
        line::{Author, MAX_LINE_BYTES},
        listen::{SyslogListen, SyslogTransport},
        local_clock::local_clock,
        position::PositionMark,
        registry::NewLog,
    },
    LineSink, Stopped,
    network::{NetworkLines, Received, Tls, serve},
};
use bytes::Bytes;
use netguard_daemon::{
    drain::Drain,
    metrics::DropCounters,
    server::{Connection, Connections, Limits},
};
use netguard_detect::logs::{AccessFormat, LocalClock, SyslogMessage};
use socket2::{Domain, Protocol, Socket, Type};
use std::{
    io::{self, ErrorKind},
    net::SocketAddr,
    time::Duration,
};
use tokio::{io::AsyncReadExt as _, net::UdpSocket, time::timeout};

/// The stage in the drop counters.
const STAGE: &str = "syslog";
/// Size in bytes of the kernel's buffer for datagrams: some 10,000 messages. While it is full, messages are lost.
const RECEIVE_BUFFER: usize = 4 << 20;
/// The pause after an error.
const RETRY: Duration = Duration::from_secs(1);
/// Longest pause of a client within a message.
const FRAME_TIMEOUT: Duration = Duration::from_secs(60);

/// Listens for syslog until the sensor stops. `tls` is needed for [`SyslogTransport::Tls`]. Returns the address,
/// with the port that the system chose for port 0.
///
/// Errors: the address is in use, or does not belong to this host.
pub(in crate::logs) fn listen(
    on: SyslogListen,
    tls: Option<Tls>,
    sink: &LineSink,
    drain: &Drain,
) -> io::Result<SocketAddr> {
    let needs_tls = on.transport == SyslogTransport::Tls;
    if needs_tls && tls.is_none() {
        return Err(io::Error::other("a listener with tls:// needs a certificate: set logs.tls"));
    }
    let name = format!("syslog {on}");
    let log = sink.register(NewLog { name: &name, program: "", format: AccessFormat::default() });
    let address = if on.transport == SyslogTransport::Udp {
        let socket = bind_udp(on.address)?;
        let address = socket.local_addr()?;
        let lines = NetworkLines::new(sink.clone(), log.clone(), Author::Datagram);
        drain.spawn_until_drain(receive_datagrams(socket, lines, sink.dropped().clone()));
        address
    } else {
        let limits = Limits::for_logs(on.address.ip());
        let connections = Connections::bind(on.address, limits, STAGE, sink.dropped().clone())?;
        let address = connections.local_addr();
        let (sink_of_lines, log_of_lines) = (sink.clone(), log.clone());
        let tls = tls.filter(|_| needs_tls);
        serve(connections, tls, STAGE, sink, drain, move |connection| {
            let author = NetworkLines::author_of(&connection);
            let lines = NetworkLines::new(sink_of_lines.clone(), log_of_lines.clone(), author);
            let dropped = sink_of_lines.dropped().clone();
            async move {
                let remote = connection.remote();
                if let Err(fault) = receive_stream(connection, lines).await {
                    dropped.count(STAGE, fault.reason());
                    tracing::info!(%remote, %fault, "a connection with syslog was closed");
                }
            }
        });
        address
    };
    log.set_open();
    Ok(address)
}

fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    // The system may limit the size, which is no error.
    socket.set_recv_buffer_size(RECEIVE_BUFFER)?;
    socket.set_nonblocking(true)?;
    let bound = socket.bind(&address.into());
    bound.map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {address}: {error}")))?;
    UdpSocket::from_std(socket.into())
}

/// Receives datagrams until the engine ends.
async fn receive_datagrams(socket: UdpSocket, mut lines: NetworkLines, dropped: DropCounters) {
    let mut datagram = vec![0; MAX_LINE_BYTES];
    loop {
        let mut received = socket.readable().await;
        let clock = local_clock();
        while received.is_ok() && !lines.is_full() {
            match socket.try_recv(&mut datagram) {
                Ok(length) => {
                    let message = Bytes::copy_from_slice(datagram.get(..length).unwrap_or_default());
                    add(&mut lines, &message, clock);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => received = Err(error),
            }
        }
        if lines.send(PositionMark::None).await == Err(Stopped) {
            return;
        }
        if let Err(error) = received {
            dropped.count(STAGE, "receive_error");
            tracing::warn!(%error, "syslog cannot be received by UDP at the moment; trying again");
            tokio::time::sleep(RETRY).await;
        }
    }
}

/// Why a connection was closed.
#[derive(Debug, thiserror::Error)]
enum StreamFault {
    #[error(transparent)]
    Frame(#[from] InvalidFrame),
    #[error("it cannot be read: {0}")]
    Io(#[from] io::Error),
}

impl StreamFault {
    fn reason(&self) -> &'static str {
        match self {
            Self::Frame(InvalidFrame::TooLong) => "frame_too_long",
            Self::Frame(InvalidFrame::Incomplete) => "half_frame",
            Self::Io(_) => "connection_lost",
        }
    }
}

/// Receives messages until the client closes the connection.
async fn receive_stream(mut connection: Connection, mut lines: NetworkLines) -> Result<(), StreamFault> {
    let mut frames = SyslogFrames::default();
    loop {
        let is_inside = frames.is_inside();
        let reading = connection.read_buf(frames.space());
        let read = match is_inside {
            // If the rest of a message does not arrive, the connection is treated as closed.
            true => timeout(FRAME_TIMEOUT, reading).await.unwrap_or(Ok(0))?,
            false => reading.await?,
        };
        let is_last = read == 0;
        let split = add_messages(&mut frames, is_last, &mut lines).await;
        let sent = lines.send(PositionMark::None).await;
        split?;
        // Sending fails only if the sensor stops.
        if is_last || sent.is_err() {
            return Ok(());
        }
    }
}

/// Adds the complete messages in the buffer. `is_last` says that no more bytes will arrive.
async fn add_messages(
    frames: &mut SyslogFrames,
    is_last: bool,
    lines: &mut NetworkLines,
) -> Result<(), InvalidFrame> {
    let clock = local_clock();
    while let Some(message) = frames.next_message()? {
        add(lines, &message, clock);
        if frames.is_skipping() {
            lines.count_cut();
        }
        if lines.is_full() && lines.send(PositionMark::None).await.is_err() {
            return Ok(());
        }
    }
    if is_last && let Some(message) = frames.finish()? {
        add(lines, &message, clock);
    }
    Ok(())
}

fn add(lines: &mut NetworkLines, message: &Bytes, clock: LocalClock) {
    let SyslogMessage { at, program, process, text, .. } = SyslogMessage::read(message, clock);
    lines.add(Received { at, program, process, text: message.slice_ref(text) }, clock);
}
