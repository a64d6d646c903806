//! Finds access logs whose sources do not connect to this host. The web server then logs the clients of a proxy that
//! is not listed, and no attacker among them can be blocked.

use std::net::IpAddr;

/// Number of requests without a connection at which a log is reported.
const MIN_REQUESTS: u8 = 5;
/// Number of connected sources that show nothing, since proxies send health checks in their own name.
const HEALTH_CHECKERS: usize = 4;

/// The latest sources in one access log.
#[derive(Debug, Default)]
pub(super) struct UnconnectedSources {
    requests: u8,
    /// Number of new sources that have connected since the last one that has not.
    connected_in_a_row: u8,
    connected: [Option<IpAddr>; HEALTH_CHECKERS],
}

impl UnconnectedSources {
    /// Counts a request of a source that has not connected. Returns true after each few of them.
    pub(super) fn add_unconnected(&mut self) -> bool {
        self.connected_in_a_row = 0;
        self.requests = (self.requests + 1) % MIN_REQUESTS;
        self.requests == 0
    }

    /// Counts a request of a source that has connected. Returns true from the fifth new one in a row, since scanners
    /// also reach a server beside its proxy.
    pub(super) fn add_connected(&mut self, source: IpAddr) -> bool {
        let is_new = !self.connected.contains(&Some(source));
        if is_new {
            self.connected.rotate_right(1);
            (self.connected[0], self.requests) = (Some(source), 0);
            self.connected_in_a_row = self.connected_in_a_row.saturating_add(1);
        }
        self.connected_in_a_row >= MIN_REQUESTS
    }
}
