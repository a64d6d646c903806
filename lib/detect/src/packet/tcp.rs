//! Decodes TCP headers.

/// The header of a TCP segment (RFC 9293 section 3.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tcp {
    pub source_port: u16,
    pub destination_port: u16,
    pub sequence: u32,
    pub acknowledgement: u32,
    pub flags: TcpFlags,
    pub window: u16,
    /// Computed from the length in the IP header, so it is correct for truncated captures too.
    pub payload_length: u32,
}

impl Tcp {
    /// Reads the header without its options. `payload_length` is the number of bytes after the whole header.
    #[inline]
    pub(super) fn read(header: &[u8; 20], payload_length: u32) -> Self {
        Self {
            source_port: u16::from_be_bytes([header[0], header[1]]),
            destination_port: u16::from_be_bytes([header[2], header[3]]),
            sequence: u32::from_be_bytes([header[4], header[5], header[6], header[7]]),
            acknowledgement: u32::from_be_bytes([header[8], header[9], header[10], header[11]]),
            flags: TcpFlags(header[13]),
            window: u16::from_be_bytes([header[14], header[15]]),
            payload_length,
        }
    }
}

/// The flags of a TCP header (RFC 9293 section 3.1), FIN in the lowest bit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TcpFlags(pub u8);

impl TcpFlags {
    pub const FIN: Self = Self(0x01);
    pub const SYN: Self = Self(0x02);
    pub const RST: Self = Self(0x04);
    pub const PSH: Self = Self(0x08);
    pub const ACK: Self = Self(0x10);
    pub const URG: Self = Self(0x20);
    /// All flags except those for congestion control.
    const MEANING: u8 = 0x3f;
    const CONTROL: u8 = Self::SYN.0 | Self::ACK.0 | Self::RST.0 | Self::FIN.0;

    #[must_use]
    pub const fn has(self, flags: Self) -> bool {
        self.0 & flags.0 == flags.0
    }

    #[must_use]
    pub const fn has_none(self, flags: Self) -> bool {
        self.0 & flags.0 == 0
    }

    /// Returns whether this is a connection request: SYN without ACK, RST or FIN.
    #[must_use]
    pub const fn is_bare_syn(self) -> bool {
        self.0 & Self::CONTROL == Self::SYN.0
    }

    #[must_use]
    pub const fn is_syn_ack(self) -> bool {
        self.0 & Self::CONTROL == Self::SYN.0 | Self::ACK.0
    }

    /// Returns whether this is an ACK, with or without data, that neither opens nor closes a connection.
    #[must_use]
    pub const fn is_plain_ack(self) -> bool {
        self.0 & Self::MEANING & !Self::PSH.0 == Self::ACK.0
    }

    /// Returns whether no TCP stack sends these flags: none at all (NULL scan), FIN without ACK (FIN and XMAS
    /// scans), SYN with FIN.
    #[must_use]
    pub const fn is_stealth(self) -> bool {
        let is_fin_without_ack = self.has(Self::FIN) && self.0 & (Self::ACK.0 | Self::RST.0) == 0;
        let is_syn_with_fin = self.has(Self::SYN) && self.has(Self::FIN);
        self.0 & Self::MEANING == 0 || is_fin_without_ack || is_syn_with_fin
    }
}

impl std::ops::BitOr for TcpFlags {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}
