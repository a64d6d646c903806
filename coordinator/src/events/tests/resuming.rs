//! Readers that continue at a coordinator which recorded the events in another order, and what it copies.

use super::samples::hub;
use crate::{
    events::{EventHub, StreamStart},
    history::EmittedEvent,
};
use netguard_proto::{peer, v1};
use tokio_stream::StreamExt as _;

/// Returns the ids of the events that a reader with this cursor gets.
async fn events_after(hub: &EventHub, cursor: &str) -> Vec<String> {
    let events = hub.stream(StreamStart::After(cursor.parse().unwrap()), true);
    let events: Vec<_> = events.collect().await;
    events.iter().map(|watched| watched.event.id().unwrap().to_string()).collect()
}

/// A coordinator that was cut off soon after it had joined has the log up to entry 41, and no local event of
/// coordinator 2. Another one recorded such an event before that log entry.
#[tokio::test]
async fn a_reader_gets_all_events_of_a_coordinator_that_its_cursor_does_not_name() {
    let directory = tempfile::tempdir().unwrap();
    let hub = hub(&directory).await;
    for id in ["3.1.1", "2.1.1", "41.1", "2.1.2", "42.1"] {
        hub.record_copy(EmittedEvent::lost("", None).with_id(Some(id.parse().unwrap())));
    }
    assert_eq!(events_after(&hub, "41.1_3.1.1").await, ["2.1.1", "2.1.2", "42.1"]);
    assert_eq!(events_after(&hub, "41.1").await, ["2.1.2", "42.1"], "only a position in the log");
}

#[tokio::test]
async fn an_event_of_another_coordinator_that_is_too_long_is_lost_and_counted() {
    let directory = tempfile::tempdir().unwrap();
    let hub = hub(&directory).await;
    let record = |id: &str, bytes: usize| peer::HistoryRecord {
        event: Some(v1::Event { id: id.to_owned(), json: "x".repeat(bytes), ..v1::Event::default() }),
        event_type: "loss".to_owned(),
        ..peer::HistoryRecord::default()
    };
    // A command of the ledger can concern many addresses.
    let records = vec![record("2.1.1", 60_000), record("2.1.2", 70_000), record("41.1", 70_000)];
    let accepted = hub.accept(2, peer::HistoryPart { records });
    let events = accepted.iter().map(|record| record.event.as_ref().unwrap());
    let events: Vec<_> = events.map(|event| (event.id().unwrap().to_string(), event.event_type())).collect();
    let expected = [("2.1.1", "loss"), ("2.1.2", "lost"), ("41.1", "loss")];
    assert_eq!(events, expected.map(|(id, event_type)| (id.to_owned(), event_type)));
    assert_eq!(hub.shared.metrics.dropped("events", "peer_event_too_long"), 1);
}
