//! Enrols this host at a coordinator, and renews its certificate at any of them.

use crate::{
    BoxFuture,
    backoff::Backoff,
    connection::ClientError,
    endpoints::Endpoints,
    identity::{EnrolmentCredential, Identity, IdentityDir, IdentityError, pending_key, remove_pending_key},
    known_coordinators, machine, ownership,
    pacing::Pacing,
    renewal::{self, RenewedCertificate},
    rotation,
};
use anyhow::Context as _;
use netguard_core::identity::Role;
use netguard_proto::{
    NEEDS_UPGRADE_METADATA,
    v1::{
        EnrollRequest, EnrollResponse, RenewRequest, SetDecoyRequest,
        enroll_service_client::EnrollServiceClient,
    },
};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

/// Marks a refusal that is only due to the rate of attempts.
pub const BUSY_METADATA: &str = "netguard-busy";
/// Longest wait for the coordinator's answer. It needs a commit on a majority, possibly after the election of a new
/// leader.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Longest wait for a busy coordinator.
const BUSY_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Longest wait while connections are closed at once. A load balancer without coordinators does that too.
const CLOSED_TIMEOUT: Duration = Duration::from_secs(60);
const BUSY_PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));

/// The refusal of a coordinator to issue a certificate. Its text says what the operator has to check.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message())]
pub struct EnrollError(pub(crate) tonic::Status);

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

/// Enrols an agent or an admin with `role` at `server` (`host:port`), or else at another coordinator of the token, and
/// stores the identity in `directory`. Its id is that of the token, else `requested_id`, else the name of this machine.
/// The secret is only sent after the server proved the pinned key of the CA, and after the new key was stored.
///
/// Errors: what the operator has to check. With a token that counts hosts, the call can then be repeated.
pub async fn enrol_client(
    server: &str,
    credential: EnrolmentCredential,
    role: Role,
    requested_id: Option<&str>,
    directory: &Path,
) -> anyhow::Result<Identity> {
    let store = IdentityDir::at(directory);
    anyhow::ensure!(
        !store.exists(),
        "{} already contains an identity: remove it to enrol this host again",
        directory.display()
    );
    let unwritable = || format!("{} cannot be written", directory.display());
    ownership::create_private_dir(directory).with_context(unwritable)?;
    let key = pending_key(directory).with_context(unwritable)?;
    let request = EnrollRequest {
        token: credential.secret().to_owned(),
        csr: key.csr_der,
        wished_id: requested_id.unwrap_or_default().to_owned(),
        role: role.name().to_owned(),
        host_name: machine::host_name().unwrap_or_default(),
        machine: machine::digest(),
        peer_csr: Vec::new(),
    };
    let (server, answer) = request_enrolment(server, &credential, request).await?;
    let identity = Identity::from_pem(&answer.certificate, &key.key_pem, &answer.agents_ca)
        .context("the coordinator's answer contains no valid identity")?;
    if identity.ca_spki_sha256()? != credential.ca_spki_sha256() {
        return Err(IdentityError::NotIssuedByCa).context("the answer contains another CA than the token");
    }
    known_coordinators::remember_enrolment(directory, server, &answer.coordinators);
    Pacing::beside_identity(directory).set_fleet_agents(answer.fleet_agents);
    machine::claim(directory);
    store.store(&identity)?;
    remove_pending_key(directory);
    Ok(identity)
}

/// Returns the coordinator that answered, and its answer. Many hosts may join with a token that has addresses at the
/// same time, so these wait while the coordinator limits their rate.
fn request_enrolment<'a>(
    server: &'a str,
    credential: &'a EnrolmentCredential,
    request: EnrollRequest,
) -> BoxFuture<'a, anyhow::Result<(&'a str, EnrollResponse)>> {
    Box::pin(async move {
        let (began, mut backoff) = (Instant::now(), Backoff::between(BUSY_PAUSES.0, BUSY_PAUSES.1));
        loop {
            let may_wait = |limit| !credential.servers().is_empty() && began.elapsed() < limit;
            let (server, channel) = match credential.connect(server).await {
                Err(ClientError::Unreachable { was_closed: true, .. }) if may_wait(CLOSED_TIMEOUT) => {
                    backoff.wait().await;
                    continue;
                }
                connected => connected?,
            };
            let answer = timeout(ANSWER_TIMEOUT, EnrollServiceClient::new(channel).enroll(request.clone()))
                .await
                .with_context(|| format!("{server} gave no answer within {} s", ANSWER_TIMEOUT.as_secs()))?;
            match answer {
                Ok(answer) => return Ok((server, answer.into_inner())),
                Err(status) if may_wait(BUSY_TIMEOUT) && status.metadata().contains_key(BUSY_METADATA) => {
                    backoff.wait().await
                }
                Err(status) => {
                    return Err(EnrollError(status)).context(format!("{server} refused to enrol this host"));
                }
            }
        }
    })
}

/// Requests the next certificate for the one that `channel` presents. `csr` is a PKCS#10 request for a new key, in DER.
///
/// Errors: the coordinator's refusal.
pub async fn request_renewal(channel: Channel, csr: Vec<u8>) -> Result<EnrollResponse, EnrollError> {
    Ok(EnrollServiceClient::new(channel).renew(RenewRequest { csr }).await?.into_inner())
}

/// Reports whether the host of a responder has a decoy. Returns the coordinator that answered, and a token for a wanted decoy.
///
/// Errors: no coordinator has confirmed that.
pub fn set_decoy(
    responder: Identity,
    endpoints: Endpoints,
    is_wanted: bool,
) -> BoxFuture<'static, anyhow::Result<(String, String)>> {
    Box::pin(async move {
        let (server, channel) = endpoints.connect(&responder).await?;
        let answer = timeout(
            ANSWER_TIMEOUT,
            EnrollServiceClient::new(channel).set_decoy(SetDecoyRequest { is_wanted }),
        )
        .await;
        let answer = answer.ok().with_context(|| format!("{server} gave no answer"))?;
        Ok((server, answer.map_err(EnrollError)?.into_inner().token))
    })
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
    let (renew_now, requests) = watch::channel(0);
    let (followed, connections) = (endpoints.clone(), endpoints.connections());
    let identity = renewal::start_with_trigger(identity, directory, requests, stop.clone(), move |csr| {
        let (endpoints, directory) = (endpoints.clone(), stored.clone());
        async move {
            // The identity stored last is the one in use.
            let channel = match endpoints.for_short_calls().connect(&Identity::load(&directory)?).await {
                Ok((_, channel)) => channel,
                // Coordinators that accept no further connections still serve the open one.
                Err(error @ ClientError::Unreachable { was_closed: true, .. }) => {
                    endpoints.connections().borrow().clone().ok_or(error)?.channel
                }
                Err(error) => return Err(error.into()),
            };
            let answer = request_renewal(channel, csr).await?;
            endpoints.known().remember(&answer.coordinators);
            Ok(RenewedCertificate::from(answer))
        }
    });
    let following = rotation::follow(followed, connections, identity.clone(), renew_now);
    tokio::spawn(stop.run_until_cancelled_owned(following));
    identity
}
