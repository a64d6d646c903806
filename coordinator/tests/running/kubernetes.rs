//! Tests coordinators as pods. A fake API server stores ConfigMaps and reviews tokens; everything else is real.
//! `make kube-test` tests the same with the real API server of Kubernetes.

mod api_server;
mod logins;

use crate::cluster::TIMEOUT;
use api_server::{Objects, api_server};
use netguard_client::enrolment::enrol_client;
use netguard_cluster::{
    kubernetes::{self, owner_dir, prepare},
    node::{Advertise, Node},
};
use netguard_coordinator::{
    app::{self, Running},
    config::{Config, Listen},
};
use netguard_core::identity::Role;
use netguard_daemon::{
    drain::Drain,
    identity::{EnrolmentCredential, Identity},
};
use serde_json::json;
use std::{fs, net::SocketAddr, path::Path};

/// Returns the configuration of pod `ordinal`, whose volume is `root/ordinal`.
fn pod(root: &Path, api: SocketAddr, ordinal: u64, server: &str) -> Config {
    let text = format!(
        "cluster: prod\nstateful_set: netguard\npublished: netguard-ca\npublish_in: [agents]\nserver: {server}\n\
         accounts:\n  system/netguard: coordinator\n  system/test: admin:viewer\n  agents/sensor: sensor\n\
         api_server: {api}\ntoken: {root}/token\nservice_account: {root}/account\n",
        root = root.display()
    );
    fs::write(root.join("token"), "eyJ.system_netguard.netguard\n").unwrap();
    let own = |port| format!("netguard-{ordinal}.netguard-peers.system.svc:{port}").parse().ok();
    let any = "127.0.0.1:0".parse().unwrap();
    Config {
        data_dir: root.join(ordinal.to_string()),
        listen: Listen { agents: any, peers: any, health: any },
        advertise: Advertise { agents: own(7443), peers: own(7444) },
        kubernetes: Some(netguard_daemon::config::parse(Path::new("pod.yaml"), &text).unwrap()),
        ..Config::default()
    }
}

async fn start(config: &Config, drain: &Drain) -> Running {
    tokio::time::timeout(
        TIMEOUT,
        prepare(
            &config.data_dir,
            &config.advertise,
            config.listen.peers,
            config.kubernetes.as_ref().unwrap(),
        ),
    )
    .await
    .unwrap()
    .unwrap();
    let running = app::run(config.clone(), drain.clone()).await.unwrap();
    tokio::time::timeout(TIMEOUT, running.readiness.ready()).await.expect("there is no leader");
    running
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_pod_creates_the_cluster_and_other_pods_join_by_their_service_account() {
    netguard_daemon::crypto::install();
    let root = tempfile::tempdir().unwrap();
    let objects = Objects::default();
    let api = api_server(objects.clone(), &root.path().join("account")).await;
    let drain = Drain::new();
    let first = pod(root.path(), api, 0, "127.0.0.1:1");
    let running = start(&first, &drain).await;
    assert_eq!((running.node.node_id, running.node.first), (1, true));
    let published = |namespace: &str| {
        let at = format!("/api/v1/namespaces/{namespace}/configmaps/netguard-ca");
        objects.get(&at).and_then(|map| map["data"]["ca.pem"].as_str().map(str::to_owned))
    };
    let ca = published("system").unwrap();
    assert_eq!(Identity::load(&owner_dir(&first.data_dir)).unwrap().ca_pem, ca);
    let server = running.agents.to_string();

    // An admin enrols with its pod's service account and only for that account's role. It works again after the pod was
    // replaced.
    let ticket = |text: &str| {
        let file = root.path().join("ticket");
        fs::write(&file, text).unwrap();
        EnrolmentCredential::from_service_account(&file, &ca).unwrap()
    };
    let enroll = async |text: &str, role, out: &str| {
        enrol_client(&server, ticket(text), role, None, &root.path().join(out)).await
    };
    for out in ["one", "two"] {
        let admin = enroll("eyJ.system_test.test-1", Role::AdminViewer, out).await.unwrap();
        assert_eq!(admin.spiffe.uri, "spiffe://prod/admin:viewer/test-1");
    }
    let sensor = enroll("eyJ.agents_sensor.worker-3", Role::Sensor, "sensor").await.unwrap();
    assert_eq!(sensor.spiffe.uri, "spiffe://prod/sensor/worker-3");
    for (text, role, expected) in [
        ("eyJ.system_test.test-1", Role::AdminOwner, "this token is for the role admin:viewer"),
        ("eyJ.default_default.x", Role::Sensor, "has no role here"),
        ("eyJ.deleted.x", Role::Sensor, "not valid here"),
    ] {
        let refused = format!("{:#}", enroll(text, role, "none").await.unwrap_err());
        assert!(refused.contains(expected), "{text}: {refused}");
    }

    // Another pod joins. After it lost its volume, it joins again with a new node id.
    for expected in [2, 3] {
        let second = pod(root.path(), api, 1, &server);
        prepare(
            &second.data_dir,
            &second.advertise,
            second.listen.peers,
            second.kubernetes.as_ref().unwrap(),
        )
        .await
        .unwrap();
        let node = Node::load(&second.data_dir).unwrap();
        assert_eq!((node.node_id, node.first), (expected, false));
        fs::remove_dir_all(&second.data_dir).unwrap();
    }
    crate::cluster::eventually("the CA is published in the agents' namespace", || async {
        published("agents").is_some()
    })
    .await;
    drain.start();
    running.finished().await.unwrap();

    // A pod with the old volume is in the same cluster. The volume of another cluster is refused.
    let drain = Drain::new();
    let again = start(&first, &drain).await;
    assert_eq!(again.node.node_id, 1);
    drain.start();
    again.finished().await.unwrap();
    objects.delete("/api/v1/namespaces/system/configmaps/netguard-ca");
    let other = Config { data_dir: root.path().join("other"), ..first.clone() };
    let kubernetes = other.kubernetes.as_ref().unwrap();
    kubernetes::prepare(&other.data_dir, &other.advertise, other.listen.peers, kubernetes).await.unwrap();
    let refused = kubernetes::prepare(&first.data_dir, &first.advertise, first.listen.peers, kubernetes)
        .await
        .unwrap_err()
        .to_string();
    assert!(refused.contains("another cluster"), "{refused}");
}

mod long {
    use super::*;
    use netguard_proto::v1::{CreateTokenRequest, admin_service_client::AdminServiceClient};
    use netguard_testkit::waiting::until;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_the_agents_of_a_deleted_node_are_no_longer_expected_until_it_returns() {
        netguard_daemon::crypto::install();
        let (root, objects, drain) = (tempfile::tempdir().unwrap(), Objects::default(), Drain::new());
        let add_node = |name: &str| {
            let node =
                json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "uid": name } });
            objects.put(&format!("/api/v1/nodes/{name}"), node);
        };
        add_node("control");
        add_node("down");
        let api = api_server(objects.clone(), &root.path().join("account")).await;
        let config = pod(root.path(), api, 0, "127.0.0.1:1");
        let running = start(&config, &drain).await;
        let (server, owner) =
            (running.agents.to_string(), Identity::load(&owner_dir(&config.data_dir)).unwrap());
        let mut admin = AdminServiceClient::new(crate::cluster::connect(&owner, &server).await);
        let request =
            CreateTokenRequest { role: "sensor".into(), name: "machine".into(), ..Default::default() };
        let token = admin.create_token(request).await.unwrap().into_inner().token;
        enrol_client(
            &server,
            token.parse().unwrap(),
            Role::Sensor,
            Some("machine"),
            &root.path().join("machine"),
        )
        .await
        .unwrap();
        for node in ["down", "deleted"] {
            let file = root.path().join("ticket");
            fs::write(&file, format!("eyJ.agents_sensor.{node}")).unwrap();
            let ticket = EnrolmentCredential::from_service_account(&file, &owner.ca_pem).unwrap();
            enrol_client(&server, ticket, Role::Sensor, None, &root.path().join(node)).await.unwrap();
        }
        let expects = async |hosts: &[&str]| {
            let ledger = running.consensus.ledger();
            ledger.agents().filter(|it| it.role == Role::Sensor).map(|it| &it.id).eq(hosts).then_some(())
        };

        until("the deleted node has left", async || expects(&["down", "machine"]).await).await;
        add_node("deleted");
        until("it is back", async || expects(&["deleted", "down", "machine"]).await).await;
    }
}
