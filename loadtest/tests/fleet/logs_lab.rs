//! Tests short forms of the commands of `netguard-lab logs` that need no other program to compare with. `make
//! logs-test` runs all of them in full.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab;
use netguard_testkit::requirements::has_root;
use serde_json::Value;

/// Runs a command and returns its figures, or `None` if it cannot run here.
fn run(arguments: &[&str]) -> Option<Value> {
    if !has_root() {
        return None;
    }
    Some(lab::run(&[&["logs"], arguments].concat()).figures)
}

#[test]
fn one_refused_login_on_each_host_leads_to_one_decision_although_its_coordinator_is_killed() {
    let Some(figures) = run(&["fleet", "--hosts", "8", "--within", "35s"]) else { return };
    assert_eq!(figures["ok"], true, "{figures}");
    let killed: Vec<_> =
        figures["attackers"].as_array().unwrap().iter().map(|one| &one["counter_killed"]).collect();
    assert_eq!(killed, [false, true]);
}

#[test]
fn no_line_is_lost_while_logs_are_rotated_and_the_sensor_is_killed() {
    let Some(figures) = run(&["rotate", "--rotations", "130", "--kills", "5"]) else { return };
    // How many lines are counted twice after a kill depends on the load of the machine. `make logs-test` checks it.
    let found = (&figures["lost"], &figures["repeated_by_rotations"]);
    assert_eq!(found, (&Value::from(0), &Value::from(0)), "{figures}");
}

#[test]
fn attacks_in_an_access_log_are_enforced_on_all_hosts() {
    // A busy machine may miss the goal for the latency, which `make logs-test` checks.
    let Some(figures) = run(&["latency", "--attackers", "5", "--crowdsec-attackers", "0"]) else { return };
    assert_eq!((&figures["hosts"], &figures["attackers"]), (&Value::from(4), &Value::from(5)));
}
