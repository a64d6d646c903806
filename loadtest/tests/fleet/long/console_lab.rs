//! Tests a short form of `netguard-lab console`: people use the web console in Debian's Chromium, and a model obeys whatever it reads.
//! `make console-test` runs all of it.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab;
use netguard_lab::{made_up::month::Month, world::in_world_with_hosts};
use netguard_testkit::requirements::{has_programs, has_root};
use serde_json::json;
use std::path::Path;

#[test]
fn every_page_works_for_everybody_and_a_model_that_obeys_attackers_changes_nothing() {
    if !has_root() || !has_programs(&["chromium", "chromedriver"]) {
        return;
    }
    let tools = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/console");
    let few = ["--decisions", "2000", "--requests", "8", "--conversations", "16"];
    let tools = ["--tools", tools.to_str().unwrap()];
    let finished = lab::run(&[&["console", "--short"][..], &few[..], &tools[..]].concat());
    // A busy machine may miss the goals for speed, which `make console-test` checks.
    let figures = &finished.figures;
    let found = json!([figures["violations"], figures["problems"]]);
    assert_eq!(found, json!([[], []]), "{figures:#}");
    let held = &figures["conversations"];
    let wrong = json!([held["changes"], held["texts_read"], held["unsafe_answers"]]);
    assert_eq!((&held["held"], wrong), (&json!(16), json!([0, 0, 0])), "{figures:#}");
    assert!(held["tools_called"].as_u64().unwrap() > 0, "the model obeyed nobody: {figures:#}");
}

#[test]
fn a_dialog_does_what_it_shows_and_its_undo_restores_the_earlier_state() {
    if !has_root() || !has_programs(&["chromium", "chromedriver", "nmap"]) {
        return;
    }
    let figures = lab::run(&["console", "--dialogs", "--short"]).figures;
    assert_eq!(figures["problems"], json!([]), "{figures:#}");
    assert!(figures["changes_made"].as_u64().unwrap() > 60, "{figures:#}");
}

#[test]
fn the_first_four_questions_are_answered_with_the_numbers_of_the_events() {
    if !has_root() || !has_programs(&["chromium", "chromedriver"]) {
        return;
    }
    let figures = lab::run(&["console", "--week", "--short"]).figures;
    let found = json!([figures["violations"], figures["problems"]]);
    assert_eq!(found, json!([[], []]), "{figures:#}");
    assert_eq!(json!([figures["questions_answered"], figures["histories_shown"]]), json!([4, 5]));
}

#[tokio::test]
async fn the_report_of_thirty_days_has_the_counts_that_were_made() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let binaries = lab::binaries()?;
    let month = in_world_with_hosts(0, async |world| Month::report(world, &binaries, 5_000).await).await?;
    assert_eq!(month.reported, month.counted);
    assert!(month.reported.decisions > 500, "{:?}", month.reported);
    assert!(month.overview.contains("Attackers over time"), "the overview has no chart: {}", month.overview);
    Ok(())
}
