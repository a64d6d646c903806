//! Reaches coordinators through another system that knows the user, such as Kubernetes, and gets certificates there.
//!
//! Invariant: these certificates are never renewed with themselves. The other system confirms the user for each one.

use crate::{
    BoxFuture,
    connection::{self, Connector, Lane},
    enrolment::ANSWER_TIMEOUT,
    failure::{Failure, failure_from_status, is_unreachable},
    identity::{Identity, IdentityDir, new_key},
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{EnrollRequest, EnrollResponse, enroll_service_client::EnrollServiceClient},
};
use std::{fmt, fs, path::Path, time::SystemTime};
use tokio::{io::DuplexStream, time::timeout};
use tonic::Code;

/// A system that forwards connections to coordinators, and confirms to them who the user is.
pub trait Gateway: fmt::Debug + Send + Sync {
    /// Returns the coordinators that it reaches as `host:port`, in the order in which to try them.
    fn servers(&self) -> &[String];

    /// Opens a connection to one of these servers.
    fn open<'a>(&'a self, server: &'a str) -> BoxFuture<'a, Result<DuplexStream, Failure>>;

    /// Returns the CA certificates of the fleet, in PEM.
    fn ca_pem(&self) -> BoxFuture<'_, Result<String, Failure>>;

    /// Returns the token with which a coordinator certifies the key in `csr` (PKCS#10, DER) once.
    fn token<'a>(&'a self, csr: &'a [u8]) -> BoxFuture<'a, Result<String, Failure>>;
}

/// Gets a certificate for a new key from the first coordinator that answers, and stores both in `directory`.
///
/// Errors: the user is refused, no coordinator answers, or the directory cannot be written.
pub fn log_in<'a>(gateway: &'a dyn Gateway, directory: &'a Path) -> BoxFuture<'a, Result<Identity, Failure>> {
    Box::pin(async move {
        let key = new_key().map_err(|error| Failure::usage(error.to_string()))?;
        let ca_pem = gateway.ca_pem().await?;
        let mut failures = Vec::new();
        for server in gateway.servers() {
            let answer = match request_certificate(gateway, server, &ca_pem, &key.csr_der).await {
                Err(Failure::Unreachable(why)) => {
                    failures.push(why);
                    continue;
                }
                answer => answer?,
            };
            let identity = Identity::from_pem(&answer.certificate, &key.key_pem, &answer.agents_ca)
                .map_err(|error| Failure::Refused(format!("{server} sent no valid identity: {error}")))?;
            identity.store(directory).map_err(|error| Failure::usage(error.to_string()))?;
            return Ok(identity);
        }
        Err(Failure::Unreachable(format!("no coordinator issued a certificate: {}", failures.join("; "))))
    })
}

async fn request_certificate(
    gateway: &dyn Gateway,
    server: &str,
    ca_pem: &str,
    csr: &[u8],
) -> Result<EnrollResponse, Failure> {
    let connector = Connector::anonymous(ca_pem, COORDINATOR_SERVER_NAME, Lane::Ordinary)?;
    let channel = connection::connect_over(gateway.open(server).await?, connector, server).await?;
    let request =
        EnrollRequest { token: gateway.token(csr).await?, csr: csr.to_vec(), ..EnrollRequest::default() };
    match timeout(ANSWER_TIMEOUT, EnrollServiceClient::new(channel).enroll(request)).await {
        Ok(Ok(answer)) => Ok(answer.into_inner()),
        Ok(Err(status)) if is_unreachable(&status) => Err(failure_from_status(server, &status)),
        Ok(Err(status)) if status.code() == Code::Unauthenticated => Err(Failure::Unreachable(format!(
            "{server} knows no such login; check whether it runs an older version"
        ))),
        Ok(Err(status)) => Err(Failure::Refused(status.message().to_owned())),
        Err(_) => {
            Err(Failure::Unreachable(format!("{server}: no answer within {} s", ANSWER_TIMEOUT.as_secs())))
        }
    }
}

/// Returns the identity in `directory`, or a new one after a third of its lifetime. While no coordinator answers, the
/// stored one is used until it expires.
pub(crate) async fn current_identity(gateway: &dyn Gateway, directory: &Path) -> Result<Identity, Failure> {
    let store = IdentityDir::at(directory);
    let Ok(stored) = store.load() else { return log_in(gateway, directory).await };
    // The certificate lasts only minutes, so its age is measured with this host's clock alone, which may be wrong.
    let written = fs::metadata(store.cert()).and_then(|file| file.modified());
    if written.is_ok_and(|written| written.elapsed().is_ok_and(|age| age < stored.lifetime() / 3)) {
        return Ok(stored);
    }
    match log_in(gateway, directory).await {
        Err(Failure::Unreachable(_)) if !stored.is_expired(SystemTime::now()) => Ok(stored),
        renewed => renewed,
    }
}
