//! `netguard-lab fleet` with a thousand hosts.

use crate::scale::assert_holds;

#[test]
#[ignore = "needs all processors: `make test-long` runs it after the others"]
fn a_thousand_hosts_get_every_decision_and_lose_no_evidence() {
    assert_holds("--hosts 1000 --seconds 30 --record-rate 200 --decision-rate 0.5");
}
