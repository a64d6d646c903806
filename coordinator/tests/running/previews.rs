//! Previews of changes: what they say happens, and nothing happens before.

use crate::{
    cluster::{Cluster, eventually},
    console::Console,
};
use netguard_core::identity::Role;
use netguard_proto::{
    FILE_DESCRIPTOR_SET, REQUEST_ID_METADATA,
    change::Answer,
    v1::{preview_request::Change, *},
};
use prost::Message as _;
use std::{collections::HashSet, mem::discriminant};
use tonic::{Request, metadata::MetadataValue};

type Admin = admin_service_client::AdminServiceClient;

async fn preview(admin: &mut Admin, change: Change) -> PreviewResponse {
    admin.preview(PreviewRequest { change: Some(change), after: Vec::new() }).await.unwrap().into_inner()
}

fn block(prefix: &str) -> BlockRequest {
    BlockRequest { prefix: prefix.into(), reason: "test".into(), ..BlockRequest::default() }
}

fn import_entry(prefix: &str) -> ImportEntry {
    ImportEntry { prefix: prefix.into(), ..ImportEntry::default() }
}

fn allow(prefix: &str) -> AllowlistEntry {
    AllowlistEntry { prefix: prefix.into(), reason: "partner".into(), ..AllowlistEntry::default() }
}

fn alice() -> SetPersonRequest {
    SetPersonRequest { name: "alice".into(), ..SetPersonRequest::default() }
}

/// Makes a change by its own call. Returns the outcome in words, or the refusal.
async fn carry_out(admin: &mut Admin, change: Change) -> Result<String, String> {
    let answer = change.send(admin.clone(), &[]).await.map_err(|refused| refused.message().to_owned())?;
    Ok(match answer.into_inner() {
        Answer::Write(written) => written.outcome,
        Answer::SetPerson(changed) => changed.outcome,
        counts @ (Answer::Import(_) | Answer::ImportAllowlist(_) | Answer::PruneAgents(_)) => {
            WriteResponse::from(counts).outcome
        }
        created @ Answer::CreateHoneytoken(_) => WriteResponse::from(created).outcome,
        Answer::CreateToken(_) => "a join token is created".to_owned(),
        Answer::AddBouncer(added) => format!("bouncer {} is registered and has an API key", added.name),
        Answer::CreateApiToken(created) => {
            let ApiToken { name, person, role, .. } = created.created.unwrap();
            format!("{person} has an API token {name} with the role {role}")
        }
    })
}

/// Removes days and times from a text.
fn without_times(text: &str) -> String {
    let is_time = |word: &&str| {
        word.contains(['-', ':']) && word.bytes().all(|byte| byte.is_ascii_digit() || b"-:;".contains(&byte))
    };
    text.split(' ').filter(|word| !is_time(word)).collect::<Vec<_>>().join(" ")
}

const MADE: bool = true;
const REFUSED: bool = false;

/// The changes with their outcomes, in an order in which most of them are possible.
async fn changes(cluster: &Cluster) -> Vec<(bool, Change)> {
    let content = || ChangeContentRequest { name: "shop".into(), reason: String::new() };
    let rollout = |id| EndRolloutRequest { id, reason: "checked".into() };
    let canary = |prefix| Change::Block(BlockRequest { canary: true, ..block(prefix) });
    let token = cluster.token("sensor", "", 0).await.id;
    let policy = ApplyPolicyRequest { yaml: "mode: enforce\n".into(), ..ApplyPolicyRequest::default() };
    let silence = SilenceAlertsRequest {
        kind: "port_scan".into(),
        for_seconds: 3_600,
        reason: "test".into(),
        ..SilenceAlertsRequest::default()
    };
    let api_token =
        CreateApiTokenRequest { name: "backup".into(), person: "alice".into(), ..Default::default() };
    let revoked_token =
        RevokeApiTokenRequest { name: "backup".into(), person: "alice".into(), ..Default::default() };
    let agent = RevokeAgentRequest { role: "responder".into(), id: "web-1".into(), reason: "gone".into() };
    let unblock = || UnblockRequest { what: "203.0.113.0/24".into(), ..UnblockRequest::default() };
    vec![
        (MADE, Change::Block(block("203.0.113.7"))),
        (MADE, Change::Block(BlockRequest { ttl_seconds: 60, ..block("203.0.113.7") })),
        (REFUSED, Change::Block(block("224.0.0.1"))),
        (REFUSED, Change::Block(block("203.0.113.7/33"))),
        (
            MADE,
            Change::Prolong(ProlongRequest {
                what: "203.0.113.7".into(),
                ttl_seconds: 604_800,
                ..Default::default()
            }),
        ),
        (MADE, Change::Undo(UndoRequest::default())),
        (REFUSED, Change::Undo(UndoRequest { number: 9_999, ..UndoRequest::default() })),
        (MADE, Change::Unblock(unblock())),
        (REFUSED, Change::Unblock(unblock())),
        (
            MADE,
            Change::Import(ImportRequest {
                entries: vec![import_entry("203.0.113.8"), import_entry("224.0.0.1")],
                ..ImportRequest::default()
            }),
        ),
        (MADE, Change::AddAllowlist(allow("203.0.113.0/24"))),
        (MADE, Change::AddAllowlist(allow("203.0.113.0/24"))),
        (MADE, Change::RemoveAllowlist(RemoveAllowlistRequest { prefix: "203.0.113.0/24".into() })),
        (
            MADE,
            Change::ImportAllowlist(ImportAllowlistRequest {
                entries: vec![allow("198.51.100.0/24")],
                ..ImportAllowlistRequest::default()
            }),
        ),
        (MADE, Change::ApplyPolicy(policy)),
        (MADE, canary("203.0.113.9")),
        (MADE, Change::PromoteRollout(rollout(1))),
        (MADE, canary("203.0.113.10")),
        (MADE, Change::RevertRollout(rollout(2))),
        (REFUSED, Change::AcknowledgeAlert(AcknowledgeAlertRequest { id: 99, for_seconds: 0 })),
        (
            REFUSED,
            Change::ResolveAlert(ResolveAlertRequest {
                id: 99,
                verdict: "real".into(),
                technique: String::new(),
            }),
        ),
        (MADE, Change::SilenceAlerts(silence)),
        (MADE, Change::EndSilence(EndSilenceRequest { id: 1 })),
        (
            MADE,
            Change::SetChannel(SetChannelRequest {
                to: "slack".into(),
                address: "https://hooks.example/a".into(),
                ..SetChannelRequest::default()
            }),
        ),
        (MADE, Change::RemoveChannel(RemoveChannelRequest { name: "slack".into() })),
        (
            MADE,
            Change::SetPerson(SetPersonRequest {
                add: true,
                role: "admin:viewer".into(),
                link: true,
                ..alice()
            }),
        ),
        (MADE, Change::CreateApiToken(api_token)),
        (MADE, Change::RevokeApiToken(revoked_token)),
        (
            MADE,
            Change::EndSessions(EndSessionsRequest { name: "alice".into(), ..EndSessionsRequest::default() }),
        ),
        (MADE, Change::RemovePerson(RemovePersonRequest { name: "alice".into(), request_id: Vec::new() })),
        (
            MADE,
            Change::CreateToken(CreateTokenRequest {
                role: "sensor".into(),
                ..CreateTokenRequest::default()
            }),
        ),
        (MADE, Change::RevokeToken(RevokeTokenRequest { id: format!("{token:016x}") })),
        (
            REFUSED,
            Change::AcceptNetworks(AcceptNetworksRequest {
                id: "web-9".into(),
                networks: vec!["10.0.0.0/8".into()],
            }),
        ),
        (
            MADE,
            Change::LabelHost(LabelHostRequest {
                name: "web-2".into(),
                labels: [("role".into(), "web".into())].into(),
                ..Default::default()
            }),
        ),
        (REFUSED, Change::RenameHost(RenameHostRequest { name: "web-2".into(), to: "web-1".into() })),
        (MADE, Change::ReplaceHost(ReplaceHostRequest { name: "web-2".into(), ..Default::default() })),
        (MADE, Change::RemoveHost(RemoveHostRequest { name: "web-2".into() })),
        (MADE, Change::RevokeAgent(agent)),
        (MADE, Change::PruneAgents(PruneAgentsRequest { dry_run: false })),
        (
            MADE,
            Change::ExpectPeer(ExpectPeerRequest { peer: "203.0.113.7:443".into(), ..Default::default() }),
        ),
        (REFUSED, Change::AcceptRanges(AcceptRangesRequest { source: "country:DE".into() })),
        (MADE, Change::Forget(ForgetRequest { address: "203.0.113.7".into() })),
        (
            MADE,
            Change::AddBouncer(AddBouncerRequest {
                name: "nginx".into(),
                ports: String::new(),
                key_sha256: Vec::new(),
            }),
        ),
        (MADE, Change::RemoveBouncer(RemoveBouncerRequest { name: "nginx".into() })),
        (REFUSED, Change::PromoteContent(content())),
        (REFUSED, Change::RollBackContent(content())),
        (REFUSED, Change::RemoveContent(content())),
        (
            MADE,
            Change::SetFeed(SetFeedRequest {
                name: "bad".into(),
                add: true,
                settings: Some(FeedSettings { action: Some("block".into()), ..FeedSettings::default() }),
                file: Some(b"45.9.20.1\n10.0.0.1\nbad-name.net\n".to_vec()),
                complete: false,
            }),
        ),
        (REFUSED, FeedChange::Refresh.of("bad".into())),
        (REFUSED, Change::SetDecoyPort(SetDecoyPortRequest { name: "dmz-1".into(), port: None })),
        (
            MADE,
            Change::CreateHoneytoken(CreateHoneytokenRequest {
                kind: "login".into(),
                place: "web-1".into(),
                ..Default::default()
            }),
        ),
        (REFUSED, Change::RevokeHoneytoken(RevokeHoneytokenRequest { id: "0".into() })),
        (REFUSED, Change::TrainModel(TrainModelRequest { seed: Some(1) })),
        (REFUSED, Change::ActivateModel(ActivateModelRequest { version: 1 })),
        (MADE, Change::SwitchModels(SwitchModelsRequest { on: false })),
        (REFUSED, Change::ImportQuality(ImportQualityRequest::default())),
        (MADE, Change::SetCapture(SetCaptureRequest { paused: true, ..Default::default() })),
        (MADE, Change::UpgradeCluster(UpgradeClusterRequest {})),
    ]
}

/// Returns the number of changes that have a preview.
fn previewed_changes() -> usize {
    let files = prost_types::FileDescriptorSet::decode(FILE_DESCRIPTOR_SET).unwrap();
    let mut messages = files.file.iter().flat_map(|file| &file.message_type);
    messages
        .find(|message| message.name() == "PreviewRequest")
        .unwrap()
        .field
        .iter()
        .filter(|it| it.oneof_index.is_some())
        .count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_change_does_what_its_preview_says() {
    let cluster = Cluster::start().await;
    cluster.enrol("responder", "web-1").await;
    cluster.enrol("responder", "web-2").await;
    let mut owner = cluster.owner().await;
    let changes = changes(&cluster).await;
    let covered: HashSet<_> = changes.iter().map(|(_, change)| discriminant(change)).collect();
    assert_eq!(covered.len(), previewed_changes(), "a change is missing here");
    let mut unexpected = Vec::new();
    for (is_made, change) in changes {
        // If the preview changed something, the change itself would have another outcome.
        let expected = preview(&mut owner, change.clone()).await;
        let outcome = carry_out(&mut owner, change.clone()).await;
        let (text, why) = match &outcome {
            Ok(text) => (without_times(text), String::new()),
            Err(why) => (String::new(), why.clone()),
        };
        assert_eq!((without_times(&expected.outcome), expected.refused), (text, why), "{change:?}");
        unexpected.extend((outcome.is_ok() != is_made).then(|| format!("{change:?}: {outcome:?}")));
    }
    assert_eq!(unexpected, [""; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_decisions_of_a_preview_are_those_of_the_change() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    owner.block(block("203.0.113.7")).await.unwrap();
    let request = BlockRequest { request_id: vec![7; 16], ..block("203.0.113.0/24") };
    let expected = preview(&mut owner, Change::Block(request.clone())).await;
    let written = owner.block(request.clone()).await.unwrap().into_inner();
    let timeless = |decision: &Decision| {
        let lasts = decision.expires_at - decision.created_at;
        (
            lasts,
            Decision {
                created_at: 0,
                expires_at: 0,
                revision: 0,
                traceparent: String::new(),
                ..decision.clone()
            },
        )
    };
    let made = expected.made.unwrap();
    assert_eq!((made.count, timeless(&made.decisions[0])), (1, timeless(&written.decisions[0])));
    assert_eq!(expected.staying.unwrap().count, 1, "203.0.113.7 stays blocked by itself");
    let affected = expected.affected.unwrap();
    assert_eq!((affected.addresses, affected.since), (0, 0), "no sensor has reported flows");
    assert!(!expected.repeated && preview(&mut owner, Change::Block(request)).await.repeated);

    // The undo takes the last change back.
    let undo = expected.undo.unwrap().change.unwrap();
    let lifted = preview(&mut owner, undo.clone()).await;
    assert_eq!((lifted.ended.unwrap().count, lifted.staying.unwrap().count), (1, 1));
    carry_out(&mut owner, undo).await.unwrap();
    let left = owner.list_decisions(ListDecisionsRequest::default()).await.unwrap().into_inner().decisions;
    assert_eq!(left.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_undo_restores_what_was_there() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let role = |role: &str| Change::SetPerson(SetPersonRequest { role: role.into(), ..alice() });
    let add = SetPersonRequest { add: true, role: "admin:viewer".into(), ..alice() };
    owner.set_person(add).await.unwrap();
    owner.block(block("203.0.113.7")).await.unwrap();
    owner.add_allowlist(allow("198.51.100.0/24")).await.unwrap();
    let state = async |owner: &mut Admin| {
        let decisions =
            owner.list_decisions(ListDecisionsRequest::default()).await.unwrap().into_inner().decisions;
        let sources: Vec<_> =
            decisions.into_iter().map(|decision| (decision.target, decision.verb)).collect();
        let allowed =
            owner.list_allowlist(ListAllowlistRequest::default()).await.unwrap().into_inner().entries;
        let allowed = allowed.into_iter().filter(|entry| !entry.never_block);
        let allowed: Vec<_> = allowed.map(|entry| (entry.prefix, entry.reason)).collect();
        let people = owner.list_people(ListPeopleRequest::default()).await.unwrap().into_inner().people;
        let people: Vec<_> =
            people.into_iter().map(|person| (person.name, person.role, person.disabled)).collect();
        let policy = owner.get_policy(GetPolicyRequest { version: 0 }).await.unwrap().into_inner().yaml;
        (sources, allowed, people, policy)
    };
    let policy = ApplyPolicyRequest { yaml: "mode: enforce\n".into(), ..ApplyPolicyRequest::default() };
    let changes = [
        Change::Block(block("203.0.113.9")),
        Change::Unblock(UnblockRequest { what: "203.0.113.7".into(), ..UnblockRequest::default() }),
        Change::AddAllowlist(allow("192.0.2.0/24")),
        Change::AddAllowlist(AllowlistEntry { reason: "another".into(), ..allow("198.51.100.0/24") }),
        Change::RemoveAllowlist(RemoveAllowlistRequest { prefix: "198.51.100.0/24".into() }),
        Change::ApplyPolicy(policy),
        role("admin:operator"),
        Change::SetPerson(SetPersonRequest { disabled: Some(true), ..alice() }),
        Change::SetPerson(SetPersonRequest {
            add: true,
            role: "admin:owner".into(),
            name: "bob".into(),
            ..alice()
        }),
    ];
    for (number, change) in (0..).zip(changes) {
        let before = state(&mut owner).await;
        // The undo of a block names the decision that the request with this id makes.
        let id = [number; 16];
        let change = match change {
            Change::Block(block) => Change::Block(BlockRequest { request_id: id.to_vec(), ..block }),
            change => change,
        };
        let undo = preview(&mut owner, change.clone()).await.undo;
        let undo = undo.unwrap_or_else(|| panic!("{change:?} has no undo")).change.unwrap();
        carry_out(&mut owner, change.clone()).await.unwrap();
        assert_ne!(state(&mut owner).await, before, "{change:?}");
        carry_out(&mut owner, undo).await.unwrap();
        assert_eq!(state(&mut owner).await, before, "{change:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_undo_goes_one_change_back_and_skips_what_had_no_effect() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let prolong =
        |ttl_seconds| ProlongRequest { what: "203.0.113.7".into(), ttl_seconds, ..Default::default() };
    owner.block(block("203.0.113.7")).await.unwrap();
    owner.prolong(prolong(604_800)).await.unwrap();
    owner.prolong(prolong(60)).await.unwrap();
    for exact in [false, true] {
        owner
            .unblock(UnblockRequest { what: "203.0.113.8".into(), exact, ..Default::default() })
            .await
            .unwrap_err();
    }
    for left in [1, 0] {
        owner.undo(UndoRequest::default()).await.unwrap();
        let listed = owner.list_decisions(ListDecisionsRequest::default()).await.unwrap().into_inner();
        assert_eq!(listed.decisions.len(), left);
    }
    owner.undo(UndoRequest::default()).await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_id_in_the_metadata_makes_a_change_take_effect_once() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let identified = |id: &[u8]| {
        let mut request = Request::new(allow("203.0.113.0/24"));
        request.metadata_mut().insert_bin(REQUEST_ID_METADATA, MetadataValue::from_bytes(id));
        request
    };
    let first = owner.add_allowlist(identified(&[7; 16])).await.unwrap().into_inner();
    let remove = RemoveAllowlistRequest { prefix: "203.0.113.0/24".into() };
    owner.remove_allowlist(remove.clone()).await.unwrap();
    let again = owner.add_allowlist(identified(&[7; 16])).await.unwrap().into_inner();
    assert_eq!(again, first, "a repetition gets the first answer");
    assert!(owner.remove_allowlist(remove).await.is_err(), "the repetition added the entry again");
    assert!(owner.add_allowlist(identified(&[7; 15])).await.is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_preview_names_the_role_that_is_missing() {
    let cluster = Cluster::start().await;
    let viewer = cluster.issue_admin(Role::AdminViewer, "bob");
    let mut viewer = cluster.admin(&viewer).await;
    let refused = preview(&mut viewer, Change::Block(block("203.0.113.7"))).await.refused;
    assert!(refused.contains("admin:viewer may not do this"), "{refused}");
    let nothing = viewer.preview(PreviewRequest { change: None, after: Vec::new() }).await.unwrap_err();
    assert_eq!(nothing.code(), tonic::Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_at_a_console_cannot_lock_anybody_out() {
    let cluster = Cluster::start().await;
    let console = Console::enrol(&cluster).await;
    let mut viewer = console.clone();
    viewer.address = "192.0.2.8";
    let viewer = viewer.with_token(&viewer.add_person(&cluster, "bob", "admin:viewer").await.token);
    viewer.admin().get_status(viewer.request(GetStatusRequest {})).await.unwrap();
    let operator = console.with_token(&console.add_person(&cluster, "alice", "admin:operator").await.token);
    let blocked = async |prefix: &str| {
        operator.admin().block(operator.request(block(prefix))).await.unwrap_err().message().to_owned()
    };
    let own = blocked("192.0.2.0/29").await;
    assert!(own.contains("192.0.2.7, from where you use the console"), "{own}");
    let of_console = blocked("127.0.0.0/8").await;
    assert!(of_console.contains("the address of the console"), "{of_console}");

    let mut owner = cluster.owner().await;
    let mut protected = Vec::new();
    eventually("the operator's browser is protected", || {
        let mut owner = owner.clone();
        async move { is_protected(&mut owner, "192.0.2.7").await }
    })
    .await;
    for address in ["192.0.2.7", "192.0.2.8"] {
        protected.push(is_protected(&mut owner, address).await);
    }
    assert_eq!(protected, [true, false], "a viewer's stolen password exempts nobody");
}

async fn is_protected(owner: &mut Admin, address: &str) -> bool {
    let check = CheckAllowlistRequest { prefix: address.to_owned() };
    owner.check_allowlist(check).await.unwrap().into_inner().allowed
}
