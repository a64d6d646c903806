//! Tests the most important function end to end: `netguard-lab demo --enforce` with real daemons, real
//! attacks and a killed leader.

use crate::lab;
use netguard_testkit::requirements::has_root;
use serde_json::Value;

/// The expected verbs of each attack.
const EXPECTED: &[(&str, &[&str])] = &[
    ("port_scan", &["block"]),
    ("port_scan", &["throttle"]),
    ("port_sweep", &["throttle", "block"]),
    ("brute_force", &["block"]),
    ("syn_flood", &["shield"]),
];

#[test]
fn every_attack_is_stopped_on_all_hosts_and_the_innocent_client_is_served() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures: result, .. } = lab::run(&["demo", "--enforce"]);

    assert_eq!(result["ok"], true, "a check of the demonstration failed");
    assert!(status.success());
    assert_eq!((&result["coordinators"], &result["hosts"]), (&Value::from(3), &Value::from(4)));
    assert_eq!(result["leader_killed"], true);
    let attacks = result["attacks"].as_array().unwrap();
    assert_eq!(attacks.len(), EXPECTED.len());
    for (attack, (kind, verbs)) in attacks.iter().zip(EXPECTED) {
        assert_eq!(attack["kind"], *kind, "{attack}");
        let verb = attack["verb"].as_str().unwrap();
        assert!(verbs.contains(&verb), "{attack}");
        assert_eq!(attack["hosts_enforced"], 4, "{attack}");
        assert!(attack["first_packet_to_decision_ms"].is_f64(), "{attack}");
        let delays = &attack["decision_to_enforced_ms"];
        let [min, p50, max] = ["min", "p50", "max"].map(|name| delays[name].as_f64().unwrap());
        assert!(min <= p50 && p50 <= max, "{attack}");
        if verb == "block" {
            assert_eq!(attack["packets_after"], 0, "{attack}");
        }
    }
    assert!(result["innocent"]["requests"].as_u64().unwrap() > 400);
    assert_eq!(result["innocent"]["failed"], 0);
    assert_eq!(result["attackers_shown"], 4, "the overview counts each source but the spoofed ones");
    assert_eq!(result["decoy_hosts_enforced"], 4);
    assert!(result["listed_alert"].as_str().unwrap().contains("botnet-servers"), "{result}");
    assert!(result["mail"].as_str().unwrap().contains("Port scan on host-"), "{}", result["mail"]);
}
