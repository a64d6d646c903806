//! Commands that change decisions, agents, keys or content.

use super::{fake::FakeCoordinator, run};
use netguard_core::content::{Bundle, ContentDigest};
use serde_json::Value;
use std::fs;

#[tokio::test]
async fn a_block_prints_the_decision_with_each_time_in_both_forms() {
    let fake = FakeCoordinator::start().await;
    let line = ["-o", "json", "block", "203.0.113.7", "--ttl", "4h", "--reason", "mail log"];
    let (code, json, _) = run(&[&fake.address], &line).await;
    assert_eq!(code, 0);
    let json: Value = serde_json::from_str(&json).unwrap();
    let decision = &json["decisions"][0];
    assert_eq!(decision["target"], "203.0.113.7");
    assert_eq!(decision["id"], "000102030405060708090a0b0c0d0e0f");
    assert_eq!(decision["expires_at"], "2023-11-14T22:13:20.123456Z");
    assert_eq!(decision["expires_at_us"], 1_700_000_000_123_456_u64);
    assert_eq!(decision["first_packet_at"], Value::Null);
    let request = fake.blocks().remove(0);
    assert_eq!(
        (request.prefix.as_str(), request.ttl_seconds, request.request_id.len()),
        ("203.0.113.7", 14_400, 16)
    );

    let (code, _, err) = run(&[&fake.address], &["block", "010.0.0.1"]).await;
    assert_eq!((code, fake.blocks().len()), (2, 1), "{err}");
    let (code, _, err) = run(&[&fake.address], &["block", "127.0.0.1"]).await;
    assert_eq!(code, 1);
    assert!(err.contains("refused: loopback is never blocked"), "{err}");
}

#[tokio::test]
async fn a_preview_shows_whom_a_block_would_affect_and_blocks_nobody() {
    let fake = FakeCoordinator::start().await;
    let (code, text, err) = run(&[&fake.address], &["block", "203.0.113.0/24", "--preview"]).await;
    assert_eq!((code, err.as_str(), fake.blocks().len()), (0, "", 0));
    for expected in [
        "Nothing was changed",
        "Enforced by 12 hosts, first web-1",
        "It would stop 3 addresses that communicated with your hosts, since 2023-11-14 22:13:20 UTC",
        "203.0.113.9",
        "70 decisions about the same addresses would stay in force, of which these are 1",
        "To take it back: netguard undo",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains(['\u{1b}', '\u{202e}']), "{text:?}");
    let (code, text, err) = run(&[&fake.address], &["--preview", "block", "127.0.0.1"]).await;
    assert_eq!((code, text.as_str(), err.as_str()), (1, "", "refused: loopback is never blocked\n"));
}

#[tokio::test]
async fn every_command_with_a_preview_sends_only_that() {
    let fake = FakeCoordinator::start().await;
    let commands: [&[&str]; 24] = [
        &["block", "203.0.113.7"],
        &["unblock", "203.0.113.7"],
        &["allowlist", "add", "203.0.113.7"],
        &["allowlist", "remove", "203.0.113.7"],
        &["rollouts", "promote", "7"],
        &["rollouts", "revert", "7"],
        &["alerts", "acknowledge", "7"],
        &["alerts", "resolve", "7", "--as", "real"],
        &["alerts", "silence", "--host", "web-1", "--for", "2h", "--reason", "disk"],
        &["alerts", "unsilence", "7"],
        &["people", "add", "alice", "--role", "owner"],
        &["people", "disable", "alice"],
        &["people", "remove", "alice"],
        &["people", "sign-out", "alice"],
        &["api-tokens", "revoke", "backup", "--person", "alice"],
        &["token", "revoke", "00000000000000ff"],
        &["bouncers", "delete", "web-1"],
        &["sensors", "revoke", "web-1"],
        &["consoles", "revoke", "console-1"],
        &["admins", "revoke", "bob", "--role", "admin:viewer"],
        &["content", "promote", "shop"],
        &["content", "rollback", "shop"],
        &["content", "remove", "shop"],
        &["relays", "revoke", "relay-1"],
    ];
    for command in commands {
        let (code, text, err) = run(&[&fake.address], &[command, &["--preview"]].concat()).await;
        assert!(code == 0 && text.starts_with("Nothing was changed"), "{command:?}: {text}{err}");
    }
    assert_eq!((fake.previews().len(), fake.blocks().len()), (commands.len(), 0));
    run(&[&fake.address], &["policy", "set", "mode=enforce", "--preview"]).await;
    let applied = fake.server.requests::<netguard_proto::v1::ApplyPolicyRequest>("ApplyPolicy");
    assert!(matches!(&applied[..], [request] if request.dry_run), "{applied:?}");
    for command in [
        &["unblock", "--sensor", "web-1", "--yes"][..],
        &["api-tokens", "create", "backup", "--person", "alice"],
        &["policy", "rollback"],
        &["status"],
    ] {
        let (code, text, err) = run(&[&fake.address], &[command, &["--preview"]].concat()).await;
        assert_eq!((code, text.as_str()), (2, ""), "{command:?}: {err}");
    }
}

#[tokio::test]
async fn a_prefix_with_host_bits_is_answered_with_the_two_likely_ones() {
    let fake = FakeCoordinator::start().await;
    for (typed, prefix, address) in [
        ("192.0.2.77/28", "192.0.2.64/28", "192.0.2.77"),
        ("2001:db8::77/64", "2001:db8::/64", "2001:db8::77"),
    ] {
        let (code, _, err) = run(&[&fake.address], &["allowlist", "add", typed]).await;
        let wanted = format!("did you mean {prefix}, or {address} alone?\n");
        assert!(code == 2 && err.starts_with(&format!("`{typed}`")) && err.ends_with(&wanted), "{err}");
    }
}

#[tokio::test]
async fn lifted_decisions_are_not_shown_as_enforced() {
    let fake = FakeCoordinator::start().await;
    let (code, text, _) = run(&[&fake.address], &["unblock", "203.0.113.7"]).await;
    assert_eq!(code, 0);
    assert!(text.contains("unblocked") && !text.contains("enforced"), "{text}");
}

#[tokio::test]
async fn selected_decisions_are_shown_first_and_lifted_together_with_yes() {
    let fake = FakeCoordinator::start().await;
    let (code, text, err) = run(&[&fake.address], &["unblock", "--origin", "admin"]).await;
    assert_eq!((code, text.lines().count(), fake.unblocks().len()), (2, 2_501, 0));
    assert_eq!(err, "nothing was unblocked yet: add --yes to remove these 2500 decisions\n");
    let (code, text, _) =
        run(&[&fake.address], &["unblock", "--origin", "admin", "--yes", "--reason", "mistake"]).await;
    assert_eq!(
        (code, text.lines().next()),
        (0, Some("2000 decisions removed")),
        "one batch had already ended"
    );
    let requests = fake.unblocks();
    assert_eq!(
        (requests.len(), requests[0].what.as_str(), requests[0].reason.as_str()),
        (5, "000102030405060708090a0b0c0d0e0f", "mistake")
    );
    let (code, _, err) = run(&[&fake.address], &["unblock", "--since", "1h", "--yes"]).await;
    assert_eq!((code, err.as_str()), (0, "no decision matches, so there is nothing to unblock\n"));
}

#[tokio::test]
async fn decisions_of_the_last_hour_are_selected_by_the_clock_of_the_cluster() {
    let fake = FakeCoordinator::start().await;
    let select = async || run(&[&fake.address], &["unblock", "--since", "1h"]).await;
    let (code, _, err) = select().await;
    assert_eq!((code, err.as_str()), (0, "no decision matches, so there is nothing to unblock\n"));
    // The decisions were made at this time, years ago by the clock of this host.
    fake.answer_in_past();
    let (code, text, err) = select().await;
    assert_eq!(err, "nothing was unblocked yet: add --yes to remove these 2500 decisions\n");
    assert!(code == 2 && !text.contains("expired"), "{}", text.lines().take(3).collect::<String>());
}

#[tokio::test]
async fn a_dry_run_lists_the_agents_that_would_be_removed() {
    let fake = FakeCoordinator::start().await;
    let (_, text, _) = run(&[&fake.address], &["agents", "prune", "--dry-run"]).await;
    assert!(text.starts_with("1 agent would be removed") && text.contains("web-9"), "{text}");
    assert_eq!(
        run(&[&fake.address], &["agents", "prune"]).await.1.trim(),
        "no agent has been gone for long enough to be removed"
    );
}

#[tokio::test]
async fn standard_output_contains_only_the_token() {
    let fake = FakeCoordinator::start().await;
    let (code, out, err) = run(&[&fake.address], &["token", "create", "--role", "sensor"]).await;
    assert_eq!((code, out.as_str()), (0, "ngj1.the.whole.token\n"));
    assert!(err.contains("00000000000000ff"));
}

#[tokio::test]
async fn standard_output_contains_only_the_key_of_a_bouncer() {
    let fake = FakeCoordinator::start().await;
    let (code, out, err) = run(&[&fake.address], &["bouncers", "add", "web-1"]).await;
    assert_eq!((code, out.as_str()), (0, "c0ffee\n"));
    assert!(err.contains("only once"), "{err}");
}

#[tokio::test]
async fn standard_output_contains_only_the_link_of_a_new_person() {
    let fake = FakeCoordinator::start().await;
    let add = async || run(&[&fake.address], &["people", "add", "alice", "--role", "owner"]).await;
    let (code, out, err) = add().await;
    assert_eq!((code, out.as_str()), (0, "/ui/link/ngl_x\n"), "no console is known yet");
    assert!(err.contains("only once") && err.contains("no console has connected"), "{err}");
    fake.answer_in_detail();
    assert_eq!(add().await.1, "https://netguard.example.org/ui/link/ngl_x\n");
}

#[tokio::test]
async fn standard_output_contains_only_an_api_token() {
    let fake = FakeCoordinator::start().await;
    let create = ["api-tokens", "create", "backup", "--person", "alice"];
    let (code, out, err) = run(&[&fake.address], &create).await;
    assert_eq!((code, out.as_str()), (0, "nga_x\n"));
    assert!(err.contains("only once"), "{err}");
}

#[tokio::test]
async fn people_are_listed_with_how_they_sign_in() {
    let fake = FakeCoordinator::start().await;
    let (code, text, _) = run(&[&fake.address], &["people"]).await;
    assert!(code == 0 && text.contains("alice") && !text.contains('\u{1b}'), "{text:?}");
    let (_, text, _) = run(&[&fake.address], &["people", "role", "alice", "viewer"]).await;
    assert_eq!(text, "alice has the role admin:viewer\n");
}

#[tokio::test]
async fn a_pack_is_sent_as_a_bundle_and_shown_with_the_sensors_that_cannot_use_it() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("Shop.yaml");
    fs::write(&file, "patterns: []").unwrap();
    let (code, _, err) = run(&[&fake.address], &["content", "add", file.to_str().unwrap()]).await;
    assert_eq!(code, 0, "{err}");
    let (header, data) = fake.contents().remove(0);
    assert_eq!((&*header.name, &*header.content_type), ("shop", "web-patterns"));
    assert_eq!((header.size, header.sha256), (data.len() as u64, ContentDigest::of(&data).0.to_vec()));
    let bundle = Bundle::parse(&data).unwrap();
    assert_eq!(bundle.files().collect::<Vec<_>>(), [("shop.yaml", &b"patterns: []"[..])]);

    let (_, shown, _) = run(&[&fake.address], &["content", "show", "shop"]).await;
    for expected in ["web-2", "canary", "1840", "off: shop.yaml:3: unknown field"] {
        assert!(shown.contains(expected), "{expected} is missing: {shown}");
    }
    assert!(!shown.contains('\u{1b}'), "{shown:?}");
}

#[tokio::test]
async fn a_backup_that_cannot_be_written_is_named_in_the_error() {
    let fake = FakeCoordinator::start().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("missing/netguard.backup");
    let (code, _, err) = run(&[&fake.address], &["snapshot", "save", file.to_str().unwrap()]).await;
    assert!(code != 0 && err.contains("missing/netguard.backup"), "{code} {err}");
}
