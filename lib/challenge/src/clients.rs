//! What a host remembers about the addresses that it has served.

use crate::{allowance::Bucket, regulars::Regulars, slots::Slots, visit::Visit};
use netguard_core::time::Timestamp;
use std::time::Duration;

/// The images, styles and scripts that one page brings. Nine of ten real pages have fewer than 200.
const FILES_OF_PAGE: u16 = 300;
/// Browsers load images only when their reader scrolls to them.
const FILES_WITHIN: Duration = Duration::from_secs(600);

#[derive(Debug, Default)]
pub(crate) struct Clients {
    pub(crate) regulars: Regulars,
    /// The use of its own share, by address and site.
    pub(crate) shares: Slots<Bucket>,
    /// The time of its last page, and the number of files that this still brings.
    pages: Slots<(Timestamp, u16)>,
}

impl Clients {
    pub(crate) fn record_page(&mut self, visit: &Visit<'_>) {
        self.pages.set(visit.hash, (visit.now, FILES_OF_PAGE));
    }

    /// Counts a file for the client's last page. Returns whether that brings it.
    pub(crate) fn take_file(&mut self, visit: &Visit<'_>) -> bool {
        let Some((served_at, left @ 1..)) = self.pages.get(visit.hash) else { return false };
        self.pages.set(visit.hash, (served_at, left - 1));
        visit.now.since(served_at) < FILES_WITHIN
    }
}
