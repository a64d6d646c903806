//! Tests the short form of `make shop`: buyers, and attackers that are visible only in the logs of the hosts.

use crate::lab;
use netguard_testkit::requirements::{can_run, has_root};
use serde_json::Value;
use std::path::Path;

/// Each attack with the expected verb.
const EXPECTED: &[(&str, &str)] = &[
    ("stolen passwords", "block"),
    ("scraper", "throttle"),
    ("injections inside TLS", "block"),
    ("SSH password guessing", "block"),
    ("framing a buyer", "block"),
];

#[test]
fn attackers_visible_only_in_logs_are_stopped_and_all_buyers_served() {
    if !has_root() {
        return;
    }
    let locust = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/locust/bin/locust");
    if !can_run(locust.exists(), "Locust is missing: run scripts/setup/install-shop.sh") {
        return;
    }
    let locust = locust.to_str().unwrap();
    let arguments = ["shop", "--buyers", "30", "--quiet-seconds", "5", "--locust", locust];
    let lab::Finished { status, figures: result, .. } = lab::run(&arguments);

    assert_eq!(result["ok"], true, "a check of the demonstration failed");
    assert!(status.success());
    let attacks = result["attacks"].as_array().unwrap();
    let stopped: Vec<_> = attacks
        .iter()
        .map(|attack| [&attack["name"], &attack["verb"]].map(|text| text.as_str().unwrap()))
        .collect();
    assert_eq!(stopped, EXPECTED.iter().map(|(name, verb)| [*name, *verb]).collect::<Vec<_>>());
    for attack in attacks {
        assert_eq!(attack["hosts_enforced"], 3, "{attack}");
        assert!(attack["log_line"].as_str().is_some_and(|line| !line.is_empty()), "{attack}");
    }
    assert_eq!(
        (&result["buyers"]["buyers"], &result["buyers"]["failed"]),
        (&Value::from(30), &Value::from(0))
    );
    assert!(result["buyers"]["requests"].as_u64().unwrap() > 200);
}
