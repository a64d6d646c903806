//! What people type who know other products, and what long work shows.

use super::{fake::FakeCoordinator, run};
use crate::args::Cli;
use clap::{CommandFactory as _, Parser as _};
use netguard_proto::v1;
use std::fs;

#[test]
fn the_help_has_every_command_once_and_the_daily_ones_first() {
    let help = Cli::command().render_help().to_string();
    assert!(help.contains("<COMMAND>\n\nEvery day:\n  status "), "{help}");
    for command in Cli::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        let names = help.lines().filter_map(|line| line.strip_prefix("  ")?.split([' ', ',']).next());
        assert_eq!(names.filter(|name| *name == command.get_name()).count(), 1, "{command} in GROUPS");
    }
}

#[test]
fn other_words_mean_the_same() {
    let parsed = |line: &str| format!("{:?}", Cli::try_parse_from(line.split(' ')).unwrap());
    for (typed, meant) in [
        ("x ban ::2 --for 4h", "x block ::2 --ttl 4h"),
        ("x unban ::2", "x unblock ::2"),
        ("x decisions --count", "x blocklist --count"),
        ("x whitelist add ::2 --duration 1d", "x allowlist add ::2 --ttl 1d"),
        ("x alerts ack 7 --ttl 1h", "x alerts acknowledge 7 --for 1h"),
        ("x import - --for 1d", "x import - --duration 1d"),
    ] {
        assert_eq!(parsed(typed), parsed(meant));
    }
}

#[tokio::test]
async fn a_noun_alone_lists() {
    let fake = FakeCoordinator::start().await;
    for noun in ["allowlist", "token", "bouncers", "content", "decisions", "hosts"] {
        let alone = run(&[&fake.address], &["-o", "json", noun]).await;
        assert_eq!(alone.0, 0, "{alone:?}");
        assert_eq!(alone, run(&[&fake.address], &["-o", "json", noun, "list"]).await);
    }
}

#[tokio::test]
async fn a_prefix_is_blocked_around_allowed_addresses() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("ListAllowlist", |()| {
        let entry = |prefix: &str| v1::AllowlistEntry { prefix: prefix.into(), ..Default::default() };
        Ok(v1::ListAllowlistResponse {
            entries: vec![entry("192.0.2.32/27"), entry("::1")],
            ..Default::default()
        })
    });
    assert_eq!(run(&[&fake.address], &["block", "192.0.2.33", "--except-allowed"]).await.0, 1);
    assert_eq!(run(&[&fake.address], &["block", "192.0.2.0/24", "--except-allowed"]).await.0, 0);
    let blocked: Vec<_> = fake.blocks().into_iter().map(|block| block.prefix).collect();
    assert_eq!(blocked, ["192.0.2.128/25", "192.0.2.64/26", "192.0.2.0/27"]);
}

#[tokio::test]
async fn a_long_import_is_one_row_of_the_audit_trail() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("ListAudit", |request: v1::ListAuditRequest| {
        let commits = [("ann", 1000), ("ann", 1000), ("ann", 7), ("ann", 1000), ("bob", 1)];
        let entries = (1..).zip(commits).map(|(number, (actor, count))| v1::AuditEntry {
            number,
            actor: actor.into(),
            action: "import".into(),
            subject: format!("block of {count} entries"),
            outcome: format!("imported ({count} made, 0 refused)"),
            ..Default::default()
        });
        Ok(v1::ListAuditResponse {
            entries: entries.filter(|it| it.number > request.after).collect(),
            ..Default::default()
        })
    });
    let (_, text, _) = run(&[&fake.address], &["audit", "--last", "3"]).await;
    assert!(text.contains("2007 entries  imported (2007 made, 0 refused), numbers 1 to 3"), "{text}");
    assert_eq!(text.lines().count(), 4, "{text}");
    assert_eq!(run(&[&fake.address], &["-o", "json", "audit"]).await.1.matches("\"import\"").count(), 5);
}

#[tokio::test]
async fn an_import_names_its_rollout_and_waiting_fails_if_that_is_reverted() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("Import", |()| Ok(v1::ImportResponse { made: 1, ..Default::default() }));
    let mut states = [None, Some("canary"), Some("canary"), Some("reverted")].into_iter();
    fake.server.answer("ListRollouts", move |()| {
        let rollout =
            |state: &str| v1::Rollout { id: 7, state: state.into(), decisions: 1, ..Default::default() };
        Ok(v1::ListRolloutsResponse {
            rollouts: states.next().flatten().map(rollout).into_iter().collect(),
            revision: 1,
        })
    });
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "192.0.2.7\n").unwrap();
    let (_, text, _) = run(&[&fake.address], &["import", file.path().to_str().unwrap()]).await;
    assert!(text.contains("`netguard rollouts wait 7`"), "{text}");
    let (code, text, _) = run(&[&fake.address], &["rollouts", "wait", "7"]).await;
    assert!(code == 1 && text.contains("reverted"), "{text}");
}

#[tokio::test]
async fn waiting_for_a_training_ends_with_it() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("TrainModel", |()| Ok(()));
    let mut training = true;
    fake.server.answer("ListModels", move |()| {
        Ok(v1::ListModelsResponse { training: std::mem::take(&mut training), ..Default::default() })
    });
    let (code, text, _) = run(&[&fake.address], &["-o", "json", "models", "train", "--wait"]).await;
    assert_eq!(
        (code, &serde_json::from_str::<serde_json::Value>(&text).unwrap()["training"]),
        (0, &false.into())
    );
}

#[tokio::test]
async fn a_difference_is_that_of_the_policies_as_they_would_be_applied() {
    let fake = FakeCoordinator::start().await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let deep = format!("kinds: {}{}", "[".repeat(100_000), "]".repeat(100_000));
    for (policy, expected_code, expected) in [
        ("act_score: 100", 0, "no difference"),
        ("mode: SIMULATE\nact_score: '100'", 0, "no difference"),
        ("", 2, "is empty"),
        (deep.as_str(), 2, "levels deep"),
        ("act_score: 100\nmax_ttl_seconds: 3200000000", 2, ":2: max_ttl_seconds takes"),
    ] {
        fs::write(&file, policy).unwrap();
        let (code, text, err) =
            run(&[&fake.address], &["policy", "diff", file.path().to_str().unwrap()]).await;
        assert!(code == expected_code && format!("{text}{err}").contains(expected), "{text}{err}");
    }
}
