//! The result of decoding a frame.

use super::{Arp, DecodeError, Header, TcpOptions, Transport};

/// The content of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decoded<'a> {
    Packet(Packet<'a>),
    Arp(Arp),
}

/// An IP packet. Of nested packets, the innermost one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet<'a> {
    pub header: Header,
    /// The captured bytes after the transport header, cut to the length that the packet states. For a
    /// fragment: its data.
    pub payload: &'a [u8],
    /// The captured bytes of the IP packet, beginning with its header and cut to the length that it states.
    /// For a reassembled packet: only the data after the IP header, as far as it was captured without a gap.
    pub network: &'a [u8],
    /// Offset of the transport header in `network`.
    pub transport_at: usize,
    /// Number of bytes from the transport header to the end of the packet on the wire. `None` if the packet
    /// leaves its length to the network interface (segmentation offload).
    pub transport_length: Option<u32>,
    /// Whether the packet was reassembled from fragments.
    pub reassembled: bool,
    /// Why the packet inside this tunnel packet could not be decoded. The tunnel packet itself is reported in
    /// that case.
    pub tunnel_error: Option<DecodeError>,
}

impl<'a> Packet<'a> {
    /// Returns the captured bytes from the transport header on.
    #[must_use]
    pub fn segment(&self) -> &'a [u8] {
        self.network.get(self.transport_at..).unwrap_or_default()
    }

    /// Parses the options of a TCP header, as far as they were captured. Parsed on demand, since only those
    /// of SYNs are used.
    #[must_use]
    pub fn tcp_options(&self) -> Option<TcpOptions> {
        let Transport::Tcp(_) = self.header.transport else { return None };
        let segment = self.segment();
        let header = usize::from(segment.get(12)? >> 4) * 4;
        let end = header.min(segment.len());
        Some(TcpOptions::read(segment.get(20..end).unwrap_or_default()))
    }
}

impl<'a> Decoded<'a> {
    /// Returns the IP packet; `None` for ARP.
    #[must_use]
    pub fn packet(self) -> Option<Packet<'a>> {
        match self {
            Self::Packet(packet) => Some(packet),
            Self::Arp(_) => None,
        }
    }
}
