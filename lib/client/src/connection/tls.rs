//! The client's side of the TLS handshake with a coordinator.
//!
//! Invariant: an expired certificate is refused, whatever this host's clock says, since its key may have been
//! stolen. One that is not valid yet is accepted, since it was issued already: then this host's clock is behind,
//! and only the cluster can correct it.

use super::{ClientError, Lane};
use crate::{
    clock, crypto,
    identity::{Identity, IdentityError, certificates},
};
use hyper_util::{client::legacy::connect::HttpConnector, rt::TokioIo};
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, Error, RootCertStore,
    client::{
        Resumption, WantsClientCert, WebPkiServerVerifier,
        danger::{ServerCertVerified, ServerCertVerifier},
    },
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject};
use std::{
    future::Future,
    io,
    net::IpAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::SystemTime,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tonic::transport::Uri;
use tower::{Service, ServiceExt as _};

/// Opens TLS connections to a coordinator. tonic treats them as plain ones, and would otherwise do the TLS itself.
#[derive(Clone)]
pub(crate) struct Connector {
    tcp: HttpConnector,
    tls: TlsConnector,
    name: ServerName<'static>,
    pub(super) lane: Lane,
}

impl Connector {
    /// Creates a connector whose server has to prove that it is `server_name`.
    pub(crate) fn new(server_name: &str, mut config: ClientConfig, lane: Lane) -> Result<Self, ClientError> {
        let name = ServerName::try_from(server_name.to_owned()).map_err(|_| ClientError::Address {
            address: server_name.to_owned(),
            why: "the server name is not a DNS name",
        })?;
        let mut tcp = HttpConnector::new();
        tcp.set_nodelay(true);
        tcp.set_keepalive(Some(lane.keepalive()));
        // If a name has several addresses, they share this time.
        tcp.set_connect_timeout(Some(super::CONNECT_TIMEOUT));
        config.alpn_protocols = vec![b"h2".to_vec()];
        config.alpn_protocols.extend(lane.protocol().map(<[u8]>::to_vec));
        config.resumption = Resumption::disabled();
        Ok(Self { tcp, tls: TlsConnector::from(Arc::new(config)), name, lane })
    }

    /// Creates a connector that presents `identity`.
    pub(crate) fn mutual(identity: &Identity, server_name: &str, lane: Lane) -> Result<Self, ClientError> {
        Self::new(server_name, mutual_tls_config(identity)?, lane)
    }

    /// Creates a connector that presents no certificate, and accepts the coordinators of the CAs in `ca_pem`.
    pub(crate) fn anonymous(ca_pem: &str, server_name: &str, lane: Lane) -> Result<Self, ClientError> {
        Self::new(server_name, trusting(ca_pem)?.with_no_client_auth(), lane)
    }

    pub(crate) fn with_source(mut self, source: Option<IpAddr>) -> Self {
        self.tcp.set_local_address(source);
        self
    }

    async fn connect(self, address: Uri) -> io::Result<TokioIo<TlsStream<TcpStream>>> {
        let stream = self.tcp.clone().oneshot(address).await.map_err(io::Error::other)?.into_inner();
        self.handshake(stream).await
    }

    pub(super) async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
        self,
        stream: S,
    ) -> io::Result<TokioIo<TlsStream<S>>> {
        Ok(TokioIo::new(self.tls.connect(self.name, stream).await?))
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<TlsStream<TcpStream>>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, address: Uri) -> Self::Future {
        Box::pin(self.clone().connect(address))
    }
}

/// Returns settings that present `identity`, and accept coordinators of the same cluster.
fn mutual_tls_config(identity: &Identity) -> Result<ClientConfig, ClientError> {
    let builder = trusting(&identity.ca_pem)?;
    let key = PrivateKeyDer::from_pem_slice(identity.key_pem.as_bytes())
        .map_err(|_| IdentityError::Malformed { what: "the private key", why: "it is not PEM".to_owned() })?;
    builder
        .with_client_auth_cert(certificates("the certificate", &identity.cert_chain_pem)?, key)
        .map_err(ClientError::Tls)
}

/// Begins settings that accept the coordinators of the CAs in `ca_pem`.
fn trusting(ca_pem: &str) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, ClientError> {
    let provider = crypto::provider();
    let mut roots = RootCertStore::empty();
    for ca in certificates("the CA certificate", ca_pem)? {
        roots.add(ca).map_err(ClientError::Tls)?;
    }
    let chain_check = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider.clone())
        .build()
        .map_err(|error| ClientError::Tls(Error::General(error.to_string())))?;
    Ok(ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(ClientError::Tls)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(ClusterVerifier { chain_check })))
}

#[derive(Debug)]
struct ClusterVerifier {
    chain_check: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for ClusterVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |at| self.chain_check.verify_server_cert(leaf, intermediates, name, ocsp, at);
        let now = clock::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        match verify(UnixTime::since_unix_epoch(now)) {
            Err(Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. })) => {
                verify(not_before)
            }
            verified => verified,
        }
    }

    crate::signature_checks!();
}
