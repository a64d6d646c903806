//! The connection for enrolment. The new host has no identity yet, and knows only the key of the cluster's CA, from
//! its token.
//!
//! Invariant: no trust on first use. The server's chain must contain the pinned CA and verify up to it, for the
//! expected name, before any part of the token's secret is sent.

use super::key::spki_sha256;
use crate::{
    connection::{self, ClientError},
    crypto,
};
use rustls::{
    CertificateError, ClientConfig, Error, OtherError, RootCertStore,
    client::{
        WebPkiServerVerifier,
        danger::{ServerCertVerified, ServerCertVerifier},
    },
    crypto::CryptoProvider,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::{fmt, sync::Arc};
use tonic::transport::Channel;

/// Maximum number of certificates in a chain, besides the server's own.
const MAX_CHAIN: usize = 4;

/// Connects to `address` (`host:port`) for enrolment. The server must present the CA whose key has the hash `pin`.
pub async fn pinned_channel(address: &str, pin: [u8; 32], server_name: &str) -> Result<Channel, ClientError> {
    connection::connect_with(pinned_connector(pin, server_name)?, address).await
}

pub(super) fn pinned_connector(
    pin: [u8; 32],
    server_name: &str,
) -> Result<connection::Connector, ClientError> {
    let provider = crypto::provider();
    let config = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(ClientError::Tls)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(PinnedCa { pin, provider }))
        .with_no_client_auth();
    connection::Connector::new(server_name, config, connection::Lane::Ordinary)
}

struct PinnedCa {
    pin: [u8; 32],
    provider: Arc<CryptoProvider>,
}

impl fmt::Debug for PinnedCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PinnedCa").finish_non_exhaustive()
    }
}

/// The server did not present the CA for which the token was created.
#[derive(Debug, thiserror::Error)]
#[error(
    "the server does not belong to the cluster that created this token: it has another CA, as it also has after `ca rotate`"
)]
pub(crate) struct WrongCluster;

fn to_tls_error(error: impl std::error::Error + Send + Sync + 'static) -> Error {
    Error::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(error))))
}

impl ServerCertVerifier for PinnedCa {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if intermediates.len() > MAX_CHAIN {
            return Err(Error::InvalidCertificate(CertificateError::BadEncoding));
        }
        let ca = intermediates
            .iter()
            .find(|certificate| spki_sha256(certificate) == Some(self.pin))
            .ok_or_else(|| to_tls_error(WrongCluster))?;
        let mut roots = RootCertStore::empty();
        roots.add(ca.clone().into_owned())?;
        WebPkiServerVerifier::builder_with_provider(Arc::new(roots), self.provider.clone())
            .build()
            .map_err(to_tls_error)?
            .verify_server_cert(leaf, intermediates, name, ocsp, now)
    }

    crate::signature_checks!();
}
