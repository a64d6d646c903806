//! Pins the stored form of the history.

use super::{limits, open};
use crate::history::{
    Record,
    block::{BlockBuilder, BlockHeader},
    segment::find_block,
};
use std::{fs, path::Path};

/// A segment with an event and a mark, which was made independently of this code.
const SEGMENT: &[u8] = include_bytes!("../testdata/format_1.events");
const RECORD: &[u8] = include_bytes!("../testdata/format_1.record");

#[test]
fn a_segment_of_format_1_can_always_be_read() {
    let found = find_block(&SEGMENT, 0, SEGMENT.len() as u64).unwrap().expect("there is a block");
    let BlockHeader { first, next, recorded_at, before, after, .. } = &found.header;
    assert_eq!((*first, *next, recorded_at.as_micros()), (7, 9, 1_700_000_000_123_457));
    assert_eq!((before.to_string(), after.to_string()), ("40.2_3.2.4".into(), "41.0_3.2.5".into()));
    let records = found.read(&SEGMENT).unwrap().expect("the records are complete");
    let [(7, event), (8, mark)] = records.as_slice() else { panic!("{records:?}") };
    assert_eq!((event.log_index, mark.log_index, mark.event.is_none()), (0, 41, true));
    let event = event.event.as_ref().unwrap();
    assert_eq!((event.event_type(), event.describe().as_str()), ("lost", "1 event missing: x"));
    assert_eq!(event.id(), "3.2.5".parse().ok());
}

/// `scripts/stored-data/run.sh` makes a folder for each release, with a coordinator's history and the events that it listed.
#[test]
fn histories_of_earlier_releases_are_read_completely() {
    let testdata = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/history/testdata");
    let inside = |folder: &Path| fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let releases: Vec<_> = inside(&testdata).filter(|path| path.is_dir()).collect();
    assert!(!releases.is_empty());
    for release in releases {
        let dir = tempfile::tempdir().unwrap();
        for file in inside(&release) {
            fs::copy(&file, dir.path().join(file.file_name().unwrap())).unwrap();
        }
        let opened = open(dir.path(), limits(1 << 30));
        let (mut next, mut segment, mut records) = (0, None, Vec::new());
        while let Some(read) = opened.segments.read(next, &mut segment) {
            next = read.last().unwrap().0 + 1;
            records.extend(read.into_iter().map(|(_, record)| record));
        }
        assert!(!records.is_empty() && !opened.records.is_empty(), "only one kind of file has records");
        let events = records.iter().chain(&opened.records).filter_map(|record| record.event.as_ref());
        let read: Vec<_> =
            events.map(|event| format!("{} {}", event.id().unwrap(), event.event.event_type())).collect();
        let listed = fs::read_to_string(release.join("events.txt")).unwrap();
        let listed: Vec<_> = listed.lines().collect();
        // The coordinator stored further events until it stopped.
        assert_eq!(read[..listed.len()], listed, "{}", release.display());
    }
}

#[test]
fn the_stored_form_of_a_record_changes_only_with_the_format() {
    let (number, record) = Record::decode(&mut &*RECORD).unwrap();
    let mut again = Vec::new();
    assert!(record.encode(number, &mut again));
    assert_eq!((number, again.as_slice()), (7, RECORD));
    let mut block = BlockBuilder::new(7, "40.2_3.2.4".parse().unwrap());
    block.add(7, &record);
    let encoded = block.encode();
    // The records are compressed, which another version of the library may do better.
    assert!(encoded.starts_with(b"NGH1"));
    let found = find_block(&encoded.as_slice(), 0, encoded.len() as u64).unwrap().unwrap();
    assert_eq!(found.read(&encoded.as_slice()).unwrap().unwrap().len(), 1);
}
