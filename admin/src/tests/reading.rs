//! Commands that show what the cluster knows.

use super::{fake::FakeCoordinator, run};
use serde_json::Value;

#[tokio::test]
async fn the_status_is_shown_in_every_format() {
    let fake = FakeCoordinator::start().await;
    let (code, text, _) = run(&[&fake.address], &["status"]).await;
    assert_eq!(code, 0);
    for part in [
        "prod (version 1.2.3): 2 problems",
        "! 1 of 4 sensors are not connected: `netguard sensors` shows which",
        "! no responder has joined yet",
        "netguard enforce",
        "coordinator 2, term 7",
        "3 of 4 connected",
        "1 of 1 live",
        "5 enforced, 2 simulated",
    ] {
        assert!(text.contains(part), "{part} missing in:\n{text}");
    }
    assert!(text.lines().count() <= 10, "{text}");
    let (code, checked, _) = run(&[&fake.address], &["status", "--check"]).await;
    assert_eq!((code, checked), (1, text), "--check changes only the exit code");
    let (_, json, _) = run(&[&fake.address], &["-o", "json", "status"]).await;
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(
        (&json["mode"], &json["leader"], &json["coordinators"][0]["id"]),
        (&"simulate".into(), &2.into(), &1.into())
    );
    let (_, yaml, _) = run(&[&fake.address], &["-o", "yaml", "status"]).await;
    assert_eq!(serde_norway::from_str::<Value>(&yaml).unwrap(), json);
}

#[tokio::test]
async fn top_prints_its_view_once_and_only_as_text() {
    let fake = FakeCoordinator::start().await;
    let (code, text, _) = run(&[&fake.address], &["top", "--once"]).await;
    assert_eq!(code, 0);
    for part in
        ["prod", "2 problems", "Sources", "203.0.113.7", "Latest decisions", "Hosts 1", "Enter explain"]
    {
        assert!(text.contains(part), "{part} missing in:\n{text}");
    }
    assert!(!text.contains(['\u{1b}', '\u{9b}', '\u{202e}', '\r']), "{text:?}");
    let (code, _, error) = run(&[&fake.address], &["-o", "json", "top", "--once"]).await;
    assert!(code == 2 && error.contains("`status`"), "{code} {error}");
    fake.answer_unavailable();
    assert_eq!(run(&[&fake.address], &["top", "--once"]).await.0, 3);
}

#[tokio::test]
async fn flows_are_shown_with_a_note_about_missing_ones() {
    let fake = FakeCoordinator::start().await;
    let (code, text, _) = run(&[&fake.address], &["flows", "--since", "2h", "--top", "12"]).await;
    assert_eq!(code, 0);
    for part in [
        "SENSOR",
        "web-1",
        "203.0.113.7",
        "10.0.0.1",
        "tcp/22",
        "7200",
        "12 MiB",
        "512 B",
        "S0=3 SF=1",
        "\nfurther flows that match: 9 flows, 99 B\n",
        "INCOMPLETE: coordinator 3 did not answer",
    ] {
        assert!(text.contains(part), "{part} missing in:\n{text}");
    }
    assert!(!text.contains(['\u{1b}', '\u{9b}', '\u{202e}', '\r']), "{text:?}");
    let (_, json, _) = run(&[&fake.address], &["-o", "json", "flows", "--port", "443"]).await;
    let json: Value = serde_json::from_str(&json).unwrap();
    let row = &json["conversations"][0];
    assert_eq!(
        (&row["destination_port"], &row["flows"], &row["states"]["S0"]),
        (&443.into(), &3_600.into(), &3.into())
    );
    let (code, _, error) = run(&[&fake.address], &["flows", "--source", "bad"]).await;
    assert_ne!(code, 0);
    assert!(error.contains("`bad`: not an address"), "{error}");
}

#[tokio::test]
async fn all_pages_of_the_blocklist_are_read() {
    let fake = FakeCoordinator::start().await;
    let (_, json, _) = run(&[&fake.address], &["-o", "json", "blocklist"]).await;
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["decisions"].as_array().unwrap().len(), 2_500);
    assert_eq!(json["more"], false);
    let (_, json, _) = run(&[&fake.address], &["-o", "json", "blocklist", "--limit", "1200"]).await;
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!((json["decisions"].as_array().unwrap().len(), &json["more"]), (1_200, &true.into()));
}

#[tokio::test]
async fn remaining_times_are_right_if_the_clock_of_this_host_is_ahead() {
    let fake = FakeCoordinator::start().await;
    fake.answer_in_detail();
    fake.answer_in_past();
    for command in [&["blocklist"][..], &["allowlist", "list"], &["explain", "203.0.113.7"], &["sensors"]] {
        let (code, text, err) = run(&[&fake.address], command).await;
        assert_eq!(code, 0, "{err}");
        // Four hours and some seconds, less the time that the test takes.
        assert!(text.contains("4h") || text.contains("3h59m"), "{command:?}: {text}");
        assert!(!text.contains("expired"), "{command:?}: {text}");
    }
}

#[tokio::test]
async fn an_explanation_links_to_the_trace_if_a_trace_url_is_given() {
    let fake = FakeCoordinator::start().await;
    let page = "http://jaeger:16686/trace/4bf92f3577b34da6a3ce929d0e0e4736";
    let line = ["explain", "203.0.113.7", "--verbose", "--trace-url", "http://jaeger:16686/trace/{trace_id}"];
    let (code, text, _) = run(&[&fake.address], &line).await;
    assert_eq!((code, text.contains(&format!("trace page    {page}\n"))), (0, true), "{text}");
    let (_, text, _) = run(&[&fake.address], &[&["-o", "json"], &line[..]].concat()).await;
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap()["decisions"][0]["trace_url"], page);
}

#[tokio::test]
async fn the_last_audit_entries_are_shown() {
    let fake = FakeCoordinator::start().await;
    let (_, json, _) = run(&[&fake.address], &["-o", "json", "audit", "--last", "3"]).await;
    let json: Value = serde_json::from_str(&json).unwrap();
    let numbers: Vec<_> =
        json["entries"].as_array().unwrap().iter().map(|entry| entry["number"].clone()).collect();
    assert_eq!(
        (numbers, &json["next"]),
        (vec![2_498.into(), 2_499.into(), Value::from(2_500)], &2_500.into())
    );
}

#[tokio::test]
async fn the_audit_trail_is_checked_and_files_without_heads_are_named() {
    let fake = FakeCoordinator::start().await;
    let (code, text, err) = run(&[&fake.address], &["audit", "verify"]).await;
    assert_eq!((code, text.lines().next()), (0, Some("entries 1 to 3 are unchanged")), "{text} {err}");
    assert!(err.contains("--heads"), "{err}");
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    let (code, _, err) = run(&[&fake.address], &["audit", "verify", "--heads", path]).await;
    assert_eq!((code, err.contains(path)), (2, true), "{err}");
}

#[tokio::test]
async fn control_characters_in_names_are_escaped() {
    let fake = FakeCoordinator::start().await;
    for format in ["table", "json", "yaml"] {
        for command in [
            &["sensors"][..],
            &["bouncers", "list"],
            &["responders"],
            &["explain", "203.0.113.7"],
            &["watch", "--count", "2"],
        ] {
            let (code, text, _) = run(&[&fake.address], &[&["-o", format], command].concat()).await;
            assert_eq!(code, 0);
            assert!(!text.contains(['\u{1b}', '\u{9b}', '\u{202e}', '\r']), "{format} {command:?}: {text}");
            assert!(text.contains("evil"), "{format} {command:?}: {text}");
        }
    }
}

#[tokio::test]
async fn an_answer_that_no_leader_confirmed_has_a_warning() {
    let fake = FakeCoordinator::start().await;
    assert_eq!(run(&[&fake.address], &["blocklist"]).await.2, "");
    fake.server.add_metadata(netguard_proto::STALE_METADATA, "3");
    let (code, _, err) = run(&[&fake.address], &["allowlist", "list"]).await;
    assert_eq!(code, 0);
    assert!(err.starts_with("no leader confirmed this answer of coordinator 3"), "{err}");
}

#[tokio::test]
async fn decisions_are_counted_and_a_short_list_has_the_number_of_all() {
    let fake = FakeCoordinator::start().await;
    assert_eq!(run(&[&fake.address], &["blocklist", "--search", "ssh", "--count"]).await.1, "2500\n");
    assert_eq!(
        run(&[&fake.address], &["-o", "json", "blocklist", "--count"]).await.1,
        "{\n  \"count\": 2500\n}\n"
    );
    let (_, text, _) = run(&[&fake.address], &["blocklist", "--limit", "10"]).await;
    assert!(text.ends_with("(there are 2500 decisions: raise --limit to see more of them)\n"), "{text}");
}

#[tokio::test]
async fn a_misspelt_type_of_event_is_named() {
    let fake = FakeCoordinator::start().await;
    for (name, is_named) in [("decisions", true), ("decision", false)] {
        let (code, _, remarks) = run(&[&fake.address], &["events", "--type", name]).await;
        assert_eq!((code, remarks.contains("not a known type of event")), (0, is_named), "{remarks}");
    }
}

#[tokio::test]
async fn the_last_events_are_printed_oldest_first() {
    let fake = FakeCoordinator::start().await;
    for (last, expected) in [("3", ["c2", "c3", "c4"]), ("50", ["c1", "c2", "c3"])] {
        let (code, text, _) = run(&[&fake.address], &["-o", "json", "events", "--last", last]).await;
        let cursors: Vec<String> = text
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap()["cursor"].as_str().unwrap().to_owned())
            .collect();
        assert_eq!((code, &cursors[..3]), (0, &expected.map(str::to_owned)[..]));
    }
}

#[tokio::test]
async fn people_get_a_page_of_ten_thousand_hosts_and_programs_get_all() {
    use netguard_proto::v1::{Agent, ListAgentsResponse};
    let fake = FakeCoordinator::start().await;
    // The whole list has more than 4 MiB.
    fake.server.answer_agents(|_| {
        let agent = |number| Agent {
            id: format!("web-{number:04}"),
            role: "sensor".into(),
            connected: number != 7_000,
            backend: "x".repeat(500),
            ..Agent::default()
        };
        Ok(ListAgentsResponse { agents: (0..10_000).map(agent).collect(), ..Default::default() })
    });
    let (_, out, err) = run(&[&fake.address], &["hosts"]).await;
    assert!(out.lines().count() == 101 && out.lines().nth(1).unwrap().starts_with("web-7000"), "{out}{err}");
    assert!(err.contains("10000 hosts: 1 silent") && err.contains("--page 8~web-0098"), "{err}");
    let (_, out, err) = run(&[&fake.address], &["sensors", "list", "--page", "8~web-0098"]).await;
    assert!(out.lines().nth(1).unwrap().starts_with("web-0099"), "{out}{err}");
    let by_name = ["hosts", "--sort", "name", "--page", "name.web-0098~web-0098"];
    let (_, out, err) = run(&[&fake.address], &by_name).await;
    assert!(out.lines().nth(1).unwrap().starts_with("web-0099"), "{out}{err}");
    assert!(err.contains("--page name.web-0198~web-0198"), "{err}");
    for (order, page) in [("name", "8~web-0098"), ("state", "name.web-0098~web-0098")] {
        let (_, out, err) = run(&[&fake.address], &["hosts", "--sort", order, "--page", page]).await;
        assert!(out.is_empty() && err.contains("not from a list in this order"), "{out}{err}");
    }
    let (_, _, err) = run(&[&fake.address], &["hosts", "--problem", "clock_off"]).await;
    assert!(err.contains("A misspelt value matches none either"), "{err}");
    let (_, out, err) = run(&[&fake.address], &["-o", "json", "sensors"]).await;
    assert_eq!(out.matches("\"id\"").count(), 10_000, "{err}");
}
