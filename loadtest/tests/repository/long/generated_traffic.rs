//! Judges generated traffic: attacks of every kind are found from their thresholds on, and ordinary traffic
//! that resembles them leads to no decision.

use netguard_core::kind::Kind;
use netguard_lab::evaluate::{GeneratedResults, evaluate_generated};
use std::{path::Path, sync::LazyLock};

/// The results, which all tests here share.
static RESULTS: LazyLock<GeneratedResults> = LazyLock::new(evaluate_generated);

/// Returns the percentage of the attempts reaching the threshold of a kind that must be found. For all kinds
/// together it is 95.
fn required_percent(kind: &str) -> usize {
    match kind {
        // If a capture contains only one direction, half-open connections only count from twice the threshold.
        "syn_flood" => 80,
        _ => 90,
    }
}

/// Checks that enough attempts reaching the threshold were found, and that no innocent source was named.
fn check_kind(kind: &str) {
    let figures =
        RESULTS.kinds.get(kind).unwrap_or_else(|| panic!("there is no generated traffic for {kind}"));
    let (made, found) = (figures.reached.made, figures.reached.found);
    assert!(made > 0, "no attack of {kind} reaches its threshold");
    assert!(
        found * 100 >= made * required_percent(kind),
        "{kind}: {found} of {made} were found\n{}",
        figures.missed.join("\n")
    );
    assert!(figures.alarms.is_empty(), "false alarms for {kind}:\n{}", figures.alarms.join("\n"));
}

macro_rules! kinds {
    ($($kind:ident),* $(,)?) => {
        $(#[test] fn $kind() { check_kind(stringify!($kind)); })*

        /// Kinds with a separate test.
        const TESTED: &[&str] = &[$(stringify!($kind)),*];
    };
}

kinds! {
    syn_flood, udp_flood, icmp_flood, amplification, tcp_reflection, http_flood, slow_http, dhcp_flood, port_scan,
    port_sweep, host_sweep, arp_scan, protocol_scan, service_probe, brute_force, password_spray, web_sqli, web_xss,
    web_path_traversal, web_rce, web_scan, web_attack, beacon, dns_tunnel, icmp_tunnel, exfiltration, arp_spoof, anomaly,
}

/// The lab writes and reads each record as sensors and coordinators do, before it judges it.
#[test]
fn every_kind_travels_from_its_detector_through_the_encoding_to_the_judge() {
    let running = crate::guarantees::running_tests();
    for kind in Kind::BUILT_IN {
        // These need a feed, a decoy, a model or a fleet, and are tested with running programs.
        let test = match kind {
            Kind::Intel => "a_listed_url_is_an_alert_and_blocks_follow_their_feed",
            Kind::Decoy | Kind::DecoyContact => {
                "a_password_blocks_a_browser_does_not_and_a_real_service_keeps_its_port"
            }
            Kind::Honeytoken => "a_planted_login_names_its_place_and_blocks_and_a_link_only_alerts",
            Kind::Compromised => "eight_behaviours_of_a_compromised_host_are_one_alert_with_default_settings",
            Kind::GuessedLogin | Kind::MemberAttack => {
                "a_host_that_guesses_a_password_of_another_loses_only_ssh_and_raises_two_alerts"
            }
            Kind::UnknownLogin => "an_unknown_login_is_reported_with_the_command_that_protects_it",
            Kind::Model => "a_first_week_ends_with_an_explained_alert_and_no_block",
            _ => {
                assert!(
                    TESTED.contains(&kind.name()),
                    "add attacks for {kind} to loadtest/src/evaluate/made/"
                );
                check_kind(kind.name());
                continue;
            }
        };
        assert!(running.contains(test), "no test sends evidence of {kind}");
    }
}

#[test]
fn attacks_of_all_kinds_are_found_without_false_alarms() {
    assert!(RESULTS.ok, "{:?} of attacks, {:?} of ordinary traffic", RESULTS.reached, RESULTS.ordinary);
}

/// The test does not fail if an attack is found at lower rates than the page says.
#[test]
fn the_page_of_rates_promises_no_more_than_the_results() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/rates.md");
    let contradictions = RESULTS.find_contradictions(&std::fs::read_to_string(&path).unwrap());
    assert!(
        contradictions.is_empty(),
        "run netguard-lab evaluate --made --write docs/reference/rates.md:\n{}",
        contradictions.join("\n")
    );
}
