//! What each role sees of passwords, keys and the places of honeytokens.

use crate::{
    agent::{Agent, HOST},
    cluster::Cluster,
    decoys::alerts,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{honeytoken::HoneytokenUse, identity::Role, net::Prefix};
use netguard_proto::v1::{sensor_instruction::Of as Instruction, *};
use netguard_testkit::waiting::until;
use tokio_stream::StreamExt as _;

const PASSWORD: &str = "tr0ub4dor";
const PLACE: &str = "db-1:customers";
const KEY: &str = "key-in-a-path";

/// Returns the answers to all that can name a session, a honeytoken or a feed, and the events that a search for the password finds.
async fn seen_by(cluster: &Cluster, role: Role, name: &str) -> (String, usize) {
    let mut admin = cluster.admin(&cluster.issue_admin(role, name)).await;
    let sessions = until("the session is listed", async || {
        let request = ListDecoySessionsRequest { limit: 9, top: 9, ..Default::default() };
        admin.clone().list_decoy_sessions(request).await.ok().filter(|it| it.get_ref().total == 1)
    })
    .await;
    let events = admin.list_events(ListEventsRequest::default()).await.unwrap().into_inner().events;
    let watch =
        WatchRequest { after: events.last().unwrap().cursor.clone(), until_now: true, ..Default::default() };
    let watched: Vec<_> = admin.watch(watch).await.unwrap().into_inner().collect().await;
    let answers = (
        sessions,
        events,
        watched,
        admin.list_honeytokens(ListHoneytokensRequest {}).await.unwrap(),
        admin.list_alerts(ListAlertsRequest::default()).await.unwrap(),
        admin.list_feeds(ListFeedsRequest::default()).await.unwrap(),
        admin.list_audit(ListAuditRequest::default()).await.unwrap(),
        admin.get_status(GetStatusRequest {}).await.unwrap(),
        admin.explain(ExplainRequest { what: "203.0.113.7".into(), ..Default::default() }).await.unwrap(),
    );
    let found = admin.list_events(ListEventsRequest { search: PASSWORD.into(), ..Default::default() }).await;
    (format!("{answers:?}"), found.unwrap().get_ref().events.len())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn viewers_see_digests_in_place_of_passwords_keys_and_places() {
    let cluster = Cluster::start().await;
    let (mut owner, mut decoy) = (cluster.owner().await, Agent::join(&cluster, "decoy").await);
    let settings = FeedSettings {
        urls: vec![format!("http://127.0.0.1:1/{KEY}/list.txt")],
        allow_private: Some(true),
        ..Default::default()
    };
    owner
        .set_feed(SetFeedRequest {
            name: "paid".into(),
            add: true,
            settings: Some(settings),
            file: None,
            complete: false,
        })
        .await
        .unwrap();
    owner
        .create_honeytoken(CreateHoneytokenRequest {
            kind: "login".into(),
            place: PLACE.into(),
            ..Default::default()
        })
        .await
        .unwrap();
    decoy.receive(|it| matches!(it, Instruction::Honeytokens(all) if !all.credentials.is_empty())).await;
    let digest = cluster.running.consensus.ledger().honeytokens().next().unwrap().credential.unwrap();
    let used = HoneytokenUse {
        digest,
        source: Some([203, 0, 113, 7].into()),
        proven: true,
        seen_in: "a login".into(),
        at: now(),
    };
    let session = DecoySession {
        id: "0123456789ab".into(),
        protocol: "http".into(),
        source: vec![203, 0, 113, 7],
        destination: HOST.into(),
        started_at: now().as_micros(),
        logins: vec![DecoyLogin { user: "root".into(), password: PASSWORD.into(), accepted: false }],
        commands: vec![format!("GET /login?password={PASSWORD}")],
        ..Default::default()
    };
    decoy.report(vec![], vec![AgentEvent { of: Some(agent_event::Of::Session(session)) }, used.into()]).await;
    alerts(&cluster, |all| all.iter().any(|alert| alert.kind == "honeytoken")).await;

    for (role, name, expected) in [
        (Role::AdminViewer, "a", [false; 3]),
        (Role::AdminOperator, "b", [false, true, false]),
        (Role::AdminOwner, "c", [true; 3]),
    ] {
        let (text, found) = seen_by(&cluster, role, name).await;
        assert_eq!([PASSWORD, PLACE, KEY].map(|secret| text.contains(secret)), expected, "{role}: {text}");
        assert_eq!((found == 1, !text.contains("password: \"digest:")), (expected[0], expected[0]), "{role}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decoys_take_clients_on_the_allowlist_for_colleagues() {
    let cluster = Cluster::start().await;
    let mut decoy = Agent::join(&cluster, "decoy").await;
    let office: Prefix = "203.0.113.101".parse().unwrap();
    cluster
        .owner()
        .await
        .add_allowlist(AllowlistEntry { prefix: office.to_string(), ..Default::default() })
        .await
        .unwrap();
    decoy
        .receive(|it| matches!(it, Instruction::Decoy(fleet) if fleet.own_networks.contains(&office.into())))
        .await;
}
