//! Programs that were written for older systems.

use super::*;
use crate::{
    operations::{BASE, operations},
    testing::{Browser, FakeCoordinator},
};
use netguard_proto::v1;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Returns a coordinator that answers every call, and a program with an API token.
async fn start() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    for operation in operations().iter().filter(|operation| operation.row.call != "GetSession") {
        // An empty message is a valid answer of any type.
        fake.answer(operation.row.call, |(): ()| Ok(()));
    }
    fake.answer("TestChannel", |_: v1::TestChannelRequest| Ok(v1::WriteResponse::default()));
    fake.answer("Watch", |_: v1::WatchRequest| Ok(v1::Event::default()));
    let program = Browser::open(&fake).await.into_program();
    (fake, program)
}

#[tokio::test]
async fn every_older_route_answers_and_none_with_501() {
    let (_fake, program) = start().await;
    for route in older_routes() {
        let path = [("{ip}", "192.0.2.7"), ("{id}", "7"), ("{metric}", "decisions")];
        let path = path.iter().fold(route.path.to_owned(), |path, (name, value)| path.replace(name, value));
        let path = path.replace("{indicator}", "192.0.2.7").replace("{feed}", "x");
        let (path, body) = match route.method {
            "POST" => (path, json!({ "ip": "192.0.2.7", "channel": "mail" }).to_string()),
            _ => (format!("{path}?ip=192.0.2.7&limit=1000&unknown=x"), String::new()),
        };
        let response = program.request(route.method, &path, body).await;
        let expected = match route.answer {
            Answer::Refused(status, _) => status.as_u16(),
            // No sensor is connected.
            Answer::Own(..) if route.path == "/packet/start" => 409,
            _ => 200,
        };
        assert_eq!(response.status().as_u16(), expected, "{} {path}", route.method);
        assert_ne!(expected, 501, "{route}");
    }
}

#[test]
fn no_older_route_hides_an_operation_or_another_one() {
    let ours = operations()
        .iter()
        .map(|operation| (operation.row.method.as_str().to_owned(), format!("{BASE}{}", operation.row.path)));
    let theirs = older_routes().iter().map(|route| (route.method.to_owned(), route.path.to_owned()));
    let all: BTreeSet<_> = ours.chain(theirs).collect();
    assert_eq!(all.len(), operations().len() + older_routes().len());
    assert!(older_routes().iter().all(|route| !route.path.starts_with("/ui/")));
}

#[tokio::test]
async fn an_older_program_blocks_with_its_own_names() {
    let (fake, program) = start().await;
    fake.answer("Block", |request: v1::BlockRequest| {
        let v1::BlockRequest { prefix, reason, ttl_seconds, .. } = request;
        assert_eq!((prefix.as_str(), reason.as_str(), ttl_seconds), ("192.0.2.7", "scans", 60));
        Ok(v1::WriteResponse::default())
    });
    let body = json!({ "ip": "192.0.2.7", "reason": "scans", "ttl": 60, "source": "cron" }).to_string();
    let answer = program.send("POST", "/api/v1/blocklist", body).await;
    assert_eq!(answer.status, 200, "{}", answer.body);
}

#[tokio::test]
async fn threats_are_sorted_by_score_and_a_check_says_whether_an_address_is_blocked() {
    let (fake, program) = start().await;
    let decision = |total_milli: u64| v1::Decision {
        score: Some(v1::Score { total_milli, ..v1::Score::default() }),
        verb: v1::Verb::Block.into(),
        ..v1::Decision::default()
    };
    fake.answer("ListDecisions", move |_: v1::ListDecisionsRequest| {
        let decisions = [70_000, 94_000, 88_000].map(decision).to_vec();
        Ok(v1::ListDecisionsResponse { decisions, ..v1::ListDecisionsResponse::default() })
    });
    let threats: Value = serde_json::from_str(&program.get("/threats?limit=2").await.body).unwrap();
    let scores: Vec<_> =
        threats["decisions"].as_array().unwrap().iter().map(|found| &found["score"]).collect();
    assert_eq!((scores, &threats["more"]), (vec![&json!(94.0), &json!(88.0)], &json!(true)));
    for is_active in [true, false] {
        fake.answer("Explain", move |_: v1::ExplainRequest| {
            let explained = v1::ExplainedDecision {
                decision: Some(decision(94_000)),
                active: is_active,
                ..v1::ExplainedDecision::default()
            };
            Ok(v1::Explanation { decisions: vec![explained], ..v1::Explanation::default() })
        });
        let checked: Value =
            serde_json::from_str(&program.get("/firewall/check/192.0.2.7").await.body).unwrap();
        assert_eq!(checked["blocked"], is_active);
    }
}

#[tokio::test]
async fn health_needs_no_token_and_reports_a_missing_leader() {
    let (fake, mut program) = start().await;
    fake.answer("GetStatus", |_: v1::GetStatusRequest| {
        Ok(v1::Status { decisions: 3, ..v1::Status::default() })
    });
    let metrics = program.get("/metrics").await.body;
    assert!(
        metrics.contains("# TYPE netguard_cluster_decisions gauge\nnetguard_cluster_decisions 3\n"),
        "{metrics}"
    );
    fake.mark_stale();
    assert_eq!(program.get("/status").await.header("netguard-stale"), "1");
    program.set("authorization", "");
    let health = program.get("/health").await;
    assert_eq!(health.status, 503, "{}", health.body);
    assert!(health.body.contains("no leader"), "{}", health.body);
}

#[tokio::test]
async fn another_policy_with_the_same_idempotency_key_is_no_repetition() {
    let (fake, mut program) = start().await;
    program.set("idempotency-key", "order-66");
    let mut ids = Vec::new();
    for mode in ["simulate", "simulate", "enforce"] {
        let answer = program.send("POST", "/api/v1/config", json!({ "mode": mode }).to_string()).await;
        assert_eq!(answer.status, 200, "{}", answer.body);
        ids.push(fake.metadata("ApplyPolicy", "netguard-request-id-bin"));
    }
    assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[tokio::test]
async fn rules_are_the_channels_templates_the_kinds_of_alerts_and_stats_count_a_day() {
    let (fake, program) = start().await;
    fake.answer("ListChannels", |_: v1::ListChannelsRequest| {
        let route = v1::AlertRoute {
            channel: "pager".into(),
            severity: v1::Severity::Error.into(),
            after: 900_000_000,
            ..v1::AlertRoute::default()
        };
        Ok(v1::ListChannelsResponse { channels: vec![route], ..Default::default() })
    });
    let get = async |path: &str| serde_json::from_str::<Value>(&program.get(path).await.body).unwrap();
    let rule =
        json!({ "name": "pager", "severity": "error", "kinds": [], "hosts": [], "after_seconds": 900 });
    assert_eq!(get("/alerts/rules").await, json!({ "count": 1, "rules": [rule] }));
    let templates = get("/alerts/templates").await;
    let find =
        |name: &str| templates["templates"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap();
    assert_eq!(find("port_scan")["title"], "Port scan");
    assert_eq!(find("version.old")["remedy"], "upgrade it");
    assert_eq!(get("/api/v1/stats").await["last_day"]["attackers"], 0);
}

#[tokio::test]
async fn starting_the_capture_needs_an_owner_only_to_end_a_pause() {
    let (fake, program) = start().await;
    let post = async |path: &str| program.send("POST", path, String::new()).await;
    assert_eq!(post("/packet/stop?sensor=web-1&for_seconds=60").await.status, 200);
    for wrong in ["for_seconds=soon", "sensor="] {
        assert_eq!(post(&format!("/packet/stop?{wrong}")).await.status, 400);
    }
    let pause =
        v1::SetCaptureRequest { sensor: "web-1".into(), paused: true, seconds: 60, reason: String::new() };
    assert_eq!(fake.requests::<v1::SetCaptureRequest>("SetCapture"), [pause]);

    fake.answer("SetCapture", |()| Err::<(), _>(tonic::Status::permission_denied("only owners")));
    fake.answer_agents(|_| {
        Ok(v1::ListAgentsResponse {
            agents: vec![v1::Agent { connected: true, ..Default::default() }],
            ..Default::default()
        })
    });
    let answer: Value = post("/packet/start").await.body.parse().unwrap();
    assert_eq!(answer, json!({ "status": "capturing", "sensors": 1 }));
    fake.answer("ListPauses", |()| Ok(v1::ListPausesResponse { pauses: vec![v1::CapturePause::default()] }));
    assert_eq!(post("/packet/start").await.status, 403);
}

#[tokio::test]
async fn a_reload_keeps_every_setting_that_its_body_does_not_have() {
    let (fake, program) = start().await;
    fake.answer("GetPolicy", |_: v1::GetPolicyRequest| {
        Ok(v1::PolicyDocument {
            version: 3,
            yaml: "mode: enforce\nact_score: 80\n".into(),
            ..Default::default()
        })
    });
    let (sender, applied) = std::sync::mpsc::channel();
    fake.answer("ApplyPolicy", move |request: v1::ApplyPolicyRequest| {
        sender.send(request).unwrap();
        Ok(v1::WriteResponse::default())
    });
    for (body, score, dry_run) in [
        ("", 80, true),
        ("{}", 80, true),
        (r#"{"mode": null, "kinds": []}"#, 80, false),
        (r#"{"act_score": 70}"#, 70, false),
    ] {
        assert_eq!(program.send("POST", "/api/v1/config", body.to_owned()).await.status, 200);
        let request = applied.try_recv().unwrap();
        let policy: serde_json::Value = serde_json::from_str(&request.yaml).unwrap();
        assert_eq!(
            (policy, request.base_version, request.dry_run),
            (json!({ "mode": "enforce", "act_score": score }), 3, dry_run)
        );
    }
}

#[tokio::test]
async fn lists_are_complete_and_only_enforced_blocks_are_blocked_addresses() {
    let (fake, program) = start().await;
    fake.answer("ListDecisions", |request: v1::ListDecisionsRequest| {
        let page = request.page.len();
        let decision = |host| {
            let prefix: netguard_core::net::Prefix = format!("198.18.{page}.{host}").parse().unwrap();
            let target =
                Some(v1::Target { of: Some(v1::target::Of::Source(prefix.into())), ..Default::default() });
            v1::Decision { target, simulated: host == 0, ..Default::default() }
        };
        Ok(v1::ListDecisionsResponse {
            decisions: (0..200).map(decision).collect(),
            next_page: "x".repeat((page + 1) % 3),
            ..Default::default()
        })
    });
    for path in ["/firewall/blocked", "/api/v1/blocklist"] {
        let all: Value = program.get(path).await.body.parse().unwrap();
        assert_eq!(
            (all["decisions"].as_array().unwrap().len(), all["blocked_ips"].as_object().unwrap().len()),
            (600, 597)
        );
    }
}

#[tokio::test]
async fn levels_and_metrics_are_theirs_unless_accept_names_the_earlier_answer() {
    let (fake, mut program) = start().await;
    let levels = [v1::Severity::Notice, v1::Severity::Warning, v1::Severity::Error];
    fake.answer("ListAlerts", move |()| {
        let alerts = levels.map(|it| v1::Alert { severity: it.into(), ..Default::default() }).to_vec();
        Ok(v1::ListAlertsResponse { alerts, ..Default::default() })
    });
    fake.answer("ListChannels", move |()| {
        let route = |it: v1::Severity| v1::AlertRoute {
            channel: format!("{it:?}"),
            severity: it.into(),
            ..Default::default()
        };
        Ok(v1::ListChannelsResponse { channels: levels.map(route).to_vec(), ..Default::default() })
    });
    for level in ["low", "high", "error"] {
        let found: Value = program.get(&format!("/alerts?severity={level}")).await.body.parse().unwrap();
        assert_eq!((&found["count"], &found["alerts"][0]["severity"]), (&json!(1), &json!(level)));
    }
    program.send("POST", "/alerts/test", json!({ "severity": "medium", "message": "x" }).to_string()).await;
    let tested = fake.requests::<v1::TestChannelRequest>("TestChannel");
    assert_eq!(Vec::from_iter(tested.iter().map(|it| &it.name)), ["Notice", "Warning"]);
    assert_eq!(program.get("/api/v1/metrics").await.body.parse::<Value>().unwrap()["decisions"], 0);

    program
        .set("accept", "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1");
    assert!(program.get("/api/v1/metrics").await.body.starts_with("# TYPE"));
    program.set("accept", fields::OWN_TYPE);
    assert!(program.get("/alerts").await.body.contains(r#""severity":"error""#));
}
