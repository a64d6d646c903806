//! The authenticated caller of a request, and whether it is still enrolled or signed in.

mod registry;
mod renewed_agents;
mod sessions;
mod shared_wait;
mod unknown_certificates;

pub use registry::{EnrolmentStatus, LedgerRegistry, Problems, Registry};
pub use renewed_agents::{RenewalRecorder, RenewedAgents};
pub(crate) use sessions::SessionGuard;
pub use sessions::{SWEEP_INTERVAL, Sessions};
pub use unknown_certificates::{UnknownCertificates, UnknownRecorder};

use netguard_core::{
    identity::{Role, SpiffeId},
    time::Timestamp,
};
use netguard_ledger::{Actor, people::SignedIn};
use std::{
    fmt,
    net::{IpAddr, SocketAddr},
};
use tokio_util::sync::CancellationToken;

/// What distinguishes a certificate from others for the same identity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CertificateDetails {
    /// SHA-256 of the whole certificate.
    pub sha256: [u8; 32],
    /// SHA-256 of the name of its CA.
    pub issuer: [u8; 32],
    pub expires_at: Timestamp,
    /// The generation of its name, see [`netguard_ledger::Ledger::generation`].
    pub generation: u64,
    /// Whether it still has a former name of its host.
    pub is_renamed: bool,
    /// Whether it is also valid for a server.
    pub is_server: bool,
    /// The address from which the caller connected.
    pub address: Option<IpAddr>,
}

/// The caller according to its certificate and the registry: an agent, an admin, or a console with the person for whom it
/// calls. Handlers find it in the request's extensions.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The identity in the certificate. For what people can call, [`Self::actor`] and [`Self::role`] are to be used.
    pub spiffe: SpiffeId,
    /// The person for whom a console calls. `None` for all others, and while somebody signs in.
    pub person: Option<SignedIn>,
    /// The address of the person's browser or program, as the console reports it.
    pub client_address: Option<IpAddr>,
    /// Whether the page made the call by itself, without an action of the person.
    pub is_background: bool,
    pub remote: SocketAddr,
    /// When the certificate ends.
    pub not_after: Timestamp,
    pub certificate: CertificateDetails,
    pub(crate) session: CancellationToken,
}

/// Writes the caller as the audit trail names it.
impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.person {
            Some(person) => person.fmt(f),
            None => self.spiffe.fmt(f),
        }
    }
}

impl Caller {
    /// Returns the caller of a request, which the authorisation layer has added.
    ///
    /// Errors: `INTERNAL` if the service was started without that layer, so that no handler runs unauthorised.
    #[allow(clippy::result_large_err, reason = "tonic's own error type")]
    pub fn of<T>(request: &tonic::Request<T>) -> Result<Self, tonic::Status> {
        request
            .extensions()
            .get::<Self>()
            .cloned()
            .ok_or_else(|| tonic::Status::internal("the service runs without its authorisation layer"))
    }

    /// Returns the sender for commands to the ledger, which checks once more that it may act.
    #[must_use]
    pub fn actor(&self) -> Actor {
        match &self.person {
            Some(person) => Actor::Person(person.clone()),
            None => Actor::Identity(self.spiffe.clone()),
        }
    }

    /// Returns the role with which the call was allowed: the person's, or that of the certificate.
    #[must_use]
    pub fn role(&self) -> Role {
        self.person.as_ref().map_or(self.spiffe.role, |person| person.role)
    }

    /// Waits until the caller loses its access while its stream runs: it was revoked, its certificate expired, or the person
    /// was signed out. The layer ends the stream itself; this is for other work that a handler started.
    pub async fn ended(&self) {
        self.session.cancelled().await;
    }

    /// Returns a caller that never loses its access, for tests of handlers.
    #[cfg(test)]
    pub(crate) fn certified(spiffe: SpiffeId, remote: SocketAddr, not_after: Timestamp) -> Self {
        Self {
            spiffe,
            person: None,
            client_address: None,
            is_background: false,
            remote,
            not_after,
            certificate: CertificateDetails::default(),
            session: CancellationToken::new(),
        }
    }
}
