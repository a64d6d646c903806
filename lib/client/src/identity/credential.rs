//! The credential with which a new host enrols.

use super::{JoinToken, TokenError, ca_spki_sha256, pin::pinned_connector};
use crate::connection::{ClientError, connect_with};
use anyhow::Context as _;
use netguard_proto::COORDINATOR_SERVER_NAME;
use std::{fmt, fs, net::IpAddr, path::Path, str::FromStr};
use tonic::transport::Channel;

/// A secret that the cluster exchanges for a certificate, and the key of the cluster's CA. The secret is only sent
/// to a server that proves this key.
#[derive(Clone, PartialEq, Eq)]
pub struct EnrolmentCredential {
    pub(crate) text: String,
    pub(crate) ca_spki_sha256: [u8; 32],
    servers: Vec<String>,
    source: Option<IpAddr>,
}

impl EnrolmentCredential {
    /// Creates a credential from what Kubernetes gives a pod: the file with its service account's token for the
    /// cluster, and the CA certificate (PEM) that the coordinators published. Kubernetes replaces the file
    /// regularly, so create a new credential for each attempt.
    ///
    /// Errors: a file cannot be read, or `ca_pem` contains no certificate.
    pub fn from_service_account(token: &Path, ca_pem: &str) -> anyhow::Result<Self> {
        let text = fs::read_to_string(token)
            .with_context(|| format!("cannot read the service account's token in {}", token.display()))?;
        Ok(Self {
            text: text.trim().to_owned(),
            ca_spki_sha256: ca_spki_sha256(ca_pem)?,
            servers: Vec::new(),
            source: None,
        })
    }

    /// Sets the local address of its connections.
    #[must_use]
    pub fn with_source(self, source: IpAddr) -> Self {
        Self { source: Some(source), ..self }
    }

    /// Returns the secret in the form in which the request contains it.
    #[must_use]
    pub fn secret(&self) -> &str {
        &self.text
    }

    /// Returns the addresses of coordinators that the token carries.
    #[must_use]
    pub fn servers(&self) -> &[String] {
        &self.servers
    }

    /// Returns the SHA-256 of the CA's public key.
    #[must_use]
    pub const fn ca_spki_sha256(&self) -> [u8; 32] {
        self.ca_spki_sha256
    }

    /// Connects to `server`, or else to another coordinator of the token. Returns its address and the connection.
    ///
    /// Errors: that of `server`, if no coordinator proves the key of the CA.
    pub async fn connect<'a>(&'a self, server: &'a str) -> Result<(&'a str, Channel), ClientError> {
        let connector =
            pinned_connector(self.ca_spki_sha256, COORDINATOR_SERVER_NAME)?.with_source(self.source);
        let connect = |server| connect_with(connector.clone(), server);
        let error = match connect(server).await {
            Ok(channel) => return Ok((server, channel)),
            Err(error) => error,
        };
        for other in &self.servers {
            if other != server
                && let Ok(channel) = connect(other).await
            {
                return Ok((other, channel));
            }
        }
        Err(error)
    }
}

impl From<JoinToken> for EnrolmentCredential {
    fn from(mut token: JoinToken) -> Self {
        let servers = std::mem::take(&mut token.servers);
        Self { text: token.to_string(), ca_spki_sha256: token.ca_spki_sha256, servers, source: None }
    }
}

impl FromStr for EnrolmentCredential {
    type Err = TokenError;

    /// Parses a join token, which contains the hash of the CA's key.
    fn from_str(text: &str) -> Result<Self, TokenError> {
        Ok(text.trim().parse::<JoinToken>()?.into())
    }
}

impl fmt::Debug for EnrolmentCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnrolmentCredential").finish_non_exhaustive()
    }
}
