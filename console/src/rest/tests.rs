//! What programs send by mistake, and what every answer has to satisfy.

use crate::{
    openapi_document,
    testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE},
};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use netguard_proto::v1;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tonic::Status;

/// Far more time than it takes on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);

/// Returns a coordinator, and a program with an API token at a console.
async fn start() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    let program = Browser::open(&fake).await.into_program();
    (fake, program)
}

fn problem(answer: &Answer) -> Value {
    assert_eq!(answer.header("content-type"), "application/problem+json", "{}", answer.body);
    let problem: Value = serde_json::from_str(&answer.body).unwrap();
    assert_eq!(problem["status"], answer.status.as_u16());
    problem
}

fn block(prefix: &str) -> String {
    json!({ "prefix": prefix, "reason": "scans" }).to_string()
}

#[tokio::test]
async fn a_cookie_opens_no_operation() {
    let fake = FakeCoordinator::start().await;
    let browser = Browser::open(&fake).await;
    for path in ["/api/v1/status", "/status", "/threats"] {
        let answer = browser.get(path).await;
        assert_eq!((answer.status.as_u16(), answer.header("www-authenticate")), (401, "Bearer"), "{path}");
        assert!(problem(&answer)["detail"].as_str().unwrap().contains("Authorization"), "{path}");
    }
    assert_eq!(fake.calls("GetStatus") + fake.calls("ListDecisions"), 0);
}

#[tokio::test]
async fn a_wrong_request_is_refused_with_its_place_before_the_cluster_gets_it() {
    let (fake, program) = start().await;
    let nested = format!("{{\"prefix\":{}1{}}}", "[".repeat(16), "]".repeat(16));
    for (method, path, body, status, place) in [
        ("POST", "/api/v1/decisions", r#"{"prefix":"192.0.2.7","ttl":60}"#, 400, "ttl"),
        ("POST", "/api/v1/decisions", r#"{"prefix":"192.0.2.7","ttl_seconds":"4h"}"#, 400, "ttl_seconds"),
        ("POST", "/api/v1/decisions", r#"{"prefix":"192.0.2.7""#, 400, "line 1, column 21"),
        ("POST", "/api/v1/decisions", nested.as_str(), 400, "line 1, column 26"),
        ("POST", "/api/v1/decisions?prefix=192.0.2.7", "", 400, "prefix"),
        ("POST", "/api/v1/alerts/7/resolve", r#"{"id":8,"verdict":"real"}"#, 400, "id"),
        ("DELETE", "/api/v1/decisions", r#"{"prefix":"192.0.2.7"}"#, 400, "body"),
        ("GET", "/api/v1/decisions?limit=201", "", 400, "limit"),
        ("GET", "/api/v1/decisions?verb=ban", "", 400, "verb"),
        ("GET", "/api/v1/alerts/%20", "", 400, "path"),
        ("GET", "/api/v1/alerts/x", "", 400, "id"),
        ("GET", "/api/v1/hosts?next=x", "", 400, "next"),
        ("POST", "/api/v1/preview", r#"{"operation":"list_hosts"}"#, 400, "operation"),
        ("POST", "/api/v1/preview", r#"{"operation":"block","request":{"x":1}}"#, 400, "request.x"),
    ] {
        fake.answer_agents(|_| Ok(v1::ListAgentsResponse::default()));
        let answer = program.send(method, path, body.to_owned()).await;
        assert_eq!(answer.status, status, "{method} {path}: {}", answer.body);
        assert_eq!(problem(&answer)["place"], place, "{method} {path}: {}", answer.body);
    }
    let changes = ["Block", "Unblock", "ResolveAlert", "Preview"];
    assert_eq!(changes.map(|call| fake.calls(call)), [0; 4]);
}

#[tokio::test]
async fn a_large_body_is_refused_before_it_is_sent() {
    let (fake, program) = start().await;
    let mut stream = TcpStream::connect(program.address).await.unwrap();
    let (host, length) = (program.address, (64 << 10) + 1);
    let head = format!("POST /api/v1/decisions HTTP/1.1\r\nhost: {host}\r\ncontent-length: {length}\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 413") && answer.contains("application/problem+json"), "{answer}");
    assert!(answer.contains("\"place\":\"body\"") && answer.contains("65536 bytes"), "{answer}");
    assert_eq!(fake.calls("Block"), 0);
}

#[tokio::test]
async fn the_clusters_own_refusal_is_the_answer_and_in_the_preview() {
    let (fake, program) = start().await;
    let refusal = "0.0.0.0/0 is wider than /8, the widest prefix that may be blocked";
    fake.answer("Block", move |request: v1::BlockRequest| -> Result<v1::WriteResponse, _> {
        assert_eq!(request.prefix, "0.0.0.0/0");
        Err(Status::invalid_argument(refusal))
    });
    fake.answer("Preview", move |request: v1::PreviewRequest| {
        let Some(v1::preview_request::Change::Block(block)) = request.change else {
            panic!("another change")
        };
        assert_eq!((block.prefix.as_str(), block.reason.as_str()), ("0.0.0.0/0", "scans"));
        Ok(v1::PreviewResponse { refused: refusal.into(), ..v1::PreviewResponse::default() })
    });
    let answer = program.send("POST", "/api/v1/decisions", block("0.0.0.0/0")).await;
    assert_eq!((answer.status.as_u16(), &problem(&answer)["detail"]), (400, &json!(refusal)));
    let request: Value = serde_json::from_str(&block("0.0.0.0/0")).unwrap();
    let attempt = json!({ "operation": "block", "request": request });
    let preview = program.send("POST", "/api/v1/preview", attempt.to_string()).await;
    assert_eq!(preview.status, 200, "{}", preview.body);
    assert!(preview.body.contains(refusal), "{}", preview.body);
    assert_eq!(fake.calls("Block"), 1, "a preview changes nothing");
}

#[tokio::test]
async fn without_a_leader_a_change_may_be_repeated_later_and_takes_effect_once() {
    let (fake, mut program) = start().await;
    fake.answer("Block", |_: v1::BlockRequest| -> Result<v1::WriteResponse, _> {
        Err(Status::unavailable("no leader was elected within 10 s"))
    });
    program.set("idempotency-key", "order-66");
    let answer = program.send("POST", "/api/v1/decisions", block("192.0.2.7")).await;
    assert_eq!((answer.status.as_u16(), answer.header("retry-after")), (503, "5"));
    assert!(problem(&answer)["detail"].as_str().unwrap().contains("no leader"));
    let id = fake.metadata("Block", "netguard-request-id-bin");
    fake.answer("Block", |_: v1::BlockRequest| Ok(v1::WriteResponse::default()));
    assert_eq!(program.send("POST", "/api/v1/decisions", block("192.0.2.7")).await.status, 200);
    assert_eq!(fake.metadata("Block", "netguard-request-id-bin"), id, "the cluster recognises the request");
    assert!(!id.is_empty());
    program.send("POST", "/api/v1/decisions", block("192.0.2.8")).await;
    assert_ne!(fake.metadata("Block", "netguard-request-id-bin"), id, "another change is no repetition");
    program.set("idempotency-key", "order-67");
    program.send("POST", "/api/v1/decisions", block("192.0.2.7")).await;
    assert_ne!(fake.metadata("Block", "netguard-request-id-bin"), id);
}

#[tokio::test]
async fn a_policy_is_replaced_only_if_nobody_else_has_changed_it() {
    let (fake, mut program) = start().await;
    fake.answer("GetPolicy", |_: v1::GetPolicyRequest| {
        let yaml = "mode: simulate\nact_score: 100\n".to_owned();
        Ok(v1::PolicyDocument { yaml, version: 12, ..v1::PolicyDocument::default() })
    });
    fake.answer("ApplyPolicy", |request: v1::ApplyPolicyRequest| {
        assert!(
            request.yaml.contains("\"mode\": \"enforce\"") && request.yaml.contains("100"),
            "{request:?}"
        );
        if request.base_version == 12 {
            return Ok(v1::WriteResponse::default());
        }
        Err(Status::aborted("the policy is at version 12"))
    });
    let current = program.get("/api/v1/policy").await;
    assert_eq!(current.header("etag"), "\"12\"");
    let mut policy: Value = serde_json::from_str(&current.body).unwrap();
    policy["policy"]["mode"] = "enforce".into();
    let body = json!({ "policy": policy["policy"] }).to_string();
    for (tag, status) in [("\"11\"", 412), ("twelve", 400), ("\"12\"", 200)] {
        program.set("if-match", tag);
        assert_eq!(program.send("PUT", "/api/v1/policy", body.clone()).await.status, status, "{tag}");
    }
    program.set("if-none-match", "\"12\"");
    let unchanged = program.get("/api/v1/policy").await;
    assert_eq!((unchanged.status.as_u16(), unchanged.body.as_str()), (304, ""));
}

#[tokio::test]
async fn lists_continue_at_next_until_it_is_null() {
    let (fake, program) = start().await;
    fake.answer_agents(|_| {
        let agent = |number: u32| v1::Agent {
            id: format!("web-{number}"),
            role: "sensor".into(),
            ..v1::Agent::default()
        };
        Ok(v1::ListAgentsResponse { agents: (1..=5).map(agent).collect(), revision: 7, page: None })
    });
    let (mut names, mut path) = (Vec::new(), "/api/v1/hosts?limit=2".to_owned());
    loop {
        let page: Value = serde_json::from_str(&program.get(&path).await.body).unwrap();
        names.extend(page["hosts"].as_array().unwrap().iter().map(|host| host["name"].clone()));
        assert_eq!(page["count"], 5);
        let Some(next) = page["next"].as_str() else { break };
        path = format!("/api/v1/hosts?limit=2&next={next}");
    }
    assert_eq!(names, ["web-1", "web-2", "web-3", "web-4", "web-5"]);
}

#[tokio::test]
async fn a_program_that_requests_too_much_has_to_wait_and_others_go_on() {
    let (fake, mut program) = start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(v1::Explanation::default()));
    for _ in 0..60 {
        assert_eq!(program.get("/api/v1/explain?what=192.0.2.7").await.status, 200);
    }
    // On a slow machine, some of the budget is there again by now.
    let refused = timeout(DEADLINE, async {
        loop {
            let answer = program.get("/api/v1/explain?what=192.0.2.7").await;
            if answer.status != 200 {
                return answer;
            }
        }
    });
    let refused = refused.await.unwrap();
    assert_eq!(refused.status, 429);
    assert!(refused.header("retry-after").parse::<u64>().unwrap() >= 1);
    problem(&refused);
    program.set("authorization", "Bearer other");
    assert_eq!(program.get("/api/v1/explain?what=192.0.2.7").await.status, 200);
}

#[tokio::test]
async fn text_of_an_attacker_is_data_that_no_browser_shows_as_a_page() {
    let (fake, program) = start().await;
    fake.answer("ListDecisions", |_: v1::ListDecisionsRequest| {
        let decision = v1::Decision { reason: HOSTILE.into(), created_at: AT, ..v1::Decision::default() };
        Ok(v1::ListDecisionsResponse { decisions: vec![decision], ..v1::ListDecisionsResponse::default() })
    });
    let answer = program.get("/api/v1/decisions").await;
    assert_eq!(answer.header("content-type"), "application/json");
    assert_eq!(answer.header("x-content-type-options"), "nosniff");
    let page: Value = serde_json::from_str(&answer.body).unwrap();
    assert_eq!(page["decisions"][0]["reason"], HOSTILE);
}

#[tokio::test]
async fn unknown_addresses_and_methods_are_problems_too() {
    let (_fake, program) = start().await;
    assert_eq!(problem(&program.get("/api/v1/decision").await)["status"], 404);
    let answer = program.send("PATCH", "/api/v1/decisions", "{}".to_owned()).await;
    assert_eq!(problem(&answer)["status"], 405);
    for method in ["GET", "POST", "DELETE"] {
        assert!(answer.header("allow").contains(method), "{}", answer.header("allow"));
    }
}

#[test]
fn every_reference_in_the_openapi_document_has_a_target() {
    fn check(document: &Value, value: &Value) -> usize {
        let own = match value["$ref"].as_str() {
            Some(reference) => {
                assert!(document.pointer(reference.trim_start_matches('#')).is_some(), "{reference}");
                1
            }
            None => 0,
        };
        let inner: usize = match value {
            Value::Object(fields) => fields.values().map(|value| check(document, value)).sum(),
            Value::Array(values) => values.iter().map(|value| check(document, value)).sum(),
            _ => 0,
        };
        own + inner
    }
    let document = openapi_document();
    assert_eq!(document["openapi"], "3.1.0");
    assert!(check(&document, &document) > 50);
    let explain = &document["paths"]["/api/v1/explain"]["get"];
    assert_eq!(
        (&explain["parameters"][0]["name"], &explain["parameters"][0]["required"]),
        (&json!("what"), &json!(true))
    );
}

/// Reads a stream until it contains `end`.
async fn read_until(stream: &mut Incoming, end: &str) -> String {
    let mut text = String::new();
    while !text.contains(end) {
        let frame = timeout(DEADLINE, stream.frame()).await.unwrap().unwrap().unwrap();
        text.push_str(&String::from_utf8_lossy(&frame.into_data().unwrap()));
    }
    text
}

#[tokio::test]
async fn a_stream_of_events_continues_after_the_last_one_that_the_program_received() {
    let (fake, mut program) = start().await;
    fake.answer("Watch", |request: v1::WatchRequest| {
        assert_eq!((request.after.as_str(), request.types.as_slice()), ("1.7", &["unblock".to_owned()][..]));
        let json = r#"{"event_type":"unblock","timestamp":"2026-01-01T12:00:00.000000+0000"}"#.to_owned();
        Ok(v1::Event { cursor: "1.8".into(), json, ..v1::Event::default() })
    });
    program.set("accept", "text/event-stream");
    program.set("last-event-id", "1.7");
    let response = program.request("GET", "/api/v1/events?types=unblock", String::new()).await;
    assert_eq!(response.headers()["content-type"], "text/event-stream");
    assert_eq!(response.headers()["x-accel-buffering"], "no", "a proxy would hold events back");
    let text = read_until(&mut response.into_body(), "\"timestamp\"").await;
    assert!(
        text.starts_with("retry: 2000\n\nid: 1.8\ndata: {") && text.contains("\"cursor\":\"1.8\""),
        "{text}"
    );
}

#[tokio::test]
async fn the_ninth_stream_of_a_person_is_refused_and_lists_go_on() {
    let (fake, mut program) = start().await;
    fake.answer("Watch", |_: v1::WatchRequest| Ok(v1::Event::default()));
    fake.answer("ListEvents", |_: v1::ListEventsRequest| Ok(v1::ListEventsResponse::default()));
    program.set("accept", "text/event-stream");
    let mut open = Vec::new();
    for _ in 0..8 {
        let response = program.request("GET", "/api/v1/events", String::new()).await;
        assert_eq!(response.status(), 200);
        open.push(response);
    }
    let refused = program.get("/api/v1/events").await;
    assert_eq!((refused.status.as_u16(), refused.header("retry-after")), (429, "60"));
    program.set("accept", "application/json");
    assert_eq!(program.get("/api/v1/events").await.status, 200);
    assert_eq!(open.len(), 8);
}
