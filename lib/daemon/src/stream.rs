//! Connections to foreign servers that do not use HTTP: TCP, with or without TLS.

use crate::BoxFuture;
use anyhow::Context as _;
use rustix::net::sockopt::set_tcp_user_timeout;
use rustls::ClientConfig;
use rustls_pki_types::ServerName;
use std::{
    fmt::{self, Debug},
    io,
    sync::Arc,
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::TlsConnector;

/// Time limit for opening a connection, and for its TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection, with or without TLS.
pub trait Connection: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin> Connection for T {}

/// The address of a server and how to connect to it.
pub struct Connector {
    host: String,
    pub port: u16,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    /// Time within which the server's host has to confirm data.
    confirmed_within: Option<Duration>,
}

impl Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, tls, .. } = self;
        f.debug_struct("Connector")
            .field("host", host)
            .field("port", port)
            .field("tls", &tls.is_some())
            .finish_non_exhaustive()
    }
}

impl Connector {
    /// Returns the connector for a server without TLS. An IPv6 address may have brackets.
    #[must_use]
    pub fn plain(host: &str, port: u16) -> Self {
        Self { host: host.trim_matches(['[', ']']).to_owned(), port, tls: None, confirmed_within: None }
    }

    /// Returns the connector for a server, with TLS if there are settings for that.
    ///
    /// Errors: a certificate cannot be for this host.
    pub fn new(host: &str, port: u16, tls: Option<ClientConfig>) -> anyhow::Result<Self> {
        let plain = Self::plain(host, port);
        let Some(config) = tls else { return Ok(plain) };
        let name = ServerName::try_from(plain.host.clone())
            .with_context(|| format!("`{}` is not the name of a host", plain.host))?;
        Ok(Self { tls: Some((TlsConnector::from(Arc::new(config)), name)), ..plain })
    }

    /// Makes the kernel end connections on which the server's host does not confirm data within this time. By default it
    /// tries for a quarter of an hour.
    #[must_use]
    pub fn confirmed_within(self, time: Duration) -> Self {
        Self { confirmed_within: Some(time), ..self }
    }

    /// Opens a connection, with TLS if there are settings for that.
    pub fn connect(&self) -> BoxFuture<'_, io::Result<Box<dyn Connection>>> {
        Box::pin(async move { self.encrypt(self.connect_plain().await?).await })
    }

    /// Opens a connection that is not encrypted yet.
    pub async fn connect_plain(&self) -> io::Result<Box<dyn Connection>> {
        let connected = timeout(CONNECT_TIMEOUT, self.open()).await;
        connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Begins TLS on a connection, if there are settings for that.
    pub async fn encrypt(&self, connection: Box<dyn Connection>) -> io::Result<Box<dyn Connection>> {
        let Some((tls, name)) = &self.tls else { return Ok(connection) };
        Ok(Box::new(timeout(CONNECT_TIMEOUT, tls.connect(name.clone(), connection)).await??))
    }

    async fn open(&self) -> io::Result<Box<dyn Connection>> {
        let stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        stream.set_nodelay(true)?;
        if let Some(time) = self.confirmed_within {
            set_tcp_user_timeout(&stream, u32::try_from(time.as_millis()).unwrap_or(u32::MAX))?;
        }
        Ok(Box::new(stream))
    }
}
