//! What follows the last record of a capture: zero bytes, or another capture that `cat` joined to it.

use super::{
    CaptureFile, FileError, pcapng, read_up_to,
    start::{SNOOP_MAGIC, is_capture_start, is_pcap_magic},
};
use std::io::{Cursor, Read};

/// Bytes by which the header of a capture differs from that of a record.
const START_BYTES: usize = 16;
/// Most bytes that are searched at a time for the end of zeros. A preallocated file may have gigabytes of them.
const MAX_SEARCHED_BYTES: usize = 64 << 10;

impl<R: Read> CaptureFile<R> {
    /// Reads the header of a capture in any format.
    ///
    /// Errors: [`FileError`] if it does not begin as a capture does.
    pub(super) fn read_file_header(&mut self) -> Result<(), FileError> {
        let start = self.look_ahead(4)?.to_vec();
        self.block.clear();
        match start.first_chunk::<4>() {
            Some(&pcapng::SECTION_HEADER) => self.read_section_header(),
            Some(&SNOOP_MAGIC) => self.read_snoop_header(),
            Some(magic) if is_pcap_magic(*magic) => self.read_pcap_header(),
            None if start.is_empty() => Err(FileError::Empty),
            _ => Err(FileError::Magic { magic: start }),
        }
    }

    /// Reads the header of the capture that follows the last record, if there is one. Skips the zero bytes before it.
    ///
    /// Errors: [`FileError::Broken`] if something else follows the zero bytes.
    pub(super) fn read_following_capture(&mut self) -> Result<bool, FileError> {
        let mut searched = START_BYTES;
        loop {
            let ahead = self.look_ahead(searched)?;
            if ahead.is_empty() {
                return Ok(false);
            }
            let zeros = ahead.iter().take_while(|byte| **byte == 0).count() as u64;
            if zeros == 0 {
                break;
            }
            self.lookahead.set_position(self.lookahead.position() + zeros);
            self.offset += zeros;
            self.zero_bytes += zeros;
            searched = MAX_SEARCHED_BYTES.min(2 * searched);
        }
        if !is_capture_start(self.look_ahead(START_BYTES)?) {
            return Err(self.broken("neither a frame nor another capture follows the zero bytes before it"));
        }
        self.read_file_header()?;
        Ok(true)
    }

    /// Returns whether the block that was read as the header of a record is none. If so, its bytes are to be read
    /// again.
    pub(super) fn is_past_records(&mut self) -> Result<bool, FileError> {
        let may_begin_capture = self.block.first_chunk::<4>().is_some_and(|start| {
            *start == pcapng::SECTION_HEADER || *start == SNOOP_MAGIC || is_pcap_magic(*start)
        });
        let is_past = if may_begin_capture {
            let following = self.look_ahead(START_BYTES)?.to_vec();
            is_capture_start(&[&self.block[..], &following].concat())
        } else {
            self.block.iter().all(|byte| *byte == 0)
        };
        if is_past {
            let mut again = std::mem::take(&mut self.block);
            again.extend_from_slice(self.ahead());
            self.lookahead = Cursor::new(again);
        }
        Ok(is_past)
    }

    /// Returns the next bytes, which remain to be read: fewer than `length` at the end of the file.
    pub(super) fn look_ahead(&mut self, length: usize) -> Result<&[u8], FileError> {
        if self.ahead().len() < length {
            let (mut ahead, offset) = (self.ahead().to_vec(), self.offset);
            let have = ahead.len();
            ahead.resize(length, 0);
            let space = ahead.get_mut(have..).unwrap_or_default();
            let got =
                read_up_to(&mut self.reader, space).map_err(|error| FileError::Read { offset, error })?;
            ahead.truncate(have + got);
            self.lookahead = Cursor::new(ahead);
        }
        let ahead = self.ahead();
        Ok(ahead.get(..length).unwrap_or(ahead))
    }

    /// Returns the bytes that were read ahead and not used yet.
    fn ahead(&self) -> &[u8] {
        let used = usize::try_from(self.lookahead.position()).unwrap_or(usize::MAX);
        self.lookahead.get_ref().get(used..).unwrap_or_default()
    }
}
