//! Counts the events that an output has not finished.

use super::hub::EventHub;
use crate::history::{Cursor, EmittedEvent, ReadRecords};
use netguard_core::time::Timestamp;
use netguard_ledger::OutputState;

/// Up to this number, events are counted exactly. A higher count includes records without an event.
const MAX_COUNTED: u64 = 10_000;

/// The events that an output has not finished: those after a position that did not happen before a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Unfinished {
    after: Cursor,
    since: Timestamp,
}

/// The number of unfinished events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Backlog {
    pub(crate) events: u64,
    /// The time of the first of them.
    pub(crate) oldest: Option<Timestamp>,
}

impl Unfinished {
    fn contains(&self, event: &EmittedEvent) -> bool {
        event.id().is_some_and(|id| !self.after.covers(id)) && event.happened_at() >= self.since
    }
}

impl EventHub {
    /// Returns the events that an output has not finished. One without a position has finished none since it began.
    pub(crate) async fn unfinished(&self, output: &OutputState) -> Unfinished {
        if let Ok(after) = output.position.parse() {
            return Unfinished { after, since: Timestamp::default() };
        }
        let since = output.since;
        let found = self.shared.history.find(move |_, recorded_at| recorded_at <= since).await;
        let (Ok(place) | Err(place)) = found;
        Unfinished { after: place.before, since }
    }

    /// Counts unfinished events.
    pub(crate) async fn backlog(&self, unfinished: &Unfinished) -> Backlog {
        let history = &self.shared.history;
        let (end, read) = (history.end(), unfinished.after.clone());
        let (Ok(place) | Err(place)) = history.find(move |before, _| before.is_within(&read)).await;
        let (mut reader, mut backlog) = (history.reader(place.next), Backlog::default());
        while reader.next() < end.next && backlog.events < MAX_COUNTED {
            let ReadRecords { lost, records } = reader.read().await;
            if lost == 0 && records.is_empty() {
                break;
            }
            let events = records.iter().filter_map(|record| record.event.as_ref());
            for event in events.filter(|event| unfinished.contains(event)) {
                backlog.events += 1;
                backlog.oldest.get_or_insert_with(|| event.happened_at());
            }
        }
        backlog.events += end.next.saturating_sub(reader.next());
        backlog
    }

    /// Returns the time of the first unfinished event, if the history deletes that event soon.
    pub(crate) async fn expiring(&self, unfinished: &Unfinished) -> Option<Timestamp> {
        let history = &self.shared.history;
        let (end, read) = (history.end(), unfinished.after.clone());
        let (Ok(place) | Err(place)) = history.find(move |before, _| before.is_within(&read)).await;
        let mut reader = history.reader(place.next);
        while reader.next() < end.next {
            let ReadRecords { lost, records } = reader.read().await;
            if lost == 0 && records.is_empty() {
                break;
            }
            let mut events = records.iter().filter_map(|record| record.event.as_ref());
            if let Some(oldest) = events.find(|event| unfinished.contains(event)) {
                let oldest = oldest.happened_at();
                return history.deletes_soon(&unfinished.after, oldest).then_some(oldest);
            }
        }
        None
    }
}
