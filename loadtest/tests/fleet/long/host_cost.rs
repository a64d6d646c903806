//! What a host pays, with small sizes. Only counts are checked, since times depend on the machine.

use crate::lab;
use netguard_testkit::requirements::has_root;

#[test]
fn a_busy_web_server_serves_its_client_and_no_blocked_address_with_each_protection() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } =
        lab::run(&["bench", "host", "--blocks", "20", "--rounds", "1", "--rest-seconds", "1"]);
    assert!(status.success() && figures["ok"] == true, "{figures}");
    let netguard = &figures["costs"][0];
    assert_eq!(netguard["programs_for_first_decisions"], 0.0, "{figures}");
    assert!(netguard["unread_lines"].as_u64().unwrap() < netguard["lines"].as_u64().unwrap(), "{figures}");
}

#[test]
fn the_engine_allocates_nothing_for_most_packets() {
    for mix in ["adversarial", "ordinary"] {
        let figures =
            lab::run(&["bench", "engine", "--mix", mix, "--packets", "300000", "--rounds", "1"]).figures;
        assert!(figures["allocations_per_packet"].as_f64().unwrap() < 0.01, "{figures}");
    }
}

#[test]
fn the_judge_keeps_to_its_allocations_for_each_record() {
    let figures = lab::run(&["bench", "judge", "--records", "20000"]).figures;
    for (workload, most) in [13.5, 12.5, 4.5, 11.5, 10.5, 1.5].into_iter().enumerate() {
        let allocations = figures["judge"][workload]["allocations_per_record"].as_f64().unwrap();
        assert!(allocations < most, "{figures}");
    }
}
