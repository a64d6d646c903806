//! Makes Cargo use the build dependencies of this crate.

fn main() {}
