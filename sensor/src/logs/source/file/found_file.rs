//! Opens a file of a log, and recognises whether it was read before.

use super::{access::FileError, splitter::Framing};
use crate::logs::{
    log_access,
    position::{FilePosition, digest},
};
use flate2::read::MultiGzDecoder;
use netguard_core::time::Timestamp;
use std::{
    ffi::OsStr,
    fs::{File, Metadata},
    io::{self, Read as _},
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::Path,
};

/// Number of bytes at the beginning of a file by which it is recognised after it was copied or compressed.
pub(super) const HEAD_BYTES: usize = 1_024;
/// Number of bytes before a position that are compared before reading continues there.
const TAIL_BYTES: usize = 64;

/// An open file, with everything that is needed to recognise it.
#[derive(Debug)]
pub(super) struct FoundFile {
    pub(super) file: File,
    pub(super) metadata: Metadata,
    /// Length without compression. That of a compressed file is known modulo 4 GiB only.
    pub(super) length: u64,
    pub(super) is_compressed: bool,
    pub(super) framing: Framing,
    /// The first bytes, uncompressed.
    pub(super) head: Vec<u8>,
    pub(super) head_digest: u64,
}

impl FoundFile {
    /// Opens a regular file. Never waits for a FIFO or a device.
    ///
    /// Errors: [`FileError`].
    pub(super) fn open(path: &Path) -> Result<Self, FileError> {
        FileError::check_type(&log_access::metadata(path)?)?;
        // The file may have been replaced by a FIFO since the check.
        let file = log_access::open(path)?;
        let metadata = file.metadata()?;
        FileError::check_type(&metadata)?;
        let is_compressed = path.extension() == Some(OsStr::new("gz"));
        let (length, head) = if is_compressed {
            (uncompressed_length(&file, &metadata)?, compressed_head(&file)?)
        } else {
            (metadata.len(), head_of(&file)?)
        };
        let head_digest = digest(&head);
        Ok(Self { file, metadata, length, is_compressed, framing: Framing::of(path), head, head_digest })
    }

    /// Returns device and inode.
    pub(super) fn id(&self) -> (u64, u64) {
        (self.metadata.dev(), self.metadata.ino())
    }

    /// Whether only the owner and the group of the file can write to it: the service, and root.
    pub(super) fn is_protected(&self) -> bool {
        self.metadata.mode() & 0o002 == 0
    }

    /// Finds out whether this file was read before, perhaps under another name or before it was copied.
    pub(super) fn recognise(&self, known: &[FilePosition]) -> Recognised {
        let mut same_head: Vec<_> = known.iter().filter(|position| self.has_same_head(position)).collect();
        // The longest beginning is the most reliable. Of several files with the same one, the newest is taken.
        same_head.sort_by_key(|position| std::cmp::Reverse((position.head_bytes, position.generation)));
        if let Some(position) = same_head.iter().find(|position| self.has_same_tail(position)) {
            return Recognised::Known(**position);
        }
        let is_shorter = |position: &&FilePosition| !self.is_compressed && self.length < position.offset;
        if same_head.iter().any(is_shorter) { Recognised::Shorter } else { Recognised::New }
    }

    fn has_same_head(&self, position: &FilePosition) -> bool {
        match self.head.get(..position.head_bytes) {
            // An empty file has no content to compare, so only its inode identifies it.
            Some([]) => position.offset == 0 && (position.device, position.inode) == self.id(),
            Some(head) if head.len() == self.head.len() => self.head_digest == position.head,
            Some(head) => digest(head) == position.head,
            None => false,
        }
    }

    /// Compares the bytes before a position. In a compressed file that would require reading all of it, so its
    /// beginning has to be enough.
    fn has_same_tail(&self, position: &FilePosition) -> bool {
        self.is_compressed
            || tail_before(&self.file, position.offset).is_ok_and(|tail| digest(&tail) == position.tail)
    }

    /// Whether the file has more bytes than were read up to `offset`.
    pub(super) fn has_more_than(&self, offset: u64) -> bool {
        if self.is_compressed { self.length != offset & u64::from(u32::MAX) } else { self.length > offset }
    }
}

/// Whether a file was read before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recognised {
    New,
    /// The file was read up to this position, under this name or another one.
    Known(FilePosition),
    /// The file begins like a known one, but ends before the position. It is an earlier copy, or was overwritten.
    Shorter,
}

/// Returns when a file was last changed.
pub(super) fn modified(metadata: &Metadata) -> Timestamp {
    metadata.modified().map(Timestamp::from).unwrap_or_default()
}

/// Reads the beginning of a file.
fn head_of(file: &File) -> io::Result<Vec<u8>> {
    let mut head = vec![0; HEAD_BYTES];
    let length = file.read_at(&mut head, 0)?;
    head.truncate(length);
    Ok(head)
}

/// Reads the bytes before an offset, as many as [`last_bytes`] returns, or fewer if the file is shorter.
pub(super) fn tail_before(file: &File, offset: u64) -> io::Result<Vec<u8>> {
    let start = offset.saturating_sub(TAIL_BYTES as u64);
    let mut tail = vec![0; usize::try_from(offset - start).unwrap_or(TAIL_BYTES)];
    let length = file.read_at(&mut tail, start)?;
    tail.truncate(length);
    Ok(tail)
}

/// Returns the end of a text, by which a position is recognised.
pub(super) fn last_bytes(text: &[u8]) -> &[u8] {
    text.get(text.len().saturating_sub(TAIL_BYTES)..).unwrap_or_default()
}

/// Decompresses the beginning of a file.
///
/// Errors: the file is damaged, or is still being written.
fn compressed_head(file: &File) -> io::Result<Vec<u8>> {
    let mut head = Vec::with_capacity(HEAD_BYTES);
    MultiGzDecoder::new(FromStart { file, at: 0 }).take(HEAD_BYTES as u64).read_to_end(&mut head)?;
    Ok(head)
}

/// Reads the length at the end of a compressed file (RFC 1952, section 2.3.1: ISIZE).
fn uncompressed_length(file: &File, metadata: &Metadata) -> io::Result<u64> {
    let mut length = [0; 4];
    match metadata.len().checked_sub(4) {
        Some(end) => file.read_exact_at(&mut length, end)?,
        None => return Ok(0),
    }
    Ok(u32::from_le_bytes(length).into())
}

/// Reads a file from its start without changing its own position.
struct FromStart<'a> {
    file: &'a File,
    at: u64,
}

impl io::Read for FromStart<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read_at(buffer, self.at)?;
        self.at += length as u64;
        Ok(length)
    }
}
