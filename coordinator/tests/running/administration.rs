//! Tests what admins do with decisions, the allowlist, the policy and events.

use crate::cluster::{Cluster, connect, eventually};
use netguard_core::identity::Role;
use netguard_proto::v1::{
    AllowlistEntry, ApplyPolicyRequest, BlockRequest, CheckAllowlistRequest, Decision, ExplainRequest,
    GetPolicyRequest, GetStatusRequest, ImportEntry, ImportRequest, ListAllowlistRequest, ListAuditRequest,
    ListDecisionsRequest, ListEventsRequest, RemoveAllowlistRequest, UnblockRequest, Verb, WatchRequest,
    admin_service_client::AdminServiceClient,
};
use tonic::Code;

fn block(prefix: &str) -> BlockRequest {
    BlockRequest { prefix: prefix.into(), reason: "test".into(), ..BlockRequest::default() }
}

async fn decisions(cluster: &Cluster) -> Vec<Decision> {
    let request = ListDecisionsRequest { linearizable: true, ..ListDecisionsRequest::default() };
    cluster.owner().await.list_decisions(request).await.unwrap().into_inner().decisions
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_explanation_links_to_the_trace_of_a_decision() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let traceparent = format!("00-{trace}-00f067aa0ba902b7-01");
    owner.block(BlockRequest { traceparent, ..block("203.0.113.7") }).await.unwrap();
    let request = ExplainRequest { what: "203.0.113.7".into(), brief: false };
    let explained = owner.explain(request).await.unwrap().into_inner();
    assert_eq!(explained.decisions[0].trace_url, format!("https://jaeger.example/trace/{trace}"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_is_listed_explained_audited_and_lifted() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let written = owner.block(block("203.0.113.7")).await.unwrap().into_inner();
    assert!(written.outcome.starts_with("block 203.0.113.7 for 4h, until "), "{}", written.outcome);
    let seen = decisions(&cluster).await;
    assert_eq!((seen.len(), seen[0].verb, seen[0].simulated), (1, i32::from(Verb::Block), false));
    assert_eq!(seen[0].expires_at - seen[0].created_at, 4 * 3600 * 1_000_000);

    let why = owner
        .explain(ExplainRequest { what: "203.0.113.7".into(), brief: false })
        .await
        .unwrap()
        .into_inner();
    assert_eq!(why.decisions.len(), 1);
    assert!(why.decisions[0].active);

    let status = owner.get_status(GetStatusRequest {}).await.unwrap().into_inner();
    assert_eq!((status.cluster.as_str(), status.decisions, status.leader), ("prod", 1, 1));
    assert_eq!((status.mode.as_str(), status.coordinators.len()), ("simulate", 1));
    assert_eq!(status.revision, written.revision);

    let lifted = owner.unblock(UnblockRequest { what: "203.0.113.0/24".into(), ..Default::default() }).await;
    assert_eq!(lifted.unwrap().into_inner().outcome, "1 decision removed");
    assert_eq!(decisions(&cluster).await, []);
    let nothing = owner.unblock(UnblockRequest { what: "203.0.113.7".into(), ..Default::default() }).await;
    assert_eq!(nothing.unwrap_err().code(), Code::NotFound);

    let why = owner
        .explain(ExplainRequest { what: "203.0.113.7".into(), brief: false })
        .await
        .unwrap()
        .into_inner();
    assert!(!why.decisions[0].active);
    assert!(why.notes.iter().any(|note| note.contains("admin:owner/owner unblocked it")), "{:?}", why.notes);

    let audit = owner
        .list_audit(ListAuditRequest { limit: 1000, ..ListAuditRequest::default() })
        .await
        .unwrap()
        .into_inner()
        .entries;
    let own: Vec<_> = audit
        .iter()
        .filter(|entry| entry.actor == "spiffe://prod/admin:owner/owner")
        .map(|entry| entry.action.as_str())
        .collect();
    assert_eq!(own, ["block", "unblock", "unblock"], "the refused command is in the audit trail too");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_with_the_same_id_has_no_further_effect() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let request = BlockRequest { request_id: vec![7; 16], ..block("203.0.113.7") };
    let first = owner.block(request.clone()).await.unwrap().into_inner();
    owner.unblock(UnblockRequest { what: "203.0.113.7".into(), ..Default::default() }).await.unwrap();
    let again = owner.block(request).await.unwrap().into_inner();
    assert_eq!(again, first, "the retry gets the first answer");
    assert_eq!(decisions(&cluster).await, [], "the retry blocked the source again");
    let short = BlockRequest { request_id: vec![7; 15], ..block("203.0.113.7") };
    assert_eq!(owner.block(short).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_import_says_when_it_extended_the_decision() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let mut times = Vec::new();
    for ttl_seconds in [600, 1_200] {
        let entry = ImportEntry { prefix: "203.0.113.7".into(), ttl_seconds, ..ImportEntry::default() };
        let list =
            ImportRequest { entries: vec![entry], reason: "a list".into(), ..ImportRequest::default() };
        owner.import(list).await.unwrap();
        let request = ExplainRequest { what: "203.0.113.7".into(), brief: false };
        let explained = owner.explain(request).await.unwrap().into_inner().decisions.remove(0);
        times.push((explained.decision.unwrap().created_at, explained.changed_at.unwrap()));
    }
    let [(created, made), (still_created, extended)] = times[..] else { panic!("{times:?}") };
    assert_eq!((made, still_created), (created, created));
    assert!(extended > made, "{extended} {made}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_and_protected_prefixes_are_refused_with_the_reason() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    for (prefix, code, text) in [
        ("010.0.0.1", Code::InvalidArgument, "without leading zeros"),
        ("1.2.3", Code::InvalidArgument, "not an address"),
        ("203.0.113.7/33", Code::InvalidArgument, "prefix length"),
        ("203.0.113.7/24", Code::InvalidArgument, "did you mean 203.0.113.0/24"),
        ("fe80::1%eth0", Code::InvalidArgument, "zone"),
        ("0.0.0.0/0", Code::FailedPrecondition, "lock yourself out"),
        ("::/0", Code::InvalidArgument, "wider than"),
        ("192.0.0.0/7", Code::InvalidArgument, "wider than /8"),
        ("193.0.0.0/7", Code::InvalidArgument, "did you mean 192.0.0.0/7"),
        ("127.0.0.1", Code::FailedPrecondition, "lock yourself out"),
        ("::ffff:127.0.0.2", Code::FailedPrecondition, "loopback"),
        ("64:ff9b::7f00:1", Code::FailedPrecondition, "loopback"),
        ("224.0.0.1", Code::FailedPrecondition, "multicast"),
    ] {
        let refused = owner.block(block(prefix)).await.expect_err(prefix);
        assert_eq!(refused.code(), code, "{prefix}: {}", refused.message());
        assert!(refused.message().contains(text), "{prefix}: {}", refused.message());
    }
    for ttl_seconds in [31 * 24 * 3600, 100 * 365 * 24 * 3600, u64::MAX] {
        let refused = owner.block(BlockRequest { ttl_seconds, ..block("203.0.113.7") }).await.unwrap_err();
        assert_eq!(refused.code(), Code::InvalidArgument);
    }
    let shield = BlockRequest { verb: Verb::Shield.into(), ..block("203.0.113.7") };
    assert_eq!(owner.block(shield).await.unwrap_err().code(), Code::InvalidArgument);
    assert_eq!(decisions(&cluster).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_allowlist_lifts_and_prevents_decisions() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    owner.block(block("203.0.113.7")).await.unwrap();
    let entry =
        AllowlistEntry { prefix: "203.0.113.0/24".into(), reason: "partner".into(), ..Default::default() };
    let written = owner.add_allowlist(entry).await.unwrap().into_inner();
    assert_eq!(written.outcome, "203.0.113.0/24 is allowed; 1 decision removed");
    let refused = owner.block(block("203.0.113.7")).await.unwrap_err();
    assert!(refused.message().contains("partner"), "{}", refused.message());
    let request = ExplainRequest { what: "203.0.113.7".into(), brief: true };
    let notes = owner.explain(request).await.unwrap().into_inner().notes;
    assert!(notes.len() > 1 && notes[0].starts_with("203.0.113.7 is never blocked"), "{notes:?}");

    let check = CheckAllowlistRequest { prefix: "203.0.113.9".into() };
    let checked = owner.check_allowlist(check.clone()).await.unwrap().into_inner();
    assert!(checked.allowed && checked.because.contains("partner"), "{checked:?}");
    let listed = owner.list_allowlist(ListAllowlistRequest::default()).await.unwrap().into_inner().entries;
    assert_eq!(listed.iter().filter(|entry| !entry.never_block).count(), 1);
    assert!(listed.iter().any(|entry| entry.never_block && entry.prefix == "127.0.0.0/8"));

    let remove = RemoveAllowlistRequest { prefix: "203.0.113.0/24".into() };
    owner.remove_allowlist(remove.clone()).await.unwrap();
    assert_eq!(owner.remove_allowlist(remove).await.unwrap_err().code(), Code::NotFound);
    assert!(!owner.check_allowlist(check).await.unwrap().into_inner().allowed);
    owner.block(block("203.0.113.7")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_is_previewed_applied_and_kept_with_its_version() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let current = owner.get_policy(GetPolicyRequest { version: 0 }).await.unwrap().into_inner();
    let yaml = current.yaml.replace("mode: simulate", "mode: enforce");
    let apply = ApplyPolicyRequest { yaml, base_version: current.version, dry_run: true };
    let tried = owner.apply_policy(apply.clone()).await.unwrap().into_inner();
    assert!(tried.outcome.contains("mode: simulate → enforce"), "{}", tried.outcome);
    let status = |cluster: &Cluster| {
        let owner = cluster.owner.clone();
        let address = cluster.address();
        async move {
            let mut client = AdminServiceClient::new(connect(&owner, &address).await);
            client.get_status(GetStatusRequest {}).await.unwrap().into_inner().mode
        }
    };
    assert_eq!(status(&cluster).await, "simulate", "a dry run changes nothing");
    let apply = ApplyPolicyRequest { dry_run: false, ..apply };
    owner.apply_policy(apply.clone()).await.unwrap();
    assert_eq!(status(&cluster).await, "enforce");
    let stale = ApplyPolicyRequest { yaml: "act_score: 7\n".into(), ..apply };
    assert_eq!(owner.apply_policy(stale).await.unwrap_err().code(), Code::Aborted);
    let before = owner.get_policy(GetPolicyRequest { version: current.version }).await.unwrap().into_inner();
    assert_eq!(before.yaml, current.yaml);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_are_watched_and_resumed_after_a_cursor() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let mut watch = owner.watch(WatchRequest::default()).await.unwrap().into_inner();
    owner.block(block("203.0.113.7")).await.unwrap();
    let first = loop {
        let event = watch.message().await.unwrap().expect("the stream ended");
        if event.json.contains("203.0.113.7") {
            break event;
        }
    };
    drop(watch);
    owner.block(block("203.0.113.8")).await.unwrap();
    let resumed = WatchRequest { after: first.cursor, ..WatchRequest::default() };
    let mut watch = owner.watch(resumed).await.unwrap().into_inner();
    let next = loop {
        let event = watch.message().await.unwrap().expect("the stream ended");
        assert!(!event.json.contains("203.0.113.7\""), "the event was sent twice: {}", event.json);
        if event.json.contains("203.0.113.8") {
            break event;
        }
    };
    assert!(serde_json::from_str::<serde_json::Value>(&next.json).is_ok());
    let bad = WatchRequest { after: "yesterday".into(), ..WatchRequest::default() };
    assert_eq!(owner.watch(bad).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_events_of_a_period_are_watched_after_a_restart() {
    let cluster = Cluster::start().await;
    cluster.owner().await.block(block("203.0.113.7")).await.unwrap();
    let cluster = cluster.restart().await;
    cluster.owner().await.block(block("203.0.113.8")).await.unwrap();
    let watch = async |since_seconds| {
        let types = vec!["decision".to_owned()];
        let request = WatchRequest { types, since_seconds, until_now: true, ..WatchRequest::default() };
        let mut events = cluster.owner().await.watch(request).await.unwrap().into_inner();
        let mut found = Vec::new();
        while let Some(event) = events.message().await.unwrap() {
            found.push(event);
        }
        found
    };
    eventually("both decisions are in the history", || async { watch(3_600).await.len() == 2 }).await;
    let found = watch(3_600).await;
    let [first, second] = found.as_slice() else { panic!("{found:?}") };
    assert!(
        first.json.contains("203.0.113.7") && second.json.contains("203.0.113.8"),
        "{first:?} {second:?}"
    );
    assert_eq!(watch(0).await, [], "from now on nothing has happened");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn past_events_are_found_newest_first_also_after_a_restart() {
    let cluster = Cluster::start().await;
    for address in ["203.0.113.7", "203.0.113.8", "198.51.100.7"] {
        cluster.owner().await.block(block(address)).await.unwrap();
    }
    let decisions = || ListEventsRequest { types: vec!["decision".to_owned()], ..Default::default() };
    let list = async |cluster: &Cluster, request: ListEventsRequest| {
        cluster.owner().await.list_events(request).await.unwrap().into_inner()
    };
    let is_recorded = || async { list(&cluster, decisions()).await.events.len() == 3 };
    eventually("the decisions are in the history", is_recorded).await;
    let cluster = cluster.restart().await;
    let first = list(&cluster, ListEventsRequest { limit: 2, ..decisions() }).await;
    let [newest, before] = first.events.as_slice() else { panic!("{first:?}") };
    assert!(newest.json.contains("198.51.100.7") && before.json.contains("203.0.113.8"), "{first:?}");
    let second = list(&cluster, ListEventsRequest { page: first.next_page, ..decisions() }).await;
    let [oldest] = second.events.as_slice() else { panic!("{second:?}") };
    assert!(oldest.json.contains("203.0.113.7") && second.next_page.is_empty(), "{second:?}");

    let search = |text: &str| ListEventsRequest { search: text.to_owned(), ..decisions() };
    assert_eq!(list(&cluster, search("203.0.113")).await.events.len(), 2);
    assert_eq!(list(&cluster, search("revision")).await.events, [], "names of fields are no values");
    let at = netguard_core::event::EventRecord::try_from(oldest).unwrap().at.as_micros();
    assert_eq!(list(&cluster, ListEventsRequest { until: at, ..decisions() }).await.events, []);
    let first_only = list(&cluster, ListEventsRequest { until: at + 1, ..decisions() }).await;
    assert_eq!(first_only.events.last().map(|event| &event.id), Some(&oldest.id));
    let at_least = |severity: netguard_proto::v1::Severity| ListEventsRequest {
        severity: severity.into(),
        ..decisions()
    };
    assert_eq!(list(&cluster, at_least(newest.severity())).await.events.len(), 3);
    assert_eq!(list(&cluster, at_least(netguard_proto::v1::Severity::Critical)).await.events, []);
    // A reader continues after what it was shown.
    let (after, types) = (before.cursor.clone(), vec!["decision".to_owned()]);
    let watch = WatchRequest { after, types, until_now: true, ..WatchRequest::default() };
    let mut later = cluster.owner().await.watch(watch).await.unwrap().into_inner();
    assert_eq!(later.message().await.unwrap().unwrap().id, newest.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decisions_are_searched_and_counted() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    for (address, reason) in
        [("203.0.113.7", "SSH logins"), ("203.0.113.8", "web scan"), ("198.51.100.7", "ssh")]
    {
        owner.block(BlockRequest { reason: reason.into(), ..block(address) }).await.unwrap();
    }
    for (search, expected) in [("", 3), ("ssh", 2), ("ssh 203.0.113.0/24", 1), ("scan ssh", 0)] {
        let request = ListDecisionsRequest {
            search: search.into(),
            newest: true,
            with_total: true,
            limit: 1,
            ..ListDecisionsRequest::default()
        };
        let found = owner.list_decisions(request).await.unwrap().into_inner();
        assert_eq!(
            (found.decisions.len() as u64, found.total),
            (expected.min(1), Some(expected)),
            "{search}"
        );
        assert_eq!(found.next_page.is_empty(), expected < 2, "{search}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_data_survives_a_restart() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    let viewer = cluster.issue_admin(Role::AdminViewer, "bob");
    cluster.owner().await.block(block("203.0.113.7")).await.unwrap();
    let before = decisions(&cluster).await;
    let cluster = cluster.restart().await;
    assert_eq!(decisions(&cluster).await, before);
    let agents = cluster.admin(&viewer).await.get_status(GetStatusRequest {}).await.unwrap().into_inner();
    assert_eq!((agents.sensors, agents.decisions), (1, 1));
    cluster.connect(&sensor).await;
    eventually("the allowlist contains the host's own addresses", || async {
        let listed =
            cluster.owner().await.list_allowlist(ListAllowlistRequest::default()).await.unwrap().into_inner();
        listed.entries.iter().any(|entry| entry.never_block)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_short_id_names_one_decision_of_an_import_and_a_refusal_names_the_allowed_address() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    owner
        .add_allowlist(AllowlistEntry { prefix: "203.0.113.32".into(), ..Default::default() })
        .await
        .unwrap();
    let refused = owner.block(block("203.0.113.32")).await.unwrap_err();
    assert!(
        refused.message().contains("203.0.113.32") && refused.message().contains("allowlist"),
        "{refused}"
    );

    let entries =
        ["203.0.113.7", "203.0.113.8"].map(|it| ImportEntry { prefix: it.into(), ..Default::default() });
    owner.import(ImportRequest { entries: entries.into(), ..Default::default() }).await.unwrap();
    let imported = decisions(&cluster).await;
    let what = netguard_proto::json::Decision::from(imported[0].clone()).id[20..].to_owned();
    owner.unblock(UnblockRequest { what: what.clone(), ..Default::default() }).await.unwrap();
    assert_eq!(decisions(&cluster).await, imported[1..]);
    assert!(
        !owner.explain(ExplainRequest { what, brief: false }).await.unwrap().into_inner().decisions[0].active
    );
}
