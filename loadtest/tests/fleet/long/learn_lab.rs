//! `netguard-lab learn` with small sizes.

use crate::lab;
use netguard_testkit::requirements::samples;
use serde_json::Value;

fn holds(subjects: &str, further: &[&str]) -> Value {
    let lab::Finished { status, figures, .. } =
        lab::run(&[&["learn", "--quick", "--only", subjects], further].concat());
    assert!(status.success() && figures["ok"] == true, "{figures}");
    assert!(subjects.split(',').all(|subject| figures[subject].is_object()), "{figures}");
    figures
}

#[test]
fn a_training_yields_a_file_that_sensors_load() {
    holds("training", &[]);
}

#[test]
fn a_first_week_ends_with_an_explained_alert_and_no_block() {
    holds("week", &[]);
}

#[test]
fn models_raise_no_alarm_in_ordinary_captures_and_rank_public_attacks() {
    if let Some(flows) = samples("flows") {
        let figures = holds("kdd,ranking,traffic", &["--data", &flows.join("..").display().to_string()]);
        assert!(figures["kdd"]["clean"]["together"]["auc"].as_f64() > Some(0.95), "{figures}");
    }
}
