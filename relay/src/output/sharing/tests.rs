use super::*;
use crate::{
    config::OutputConfig,
    engine::send,
    format::samples,
    testing::{Response, Server, write_secret},
};
use serde_json::json;
use std::sync::{Arc, Mutex};
use tempfile::TempDir;

const KEY: &str = "s3cr3t-k3y";

fn output(to: &str, server: &Server) -> (Arc<dyn Output>, TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let (url, key) = (server.url(""), write_secret(directory.path(), "key", KEY));
    let settings = match to {
        "misp" => json!({ "to": to, "url": url, "api_key_file": key }),
        "otx" => json!({ "to": to, "url": url, "api_key_file": key, "pulse": "0".repeat(24) }),
        _ => json!({ "to": to, "url": server.url("/root/collections/c/objects/"), "token_file": key }),
    };
    (crate::testing::settings::<OutputConfig>(settings).unwrap().target.output(), directory)
}

/// Returns the first of the samples that is shared.
fn event() -> RelayEvent {
    samples::all().into_iter().find(|event| block_of(event).is_some()).unwrap()
}

async fn send_to(to: &str, server: &Server) -> Outcome {
    let (output, _key) = output(to, server);
    send(output.connect().unwrap().as_mut(), output.format().as_ref(), &[Arc::new(event())]).await.remove(0)
}

/// Sends a block to a server that gives exactly these answers: the beginning of a request, a status and a body.
async fn converse(to: &str, script: &[(&'static str, u16, Value)]) -> Outcome {
    let answers = Mutex::new(Vec::from(script).into_iter());
    let server = Server::start(move |_| {
        let (_, status, body) = answers.lock().unwrap().next().unwrap_or(("", 500, Value::Null));
        Some(Response(status, "", body.to_string()))
    });
    let server = server.await;
    let outcome = send_to(to, &server).await;
    let lines: Vec<_> = server.received().into_iter().map(|request| request.line).collect();
    assert_eq!(lines.len(), script.len(), "{lines:?}");
    assert!(lines.iter().zip(script).all(|(line, (begin, ..))| line.starts_with(begin)), "{lines:?}");
    outcome
}

#[tokio::test]
async fn another_server_or_a_wrong_key_keeps_blocks_waiting() {
    for (status, body, expected) in [
        (200, "<!DOCTYPE html><html>Sign in</html>", "not that of"),
        (200, r#"{"status":"up"}"#, "not that of"),
        (403, r#"{"message":"s3cr3t-k3y is wrong"}"#, "credentials"),
        (404, "", "`url`"),
        (302, "", "redirects"),
    ] {
        let server = Server::start(move |_| Some(Response(status, "", body.to_owned()))).await;
        for to in ["misp", "taxii", "otx"] {
            let (Outcome::Retry { why, .. } | Outcome::Pause(why)) = send_to(to, &server).await else {
                panic!("{to} does not wait after {status} {body}");
            };
            let (output, _key) = output(to, &server);
            for why in [why, output.connect().unwrap().check().await.unwrap_err()] {
                assert!(why.contains(expected) && !why.contains(KEY), "{to}: {why}");
            }
        }
    }
}

#[tokio::test]
async fn misp_changes_only_older_attributes_and_refuses_single_blocks() {
    let add = |status, body| ("POST /attributes/add/", status, body);
    let exists =
        add(403, json!({ "errors": { "value": ["A similar attribute already exists for this event."] } }));
    let view = |year: u32, deleted: bool| {
        let stored =
            json!({ "last_seen": format!("{year}-01-01T00:00:00.000000+00:00"), "deleted": deleted });
        ("GET /attributes/view/", 200, json!({ "Attribute": stored }))
    };
    let saved = json!({ "Attribute": {} });
    for script in [
        vec![add(404, json!({})), ("POST /events/add", 200, json!({ "Event": {} })), add(200, saved.clone())],
        vec![exists.clone(), view(2020, false), ("POST /attributes/edit/", 200, saved)],
        vec![exists.clone(), view(2040, false)],
        vec![exists, view(2020, true)],
    ] {
        assert_eq!(converse("misp", &script).await, Outcome::Delivered);
    }
    for script in [
        vec![add(403, json!({ "errors": { "value": ["IP address has an invalid format."] } }))],
        vec![
            add(404, json!({})),
            ("POST /events/add", 403, json!({ "message": "Event blocked by event blocklist." })),
        ],
    ] {
        assert!(matches!(converse("misp", &script).await, Outcome::Refused(_)));
    }
}

#[tokio::test]
async fn a_failure_in_a_taxii_status_counts_unless_the_server_has_the_object() {
    let indicator = block_of(&event()).unwrap().indicator(Default::default());
    let failed = json!({ "status": "complete", "failure_count": 1, "failures": [{ "id": indicator["id"] }] });
    let older = json!({ "modified": "2020-01-01T00:00:00Z" });
    for (stored, is_delivered) in [(indicator, true), (older, false)] {
        let script = [
            ("POST /root/collections/c/objects/", 202, json!({ "status": "complete" })),
            ("POST /root/collections/c/objects/", 202, json!({ "status": "pending", "id": "7" })),
            ("GET /root/status/7/", 200, failed.clone()),
            ("GET /root/collections/c/objects/indicator--", 200, json!({ "objects": [stored] })),
        ];
        let outcome = converse("taxii", &script).await;
        assert!(
            matches!((&outcome, is_delivered), (Outcome::Delivered, true) | (Outcome::Refused(_), false)),
            "{outcome:?}"
        );
    }
}

#[tokio::test]
async fn otx_gets_nothing_that_a_later_page_has_and_its_pages_are_limited() {
    let source = block_of(&event()).unwrap().source.to_string();
    let stored = json!({ "id": 1, "indicator": source, "description": "As of 2040-01-01T00:00:00.000000Z" });
    let more = ("GET /api/v1/pulses/", 200, json!({ "results": [], "next": "/elsewhere" }));
    let last = ("GET /api/v1/pulses/", 200, json!({ "results": [stored], "next": null }));
    assert_eq!(converse("otx", &[more.clone(), last]).await, Outcome::Delivered);
    assert!(matches!(converse("otx", &vec![more; 100]).await, Outcome::Pause(_)));
}

/// OpenCTI names no failures, and a collection for pushing cannot be read (its issues 11435 and 11642).
#[tokio::test]
async fn one_failure_at_opencti_refuses_only_its_block() {
    let events = [(); 4].map(|()| Arc::new(event()));
    // The identity, then batches of 4, 2, 1, 1 and 2 blocks, of which the second block fails.
    let failures = Mutex::new([0, 1, 1, 0, 1, 0].into_iter());
    let server = Server::start(move |request| {
        Some(match request.line.starts_with("POST") {
            true => Response(
                200,
                "",
                json!({ "status": "complete", "failure_count": failures.lock().unwrap().next() }).to_string(),
            ),
            false => Response::status(403),
        })
    })
    .await;
    let (output, _key) = output("taxii", &server);
    let outcomes = send(output.connect().unwrap().as_mut(), output.format().as_ref(), &events).await;
    assert!(
        matches!(
            outcomes[..],
            [Outcome::Delivered, Outcome::Refused(_), Outcome::Delivered, Outcome::Delivered]
        ),
        "{outcomes:?}"
    );
}
