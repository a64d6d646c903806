//! `netguard-lab decoys` with small sizes. `adapt` waits for minutes, and is left to `make decoys-test`.

use crate::lab;
use netguard_testkit::requirements::has_root;

fn holds(subjects: &str) {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } = lab::run(&["decoys", "--quick", "--only", subjects]);
    assert!(status.success() && figures["ok"] == true, "{figures}");
    assert!(subjects.split(',').all(|subject| figures[subject].is_object()), "{figures}");
}

#[test]
fn each_first_password_is_blocked_on_all_hosts() {
    holds("latency");
}

#[test]
fn nmap_names_the_same_products_for_decoys_and_real_servers() {
    holds("compare");
}

#[test]
fn the_shell_is_compared_with_busybox_and_with_static_content() {
    holds("commands,engage");
}

#[test]
fn a_flooded_decoy_still_answers_and_stays_confined() {
    holds("load,escape");
}
