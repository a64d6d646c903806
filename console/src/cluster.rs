//! Calls to the cluster, each for a person or a program.

mod connection;
mod health;
mod places;

pub use connection::Connection;
pub use health::Outage;

use crate::{client::Client, credential::Credential};
use health::Health;
use netguard_client::{
    cluster::ClusterClock, coordinators::Coordinators, endpoints::Endpoints, identity::Identity,
};
use netguard_proto::{
    MAX_LIST_BYTES,
    v1::{admin_service_client::AdminServiceClient, session_service_client::SessionServiceClient},
};
use places::Places;
use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::sync::watch;

/// Longest wait for an answer. A write may wait 10 s for the election of a new leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// The cluster. Clones share one connection.
#[derive(Debug, Clone)]
pub struct Cluster {
    coordinators: Coordinators,
    clock: ClusterClock,
    health: Health,
    places: Places,
}

impl Cluster {
    #[must_use]
    pub fn new(endpoints: Endpoints, identity: watch::Receiver<Arc<Identity>>) -> Self {
        Self {
            coordinators: Coordinators::new(endpoints, identity),
            clock: ClusterClock::default(),
            health: Health::default(),
            places: Places::default(),
        }
    }

    /// Returns a client for calls with the rights of the credential. Clients are cheap.
    #[must_use]
    pub fn as_person(&self, credential: &Credential) -> AdminServiceClient {
        self.as_person_within(ANSWER_TIMEOUT, credential)
    }

    /// Returns a client like [`Self::as_person`], whose calls may take up to `time_limit`.
    #[must_use]
    pub fn as_person_within(&self, time_limit: Duration, credential: &Credential) -> AdminServiceClient {
        let connection = Connection::for_person(self, time_limit, credential);
        AdminServiceClient::new(connection).max_decoding_message_size(MAX_LIST_BYTES)
    }

    /// Returns a client for the session of a person.
    pub(crate) fn session_of(&self, credential: &Credential) -> SessionServiceClient {
        SessionServiceClient::new(Connection::for_person(self, ANSWER_TIMEOUT, credential))
    }

    /// Returns a client for calls without a person: to sign in, and to learn of changes.
    pub(crate) fn without_person(&self, client: Option<Client>) -> SessionServiceClient {
        SessionServiceClient::new(Connection::for_console(self, ANSWER_TIMEOUT, client))
    }

    /// Returns the time by the cluster's clock.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        self.clock.now()
    }

    /// Records whether a coordinator follows a leader.
    pub(crate) fn record_leader(&self, exists: bool) {
        self.health.record_leader(exists);
    }

    /// Returns what keeps the cluster from working as seen from here, and since when.
    #[must_use]
    pub fn outage(&self) -> Option<Outage> {
        self.health.outage()
    }
}
