//! Frames in memory, one record after the other, in a layout like that of a capture ring or a capture file.

use anyhow::Context;
use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;
use netguard_sensor::capture::{CaptureFile, Checksum, Frame, FrameSource, NextFrame};
use std::{
    io::{self, Write},
    path::Path,
    time::Duration,
};

/// Length of a record's header: the time in microseconds (8 bytes), the captured length with the link type in
/// its highest byte (4 bytes), and the length on the wire (4 bytes).
const RECORD_HEADER_BYTES: usize = 16;
/// Records begin at multiples of this number, as in the kernel's ring (`TPACKET_ALIGNMENT`).
const ALIGNMENT: usize = 16;
/// The link types that a record can have. Frames of others contain no IP packets that the sensor decodes.
const LINKS: [LinkType; 5] =
    [LinkType::Ethernet, LinkType::RawIp, LinkType::LinuxSll, LinkType::LinuxSll2, LinkType::Loopback];

/// A sequence of frames that can be read repeatedly.
#[derive(Debug, Default)]
pub struct Recording {
    bytes: Vec<u8>,
    frames: u64,
    first: Option<Timestamp>,
    last: Timestamp,
}

impl Recording {
    /// Creates an empty recording with capacity for this number of frames and bytes, so that it does not have
    /// to grow.
    #[must_use]
    pub fn with_capacity(frames: usize, bytes: usize) -> Self {
        Self {
            bytes: Vec::with_capacity(bytes + frames * (RECORD_HEADER_BYTES + ALIGNMENT)),
            ..Self::default()
        }
    }

    /// Reads a capture file.
    ///
    /// Errors: the file is not a capture, or it is damaged before its first frame. If it is damaged later,
    /// the frames before that are used.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let size = std::fs::metadata(path).map_or(0, |file| file.len());
        let mut file = CaptureFile::open(path)?;
        let mut recording = Self::with_capacity(0, usize::try_from(size).unwrap_or(0).saturating_mul(2));
        loop {
            match file.next() {
                Ok(NextFrame::Frame(frame)) => recording.push(&frame),
                Ok(NextFrame::Idle) => {}
                Ok(NextFrame::End) => break,
                Err(error) if recording.frames > 0 => {
                    eprintln!("{}: {error}; using the frames before this error", path.display());
                    break;
                }
                Err(error) => return Err(error).context(path.display().to_string()),
            }
        }
        anyhow::ensure!(recording.frames > 0, "{} contains no frame that can be decoded", path.display());
        Ok(recording)
    }

    /// Appends a frame. Frames with an unsupported link type are ignored.
    pub fn push(&mut self, frame: &Frame<'_>) {
        let Some(link) = LINKS.iter().position(|link| *link == frame.link) else { return };
        let Ok(length) = u32::try_from(frame.bytes.len()) else { return };
        let link = u32::try_from(link).unwrap_or_default() << 24;
        self.bytes.extend_from_slice(&frame.at.as_micros().to_le_bytes());
        self.bytes.extend_from_slice(&(length | link).to_le_bytes());
        self.bytes.extend_from_slice(&frame.wire_length.to_le_bytes());
        self.bytes.extend_from_slice(frame.bytes);
        self.bytes.resize(self.bytes.len().next_multiple_of(ALIGNMENT), 0);
        self.frames += 1;
        self.first.get_or_insert(frame.at);
        self.last = self.last.max(frame.at);
    }

    #[must_use]
    pub fn frames(&self) -> u64 {
        self.frames
    }

    /// Returns the time between the first and the last frame.
    #[must_use]
    pub fn span(&self) -> Duration {
        self.last.since(self.first.unwrap_or_default())
    }

    /// Returns all frames in order, with their times shifted by this delay.
    #[must_use]
    pub fn frames_delayed_by(&self, delay: Duration) -> DelayedFrames<'_> {
        DelayedFrames { remaining: &self.bytes, delay: u64::try_from(delay.as_micros()).unwrap_or(u64::MAX) }
    }

    /// Writes a pcap file with microseconds in little-endian order (pcap-savefile(5)).
    ///
    /// Errors: writing fails, or the frames have different link types, which this format does not support.
    pub fn write_pcap(&self, out: &mut impl Write) -> anyhow::Result<()> {
        let link =
            self.frames_delayed_by(Duration::ZERO).next().map_or(LinkType::Ethernet, |frame| frame.link);
        let number: u32 = match link {
            LinkType::Ethernet => 1,
            LinkType::RawIp => 101,
            LinkType::LinuxSll => 113,
            LinkType::LinuxSll2 => 276,
            _ => anyhow::bail!("frames of this link type cannot be written to a pcap file"),
        };
        let words = [0xa1b2_c3d4, 4 << 16 | 2, 0, 0, 262_144, number];
        write_words(out, &words)?;
        for frame in self.frames_delayed_by(Duration::ZERO) {
            anyhow::ensure!(
                frame.link == link,
                "a pcap file has a single link type, but these frames have several"
            );
            let micros = frame.at.as_micros();
            let seconds = u32::try_from(micros / 1_000_000).context("the time is after 2106")?;
            let fraction = u32::try_from(micros % 1_000_000)?;
            let length = u32::try_from(frame.bytes.len())?;
            write_words(out, &[seconds, fraction, length, frame.wire_length])?;
            out.write_all(frame.bytes)?;
        }
        Ok(())
    }
}

fn write_words(out: &mut impl Write, words: &[u32]) -> io::Result<()> {
    words.iter().try_for_each(|word| out.write_all(&word.to_le_bytes()))
}

/// An iterator over the frames of a [`Recording`], with their times shifted.
#[derive(Debug, Clone)]
pub struct DelayedFrames<'a> {
    remaining: &'a [u8],
    delay: u64,
}

impl<'a> Iterator for DelayedFrames<'a> {
    type Item = Frame<'a>;

    fn next(&mut self) -> Option<Frame<'a>> {
        let (header, rest) = self.remaining.split_first_chunk::<RECORD_HEADER_BYTES>()?;
        let (micros, lengths) = header.split_first_chunk::<8>()?;
        let [word, wire_length] = *lengths.as_chunks::<4>().0 else { return None };
        let word = u32::from_le_bytes(word);
        let length = usize::try_from(word & 0x00ff_ffff).ok()?;
        let bytes = rest.get(..length)?;
        self.remaining = rest.get((length + (ALIGNMENT - 1)) & !(ALIGNMENT - 1)..)?;
        let at = Timestamp::from_micros(u64::from_le_bytes(*micros) + self.delay);
        let link = *LINKS.get(usize::try_from(word >> 24).ok()?)?;
        // Network interfaces mark frames in this way after they have verified the checksums.
        let checksum = Checksum::Trusted;
        Some(Frame { checksum, ..Frame::new(at, link, bytes, u32::from_le_bytes(wire_length)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_frames_are_read_back() {
        let mut recording = Recording::default();
        for (seconds, length) in [(1_700_000_000, 60), (1_700_000_001, 61), (1_700_000_004, 1_454)] {
            let bytes = vec![u8::try_from(length % 251).unwrap(); length];
            let at = Timestamp::from_micros(seconds * 1_000_000 + 7);
            let wire_length = u32::try_from(length).unwrap() + 1;
            recording.push(&Frame::new(at, LinkType::Ethernet, &bytes, wire_length));
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        recording.write_pcap(&mut file.as_file()).unwrap();
        let read_back = Recording::read(file.path()).unwrap();
        assert_eq!((read_back.frames(), read_back.span()), (3, Duration::from_secs(4)));
        for (original, copy) in recording
            .frames_delayed_by(Duration::ZERO)
            .zip(read_back.frames_delayed_by(Duration::from_secs(1)))
        {
            assert_eq!(copy.at.since(original.at), Duration::from_secs(1));
            assert_eq!((original.bytes, original.wire_length), (copy.bytes, copy.wire_length));
        }
    }

    #[test]
    fn frames_with_different_link_types_cannot_be_written_to_one_pcap() {
        let mut recording = Recording::default();
        for link in [LinkType::Ethernet, LinkType::RawIp] {
            recording.push(&Frame::new(Timestamp::from_secs(1), link, &[0; 40], 40));
        }
        assert!(recording.write_pcap(&mut io::sink()).is_err());
    }
}
