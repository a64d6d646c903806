//! Tests the history on a disk through restarts, crashes, damage and its limits.

use super::{DAY, NOON, Record, all, end, endless_volume, in_segments, limits, open, record, write};
use crate::history::{
    Bookmark, Cursor, Place,
    block::BLOCK_BYTES,
    journal::{Journal, Limits, Opened},
    volume::Volume,
};
use netguard_daemon::metrics::DropCounters;
use std::{
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

/// The length of events of which a block has 33.
const LONG: usize = 8_000;
const UNLIMITED: u64 = 1 << 40;

type VolumeOf = fn(&Path) -> io::Result<Volume>;

fn small_volume(_: &Path) -> io::Result<Volume> {
    Ok(Volume { size: 4 << 20, available: 4 << 20 })
}

fn nearly_full_volume(_: &Path) -> io::Result<Volume> {
    Ok(Volume { size: 1 << 40, available: 1 << 20 })
}

/// Returns the files with segments, oldest first.
fn segments(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut paths: Vec<_> = paths.filter(|path| path.extension().is_some()).collect();
    paths.sort();
    paths
}

#[test]
fn a_history_continues_after_each_restart() {
    let dir = tempfile::tempdir().unwrap();
    for round in 0..4 {
        let mut opened = open(dir.path(), limits(UNLIMITED));
        assert_eq!(all(&opened), (1..=round * 50).collect::<Vec<_>>());
        let Place { next, before } = end(&opened);
        assert_eq!(next, round * 50 + 1);
        assert_eq!(
            before.to_string(),
            if round == 0 { "0.0".into() } else { format!("0.0_1.1.{}", next - 1) }
        );
        write(&mut opened.journal, next..=next + 49, LONG);
    }
    assert!(segments(dir.path()).len() > 1);
}

#[test]
fn a_history_is_divided_into_its_blocks_from_the_end_to_the_beginning() {
    let dir = tempfile::tempdir().unwrap();
    for first in [1, 101] {
        write(&mut open(dir.path(), limits(UNLIMITED)).journal, first..=first + 99, LONG);
    }
    let Opened { segments, start, .. } = open(dir.path(), limits(UNLIMITED));
    let (mut next, mut found) = (start.next, Vec::new());
    while let Some(first) = segments.places_before(next).first() {
        for Bookmark { place, mut open } in segments.places_before(next).into_iter().rev() {
            assert_eq!(segments.read(place.next, &mut open).unwrap()[0].0, place.next);
            let before =
                if place.next == 1 { "0.0".to_owned() } else { format!("0.0_1.1.{}", place.next - 1) };
            assert_eq!(place.before.to_string(), before);
            found.push(place.next);
        }
        next = first.place.next;
    }
    assert!(found.is_sorted_by(|later, earlier| later > earlier) && found.len() > 3, "{found:?}");
    assert_eq!(found.last(), Some(&1));
}

#[test]
fn a_crash_at_any_byte_of_a_write_loses_nothing_that_was_durable() {
    let dir = tempfile::tempdir().unwrap();
    write(&mut open(dir.path(), limits(UNLIMITED)).journal, 1..=2, 100);
    let newest = dir.path().join("newest");
    let durable = fs::read(&newest).unwrap();
    write(&mut open(dir.path(), limits(UNLIMITED)).journal, 3..=3, 100);
    let complete = fs::read(&newest).unwrap();
    for length in durable.len()..=complete.len() {
        let mut torn = complete.clone();
        // The file ends at this length, or contains other bytes from there on.
        if length % 2 == 0 {
            torn.truncate(length)
        } else {
            torn[length..].fill(0xff)
        }
        fs::write(&newest, torn).unwrap();
        let mut opened = open(dir.path(), limits(UNLIMITED));
        let expected: &[u64] = if length == complete.len() { &[1, 2, 3] } else { &[1, 2] };
        assert_eq!(all(&opened), expected, "{length} of {} bytes", complete.len());
        let next = end(&opened).next;
        write(&mut opened.journal, next..=next, 100);
        drop(opened);
        assert_eq!(all(&open(dir.path(), limits(UNLIMITED))).last(), Some(&next));
    }
}

#[test]
fn a_crash_while_a_block_is_written_leaves_its_events_in_the_other_file() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), limits(UNLIMITED));
    let mut last = 0;
    let newest = loop {
        let newest = fs::read(dir.path().join("newest")).unwrap();
        last += 1;
        write(&mut opened.journal, last..=last, LONG);
        if !segments(dir.path()).is_empty() {
            break newest;
        }
    };
    drop(opened);
    let files = segments(dir.path());
    let [segment] = files.as_slice() else { panic!("{files:?}") };
    let block = fs::read(segment).unwrap();
    // The last event was in no file yet when its block was written.
    for length in (0..block.len()).step_by(997) {
        fs::write(segment, &block[..length]).unwrap();
        fs::write(dir.path().join("newest"), &newest).unwrap();
        assert_eq!(
            all(&open(dir.path(), limits(UNLIMITED))),
            (1..last).collect::<Vec<_>>(),
            "{length} bytes"
        );
    }
    // The block is complete, and the other file was not emptied.
    fs::write(segment, &block).unwrap();
    fs::write(dir.path().join("newest"), &newest).unwrap();
    assert_eq!(all(&open(dir.path(), limits(UNLIMITED))), (1..=last).collect::<Vec<_>>());
}

#[test]
fn a_damaged_block_is_left_out_and_counted_once() {
    let dir = tempfile::tempdir().unwrap();
    write(&mut open(dir.path(), limits(UNLIMITED)).journal, 1..=150, LONG);
    let files = segments(dir.path());
    let [segment] = files.as_slice() else { panic!("{files:?}") };
    let intact = fs::read(segment).unwrap();
    let places = (0..intact.len()).step_by(512);
    let blocks: Vec<usize> = places.filter(|at| intact[*at..].starts_with(b"NGH1")).collect();
    assert!(blocks.len() >= 4, "{blocks:?}");
    for at in [blocks[1], blocks[1] + 20, blocks[1] + 5_000] {
        let mut damaged = intact.clone();
        damaged[at] ^= 1;
        fs::write(segment, damaged).unwrap();
        let dropped = DropCounters::unregistered();
        let Opened { segments, .. } = Journal::open(dir.path(), limits(UNLIMITED), dropped.clone()).unwrap();
        let found = in_segments(&segments);
        let missing: Vec<u64> =
            (1..=*found.last().unwrap()).filter(|number| !found.contains(number)).collect();
        assert_eq!((missing.first(), missing.len()), (Some(&34), 33), "{missing:?}");
        assert_eq!(in_segments(&segments), found);
        assert_eq!(dropped.get("history", "damaged"), 1);
    }
}

#[test]
fn the_oldest_events_are_deleted_when_the_history_is_full() {
    // Half of a small volume is the limit, whatever the configuration says.
    for (max_size, volume) in [(2 << 20, endless_volume as VolumeOf), (UNLIMITED, small_volume as VolumeOf)] {
        let dir = tempfile::tempdir().unwrap();
        let limits = Limits { volume, ..limits(max_size) };
        let mut opened = open(dir.path(), limits);
        for first in (1..=1_000).step_by(100) {
            write(&mut opened.journal, first..=first + 99, LONG);
            opened.journal.clean_up(NOON).unwrap();
        }
        let size: u64 = segments(dir.path()).iter().map(|path| fs::metadata(path).unwrap().len()).sum();
        assert!(((1 << 20)..=(2 << 20)).contains(&size), "{size}");
        drop(opened);
        let found = all(&open(dir.path(), limits));
        assert_eq!(found, (found[0]..=1_000).collect::<Vec<_>>(), "the newest ones remain");
    }
}

#[test]
fn it_is_known_how_much_of_the_space_is_left_for_a_reader_that_is_away() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), limits(4 << 20));
    let share = |opened: &Opened, position: &Cursor| opened.segments.share_behind(position);
    // A reader that has not read any event of coordinator 1, which emitted all of them.
    let away: Cursor = "0.0_1.1.0".parse().unwrap();
    write(&mut opened.journal, 1..=100, LONG);
    let early = share(&opened, &away);
    write(&mut opened.journal, 101..=900, LONG);
    let late = share(&opened, &away);
    assert!(early < 0.2 && late > 4.0 * early, "{early} {late}");
    let reopened = {
        drop(opened);
        open(dir.path(), limits(4 << 20))
    };
    assert!(share(&reopened, &end(&reopened).before) < 0.2 * share(&reopened, &away));
}

#[test]
fn a_nearly_full_volume_gets_all_the_space_of_the_history() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), Limits { volume: nearly_full_volume, ..limits(UNLIMITED) });
    write(&mut opened.journal, 1..=100, LONG);
    assert_eq!(segments(dir.path()).len(), 1);
    opened.journal.clean_up(NOON).unwrap();
    assert!(segments(dir.path()).is_empty());
    write(&mut opened.journal, 101..=200, LONG);
    let found = in_segments(&opened.segments);
    assert!(found.first() >= Some(&67) && found.len() > 30, "it goes on: {found:?}");
}

#[test]
fn events_are_deleted_in_time_and_a_wrong_clock_deletes_few() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), limits(UNLIMITED));
    // A quiet cluster, whose events of a month do not fill a block.
    for day in 0..20 {
        let now = NOON.saturating_add(DAY * day);
        assert!(opened.journal.add(&Record { recorded_at: now, ..record(u64::from(day) + 1, 100) }));
        opened.journal.flush().unwrap();
        opened.journal.clean_up(now).unwrap();
    }
    assert_eq!(segments(dir.path()).len(), 10, "one for two days each");
    opened.journal.clean_up(NOON.saturating_add(DAY * 29)).unwrap();
    assert_eq!(in_segments(&opened.segments).first(), Some(&1));
    // The clock jumps ahead by a year. Without the limit everything would be gone at once.
    opened.journal.clean_up(NOON.saturating_add(DAY * 400)).unwrap();
    opened.journal.clean_up(NOON.saturating_add(DAY * 400)).unwrap();
    assert_eq!(in_segments(&opened.segments).first(), Some(&3));
}

#[test]
fn a_place_is_found_by_position_and_by_time() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), limits(30 * BLOCK_BYTES as u64));
    for number in 1..=500 {
        let recorded_at = NOON.saturating_add(Duration::from_secs(number));
        assert!(opened.journal.add(&Record { recorded_at, ..record(number, LONG) }));
        opened.journal.flush().unwrap();
    }
    assert!(segments(dir.path()).len() > 3);
    for number in [1, 33, 34, 100, 400] {
        let read = format!("0.0_1.1.{number}").parse().unwrap();
        let place = opened.segments.find(|before, _| before.is_within(&read)).unwrap();
        assert!(place.next <= number + 1 && place.next + 33 > number, "{number}: {place:?}");
        let since = NOON.saturating_add(Duration::from_secs(number));
        let place = opened.segments.find(|_, recorded_at| recorded_at <= since).unwrap();
        assert!(place.next <= number && place.next + 33 > number, "{number}: {place:?}");
    }
    assert_eq!(opened.segments.find(|_, recorded_at| recorded_at <= NOON), None, "before the oldest event");
}

#[test]
fn an_event_that_is_too_long_is_named_in_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let mut opened = open(dir.path(), limits(UNLIMITED));
    write(&mut opened.journal, 1..=1, 100);
    assert!(!opened.journal.add(&record(2, 2 << 20)));
    write(&mut opened.journal, 3..=3, 100);
    drop(opened);
    let opened = open(dir.path(), limits(UNLIMITED));
    let described: Vec<_> =
        opened.records.iter().map(|record| record.event.as_ref().unwrap().describe()).collect();
    assert!(described[1].contains("an event of the type lost that is too long"), "{}", described[1]);
    let Place { next, before } = end(&opened);
    assert_eq!((next, before.to_string().as_str()), (4, "0.0_1.1.3"));
}
