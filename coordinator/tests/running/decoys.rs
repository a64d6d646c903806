//! Tests decoys and honeytokens, from the stream of an agent to decisions, events, alerts and instructions.

use crate::{
    agent::{Agent, HOST},
    cluster::{Cluster, end_of_stream},
    multiple_coordinators::{add, add_coordinator, owner_at},
};
use netguard_cluster::wall_clock::now;
use netguard_coordinator::{app::Running, testing};
use netguard_core::{
    alert::Alert,
    decision::{Decision, Origin, Proof, Verb},
    event::{EventRecord, Severity},
    evidence::{EvidenceRecord, Fact},
    honeytoken::{HoneytokenKind, HoneytokenUse},
    identity::Role,
    kind::Kind,
    policy::{Mode, Policy},
    subject::Subject,
};
use netguard_daemon::drain::Drain;
use netguard_ledger::{Actor, Command, DecoyCommand, RequestId};
use netguard_proto::v1::{
    self, content_service_client::ContentServiceClient, sensor_instruction::Of as Instruction,
    sensor_message::Of as Message,
};
use netguard_testkit::waiting::until;
use tokio_stream::StreamExt as _;
use tonic::Code;

const STRANGER: &str = "203.0.113.7";
const ACT: &[Fact] = &[Fact::DecoyAct];

async fn commit(cluster: &Cluster, command: Command) {
    let applied = cluster
        .running
        .consensus
        .propose(RequestId(rand::random()), Actor::Leader(1), Default::default(), command)
        .await;
    applied.unwrap().outcome.unwrap();
}

async fn enforcing() -> Cluster {
    let cluster = Cluster::start().await;
    let mut policy = Box::new(Policy { mode: Mode::Enforce, ..Policy::default() });
    policy.trusted.scanners.push("203.0.113.200".parse().unwrap());
    commit(&cluster, Command::PolicyApply { policy, base_version: 0 }).await;
    cluster
}

fn record(source: &str, proof: Proof, facts: &[Fact]) -> EvidenceRecord {
    let mut record = EvidenceRecord::new(Subject::Source(source.parse().unwrap()), now(), now());
    record.proof = proof;
    record.add_destination(HOST.into());
    facts.iter().for_each(|fact| record.counters.add(*fact, 1));
    record
}

pub(crate) fn touch(source: &str, facts: &[Fact]) -> EvidenceRecord {
    let mut record = record(source, Proof::Decoy, &[facts, &[Fact::DecoyContact]].concat());
    record.objects_mut(Fact::DecoyContact).insert(22);
    record.add_contact("was at the ssh decoy".into());
    record
}

fn session(user: &str) -> v1::AgentEvent {
    let session = v1::DecoySession {
        id: "0123456789ab".into(),
        protocol: "ssh".into(),
        source: vec![203, 0, 113, 7],
        destination: HOST.into(),
        started_at: now().as_micros(),
        logins: vec![v1::DecoyLogin { user: user.into(), ..Default::default() }],
        ..Default::default()
    };
    v1::AgentEvent { of: Some(v1::agent_event::Of::Session(session)) }
}

async fn decision(cluster: &Cluster, verb: Verb, source: &str) -> Decision {
    let source = source.parse().unwrap();
    until("there is a decision", async || {
        cluster.running.consensus.ledger().decisions_about(source, verb).next().cloned()
    })
    .await
}

pub(crate) async fn alerts(cluster: &Cluster, is_complete: impl Fn(&[Alert]) -> bool) -> Vec<Alert> {
    until("the alerts are there", async || {
        let mut all: Vec<_> = cluster.running.consensus.ledger().alerts().iter().cloned().collect();
        all.retain(|alert| alert.kind != "disk.short");
        is_complete(&all).then_some(all)
    })
    .await
}

async fn events(cluster: &Cluster, event_type: &str) -> Vec<EventRecord> {
    events_at(cluster, &cluster.running, event_type).await
}

async fn events_at(cluster: &Cluster, node: &Running, event_type: &str) -> Vec<EventRecord> {
    let request = v1::WatchRequest {
        types: vec![event_type.into()],
        since_seconds: 3600,
        until_now: true,
        ..Default::default()
    };
    let stream = owner_at(cluster, node).await.watch(request).await.unwrap().into_inner();
    let records = stream.filter_map(|event| EventRecord::try_from(&event.unwrap()).ok());
    records.filter(|record| record.event.event_type() == event_type).collect().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_of_contacts_takes_a_tenth_of_the_cap_and_keeps_no_attacker_free() {
    let cluster = enforcing().await;
    let mut decoy = Agent::join(&cluster, "decoy").await;
    decoy.report(vec![touch(STRANGER, &[])], vec![]).await;
    let throttle = decision(&cluster, Verb::Throttle, STRANGER).await;
    assert_eq!(throttle.expires_at.since(throttle.created_at).as_secs(), 600);
    let mut flood: Vec<_> = (1..=2_000).map(|number| touch(&format!("2001:db8:{number}::1"), &[])).collect();
    flood.iter_mut().step_by(2).for_each(|record| record.objects_mut(Fact::DecoyContact).insert(23));
    decoy.report(flood, vec![]).await;
    for source in [STRANGER, "2001:db8:1999::1"] {
        decoy.report(vec![touch(source, ACT)], vec![]).await;
        let block = decision(&cluster, Verb::Block, source).await;
        assert_eq!((block.origin, block.proof, block.simulated_because), (Origin::Decoy, Proof::Decoy, None));
    }
    let opened = alerts(&cluster, |all| all.iter().any(|it| it.kind == "decoy" && it.sources == 2)).await;
    assert_eq!(opened.len(), 1, "{opened:?}");
    assert_eq!(
        cluster.running.consensus.ledger().decisions().filter(|it| it.rests_on_contacts()).count(),
        60
    );
    let explained = cluster
        .owner()
        .await
        .explain(v1::ExplainRequest { what: STRANGER.into(), brief: false })
        .await
        .unwrap();
    assert!(format!("{explained:?}").contains("was at the ssh decoy (decoy: 1 attempt)"), "{explained:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_password_from_own_networks_alerts_and_the_second_blocks() {
    let cluster = enforcing().await;
    let _sensor = Agent::join(&cluster, "sensor").await;
    until("the sensor has its networks", async || {
        cluster.running.consensus.ledger().agent(Role::Sensor, "nas")?.place.clone()
    })
    .await;
    let mut decoy = Agent::join(&cluster, "decoy").await;
    commit(
        &cluster,
        Command::AllowlistAdd {
            prefix: "10.77.0.9".parse().unwrap(),
            reason: "a server".into(),
            expires_at: None,
        },
    )
    .await;
    decoy.report(vec![touch("10.77.0.9", ACT), touch("203.0.113.200", ACT)], vec![]).await;
    alerts(&cluster, |all| {
        all.iter().any(|it| it.severity == Severity::Warning && it.summary.contains("10.77.0.9"))
    })
    .await;
    for colleague in ["10.77.0.8", "198.18.0.77", "fd77::8"] {
        for verb in [Verb::Throttle, Verb::Block] {
            decoy.report(vec![touch(colleague, ACT)], vec![]).await;
            assert_eq!(decision(&cluster, verb, colleague).await.kinds, [Kind::Decoy]);
        }
    }
    assert_eq!(cluster.running.consensus.ledger().decision_count(), 6);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sensors_and_decoys_report_only_what_fits_their_roles() {
    let cluster = enforcing().await;
    let (mut sensor, mut decoy) =
        (Agent::join(&cluster, "sensor").await, Agent::join(&cluster, "decoy").await);
    let guessing = |proof| record(STRANGER, proof, &[Fact::WebLogin; 20]);
    sensor.report(vec![touch(STRANGER, ACT)], vec![session("root")]).await;
    decoy.report(vec![guessing(Proof::Handshake), guessing(Proof::Decoy)], vec![]).await;
    assert_eq!(cluster.running.pipeline.explain(guessing(Proof::None).subject).await.notes, [""; 0]);
    assert_eq!(events(&cluster, "decoy_session").await, []);
    sensor.report(vec![guessing(Proof::Handshake)], vec![]).await;
    assert_eq!(decision(&cluster, Verb::Block, STRANGER).await.origin, Origin::Detector);

    sensor.send(Message::Decoy(Default::default())).await;
    decoy.send(Message::Flows(Default::default())).await;
    assert_eq!(end_of_stream(&mut sensor.instructions).await, Some(Code::InvalidArgument));
    assert_eq!(end_of_stream(&mut decoy.instructions).await, Some(Code::PermissionDenied));
    let mut packs = ContentServiceClient::new(cluster.connect(&cluster.enrol("decoy", "other").await).await);
    assert_eq!(
        packs.read_content(v1::ReadContentRequest::default()).await.unwrap_err().code(),
        Code::PermissionDenied
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_are_escaped_limited_and_counted_once() {
    let cluster = enforcing().await;
    let (began, mut decoy) = (now(), Agent::join(&cluster, "decoy").await);
    let batch = vec![session("\u{1b}[2J\nroot"), session(&"x".repeat(256)), session(&"x".repeat(1 << 20))];
    for _ in 0..2 {
        decoy.sequence = 0;
        decoy.report(vec![], batch.clone()).await;
    }
    let users: Vec<_> = events(&cluster, "decoy_session")
        .await
        .iter()
        .map(|it| it.to_fields()["netguard"]["logins"][0]["user"].clone())
        .collect();
    assert_eq!(users, [r"\u{1b}[2J\nroot"]);
    for _ in 0..4 {
        decoy.report(vec![], vec![session("root"); 128]).await;
    }
    let (most, count) =
        (110 + 10 * now().since(began).as_secs(), events(&cluster, "decoy_session").await.len() as u64);
    assert!((100..=most).contains(&count), "{count} of at most {most}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_used_honeytoken_names_its_place_and_only_a_proven_login_blocks() {
    let cluster = enforcing().await;
    let mut sensor = Agent::join(&cluster, "sensor").await;
    for (id, credential, link) in [("a", Some([1; 32]), None), ("b", None, Some([2; 32]))] {
        let add = DecoyCommand::AddHoneytoken {
            id: id.into(),
            kind: HoneytokenKind::Record,
            place: format!("db:{id}"),
            credential,
            link,
        };
        commit(&cluster, Command::Decoy(Box::new(add))).await;
    }
    sensor.receive(|it| matches!(it, Instruction::Honeytokens(all) if all.links == [2; 32])).await;

    let used = |secret, host, proven| {
        v1::AgentEvent::from(HoneytokenUse {
            digest: [secret; 32],
            source: Some([203, 0, 113, host].into()),
            proven,
            seen_in: "a query".into(),
            at: now(),
        })
    };
    let forged = (0..120).map(|host| used(1, host, false));
    sensor.report(vec![], forged.chain([used(2, 8, true), used(3, 8, true)]).collect()).await;
    let open = alerts(&cluster, |all| all.len() == 2).await;
    let open: Vec<_> = open.iter().map(|it| (it.severity, it.summary.split(": ").next().unwrap())).collect();
    assert_eq!(open, [(Severity::Critical, "db:a has leaked"), (Severity::Warning, "db:b was read")]);
    sensor
        .report(vec![record(STRANGER, Proof::Handshake, &[Fact::Honeytoken])], vec![used(1, 7, true)])
        .await;
    assert_eq!(decision(&cluster, Verb::Block, STRANGER).await.kinds, [Kind::Honeytoken]);
    assert_eq!(cluster.running.consensus.ledger().decision_count(), 1);
    assert_eq!(events(&cluster, "honeytoken").await.len(), 4 + 1 + 1);
    until("the use is recorded", async || cluster.running.consensus.ledger().honeytoken("a")?.last_used)
        .await;

    commit(&cluster, Command::Decoy(Box::new(DecoyCommand::RevokeHoneytoken { id: "a".into() }))).await;
    sensor.receive(|it| matches!(it, Instruction::Honeytokens(all) if all.credentials.is_empty())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decoys_and_attacked_ports_are_known_at_every_coordinator() {
    let cluster = enforcing().await;
    let second = add_coordinator(&cluster, "second").await.running;
    let mut sensor = Agent::join(&cluster, "sensor").await;
    let mut first = Agent::join(&cluster, "decoy").await;
    let listener = |port, open| v1::DecoyListener {
        protocol: "ssh".into(),
        address: HOST.into(),
        port,
        open,
        reason: "in use".into(),
        ..Default::default()
    };
    first
        .send(Message::Decoy(v1::DecoyReport {
            listeners: vec![listener(22, true), listener(2222, false)],
            ..Default::default()
        }))
        .await;
    // Each coordinator judges some of the sources.
    for host in 1..=10 {
        let source = format!("203.0.113.{host}");
        first.report(vec![touch(&source, ACT)], vec![]).await;
        assert_eq!(
            decision(&cluster, Verb::Block, &source).await.reason,
            "was at the ssh decoy (decoy: 1 attempt)"
        );
    }
    let at = now().as_micros();
    let flow = |source: [u8; 4], destination: [u8; 4], destination_port, state: &str| v1::Conversation {
        source: source.into(),
        destination: destination.into(),
        destination_port,
        protocol: 6,
        flows: 1,
        first: at,
        last: at,
        states: [(state.to_owned(), 1)].into(),
        ..Default::default()
    };
    let conversations = (10..20)
        .map(|host| [203, 0, 113, host])
        .flat_map(|peer| {
            [flow(peer, HOST, 2323, "REJ"), flow(peer, HOST, 443, "SF"), flow(HOST, peer, 25, "S0")]
        })
        .collect();
    sensor.send(Message::Flows(v1::FlowWindow { start: at, end: at, conversations, other: None })).await;
    sensor.report(vec![], vec![]).await;

    let mut decoy = Agent::join_at(&cluster, &second, "decoy", "other").await;
    let request =
        DecoyCommand::RequestPort { decoy: "other".into(), protocol: "ftp".into(), port: 2121, open: true };
    commit(&cluster, Command::Decoy(Box::new(request))).await;
    let mut all = decoy
        .receive(
            |it| matches!(it, Instruction::Decoy(it) if !it.attacked.is_empty() && !it.requested.is_empty()),
        )
        .await;
    let Some(Instruction::Decoy(last)) = all.pop() else { unreachable!() };
    assert_eq!(last.attacked, [v1::AttackedPort { port: 2323, sources: 11 }], "one of ten is blocked");
    assert_eq!((last.next_decoy, last.exempt.len(), last.own_networks.len()), (HOST.to_vec(), 1, 20));
    let status =
        owner_at(&cluster, &second).await.get_status(v1::GetStatusRequest {}).await.unwrap().into_inner();
    assert!(
        format!("{:?}", status.conditions).contains("cannot listen: ssh on port 2222: in use"),
        "{status:?}"
    );
    assert_eq!(status.sensors_connected, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_local_decoy_that_is_switched_off_leaves_the_registry() {
    let cluster = Cluster::start().await;
    cluster.enrol("decoy", "remote").await;
    for _ in 0..2 {
        cluster.running.local_identity(Role::Decoy, "local").await.unwrap();
        cluster.running.remove_local_decoy().await.unwrap();
        let ledger = cluster.running.consensus.ledger();
        assert_eq!(["local", "remote"].map(|name| ledger.agent(Role::Decoy, name).is_some()), [false, true]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_take_only_their_share_of_the_history() {
    let cluster = Cluster::start().await;
    let (directory, token) = (cluster.dir.path().join("small"), cluster.token("coordinator", "", 0).await);
    let id = testing::join_cluster(&directory, &cluster.address(), token).await.unwrap().node_id;
    let (mut config, drain) = (testing::local_config(&directory), Drain::new());
    config.history.max_size = "1MiB".parse().ok();
    let small = testing::start(&config, &drain).await.unwrap();
    add(
        &cluster,
        &v1::AddCoordinatorRequest {
            id,
            peer_address: small.peers.to_string(),
            agent_address: small.agents.to_string(),
        },
    )
    .await;
    let mut decoy = Agent::join_at(&cluster, &small, "decoy", "nas").await;
    decoy.report(vec![], vec![session(&"x".repeat(255)); 100]).await;
    let kept = events_at(&cluster, &small, "decoy_session").await.len();
    assert!((15..=40).contains(&kept), "{kept} in a hundredth of 1 MiB, for one or two coordinators");
}
