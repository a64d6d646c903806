//! What remains of windows for which there is no room: each sensor's largest conversations in a quarter of an hour,
//! and the sum of all others.

use super::{MAX_AGE, StoredWindow};
use netguard_core::time::Timestamp;
use netguard_proto::convert::{FlowEntry, FlowWindow};
use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

const PERIOD_SECONDS: u64 = 900;
/// With these, an hour of a third of 10,000 sensors takes about 20 MiB.
const CONVERSATIONS: usize = 6;

#[derive(Debug, Default)]
pub(super) struct CoarseWindows {
    by_period: BTreeMap<(u64, Arc<str>), Arc<StoredWindow>>,
    pub(super) bytes: usize,
}

impl CoarseWindows {
    pub(super) fn add(&mut self, detailed: &StoredWindow) {
        let key = (detailed.window.end.as_secs() / PERIOD_SECONDS, detailed.sensor.clone());
        let mut window = detailed.window.clone();
        if let Some(earlier) = self.by_period.get(&key) {
            self.bytes -= earlier.bytes;
            merge(&mut window, &earlier.window);
        }
        window.entries.sort_by_key(|entry| Reverse(entry.totals.bytes()));
        for small in window.entries.drain(CONVERSATIONS.min(window.entries.len())..) {
            window.other.add(&small.totals);
        }
        window.entries.shrink_to_fit();
        let stored = StoredWindow::new(detailed.sensor.clone(), window);
        self.bytes += stored.bytes;
        self.by_period.insert(key, stored);
    }

    /// Removes the oldest windows if they have expired or do not fit.
    pub(super) fn trim(&mut self, max_bytes: usize, now: Timestamp) {
        while let Some(oldest) = self.by_period.first_entry()
            && (self.bytes > max_bytes || now.since(oldest.get().window.end) > MAX_AGE)
        {
            self.bytes -= oldest.remove().bytes;
        }
    }

    pub(super) fn windows(&self) -> impl Iterator<Item = &Arc<StoredWindow>> {
        self.by_period.values()
    }
}

fn merge(window: &mut FlowWindow, earlier: &FlowWindow) {
    let ends = |entry: &FlowEntry| (entry.source, entry.destination, entry.port, entry.protocol);
    (window.start, window.end) = (window.start.min(earlier.start), window.end.max(earlier.end));
    window.other.add(&earlier.other);
    for entry in &earlier.entries {
        match window
            .entries
            .iter_mut()
            .find(|same| ends(same) == ends(entry) && same.service == entry.service)
        {
            Some(same) => same.totals.add(&entry.totals),
            None => window.entries.push(entry.clone()),
        }
    }
}
