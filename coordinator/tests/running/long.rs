//! Tests that take long.

mod long_allowlist;
mod many_hosts;
mod rotation;
