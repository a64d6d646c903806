//! Sends the cluster's events to the systems that people use: event stream → [`mod@format`] → [`output`].
//!
//! Invariants:
//! * Each event is delivered, or listed as refused with the reason. What is sent twice has the same id.
//! * Events that cannot be sent wait in the cluster's history, not in memory, and one output never delays another.
//! * No secret appears in `Debug` output, errors, logs or the ledger. A redirect is not followed.

mod address;
pub mod alert;
pub mod app;
pub mod backup;
pub mod cli;
pub mod conditions;
pub mod config;
mod engine;
pub mod event;
mod fleet_channels;
mod foreign_text;
pub mod format;
pub mod hostile;
pub mod http;
mod installation;
pub mod last_message;
mod lease;
mod metrics;
pub mod output;
mod reader;
mod refill;
mod requests;
mod runner;
pub mod secret;
pub mod self_test;
mod sender;
mod socks;
mod starttls;
mod stream;
mod target_checks;
mod template;
#[cfg(test)]
mod testing;

use netguard_client::coordinators;

pub use netguard_daemon::tls;
