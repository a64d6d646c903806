//! Tests the program with real frames over a veth pair, loaded with only the rights of a responder.

#![allow(clippy::unwrap_used, reason = "a panic is the report of a test")]

mod attachment;
mod blocks;
mod callers;
mod host;
mod throttles;

use netguard_testkit::network::run;

#[test]
fn the_objects_were_built_from_these_sources() {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/bpf");
    let digests = run(&["env", "-C", directory, "LC_ALL=C", "sh", "-c", "sha256sum -- *.[cho]"]);
    assert_eq!(digests, include_str!("../../bpf/SHA256SUMS"), "run scripts/release/build-ebpf.sh");
}
