//! Reads capture files in the formats pcap, pcapng and snoop, from files and pipes, compressed or not.
//!
//! Every program of the project reads captures through this module. [`CaptureFile::check_unread`] reports what could
//! not be read.

mod clock;
mod following;
pub(crate) mod input;
mod pcap;
mod pcapng;
mod snoop;
mod start;
mod unread_frames;

pub use clock::FrameClock;
pub use input::CaptureInput;
pub(crate) use input::open as open_input;

use crate::frame::{Frame, FrameSource, NextFrame};
use netguard_core::time::Timestamp;
use netguard_detect::packet::{Decapsulated, LinkType, decapsulate};
use pcapng::InterfaceDescription;
use std::{
    io::{self, Cursor, Read},
    path::{Path, PathBuf},
};
use unread_frames::FrameCounts;

/// Why a capture file cannot be read, and at which offset.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("cannot read {path}: {error}")]
    Open { path: PathBuf, error: io::Error },
    #[error("reading failed at offset {offset}: {error}")]
    Read { offset: u64, error: io::Error },
    #[error("it is empty: nothing was written into it")]
    Empty,
    #[error("neither a pcap nor a pcapng file: it begins with {magic:02x?}{}", advice(.magic))]
    Magic { magic: Vec<u8> },
    #[error("it is compressed, and `{program}` cannot be started ({error}): `apt-get install {package}`")]
    Compressed { program: &'static str, package: &'static str, error: io::Error },
    #[error("nothing in it can be read: {0}")]
    NothingReadable(String),
    #[error("cut off at offset {offset}: {missing} more bytes should follow")]
    CutOff { offset: u64, missing: usize },
    #[error("broken at offset {offset}: {what}")]
    Broken { offset: u64, what: String },
}

/// Returns advice for a file that begins like this and is no capture.
fn advice(magic: &[u8]) -> &'static str {
    match magic {
        b"PK\x03\x04" => "; it is a zip archive: `unzip -p FILE | netguard-sensor --read -`",
        [0, 0, 0, 0] => "; its content is missing, as after a crash: copy it again",
        // Text printed by tcpdump. Files of other programs begin with a name in capitals.
        [b'0'..=b'9' | b'a'..=b'z' | b'#' | b' ' | b'{' | b'[', rest @ ..]
            if rest.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace()) =>
        {
            "; it is text: `tcpdump -w FILE` writes packets"
        }
        _ => "; if Wireshark opens it, `editcap -F pcapng FILE NEW` converts it",
    }
}

#[derive(Debug)]
enum CaptureFormat {
    Pcap { link: u32, big_endian: bool, nanoseconds: bool, record_header: usize },
    PcapNg { big_endian: bool, interfaces: Vec<InterfaceDescription> },
    Snoop { link: u32 },
}

/// A frame within the current block.
#[derive(Debug)]
struct FrameLocation {
    /// `None` if the file has no time for it.
    recorded: Option<Timestamp>,
    /// The link type, by its number in tcpdump's registry.
    link: u32,
    range: std::ops::Range<usize>,
    wire_length: u32,
}

/// A capture file being read.
#[derive(Debug)]
pub struct CaptureFile<R> {
    reader: R,
    /// Bytes that were read from it, but not used yet.
    lookahead: Cursor<Vec<u8>>,
    /// Number of zero bytes where records should be.
    zero_bytes: u64,
    format: CaptureFormat,
    offset: u64,
    block: Vec<u8>,
    clock: FrameClock,
    frame_counts: FrameCounts,
    time_span: Option<(Timestamp, Timestamp)>,
}

impl CaptureFile<CaptureInput> {
    /// Opens a capture file, which may be compressed; `-` is standard input.
    ///
    /// Errors: [`FileError`] when the file cannot be read or is no capture.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        Self::new(input::open(path)?)
    }
}

impl<R: Read> CaptureFile<R> {
    /// Reads the header of a capture.
    ///
    /// Errors: [`FileError`] if `reader` does not begin as a capture does.
    pub fn new(reader: R) -> Result<Self, FileError> {
        let mut file = Self {
            reader,
            lookahead: Cursor::default(),
            zero_bytes: 0,
            format: CaptureFormat::PcapNg { big_endian: false, interfaces: Vec::new() },
            offset: 0,
            block: Vec::new(),
            clock: FrameClock::default(),
            frame_counts: FrameCounts::default(),
            time_span: None,
        };
        file.read_file_header()?;
        Ok(file)
    }

    /// Returns the number of frames whose timestamp was before that of an earlier one.
    pub fn steps_back(&self) -> u64 {
        self.clock.steps_back
    }

    /// Returns the times of the first and of the last frame that was read.
    pub fn time_span(&self) -> Option<(Timestamp, Timestamp)> {
        self.time_span
    }

    /// Returns the numbers of frames that were left out: those of Wi-Fi and PPP without a packet, and encrypted ones.
    pub fn skipped_frames(&self) -> [u64; 2] {
        [self.frame_counts.without_packet, self.frame_counts.encrypted]
    }

    /// Returns a remark on the frames so far that could not be read, if there are any.
    ///
    /// Errors: [`FileError::NothingReadable`] if none could be read. Without an error the capture would look like that
    /// of a quiet network.
    pub fn check_unread(&self) -> Result<Option<String>, FileError> {
        let unread = self.frame_counts.check_unread()?;
        let zeros = (self.zero_bytes > 0).then(|| {
            format!(
                "{} zero bytes were skipped: the file was preallocated, or packets are missing there",
                self.zero_bytes
            )
        });
        let remarks: Vec<_> = unread.into_iter().chain(zeros).collect();
        Ok((!remarks.is_empty()).then(|| remarks.join("; ")))
    }

    fn broken(&self, what: impl Into<String>) -> FileError {
        FileError::Broken { offset: self.offset, what: what.into() }
    }

    /// Reads until `block` has `length` bytes.
    fn fill_block(&mut self, length: usize) -> Result<(), FileError> {
        let have = self.block.len().min(length);
        self.block.resize(length, 0);
        let offset = self.offset;
        let rest = self.block.get_mut(have..).unwrap_or_default();
        let mut source = (&mut self.lookahead).chain(&mut self.reader);
        let got = read_up_to(&mut source, rest).map_err(|error| FileError::Read { offset, error })?;
        if have + got < length {
            return Err(FileError::CutOff { offset, missing: length - have - got });
        }
        Ok(())
    }

    /// Reads the header of the next block or record. Returns false if there is none: at a clean end of the file,
    /// and where zero bytes or another capture follow.
    fn read_next_header(&mut self, header: usize) -> Result<bool, FileError> {
        self.block.resize(header, 0);
        let offset = self.offset;
        let mut source = (&mut self.lookahead).chain(&mut self.reader);
        let got =
            read_up_to(&mut source, &mut self.block).map_err(|error| FileError::Read { offset, error })?;
        match got {
            0 => Ok(false),
            got if got < header => Err(FileError::CutOff { offset, missing: header - got }),
            _ => Ok(!self.is_past_records()?),
        }
    }

    fn u32_at(&self, at: usize, big_endian: bool) -> u32 {
        let bytes: [u8; 4] =
            self.block.get(at..at + 4).and_then(|bytes| bytes.try_into().ok()).unwrap_or_default();
        if big_endian { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) }
    }
}

impl<R: Read> FrameSource for CaptureFile<R> {
    type Error = FileError;

    fn next(&mut self) -> Result<NextFrame<'_>, FileError> {
        let (at, link, range, wire_length) = loop {
            let found = match self.format {
                CaptureFormat::Pcap { link, big_endian, nanoseconds, record_header } => {
                    self.next_record(link, big_endian, nanoseconds, record_header)?
                }
                CaptureFormat::PcapNg { .. } => self.next_block()?,
                CaptureFormat::Snoop { link } => self.next_snoop(link)?,
            };
            let Some(FrameLocation { recorded, link, range, wire_length }) = found else {
                if self.read_following_capture()? {
                    continue;
                }
                return Ok(NextFrame::End);
            };
            let at = self.clock.adjust(recorded);
            self.time_span = Some((self.time_span.map_or(at, |(first, _)| first), at));
            self.frame_counts.frames += 1;
            let frame = self.block.get_mut(range.clone()).unwrap_or_default();
            let length = frame.len();
            match decapsulate(link, frame) {
                Decapsulated::Frame(link, inner) => {
                    if let LinkType::Unknown(number) = link {
                        self.frame_counts.count_unread(number);
                    }
                    // The recorded length includes the header in front of the packet, which is removed here.
                    let before = u32::try_from(length - inner.len()).unwrap_or(0);
                    let inner = range.start + inner.start..range.start + inner.end;
                    break (at, link, inner, wire_length.saturating_sub(before));
                }
                Decapsulated::Nothing => self.frame_counts.without_packet += 1,
                Decapsulated::Encrypted => self.frame_counts.encrypted += 1,
            }
        };
        let bytes = self.block.get(range).unwrap_or_default();
        Ok(NextFrame::Frame(Frame::new(at, link, bytes, wire_length)))
    }

    fn dropped(&mut self) -> Option<u64> {
        None
    }
}

/// Reads until `buffer` is full or the reader ends. Returns the number of bytes.
fn read_up_to(reader: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut have = 0;
    while let Some(rest) = buffer.get_mut(have..).filter(|rest| !rest.is_empty()) {
        match reader.read(rest) {
            Ok(0) => break,
            Ok(got) => have += got,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(have)
}

#[cfg(test)]
mod tests;
