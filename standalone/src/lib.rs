//! All roles in one process, for a single host: the same sensor, coordinator, responder and relay as in a fleet,
//! connected over loopback, with identities that this process creates. `fleet` sets a host up as a member of a fleet instead.
//!
//! Invariants: this crate detects and enforces nothing itself, it only connects the roles. Decisions are only
//! simulated unless the operator chose to enforce them.

mod admin;
pub mod app;
mod arguments;
mod cleanup;
pub mod cli;
pub mod config;
mod console;
mod event_lines;
mod fleet;
mod forwarding;
mod host_name;
mod mode;
mod options;
mod owner;
pub mod pages;
mod privileges;
pub mod programs;
mod run;
mod self_test;
mod shares;
mod sources;
mod stored_decisions;
mod trace;

pub use fleet::StateName;
