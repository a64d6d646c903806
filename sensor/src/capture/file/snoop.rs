//! snoop (RFC 1761), as Solaris and Check Point's `fw monitor` write it: a file header, then one record for each frame.

use super::{CaptureFile, CaptureFormat, FileError, FrameLocation, pcap::MAX_FRAME_BYTES};
use netguard_core::time::Timestamp;
use std::io::Read;

const HEADER: usize = 16;
const RECORD_HEADER: usize = 24;

impl<R: Read> CaptureFile<R> {
    pub(super) fn read_snoop_header(&mut self) -> Result<(), FileError> {
        self.fill_block(HEADER)?;
        if !self.block.starts_with(b"snoop\0\0\0") {
            return Err(self.broken("its header cannot be read"));
        }
        self.format = CaptureFormat::Snoop {
            link: match self.u32_at(12, true) {
                // IEEE 802.3 and Ethernet.
                0 | 4 => 1,
                // Numbers that Solaris uses for devices without a link layer.
                0x8000_0000..=0xffff_ffff => 101,
                // Other types are reported by this number, which is not in tcpdump's registry.
                other => other | 1 << 24,
            },
        };
        self.offset += HEADER as u64;
        Ok(())
    }

    pub(super) fn next_snoop(&mut self, link: u32) -> Result<Option<FrameLocation>, FileError> {
        if !self.read_next_header(RECORD_HEADER)? {
            return Ok(None);
        }
        let [wire_length, captured, record, _, seconds, micros] =
            [0, 4, 8, 12, 16, 20].map(|at| self.u32_at(at, true));
        let length = usize::try_from(record).unwrap_or(usize::MAX);
        let end = RECORD_HEADER + usize::try_from(captured).unwrap_or(usize::MAX).min(1 << 30);
        if captured > MAX_FRAME_BYTES || length < end || record > 2 * MAX_FRAME_BYTES {
            return Err(self.broken(format!("a record of {record} bytes with a frame of {captured}")));
        }
        self.fill_block(length)?;
        self.offset += length as u64;
        let recorded = Timestamp::from_micros(u64::from(seconds) * 1_000_000 + u64::from(micros));
        Ok(Some(FrameLocation { recorded: Some(recorded), link, range: RECORD_HEADER..end, wire_length }))
    }
}
