//! `netguard-lab fleet` with a failure, and with a thousand hosts.

use crate::scale::assert_holds;

#[test]
fn a_slow_sweep_is_found_although_its_owner_is_killed() {
    assert_holds("--hosts 40 --seconds 2 --attack sweep --kill owner");
}

#[test]
fn a_thousand_hosts_get_every_decision_and_lose_no_evidence() {
    assert_holds("--hosts 1000 --seconds 30 --record-rate 200 --decision-rate 0.5");
}
