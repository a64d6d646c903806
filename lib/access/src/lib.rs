//! Access rules as hosts apply them, and the settings with which reverse proxies query a responder.
//!
//! Invariant: a rule becomes the set of addresses that it refuses. So a set that is missing, emptied or expired refuses nobody.

pub mod apache;
mod connection;
mod controllers;
pub mod nginx;
mod proxies;
mod refused;
mod words;

pub use connection::Connection;
pub use controllers::{Controller, ForwardAuthService, Installation};
pub use proxies::{Proxy, Snippet};
pub use refused::{Exemptions, PortRule, Refused};
pub use words::describe;
