//! Sample events of every type: the replicated ones come from a real ledger, the local ones from a real event hub.

use crate::{
    events::{
        self, EnforcedOn, EnforcedRevisions, EventHub, ledger_events::events_of, local_events::membership,
        located::located,
    },
    history::{EmittedEvent, History},
    pipeline_metrics::PipelineMetrics,
};
use arc_swap::ArcSwap;
use netguard_cluster::{
    authority::{Authorities, server_identities},
    raft::{
        AppliedEvent, ClusterView, Consensus, IdentityDialer, MachineClock, RaftSettings, RevisionChanges,
        Timing,
    },
    store::StoreKind,
};
use netguard_core::{
    content::{ContentDigest, WEB_PATTERNS},
    decision::{Behaviour, Decision, DecisionId, Origin, Proof, Score, ScorePart, Target, Trait, Verb},
    event::{
        AgentConnection, AgentEvent, ConditionAction, Event, HostSummaryEvent, StoppedEntry, StoppedEvent,
    },
    feed::{FeedAction, FeedSettings, Provider},
    identity::Role,
    kind::Kind,
    logs::{LogState, LogStatus},
    net::{NeverBlockEntry, Protocol},
    policy::{Mode, Policy},
    rollout::RolloutId,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::{crypto, identity::Identity};
use netguard_intel::{Locations, made_up};
use netguard_judge::Warning;
use netguard_ledger::{
    Actor, Allow, AllowEntry, Change, Command, ContentCommand, Detection, EnrolmentRefusal, FeedCommand,
    FetchResult, Import, ImportEntry, Ledger, NEWEST_VERSION, NewLink, NewSession, PeopleCommand,
    RefusedEnrolments, RefusedSignIn, ReportedNetworks, Request, RequestId, SignInProof, TokenId,
    people::SecretHash,
};
use netguard_proto::convert::{Drift, NotEffective, Probe};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio_stream::StreamExt as _;
use tokio_util::sync::CancellationToken;

pub(super) const NOON: u64 = 1_767_268_800;
const SECRET: [u8; 32] = [7; 32];

fn trace() -> TraceParent {
    TraceParent::parse("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
}

pub(super) fn decision(id: u128, source: &str, proof: Proof) -> Decision {
    let at = |seconds| Timestamp::from_secs(NOON + seconds);
    let part = ScorePart {
        kind: Kind::PortScan,
        measured: 34,
        threshold: 15,
        weight: 80,
        sensors: 2,
        points_milli: 100_000,
    };
    Decision {
        id: DecisionId(id),
        verb: Verb::Block,
        target: Target::Source(source.parse().unwrap()),
        origin: Origin::Detector,
        kinds: vec![Kind::PortScan],
        score: Score { total_milli: 100_000, parts: vec![part] },
        proof,
        sensors: vec!["web-1".into(), "web-2".into()],
        sample_flows: vec!["1:LQU9qZlK+B5F3KDmev6m5PMibrg=".into()],
        reason: "34 ports within 5 min".into(),
        created_at: at(30),
        expires_at: at(630),
        revision: 0,
        trace: trace(),
        simulated_because: None,
        first_packet_at: Some(at(28)),
        threshold_at: Some(at(30)),
        service: None,
        behaviour: (proof == Proof::Handshake).then(|| {
            let traits = vec![Trait { kind: "ports".into(), text: "23 445 2323 5555".into() }];
            Box::new(Behaviour {
                traits,
                is_user: false,
                had_successes: true,
                techniques: Vec::new(),
                workloads: vec!["shop/web".into()],
                attacked_pods: vec!["shop/web-7d9f8c6b5-x2x4z".into()],
            })
        }),
    }
}

fn detection() -> Detection {
    Detection {
        subject: "account:alice".parse().unwrap(),
        kinds: vec!["acme/shared-password".parse().unwrap()],
        score: Score { total_milli: 80_000, parts: vec![] },
        sensors: vec!["web-1".into()],
        sources: vec!["203.0.113.7".parse().unwrap(), "203.0.113.8".parse().unwrap()],
        reason: "2 logins from different addresses within 5 min".into(),
        first_packet_at: Timestamp::from_secs(NOON + 30 * 86_400),
        detected_at: Timestamp::default(),
        pack_techniques: vec!["T1078".into()],
    }
}

pub(super) fn block(id: u128, prefix: &str, canary: bool) -> Command {
    Command::AdminBlock {
        id: DecisionId(id),
        verb: Verb::Block,
        prefix: prefix.parse().unwrap(),
        ttl_seconds: 3_600,
        reason: "seen in the mail log".into(),
        canary,
    }
}

pub(super) fn enrol(token: u64, role: Role, agent: &str) -> [Command; 2] {
    let id = TokenId(token);
    let certificate_expires_at = Timestamp::from_secs(NOON + 86_400);
    [
        Command::TokenCreate {
            id,
            secret_sha256: SECRET,
            role,
            name: Some(agent.into()),
            ttl_seconds: 3_600,
        },
        Command::Enrol { token: id, secret_sha256: SECRET, agent: agent.into(), certificate_expires_at },
    ]
}

/// The commands of a day, which are applied a minute apart.
fn commands_of_a_day() -> Vec<Command> {
    let list = Import {
        first_id: DecisionId(0x40),
        verb: Verb::Block,
        kind: None,
        reason: "a list".into(),
        entries: ["203.0.113.77", "203.0.113.7"]
            .map(|source| ImportEntry { prefix: source.parse().unwrap(), ttl_seconds: 3_600, reason: None })
            .into(),
    };
    let nobody = RefusedEnrolments {
        why: EnrolmentRefusal::Expired,
        source: Some("198.51.100.9".parse().unwrap()),
        sources: 1,
        attempts: 3,
        token: Some(TokenId(9)),
        since: Timestamp::from_secs(NOON),
    };
    let own = NeverBlockEntry { prefix: "198.51.100.1".parse().unwrap(), why: "coordinator 1".into() };
    let web = Service { address: "198.51.100.80".parse().unwrap(), protocol: Protocol::TCP, port: 443 };
    let shield = Decision {
        verb: Verb::Shield,
        target: Target::Service(web),
        kinds: vec![Kind::SynFlood],
        reason: "3060 of 3790 SYNs never completed".into(),
        ..decision(0x12, "203.0.113.9", Proof::None)
    };
    let (responder, reason) = ("web-1".to_owned(), "looked at".to_owned());
    let policy = Box::new(Policy { mode: Mode::Enforce, ..Policy::default() });
    let mut day = vec![
        Command::Initialise { cluster: "prod".into(), never_block: vec![] },
        Command::PolicyApply { policy, base_version: 0 },
    ];
    day.extend(enrol(1, Role::Responder, "web-1"));
    day.extend(enrol(2, Role::Coordinator, "c2"));
    day.extend([
        Command::MembershipChanged { what: "coordinator 2 is a member".into() },
        Command::NotEnrolled(nobody),
        Command::Propose { decision: Box::new(decision(0x10, "203.0.113.7", Proof::Handshake)) },
        Command::Propose { decision: Box::new(decision(0x11, "203.0.113.8", Proof::None)) },
        Command::Propose { decision: Box::new(shield) },
        block(0x20, "198.51.100.20", false),
        block(0x21, "127.0.0.1", false),
        Command::UnblockDecision { id: DecisionId(0x20), reason: "a customer".into() },
        Command::AllowlistAdd {
            prefix: "198.51.100.0/24".parse().unwrap(),
            reason: "office".into(),
            expires_at: Some(Timestamp::from_secs(NOON + 2 * 86_400)),
        },
        Command::NeverBlockSet { owner: "1".into(), entries: vec![own] },
        Command::Import(Box::new(list)),
        block(0x30, "192.0.2.0/24", true),
        Command::RolloutStage { id: RolloutId(1), canaries: vec!["web-1".into()] },
        Command::RolloutPromote { id: RolloutId(1), why: "its canaries were healthy for 60 s".into() },
        Command::BreakerTrip { responder, resets: 0, why: "3 of 9 good peers would be stopped".into() },
        Command::BreakerReset { reason },
        Command::BouncerAdd { name: "nginx".into(), key_sha256: SECRET },
    ]);
    // One token is revoked, the other expires.
    day.extend([3, 4].map(|token| enrol(token, Role::Sensor, "web-2")[0].clone()));
    day.extend([Command::TokenRevoke { id: TokenId(3) }, Command::RaiseVersion { to: NEWEST_VERSION }]);
    let partner =
        AllowEntry { prefix: "192.0.2.0/24".parse().unwrap(), reason: "partner".into(), expires_at: None };
    let lifted = block(0x31, "192.0.2.200", false);
    day.extend([lifted, Command::Allow(Box::new(Allow { entries: vec![partner], wide: false }))]);
    day.extend(enrol(5, Role::Sensor, "web-3"));
    day.extend(["10.0.0.0/24", "10.0.0.0/8"].map(|network| Command::SensorNetworks {
        sensor: "web-3".into(),
        from: "10.0.0.3".parse().unwrap(),
        named: Box::new(ReportedNetworks {
            networks: [network.parse().unwrap()].into(),
            ..ReportedNetworks::default()
        }),
    }));
    day.push(Command::NetworksAccept { sensor: "web-3".into(), networks: BTreeSet::new() });
    day
}

/// A feed that cannot be read, blocks and releases an address, and is removed.
pub(super) fn feed_commands() -> [Command; 4] {
    let name = || "partners".to_owned();
    let settings =
        FeedSettings { provider: Provider::Upload, action: FeedAction::Block, ..FeedSettings::default() };
    let result = Some(FetchResult::Failed { why: "it is a web page: check the URL".into() });
    [
        FeedCommand::Set { name: name(), settings, declared: false, result },
        FeedCommand::Block {
            name: name(),
            first_id: DecisionId(0x90),
            prefixes: vec!["203.0.113.90".parse().unwrap()],
        },
        FeedCommand::Release { name: name(), ids: vec![DecisionId(0x90)] },
        FeedCommand::Remove { name: name() },
    ]
    .map(|command| Command::Feed(Box::new(command)))
}

/// The commands of the next hour: changes that end something.
fn commands_of_the_next_hour() -> Vec<Command> {
    let prefix = |text: &str| text.parse().unwrap();
    let certificate_expires_at = Timestamp::from_secs(NOON + 2 * 86_400);
    let reason = || "no longer needed".to_owned();
    vec![
        Command::Renewed { role: Role::Responder, agent: "web-1".into(), certificate_expires_at },
        Command::AgentRevoke { role: Role::Sensor, agent: "web-3".into(), reason: reason() },
        Command::BouncerRemove { name: "nginx".into() },
        Command::AllowlistRemove { prefix: prefix("192.0.2.128/25") },
        block(0x50, "203.0.113.50", true),
        Command::RolloutRevert { id: RolloutId(2), why: "web-1: it would block 1 of 9 known peers".into() },
        block(0x51, "203.0.113.51", false),
        Command::UnblockPrefix { prefix: prefix("203.0.113.51"), reason: reason() },
        // The list and an admin want the same source to be blocked. The list then releases it.
        block(0x52, "203.0.113.77", false),
        Command::Release { id: DecisionId(0x40), imported_for: "a list".into(), reason: reason() },
        Command::AllowlistAdd { prefix: prefix("203.0.113.7"), reason: "a partner".into(), expires_at: None },
    ]
}

/// Two versions of a pack for sensors, of which an operator rolls one back.
fn content_commands() -> Vec<Command> {
    let name = || "shop".to_owned();
    let add = |bytes: u8| ContentCommand::Add {
        name: name(),
        content_type: WEB_PATTERNS.into(),
        digest: ContentDigest([bytes; 32]),
        size: 1_840,
    };
    let withdraw = ContentCommand::Withdraw { name: name(), version: 2, why: "a typing error".into() };
    [add(1), add(2), withdraw, ContentCommand::Remove { name: name() }].map(Command::Content).into()
}

/// A person is added, signs in, creates an API token, and is removed again.
fn people_commands() -> Vec<Command> {
    let (name, secret) = (|| "bob".to_owned(), SecretHash(SECRET));
    let address = Some("192.0.2.7".parse().unwrap());
    let link = Some(NewLink { secret, ttl_seconds: 3_600 });
    let by = SignInProof::Link { name: name(), secret, password_hash: None };
    let (role, token) = (Role::AdminOperator, || "backup".to_owned());
    let commands = [
        PeopleCommand::Add { name: name(), role, link },
        PeopleCommand::NotSignedIn { refused: vec![RefusedSignIn { name: name(), address, attempts: 12 }] },
        PeopleCommand::SignIn { by, session: NewSession { secret, address, browser: None } },
        PeopleCommand::SetPassword { name: name(), previous: None, password_hash: "x".into(), keep: secret },
        PeopleCommand::CreateApiToken {
            name: token(),
            person: name(),
            role: Role::AdminViewer,
            secret: SecretHash([8; 32]),
            ttl_seconds: 3_600,
        },
        PeopleCommand::RevokeApiToken { name: token(), person: name() },
        PeopleCommand::EndSessions { name: name(), session: None },
        PeopleCommand::Change { name: name(), role: Some(Role::AdminViewer), is_disabled: None, link: None },
        PeopleCommand::Remove { name: name() },
    ];
    commands.map(Command::People).into()
}

/// A signed head of the audit trail, with a shorter signature than a real one.
fn audit_head() -> Command {
    let [cluster, root, by_people] =
        [("0f", 16), ("1a", 32), ("2b", 32)].map(|(byte, count)| byte.repeat(count));
    let signature = "3c".repeat(8);
    let head = format!("netguard-head.1.{cluster}.1769947140.57.57.{root}.20.{by_people}.{signature}");
    Command::AuditHead { last: 57, head }
}

/// Returns the JSON of the events of the ledger's changes.
pub(super) fn replicated() -> Vec<String> {
    let mut ledger = Ledger::new();
    let a_week_later = (NOON + 7 * 86_400, Command::Expire);
    let clock = (NOON + 7 * 86_400, Command::SetClock { to: Timestamp::from_secs(NOON + 8 * 86_400) });
    let a_month_later = (NOON + 30 * 86_400, Command::AgentsPrune { at_once: false });
    let day = (0..)
        .map(|minute| NOON + 60 * minute)
        .zip(commands_of_a_day().into_iter().chain(commands_of_the_next_hour()));
    let detection = (NOON + 31 * 86_400, Command::Detect(Box::new(detection())));
    let content = (0..).map(|minute| NOON + 31 * 86_400 + 60 * minute).zip(content_commands());
    let people = (10..).map(|minute| NOON + 31 * 86_400 + 60 * minute).zip(people_commands());
    let head = (NOON + 31 * 86_400 + 19 * 60, audit_head());
    let feed = (20..).map(|minute| NOON + 31 * 86_400 + 60 * minute).zip(feed_commands());
    let day = day
        .chain([a_week_later, clock, a_month_later, detection])
        .chain(content)
        .chain(people)
        .chain([head])
        .chain(feed);
    let (mut events, locations) = (Vec::new(), locations(&["198.51.100.20", "203.0.113.8", "203.0.113.77"]));
    for (log_index, (at, command)) in (1..).zip(day) {
        let at = Timestamp::from_secs(at);
        let actor = match &command {
            Command::Propose { .. } | Command::Detect(_) => Actor::Judge(1),
            Command::Expire
            | Command::SetClock { .. }
            | Command::Initialise { .. }
            | Command::RolloutStage { .. }
            | Command::SensorNetworks { .. }
            | Command::AuditHead { .. }
            | Command::AgentsPrune { .. } => Actor::Leader(1),
            _ => Actor::Identity("spiffe://prod/admin:owner/alice".parse().unwrap()),
        };
        let request = Request { id: RequestId(log_index.into()), at, actor, trace: trace(), command };
        let (applied, changes) = ledger.apply(log_index, &request);
        let entry = AppliedEvent {
            version: netguard_ledger::NEWEST_VERSION,
            mode_before: Default::default(),
            is_by_lasting_responder: false,
            log_index,
            at,
            request,
            applied,
            changes: changes.into(),
            own_blocks: Vec::new(),
        };
        events.extend(events_of(&entry).into_iter().map(|record| located(record, &locations).to_json()));
    }
    events
}

/// Returns a database that knows only these addresses, so that there are also events without a location.
fn locations(addresses: &[&str]) -> Locations {
    let networks: Vec<_> =
        addresses.iter().map(|address| (address.parse().unwrap(), "NL", 64_500, "Example Hosting")).collect();
    Locations::from_bytes(made_up::database(&networks)).unwrap()
}

/// Returns an event hub on a cluster with a single coordinator.
pub(super) async fn hub(directory: &tempfile::TempDir) -> EventHub {
    crypto::install();
    let authorities = Authorities::create("prod").unwrap();
    let issued = server_identities(&authorities, "prod", 1, time::OffsetDateTime::now_utc()).unwrap().peers;
    let identity =
        Identity::from_pem(&issued.issued.pem, &issued.key_pem, authorities.peers.certificate_pem()).unwrap();
    let settings = RaftSettings {
        is_alone: false,
        node_id: 1,
        cluster: "prod".into(),
        data_dir: directory.path().to_owned(),
        store: StoreKind::Redb,
        peers: Arc::new(IdentityDialer::new(Arc::new(ArcSwap::from_pointee(identity)))),
        timing: Timing::default(),
        clock: MachineClock::default(),
    };
    let consensus = Consensus::start(settings).await.unwrap();
    events::start(
        consensus,
        History::in_memory(),
        locations(&["203.0.113.7"]),
        PipelineMetrics::default(),
        CancellationToken::new(),
    )
}

/// Returns the JSON of the local events of a coordinator, all with the same time.
pub(super) async fn local() -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    let hub = hub(&directory).await;
    let mut stream = hub.subscribe(None);
    emit_local_events(&hub);
    hub.record_copy(EmittedEvent::lost("events that are not replicated", Some(17)));
    let mut events = Vec::new();
    loop {
        let event =
            tokio::time::timeout(Duration::from_secs(30), stream.next()).await.unwrap().unwrap().event;
        let (before, after) = event.json().split_once(r#""timestamp":""#).unwrap();
        let after = &after["2026-01-01T12:00:31.000000+0000".len()..];
        events.push(format!(r#"{before}"timestamp":"2026-01-01T12:00:31.000000+0000{after}"#));
        if matches!(event.event, Event::Lost(_)) {
            return events;
        }
    }
}

fn after_half_a_minute(milliseconds: u64) -> Timestamp {
    Timestamp::from_secs(NOON + 30).saturating_add(Duration::from_millis(milliseconds))
}

fn emit_local_events(hub: &EventHub) {
    let made = decision(0x10, "203.0.113.7", Proof::Handshake);
    hub.emit_agent(AgentEvent::Connected(AgentConnection {
        role: Role::Sensor.name().into(),
        agent: "web-1".into(),
        address: "192.0.2.11:40112".into(),
        detail: String::new(),
    }));
    hub.emit_loss("web-1", &BTreeMap::from([("capture.kernel".to_owned(), 120)]), "");
    hub.emit_condition(Role::Sensor, "web-1", "records.failing", ConditionAction::Begins);
    hub.emit_condition(Role::Responder, "web-1", "clock.off", ConditionAction::Begins);
    let closed = LogStatus {
        state: LogState::Unreadable,
        log: "/var/log/httpd/access_log".into(),
        why: "permission denied".into(),
        remedy: "setfacl -R -m u:netguard-sensor:rX '/var/log/httpd'".into(),
    };
    hub.emit_log_source("web-1", closed);
    hub.emit_warning(&Warning {
        pack_techniques: Vec::new(),
        subject: Subject::from(&made.target),
        sources: vec![],
        kinds: made.kinds.clone(),
        score: Score { total_milli: 58_000, parts: vec![] },
        sensors: made.sensors.clone(),
        reason: "11 ports within 5 min".into(),
        trace: trace(),
        first_packet_at: after_half_a_minute(0),
    });
    hub.emit_held_back(&made, "it is on the allowlist");
    super::deception::samples().into_iter().for_each(|event| hub.emit(event));
    let why = "the fleet changed: 3 addresses were unusual today, and the limit is 1".into();
    let withdrawn =
        netguard_core::event::ModelEvent { version: Some(2), state: "shadow".into(), why, alarm: true };
    hub.emit(netguard_core::event::Event::Model(withdrawn));
    emit_enforced_revisions(hub);
    emit_problems_of_a_responder(hub, &made);
    let (packets, bytes) = (180, 10_800);
    let entries = vec![StoppedEntry {
        id: made.id,
        target: made.target.to_string(),
        host: "web-1".into(),
        packets,
        bytes,
    }];
    hub.emit_stopped(StoppedEvent { packets, bytes, entries, imported_not_listed: 0 });
    hub.emit(Event::HostSummary(HostSummaryEvent {
        summary_of: "condition".into(),
        condition: Some("clock.off".into()),
        count: 3_268,
        example: "web-33: clock.off begins".into(),
        alarm: true,
    }));
    hub.emit(membership(&ClusterView {
        leader: Some(2),
        term: 3,
        live: vec![1, 2],
        voters: vec![1, 2, 3],
        ..ClusterView::default()
    }));
}

/// Emits that hosts enforce more than before: an event with a decision, one with only numbers, and a sum.
fn emit_enforced_revisions(hub: &EventHub) {
    let at = after_half_a_minute;
    let mut ledger = Ledger::new();
    let request = Request {
        id: RequestId(1),
        at: at(0),
        actor: Actor::Judge(1),
        trace: trace(),
        command: block(0x20, "198.51.100.20", false),
    };
    let (applied, changes) = ledger.apply(1, &request);
    assert!(changes.iter().any(|change| matches!(change, Change::Put(_))), "{applied:?}");
    let changes = RevisionChanges {
        previous: 0,
        revision: applied.revision,
        changes: changes.into(),
        trace: trace(),
        committed_at: at(0),
        log_index: 1,
        pushed: OnceLock::new(),
    };
    hub.emit_enforced(&EnforcedRevisions {
        responder: "web-1",
        on: EnforcedOn::One,
        after: 0,
        revision: applied.revision,
        at: at(4),
        changes: &[Arc::new(changes.clone())],
        ledger: &ledger,
    });
    // The changes since revision 0 are not available, so the event has only numbers.
    hub.emit_enforced(&EnforcedRevisions {
        responder: "web-2",
        on: EnforcedOn::One,
        after: 0,
        revision: applied.revision,
        at: at(5),
        changes: &[],
        ledger: &ledger,
    });
    hub.emit_enforced(&EnforcedRevisions {
        responder: "web-2",
        on: EnforcedOn::Many { responders: 3_300, failed: &BTreeMap::new() },
        after: 0,
        revision: applied.revision,
        at: at(180),
        changes: &[Arc::new(changes)],
        ledger: &ledger,
    });
}

fn emit_problems_of_a_responder(hub: &EventHub, made: &Decision) {
    let at = after_half_a_minute;
    hub.emit_not_effective(
        "web-2",
        &NotEffective {
            verb: Verb::Block,
            target: made.target,
            why: "it would stop a good peer of this host".into(),
            decision: Some(made.id),
        },
    );
    hub.emit_rules_bypassed("web-2", "the test packet arrived");
    hub.emit_digest_differs("web-2", 7);
    hub.emit_probe("web-2", &Probe { probed_at: Some(at(9)), met: true, why: String::new() });
    hub.emit_drift(
        "web-2",
        &Drift {
            what: "table inet netguard was deleted".into(),
            noticed_at: Some(at(0)),
            repaired_at: Some(at(12)),
        },
    );
}
