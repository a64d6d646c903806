//! Copies events that this coordinator missed from the history of another one: those of log entries that it got as
//! part of a snapshot, and the local events that were emitted meanwhile.

use super::{
    hub::EventHub,
    stream::{EventStream, StreamStart},
    watched_event::WatchedEvent,
};
use crate::history::{Cursor, EmittedEvent, LogPosition, MAX_RECORD_BYTES, Record};
use netguard_cluster::{peer_client::peer_client, wall_clock::now};
use netguard_core::{event::EventId, shard::NodeId};
use netguard_proto::peer;
use prost::Message as _;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, timeout},
};
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tonic::Status;

/// Time limit for reaching a coordinator that has the missing events.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(30);
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause within a transfer.
const PART_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest event that another coordinator may have observed, with all its fields. Those of the ledger can be longer,
/// since a command can concern a thousand entries.
const MAX_LOCAL_EVENT_BYTES: usize = 64 << 10;
/// The most events in a message, and the size of their JSON that ends it.
const MAX_EVENTS_IN_PART: usize = 256;
const PART_BYTES: usize = 256 << 10;

/// Copies the events of log entries that this coordinator has not applied itself. If no other coordinator has them,
/// a `lost` event is in their place.
pub(super) async fn copy_missing(hub: &EventHub) {
    let copying = &hub.shared.copying;
    copying.is_active.send_replace(true);
    let alone = copying.connections.write().await;
    let mut deadline = Instant::now() + SEARCH_TIMEOUT;
    while hub.lacks_events() {
        let read_to = hub.shared.history.end().before.log;
        let may_find_more = hub.copy_from_any().await;
        if hub.shared.history.end().before.log > read_to {
            // There was progress. The next attempt copies the events since then.
            deadline = Instant::now() + SEARCH_TIMEOUT;
        } else if may_find_more && Instant::now() < deadline {
            sleep(SEARCH_INTERVAL).await;
        } else {
            hub.record_missing();
        }
    }
    let read_to = hub.shared.history.end().before.log.last_whole_entry();
    hub.shared.recorded.send_replace(read_to);
    drop(alone);
    copying.is_active.send_replace(false);
}

impl EventHub {
    /// Returns whether there are log entries whose events are missing in the history and cannot be created here.
    fn lacks_events(&self) -> bool {
        let log = self.shared.history.end().before.log;
        log.last_whole_entry() < self.shared.consensus.events_begin_after()
    }

    /// Copies from the leader, or else from another coordinator. Returns whether a later attempt can find more.
    async fn copy_from_any(&self) -> bool {
        let (others, is_only_member) = {
            let cluster = self.shared.consensus.cluster();
            let view = cluster.borrow();
            let mut others = view.live.clone();
            others.retain(|node| *node != self.shared.node);
            others.sort_by_key(|node| Some(*node) != view.leader);
            (others, view.voters == [self.shared.node])
        };
        if others.is_empty() {
            return !is_only_member;
        }
        for node in others {
            match self.copy_from(node).await {
                Ok(()) if !self.lacks_events() => break,
                Ok(()) => {}
                Err(error) => tracing::debug!(node, %error, "cannot copy events from another coordinator"),
            }
        }
        true
    }

    async fn copy_from(&self, node: NodeId) -> Result<(), Status> {
        let Some(mut client) = peer_client(&self.shared.consensus, node) else {
            return Err(Status::unavailable("it is no member any more"));
        };
        let slow = |_| Status::deadline_exceeded("it does not respond");
        let after = self.shared.history.end().before.to_string();
        let request = client.read_history(peer::ReadHistoryRequest { after, follow: false });
        let mut parts = timeout(PART_TIMEOUT, request).await.map_err(slow)??.into_inner();
        while let Some(part) = timeout(PART_TIMEOUT, parts.message()).await.map_err(slow)?? {
            self.accept(node, part).into_iter().for_each(|record| self.record_copied(record));
        }
        Ok(())
    }

    /// Returns the records that another coordinator sent. In the place of an event that is too long is a `lost` event,
    /// so that readers learn about it.
    pub(super) fn accept(&self, node: NodeId, part: peer::HistoryPart) -> Vec<Record> {
        let mut too_long = 0;
        let records = part.records.into_iter().map(|record| {
            let id: Option<EventId> = record.event.as_ref().and_then(|event| event.id.parse().ok());
            let is_of_ledger = matches!(id, Some(EventId::Replicated { .. }));
            let max_bytes = if is_of_ledger { MAX_RECORD_BYTES } else { MAX_LOCAL_EVENT_BYTES };
            if record.encoded_len() <= max_bytes {
                return record.into();
            }
            too_long += 1;
            let event = Some(Arc::new(EmittedEvent::too_long(node).with_id(id)));
            Record { event, log_index: record.log_index, recorded_at: now() }
        });
        let records = records.collect();
        self.report_too_long(node, too_long);
        records
    }

    /// Counts and logs events of another coordinator that were too long.
    fn report_too_long(&self, node: NodeId, events: u64) {
        if events > 0 {
            self.shared.metrics.count_dropped("events", "peer_event_too_long", events);
            tracing::warn!(
                coordinator = node,
                events,
                "another coordinator sent events that are too long: `lost` events are in their place"
            );
        }
    }

    /// Records a record of another history, unless it is here already.
    pub(super) fn record_copied(&self, record: Record) {
        self.shared.history.add(|end| {
            let id = record.event.as_ref().and_then(|event| event.id());
            let is_known = match (id, record.log_index) {
                (Some(id), _) => end.covers(id),
                // A `lost` event belongs to its position in the history.
                (None, 0) => record.event.is_none(),
                (None, log_index) => end.log >= LogPosition::after(log_index),
            };
            (!is_known).then(|| Record { recorded_at: now(), ..record })
        });
    }

    /// Records that the events of some log entries are lost.
    fn record_missing(&self) {
        let log_index = self.shared.consensus.events_begin_after();
        self.shared.history.add(|end| {
            if end.log >= LogPosition::after(log_index) {
                return None;
            }
            // Nobody has read a new history, so no reader misses its earlier events.
            let event = (end.log != LogPosition::default()).then(|| {
                let after = end.log.log_index;
                let what = format!(
                    "changes of the ledger between log index {after} and {log_index}: see `netguard audit`"
                );
                Arc::new(EmittedEvent::lost(&what, None))
            });
            Some(Record { event, log_index, recorded_at: now() })
        });
    }

    /// Returns the records of this history after a cursor, for another coordinator. With `follow`, the stream
    /// continues with new events.
    pub(crate) fn read_history(
        &self,
        after: Cursor,
        follow: bool,
    ) -> impl Stream<Item = peer::HistoryPart> + Send + use<> {
        // The last log entries may have had no events.
        let end = record(None, *self.shared.recorded.borrow());
        let events = self.stream(StreamStart::After(after), !follow);
        let (parts, receiver) = mpsc::channel(1);
        tokio::spawn(async move {
            let sending = async {
                // An error means that the other coordinator has disconnected.
                if send_parts(events, &parts).await.is_ok() && !follow {
                    let _ = parts.send(peer::HistoryPart { records: vec![end] }).await;
                }
            };
            tokio::select! {
                () = sending => {}
                () = parts.closed() => {}
            }
        });
        ReceiverStream::new(receiver)
    }
}

fn record(event: Option<Arc<EmittedEvent>>, log_index: u64) -> peer::HistoryRecord {
    (&Record { event, log_index, recorded_at: now() }).into()
}

/// Sends all events of a stream. Combines the events that are available at the same time.
async fn send_parts(
    mut events: EventStream,
    parts: &mpsc::Sender<peer::HistoryPart>,
) -> Result<(), mpsc::error::SendError<peer::HistoryPart>> {
    loop {
        let received = events.next_many(MAX_EVENTS_IN_PART).await;
        if received.is_empty() {
            return Ok(());
        }
        let (mut records, mut bytes) = (Vec::new(), 0);
        for WatchedEvent { event, .. } in received {
            bytes += event.json().len();
            records.push(record(Some(event), 0));
            if bytes >= PART_BYTES {
                parts.send(peer::HistoryPart { records: std::mem::take(&mut records) }).await?;
                bytes = 0;
            }
        }
        if !records.is_empty() {
            parts.send(peer::HistoryPart { records }).await?;
        }
    }
}
