//! The web servers of the hosts, and clients that request their pages.

pub mod client;
pub mod curl;
pub mod nginx;
pub mod page;
pub mod server;
pub(crate) mod swarm;
