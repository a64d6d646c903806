//! Runs a few random schedules with fixed seeds: after kills, partitions, upgrades, tampering, `flush` and
//! uninstalling, no blocked address gets through, no rule is left, and the host can always be managed.
//! `netguard-lab schedules` runs any number of schedules.

use crate::lab;
use netguard_testkit::requirements::has_root;

/// Two schedules for each backend. Together they contain every kind of step and of ending.
const COUNT: &str = "10";
const FIRST_SEED: &str = "7";

#[test]
fn schedules_leave_no_gap_and_no_rule() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } =
        lab::run(&["schedules", "--count", COUNT, "--seed", FIRST_SEED]);
    for (field, expected) in [("schedules", 10), ("failed", 0), ("gaps", 0), ("rules_left", 0)] {
        assert_eq!(figures[field], expected, "{field}");
    }
    assert!(status.success());
}
