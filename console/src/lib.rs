//! The web console: pages for people, and an HTTP API for programs.
//!
//! Invariants:
//! * The console has no rights of its own. Each call to the cluster carries the credential of the person or program for whom it is
//!   made, and the cluster decides.
//! * Text that a stranger can choose has the type [`Untrusted`], which no page, file or answer contains unescaped.
//! * Nothing changes before a person has seen a preview and confirmed it, except by the API for programs.
//! * Pages need no JavaScript. It only refreshes them.

pub mod app;
mod assets;
mod assistant;
mod budget;
mod change;
pub mod cli;
mod client;
pub mod cluster;
mod compat;
mod compression;
pub mod config;
pub mod credential;
mod event_stream;
mod link;
mod live;
mod mcp;
mod metrics;
mod moment;
pub mod operations;
mod pages;
mod parts;
mod problem;
mod queries;
mod rest;
mod routes;
pub mod self_test;
mod server;
mod session;
mod shell;
pub mod state;
mod taxii;
#[cfg(test)]
mod testing;
mod tls;
mod untrusted;

#[doc(hidden)]
pub use assistant::hostile;
pub use compat::{OlderRoute, older_routes};
pub use rest::document as openapi_document;
pub use untrusted::Untrusted;
