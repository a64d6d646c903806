//! Sends events to one reader, beginning at its cursor.

use super::{hub::EventHub, unread::Unread, watched_event::WatchedEvent};
use crate::history::{Cursor, EmittedEvent, HistoryReader, LogPosition, Place, ReadRecords};
use netguard_core::{
    event::EventId,
    shard::NodeId,
    time::{Timestamp, eve_time},
};
use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};
use tokio::sync::mpsc;
use tokio_stream::Stream;

/// The most events between the history and one reader. A slower reader gets the others later from the history.
const MAX_QUEUED: usize = 256;

/// A stream of events. Dropping it ends the subscription.
#[derive(Debug)]
pub struct EventStream {
    events: mpsc::Receiver<WatchedEvent>,
}

impl EventStream {
    /// Returns the next events as soon as there is one, or nothing at the end of the stream.
    pub(crate) async fn next_many(&mut self, most: usize) -> Vec<WatchedEvent> {
        let mut events = Vec::new();
        self.events.recv_many(&mut events, most).await;
        events
    }

    /// Returns the next event if it has arrived.
    ///
    /// Errors: it has not arrived yet, or the stream has ended.
    #[cfg(feature = "simulation")]
    pub fn try_next(&mut self) -> Result<WatchedEvent, mpsc::error::TryRecvError> {
        self.events.try_recv()
    }
}

impl Stream for EventStream {
    type Item = WatchedEvent;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<WatchedEvent>> {
        self.events.poll_recv(context)
    }
}

/// Where a stream begins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StreamStart {
    /// With the next event.
    Now,
    After(Cursor),
    /// With the events that have happened since then.
    Since(Timestamp),
}

impl EventHub {
    /// Returns the events after a cursor, or from now on. A reader can continue at another coordinator without
    /// missing an event.
    #[must_use]
    pub fn subscribe(&self, after: Option<Cursor>) -> EventStream {
        self.stream(after.map_or(StreamStart::Now, StreamStart::After), false)
    }

    /// Returns the events that have happened since then, and all later ones.
    #[must_use]
    pub fn subscribe_since(&self, since: Timestamp) -> EventStream {
        self.stream(StreamStart::Since(since), false)
    }

    /// Returns events from a place on. If `until_now`, the stream ends after those that have happened.
    pub(crate) fn stream(&self, start: StreamStart, until_now: bool) -> EventStream {
        let (sender, events) = mpsc::channel(MAX_QUEUED);
        // Everything that is emitted after this call has to be in the stream.
        let (hub, end) = (self.clone(), self.shared.history.end());
        tokio::spawn(async move {
            let reader = EventSender::start(hub, start, end, until_now, sender);
            // An error means that the reader has gone.
            let _ = async { reader.await?.run().await }.await;
        });
        EventStream { events }
    }

    /// Returns the events with these ids, as far as the history has them.
    pub async fn find(&self, ids: &[EventId]) -> Vec<Arc<EmittedEvent>> {
        let (history, mut found) = (&self.shared.history, Vec::new());
        for id in ids.iter().copied() {
            let place = history.find(move |before, _| !before.covers(id)).await;
            let Ok(Place { next, before: mut position }) = place else { continue };
            let mut reader = history.reader(next);
            while !position.covers(id) {
                let ReadRecords { lost, records } = reader.read().await;
                if lost == 0 && records.is_empty() {
                    break;
                }
                for record in records {
                    record.advance(&mut position);
                    found.extend(record.event.filter(|event| event.id() == Some(id)));
                }
            }
        }
        found
    }
}

/// Sends events to one reader.
#[derive(Debug)]
struct EventSender {
    hub: EventHub,
    reader: HistoryReader,
    unread: Unread,
    /// The number of the first record that was made after the subscription.
    first_new: u64,
    until_now: bool,
    sender: mpsc::Sender<WatchedEvent>,
}

#[derive(Debug)]
struct ReaderGone;

impl EventSender {
    /// Finds the place where the stream begins. `end` is the end of the history at the subscription.
    async fn start(
        hub: EventHub,
        start: StreamStart,
        end: Place,
        until_now: bool,
        sender: mpsc::Sender<WatchedEvent>,
    ) -> Result<Self, ReaderGone> {
        let first_new = end.next;
        let (next, unread, is_complete) = match start {
            StreamStart::Now => (end.next, Unread::from_place(end.before, None), true),
            StreamStart::Since(since) => {
                let found = hub.shared.history.find(move |_, recorded_at| recorded_at <= since).await;
                let place = found.unwrap_or_else(|oldest| oldest);
                (place.next, Unread::from_place(place.before, Some(since)), true)
            }
            StreamStart::After(cursor) => hub.resume(cursor, &end.before).await,
        };
        let reader = hub.shared.history.reader(next);
        let this = Self { hub, reader, unread, first_new, until_now, sender };
        if !is_complete {
            this.hub.shared.metrics.count_dropped("events", "not_in_history", 1);
            let (node, after) = (this.hub.shared.node, this.unread.position.log.log_index);
            let before = this.hub.shared.history.begins_at();
            let before = before.map(|at| format!(" and before {}", eve_time(at))).unwrap_or_default();
            let what = format!(
                "events after log index {after}{before}, which coordinator {node} does not store any more: see `netguard audit` for changes of the ledger"
            );
            this.send_lost(&what, None).await?;
        }
        Ok(this)
    }

    async fn run(mut self) -> Result<(), ReaderGone> {
        let mut newest = self.hub.shared.history.newest();
        loop {
            newest.mark_unchanged();
            let ReadRecords { lost, records } = self.reader.read().await;
            if lost > 0 {
                self.hub.shared.metrics.count_dropped("events", "reader_too_slow", lost);
                let what = "events that were removed from the history, or are damaged there";
                self.send_lost(what, Some(lost)).await?;
            }
            if self.sender.is_closed() {
                // A reader of a long history may get none of these events, and notice nothing itself.
                return Err(ReaderGone);
            }
            let is_idle = lost == 0 && records.is_empty();
            for record in records {
                for event in self.unread.select(record).into_iter().flatten() {
                    self.send(event).await?;
                }
            }
            if self.reader.next() >= self.first_new {
                if self.until_now {
                    return Ok(());
                }
                self.unread.since = None;
            }
            if is_idle {
                tokio::select! {
                    () = self.sender.closed() => return Err(ReaderGone),
                    changed = newest.changed() => changed.map_err(|_| ReaderGone)?,
                }
            }
        }
    }

    async fn send_lost(&self, what: &str, count: Option<u64>) -> Result<(), ReaderGone> {
        self.send(self.unread.watched(Arc::new(EmittedEvent::lost(what, count)))).await
    }

    async fn send(&self, event: WatchedEvent) -> Result<(), ReaderGone> {
        self.hub.shared.metrics.events.inc();
        self.sender.send(event).await.map_err(|_| ReaderGone)
    }
}

impl EventHub {
    /// Finds the place in the history where a reader continues. Returns the number of its first record, and whether
    /// everything is there that the reader has not read.
    async fn resume(&self, cursor: Cursor, end: &Cursor) -> (u64, Unread, bool) {
        let history = &self.shared.history;
        let read = cursor.clone();
        let found = history.find(move |before, _| before.is_within(&read)).await;
        let is_complete = found.is_ok() || cursor.is_start();
        let mut next = found.unwrap_or_else(|oldest| oldest).next;
        let mut counts_as_read = false;
        let missing: Vec<NodeId> =
            end.local.keys().copied().filter(|node| !cursor.local.contains_key(node)).collect();
        if !missing.is_empty() && cursor.log != LogPosition::END {
            let place = if cursor.local.is_empty() {
                // The cursor has only a position in the log. Local events count as read up to the log entry.
                let log_index = cursor.log.log_index;
                let place = history.find(move |before, _| before.log.log_index < log_index).await;
                // If the history begins behind that entry, all of them are unread.
                counts_as_read = place.is_ok();
                place
            } else {
                // The coordinator that made the cursor had no event of these yet, so the reader has none either.
                let is_before_all =
                    move |before: &Cursor, _| missing.iter().all(|node| !before.local.contains_key(node));
                history.find(is_before_all).await
            };
            next = next.min(place.unwrap_or_else(|oldest| oldest).next);
        }
        (next, Unread::after(cursor, counts_as_read), is_complete)
    }
}
