//! Tests that take long. .config/nextest.toml leaves most of them to `make load-test`.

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
