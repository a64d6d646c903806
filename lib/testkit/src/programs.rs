//! Finds the program for the tests of a role's crate, for which Cargo does not build it.

use std::env;

/// Returns the path of the link to `netguard` that starts a role, such as `sensor`.
///
/// Panics if `netguard` has not been built.
#[must_use]
pub fn program(role: &str) -> String {
    // Test programs are in PROGRAMS/deps.
    let link = env::current_exe().unwrap().ancestors().nth(2).unwrap().join(format!("netguard-{role}"));
    assert!(link.is_file(), "{} is missing: run `cargo build --workspace --bins`", link.display());
    link.to_str().unwrap().to_owned()
}
