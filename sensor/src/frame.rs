//! Captured frames, and what returns them. The capture produces them, and the pipeline processes them.

use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;

/// One captured frame.
#[derive(Debug, Clone, Copy)]
pub struct Frame<'a> {
    pub at: Timestamp,
    pub link: LinkType,
    /// The captured bytes, which may be fewer than there were on the wire.
    pub bytes: &'a [u8],
    /// Its length on the wire.
    pub wire_length: u32,
    /// The VLAN ID of the 802.1Q tag that the interface removed from the frame. Tags that are still in the frame are in
    /// `bytes`.
    pub vlan: Option<u16>,
    pub checksum: Checksum,
}

impl<'a> Frame<'a> {
    /// Creates a frame of which nothing else is known.
    #[must_use]
    pub fn new(at: Timestamp, link: LinkType, bytes: &'a [u8], wire_length: u32) -> Self {
        Self { at, link, bytes, wire_length, vlan: None, checksum: Checksum::Unknown }
    }
}

/// What is known about the checksum in a frame's transport header.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Checksum {
    /// The checksum is as it was on the wire: a wrong one means a damaged or forged packet.
    #[default]
    Verify,
    /// The kernel or the network interface has verified it, or will write it only when the frame leaves.
    Trusted,
    /// Not known. A capture file has frames from the wire, and frames whose checksum was not written yet.
    Unknown,
}

/// What a source returns next.
#[derive(Debug, Clone, Copy)]
pub enum NextFrame<'a> {
    Frame(Frame<'a>),
    /// No frame arrived within the time that the source waits.
    Idle,
    /// The file was read to its end.
    End,
}

/// A source of frames.
pub trait FrameSource {
    type Error: std::error::Error + Send + Sync + 'static;

    /// Returns the next frame. Blocks for a bounded time.
    ///
    /// Errors: the source cannot continue; the frames before remain valid.
    fn next(&mut self) -> Result<NextFrame<'_>, Self::Error>;

    /// Returns the number of frames since the start that were dropped before they reached the sensor; `None` if the
    /// source does not know it.
    fn dropped(&mut self) -> Option<u64>;
}
