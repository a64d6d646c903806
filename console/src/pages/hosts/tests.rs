//! The list of hosts, and a host, as a browser receives them.

use super::pages;
use crate::{
    parts::View,
    testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE, conversation},
};
use netguard_proto::v1;

fn agent(id: &str, role: &str, change: impl FnOnce(&mut v1::Agent)) -> v1::Agent {
    let mut agent = v1::Agent {
        id: id.into(),
        role: role.into(),
        connected: true,
        last_seen: AT,
        version: HOSTILE.into(),
        address: HOSTILE.into(),
        effective_revision: 5,
        ..v1::Agent::default()
    };
    change(&mut agent);
    agent
}

async fn cluster() -> FakeCoordinator {
    let fake = FakeCoordinator::start().await;
    fake.answer_agents(|_| {
        let agents = vec![
            agent("db-1", "sensor", |agent| {
                let open =
                    v1::ServiceStatus { name: HOSTILE.into(), remedy: HOSTILE.into(), ..Default::default() };
                agent.services = vec![
                    open.clone(),
                    v1::ServiceStatus {
                        by_log: true,
                        by_packets: true,
                        state: v1::ServiceState::Protected.into(),
                        ..open
                    },
                ];
            }),
            agent("db-1", "responder", |agent| agent.not_effective = vec![HOSTILE.into()]),
            agent("web-1", "sensor", |agent| agent.connected = false),
            agent("app-1", "sensor", |agent| {
                agent.address = "10.0.0.2:4711".into();
                agent.networks = vec!["10.0.0.0/24".into()];
            }),
        ];
        Ok(v1::ListAgentsResponse { agents, revision: 7, page: None })
    });
    fake.answer("GetStatus", |_: v1::GetStatusRequest| {
        Ok(v1::Status { revision: 7, ..v1::Status::default() })
    });
    fake.answer("ListRollouts", |_: v1::ListRolloutsRequest| {
        let report = v1::CanaryReport { bad: HOSTILE.into(), ..v1::CanaryReport::default() };
        let rollout = v1::Rollout {
            id: 4,
            state: "canary".into(),
            what: HOSTILE.into(),
            canaries: vec!["db-1".into()],
            reports: [("db-1".to_owned(), report)].into(),
            ..v1::Rollout::default()
        };
        let ended = |id| v1::Rollout {
            id,
            state: "all".into(),
            what: format!("rollout-{id}"),
            ..v1::Rollout::default()
        };
        Ok(v1::ListRolloutsResponse {
            rollouts: [vec![rollout], (10..17).map(ended).collect()].concat(),
            revision: 7,
        })
    });
    fake
}

async fn get(path: &str) -> Answer {
    let fake = cluster().await;
    Browser::open(&fake).await.get(path).await
}

/// Lets the history have seven decisions about attacks on app-1.
fn answer_report(fake: &FakeCoordinator) {
    fake.answer("GetReport", |_: v1::GetReportRequest| {
        let total = Some(v1::Tally { decisions: 7, attackers: 3, ..v1::Tally::default() });
        let rows = vec![v1::Ranked { key: "app-1".into(), tally: total, ..v1::Ranked::default() }];
        Ok(v1::Report { total, hosts: Some(v1::Ranking { rows, total: 1 }), ..v1::Report::default() })
    });
}

#[tokio::test]
async fn hosts_with_problems_come_first() {
    let page = get("/ui/hosts").await;
    let text = page.text();
    assert!(text.contains("Need attention 2"), "{text}");
    let at = |part: &str| text.find(part).unwrap_or_else(|| panic!("{part} is missing: {text}"));
    assert!(at("no data from its sensor since") < at("not effective: 1 rule"), "{text}");
    assert!(at("not all in force") < at("app-1"), "{text}");
    assert!(page.body.contains("/ui/preview?act=revert&amp;what=4"), "{}", page.body);
    assert!(at("rollout-16") < at("rollout-12") && !text.contains("rollout-11"), "the newest five: {text}");
    assert!(!page.body.contains("<script>alert") && !page.body.contains('\u{202e}'), "{}", page.body);
}

#[tokio::test]
async fn a_host_has_its_details_and_an_unknown_one_does_not_exist() {
    let page = get("/ui/hosts?name=db-1").await;
    let order = [
        "not effective: 1 rule",
        "Services",
        "unprotected",
        "by log and packets",
        "Rules that are not effective",
    ];
    let text = page.text();
    assert!(
        order.map(|part| text.find(part).unwrap_or_else(|| panic!("{part}: {text}"))).is_sorted(),
        "{text}"
    );
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
    assert_eq!(get("/ui/hosts?name=db-9").await.status, 404);
    let found = get("/ui/hosts?q=WEB").await.text();
    assert!(found.contains("1 of 3 hosts") && !found.contains("app-1"), "{found}");
}

#[test]
fn a_page_after_the_last_one_leads_back_to_it() {
    for page in [3, usize::MAX] {
        let links = pages(&View::new("/ui/hosts", ""), page, 250).into_string();
        assert!(links.contains("page=2\"") && !links.contains("Next"), "{links}");
    }
}

#[tokio::test]
async fn hosts_are_sorted_by_their_attacks_and_an_empty_fleet_says_how_to_add_one() {
    let fake = cluster().await;
    answer_report(&fake);
    let browser = Browser::open(&fake).await;
    let page = browser.get("/ui/hosts?sort=-decisions").await;
    let rows = page.body.split_once("<tbody>").unwrap().1;
    assert!(rows.find("app-1").unwrap() < rows.find("db-1").unwrap(), "{rows}");
    assert!(rows.contains("range=24h&amp;host=app-1\">3<") && rows.contains("10.0.0.2"), "{rows}");
    fake.answer_agents(|_| Ok(v1::ListAgentsResponse::default()));
    let text = browser.get("/ui/hosts").await.text();
    assert!(text.contains("No host has joined yet") && text.contains("token create"), "{text}");
}

#[tokio::test]
async fn a_host_shows_its_attacks_and_whom_it_talks_to_in_both_directions() {
    let fake = cluster().await;
    answer_report(&fake);
    fake.answer("ListFlows", |request: v1::ListFlowsRequest| {
        assert_eq!(request.sensor, "app-1");
        let conversations = vec![conversation(2, 53), conversation(77, 2), conversation(88, 99)];
        Ok(v1::ListFlowsResponse { conversations, since: AT, ..Default::default() })
    });
    let page = Browser::open(&fake).await.get("/ui/hosts?name=app-1").await;
    let text = page.text();
    assert!(text.contains("Attackers 3") && text.contains("Peers 2"), "{text}");
    let traffic = text.split_once("Connections to app-1").unwrap().1;
    let order = ["10.0.0.77", "Connections from app-1", "10.0.0.53", "Within its networks", "10.0.0.88"];
    assert!(order.map(|part| traffic.find(part).unwrap()).is_sorted(), "{traffic}");
    assert!(page.body.contains("/ui/traffic?host=app-1") && !page.body.contains("<script>alert"));
    let requests = fake.requests::<v1::GetReportRequest>("GetReport");
    assert_eq!(requests[0].only.as_ref().unwrap().host, "app-1");
}

#[tokio::test]
async fn the_command_for_new_hosts_is_shown_once_and_never_to_another_website() {
    let fake = cluster().await;
    fake.answer("CreateToken", |request: v1::CreateTokenRequest| {
        assert_eq!((request.role.as_str(), request.uses, request.ttl_seconds), ("host", 3, 86_400));
        Ok(v1::CreateTokenResponse {
            command: "sudo netguard join -".into(),
            token: "ngj1.secret".into(),
            ..Default::default()
        })
    });
    let mut browser = Browser::open(&fake).await;
    for call in ["Preview", "ListAgents"] {
        fake.answer(call, |(): ()| Ok(()));
    }
    let dialog = browser.get("/ui/preview?act=add-host&uses=3&ttl=1d").await;
    let text = browser.press(&dialog, &[]).await.text();
    for part in ["sudo netguard join -", "ngj1.secret", "3 hosts"] {
        assert!(text.contains(part), "{text}");
    }
    for uses in ["0", "-1", "many"] {
        assert!(
            browser.press(&dialog, &[("uses", uses)]).await.problem_at("uses").contains("whole number"),
            "{uses}"
        );
    }
    browser.set("sec-fetch-site", "cross-site");
    assert_eq!(browser.press(&dialog, &[]).await.status, 403);
    assert_eq!(fake.calls("CreateToken"), 1);
}

#[tokio::test]
async fn a_host_that_may_be_compromised_never_looks_healthy() {
    let fake = cluster().await;
    fake.answer_agents(|_| {
        let page = v1::HostPage { hosts: 1, total: 1, suspected: vec!["app-1".into()], ..Default::default() };
        Ok(v1::ListAgentsResponse {
            agents: vec![agent("app-1", "sensor", |_| ())],
            revision: 7,
            page: Some(page),
        })
    });
    fake.answer("ListAlerts", |_: v1::ListAlertsRequest| {
        let alert = |id, host: &str| v1::Alert {
            id,
            state: "open".into(),
            severity: v1::Severity::Warning.into(),
            kind: "compromised".into(),
            host: host.into(),
            ..v1::Alert::default()
        };
        Ok(v1::ListAlertsResponse { alerts: vec![alert(7, "app-1"), alert(8, "db-1")], count: 2 })
    });
    let browser = Browser::open(&fake).await;
    let (list, own) = (browser.get("/ui/hosts").await.body, browser.get("/ui/hosts?name=app-1").await.body);
    for page in [&list, &own] {
        assert!(
            page.contains("badge bad\"><bdi>may be compromised") && page.contains("/ui/suspects?host=app-1"),
            "{page}"
        );
    }
    assert!(own.contains("/ui/alerts?id=7") && !own.contains("/ui/alerts?id=8"), "{own}");
}
