//! One record of the history, and its form on the disk: length, CRC-32C, number and a `HistoryRecord` message.

use crate::history::{Cursor, EmittedEvent, LogPosition};
use crc32c::crc32c;
use netguard_core::time::Timestamp;
use netguard_proto::peer;
use prost::Message as _;
use std::sync::Arc;

/// The largest record.
pub(crate) const MAX_RECORD_BYTES: usize = 1 << 20;
/// Bytes before a record: its length and its checksum.
const FRAME_BYTES: usize = 8;

/// An event in the history, or only a position in the log.
#[derive(Debug, Clone)]
pub(crate) struct Record {
    /// Missing in a record that contains only a position in the log.
    pub(crate) event: Option<Arc<EmittedEvent>>,
    /// All replicated events up to this log entry are in this record or earlier ones, or are lost. 0: unknown.
    pub(crate) log_index: u64,
    /// By the cluster's clock. The time of the event itself can be much earlier, if it was copied.
    pub(crate) recorded_at: Timestamp,
}

impl Record {
    pub(crate) fn new(event: EmittedEvent, recorded_at: Timestamp) -> Self {
        Self { event: Some(Arc::new(event)), log_index: 0, recorded_at }
    }

    /// Marks the record as read.
    pub(crate) fn advance(&self, cursor: &mut Cursor) {
        if let Some(id) = self.event.as_ref().and_then(|event| event.id()) {
            cursor.advance(id);
        }
        if self.log_index > 0 {
            cursor.log = cursor.log.max(LogPosition::after(self.log_index));
        }
    }

    /// Returns a record with a `lost` event in the place of one that is too long.
    pub(super) fn without_content(&self) -> Self {
        let lost = |event: &Arc<EmittedEvent>| {
            let what =
                format!("an event of the type {} that is too long for the history", event.event_type());
            Arc::new(EmittedEvent::lost(&what, Some(1)).with_id(event.id()))
        };
        Self { event: self.event.as_ref().map(lost), ..self.clone() }
    }

    /// Appends the stored form to `out`. Returns whether the record is short enough.
    pub(super) fn encode(&self, number: u64, out: &mut Vec<u8>) -> bool {
        let message = peer::HistoryRecord::from(self);
        let length = size_of_val(&number) + message.encoded_len();
        let Some(length_bytes) = u32::try_from(length).ok().filter(|_| length <= MAX_RECORD_BYTES) else {
            return false;
        };
        let mut body = Vec::with_capacity(length);
        body.extend(number.to_le_bytes());
        // The buffer grows as needed, so encoding cannot fail.
        let _ = message.encode(&mut body);
        out.reserve(FRAME_BYTES + length);
        out.extend(length_bytes.to_le_bytes());
        out.extend(crc32c(&body).to_le_bytes());
        out.extend(body);
        true
    }

    /// Reads the first record of `bytes` with its number, and removes it from them. Returns `None` if they do not begin
    /// with a complete one.
    pub(super) fn decode(bytes: &mut &[u8]) -> Option<(u64, Self)> {
        let all = *bytes;
        let (length, rest) = all.split_first_chunk()?;
        let (checksum, rest) = rest.split_first_chunk()?;
        let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
        let (body, rest) = rest.split_at_checked(length).filter(|_| length <= MAX_RECORD_BYTES)?;
        if !is_intact(body, u32::from_le_bytes(*checksum)) {
            return None;
        }
        let (number, message) = body.split_first_chunk()?;
        let message = peer::HistoryRecord::decode(message).ok()?;
        *bytes = rest;
        Some((u64::from_le_bytes(*number), message.into()))
    }
}

/// Returns whether bytes have this CRC-32C. Always true for fuzzing, since a fuzzer cannot guess checksums.
pub(super) fn is_intact(bytes: &[u8], checksum: u32) -> bool {
    cfg!(fuzzing) || crc32c(bytes) == checksum
}

impl From<&Record> for peer::HistoryRecord {
    fn from(record: &Record) -> Self {
        let event = record.event.as_deref();
        Self {
            event: event.map(|event| event.to_wire(String::new())),
            event_type: event.map(|event| event.event_type().to_owned()).unwrap_or_default(),
            at: event.map_or(0, |event| event.happened_at().as_micros()),
            log_index: record.log_index,
            recorded_at: record.recorded_at.as_micros(),
        }
    }
}

impl From<peer::HistoryRecord> for Record {
    fn from(message: peer::HistoryRecord) -> Self {
        let peer::HistoryRecord { event, event_type, at, log_index, recorded_at } = message;
        let at = Timestamp::from_micros(at);
        Self {
            event: event.map(|event| Arc::new(EmittedEvent::stored(event, event_type, at))),
            log_index,
            recorded_at: Timestamp::from_micros(recorded_at),
        }
    }
}
