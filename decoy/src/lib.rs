//! The decoy: services that no honest client has a reason to use.
//!
//! The `supervisor` accepts connections, names their sources, and sends evidence. Its child, the `worker`, speaks with the
//! clients and has no rights. They share only `channel`.
//!
//! Invariants: no message of the worker names a source; the supervisor reads nothing from a client's socket, and trusts the
//! worker no more than a client.

pub mod app;
mod channel;
pub mod cli;
pub mod config;
mod learning;
mod secret;
pub mod self_test;
mod supervisor;
mod worker;
