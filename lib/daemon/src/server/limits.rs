//! Limits of every listener, for all clients: agents, admins, coordinators, bouncers, reverse proxies and readers
//! of metrics.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::{net::IpAddr, time::Duration};

/// Longest time from the first moment a client can send until its request headers are complete.
pub(super) const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest time until a whole body has arrived.
pub(super) const BODY_TIMEOUT: Duration = Duration::from_secs(10);
/// Lifetime of an HTTP connection. It is closed after the next response, or at the latest after [`LAST_ANSWER`], so
/// that no client keeps one by reading slowly.
pub(super) const LIFETIME: Duration = Duration::from_secs(600);
/// Longest time for the last response of a connection.
pub(super) const LAST_ANSWER: Duration = Duration::from_secs(30);
/// Maximum number of open streams on an HTTP/2 connection. An agent needs three, an admin's program a few more.
pub const MAX_STREAMS: u32 = 128;
/// Maximum size of a request's headers, in bytes.
pub const MAX_HEADER_BYTES: u32 = 16 << 10;
/// Maximum number of headers in a request.
pub(super) const MAX_HEADERS: usize = 64;
/// Maximum size of the headers that a trusted proxy forwards: the limit of Envoy, and twice that of nginx.
pub(super) const MAX_FORWARDED_HEADER_BYTES: u32 = 64 << 10;
/// Maximum number of headers that a trusted proxy forwards: the limit of Apache, Envoy and HAProxy, and those that
/// proxies add.
pub(super) const MAX_FORWARDED_HEADERS: usize = 128;
/// Maximum number of bytes that a client without a certificate may send over a TLS connection. Enrolment needs some
/// 4 KiB.
pub(super) const MAX_UNKNOWN_BYTES: usize = 128 << 10;

/// Number of open files that a process requests from the system: more than all its listeners need.
const WANTED_OPEN_FILES: u64 = 1 << 16;
/// Each listener uses at most this fraction of the open files for connections without a certificate. `netguard run`
/// has seven listeners in one process, and the rest stays for everything else.
const UNKNOWN_FRACTION: usize = 16;
/// Minimum number of unknown connections that a listener accepts, even if the process may open few files.
const MIN_UNKNOWN: usize = 8;

/// Maximum number and duration of a listener's connections. "Unknown" connections are those without a client
/// certificate, and those that have not presented it yet. If there are too many of these, a new one replaces
/// another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// From accepting the TCP connection to the end of the handshake.
    pub handshake_timeout: Duration,
    /// Maximum duration of a TLS connection without a certificate.
    pub unknown_lifetime: Duration,
    pub max_connections: usize,
    /// For each IPv4 address or IPv6 /64. Agents behind one NAT share this limit.
    pub max_per_address: usize,
    /// For all connections with certificates of one identity.
    pub max_per_identity: usize,
    pub max_unknown: usize,
    pub max_unknown_per_address: usize,
}

impl Default for Limits {
    /// Returns limits for 10,000 agents and a reserve. An unknown connection uses some 2 KiB before it sends
    /// anything, and some 16 KiB once it began a request.
    fn default() -> Self {
        Self {
            handshake_timeout: Duration::from_secs(5),
            unknown_lifetime: Duration::from_secs(60),
            max_connections: 16_384,
            max_per_address: 4_096,
            max_per_identity: 64,
            max_unknown: 2_048,
            max_unknown_per_address: 256,
        }
    }
}

impl Limits {
    /// Returns limits for reverse proxies, which keep their connections open and may have one for each request in
    /// progress.
    #[must_use]
    pub fn for_proxies() -> Self {
        Self { max_unknown: 4_096, max_unknown_per_address: 4_096, ..Self::default() }
    }

    /// Returns limits for programs that send logs to `address`. On a loopback address, all programs of this host
    /// share one.
    #[must_use]
    pub fn for_logs(address: IpAddr) -> Self {
        let (all, of_host) = (1_024, 16);
        let of_address = if address.is_loopback() { all } else { of_host };
        Self {
            max_connections: all,
            max_per_address: of_address,
            max_per_identity: of_host,
            max_unknown: all,
            max_unknown_per_address: of_address,
            ..Self::default()
        }
    }

    /// Lowers the limits to what a process with this number of open files can serve.
    pub(super) fn for_open_files(self, files: usize) -> Self {
        let unknown = (files / UNKNOWN_FRACTION).max(MIN_UNKNOWN);
        Self {
            max_connections: self.max_connections.min(files / 4 * 3),
            max_unknown: self.max_unknown.min(unknown),
            max_unknown_per_address: self.max_unknown_per_address.min(unknown),
            ..self
        }
    }
}

/// Raises the number of files that this process may open to what its listeners need, if the system allows it.
pub(super) fn raise_open_files() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.map_or(WANTED_OPEN_FILES, |maximum| maximum.min(WANTED_OPEN_FILES));
    if current.is_some_and(|current| current < wanted) {
        // If this is refused, the limit stays, and the listeners accept fewer connections.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    }
}

/// Returns how many files this process may have open.
pub(super) fn open_files() -> usize {
    getrlimit(Resource::Nofile)
        .current
        .map_or(usize::MAX, |files| usize::try_from(files).unwrap_or(usize::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_may_open_few_files_accepts_few_connections() {
        let all = Limits::default();
        assert_eq!(all.for_open_files(usize::MAX), all);
        assert_eq!(all.for_open_files(65_536), all, "this is the limit in the packages' systemd units");
        let few = all.for_open_files(1_024);
        assert_eq!((few.max_connections, few.max_unknown, few.max_unknown_per_address), (768, 64, 64));
        assert_eq!(all.for_open_files(64).max_unknown, 8);
    }
}
