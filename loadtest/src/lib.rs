//! The lab: runs the real daemons on hosts in network namespaces, attacks them with real tools, measures
//! them, and evaluates capture files.
//!
//! Invariant: the lab never changes the network or the firewall of the machine itself. All its namespaces,
//! links, processes and rules are inside namespaces that it creates, and they are removed when the lab ends,
//! even after a failure.

/// These shadow the standard macros, which panic once a reader such as `head` has closed the pipe.
macro_rules! println {
    ($($words:tt)*) => { netguard_daemon::say!($($words)*) };
}
macro_rules! eprintln {
    ($($words:tt)*) => { netguard_daemon::remark!($($words)*) };
}

pub mod access;
pub mod alerts;
pub mod bench;
pub mod cli;
pub mod console;
mod cpu_time;
pub mod decoys;
pub mod demo;
pub mod evaluate;
pub mod figures;
pub mod firewalls;
pub mod fleet;
pub mod idle_connections;
pub mod intel;
pub mod latency;
pub mod learn;
pub mod logs;
pub mod made_up;
pub mod memory;
pub mod outputs;
pub mod responders;
mod sample_feeds;
pub mod scale;
pub mod schedules;
pub mod shop;
pub mod simulate;
mod subjects;
mod traffic;
pub mod upgrade;
pub mod web;

pub use netguard_world::{self as world, collector};
