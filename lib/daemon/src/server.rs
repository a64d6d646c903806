//! The TLS listener of a gRPC server.
//!
//! Invariants: TLS 1.3 only, except for HTTP programs of others, which may use TLS 1.2. There is no session
//! resumption and no early data, so every connection proves its certificate. Each handshake runs in its own task
//! and ends within 5 s; connections are limited as on every listener (`server/limits.rs`). No error of a connection
//! or of accepting one ends the listener.

mod acceptor;
mod connection_limits;
mod connections;
mod files;
mod handshake_turns;
pub mod http;
mod limits;
mod stream;
mod tls;
mod tls_listener;

pub use connection_limits::{ADDRESS_AT_LIMIT, AT_LIMIT};
pub use connections::{Connection, Connections, HandshakeError};
pub use files::{CertificateFiles, ClientsCa};
pub use limits::{Limits, MAX_HEADER_BYTES, MAX_STREAMS};
pub use stream::{PeerInfo, TlsStream};
pub use tls::{
    TlsError, browser_config, own_https_config, reload_on_renewal, renewing_config, server_config,
};
pub use tls_listener::{TlsListener, bind, incoming, incoming_apart};

use crate::client::keepalive;
use std::time::Duration;

/// A connection ends after this number of streams that broke the protocol. tonic removes the same limit of h2.
const MAX_FAULTY_STREAMS: usize = 1_024;

/// Returns a tonic server with the limits of every listener.
#[must_use]
pub fn grpc() -> tonic::transport::Server {
    tonic::transport::Server::builder()
        .http2_keepalive_interval(Some(keepalive()))
        .http2_keepalive_timeout(Some(Duration::from_secs(10)))
        .http2_max_local_error_reset_streams(Some(MAX_FAULTY_STREAMS))
        .max_concurrent_streams(Some(MAX_STREAMS))
        .http2_max_header_list_size(Some(MAX_HEADER_BYTES))
}

#[cfg(test)]
mod tests;
