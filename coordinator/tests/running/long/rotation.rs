//! New certificate authorities while everybody stays connected.

use crate::{
    cluster::{Cluster, TIMEOUT, connect, end_of_stream, eventually},
    multiple_coordinators::add_coordinator,
};
use netguard_core::identity::Role;
use netguard_daemon::{
    client,
    identity::{Identity, new_key},
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{
        AddBouncerRequest, AuthorityRotation, GetAuthoritiesRequest, GetStatusRequest, RenewRequest,
        RotateAuthoritiesRequest, WatchRequest, admin_service_client::AdminServiceClient,
        enroll_service_client::EnrollServiceClient,
    },
};
use netguard_testkit::waiting::until;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Response, Status, transport::Channel};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

/// Each client renews again and again meanwhile, as with certificates that are valid for a moment.
const ROTATIONS: usize = 50;
const PAUSE: Duration = Duration::from_millis(20);

/// An agent or admin who keeps a connection open, and opens another one only after renewing or when a call fails.
struct Client {
    identity: Identity,
    addresses: [String; 2],
    channel: Channel,
    calls: usize,
}

impl Client {
    async fn new(identity: Identity, addresses: &[String; 2]) -> Self {
        let channel = connect(&identity, &addresses[0]).await;
        Self { identity, addresses: addresses.clone(), channel, calls: 0 }
    }

    /// Gets a new certificate from one coordinator, and connects to the other one with it.
    async fn renew(&mut self) {
        self.calls += 1;
        let key = new_key().unwrap();
        let (client, request) =
            (EnrollServiceClient::new(self.channel.clone()), RenewRequest { csr: key.csr_der });
        let answer = answer(async || client.clone().renew(request.clone()).await).await;
        self.identity = self
            .identity
            .with_new_certificate(&key.key_pem, &answer.certificate, Some(&answer.agents_ca))
            .unwrap();
        self.channel = connect(&self.identity, &self.addresses[self.calls % 2]).await;
    }

    /// Makes a call that every role may make. A connection that was closed is opened again once, which takes far less than a second.
    async fn call(&mut self) {
        if check(&self.channel).await.is_err() {
            self.channel = connect(&self.identity, &self.addresses[self.calls % 2]).await;
            check(&self.channel).await.unwrap();
        }
    }
}

async fn check(channel: &Channel) -> Result<(), Status> {
    HealthClient::new(channel.clone()).check(HealthCheckRequest::default()).await.map(drop)
}

/// Returns the answer to a call, which is repeated while the coordinators have no contact with each other, as on a busy machine.
async fn answer<T>(mut call: impl AsyncFnMut() -> Result<Response<T>, Status>) -> T {
    until("the coordinators have contact with each other", async || match call().await {
        Ok(answer) => Some(answer.into_inner()),
        Err(status) if status.code() == Code::Unavailable => None,
        Err(status) => panic!("{status}"),
    })
    .await
}

async fn rotation(channel: &Channel) -> Option<AuthorityRotation> {
    let client = AdminServiceClient::new(channel.clone());
    answer(async || client.clone().get_authorities(GetAuthoritiesRequest {}).await).await.rotation
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fifty_rotations_lose_no_call_of_any_client() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let addresses = [cluster.address(), second.running.agents.to_string()];
    // The owner comes first, and shows the progress.
    let mut identities = vec![cluster.owner.clone(), cluster.issue_admin(Role::AdminViewer, "bob")];
    for role in ["sensor", "responder", "relay", "console"] {
        identities.push(cluster.enrol(role, "web-1").await);
    }
    let mut clients = Vec::new();
    for identity in identities {
        clients.push(Client::new(identity, &addresses).await);
    }
    let first_ca = cluster.owner.ca_pem.clone();
    for number in 1..=ROTATIONS {
        let channel = clients[0].channel.clone();
        let owner = AdminServiceClient::new(channel.clone());
        until("a rotation has begun", async || {
            let begun = owner.clone().rotate_authorities(RotateAuthoritiesRequest::default()).await;
            // It may have begun although the answer was lost.
            (begun.is_ok() || rotation(&channel).await.is_some()).then_some(())
        })
        .await;
        let deadline = Instant::now() + TIMEOUT;
        while let Some(running) = rotation(&clients[0].channel).await {
            assert!(Instant::now() < deadline, "rotation {number} does not end: {running:?}");
            for client in &mut clients {
                client.call().await;
                client.renew().await;
                client.call().await;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
    for client in &mut clients {
        client.call().await;
        client.renew().await;
        assert!(!client.identity.ca_pem.contains(first_ca.trim()), "the first authority is still trusted");
    }
    let refused = client::connect(&cluster.owner, &addresses[0], COORDINATOR_SERVER_NAME).await;
    assert!(refused.is_err(), "a certificate of the first authority is accepted");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rotation_continues_after_a_crash_and_withdraws_what_was_stolen() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    owner
        .add_bouncer(AddBouncerRequest { name: "nginx".into(), ports: String::new(), key_sha256: Vec::new() })
        .await
        .unwrap();
    owner.rotate_authorities(RotateAuthoritiesRequest::default()).await.unwrap();
    let cluster = cluster.restart().await;
    let channel = cluster.connect(&cluster.owner).await;
    eventually("the new authority signs", || async {
        let running = rotation(&channel).await.expect("the rotation ended without the bouncer");
        running.step == "renew" && running.waiting_coordinators.is_empty() && running.unrenewed == 1
    })
    .await;
    let running = rotation(&channel).await.unwrap();
    assert_eq!(
        (running.bouncers, running.named),
        (vec!["nginx".to_owned()], vec!["admin:owner/owner".to_owned()])
    );

    let mut stolen = AdminServiceClient::new(channel.clone());
    let mut stream = stolen.watch(WatchRequest::default()).await.unwrap().into_inner();
    let mut client = Client::new(cluster.owner.clone(), &[cluster.address(), cluster.address()]).await;
    let finish = RotateAuthoritiesRequest { finish: true, force: false };
    let early = stolen.rotate_authorities(finish).await.unwrap_err();
    assert!(early.message().contains("admin:owner/owner"), "{}", early.message());
    client.renew().await;
    AdminServiceClient::new(client.channel.clone()).rotate_authorities(finish).await.unwrap();
    eventually("old certificates are refused on open connections", || async {
        let status = AdminServiceClient::new(channel.clone()).get_status(GetStatusRequest {}).await;
        status.is_err_and(|status| status.code() == Code::Unauthenticated)
    })
    .await;
    end_of_stream(&mut stream).await;
    client.call().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rotation_waits_for_an_agent_that_could_not_store_its_new_certificate() {
    let cluster = Cluster::start().await;
    let addresses = [cluster.address(), cluster.address()];
    let mut owner = Client::new(cluster.owner.clone(), &addresses).await;
    let mut sensor = Client::new(cluster.enrol("sensor", "web-1").await, &addresses).await;
    let admin = cluster.owner().await;
    answer(async || admin.clone().rotate_authorities(RotateAuthoritiesRequest::default()).await).await;
    eventually("the new authority signs", || async {
        rotation(&owner.channel).await.is_some_and(|running| running.step == "renew")
    })
    .await;
    owner.renew().await;
    // The disk of the sensor is full, so that it goes on with its old certificate.
    let (client, request) =
        (EnrollServiceClient::new(sensor.channel.clone()), RenewRequest { csr: new_key().unwrap().csr_der });
    answer(async || client.clone().renew(request.clone()).await).await;
    let running = rotation(&owner.channel).await.expect("the rotation ended without the sensor");
    assert_eq!(running.named, ["sensor/web-1"]);

    sensor.renew().await;
    eventually("the rotation ends once the sensor uses a new certificate", || async {
        // Each renewal is a call with the certificate of the one before.
        let key = new_key().unwrap();
        let mut client = EnrollServiceClient::new(sensor.channel.clone());
        let _ = client.renew(RenewRequest { csr: key.csr_der }).await;
        rotation(&owner.channel).await.is_none()
    })
    .await;
}
