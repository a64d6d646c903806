//! Reads a whole log, and sorts its rows.

use crate::{RowError, RowReader};
use netguard_core::time::Timestamp;
use netguard_detect::flow::{FlowId, FlowSummary};
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, BufRead, Read as _},
    net::IpAddr,
};

/// Rows that are sorted at a time, in about 80 MB. Zeek writes a row up to five minutes after its flow.
const SORTED_ROWS: usize = 262_144;
/// Longest line, as for live logs. The rest counts as further lines.
pub(crate) const MAX_LINE_BYTES: u64 = 64 << 10;
/// A file that begins with this number of other lines is no `conn.log`.
const MAX_FIRST_SKIPPED: u64 = 10_000;

/// The most local addresses that are remembered.
const MAX_LOCAL: usize = 1 << 16;

/// The flows of a log, in the order of their ends.
#[derive(Debug)]
pub struct ConnFile<R> {
    /// `None` after its end.
    input: Option<R>,
    reader: RowReader,
    sorted: BTreeMap<(Timestamp, u64), Box<FlowSummary>>,
    lines: u64,
    /// The number of the first line that was not understood, and the cause.
    pub first_skipped: Option<(u64, RowError)>,
    /// The clients that `local_orig` marks as local.
    pub local: BTreeSet<IpAddr>,
    pub rows: u64,
    pub skipped: u64,
    /// Why the input has ended early.
    pub failure: Option<io::Error>,
}

impl<R: BufRead> ConnFile<R> {
    /// Reads the first rows.
    pub fn new(input: R) -> Self {
        let mut file = Self {
            input: Some(input),
            reader: RowReader::default(),
            sorted: BTreeMap::new(),
            lines: 0,
            first_skipped: None,
            local: BTreeSet::new(),
            rows: 0,
            skipped: 0,
            failure: None,
        };
        file.fill();
        file
    }

    fn fill(&mut self) {
        let mut line = Vec::new();
        while self.sorted.len() < SORTED_ROWS
            && (self.rows > 0 || self.skipped < MAX_FIRST_SKIPPED)
            && let Some(input) = &mut self.input
        {
            line.clear();
            match input.take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                Ok(1..) => self.add(&line),
                end => (self.input, self.failure) = (None, end.err()),
            }
        }
    }

    fn add(&mut self, line: &[u8]) {
        self.lines += 1;
        let read = self.reader.read_as(line, |values| {
            Ok((
                crate::row::flow(values)?,
                values.get("local_orig").is_some_and(|it| it.starts_with(['T', 't'])),
            ))
        });
        let follows_title = self.rows == 0 && matches!(self.first_skipped, Some((_, RowError::OtherText)));
        if follows_title && self.reader.knows_columns() {
            (self.skipped, self.first_skipped) = (0, None);
        }
        match read {
            Ok(Some((row, is_local))) => {
                self.local.extend((is_local && self.local.len() < MAX_LOCAL).then_some(row.flow.source));
                self.rows += 1;
                let id = FlowId::new(0, u32::try_from(self.rows).unwrap_or_default());
                self.sorted.insert((row.end, self.rows), Box::new(FlowSummary { id, ..row }));
            }
            Ok(None) => {}
            Err(cause) => {
                self.skipped += 1;
                self.first_skipped.get_or_insert((self.lines, cause));
            }
        }
    }
}

impl<R: BufRead> Iterator for ConnFile<R> {
    type Item = FlowSummary;

    fn next(&mut self) -> Option<FlowSummary> {
        self.fill();
        self.sorted.pop_first().map(|(_, row)| *row)
    }
}
