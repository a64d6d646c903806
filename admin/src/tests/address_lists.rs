//! Lists of addresses are imported, exported and restored.

use super::{fake::FakeCoordinator, run};
use serde_json::Value;
use std::fs;

#[tokio::test]
async fn a_list_is_sent_in_batches_and_refused_lines_are_numbered() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("list.txt");
    let mut lines = "# a list\n127.0.0.1\nnot an address\n".to_owned();
    lines.extend((0..6_000_u32).map(|n| format!("{}\n", std::net::Ipv4Addr::from_bits(0xc633_0000 + n))));
    fs::write(&file, lines).unwrap();
    let file = file.to_str().unwrap();
    let line = ["-o", "json", "import", file, "--duration", "1d", "--kind", "brute_force", "--dry-run"];
    let (code, json, err) = run(&[&fake.address], &line).await;
    assert_eq!(code, 0, "{err}");
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&json["read"], &json["made"], &json["refused"]), (&6_002.into(), &6_000.into(), &2.into()));
    let refused: Vec<_> = json["refusals"].as_array().unwrap().iter().map(|r| r["line"].clone()).collect();
    assert_eq!(refused, [2, 3]);
    let sent = fake.imports();
    assert_eq!(
        sent.iter().map(|request| request.entries.len()).collect::<Vec<_>>(),
        [2_000, 2_000, 2_000, 1]
    );
    assert!(sent.iter().all(|request| request.dry_run && request.kind == "brute_force"));
    assert_eq!(sent[0].entries[1].ttl_seconds, 86_400);

    let (code, text, _) = run(&[&fake.address], &["import", file]).await;
    assert_eq!(code, 0);
    assert!(text.starts_with("6002 entries read: 6000 new") && !text.contains('\u{1b}'), "{text}");
    fs::write(file, "127.0.0.1\n").unwrap();
    assert_eq!(run(&[&fake.address], &["import", file]).await.0, 1);
    fs::write(file, "[{").unwrap();
    assert_eq!(run(&[&fake.address], &["import", file]).await.0, 2);
}

#[tokio::test]
async fn a_strict_import_with_a_refused_line_changes_nothing_and_says_so() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("list.txt");
    fs::write(&file, "203.0.113.42\n127.0.0.1\n").unwrap();
    let (code, text, err) = run(&[&fake.address], &["import", file.to_str().unwrap(), "--strict"]).await;
    assert_eq!(code, 1, "{err}");
    assert!(text.contains("1 refused (nothing was changed)") && !text.contains("dry run"), "{text}");
    assert!(fake.imports().iter().all(|request| request.dry_run));
}

#[tokio::test]
async fn an_import_reports_when_its_decisions_end_and_which_were_shortened() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("set.txt");
    fs::write(
        &file,
        "create bad hash:ip timeout 0\nadd bad 203.0.113.42 timeout 0\nadd bad 203.0.113.43 timeout 60\n",
    )
    .unwrap();
    let file = file.to_str().unwrap();
    let (code, text, _) = run(&[&fake.address], &["import", file]).await;
    assert_eq!(code, 0);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(
        lines,
        [
            "2 entries read: 2 new, 0 extended, 0 already in force, 0 refused",
            "in force until 2023-11-14 22:13:20 UTC",
            "1 of them shortened to 30d, the maximum that the policy allows (max_ttl_seconds)",
            "examples: 203.0.113.42, 203.0.113.43",
        ]
    );
    let sent = fake.imports().remove(0).entries;
    let durations: Vec<_> = sent.iter().map(|entry| (entry.ttl_seconds, entry.longest)).collect();
    assert_eq!(durations, [(0, true), (60, false)]);
    // fail2ban's action passes on a permanent ban like this.
    assert_eq!(run(&[&fake.address], &["import", file, "--duration", "-1s"]).await.0, 0);
    assert!(fake.imports()[1].entries.iter().all(|entry| entry.longest));

    fs::write(file, "").unwrap();
    let (code, _, err) = run(&[&fake.address], &["import", file]).await;
    assert_eq!((code, err.contains("the list is empty")), (2, true), "{err}");
    fs::write(file, "[]").unwrap();
    let (code, text, _) = run(&[&fake.address], &["import", file]).await;
    assert_eq!((code, text.as_str()), (0, "the list has no entries, so nothing was changed\n"));
}

#[tokio::test]
async fn a_saved_allowlist_is_restored_in_batches() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("allowlist.json");
    let entries: Vec<Value> = (0..1_001)
        .map(|n| serde_json::json!({ "prefix": format!("198.51.{}.{}", n / 256, n % 256), "reason": "partner" }))
        .chain([serde_json::json!({ "prefix": "127.0.0.0/8", "never_block": true })])
        .collect();
    fs::write(&file, serde_json::json!({ "entries": entries, "revision": 9 }).to_string()).unwrap();
    let file = file.to_str().unwrap();
    let (code, text, err) = run(&[&fake.address], &["allowlist", "add", "--from", file, "--wide"]).await;
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(text.starts_with("1001 entries read: 1001 added"), "{text}");
    let sent = fake.allowed();
    assert_eq!(sent.iter().map(|request| request.entries.len()).collect::<Vec<_>>(), [1_000, 1]);
    assert!(sent.iter().all(|request| request.wide && request.request_id.len() == 16));
    assert_eq!(sent[0].entries[0].reason, "partner");
    fs::write(file, r#"{"decisions":[]}"#).unwrap();
    let (code, _, err) = run(&[&fake.address], &["allowlist", "add", "--from", file]).await;
    assert_eq!((code, err.contains("contains no allowlist")), (2, true), "{err}");
}

#[tokio::test]
async fn an_export_contains_every_block_if_the_clock_of_this_host_is_ahead() {
    let fake = FakeCoordinator::start().await;
    fake.answer_in_past();
    let (code, list, err) = run(&[&fake.address], &["export", "--format", "ipset"]).await;
    assert_eq!(code, 0, "{err}");
    // The blocks last for another 14,400 seconds, less the time that the test takes.
    let blocks = list
        .lines()
        .filter(|line| line.starts_with("add netguard-list4-new 203.") && line.contains(" timeout 1"));
    assert_eq!(blocks.count(), 2_500);
}

#[tokio::test]
async fn added_entries_end_by_the_clock_of_the_cluster() {
    let fake = FakeCoordinator::start().await;
    fake.answer_in_past();
    let (code, _, err) = run(&[&fake.address], &["allowlist", "add", "198.51.100.20", "--ttl", "1h"]).await;
    assert_eq!(code, 0, "{err}");
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("list.csv");
    fs::write(&file, "ip,until\n198.51.100.21,2023-11-14T19:13:20Z\n").unwrap();
    let file = file.to_str().unwrap();
    for line in [&["allowlist", "add", "--from", file][..], &["import", file]] {
        let (code, text, err) = run(&[&fake.address], line).await;
        assert_eq!(code, 0, "{text}{err}");
    }
    // An hour, less the time that the test takes.
    let hour = 3_000..=3_610;
    for request in fake.allowed() {
        let left = (request.entries[0].expires_at / 1_000_000).saturating_sub(FakeCoordinator::PAST);
        assert!(hour.contains(&left), "{request:?}");
    }
    assert_eq!(fake.allowed().len(), 2);
    assert!(hour.contains(&fake.imports()[0].entries[0].ttl_seconds), "{:?}", fake.imports());
}
