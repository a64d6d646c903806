//! The tests of `make test-long`, each of which takes about a minute or more.

mod long_allowlist;
mod many_hosts;
mod rotation;
