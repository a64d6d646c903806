//! Limits the decisions that rest only on connections to decoys, of which a decoy on the Internet causes any number.

use netguard_core::time::Timestamp;
use std::{collections::VecDeque, time::Duration};

const MINUTE: Duration = Duration::from_secs(60);

/// The times of such proposals in the last minute.
#[derive(Debug, Default)]
pub(super) struct ContactLimit(VecDeque<Timestamp>);

impl ContactLimit {
    /// Counts a proposal if it fits into a tenth of the cap, which the cluster's `judges` share equally.
    pub(super) fn admits(&mut self, cap: u32, judges: usize, now: Timestamp) -> bool {
        while self.0.front().is_some_and(|at| now.since(*at).max(at.since(now)) >= MINUTE) {
            self.0.pop_front();
        }
        let fits = self.0.len() < cap as usize / 10 / judges.max(1);
        if fits {
            self.0.push_back(now);
        }
        fits
    }
}
