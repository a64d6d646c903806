//! Runs the benchmark of the firewalls with few entries. Every part of it must run, every firewall must
//! conform, and no blocked address may get through during a synchronisation. Speed targets are only checked
//! by `netguard-lab responders` itself.

use crate::lab;
use netguard_testkit::requirements::has_root;

#[test]
fn every_firewall_conforms_and_blocks_while_it_is_synchronised() {
    if !has_root() {
        return;
    }
    let arguments = ["responders", "--entries", "2000", "--rounds", "10", "--repairs", "1"];
    let lab::Finished { stdout, figures, .. } = lab::run(&arguments);
    let backends = figures["backends"].as_array().unwrap();
    let names: Vec<_> = backends.iter().map(|backend| backend["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["nftables", "iptables-nft", "iptables-legacy", "firewalld", "ufw", "memory"]);
    for backend in backends {
        assert_eq!(backend["conformance"], "pass", "{backend}");
        let is_repaired = backend["drift_repair_ms"].is_f64();
        assert_eq!(is_repaired, backend["name"] != "memory", "{backend}");
    }
    assert!(!stdout.contains("got through\n"), "a blocked address got through");
}
