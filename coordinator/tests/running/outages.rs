//! Tests hosts that were off for long, and a coordinator that its agents reach but the other coordinators do not.

use crate::{
    cluster::{Cluster, TIMEOUT, connect},
    multiple_coordinators::{FurtherCoordinator, add, add_coordinator, join_coordinator, owner_at},
};
use netguard_cluster::{
    authority::{Authorities, public_key_of, server_identities},
    node::{DataDir, Node},
};
use netguard_coordinator::{
    app::Running,
    testing::{self, local_config},
};
use netguard_daemon::{
    client,
    drain::Drain,
    identity::{Identity, new_key},
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{
        BlockRequest, RenewRequest, RevokeAgentRequest, SubscribeRequest,
        enroll_service_client::EnrollServiceClient, responder_service_client::ResponderServiceClient,
    },
};
use std::{
    net::SocketAddr,
    path::Path,
    time::{Duration, SystemTime},
};
use time::OffsetDateTime;
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tonic::{Code, Status, transport::Channel};

const DAY: Duration = Duration::from_secs(86_400);

/// Issues the certificate that an agent would have received `ago`.
fn issued(cluster: &Cluster, agent: &Identity, ago: Duration) -> Identity {
    let (key, authorities) = (new_key().unwrap(), Authorities::load(&cluster.data_dir()).unwrap());
    let identity = agent.spiffe.uri.parse().unwrap();
    let public_key = public_key_of(&key.csr_der).unwrap();
    let issued =
        authorities.agents.issue_client(&identity, &public_key, OffsetDateTime::now_utc() - ago).unwrap();
    Identity::from_pem(&issued.pem, &key.key_pem, &agent.ca_pem).unwrap()
}

async fn renew(cluster: &Cluster, identity: &Identity) -> Result<(), Code> {
    let channel = client::connect(identity, &cluster.address(), COORDINATOR_SERVER_NAME)
        .await
        .map_err(|_| Code::Unknown)?;
    let request = RenewRequest { csr: new_key().unwrap().csr_der };
    EnrollServiceClient::new(channel).renew(request).await.map(|_| ()).map_err(|status| status.code())
}

async fn subscribe(channel: Channel) -> Result<tonic::Streaming<netguard_proto::v1::Push>, Status> {
    Ok(ResponderServiceClient::new(channel)
        .subscribe(SubscribeRequest { reads: netguard_proto::PUSH_FORMAT, ..Default::default() })
        .await?
        .into_inner())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_that_was_off_can_only_renew_for_up_to_two_weeks() {
    let cluster = Cluster::start().await;
    let responder = cluster.enrol("responder", "web-1").await;
    // Each certificate was valid for a day.
    let [recent, old] = [14, 16].map(|days| issued(&cluster, &responder, DAY * days));
    let refused = subscribe(cluster.connect(&recent).await).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unauthenticated);
    assert_eq!(renew(&cluster, &recent).await, Ok(()));
    assert!(renew(&cluster, &old).await.is_err(), "the certificate expired too long ago");
    // An owner's certificate cannot be renewed after it has expired.
    let owner = issued(&cluster, &cluster.owner, DAY);
    assert_eq!(renew(&cluster, &owner).await, Err(Code::Unauthenticated));

    let revoke = RevokeAgentRequest { role: "responder".into(), id: "web-1".into(), reason: "stolen".into() };
    cluster.owner().await.revoke_agent(revoke).await.unwrap();
    assert_eq!(renew(&cluster, &recent).await, Err(Code::Unauthenticated), "revoked");
}

/// Replaces a coordinator's certificates by ones that expired two weeks ago.
fn replace_with_expired(data_dir: &Path) {
    let (authorities, node) = (Authorities::load(data_dir).unwrap(), Node::load(data_dir).unwrap());
    let long_ago = OffsetDateTime::now_utc() - DAY * 21;
    let old = server_identities(&authorities, &node.cluster, node.node_id, long_ago).unwrap();
    let directories = DataDir::at(data_dir);
    for (pair, place, ca) in [
        (old.agents, directories.agents_identity(), &authorities.agents),
        (old.peers, directories.peers_identity(), &authorities.peers),
    ] {
        let identity = Identity::from_pem(&pair.issued.pem, &pair.key_pem, ca.certificate_pem()).unwrap();
        assert!(identity.is_expired(SystemTime::now()));
        identity.store(&place).unwrap();
    }
}

/// Runs a node on the address that the other coordinators know.
pub(crate) async fn run_at(data_dir: &Path, peers: SocketAddr, drain: Drain) -> Running {
    let mut config = local_config(data_dir);
    config.listen.peers = peers;
    testing::start(&config, &drain).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn coordinators_that_were_all_off_for_weeks_elect_a_leader_and_renew() {
    let cluster = Cluster::start().await;
    let mut nodes = vec![(cluster.data_dir(), cluster.running.peers)];
    let others = [add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await];
    for (name, FurtherCoordinator { running, drain }) in ["second", "third"].into_iter().zip(others) {
        nodes.push((cluster.dir.path().join(name), running.peers));
        drain.start();
        running.finished().await.unwrap();
    }
    let _dir = cluster.stop().await;
    let mut running = Vec::new();
    for (data_dir, peers) in &nodes {
        replace_with_expired(data_dir);
        let drain = Drain::new();
        running.push((run_at(data_dir, *peers, drain.clone()).await, drain));
    }
    for (node, _) in &running {
        tokio::time::timeout(TIMEOUT, node.readiness.ready()).await.expect("there is no leader");
    }
    for (data_dir, _) in &nodes {
        let directories = DataDir::at(data_dir);
        for place in [directories.agents_identity(), directories.peers_identity()] {
            assert!(!Identity::load(&place).unwrap().is_expired(SystemTime::now()));
        }
    }
    for (node, drain) in running {
        drain.start();
        node.finished().await.unwrap();
    }
}

/// A proxy to a coordinator's peers' listener, which can block all traffic.
struct Proxy {
    address: SocketAddr,
    open: watch::Sender<bool>,
}

impl Proxy {
    async fn to(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (sender, address) = (watch::Sender::new(true), listener.local_addr().unwrap());
        let open = sender.clone();
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let mut open = open.subscribe();
                tokio::spawn(async move {
                    let _ = open.wait_for(|open| *open).await;
                    let Ok(mut server) = TcpStream::connect(target).await else { return };
                    tokio::select! {
                        _ = copy_bidirectional(&mut client, &mut server) => {}
                        _ = open.wait_for(|open| !open) => {}
                    }
                });
            }
        });
        Self { address, open: sender }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_coordinator_sends_its_agents_to_the_others() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let (third, mut request) = join_coordinator(&cluster, "third").await;
    let FurtherCoordinator { running: third, drain } = third;
    let proxy = Proxy::to(third.peers).await;
    request.peer_address = proxy.address.to_string();
    add(&cluster, &request).await;
    tokio::time::timeout(TIMEOUT, third.readiness.ready()).await.expect("the coordinator follows no leader");

    let responder = cluster.enrol("responder", "web-1").await;
    let at = async |address: SocketAddr| connect(&responder, &address.to_string()).await;
    let mut pushes = subscribe(at(third.agents).await).await.unwrap();
    assert!(pushes.message().await.unwrap().is_some());
    proxy.open.send_replace(false);
    let ended = loop {
        match tokio::time::timeout(TIMEOUT, pushes.message()).await.expect("the stream was not closed") {
            Ok(Some(_)) => {}
            ended => break ended.unwrap_err(),
        }
    };
    assert_eq!(ended.code(), Code::Unavailable, "{ended}");
    assert!(ended.message().contains("connect to another one"), "{ended}");
    assert_eq!(subscribe(at(third.agents).await).await.unwrap_err().code(), Code::Unavailable);
    assert_eq!(third.readiness.waiting_for(), ["leader"]);
    // The other coordinators continue to work, and admins can still query this one.
    let block = BlockRequest { prefix: "203.0.113.7".into(), ..BlockRequest::default() };
    owner_at(&cluster, &second.running).await.block(block).await.unwrap();
    assert!(subscribe(at(second.running.agents).await).await.unwrap().message().await.unwrap().is_some());
    assert!(
        owner_at(&cluster, &third).await.get_status(netguard_proto::v1::GetStatusRequest {}).await.is_ok()
    );

    proxy.open.send_replace(true);
    tokio::time::timeout(TIMEOUT, third.readiness.ready())
        .await
        .expect("the coordinator did not become ready again");
    assert!(subscribe(at(third.agents).await).await.unwrap().message().await.unwrap().is_some());
    for (running, drain) in [(third, drain), (second.running, second.drain)] {
        drain.start();
        running.finished().await.unwrap();
    }
}
