//! The sender of a request.

use std::net::IpAddr;

/// The browser or program that sent a request, in the extensions of each request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Client {
    /// Its address, as the last trusted proxy names it.
    pub address: IpAddr,
    /// The port in the address that it requested.
    pub port: Option<u16>,
}
