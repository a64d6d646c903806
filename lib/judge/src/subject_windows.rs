//! Computes the windows of a subject on demand, and caches them.

use super::{compact_time::CompactTime, rings::Rings, window::SubjectWindow};
use netguard_core::time::Timestamp;
use std::time::Duration;

/// The windows of one subject at one moment. Each is added up once, however many rules use it.
#[derive(Debug)]
pub(super) struct SubjectWindows<'a> {
    now: Timestamp,
    rings: &'a Rings,
    of_source: bool,
    computed: Vec<(Duration, SubjectWindow<'a>)>,
    /// Windows of up to a day, in which only failures are stored.
    long_term: Vec<(Duration, SubjectWindow<'a>)>,
    /// All evidence. What is absent here is absent in every window.
    pub(super) all: SubjectWindow<'a>,
}

impl<'a> SubjectWindows<'a> {
    pub(super) fn new(rings: &'a Rings, of_source: bool, now: Timestamp) -> Self {
        Self { now, rings, of_source, computed: Vec::new(), long_term: Vec::new(), all: rings.everything() }
    }

    pub(super) fn of(&mut self, window: Duration) -> &SubjectWindow<'a> {
        let at = self.computed.iter().position(|(known, _)| *known == window).unwrap_or_else(|| {
            let mut found = self.rings.window(self.now, window, self.of_source, false);
            // Windows with the same sub-windows have the same values.
            if let Some((_, known)) =
                self.computed.iter().find(|(_, known)| known.sub_windows == found.sub_windows)
            {
                found.copy_results_of(known);
            }
            self.computed.push((window, found));
            self.computed.len() - 1
        });
        &self.computed[at].1
    }

    /// Whether there is evidence older than this.
    pub(super) fn has_older_than(&self, age: Duration) -> bool {
        let since = CompactTime::of(self.now.saturating_sub(age));
        self.all.slots().any(|slot| slot.begin < since)
    }

    /// Returns a window of up to a day, which contains only failures.
    pub(super) fn long_term(&mut self, window: Duration) -> &SubjectWindow<'a> {
        let at = self.long_term.iter().position(|(known, _)| *known == window).unwrap_or_else(|| {
            let found = self.rings.window(self.now, window, self.of_source, true);
            self.long_term.push((window, found));
            self.long_term.len() - 1
        });
        &self.long_term[at].1
    }
}
