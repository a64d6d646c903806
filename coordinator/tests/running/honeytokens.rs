//! What admins do with honeytokens and decoys.

use crate::cluster::{Cluster, eventually};
use netguard_proto::v1::{
    preview_request::Change, sensor_message::Of, sensor_service_client::SensorServiceClient, *,
};
use std::{fs, path::Path};
use tokio_stream::StreamExt as _;

/// Connects a decoy with a web listener and a spare port, which sends these sessions.
async fn connect_decoy(cluster: &Cluster, sessions: Vec<DecoySession>) {
    let network: netguard_core::net::Prefix = "10.1.0.0/24".parse().unwrap();
    let hello = SensorHello {
        sensor_id: "dmz-1".into(),
        epoch: 1,
        version: "test".into(),
        networks: vec![network.into()],
        addresses: vec![vec![10, 1, 0, 5]],
        ..Default::default()
    };
    let web = DecoyListener {
        protocol: "http".into(),
        address: vec![10, 1, 0, 5],
        port: 8080,
        open: true,
        ..Default::default()
    };
    let report = DecoyReport { listeners: vec![web], spare_ports: vec![2323], ..Default::default() };
    let events =
        sessions.into_iter().map(|it| AgentEvent { of: Some(agent_event::Of::Session(it)) }).collect();
    let batch = EvidenceBatch { sequence: 1, cut_at: now(), sent_at: now(), events, ..Default::default() };
    let messages =
        [Of::Hello(hello), Of::Batch(batch), Of::Decoy(report)].map(|of| SensorMessage { of: Some(of) });
    let mut client = SensorServiceClient::new(cluster.connect(&cluster.enrol("decoy", "dmz-1").await).await);
    let stream = client.stream_evidence(tokio_stream::iter(messages).chain(tokio_stream::pending())).await;
    tokio::spawn(stream.unwrap().into_inner().fold((), |(), _| ()));
    eventually("the decoy has reported", || async {
        let list = cluster.owner().await.list_decoys(ListDecoysRequest::default()).await.unwrap();
        list.get_ref().decoys[0].report.is_some()
    })
    .await;
}

fn now() -> u64 {
    netguard_cluster::wall_clock::now().as_micros()
}

fn is_stored(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| is_stored(&entry.unwrap().path(), text)),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).contains(text),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_secret_is_only_in_the_answer_that_creates_it() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let request = CreateHoneytokenRequest {
        kind: "record".into(),
        place: "db-1:customers".into(),
        ..Default::default()
    };
    assert!(owner.create_honeytoken(request.clone()).await.unwrap_err().message().contains("--endpoint"));
    connect_decoy(&cluster, Vec::new()).await;
    let change = Some(Change::CreateHoneytoken(request.clone()));
    let preview = owner.preview(PreviewRequest { change, after: Vec::new() }).await.unwrap().into_inner();
    assert_eq!(preview.outcome, "a honeytoken of the kind record is created for db-1:customers");
    assert_eq!(
        preview.notes,
        ["the honeytoken leads to http://10.1.0.5:8080, where a thief has to reach a decoy"]
    );

    let new = owner.create_honeytoken(request).await.unwrap().into_inner();
    let created = new.created.unwrap();
    let listed = owner.list_honeytokens(ListHoneytokensRequest {}).await.unwrap().into_inner().honeytokens;
    assert_eq!(listed, std::slice::from_ref(&created));
    let audit = format!("{:?}", owner.list_audit(ListAuditRequest::default()).await.unwrap());
    assert!(audit.contains(&created.id) && is_stored(&cluster.data_dir(), &created.place));
    for secret in [&new.user[4..], &new.password, new.url.rsplit('/').next().unwrap()] {
        assert!(!audit.contains(secret) && !is_stored(&cluster.data_dir(), secret), "{secret}");
    }
    owner.revoke_honeytoken(RevokeHoneytokenRequest { id: created.id }).await.unwrap();
    assert_eq!(owner.list_honeytokens(ListHoneytokensRequest {}).await.unwrap().get_ref().honeytokens, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_spare_ports_are_opened() {
    let cluster = Cluster::start().await;
    connect_decoy(&cluster, Vec::new()).await;
    let mut owner = cluster.owner().await;
    let port = |port| RequestedPort { protocol: "telnet".into(), port, open: true };
    let open = |name: &str, number| SetDecoyPortRequest { name: name.into(), port: Some(port(number)) };
    for (name, number, remedy) in
        [("dmz-1", 22, "`spare_ports`"), ("dmz-1", 8080, "its listener"), ("x", 2323, "no decoy")]
    {
        let refused = owner.set_decoy_port(open(name, number)).await.unwrap_err();
        assert!(refused.message().contains(remedy), "{refused}");
    }
    owner.set_decoy_port(open("dmz-1", 2323)).await.unwrap();
    let list = owner.list_decoys(ListDecoysRequest::default()).await.unwrap().into_inner();
    assert_eq!(list.decoys[0].requested, [port(2323)]);
    let status = owner.get_status(GetStatusRequest {}).await.unwrap().into_inner();
    assert_eq!((status.decoys, status.decoys_connected), (1, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_are_listed_as_their_last_events_describe_them_also_after_a_restart() {
    let cluster = Cluster::start().await;
    let session = |source: u8, open, command: &str| DecoySession {
        id: format!("{source:012}"),
        protocol: "ssh".into(),
        source: vec![203, 0, 113, source],
        destination: vec![10, 1, 0, 5],
        destination_port: 22,
        started_at: now(),
        open,
        commands: vec![command.into()],
        command_count: 1,
        ..Default::default()
    };
    connect_decoy(&cluster, vec![session(1, true, "w"), session(1, false, "id"), session(2, false, "ls")])
        .await;
    let commands = async |cluster: &Cluster, source: &str| {
        let request = ListDecoySessionsRequest { source: source.into(), top: 9, ..Default::default() };
        let found = cluster.owner().await.list_decoy_sessions(request).await.unwrap().into_inner();
        found.commands.into_iter().map(|it| it.text).collect::<Vec<_>>()
    };
    eventually("both are counted", || async { commands(&cluster, "").await == ["id", "ls"] }).await;
    assert_eq!(commands(&cluster.restart().await, "203.0.113.1").await, ["id"]);
}
