//! Every operation as a program uses it.

use super::*;
use crate::{
    openapi_document,
    testing::{Browser, FakeCoordinator, session},
};
use netguard_proto::v1;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// Valid as the id of a decision and as a number.
const ID: &str = "00000000000000000000000000000007";

/// Returns a value that fits a schema.
fn example(schema: &Value) -> Value {
    if let Some(choice) = schema["enum"].as_array().and_then(|choices| choices.first()) {
        return choice.clone();
    }
    match schema["type"].as_str() {
        Some("boolean") => true.into(),
        Some("integer") => 7.into(),
        Some("string") => ID.into(),
        Some("array") => json!([ID]),
        _ => json!({}),
    }
}

/// Returns the shortest request for an operation: its address and its body.
fn shortest_request(operation: &Operation) -> (String, String) {
    let (mut path, mut body) = (format!("{BASE}{}", operation.row.path), Map::new());
    for field in operation.fields().into_iter().filter(|field| field.is_required) {
        match field.place {
            Place::Path => path = path.replace(&format!("{{{}}}", field.name), ID),
            Place::Query => path = format!("{path}?{}={ID}", field.name),
            Place::Body => {
                body.insert(field.name, example(&field.schema));
            }
        }
    }
    if operation.row.name == "preview" {
        body = Map::from_iter([
            ("operation".to_owned(), "block".into()),
            ("request".to_owned(), json!({ "prefix": "192.0.2.7" })),
        ]);
    }
    (path, if operation.takes_body() { Value::Object(body).to_string() } else { String::new() })
}

/// Returns the names of the fields in an answer, and of those that always have to be there.
fn documented_fields<'a>(
    document: &'a Value,
    operation: &Operation,
) -> (BTreeSet<&'a str>, BTreeSet<&'a str>) {
    let path = &document["paths"][format!("{BASE}{}", operation.row.path)];
    let described = &path[operation.row.method.as_str().to_lowercase()];
    let mut schema = &described["responses"]["200"]["content"]["application/json"]["schema"];
    while let Some(reference) = schema["$ref"].as_str() {
        schema = document.pointer(reference.trim_start_matches('#')).unwrap();
    }
    let known = schema["properties"].as_object().unwrap().keys().map(String::as_str).collect();
    let required = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    (known, required)
}

#[tokio::test]
async fn every_operation_makes_its_call_and_answers_as_documented() {
    let fake = FakeCoordinator::start().await;
    // An empty message is a valid answer of any type.
    for operation in operations() {
        fake.answer(operation.row.call, |(): ()| Ok(()));
    }
    fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:owner")));
    fake.answer("Explain", |_: v1::ExplainRequest| {
        let decisions = vec![v1::ExplainedDecision::default()];
        Ok(v1::Explanation { decisions, ..v1::Explanation::default() })
    });
    fake.answer_agents(|_| {
        let agents = vec![v1::Agent { id: ID.into(), ..Default::default() }];
        Ok(v1::ListAgentsResponse { agents, ..Default::default() })
    });
    fake.answer("ListFeeds", |(): ()| {
        Ok(v1::ListFeedsResponse { feeds: vec![v1::Feed::default()], ..Default::default() })
    });
    fake.answer("ListCampaigns", |(): ()| {
        Ok(v1::ListCampaignsResponse { campaigns: vec![v1::Campaign::default()], ..Default::default() })
    });
    let program = Browser::open(&fake).await.into_program();
    let document = openapi_document();
    for operation in operations() {
        let Row { name, method, call, .. } = &operation.row;
        let (before, (path, body)) = (fake.calls(call), shortest_request(operation));
        let answer = program.send(method.as_str(), &path, body).await;
        assert_eq!(answer.status, 200, "{name}: {}", answer.body);
        assert_eq!(fake.calls(call), before + 1, "{name} makes the call {call}");
        assert_eq!(fake.metadata(call, "authorization"), "Bearer program", "{name}");
        if operation.download.is_some() {
            continue;
        }
        let sent: Map<String, Value> = serde_json::from_str(&answer.body).unwrap();
        let sent: BTreeSet<&str> = sent.keys().map(String::as_str).collect();
        let (known, required) = documented_fields(&document, operation);
        assert!(sent.is_subset(&known), "{name}: {sent:?} has more than {known:?}");
        assert!(required.is_subset(&sent), "{name}: {sent:?} has less than {required:?}");
    }
}

#[test]
fn each_operation_has_a_name_and_an_address_of_its_own_and_only_readers_are_tools() {
    let names: BTreeSet<&str> = operations().iter().map(|operation| operation.row.name).collect();
    assert_eq!(names.len(), operations().len());
    let addresses: BTreeSet<(&str, &str)> =
        operations().iter().map(|operation| (operation.row.method.as_str(), operation.row.path)).collect();
    assert_eq!(addresses.len(), operations().len());
    for operation in operations() {
        let is_get = operation.row.method == Method::GET;
        assert!(!(is_get && operation.is_change()), "{operation:?}");
        assert!(!operation.for_assistant || is_get, "{operation:?}");
        assert!(operation.row.summary.ends_with('.'), "{operation:?}");
    }
}

#[tokio::test]
async fn packets_are_a_download_and_the_refusal_of_a_sensor_is_none() {
    let fake = FakeCoordinator::start().await;
    fake.stream("SavePackets", |request: v1::SavePacketsRequest| {
        let chunk = |data: String| Ok(v1::PacketsChunk { data: data.into(), ..Default::default() });
        Ok(match request.sensor.as_str() {
            "web-1" => vec![chunk(request.filter), chunk(request.seconds.to_string())],
            _ => vec![Err(tonic::Status::invalid_argument("not allowed"))],
        })
    });
    let browser = Browser::open(&fake).await;
    let by_form = browser
        .post("/ui/hosts/packets", &[("name", "web-1"), ("filter", "tcp"), ("for_seconds", "5")])
        .await;
    let program = browser.into_program();
    let body = json!({ "filter": "tcp", "for_seconds": 5 }).to_string();
    for file in [by_form, program.send("POST", "/api/v1/hosts/web-1/packets", body.clone()).await] {
        assert_eq!(file.body, "tcp5");
        assert_eq!(file.header("content-disposition"), "attachment; filename=\"web-1.pcapng\"");
        assert_eq!(file.header("cache-control"), "no-store");
    }
    assert_eq!(program.send("POST", "/api/v1/hosts/web-2/packets", body).await.status, 400);
    program.send("POST", "/api/v1/hosts//capture", json!({ "paused": true }).to_string()).await;
    assert_eq!(fake.calls("SetCapture"), 0);
}

#[tokio::test]
async fn lists_take_a_period_and_changes_take_lists() {
    let fake = FakeCoordinator::start().await;
    const DAY: u64 = 86_400_000_000;
    fake.answer("ListEvents", |request: v1::ListEventsRequest| {
        assert_eq!((request.since_seconds, request.until), (0, 10_958 * DAY));
        Ok(())
    });
    fake.answer("ListAudit", |request: v1::ListAuditRequest| {
        assert_eq!(request.only.map(|only| (only.since, only.until)), Some((10_957 * DAY, 10_958 * DAY)));
        Ok(())
    });
    fake.answer("ListAgents", |(): ()| Ok(()));
    fake.answer("Import", |request: v1::ImportRequest| {
        let refused = vec![v1::ImportRefusal { place: 1, why: request.entries[1].prefix.clone() }];
        Ok(v1::ImportResponse { refused, ..Default::default() })
    });
    let program = Browser::open(&fake).await.into_program();
    for (path, status) in [
        ("events?until=2000-01-02", 200),
        ("audit?since=2000-01-01&until=2000-01-02", 200),
        ("events?since=1d&until=2d", 400),
        ("hosts/web-2", 404),
    ] {
        assert_eq!(
            program.send("GET", &format!("{BASE}/{path}"), String::new()).await.status,
            status,
            "{path}"
        );
    }
    let list = json!({ "prefixes": ["192.0.2.7", "x"] }).to_string();
    let answer = program.send("POST", "/api/v1/decisions/import", list).await;
    assert!(answer.body.contains(r#""refused":[{"index":1,"why":"x"}]"#), "{}", answer.body);
}
