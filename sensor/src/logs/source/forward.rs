//! Receives the Forward protocol of Fluentd, version 1, which Fluent Bit and Docker speak too.
//!
//! Invariant: a chunk is confirmed once the cluster has the evidence of all its lines. One that is sent again
//! counts once.

mod answers;
mod chunks;
mod handshake;
mod lines;
mod message;
mod record;
mod server;
mod stream;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod values;

pub(in crate::logs) use handshake::SharedKey;
pub use lines::count_forward_lines;
pub use values::{InvalidMessage, MAX_MESSAGE_BYTES, MessageEnd};

use super::{
    LineSink,
    network::{Tls, serve},
};
use crate::logs::{ForwardListen, NewLog};
use netguard_daemon::{
    drain::Drain,
    server::{Connections, Limits},
};
use netguard_detect::logs::AccessFormat;
use server::Server;
use std::{io, net::SocketAddr, sync::Arc};
use tokio::net::UdpSocket;

/// The stage in the drop counters.
const STAGE: &str = "forward";

/// Listens for Forward until the sensor stops. `tls` is needed for a listener with `tls://`. If there is a `key`,
/// clients have to know it. Returns the address, with the port that the system chose for port 0.
///
/// Errors: the address is in use, or does not belong to this host.
pub(in crate::logs) fn listen(
    on: ForwardListen,
    tls: Option<Tls>,
    key: Option<SharedKey>,
    sink: &LineSink,
    drain: &Drain,
) -> io::Result<SocketAddr> {
    if on.is_tls && tls.is_none() {
        return Err(io::Error::other("a listener with tls:// needs a certificate: set logs.tls"));
    }
    let name = format!("forward {on}");
    let log = sink.register(NewLog { name: &name, program: "", format: AccessFormat::default() });
    let limits = Limits::for_logs(on.address.ip());
    let connections = Connections::bind(on.address, limits, STAGE, sink.dropped().clone())?;
    let address = connections.local_addr();
    if !on.is_tls {
        match bind_heartbeats(address) {
            Ok(socket) => drop(drain.spawn_until_drain(answer_heartbeats(socket, address))),
            Err(error) => tracing::debug!(%error, "heartbeats by UDP are not answered"),
        }
    }
    let server = Arc::new(Server::new(sink.clone(), log.clone(), key, drain.clone()));
    let dropped = sink.dropped().clone();
    serve(connections, tls.filter(|_| on.is_tls), STAGE, sink, drain, move |connection| {
        let (server, dropped) = (server.clone(), dropped.clone());
        async move {
            let remote = connection.remote();
            if let Err(fault) = server.receive(connection).await {
                dropped.count(STAGE, fault.reason());
                tracing::info!(%remote, %fault, "a connection with Forward was closed");
            }
        }
    });
    log.set_open();
    Ok(address)
}

fn bind_heartbeats(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = std::net::UdpSocket::bind(address)?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket)
}

/// Answers heartbeats over UDP, which older versions of Fluentd send to the same port.
async fn answer_heartbeats(socket: UdpSocket, own: SocketAddr) {
    let mut heartbeat = [0; 1];
    while let Ok((_, client)) = socket.recv_from(&mut heartbeat).await {
        if client != own {
            // If the answer is lost, the next heartbeat is answered.
            let _ = socket.send_to(&[0], client).await;
        }
    }
}
