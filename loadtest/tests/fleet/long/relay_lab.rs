//! Tests short forms of `netguard-lab outputs` and `netguard-lab alerts`, with the systems that Debian has. `make
//! relay-test` runs all of it.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab;
use netguard_testkit::requirements::{can_run, has_root};
use serde_json::Value;

/// Runs a command and returns its figures, or `None` if it cannot run here.
fn run(arguments: &[&str]) -> Option<Value> {
    has_root().then(|| lab::run(arguments).figures)
}

#[test]
fn debians_systems_get_every_event_once() {
    let Some(figures) = run(&["outputs", "--to", "influxdb,splunk,syslog,valkey,webhook"]) else { return };
    assert_eq!(figures["ok"], true, "{figures}");
    let not_run = &figures["not_run"];
    if can_run(
        not_run.as_array().unwrap().is_empty(),
        format!("{not_run}: run scripts/peers/relay.sh debian"),
    ) {
        assert_eq!(figures["outputs"].as_array().unwrap().len(), 5, "{figures}");
    }
}

#[test]
fn people_get_one_message_about_many_attackers() {
    let Some(figures) = run(&["alerts", "--alerts", "45", "--outage", "0s", "--attackers", "2000"]) else {
        return;
    };
    assert_eq!(figures["storm"]["messages"], 1, "{figures}");
}

#[test]
fn no_event_is_lost_while_relays_leaders_and_targets_fail() {
    let Some(figures) =
        run(&["outputs", "--to", "elasticsearch,otlp,syslog,valkey,webhook", "--faults", "--seeds", "3"])
    else {
        return;
    };
    // The number of repeated events also depends on the load of the machine. `make relay-test` checks it.
    assert_eq!((&figures["seeds"], &figures["lost"]), (&Value::from(3), &Value::from(0)), "{figures}");
}
