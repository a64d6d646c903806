//! A coordinator on loopback whose answers a test makes, and requests to a console that is connected to it.

mod browser;

pub(crate) use browser::{Answer, Browser};

use crate::{client::Client, cluster::Cluster, credential::Credential};
use netguard_client::{
    endpoints::Endpoints,
    identity::Identity,
    testing::{self, Ca, coordinator},
};
use netguard_proto::{NEEDS_UPGRADE_METADATA, STALE_METADATA, v1};
use rcgen::CertificateParams;
use std::{ops::Deref, sync::Arc};
use tokio::sync::watch;
use tonic::{Status, metadata::MetadataValue};

/// Text as an attacker would choose it, for every field that a stranger can influence.
pub(crate) const HOSTILE: &str = "<script>alert(1)</script>\"'\u{202e}\u{1b}[2J";

/// The time in all answers, in microseconds since 1970.
pub(crate) const AT: u64 = 1_700_000_000_000_000;

/// A coordinator with real mutual TLS, at which an owner is signed in.
pub(crate) struct FakeCoordinator {
    server: coordinator::FakeCoordinator,
    ca: Arc<Ca>,
}

impl Deref for FakeCoordinator {
    type Target = coordinator::FakeCoordinator;

    fn deref(&self) -> &Self::Target {
        &self.server
    }
}

impl FakeCoordinator {
    pub(crate) async fn start() -> Self {
        let ca = Arc::new(Ca::new());
        let server = coordinator::FakeCoordinator::start(Some(&ca));
        server.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:owner")));
        server.hold("Watch");
        server.hold("WatchChanges");
        Self { server, ca }
    }

    /// From now on, the person who is signed in may only read.
    pub(crate) fn sign_in_viewer(&self) {
        self.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
    }

    /// Returns the policy of the latest preview.
    pub(crate) fn previewed_policy(&self) -> v1::ApplyPolicyRequest {
        match self.requests::<v1::PreviewRequest>("Preview").pop().and_then(|request| request.change) {
            Some(v1::preview_request::Change::ApplyPolicy(request)) => request,
            other => panic!("no policy was previewed: {other:?}"),
        }
    }

    /// From now on, no leader confirms the answers.
    pub(crate) fn mark_stale(&self) {
        self.add_metadata(STALE_METADATA, "1");
    }

    /// Returns the identity of an enrolled console.
    pub(crate) fn console_identity(&self) -> Identity {
        self.ca.identity(&console_certificate())
    }

    /// Returns the certificate of the cluster's authority, in PEM.
    pub(crate) fn ca_pem(&self) -> &str {
        &self.ca.pem
    }

    /// Refuses new consoles, like a cluster that has not enabled what the version of its coordinators adds.
    pub(crate) fn refuse_consoles(&self) {
        self.answer("Enroll", |_: v1::EnrollRequest| -> Result<v1::EnrollResponse, _> {
            let mut refused = Status::failed_precondition("it needs a newer version of the cluster");
            refused.metadata_mut().insert(NEEDS_UPGRADE_METADATA, MetadataValue::from_static("1"));
            Err(refused)
        });
    }

    /// Enrols new consoles.
    pub(crate) fn enrol_consoles(&self) {
        let ca = self.ca.clone();
        self.answer("Enroll", move |request: v1::EnrollRequest| {
            let certificate = ca.certify(&request.csr, console_certificate());
            Ok(v1::EnrollResponse { certificate, agents_ca: ca.pem.clone(), ..v1::EnrollResponse::default() })
        });
    }

    /// Returns a connection with the certificate of a console.
    pub(crate) fn cluster(&self) -> Cluster {
        let endpoints = Endpoints::new(vec![self.address.to_string()]).unwrap();
        let (sender, identity) = watch::channel(Arc::new(self.console_identity()));
        // The identity is never renewed. The receiver keeps its value without the sender.
        drop(sender);
        Cluster::new(endpoints, identity)
    }
}

/// Returns the content of a console's certificate.
fn console_certificate() -> CertificateParams {
    let mut parameters = testing::agent("console-1");
    parameters.subject_alt_names = vec![testing::uri("spiffe://test/console/console-1")];
    parameters
}

/// Returns a conversation between two addresses of 10.0.0.0/24.
pub(crate) fn conversation(source: u8, destination: u8) -> v1::SensorConversation {
    let conversation = v1::Conversation {
        source: vec![10, 0, 0, source],
        destination: vec![10, 0, 0, destination],
        service: HOSTILE.into(),
        bytes_to_server: 1_536,
        ..v1::Conversation::default()
    };
    v1::SensorConversation { sensor: HOSTILE.into(), conversation: Some(conversation) }
}

/// Returns the session of a person with this role.
pub(crate) fn session(role: &str) -> v1::Session {
    v1::Session {
        id: "00000000000000ff".into(),
        person: "alice".into(),
        role: role.into(),
        started_at: AT,
        current: true,
        ..v1::Session::default()
    }
}

pub(crate) fn visitor_credential() -> Credential {
    Credential::new("session", Client { address: [192, 0, 2, 9].into(), port: None }).unwrap()
}
