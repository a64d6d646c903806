//! Notices that a website answers requests over TLS while no access log gets a line: the log is off, its disk is full, or
//! the server writes to a deleted file.

use std::sync::atomic::{AtomicU64, Ordering};

/// Usual ports of websites with TLS, whose requests packets do not show.
pub(super) const TLS_PORTS: [u16; 2] = [443, 8443];
/// Number of clients from which their requests are not only health checks, which sites often leave out of their logs.
const MANY_CLIENTS: u32 = 8;

/// The clients that sent requests since the last line of an access log, as a bit for the digest of each.
#[derive(Debug, Default)]
pub(super) struct UnloggedClients(AtomicU64);

impl UnloggedClients {
    pub(super) fn add(&self, digest: u64) {
        self.0.fetch_or(1 << (digest % 64), Ordering::Relaxed);
    }

    pub(super) fn on_line(&self) {
        self.0.store(0, Ordering::Relaxed);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }

    pub(super) fn are_many(&self) -> bool {
        self.0.load(Ordering::Relaxed).count_ones() >= MANY_CLIENTS
    }
}
