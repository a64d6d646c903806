//! Recognises the lines that begin a message of an application. A client's line breaks add lines only behind those.
//!
//! In a file, that is the first line of a write. The journal and container runtimes split a message into lines, and
//! give each its time, so there it is a line after a pause.

use crate::logs::Line;
use netguard_core::time::Timestamp;
use netguard_detect::lanes::LaneTable;
use std::{net::IpAddr, time::Duration};

/// The lines of one message follow each other within microseconds.
const PAUSE: Duration = Duration::from_millis(20);
/// A message of this size may be written in pieces, as buffers and pipes fill.
const SPLIT_FROM_BYTES: usize = 4_096;
/// Most sources whose lines are counted, at some 50 bytes each.
const MAX_SOURCES: usize = 4_096;
const FORGET_AFTER: Duration = Duration::from_secs(3_600);

/// What the earlier lines of one application in one log have shown.
#[derive(Debug, Default)]
pub(super) struct MessageStarts {
    last_at: Timestamp,
    /// Size of the lines since the last write or pause began.
    bytes: usize,
    /// The source of all lines of the current write.
    only_source: Option<IpAddr>,
    /// For each source, its lines after a pause less its other ones, and the time of the last.
    surplus: Option<LaneTable<IpAddr, (i32, Timestamp), 1>>,
}

impl MessageStarts {
    /// Notes a line with the source of its refusal, if it is one. Returns whether no other client can have added it.
    pub(super) fn is_genuine(&mut self, line: &Line, source: Option<IpAddr>) -> bool {
        let has_own_time = line.at != line.read_at;
        let is_first = if has_own_time { line.at.since(self.last_at) >= PAUSE } else { line.has_own_source };
        let begins_message = is_first && self.bytes < SPLIT_FROM_BYTES;
        self.bytes = line.text.len() + if is_first { 0 } else { self.bytes };
        self.last_at = line.at;
        if has_own_time {
            return source.is_some_and(|source| self.is_usually_first(source, begins_message, line.at));
        }
        // Up to the first line with another source, a client can only have accused itself.
        self.only_source = source.filter(|_| begins_message || !is_first && source == self.only_source);
        self.only_source.is_some()
    }

    /// A busy host may pause within a message. A client that waits for that adds many more lines without a pause.
    fn is_usually_first(&mut self, source: IpAddr, begins_message: bool, at: Timestamp) -> bool {
        let table = self.surplus.get_or_insert_with(|| LaneTable::new(rand::random()));
        let Some((surplus, last)) = table.renew(source, MAX_SOURCES, Default::default) else { return false };
        let before = if at.since(*last) < FORGET_AFTER { *surplus } else { 0 };
        (*surplus, *last) = (before.saturating_add(if begins_message { 1 } else { -1 }), at);
        begins_message && *surplus >= 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::{Author, LogId};

    const READ_AT: Timestamp = Timestamp::from_secs(1_800_000_000);

    fn is_genuine(starts: &mut MessageStarts, line: (Timestamp, bool, usize), source: u8) -> bool {
        let (at, has_own_source, bytes) = line;
        let line = Line {
            text: vec![b'x'; bytes].into(),
            at,
            read_at: READ_AT,
            log: LogId(0),
            program: "shop".into(),
            author: Author::Service,
            process: None,
            has_own_source,
        };
        starts.is_genuine(&line, Some([203, 0, 113, source].into()))
    }

    #[test]
    fn in_a_file_only_the_first_source_of_a_write_is_genuine() {
        let mut starts = MessageStarts::default();
        let lines =
            [(true, 1, 90), (false, 1, 90), (false, 2, 90), (false, 1, 5_000), (true, 2, 90), (true, 1, 90)];
        let found =
            lines.map(|(begins, source, bytes)| is_genuine(&mut starts, (READ_AT, begins, bytes), source));
        assert_eq!(found, [true, true, false, false, false, true]);
    }

    #[test]
    fn a_pause_within_a_message_does_not_make_an_added_line_genuine() {
        let mut starts = MessageStarts::default();
        let lines = [(1_000, 1), (1_000, 2), (1_000, 2), (1_050, 2), (1_100, 1)];
        let found = lines.map(|(millis, source): (u64, u8)| {
            is_genuine(&mut starts, (Timestamp::from_micros(millis * 1_000), false, 90), source)
        });
        assert_eq!(found, [true, false, false, false, true]);
    }
}
