//! Tests the history with real files, and with simulated file systems of any size.

mod disk;
mod format;
mod journal;
mod memory;
mod power_cut;

use super::{
    HistoryConfig, Record,
    journal::{Journal, Limits, Opened},
    segments::{Place, Segments},
    volume::Volume,
};
use crate::history::EmittedEvent;
use netguard_core::{
    event::{Event, EventContext, EventId, EventRecord, LostEvent},
    time::Timestamp,
};
use netguard_daemon::{
    config::{HumanDuration, HumanSize},
    metrics::DropCounters,
};
use std::{io, path::Path, time::Duration};

/// Noon of the first day of 2026.
const NOON: Timestamp = Timestamp::from_secs(1_767_268_800);
const DAY: Duration = Duration::from_secs(86_400);

fn endless_volume(_: &Path) -> io::Result<Volume> {
    Ok(Volume { size: u64::MAX, available: u64::MAX })
}

/// Returns limits of a month and this size, on a volume that is never full.
fn limits(max_size: u64) -> Limits {
    let config = HistoryConfig { keep: HumanDuration(DAY * 30), max_size: Some(HumanSize(max_size)) };
    Limits { config, volume: endless_volume }
}

/// Returns the event with this number of coordinator 1. Half of its text can be compressed.
fn event(sequence: u64, length: usize) -> EmittedEvent {
    let mut what = format!("{sequence} ");
    let mut random = sequence;
    while what.len() < length {
        // Numerical Recipes' generator is good enough for a text that does not compress well.
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        what.push_str(&format!("{random:016x}"));
    }
    let id = EventId::Local { node: 1, epoch: 1, sequence };
    let lost = Event::Lost(LostEvent { what, count: None });
    EmittedEvent::new(Some(id), EventRecord::new(NOON, EventContext::default(), lost))
}

fn record(sequence: u64, length: usize) -> Record {
    Record::new(event(sequence, length), NOON)
}

/// Returns the sequence number of a record, whose text has to be the original one.
fn sequence_of(record: &Record) -> u64 {
    let stored = record.event.as_ref().unwrap();
    let Some(EventId::Local { sequence, .. }) = stored.id() else { panic!("{stored:?}") };
    let Event::Lost(lost) = &stored.event else { panic!("{stored:?}") };
    assert_eq!(stored.event, event(sequence, lost.what.len()).event);
    sequence
}

fn open(dir: &Path, limits: Limits) -> Opened {
    Journal::open(dir, limits, DropCounters::unregistered()).unwrap()
}

/// Writes events, each durably.
fn write(journal: &mut Journal, sequences: std::ops::RangeInclusive<u64>, length: usize) {
    for sequence in sequences {
        assert!(journal.add(&record(sequence, length)));
        journal.flush().unwrap();
    }
}

/// Returns the sequence numbers of all events in segments.
fn in_segments(segments: &Segments) -> Vec<u64> {
    let (mut next, mut open, mut found) = (0, None, Vec::new());
    while let Some(records) = segments.read(next, &mut open) {
        next = records.last().unwrap().0 + 1;
        found.extend(records.iter().map(|(_, record)| sequence_of(record)));
    }
    found
}

/// Returns the sequence numbers of all events of an opened history.
fn all(opened: &Opened) -> Vec<u64> {
    let Opened { segments, records, .. } = opened;
    in_segments(segments).into_iter().chain(records.iter().map(sequence_of)).collect()
}

/// Returns the place after all records.
fn end(opened: &Opened) -> Place {
    let Opened { start, records, .. } = opened;
    let mut before = start.before.clone();
    records.iter().for_each(|record| record.advance(&mut before));
    Place { next: start.next + records.len() as u64, before }
}
