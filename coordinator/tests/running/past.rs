//! Tests reports and lists of the past.

use crate::{
    cluster::{Cluster, connect, run_node},
    multiple_coordinators::{add_coordinator, owner_at},
};
use netguard_cluster::wall_clock::now;
use netguard_coordinator::{history::write_history, testing::create_cluster};
use netguard_core::{
    decision::DecisionId,
    event::{Event, EventContext, EventRecord, LostEvent},
    time::{Timestamp, eve_time},
};
use netguard_daemon::drain::Drain;
use netguard_proto::v1::{
    self, BlockRequest, ExplainRequest, GetReportRequest, ImportEntry, ImportRequest, ListDecisionsRequest,
    Period, Report, Selection, Tally, UnblockRequest, admin_service_client::AdminServiceClient,
    responder_service_client::ResponderServiceClient,
};
use netguard_testkit::waiting::until;
use serde_json::json;
use std::time::Duration;
use tonic::Code;

type Admin = AdminServiceClient;

const HOUR: u64 = 3_600;

/// Returns a report when the coordinator has counted its whole history, which can take long on a busy machine.
async fn report(admin: &Admin, request: &GetReportRequest) -> Report {
    until("the history is counted", async || {
        let report = admin.clone().get_report(request.clone()).await.unwrap().into_inner();
        (!report.notes.iter().any(|note| note.contains("still counting"))).then_some(report)
    })
    .await
}

fn last(seconds: u64) -> Option<Period> {
    Some(Period { seconds, ..Period::default() })
}

async fn block(admin: &mut Admin, prefix: &str) -> v1::Decision {
    let request = BlockRequest { prefix: prefix.into(), reason: "by hand".into(), ..BlockRequest::default() };
    admin.block(request).await.unwrap().into_inner().decisions.remove(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_coordinators_count_the_same_with_imports_apart() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    // The other coordinators join after this decision.
    block(&mut owner, "203.0.113.7").await;
    let others = [add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await];
    block(&mut owner, "203.0.113.7").await;
    owner.unblock(UnblockRequest { what: "203.0.113.7".into(), ..UnblockRequest::default() }).await.unwrap();
    let again = block(&mut owner, "203.0.113.7").await;
    for prefix in ["198.51.100.1", "198.51.100.2"] {
        let entries = vec![ImportEntry { prefix: prefix.into(), ..ImportEntry::default() }];
        owner
            .import(ImportRequest { entries, reason: "spam.txt".into(), ..ImportRequest::default() })
            .await
            .unwrap();
    }
    let responder = cluster.enrol("responder", "web-1").await;
    let stopped = vec![v1::Stopped { decision_id: again.id.clone(), packets: 12, bytes: 720 }];
    let totals = v1::EnforcementReport { stopped, ..v1::EnforcementReport::default() };
    let mut reports = ResponderServiceClient::new(cluster.connect(&responder).await);
    reports.report(tokio_stream::iter([totals.clone(), totals])).await.unwrap();

    let period = Some(Period { since: now().as_micros() - HOUR * 1_000_000, until: u64::MAX, seconds: 0 });
    let request = GetReportRequest { period, ..GetReportRequest::default() };
    let expected = Tally { decisions: 2, attackers: 1, packets: 12, ..Tally::default() };
    let mut answers = Vec::new();
    for node in [&cluster.running, &others[0].running, &others[1].running] {
        let mut admin = owner_at(&cluster, node).await;
        let counted = until("the stopped packets are counted", async || {
            Some(report(&admin, &request).await).filter(|report| report.total == Some(expected))
        })
        .await;
        let list =
            ListDecisionsRequest { period, limit: 1, with_total: true, ..ListDecisionsRequest::default() };
        let first = admin.list_decisions(list.clone()).await.unwrap().into_inner();
        let next = ListDecisionsRequest { page: first.next_page.clone(), ..list };
        let second = owner.list_decisions(next).await.unwrap().into_inner();
        answers.push((counted, first.decisions, first.stopped, first.lists, second.decisions));
        assert_eq!((first.total, second.next_page.as_str()), (Some(2), ""));
    }
    assert_eq!([&answers[1], &answers[2]], [&answers[0]; 2]);
    let (counted, newest, stopped, lists, lifted) = &answers[0];
    assert_eq!((counted.imported, &counted.imports, counted.notes.len()), (2, lists, 1));
    assert_eq!(
        Vec::from_iter(lists.iter().map(|list| (list.name.as_str(), list.decisions))),
        [("spam.txt", 2)]
    );
    assert_eq!(counted.hosts.as_ref().unwrap().rows[0].key, "web-1");
    assert_eq!((&newest[0].id, newest[0].lifted_at, stopped[0].packets), (&again.id, 0, 12));
    assert!(lifted[0].lifted_at > lifted[0].created_at, "{lifted:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_lost_nothing_and_counts_its_only_decision_after_a_restart_too() {
    let cluster = Cluster::start().await;
    let mut owner = cluster.owner().await;
    let request = GetReportRequest {
        period: last(24 * HOUR),
        step_seconds: HOUR,
        with_previous: true,
        ..Default::default()
    };
    let empty = report(&owner, &request).await;
    assert_eq!((empty.total, empty.previous), (Some(Tally::default()), None));
    assert_eq!(empty.notes, ["the period begins before the first recorded event"]);
    assert!(empty.series[0].is_incomplete);

    let only = |only| GetReportRequest { only: Some(only), ..request.clone() };
    let backwards = Some(Period { since: 2, until: 1, seconds: 0 });
    for (wrong, why) in [
        (only(Selection { category: "scan".into(), ..Selection::default() }), "is not a category"),
        (only(Selection { source: "203.0.113".into(), ..Selection::default() }), "203.0.113"),
        (GetReportRequest { step_seconds: 1, ..request.clone() }, "at most 1000 steps"),
        (GetReportRequest { period: backwards, ..request.clone() }, "begin before it ends"),
    ] {
        let refused = owner.get_report(wrong).await.unwrap_err();
        assert!(refused.code() == Code::InvalidArgument && refused.message().contains(why), "{refused}");
    }

    block(&mut owner, "203.0.113.7").await;
    let one = Some(Tally { decisions: 1, attackers: 1, ..Tally::default() });
    assert_eq!(report(&owner, &request).await.total, one);
    drop(owner);
    let cluster = cluster.restart().await;
    let restarted = report(&cluster.owner().await, &request).await;
    assert_eq!((restarted.total, restarted.notes), (one, empty.notes));
}

/// Returns the event of a simulated decision for one hour.
fn simulated(id: u128, at: Timestamp) -> EventRecord {
    let event = json!({ "timestamp": eve_time(at), "event_type": "decision", "netguard": {
        "id": DecisionId(id).to_string(), "verb": "block", "target": "203.0.113.7", "origin": "detector",
        "expires_at": eve_time(at.saturating_add(Duration::from_secs(HOUR))), "extended": false,
        "kinds": ["brute_force"], "score_milli": 100_000, "score_parts": [], "proof": "application",
        "sensors": ["web-1"], "sample_flows": [], "reason": "40 failed logins", "simulated": true,
        "created_at": eve_time(at), "decision_revision": 0, "decision_trace_id": "", "service": "ssh", "country": "NL",
    }});
    EventRecord::from_json(&event.to_string()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_written_history_has_its_ended_decisions_and_its_gap() {
    netguard_daemon::crypto::install();
    let dir = tempfile::tempdir().unwrap();
    let (owner, data_dir, began) = (create_cluster(dir.path()).unwrap(), dir.path().join("data"), now());
    let ago = |hours: u64| began.saturating_sub(Duration::from_secs(hours * HOUR));
    let lost = Event::Lost(LostEvent { what: "some events".into(), count: None });
    // These fill more than a block, so that some are read from a segment.
    let early = (1..=600).map(|id| simulated(id, ago(50)));
    let late = [
        simulated(601, ago(10)),
        EventRecord::new(ago(8), EventContext::default(), lost),
        simulated(602, ago(3)),
    ];
    write_history(&data_dir, 1, early.chain(late)).unwrap();
    let running = run_node(&data_dir, Drain::new()).await;
    running.readiness.ready().await;
    let mut admin = AdminServiceClient::new(connect(&owner, &running.agents.to_string()).await);

    let request = GetReportRequest {
        period: last(24 * HOUR),
        step_seconds: HOUR,
        with_previous: true,
        ..Default::default()
    };
    let day = report(&admin, &request).await;
    let expected = Tally { decisions: 2, attackers: 1, simulated: 2, ..Tally::default() };
    assert_eq!((day.total, day.previous), (Some(expected), Some(Tally::default())));
    assert_eq!(day.series.iter().filter(|step| step.is_incomplete).count(), 3);
    assert!(matches!(&day.notes[..], [note] if note.contains("are missing")), "{:?}", day.notes);
    let source = &day.sources.as_ref().unwrap().rows[0];
    assert_eq!((source.service.as_str(), source.location.as_ref().unwrap().country.as_str()), ("ssh", "NL"));

    let list = ListDecisionsRequest {
        period: last(0),
        search: "logins nl".into(),
        ..ListDecisionsRequest::default()
    };
    let all = admin.list_decisions(list).await.unwrap().into_inner().decisions;
    assert_eq!((all.len(), all[0].created_at, all[601].simulated), (602, ago(3).as_micros(), true));

    let explain = ExplainRequest { what: DecisionId(5).to_string(), brief: false };
    let explained = admin.explain(explain).await.unwrap().into_inner();
    assert_eq!(Vec::from_iter(explained.decisions.iter().map(|it| it.active)), [false]);
    assert!(explained.notes[0].ends_with("it expired"), "{:?}", explained.notes);
}

/// Returns the event of a decision about the source with this number, which scanned these ports.
fn with_traits(id: u128, at: Timestamp, ports: [&str; 2]) -> EventRecord {
    let mut event = json!(simulated(id, at).to_fields());
    event["netguard"]["target"] = format!("203.0.113.{id}").into();
    event["netguard"]["traits"] = json!(ports.map(|text| json!({ "kind": "ports", "text": text })));
    event["netguard"]["techniques"] = json!([{ "id": "T1190", "name": "", "tactic": "" }]);
    EventRecord::from_json(&event.to_string()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_report_has_campaigns_techniques_and_matches_and_only_a_feed_names_an_actor() {
    netguard_daemon::crypto::install();
    let dir = tempfile::tempdir().unwrap();
    let (owner, data_dir) = (create_cluster(dir.path()).unwrap(), dir.path().join("data"));
    let at = now().saturating_sub(Duration::from_secs(HOUR));
    let contact = json!({ "timestamp": eve_time(at), "event_type": "detection", "netguard": {
        "target": "10.0.0.1", "kinds": ["intel"], "score": 80, "reason": "looked up evil.example", "sensors": ["web-1"],
        "seen_from": [], "first_packet_at": eve_time(at),
    }});
    let others = [
        with_traits(4, at, ["1 2", "5 6"]),
        simulated(7, at),
        EventRecord::from_json(&contact.to_string()).unwrap(),
    ];
    write_history(&data_dir, 1, (1..=3).map(|id| with_traits(id, at, ["1 2", "3 4"])).chain(others)).unwrap();
    let running = run_node(&data_dir, Drain::new()).await;
    running.readiness.ready().await;
    let mut admin = AdminServiceClient::new(connect(&owner, &running.agents.to_string()).await);

    let all = report(&admin, &GetReportRequest { with_intel: true, ..Default::default() }).await;
    assert_eq!(
        Vec::from_iter(all.techniques.iter().map(|it| (&*it.id, &*it.tactic, it.decisions))),
        [("T1190", "Initial Access", 4), ("T1110", "Credential Access", 1)]
    );
    assert_eq!((all.matches_total, &*all.matches[0].host, all.campaigns_total), (1, "10.0.0.1", 1));
    let v1::Campaign { id, source_count, reported_as, .. } = &all.campaigns[0];
    assert_eq!((*source_count, reported_as.len()), (3, 0));
    let one = report(&admin, &GetReportRequest { campaign: id.clone(), ..Default::default() }).await;
    assert_eq!((one.total.unwrap().attackers, one.techniques.len(), one.matches_total), (3, 1, 0));
    let named = |id: &str| v1::ListCampaignsRequest { id: id.to_owned(), since_seconds: 0 };
    assert_eq!(admin.list_campaigns(named("000000000004")).await.unwrap_err().code(), Code::NotFound);

    let bundle = json!({ "type": "bundle", "objects": [
        { "type": "indicator", "id": "indicator--1", "pattern": "[ipv4-addr:value = '203.0.113.2']", "confidence": 70 },
        { "type": "intrusion-set", "id": "intrusion-set--1", "name": "Example Bear" },
        { "type": "relationship", "relationship_type": "indicates", "source_ref": "indicator--1", "target_ref": "intrusion-set--1" },
    ]});
    let settings = Some(v1::FeedSettings { allow_reserved: Some(true), ..Default::default() });
    let file = Some(bundle.to_string().into());
    admin
        .set_feed(v1::SetFeedRequest { name: "cert".into(), add: true, settings, file, complete: false })
        .await
        .unwrap();
    let listing = until("the actor is named", async || {
        admin
            .clone()
            .list_campaigns(named(id))
            .await
            .unwrap()
            .into_inner()
            .campaigns
            .remove(0)
            .reported_as
            .pop()
    })
    .await;
    assert_eq!((&*listing.feed, &*listing.actor, listing.confidence), ("cert", "Example Bear", 70));
}
