//! An open file of a log, and how far it was read.

use super::{
    found_file::{FoundFile, HEAD_BYTES, last_bytes, modified, tail_before},
    splitter::{Framing, LineSplitter, SplitLines},
};
use crate::logs::position::{FilePosition, digest};
use flate2::read::MultiGzDecoder;
use netguard_detect::logs::MAX_RECORD_BYTES;
use std::{
    fs::File,
    io::{self, Read as _},
    os::unix::fs::{FileExt as _, MetadataExt as _},
    time::Instant,
};

/// Number of bytes that are read at a time. Their lines are one batch.
pub(super) const CHUNK_BYTES: usize = 256 << 10;
/// The smallest block of a file system.
const BLOCK_BYTES: u64 = 512;

/// An open file of a log.
#[derive(Debug)]
pub(super) struct OpenFile {
    content: Content,
    /// The end of the last complete line.
    position: FilePosition,
    /// The position up to which the file was read.
    read_to: u64,
    /// The position at which reading began.
    began_at: u64,
    /// The first bytes, at most [`HEAD_BYTES`].
    head: Vec<u8>,
    /// The last bytes before `read_to`. If the file has other bytes there, it was overwritten.
    tail: Vec<u8>,
    splitter: LineSplitter,
    is_protected: bool,
    /// Whether `read_to` is known to be the end of a write and of a line.
    is_after_write: bool,
    /// When new content was last found.
    grew_at: Instant,
}

#[derive(Debug)]
enum Content {
    Plain(File),
    /// A file that was compressed while the sensor was down. The number is how many of its bytes were read before
    /// that.
    Compressed(Box<MultiGzDecoder<File>>, u64),
}

/// The result of reading.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Lines(SplitLines),
    /// There is nothing new.
    AtEnd,
    /// The file was truncated or overwritten. Its content now counts as another file of the log.
    Rewritten,
}

impl OpenFile {
    /// Reads a file from its start.
    pub(super) fn from_start(found: FoundFile, generation: u64, now: Instant) -> Self {
        let position = FilePosition { generation, tail: digest(&[]), ..FilePosition::default() };
        Self::at(found, position, LineSplitter::default(), now)
    }

    /// Reads only what is added to the file from now on.
    ///
    /// Errors: the file cannot be read.
    pub(super) fn from_end(found: FoundFile, generation: u64, now: Instant) -> io::Result<Self> {
        let offset = found.length;
        let tail = if found.is_compressed { Vec::new() } else { tail_before(&found.file, offset)? };
        let is_within_line = tail.last().is_some_and(|last| *last != b'\n');
        let splitter = if is_within_line { LineSplitter::within_line() } else { LineSplitter::default() };
        let position = FilePosition {
            generation,
            offset,
            tail: digest(&tail),
            skips_line: is_within_line,
            ..FilePosition::default()
        };
        Ok(Self { tail, ..Self::at(found, position, splitter, now) })
    }

    /// Continues at the position of the file as which this one was recognised.
    ///
    /// Errors: the file cannot be read.
    pub(super) fn resume(found: FoundFile, position: FilePosition, now: Instant) -> io::Result<Self> {
        let tail = if found.is_compressed { Vec::new() } else { tail_before(&found.file, position.offset)? };
        let splitter =
            if position.skips_line { LineSplitter::within_line() } else { LineSplitter::default() };
        Ok(Self { tail, ..Self::at(found, position, splitter, now) })
    }

    fn at(found: FoundFile, position: FilePosition, splitter: LineSplitter, now: Instant) -> Self {
        let splitter =
            if found.framing == Framing::Lengths { LineSplitter::new(found.framing) } else { splitter };
        let ((device, inode), is_protected) = (found.id(), found.is_protected());
        // Bytes after the position may be overwritten before they are read, so they are not compared.
        let known = usize::try_from(position.offset).unwrap_or(usize::MAX).min(found.head.len());
        let head = found.head.get(..known).unwrap_or_default().to_vec();
        let position = FilePosition {
            device,
            inode,
            head_bytes: head.len(),
            head: digest(&head),
            modified: modified(&found.metadata),
            ..position
        };
        let content = if found.is_compressed {
            Content::Compressed(Box::new(MultiGzDecoder::new(found.file)), position.offset)
        } else {
            Content::Plain(found.file)
        };
        Self {
            content,
            position,
            read_to: position.offset,
            began_at: position.offset,
            head,
            tail: Vec::new(),
            splitter,
            is_protected,
            // Not even the start of a file is certain: an admin may have cut its first lines off.
            is_after_write: false,
            grew_at: now,
        }
    }

    /// Returns the end of the last complete line.
    pub(super) fn position(&self) -> FilePosition {
        self.position
    }

    /// Whether the file begins with these bytes, as far as it was read.
    pub(super) fn begins_with(&self, head: &[u8]) -> bool {
        self.head.starts_with(head)
    }

    /// Returns the line among its first bytes that names the columns of a log of Zeek.
    pub(super) fn zeek_header(&self) -> Option<Vec<u8>> {
        self.head.split(|byte| *byte == b'\n').find(|line| line.starts_with(b"#fields")).map(Vec::from)
    }

    pub(super) fn first_line(&self) -> Vec<u8> {
        let mut start = self.bytes_at(0, MAX_RECORD_BYTES).unwrap_or_else(|| self.head.clone());
        start.truncate(memchr::memchr(b'\n', &start).unwrap_or(start.len()));
        start
    }

    /// Returns the last bytes before the position at which reading began, and whether these are all.
    pub(super) fn skipped(&self) -> (Vec<u8>, bool) {
        if self.splitter.framing == Framing::Lengths {
            return (Vec::new(), true);
        }
        let length = usize::try_from(self.began_at).unwrap_or(usize::MAX).min(MAX_RECORD_BYTES);
        let bytes = self.bytes_at(self.began_at - length as u64, length).unwrap_or_default();
        let is_all = bytes.len() as u64 == self.began_at;
        (bytes, is_all)
    }

    fn bytes_at(&self, offset: u64, length: usize) -> Option<Vec<u8>> {
        let Content::Plain(file) = &self.content else { return None };
        let mut bytes = vec![0; length];
        let length = file.read_at(&mut bytes, offset).ok()?;
        bytes.truncate(length);
        Some(bytes)
    }

    /// Whether nothing can be added to it.
    pub(super) fn is_compressed(&self) -> bool {
        matches!(self.content, Content::Compressed(..))
    }

    /// Returns device and inode.
    pub(super) fn id(&self) -> (u64, u64) {
        (self.position.device, self.position.inode)
    }

    /// Whether only the service that writes the log could write to it.
    pub(super) fn is_protected(&self) -> bool {
        self.is_protected
    }

    /// Returns when it last had something new.
    pub(super) fn grew_at(&self) -> Instant {
        self.grew_at
    }

    /// Whether the file was deleted, so that its disk space is released when it is closed.
    pub(super) fn is_deleted(&self) -> bool {
        matches!(&self.content, Content::Plain(file) if file.metadata().is_ok_and(|metadata| metadata.nlink() == 0))
    }

    /// Reads as many bytes as fit into `buffer`, which has [`CHUNK_BYTES`].
    ///
    /// Errors: the file cannot be read.
    pub(super) fn read(&mut self, buffer: &mut [u8], now: Instant) -> io::Result<Progress> {
        let overlap = self.tail.len();
        let length = match &mut self.content {
            Content::Plain(file) => {
                let length = file.read_at(buffer, self.read_to.saturating_sub(overlap as u64))?;
                let text = buffer.get(..length).unwrap_or_default();
                if !text.starts_with(&self.tail) {
                    return Ok(Progress::Rewritten);
                }
                length
            }
            Content::Compressed(decoder, read_before) => {
                skip(decoder, read_before, buffer)?;
                let (before, space) = buffer.split_at_mut(overlap);
                before.copy_from_slice(&self.tail);
                overlap + decoder.read(space)?
            }
        };
        let text = buffer.get(..length).unwrap_or_default();
        if text.len() <= overlap {
            // An unfinished write is visible only up to the end of a block.
            let may_be_unfinished = self.read_to > 0 && self.read_to.is_multiple_of(BLOCK_BYTES);
            self.is_after_write = !may_be_unfinished && self.splitter.partial_bytes() == 0;
            return Ok(Progress::AtEnd);
        }
        self.grew_at = now;
        let mut lines = self.advance(text, overlap);
        lines.begins_write = std::mem::take(&mut self.is_after_write);
        if let Content::Plain(file) = &self.content {
            self.position.modified = modified(&file.metadata()?);
        }
        Ok(Progress::Lines(lines))
    }

    /// Splits everything in `text` after the first `overlap` bytes, and moves the position to the end of the last
    /// complete line.
    fn advance(&mut self, text: &[u8], overlap: usize) -> SplitLines {
        let added = text.get(overlap..).unwrap_or_default();
        let lines = self.splitter.split(added);
        if self.head.len() as u64 == self.read_to && self.head.len() < HEAD_BYTES {
            let space = HEAD_BYTES - self.head.len();
            self.head.extend_from_slice(added.get(..space).unwrap_or(added));
            (self.position.head_bytes, self.position.head) = (self.head.len(), digest(&self.head));
        }
        self.read_to += added.len() as u64;
        let partial = self.splitter.partial_bytes();
        let offset = self.read_to.saturating_sub(partial as u64);
        // If a line began in an earlier piece and has not ended, the position does not change.
        if let Some(end) = text.len().checked_sub(partial)
            && offset != self.position.offset
        {
            self.position.offset = offset;
            self.position.tail = digest(last_bytes(text.get(..end).unwrap_or_default()));
        }
        self.position.skips_line = self.splitter.skips_line();
        self.tail = last_bytes(text).to_vec();
        lines
    }

    /// Returns the last line although it has no line feed. Called when nothing is added to the file any more.
    pub(super) fn finish(&mut self) -> SplitLines {
        let lines = self.splitter.finish();
        self.position.offset = self.read_to;
        self.position.tail = digest(&self.tail);
        lines
    }
}

/// Skips the bytes that were read before the file was compressed.
fn skip(decoder: &mut MultiGzDecoder<File>, left: &mut u64, buffer: &mut [u8]) -> io::Result<()> {
    while *left > 0 {
        let wanted = usize::try_from(*left).unwrap_or(usize::MAX).min(buffer.len());
        match decoder.read(buffer.get_mut(..wanted).unwrap_or_default())? {
            0 => *left = 0,
            length => *left -= length as u64,
        }
    }
    Ok(())
}
