//! The tests of `make test-long`: they take long, or need programs that Debian does not have.

mod console_lab;
mod shop;
mod traces;
