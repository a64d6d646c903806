//! The position of a reader in the event stream.

use netguard_core::{event::EventId, shard::NodeId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, str::FromStr};

/// The most coordinators in a cursor: far more than a cluster has, with those that were replaced within a month.
const MAX_COORDINATORS: usize = 256;

/// What a reader has read: the last replicated event, and the last local event of each coordinator. It is valid at any
/// coordinator. Clients treat it as an opaque text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    pub(crate) log: LogPosition,
    pub(crate) local: BTreeMap<NodeId, LocalPosition>,
}

/// A position in the replicated events. Ordered as they are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LogPosition {
    pub(crate) log_index: u64,
    /// How many events of the entry were read, or [`WHOLE_ENTRY`].
    pub(crate) number: u32,
}

/// The number of a position behind all events of an entry, however many it has. Its text is `0`.
pub(crate) const WHOLE_ENTRY: u32 = u32::MAX;

/// A position in the local events of one coordinator. Ordered as they are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LocalPosition {
    /// Grows with each start of the coordinator.
    pub(crate) epoch: u32,
    pub(crate) sequence: u64,
}

impl LogPosition {
    /// The position behind all events that there will ever be.
    pub(crate) const END: Self = Self { log_index: u64::MAX, number: WHOLE_ENTRY };

    /// Returns the position behind a log entry.
    pub(crate) const fn after(log_index: u64) -> Self {
        Self { log_index, number: WHOLE_ENTRY }
    }

    /// Returns the last log entry of which all events were read.
    pub(crate) const fn last_whole_entry(self) -> u64 {
        if self.number == WHOLE_ENTRY { self.log_index } else { self.log_index.saturating_sub(1) }
    }
}

impl Cursor {
    /// Returns whether the event was read.
    pub(crate) fn covers(&self, id: EventId) -> bool {
        match id {
            EventId::Replicated { log_index, number } => LogPosition { log_index, number } <= self.log,
            EventId::Local { node, epoch, sequence } => {
                self.local.get(&node).is_some_and(|read| LocalPosition { epoch, sequence } <= *read)
            }
        }
    }

    /// Marks an event as read, with all before it.
    pub(crate) fn advance(&mut self, id: EventId) {
        match id {
            EventId::Replicated { log_index, number } => {
                self.log = self.log.max(LogPosition { log_index, number });
            }
            EventId::Local { node, epoch, sequence } => {
                let read = self.local.entry(node).or_default();
                *read = (*read).max(LocalPosition { epoch, sequence });
            }
        }
    }

    /// Returns whether everything that this cursor covers was read at `other`, too. Coordinators that `other` does not
    /// know are left out.
    pub(crate) fn is_within(&self, other: &Self) -> bool {
        let is_read = |(node, read): (&NodeId, &LocalPosition)| {
            self.local.get(node).is_none_or(|position| position <= read)
        };
        self.log <= other.log && other.local.iter().all(is_read)
    }

    /// Returns whether everything that `other` covers is covered here, too.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let is_covered = |(node, read): (&NodeId, &LocalPosition)| {
            self.local.get(node).is_some_and(|position| position >= read)
        };
        self.log >= other.log && other.local.iter().all(is_covered)
    }

    /// Returns whether a reader at this position has read nothing that it could miss.
    pub(crate) fn is_start(&self) -> bool {
        let has_no_local = self.local.values().all(|read| *read == LocalPosition::default());
        self.log.log_index == 0 || (self.log == LogPosition::END && has_no_local)
    }
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = if self.number == WHOLE_ENTRY { 0 } else { self.number };
        write!(f, "{}.{number}", self.log_index)
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.log.fmt(f)?;
        let mut positions = self.local.iter();
        positions.try_for_each(|(node, LocalPosition { epoch, sequence })| {
            write!(f, "_{node}.{epoch:x}.{sequence}")
        })
    }
}

impl FromStr for Cursor {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, InvalidCursor> {
        let (log, local) = text.split_once('_').map_or((text, None), |(log, local)| (log, Some(local)));
        let Ok(EventId::Replicated { log_index, number }) = log.parse() else { return Err(InvalidCursor) };
        let number = if number == 0 { WHOLE_ENTRY } else { number };
        let mut cursor = Self { log: LogPosition { log_index, number }, local: BTreeMap::new() };
        for text in local.into_iter().flat_map(|local| local.split('_')) {
            let (node, position) = read_local(text)?;
            if cursor.local.insert(node, position).is_some() || cursor.local.len() > MAX_COORDINATORS {
                return Err(InvalidCursor);
            }
        }
        Ok(cursor)
    }
}

fn read_local(text: &str) -> Result<(NodeId, LocalPosition), InvalidCursor> {
    match text.parse() {
        Ok(EventId::Local { node, epoch, sequence }) => Ok((node, LocalPosition { epoch, sequence })),
        _ => Err(InvalidCursor),
    }
}

/// The text is not a cursor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a cursor: pass one that `netguard watch` printed, or none to start from now")]
pub struct InvalidCursor;

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor(text: &str) -> Cursor {
        text.parse().unwrap()
    }

    #[test]
    fn a_cursor_is_parsed_from_its_display_form_only() {
        for text in ["41.2", "41.0_3.f00d.18446744073709551615", "7.1_1.2.3_2.1.9"] {
            assert_eq!(cursor(text).to_string(), text);
        }
        let many: Vec<String> = (1..=300).map(|node| format!("{node}.1.1")).collect();
        let many = format!("1.0_{}", many.join("_"));
        for bad in [
            "",
            "-",
            "1",
            "1-1",
            "1.2-3.x.4",
            "1.2-3.4",
            "1.2.3-3.4.5",
            "1.2-3.4.5.6",
            "+1.2-3.4.5",
            "-1.0-1.1.1",
            "1.2_",
            "1.2_3.4",
            "1.2_3.4.5_3.4.6",
            "1.2_3.4.5-1.1.1",
            &many,
        ] {
            assert_eq!(bad.parse::<Cursor>(), Err(InvalidCursor), "{bad}");
        }
    }

    #[test]
    fn an_event_is_read_once_whatever_its_coordinator_did_in_between() {
        let mut read = cursor("41.2_1.5.8");
        for (id, is_read) in [
            ("40.9", true),
            ("41.2", true),
            ("41.3", false),
            ("42.1", false),
            ("1.4.99", true),
            ("1.5.8", true),
            ("1.5.9", false),
            ("1.6.1", false),
            ("2.1.1", false),
        ] {
            assert_eq!(read.covers(id.parse().unwrap()), is_read, "{id}");
        }
        assert!(cursor("41.0").covers("41.7".parse().unwrap()), "all events of an entry");
        for id in ["41.3", "1.6.1", "1.5.99", "2.1.1"] {
            read.advance(id.parse().unwrap());
        }
        assert_eq!(read, cursor("41.3_1.6.1_2.1.1"));
    }

    #[test]
    fn positions_are_compared_for_the_coordinators_that_a_reader_knows() {
        let reader = cursor("41.2_1.5.8");
        for (place, is_within) in [
            ("41.2_1.5.8", true),
            ("40.0_1.5.7_9.9.9", true),
            ("41.1", true),
            ("41.3_1.5.8", false),
            ("1.1_1.5.9", false),
        ] {
            assert_eq!(cursor(place).is_within(&reader), is_within, "{place}");
        }
        assert!(reader.includes(&cursor("41.1_1.5.8")) && reader.includes(&cursor("40.0")));
        assert!(!reader.includes(&cursor("41.2_2.1.1")) && !reader.includes(&cursor("41.2_1.6.1")));
    }
}
