//! Ephemeral agents.

use crate::{cluster::Cluster, decoys::alerts};
use netguard_client::{
    endpoints::Endpoints, enrolment::enrol_client, identity::Identity, leaving::remove_host,
};
use netguard_core::{event::Severity, identity::Role};
use netguard_proto::v1::{
    CreateTokenRequest, LeaveRequest, RemoveHostRequest, enroll_service_client::EnrollServiceClient,
};
use netguard_testkit::waiting::until;

async fn leave(cluster: &Cluster, identity: &Identity) {
    let endpoints = Endpoints::new(vec![cluster.address()]).unwrap();
    until("the coordinator accepts the call", async || {
        let (_, channel) = endpoints.connect(identity).await.ok()?;
        EnrollServiceClient::new(channel).leave(LeaveRequest { removes_host: false }).await.ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_ephemeral_agent_leaves_when_it_stops_and_it_keeps_its_access() {
    let cluster = Cluster::start().await;
    let request = CreateTokenRequest { role: "host".into(), ephemeral: true, ..Default::default() };
    let token = cluster.owner().await.create_token(request).await.unwrap().into_inner().token;
    let (address, directory) = (cluster.address(), cluster.dir.path().join("ephemeral"));
    let node = until("it is enrolled", async || {
        enrol_client(&address, token.parse().unwrap(), Role::Sensor, Some("node"), &directory).await.ok()
    })
    .await;
    let server = cluster.enrol("sensor", "server").await;
    for identity in [&node, &server, &node] {
        leave(&cluster, identity).await;
    }
    let ledger = cluster.running.consensus.ledger();
    assert_eq!(Vec::from_iter(ledger.agents_of(Role::Sensor).map(|agent| &agent.id)), ["server"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_lasting_host_that_removes_itself_opens_an_alert() {
    let cluster = Cluster::start().await;
    let request = CreateTokenRequest { role: "host".into(), ephemeral: true, ..Default::default() };
    let token = cluster.owner().await.create_token(request).await.unwrap().into_inner().token;
    let directory = cluster.dir.path().join("ephemeral");
    let node = until("it is enrolled", async || {
        enrol_client(&cluster.address(), token.parse().unwrap(), Role::Responder, Some("node"), &directory)
            .await
            .ok()
    })
    .await;
    cluster.enrol("responder", "sold").await;

    cluster.owner().await.remove_host(RemoveHostRequest { name: "sold".into() }).await.unwrap();
    for identity in [node, cluster.enrol("responder", "web-1").await] {
        remove_host(identity, Endpoints::new(vec![cluster.address()]).unwrap()).await.unwrap();
    }

    let summary = "web-1 is removed from the fleet with `netguard leave`";
    let mut opened = alerts(&cluster, |all| all.iter().any(|it| it.summary.contains(summary))).await;
    opened.retain(|alert| alert.kind == "host_left");
    assert_eq!(Vec::from_iter(opened.iter().map(|alert| alert.severity)), [Severity::Warning]);
}
