//! The first page as a browser receives it.

use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE, session};
use netguard_proto::v1::{self, target};
use tonic::Status;

const HALF_HOUR: u64 = 1_800_000_000;

fn tally(attackers: u64) -> v1::Tally {
    v1::Tally { decisions: attackers + 1, attackers, packets: attackers * 4_000, ..v1::Tally::default() }
}

/// Returns a day with 40 guessers and 2 scanners in its last half hour, and markup in every name.
fn report() -> v1::Report {
    let step = |before: u64| v1::Step {
        since: AT - (before + 1) * HALF_HOUR,
        until: AT - before * HALF_HOUR,
        is_incomplete: before == 47,
        ..v1::Step::default()
    };
    let mut series: Vec<_> = (0..48).rev().map(step).collect();
    series[47].total = Some(tally(42));
    series[47].by_category = [("guessing".to_owned(), tally(40)), ("scans".to_owned(), tally(2))].into();
    let ranking = |keys: &[&str], total| {
        let location = v1::Location { country: HOSTILE.into(), asn: 64_500, as_name: HOSTILE.into() };
        let row = |key: &&str| v1::Ranked {
            key: (*key).to_owned(),
            tally: Some(tally(3)),
            location: Some(location.clone()),
            service: HOSTILE.into(),
        };
        Some(v1::Ranking { rows: keys.iter().map(row).collect(), total })
    };
    v1::Report {
        total: Some(tally(138)),
        previous: Some(tally(100)),
        series,
        categories: ranking(&["guessing", "scans"], 2),
        sources: ranking(&["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.5"], 138),
        networks: ranking(&["64500"], 1),
        countries: ranking(&[HOSTILE], 1),
        hosts: ranking(&[HOSTILE], 1),
        kinds: ranking(&[HOSTILE], 1),
        services: ranking(&[HOSTILE], 1),
        imports: vec![v1::ImportedList { name: HOSTILE.into(), actor: "bob".into(), at: AT, decisions: 399 }],
        locations: Some(v1::LocationSource {
            credit: "Example Maps".into(),
            ..v1::LocationSource::default()
        }),
        ..v1::Report::default()
    }
}

fn cluster(fake: &FakeCoordinator) {
    fake.answer("GetReport", |_: v1::GetReportRequest| Ok(report()));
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
    fake.answer("ListAudit", |request: v1::ListAuditRequest| {
        assert!(request.only.unwrap().by_people);
        let entry = |actor: &str| v1::AuditEntry { actor: actor.into(), at: AT, ..v1::AuditEntry::default() };
        let entries = vec![entry("bob (token backup)")];
        Ok(v1::ListAuditResponse { entries, next: 1, matches: None })
    });
    fake.answer_agents(|_| {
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
        Ok(v1::ListAgentsResponse { agents, revision: 5, page: None })
    });
}

#[tokio::test]
async fn the_first_page_separates_handled_needs_you_and_not_seen() {
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    let page = Browser::open(&fake).await.get("/ui/").await;
    let text = page.text();
    for expected in [
        "Handled: 1 attacker now. Decisions are in force on 1 of 1 host",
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
    fake.answer_agents(move |_| {
        let agent = v1::Agent {
            id: "web-1".into(),
            role: "responder".into(),
            connected: true,
            conditions: vec![condition().name],
            explained: vec![condition()],
            ..v1::Agent::default()
        };
        Ok(v1::ListAgentsResponse { agents: vec![agent], revision: 5, page: None })
    });
    let page = Browser::open(&fake).await.get("/ui/").await;
    let text = page.text();
    assert_eq!(text.matches(WHAT).count(), 1, "{text}");
    for expected in ["Needs you (1)", "No alert channel is set up"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains("Not seen"), "{text}");
}

#[tokio::test]
async fn the_past_is_in_tiles_bars_and_rankings_that_lead_to_their_lists() {
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    let browser = Browser::open(&fake).await;
    let page = browser.get("/ui/").await;
    let text = page.text();
    for expected in [
        "Attackers 138 ▲up 38 % against the day before",
        "Password guessing 40 Scans 2 42 attackers, 43 decisions",
        "Get started",
        "399 entries",
        "Countries and networks: Example Maps",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    let bar =
        "class=\"bar\" href=\"/ui/decisions?from=2023-11-14T21%3A43%3A20Z&amp;to=2023-11-14T22%3A13%3A20Z\"";
    for address in [
        bar,
        "/ui/top?range=24h&amp;by=sources",
        "/ui/decisions?range=24h&amp;asn=64500",
        "/ui/explain?what=192.0.2.1",
    ] {
        assert!(page.body.contains(address), "{address}: {}", page.body);
    }
    assert!(!page.body.contains(" style="), "the security policy forbids it");
    let all = browser.get("/ui/top?range=7d&by=sources").await;
    assert!(all.text().contains("The first 5 of 138 rows. 139 decisions"), "{}", all.text());
    assert!(
        all.body.contains("/ui/decisions?range=7d&amp;source=192.0.2.5") && !all.body.contains("<script>")
    );
}

#[tokio::test]
async fn an_empty_past_says_so_and_one_that_cannot_be_read_leaves_the_verdict() {
    let fake = FakeCoordinator::start().await;
    cluster(&fake);
    let problem = "install the package `libloc-database`".to_owned();
    let locations = Some(v1::LocationSource { problem, ..v1::LocationSource::default() });
    fake.answer("GetReport", move |request: v1::GetReportRequest| {
        assert_eq!((request.period.unwrap().seconds, request.step_seconds), (7 * 86_400, 10_800));
        Ok(v1::Report { locations: locations.clone(), ..v1::Report::default() })
    });
    let browser = Browser::open(&fake).await;
    let text = browser.get("/ui/?range=7d").await.text();
    for expected in ["No attack in the last 7 d.", "no history of the week before"] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains("libloc-database"), "an empty ranking has no card: {text}");
    fake.answer("GetReport", |_: v1::GetReportRequest| -> Result<v1::Report, _> {
        Err(Status::unimplemented(""))
    });
    let text = browser.get("/ui/").await.text();
    assert!(text.contains("Handled: 1 attacker") && text.contains("too old for this page"), "{text}");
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
