//! The first page as a browser receives it.

use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE, session};
use netguard_proto::v1::{self, target};
use tonic::Status;

fn cluster(fake: &FakeCoordinator) {
    fake.answer("GetStatus", |_: v1::GetStatusRequest| {
        Ok(v1::Status {
            leader: 1,
            mode: "enforce".into(),
            decisions: 1,
            sensors: 2,
            sensors_connected: 1,
            responders: 1,
            responders_connected: 1,
            responders_effective: 1,
            ..v1::Status::default()
        })
    });
    fake.answer("ListDecisions", |_: v1::ListDecisionsRequest| {
        let source = v1::Prefix { address: vec![203, 0, 113, 7], length: 32 };
        let decision = v1::Decision {
            id: vec![7; 16],
            verb: v1::Verb::Block.into(),
            target: Some(v1::Target { of: Some(target::Of::Source(source)), signature: None }),
            reason: HOSTILE.into(),
            created_at: AT,
            revision: 5,
            ..v1::Decision::default()
        };
        Ok(v1::ListDecisionsResponse { decisions: vec![decision], ..v1::ListDecisionsResponse::default() })
    });
    fake.answer("ListAlerts", |_: v1::ListAlertsRequest| {
        let alert = v1::Alert {
            id: 7,
            state: "open".into(),
            severity: v1::Severity::Warning.into(),
            summary: HOSTILE.into(),
            ..v1::Alert::default()
        };
        Ok(v1::ListAlertsResponse { alerts: vec![alert], count: 1 })
    });
    fake.answer("ListAudit", |_: v1::ListAuditRequest| {
        let entry = |actor: &str| v1::AuditEntry { actor: actor.into(), at: AT, ..v1::AuditEntry::default() };
        let entries = vec![entry("spiffe://c/sensor/web-1"), entry("judge@1"), entry("bob (token backup)")];
        Ok(v1::ListAuditResponse { entries, next: 1, matches: None })
    });
    fake.answer("ListAgents", |_: v1::ListAgentsRequest| {
        let agent = |id: &str, role: &str, connected| v1::Agent {
            id: id.into(),
            role: role.into(),
            connected,
            last_seen: AT,
            effective_revision: 5,
            ..v1::Agent::default()
        };
        let agents = vec![
            agent("web-1", "sensor", true),
            agent("db-2", "sensor", false),
            agent("web-1", "responder", true),
        ];
        Ok(v1::ListAgentsResponse { agents, revision: 5 })
    });
}

#[tokio::test]
async fn the_first_page_separates_handled_needs_you_and_not_seen() {
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    let page = Browser::open(&fake).await.get("/ui/").await;
    let text = page.text();
    for expected in [
        "Handled: 1 decision in force on 1 of 1 host",
        "Silent: 1 of 2 sensors",
        "Needs you (1)",
        "Not seen (1)",
        "db-2: no data from its sensor since",
        "203.0.113.7",
        "1 of 1",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(text.contains("bob (token backup)"), "{text}");
    assert!(
        !text.contains("(sensor)") && !text.contains("judge@1"),
        "only people's changes are listed: {text}"
    );
    assert!(!page.body.contains("<script>") && text.contains("<script>alert(1)</script>"), "{}", page.body);
    assert!(!page.body.contains(['\u{202e}', '\u{1b}']), "{}", page.body);
}

#[tokio::test]
async fn a_condition_is_shown_once_and_a_missing_channel_is_a_notice() {
    const WHAT: &str = "logind does not run";
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    let condition = || v1::Condition { name: "ssh.sessions_unseen".into(), what: WHAT.into() };
    fake.answer("GetStatus", move |_: v1::GetStatusRequest| {
        let found = v1::HostCondition { condition: Some(condition()), hosts: 1, named: vec!["web-1".into()] };
        Ok(v1::Status { leader: 1, conditions: vec![found], no_alert_channel: true, ..v1::Status::default() })
    });
    fake.answer("ListAlerts", move |_: v1::ListAlertsRequest| {
        let alert = v1::Alert {
            state: "open".into(),
            severity: v1::Severity::Warning.into(),
            kind: condition().name,
            summary: WHAT.into(),
            ..v1::Alert::default()
        };
        Ok(v1::ListAlertsResponse { alerts: vec![alert], count: 1 })
    });
    fake.answer("ListAgents", move |_: v1::ListAgentsRequest| {
        let agent = v1::Agent {
            id: "web-1".into(),
            role: "responder".into(),
            connected: true,
            conditions: vec![condition().name],
            explained: vec![condition()],
            ..v1::Agent::default()
        };
        Ok(v1::ListAgentsResponse { agents: vec![agent], revision: 5 })
    });
    let page = Browser::open(&fake).await.get("/ui/").await;
    let text = page.text();
    assert_eq!(text.matches(WHAT).count(), 1, "{text}");
    for expected in ["Needs you (1)", "Not seen (0)", "No alert channel is set up"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[tokio::test]
async fn without_a_leader_the_page_says_since_when() {
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    fake.answer("GetStatus", |_: v1::GetStatusRequest| Ok(v1::Status::default()));
    fake.mark_stale();
    let browser = Browser::open(&fake).await;
    browser.get("/ui/").await;
    let page = browser.get("/ui/").await;
    assert!(page.body.contains("No leader since"), "{}", page.body);
    assert!(page.text().contains("Nothing new is decided"), "{}", page.text());
}

#[tokio::test]
async fn a_person_who_is_not_signed_in_is_led_to_the_sign_in() {
    let fake = FakeCoordinator::start().await;
    let mut browser = Browser::open(&fake).await;
    fake.answer("GetSession", |_: v1::GetSessionRequest| -> Result<v1::Session, _> {
        Err(Status::unauthenticated("this session has ended"))
    });
    let answer = browser.get("/ui/?q=a%20b").await;
    assert_eq!(
        (answer.status.as_u16(), answer.header("location")),
        (303, "/ui/sign-in?next=%2Fui%2F%3Fq%3Da%2520b")
    );
    fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
    browser.set("cookie", "");
    assert_eq!(browser.get("/ui/").await.header("location"), "/ui/sign-in");
}
