//! Judges generated traffic: attacks of every kind are found from their thresholds on, and ordinary traffic
//! that resembles them leads to no decision.

use netguard_core::kind::Kind;
use netguard_lab::evaluate::{GeneratedResults, evaluate_generated};
use std::path::Path;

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
fn check_kind(results: &GeneratedResults, kind: &str) {
    let figures = results
        .kinds
        .get(kind)
        .unwrap_or_else(|| panic!("add attacks for {kind} to loadtest/src/evaluate/made/"));
    let (made, found) = (figures.reached.made, figures.reached.found);
    assert!(made > 0, "no attack of {kind} reaches its threshold");
    assert!(
        found * 100 >= made * required_percent(kind),
        "{kind}: {found} of {made} were found\n{}",
        figures.missed.join("\n")
    );
    assert!(figures.alarms.is_empty(), "false alarms for {kind}:\n{}", figures.alarms.join("\n"));
}

/// One test, since generating and judging the traffic takes all of the time.
#[test]
fn attacks_of_all_kinds_are_found_without_false_alarms() {
    let results = evaluate_generated();
    check_each_kind(&results);
    assert!(results.ok, "{:?} of attacks, {:?} of ordinary traffic", results.reached, results.ordinary);
    check_page_of_rates(&results);
}

/// The lab writes and reads each record as sensors and coordinators do, before it judges it.
fn check_each_kind(results: &GeneratedResults) {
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
                "a_host_that_guesses_a_password_of_another_is_not_blocked_and_raises_two_alerts"
            }
            Kind::UnknownLogin => "an_unknown_login_is_reported_with_the_command_that_protects_it",
            Kind::Model => "a_first_week_ends_with_an_explained_alert_and_no_block",
            _ => {
                check_kind(results, kind.name());
                continue;
            }
        };
        assert!(running.contains(test), "no test sends evidence of {kind}");
    }
}

/// The test does not fail if an attack is found at lower rates than the page says.
fn check_page_of_rates(results: &GeneratedResults) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/rates.md");
    let contradictions =
        results.find_contradictions(&std::fs::read_to_string(&path).expect("the page exists"));
    assert!(
        contradictions.is_empty(),
        "run netguard-lab evaluate --made --write docs/reference/rates.md:\n{}",
        contradictions.join("\n")
    );
}
