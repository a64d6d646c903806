//! The identity of a TCP connection.

use std::net::IpAddr;

/// A TCP connection as this host sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Connection {
    pub remote: IpAddr,
    pub remote_port: u16,
    pub local_port: u16,
}
