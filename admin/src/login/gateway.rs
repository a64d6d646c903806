//! Kubernetes as the way to the coordinators.

use crate::Failure;
use netguard_client::{BoxFuture, gateway::Gateway};
use netguard_kubernetes::login::{Session, SessionError};
use tokio::io::DuplexStream;

/// The port on which the chart's coordinators listen for agents and admins.
const PORT: u16 = 7443;

/// Reaches each coordinator as `POD:7443`, through a port forward.
#[derive(Debug)]
pub(super) struct Kubernetes {
    session: Session,
    servers: Vec<String>,
}

impl Kubernetes {
    pub(super) async fn new(session: Session) -> Result<Self, Failure> {
        let pods = session.pods().await.map_err(failure)?;
        Ok(Self { session, servers: pods.iter().map(|pod| format!("{pod}:{PORT}")).collect() })
    }
}

impl Gateway for Kubernetes {
    fn servers(&self) -> &[String] {
        &self.servers
    }

    fn open<'a>(&'a self, server: &'a str) -> BoxFuture<'a, Result<DuplexStream, Failure>> {
        let pod = server.split_once(':').map_or(server, |(pod, _)| pod);
        Box::pin(async move { self.session.forward(pod, PORT).await.map_err(failure) })
    }

    fn ca_pem(&self) -> BoxFuture<'_, Result<String, Failure>> {
        Box::pin(async move { self.session.published_ca().await.map_err(failure) })
    }

    fn token<'a>(&'a self, csr: &'a [u8]) -> BoxFuture<'a, Result<String, Failure>> {
        Box::pin(async move {
            let secret = self.session.request_certificate(csr).await.map_err(failure)?;
            Ok(secret.token().to_owned())
        })
    }
}

pub(super) fn failure(error: SessionError) -> Failure {
    match error {
        SessionError::Usage(text) => Failure::Usage(text),
        SessionError::Refused(text) => Failure::Refused(text),
        SessionError::Unreachable(text) => Failure::Unreachable(text),
    }
}
