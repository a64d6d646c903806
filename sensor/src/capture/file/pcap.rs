//! pcap (draft-ietf-opsawg-pcap): a file header, then one record for each frame.

use super::{CaptureFile, CaptureFormat, FileError, FrameLocation, start::is_capture_start};
use netguard_core::time::Timestamp;
use pcap_parser::parse_pcap_header;
use std::io::Read;

/// The largest frame in a file: libpcap's MAXIMUM_SNAPLEN.
pub(super) const MAX_FRAME_BYTES: u32 = 262_144;
const PCAP_HEADER: usize = 24;
/// What the record headers of all variants begin with: the frame's time, its captured length and its length on the
/// wire.
const RECORD_HEADER: usize = 16;
/// Possible sizes of a record header, the usual one first. Some programs add fields to it and change nothing else.
const RECORD_HEADERS: [usize; 3] = [16, 20, 24];
/// The same in files with the magic number of Kuznetzov's variant.
const MODIFIED_RECORD_HEADERS: [usize; 3] = [24, 28, 16];

impl<R: Read> CaptureFile<R> {
    pub(super) fn read_pcap_header(&mut self) -> Result<(), FileError> {
        self.fill_block(PCAP_HEADER)?;
        let (_, header) =
            parse_pcap_header(&self.block).map_err(|_| self.broken("its header cannot be read"))?;
        let big_endian = header.is_bigendian();
        let sizes = if header.is_modified_format() { MODIFIED_RECORD_HEADERS } else { RECORD_HEADERS };
        self.offset += PCAP_HEADER as u64;
        self.format = CaptureFormat::Pcap {
            // The upper bits of the link type carry the length of a frame check sequence.
            link: u32::try_from(header.network.0).unwrap_or(u32::MAX) & 0x03ff_ffff,
            big_endian,
            nanoseconds: header.is_nanosecond_precision(),
            record_header: self.detect_record_header_size(sizes, big_endian)?,
        };
        Ok(())
    }

    /// Determines the size of the record headers: the first one with which another record or capture follows the first
    /// frame.
    fn detect_record_header_size(&mut self, sizes: [usize; 3], big_endian: bool) -> Result<usize, FileError> {
        let [usual, ..] = sizes;
        let first = RecordHeader::read(self.look_ahead(RECORD_HEADER)?, big_endian);
        let Some(first) = first.filter(|first| first.captured <= MAX_FRAME_BYTES) else { return Ok(usual) };
        let frame = usize::try_from(first.captured).unwrap_or(0);
        let most = sizes.iter().max().unwrap_or(&usual) + frame + RECORD_HEADER;
        let ahead = self.look_ahead(most)?;
        let follows = |size: &usize| {
            let next = ahead.get(size + frame..).unwrap_or_default();
            next.is_empty()
                || is_capture_start(next)
                || RecordHeader::read(next, big_endian).is_some_and(RecordHeader::is_plausible)
        };
        Ok(sizes.into_iter().find(follows).unwrap_or(usual))
    }

    pub(super) fn next_record(
        &mut self,
        link: u32,
        big_endian: bool,
        nanoseconds: bool,
        header: usize,
    ) -> Result<Option<FrameLocation>, FileError> {
        if !self.read_next_header(header)? {
            return Ok(None);
        }
        let [seconds, fraction, captured] = [0, 4, 8].map(|at| self.u32_at(at, big_endian));
        if captured > MAX_FRAME_BYTES {
            return Err(self.broken(format!("a frame of {captured} bytes, more than {MAX_FRAME_BYTES}")));
        }
        let end = header + usize::try_from(captured).unwrap_or(0);
        self.fill_block(end)?;
        self.offset += end as u64;
        let micros = u64::from(fraction) / if nanoseconds { 1_000 } else { 1 };
        let at = Timestamp::from_micros(u64::from(seconds) * 1_000_000 + micros);
        let wire_length = self.u32_at(12, big_endian);
        Ok(Some(FrameLocation { recorded: Some(at), link, range: header..end, wire_length }))
    }
}

/// The fields of a record header that show whether it is one.
#[derive(Debug, Clone, Copy)]
struct RecordHeader {
    fraction: u32,
    captured: u32,
    wire_length: u32,
}

impl RecordHeader {
    fn read(bytes: &[u8], big_endian: bool) -> Option<Self> {
        let number = |at: usize| {
            let bytes = *bytes.get(at..)?.first_chunk()?;
            Some(if big_endian { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) })
        };
        Some(Self { fraction: number(4)?, captured: number(8)?, wire_length: number(12)? })
    }

    fn is_plausible(self) -> bool {
        // The fraction is below a second even in nanoseconds, and no more can be captured than was on the wire.
        self.fraction < 1_000_000_000
            && self.captured <= MAX_FRAME_BYTES
            && (self.captured..=1 << 24).contains(&self.wire_length)
            && self.wire_length > 0
    }
}
