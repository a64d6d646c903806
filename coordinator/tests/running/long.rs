//! The tests of `make test-long` and `make load-test`, each of which takes about a minute or more.

mod long_allowlist;
mod many_hosts;
mod rotation;
