//! The tests of `make test-long` and `make load-test`: they take long, or need programs that Debian does not have.

mod canary;
mod console_lab;
mod decoys_lab;
mod host_cost;
mod intel_lab;
mod learn_lab;
mod relay_lab;
mod responders;
mod scale;
mod schedules;
mod shop;
mod simulate;
mod traces;
