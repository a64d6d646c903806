//! Connections to a coordinator over mutual TLS.
//!
//! Invariants: the server is verified against the CA of this process's own identity and against the expected name;
//! an attempt to connect ends after 3 s, and a dead peer is noticed within 10 s, in a large fleet within 20 s.

mod lane;
mod tls;

use crate::{
    crypto,
    identity::{Identity, IdentityError},
};
pub use lane::Lane;
use std::{
    error::Error as _,
    io::{self, ErrorKind},
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
pub(crate) use tls::Connector;
use tokio::io::DuplexStream;
use tonic::transport::{Channel, Endpoint, Uri};

/// Longest wait for a connection, including the TLS handshake.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval at which an idle connection is probed, and longest wait for the reply.
pub const KEEPALIVE: Duration = Duration::from_secs(5);
/// That interval where no network is involved. The kernel closes the connections of a program that has ended.
const LOCAL_KEEPALIVE: Duration = Duration::from_secs(60);

static ARE_PEERS_LOCAL: AtomicBool = AtomicBool::new(false);

/// Makes later connections and listeners of this process send few pings. Call it if the process has its own coordinator,
/// and no other host can connect.
pub fn expect_only_local_peers() {
    ARE_PEERS_LOCAL.store(true, Ordering::Relaxed);
}

/// Returns the interval at which this process probes an idle connection.
#[must_use]
pub fn keepalive() -> Duration {
    if ARE_PEERS_LOCAL.load(Ordering::Relaxed) { LOCAL_KEEPALIVE } else { KEEPALIVE }
}

/// The reason why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("`{address}` is not a coordinator's address ({why}); write it as host:port")]
    Address { address: String, why: &'static str },
    #[error("{address} cannot be reached: {why}; check that the coordinator runs and the port is open")]
    Unreachable {
        address: String,
        why: String,
        /// The connection was accepted and then closed, as by a coordinator that is busy or full.
        was_closed: bool,
    },
    #[error("{address} answered, but its certificate was refused: {why}")]
    Untrusted { address: String, why: String },
    #[error("TLS cannot be set up: {0}")]
    Tls(rustls::Error),
    #[error("the identity cannot be used: {0}")]
    Identity(#[from] IdentityError),
    #[error("no coordinator is configured")]
    NoAddress,
}

impl ClientError {
    pub(crate) fn from_transport(address: &str, error: tonic::transport::Error) -> Self {
        let address = address.to_owned();
        // tonic's own text is only "transport error". The cause is at the end of the chain.
        let mut why = error.to_string();
        let mut source = error.source();
        let (mut tls, mut was_closed) = (false, false);
        while let Some(error) = source {
            let kind = error.downcast_ref::<io::Error>().map(io::Error::kind);
            was_closed |= matches!(kind, Some(ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset));
            let inside = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
            let refusal = error
                .downcast_ref::<rustls::Error>()
                .or_else(|| inside.and_then(|inside| inside.downcast_ref::<rustls::Error>()));
            if let Some(refusal) = refusal {
                tls = true;
                why = match refusal {
                    rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer) => {
                        "another CA issued it: it belongs to another cluster, or this identity missed a `ca rotate` and has to enrol again".to_owned()
                    }
                    other => crypto::describe_error(other),
                };
                break;
            }
            why = error.to_string();
            source = error.source();
        }
        if tls { Self::Untrusted { address, why } } else { Self::Unreachable { address, why, was_closed } }
    }
}

/// Connects to one coordinator. The channel reconnects by itself with the same identity, so create a new one after
/// a renewal.
pub async fn connect(identity: &Identity, address: &str, server_name: &str) -> Result<Channel, ClientError> {
    let connector = Connector::mutual(identity, server_name, Lane::of(identity))?;
    connect_with(connector, address).await
}

/// Returns a channel that connects with the first call.
pub fn connect_lazy(identity: &Identity, address: &str, server_name: &str) -> Result<Channel, ClientError> {
    connect_lazy_within(CONNECT_TIMEOUT, identity, address, server_name)
}

/// Returns a channel like [`connect_lazy`], for callers that rather try another coordinator than wait for this one.
pub fn connect_lazy_within(
    time_limit: Duration,
    identity: &Identity,
    address: &str,
    server_name: &str,
) -> Result<Channel, ClientError> {
    let connector = Connector::mutual(identity, server_name, Lane::of(identity))?;
    Ok(endpoint(address)?.connect_timeout(time_limit).connect_with_connector_lazy(connector))
}

/// Returns a channel like [`connect_lazy`] in another lane than that of the identity's role.
pub fn connect_lazy_in(
    lane: Lane,
    identity: &Identity,
    address: &str,
    server_name: &str,
) -> Result<Channel, ClientError> {
    Ok(endpoint(address)?.connect_with_connector_lazy(Connector::mutual(identity, server_name, lane)?))
}

/// Connects over a connector's TLS settings.
pub(crate) async fn connect_with(connector: Connector, address: &str) -> Result<Channel, ClientError> {
    let endpoint = endpoint(address)?.http2_keep_alive_interval(connector.lane.keepalive());
    let connected = endpoint.connect_with_connector(connector).await;
    connected.map_err(|error| ClientError::from_transport(address, error))
}

/// Connects over a stream that leads to `address`. The channel does not reconnect.
pub(crate) async fn connect_over(
    stream: DuplexStream,
    connector: Connector,
    address: &str,
) -> Result<Channel, ClientError> {
    let mut unused = Some((connector, stream));
    let once = tower::service_fn(move |_: Uri| {
        let unused = unused.take();
        async move {
            let (connector, stream) =
                unused.ok_or_else(|| io::Error::other("the forwarded connection was closed"))?;
            connector.handshake(stream).await
        }
    });
    let connected = endpoint(address)?.connect_with_connector(once).await;
    connected.map_err(|error| ClientError::from_transport(address, error))
}

/// Returns an endpoint with the settings of every client connection.
pub(crate) fn endpoint(address: &str) -> Result<Endpoint, ClientError> {
    split_address(address)?;
    Ok(Endpoint::from_shared(format!("http://{address}"))
        .map_err(|_| ClientError::Address {
            address: address.to_owned(),
            why: "it contains characters that are not allowed in an address",
        })?
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(keepalive())
        .keep_alive_timeout(KEEPALIVE)
        .keep_alive_while_idle(true))
}

/// Splits `host:port` or `[v6]:port`.
pub(crate) fn split_address(address: &str) -> Result<(&str, u16), ClientError> {
    let bad = |why| ClientError::Address { address: address.to_owned(), why };
    let (host, port) = address.rsplit_once(':').ok_or_else(|| bad("it has no port"))?;
    let port = port
        .parse()
        .ok()
        .filter(|port| *port != 0)
        .ok_or_else(|| bad("its port is not a number from 1 to 65535"))?;
    let host = match host.strip_prefix('[') {
        Some(inner) => inner
            .strip_suffix(']')
            .filter(|inner| inner.parse::<std::net::Ipv6Addr>().is_ok())
            .ok_or_else(|| bad("it is not an IPv6 address in brackets"))?,
        None if host.contains(':') => return Err(bad("an IPv6 address has to be in brackets")),
        None => host,
    };
    if host.is_empty() || host.contains(['/', '@', '?', '#']) || host.chars().any(char::is_whitespace) {
        return Err(bad("it has no host name"));
    }
    Ok((host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_with_host_and_port_are_accepted() {
        assert_eq!(split_address("a.example:7443").unwrap(), ("a.example", 7443));
        assert_eq!(split_address("[2001:db8::1]:7443").unwrap(), ("2001:db8::1", 7443));
        for bad in [
            "",
            "a",
            "a:",
            ":7443",
            "a:0",
            "a:70000",
            "2001:db8::1:7443",
            "[x]:1",
            "http://a:1",
            "a b:1",
            "u@a:1",
            "a/b:1",
        ] {
            assert!(matches!(split_address(bad), Err(ClientError::Address { .. })), "{bad}");
        }
    }
}
