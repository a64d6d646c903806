//! Components that every long-running NetGuard process needs: configuration, mTLS identity, listeners, telemetry,
//! shutdown.
//!
//! Invariants: no secret appears in `Debug` output, errors or logs. Every wait has a limit, and every loss is counted.
//!
//! What a daemon shares with programs that only connect to the cluster is in [`netguard_client`], whose modules are
//! also available here.

pub mod blobs;
pub mod budget;
pub mod config;
pub mod drain;
#[cfg(target_env = "gnu")]
mod free_memory;
pub mod host;
pub mod joining;
pub mod metrics;
pub mod privileges;
pub mod program;
pub mod readiness;
pub mod self_test;
pub mod server;
pub mod service_manager;
pub mod stream;
pub mod syslog;
pub mod telemetry;
pub mod terminal;
pub mod ticks;
pub mod tls;
pub mod watches;

pub use netguard_client::{
    BoxFuture, backoff, clock, connection as client, crypto, encryption, identity, machine, ownership,
    renewal, replace,
};
