//! The tests of `make test-long`, each of which takes about a minute or more.

mod long_allowlist;
mod rotation;
