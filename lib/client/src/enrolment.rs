//! Enrols this host at a coordinator, and renews its certificate at any of them.

use crate::{
    endpoints::Endpoints,
    identity::{self, EnrolmentAnswer, EnrolmentCredential, EnrolmentRequest, Identity},
    known_coordinators::KnownCoordinators,
    renewal::{self, RenewedCertificate},
};
use netguard_core::identity::Role;
use netguard_proto::{
    COORDINATOR_SERVER_NAME, NEEDS_UPGRADE_METADATA,
    v1::{EnrollRequest, EnrollResponse, RenewRequest, enroll_service_client::EnrollServiceClient},
};
use std::{path::Path, sync::Arc};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

/// The refusal of a coordinator to issue a certificate. Its text says what the operator has to check.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message())]
pub struct EnrollError(tonic::Status);

impl From<tonic::Status> for EnrollError {
    fn from(status: tonic::Status) -> Self {
        Self(status)
    }
}

impl EnrollError {
    /// Returns whether the cluster will know the role as soon as it has enabled what its coordinators' version adds.
    #[must_use]
    pub fn needs_upgrade(&self) -> bool {
        self.0.metadata().contains_key(NEEDS_UPGRADE_METADATA)
    }
}

impl From<EnrollResponse> for RenewedCertificate {
    fn from(answer: EnrollResponse) -> Self {
        let ca_pem = Some(answer.agents_ca).filter(|ca| !ca.is_empty());
        Self { cert_chain_pem: answer.certificate, ca_pem }
    }
}

/// Enrols an agent or an admin at `server` (`host:port`) with `role`, and stores the identity in `directory`. Without
/// `requested_id`, the token or the cluster determines the id.
///
/// Errors: what the operator has to check. The token can still be used, unless the coordinator accepted it.
pub async fn enrol_client(
    server: &str,
    credential: EnrolmentCredential,
    role: Role,
    requested_id: Option<&str>,
    directory: &Path,
) -> anyhow::Result<Identity> {
    let mut coordinators = Vec::new();
    let identity = identity::enrol(server, credential, COORDINATOR_SERVER_NAME, directory, async |joining| {
        let EnrolmentRequest { channel, token, csr } = joining;
        let request = EnrollRequest {
            token,
            csr,
            wished_id: requested_id.unwrap_or_default().to_owned(),
            role: role.name().to_owned(),
            ..EnrollRequest::default()
        };
        let answer =
            EnrollServiceClient::new(channel).enroll(request).await.map_err(EnrollError)?.into_inner();
        coordinators = answer.coordinators;
        Ok(EnrolmentAnswer { cert_chain_pem: answer.certificate, ca_pem: answer.agents_ca })
    })
    .await?;
    KnownCoordinators::beside_identity(directory).remember(&coordinators);
    Ok(identity)
}

/// Requests the next certificate for the one that `channel` presents. `csr` is a PKCS#10 request for a new key, in DER.
///
/// Errors: the coordinator's refusal.
pub async fn request_renewal(channel: Channel, csr: Vec<u8>) -> Result<EnrollResponse, EnrollError> {
    Ok(EnrollServiceClient::new(channel).renew(RenewRequest { csr }).await?.into_inner())
}

/// Keeps the identity in `directory` renewed until `stop`, at any coordinator that can be reached. The returned
/// receiver has the identity in use; connections have to be opened again when it changes.
pub fn keep_renewed(
    identity: Identity,
    directory: &Path,
    endpoints: Endpoints,
    stop: CancellationToken,
) -> watch::Receiver<Arc<Identity>> {
    let stored = directory.to_owned();
    renewal::start(identity, directory, stop, move |csr| {
        let (endpoints, directory) = (endpoints.clone(), stored.clone());
        async move {
            // The identity stored last is the one in use.
            let (_, channel) = endpoints.connect(&Identity::load(&directory)?).await?;
            let answer = request_renewal(channel, csr).await?;
            endpoints.known().remember(&answer.coordinators);
            Ok(RenewedCertificate::from(answer))
        }
    })
}
