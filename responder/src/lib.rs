//! Enforces the cluster's decisions on one host: subscribe → [`netguard_core::plan`] → firewall backend →
//! read back → report.
//!
//! Invariants:
//! * Only NetGuard's own rules and sets are changed. The never-block list is checked here again, as the last
//!   step before the firewall.
//! * Without the cluster, rules stay in force until their own kernel timeouts. No rule is added or extended.
//! * A decision is only reported as effective after it was read back from the firewall.

mod access;
mod agent_ports;
pub mod any_certificate;
pub mod app;
pub mod backend;
mod block_files;
pub mod callers;
mod canary;
pub mod choice;
pub mod cli;
mod clock;
mod conditions;
pub mod config;
#[cfg(feature = "conformance")]
pub mod conformance;
mod connections;
mod credentials;
pub mod decoys;
mod ebpf_mode;
pub mod emergency_stop;
pub mod enforcer;
mod former_backend;
pub mod forward_auth;
pub mod host;
#[doc(hidden)]
pub mod hostile;
pub mod local;
pub mod metrics;
mod nginx_check;
mod nginx_without_lua;
pub mod preflight;
pub mod privileges;
mod probe;
pub mod reachability;
mod report;
pub mod self_test;
mod service;
mod sessions_seen;
mod site_checks;
pub mod site_probe;
mod stopped_totals;
pub mod subscription;

pub use service::Status;
