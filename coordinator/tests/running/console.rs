//! A web console, as far as coordinators notice it.

use crate::cluster::{Cluster, connect};
use netguard_coordinator::app::Running;
use netguard_daemon::identity::Identity;
use netguard_proto::{
    CLIENT_ADDRESS_METADATA,
    v1::{
        SetPersonRequest, SignInRequest, SignInResponse, UseLinkRequest,
        admin_service_client::AdminServiceClient, session_service_client::SessionServiceClient,
    },
};
use tonic::{Request, Status, transport::Channel};

/// The password of everybody in these tests.
pub(crate) const PASSWORD: &str = "correct horse battery";

/// A console with its own certificate, which calls for one person at a time.
#[derive(Clone)]
pub(crate) struct Console {
    identity: Identity,
    channel: Channel,
    /// The session or API token of the person.
    pub(crate) token: String,
    /// Where the person's browser is.
    pub(crate) address: &'static str,
}

impl Console {
    pub(crate) async fn enrol(cluster: &Cluster) -> Self {
        let identity = cluster.enrol("console", "console-1").await;
        let channel = cluster.connect(&identity).await;
        Self { identity, channel, token: String::new(), address: "192.0.2.7" }
    }

    /// Returns the console with a connection to another coordinator.
    pub(crate) async fn at(&self, coordinator: &Running) -> Self {
        let channel = connect(&self.identity, &coordinator.agents.to_string()).await;
        Self { channel, ..self.clone() }
    }

    /// Returns the console as it calls for the person with this session or API token.
    pub(crate) fn with_token(&self, token: &str) -> Self {
        Self { token: token.to_owned(), ..self.clone() }
    }

    pub(crate) fn sessions(&self) -> SessionServiceClient {
        SessionServiceClient::new(self.channel.clone())
    }

    pub(crate) fn admin(&self) -> AdminServiceClient {
        AdminServiceClient::new(self.channel.clone())
    }

    /// Adds what a console says with each call.
    pub(crate) fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert(CLIENT_ADDRESS_METADATA, self.address.parse().unwrap());
        if !self.token.is_empty() {
            let bearer = format!("Bearer {}", self.token).parse().unwrap();
            request.metadata_mut().insert("authorization", bearer);
        }
        request
    }

    pub(crate) async fn sign_in(
        &self,
        name: &str,
        password: &str,
        browser: &str,
    ) -> Result<SignInResponse, Status> {
        let request = SignInRequest {
            name: name.into(),
            password: password.into(),
            browser: browser.into(),
            has_second_step: true,
        };
        self.sessions().sign_in(self.request(request)).await.map(tonic::Response::into_inner)
    }

    pub(crate) async fn use_link(&self, link: &str, password: &str) -> Result<SignInResponse, Status> {
        let request = UseLinkRequest { link: link.into(), password: password.into(), code: String::new() };
        self.sessions().use_link(self.request(request)).await.map(tonic::Response::into_inner)
    }

    /// Adds a person with [`PASSWORD`], and signs them in.
    pub(crate) async fn add_person(&self, cluster: &Cluster, name: &str, role: &str) -> SignInResponse {
        let link = add_person(cluster, name, role).await;
        self.use_link(&link, PASSWORD).await.unwrap()
    }
}

/// Adds a person, and returns the secret of the sign-in link.
pub(crate) async fn add_person(cluster: &Cluster, name: &str, role: &str) -> String {
    let add = SetPersonRequest {
        name: name.into(),
        add: true,
        role: role.into(),
        link: true,
        ..SetPersonRequest::default()
    };
    cluster.owner().await.set_person(add).await.unwrap().into_inner().link
}
