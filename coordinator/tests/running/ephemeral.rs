//! Ephemeral agents.

use crate::cluster::Cluster;
use netguard_client::{endpoints::Endpoints, enrolment::enrol_client, identity::Identity};
use netguard_core::identity::Role;
use netguard_proto::v1::{CreateTokenRequest, LeaveRequest, enroll_service_client::EnrollServiceClient};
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
