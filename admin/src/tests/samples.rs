//! Holds samples of what the commands print for programs: fields may be added, but those that exist stay as they are.

use super::{fake::FakeCoordinator, run};
use serde_json::Value;
use std::fs;

/// The name of each sample in `samples/`, with its command. `FILE` stands for a file with the text before it.
const SAMPLES: [(&str, &str, &[&str]); 42] = [
    ("status", "", &["status"]),
    ("cluster_status", "", &["coordinators", "status"]),
    ("blocklist", "", &["blocklist"]),
    ("block", "", &["block", "203.0.113.0/24"]),
    ("preview", "", &["block", "203.0.113.0/24", "--preview"]),
    ("unblock", "", &["unblock", "203.0.113.0/24"]),
    (
        "explain",
        "",
        &["explain", "203.0.113.0/24", "--verbose", "--trace-url", "http://jaeger:16686/trace/{trace_id}"],
    ),
    ("allowlist", "", &["allowlist", "list"]),
    ("allowlist_check", "", &["allowlist", "check", "10.0.0.1"]),
    ("allowlist_add", "", &["allowlist", "add", "203.0.113.0/24"]),
    ("allowlist_remove", "", &["allowlist", "remove", "203.0.113.0/24"]),
    (
        "allowlist_file",
        "{\"entries\":[{\"prefix\":\"198.51.100.7\"}]}",
        &["allowlist", "add", "--from", "FILE"],
    ),
    ("import", "203.0.113.42\n", &["import", "FILE"]),
    ("sensors", "", &["sensors"]),
    ("responders", "", &["responders"]),
    ("prune", "", &["agents", "prune", "--dry-run"]),
    ("rollouts", "", &["rollouts"]),
    ("tokens", "", &["token", "list"]),
    ("token_create", "", &["token", "create", "--role", "sensor"]),
    ("bouncers", "", &["bouncers", "list"]),
    ("bouncer_add", "", &["bouncers", "add", "nginx"]),
    ("people", "", &["people"]),
    ("person_add", "", &["people", "add", "alice", "--role", "owner"]),
    ("api_tokens", "", &["api-tokens"]),
    ("api_token_create", "", &["api-tokens", "create", "backup", "--person", "alice"]),
    ("consoles", "", &["consoles"]),
    ("audit", "", &["audit"]),
    ("detections", "", &["detections"]),
    ("contents", "", &["content", "list"]),
    ("content", "", &["content", "show", "shop"]),
    ("relays", "", &["relays"]),
    ("outputs", "", &["outputs"]),
    ("outputs_refused", "", &["outputs", "refused", "search"]),
    ("policy", "", &["policy", "show"]),
    ("policy_diff", "mode: enforce\nact_score: 100\n", &["policy", "diff", "FILE"]),
    ("policy_history", "", &["policy", "history"]),
    ("policy_test", "", &["policy", "test", "--set", "act_score=70", "--since", "1h"]),
    ("policy_set", "", &["policy", "set", "act_score=70"]),
    ("flows", "", &["flows"]),
    ("alerts", "", &["alerts"]),
    ("alert", "", &["alerts", "show", "7"]),
    ("silences", "", &["alerts", "silences"]),
];

#[tokio::test]
async fn json_output_stays_as_it_is_and_yaml_has_the_same_values() {
    let fake = FakeCoordinator::start().await;
    fake.answer_in_detail();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("file").to_str().unwrap().to_owned();
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/src/tests/samples");
    let mut differences = Vec::new();
    for (name, content, command) in SAMPLES {
        fs::write(&file, content).unwrap();
        let command: Vec<&str> =
            command.iter().map(|word| if *word == "FILE" { file.as_str() } else { *word }).collect();
        let (code, json, err) = run(&[&fake.address], &[&["-o", "json"], &command[..]].concat()).await;
        assert_eq!(code, 0, "{name}: {err}");
        let expected = fs::read_to_string(format!("{samples}/{name}.json")).unwrap();
        if json != expected {
            differences.push(format!("--- {name}.json\n{json}"));
        }
        let (_, yaml, _) = run(&[&fake.address], &[&["-o", "yaml"], &command[..]].concat()).await;
        // `policy show` prints the policy alone, as `policy apply` reads it.
        if name != "policy" {
            let (yaml, json): (Value, Value) =
                (serde_norway::from_str(&yaml).unwrap(), serde_json::from_str(&json).unwrap());
            assert_eq!(yaml, json, "{name}");
        }
    }
    assert!(differences.is_empty(), "the output has changed:\n{}", differences.concat());
}
