//! A rate that many clients share.
//!
//! A scraper takes all of it that it can get. So regular clients, and each of four classes of requests, are served first as long
//! as they stay within a share of their own.

use crate::request::Class;
use netguard_core::{forward_auth::admit_burst, time::Timestamp};
use std::time::Duration;

/// The requests of this time may come at once.
pub(crate) const BURST: Duration = Duration::from_secs(10);

/// A token bucket, see [`admit_burst`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Bucket(u64);

impl Bucket {
    pub(crate) fn admits(&mut self, now: Timestamp, per_minute: u32, burst: Duration) -> bool {
        admit_burst(self.0, now, per_minute.max(1), burst).map(|next| self.0 = next).is_ok()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Allowance {
    all: Bucket,
    regulars: Bucket,
    classes: [Bucket; Class::Other as usize],
}

impl Allowance {
    pub(crate) fn admits(&mut self, class: Class, is_regular: bool, now: Timestamp, per_minute: u32) -> bool {
        let is_first = is_regular && self.regulars.admits(now, per_minute / 2, BURST)
            || self
                .classes
                .get_mut(class as usize)
                .is_some_and(|own| own.admits(now, per_minute / 8, 3 * BURST));
        self.all.admits(now, per_minute, if is_first { BURST } else { BURST / 5 })
    }
}
