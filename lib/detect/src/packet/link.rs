//! Decodes the link-layer header of a frame.

use super::{DecodeError, read::be16};

/// The link-layer header of an interface or a capture file (tcpdump.org's link-type registry).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LinkType {
    Ethernet,
    /// IPv4 or IPv6 without a link-layer header.
    RawIp,
    /// Linux "cooked" capture, versions 1 and 2.
    LinuxSll,
    LinuxSll2,
    /// BSD loopback: an address family in the byte order of the capturing host (NULL), or in network order (LOOP).
    Loopback,
    /// A link type of the registry that is not supported. Its frames are counted.
    Unknown(u32),
}

impl LinkType {
    #[must_use]
    pub const fn from_pcap(number: u32) -> Self {
        match number {
            0 | 108 => Self::Loopback,
            1 => Self::Ethernet,
            // DLT_RAW was 12 or 14 on some systems.
            12 | 14 | 101 | 228 | 229 => Self::RawIp,
            113 => Self::LinuxSll,
            276 => Self::LinuxSll2,
            other => Self::Unknown(other),
        }
    }
}

/// Ethertypes (IEEE registry) as they appear in frames, after VLAN tags and in GRE.
pub(super) mod ethertype {
    pub(in super::super) const IPV4: u16 = 0x0800;
    pub(in super::super) const ARP: u16 = 0x0806;
    /// "Transparent Ethernet bridging": a complete Ethernet frame.
    pub(in super::super) const ETHERNET: u16 = 0x6558;
    pub(in super::super) const VLAN: u16 = 0x8100;
    pub(in super::super) const IPV6: u16 = 0x86dd;
    pub(in super::super) const MPLS: u16 = 0x8847;
    /// Upstream-assigned labels (RFC 5332).
    pub(in super::super) const MPLS_UPSTREAM: u16 = 0x8848;
    pub(in super::super) const PPPOE_SESSION: u16 = 0x8864;
    /// 802.1ad, and the ethertype that was used before that standard.
    pub(in super::super) const PROVIDER_VLAN: u16 = 0x88a8;
    pub(in super::super) const QINQ: u16 = 0x9100;
    pub(in super::super) const ERSPAN: u16 = 0x88be;
    pub(in super::super) const ERSPAN_III: u16 = 0x22eb;
    /// Smallest ethertype. Lower values are the length of the frame (IEEE 802.3 clause 3.2.6).
    pub(in super::super) const MIN: u16 = 0x0600;
}

/// The protocol of the next bytes to decode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layer {
    Ethernet,
    /// The protocol with this ethertype.
    Ethertype(u16),
    /// IPv4 or IPv6, by the version field.
    Ip,
    Mpls,
}

/// Returns the first layer of a frame of this link type, and its bytes.
pub(super) fn first_layer(frame: &[u8], link: LinkType) -> Result<(Layer, &[u8]), DecodeError> {
    let typed = |ethertype_offset, payload_offset| {
        let ethertype = be16(frame, ethertype_offset).ok_or(DecodeError::TooShort)?;
        Ok((Layer::Ethertype(ethertype), frame.get(payload_offset..).ok_or(DecodeError::TooShort)?))
    };
    match link {
        LinkType::Ethernet => Ok((Layer::Ethernet, frame)),
        LinkType::RawIp => Ok((Layer::Ip, frame)),
        // The protocol type is at byte 14 of 16 (SLL) or at byte 0 of 20 (SLL2).
        LinkType::LinuxSll => typed(14, 16),
        LinkType::LinuxSll2 => typed(0, 20),
        LinkType::Loopback => {
            // The address family is a small number in 32 bits of either byte order: one half is zero, the
            // other contains it.
            let family = match [be16(frame, 0), be16(frame, 2)] {
                [Some(0), Some(low)] => low,
                [Some(high), Some(0)] => high.swap_bytes(),
                [Some(_), Some(_)] => return Err(DecodeError::NotIp),
                _ => return Err(DecodeError::TooShort),
            };
            let rest = frame.get(4..).ok_or(DecodeError::TooShort)?;
            // AF_INET, and the values of AF_INET6 on NetBSD/OpenBSD, FreeBSD, Darwin and Linux.
            if matches!(family, 2 | 10 | 24 | 28 | 30) {
                Ok((Layer::Ip, rest))
            } else {
                Err(DecodeError::NotIp)
            }
        }
        LinkType::Unknown(_) => Err(DecodeError::UnsupportedLinkType),
    }
}
