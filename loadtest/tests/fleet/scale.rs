//! `netguard-lab fleet` with few hosts.

use crate::lab;
use netguard_testkit::requirements::has_root;
use serde_json::json;

/// Runs the command with these options, and requires that all its checks hold and had something to check.
pub(crate) fn assert_holds(options: &str) {
    if !has_root() {
        return;
    }
    let command = format!("fleet --idle-seconds 1 --patience 600 {options}");
    let lab::Finished { status, figures, .. } = lab::run(&command.split(' ').collect::<Vec<_>>());

    let results = ["failed", "ok", "sums_equal", "attack_found", "events_lost"].map(|name| &figures[name]);
    assert_eq!(json!(results), json!([[], true, true, true, 0]));
    for name in ["judged", "decisions", "digests_compared", "events"] {
        assert!(figures[name].as_u64() > Some(0), "{name}");
    }
    assert!(status.success());
}

#[test]
fn a_small_fleet_decides_a_botnet_as_one() {
    assert_holds("--hosts 10 --seconds 2 --preload 50 --content 4 --attack spray");
}
