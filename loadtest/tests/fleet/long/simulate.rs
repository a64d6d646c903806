//! Whole clusters of real coordinators on a simulated network, disk and clock.

#![allow(clippy::unwrap_used, reason = "a panic here is the report")]

use crate::lab;
use serde_json::Value;

#[test]
fn fifty_simulated_clusters_keep_every_invariant_and_each_planted_fault_is_found() {
    let run = lab::run(&["simulate", "--seeds", "50"]);
    assert!(run.status.success(), "{}", run.figures);
    assert_eq!((&run.figures["seeds"], &run.figures["violations"]), (&Value::from(50), &Value::from(0)));
    assert_eq!(run.figures["mutants"], run.figures["mutants_caught"]);
    for struck in ["operations", "crashes", "partitions", "leader_changes", "mutants"] {
        assert!(run.figures[struck].as_u64().unwrap() > 0, "{struck}: {}", run.figures);
    }
}

#[test]
fn a_seed_always_gives_the_same_run() {
    let report = || lab::run(&["simulate", "--here", "--seed", "7"]).figures;
    let (first, second) = (report(), report());
    assert_eq!(first["timeline"], second["timeline"]);
    assert_ne!(first["digest"], Value::Null);
    assert_eq!(first, second);
}

/// Runs a seed that once showed a fault.
fn assert_no_violation(seed: &str) {
    let run = lab::run(&["simulate", "--seeds", "1", "--seed", seed, "--without-planted-faults"]);
    assert!(run.status.success(), "seed {seed}: {}", run.figures);
    assert_eq!((&run.figures["seeds"], &run.figures["violations"]), (&Value::from(1), &Value::from(0)));
}

#[test]
fn a_leader_that_learns_of_a_newer_vote_just_before_it_sends_a_snapshot_keeps_running() {
    assert_no_violation("557");
}

#[test]
fn a_former_leader_that_starts_alone_with_a_wrong_clock_ends_no_decision() {
    assert_no_violation("1131");
    assert_no_violation("1836");
}
