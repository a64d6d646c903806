//! Holds back matches that ordinary clients cause too.

use super::BucketSettings;
use crate::{
    logs::{BucketLevel, LeakyBucket},
    time::Timestamp,
};

/// Matches are sent from this fraction of a bucket's capacity on.
const SENT_FRACTION: u32 = 4;

/// The matches of one source with a rule that [ordinary](super::PackRule::ordinary) clients match too, on one host.
///
/// Every visitor of a website matches a rule about crawling. A coordinator learns only of those that fill a quarter of
/// the bucket on one host, and then of all their matches. So a crawler that stays below that on each host is not found.
#[derive(Debug, Clone, Default)]
pub struct HeldMatches {
    /// A bucket that overflows at a quarter of the rule's capacity.
    level: BucketLevel,
    held: Vec<(Timestamp, Option<u64>)>,
    newest: Timestamp,
    /// Until when each match is sent at once.
    sent_until: Timestamp,
}

impl HeldMatches {
    /// Adds a match, and calls `send` for each one that is due, with its time and value. Only different values count if
    /// there are some. A match that is older than the newest one is held as if it happened at the same time.
    pub fn add(
        &mut self,
        settings: BucketSettings,
        at: Timestamp,
        value: Option<u64>,
        mut send: impl FnMut(Timestamp, Option<u64>),
    ) {
        let LeakyBucket { capacity, leak } = settings.bucket();
        let quarter = LeakyBucket { capacity: capacity.div_ceil(SENT_FRACTION).saturating_sub(1), leak };
        self.newest = self.newest.max(at);
        let newest = self.newest;
        if self.level.is_empty(newest) {
            self.held.clear();
        }
        let is_sent = newest < self.sent_until;
        if is_sent {
            send(at, value);
        }
        if value.is_some() && self.held.iter().any(|(_, known)| *known == value) {
            return;
        }
        // A client that comes about as fast as the bucket leaks would fill the memory. Its oldest matches have leaked.
        if u32::try_from(self.held.len()).is_ok_and(|held| held > capacity) {
            self.held.remove(0);
        }
        self.held.push((at, value));
        if quarter.add(&mut self.level, newest) {
            let held = std::mem::take(&mut self.held);
            held.into_iter().filter(|_| !is_sent).for_each(|(at, value)| send(at, value));
            self.sent_until = newest.saturating_add(settings.bucket().lifetime());
        }
    }

    /// Whether nothing is left to remember, so that the caller can forget the source.
    #[must_use]
    pub fn is_idle(&self, now: Timestamp) -> bool {
        self.level.is_empty(now) && self.sent_until <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CRAWLING: BucketSettings = BucketSettings { capacity: 40, leak_ms: 500 };
    const START: u64 = 1_800_000_000_000;

    fn at(millis: u64) -> Timestamp {
        Timestamp::from_micros((START + millis) * 1_000)
    }

    /// Returns the pages that are sent when these are requested, given with their times.
    fn sent(requests: impl IntoIterator<Item = (u64, u64)>) -> Vec<u64> {
        let (mut matches, mut sent) = (HeldMatches::default(), Vec::new());
        for (millis, page) in requests {
            matches.add(CRAWLING, at(millis), Some(page), |_, page| sent.extend(page));
        }
        sent
    }

    #[test]
    fn nothing_is_sent_about_ordinary_visitors() {
        assert!(sent((0..9).map(|page| (page * 10, page))).is_empty(), "nine pages at once");
        assert!(sent((0..200).map(|page| (page * 600, page))).is_empty(), "a page each 600 ms");
        assert!(sent((0..500).map(|request| (request * 100, request % 3))).is_empty(), "the same pages");
        assert!(sent((0..9).map(|page| (9_000 - page * 1_000, page))).is_empty(), "out of order");
    }

    #[test]
    fn all_matches_of_a_crawler_are_sent() {
        let pages: Vec<u64> = (0..60).collect();
        assert_eq!(sent(pages.iter().map(|page| (page * 50, *page))), pages);
    }

    #[test]
    fn a_source_is_forgotten_once_its_matches_have_leaked() {
        let mut matches = HeldMatches::default();
        assert!(matches.is_idle(at(0)));
        (0..10).for_each(|page| matches.add(CRAWLING, at(0), Some(page), |_, _| {}));
        assert!(!matches.is_idle(at(20_000)), "its further matches are sent at once");
        assert!(matches.is_idle(at(20_500)));
    }
}
