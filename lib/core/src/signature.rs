//! Signatures: what the packets of a flood have in common, so that a shield stops only matching packets.
//!
//! A signature may be coarse. Legitimate clients whose packets match are admitted when they repeat the
//! packet, and responses that the host requested always pass, so a coarse signature costs a client a
//! retransmission but not the service. A [`Signature`] takes four bytes, since responders store up to a
//! million decisions.

use crate::subject::Service;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The class of packets that a flood consists of.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Packets {
    #[default]
    Any,
    /// Responses that the host never requested, as reflectors send them.
    Unsolicited,
    /// TCP segments that neither open a connection nor belong to one.
    Stray,
    /// Fragments after the first one, which have no ports.
    LaterFragment,
    /// New connections that complete their handshake. They differ from legitimate ones only in the rate at
    /// which one source opens them.
    NewConnection,
}

impl Packets {
    pub const ALL: [Self; 5] =
        [Self::Any, Self::Unsolicited, Self::Stray, Self::LaterFragment, Self::NewConnection];
}

/// Shortest length of each class of packet lengths, in bytes of the IP packet. Each class is up to 1.5 times
/// as long as the one before, so that a flood whose packets vary slightly keeps its signature. An empty
/// datagram has 28 bytes, a bare segment 40; classes from 1,401 on are for packets that fill a link's MTU,
/// with or without a tunnel.
const CLASS_STARTS: [u16; 16] =
    [0, 41, 65, 81, 97, 129, 193, 257, 385, 513, 769, 1_025, 1_281, 1_401, 1_473, 1_501];

/// A range of packet lengths, as a first and a last class.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LengthRange(
    /// Only for the stored formats, which have to restore any value.
    #[doc(hidden)]
    pub u8,
);

impl Default for LengthRange {
    fn default() -> Self {
        Self::ANY
    }
}

impl LengthRange {
    pub const ANY: Self = Self(0xf0);

    /// Returns the smallest range of classes that contains both lengths.
    #[must_use]
    pub fn covering(shortest: u16, longest: u16) -> Self {
        let class = |length: u16| CLASS_STARTS.partition_point(|begin| *begin <= length).saturating_sub(1);
        let (first, last) = (class(shortest.min(longest)), class(shortest.max(longest)));
        Self(u8::try_from(last << 4 | first).unwrap_or(0xf0))
    }

    const fn classes(self) -> (u8, u8) {
        let (first, last) = (self.0 & 15, self.0 >> 4);
        if first <= last { (first, last) } else { (last, first) }
    }

    /// Returns the shortest and the longest length in bytes, both inclusive.
    #[must_use]
    pub fn bounds(self) -> (u16, u16) {
        let (first, last) = self.classes();
        let begin = |class: u8| CLASS_STARTS.get(usize::from(class)).copied();
        (begin(first).unwrap_or(0), begin(last + 1).map_or(u16::MAX, |next| next - 1))
    }

    /// Returns the number of classes in the range, 1 to 16.
    #[must_use]
    pub const fn width(self) -> u8 {
        let (first, last) = self.classes();
        last - first + 1
    }

    #[must_use]
    pub const fn contains(self, other: Self) -> bool {
        let ((first, last), (other_first, other_last)) = (self.classes(), other.classes());
        first <= other_first && other_last <= last
    }
}

/// What the packets of a flood have in common. The default matches every packet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Signature {
    /// The source port, 0 for any.
    pub source_port: u16,
    pub lengths: LengthRange,
    pub packets: Packets,
}

impl Signature {
    /// Returns the signature of all packets of one class.
    #[must_use]
    pub const fn for_packets(packets: Packets) -> Self {
        Self { source_port: 0, lengths: LengthRange::ANY, packets }
    }

    /// Returns whether the signature matches every packet.
    #[must_use]
    pub fn is_any(&self) -> bool {
        *self == Self::default()
    }

    /// Returns whether a shield with this signature stops everything that one with `other` would stop.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        self.packets == other.packets
            && (self.source_port == 0 || self.source_port == other.source_port)
            && self.lengths.contains(other.lengths)
    }

    /// Returns the signature as a number, for the names of kernel sets and chains.
    #[must_use]
    pub fn code(&self) -> u32 {
        u32::from(self.source_port) << 16 | u32::from(self.lengths.0) << 8 | self.packets as u32
    }

    /// Decodes a number made by [`Self::code`]. Returns `None` for any other number.
    #[must_use]
    pub fn from_code(code: u32) -> Option<Self> {
        let [high, low, lengths, packets] = code.to_be_bytes();
        let packets = *Packets::ALL.get(usize::from(packets))?;
        Some(Self { source_port: u16::from_be_bytes([high, low]), lengths: LengthRange(lengths), packets })
    }
}

impl fmt::Display for Signature {
    /// This text is stored in the audit trail, which all replicas must write alike: do not change it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.packets {
            Packets::Any => "packets",
            Packets::Unsolicited => "unasked answers",
            Packets::Stray => "segments of no connection",
            Packets::LaterFragment => "parts of datagrams",
            Packets::NewConnection => "new connections beyond a rate of each source",
        })?;
        if self.source_port != 0 {
            write!(f, " from port {}", self.source_port)?;
        }
        match self.lengths.bounds() {
            _ if self.lengths == LengthRange::ANY => Ok(()),
            (shortest, u16::MAX) => write!(f, " of {shortest} bytes and more"),
            (shortest, longest) => write!(f, " of {shortest} to {longest} bytes"),
        }
    }
}

/// A flood against a service of ours. Port 0 means the whole host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Flood {
    pub service: Service,
    pub signature: Signature,
}

impl fmt::Display for Flood {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.service, self.signature)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packet_lengths_are_grouped_into_classes() {
        assert_eq!(LengthRange::covering(0, u16::MAX), LengthRange::ANY);
        assert_eq!(LengthRange::covering(60, 60).bounds(), (41, 64));
        assert_eq!(LengthRange::covering(1_500, 468).bounds(), (385, 1_500));
        for length in [0, 28, 40, 41, 512, 513, 1_500, 1_501, u16::MAX] {
            let (shortest, longest) = LengthRange::covering(length, length).bounds();
            assert!((shortest..=longest).contains(&length), "{length}");
            assert_eq!(LengthRange::covering(shortest, longest), LengthRange::covering(length, length));
        }
        assert!(LengthRange::ANY.contains(LengthRange::covering(60, 60)));
        assert!(!LengthRange::covering(60, 60).contains(LengthRange::covering(60, 70)));
    }

    #[test]
    fn a_signature_round_trips_through_its_code_and_describes_itself() {
        let dns = Signature {
            source_port: 53,
            lengths: LengthRange::covering(600, 4_000),
            packets: Packets::Unsolicited,
        };
        assert_eq!(dns.to_string(), "unasked answers from port 53 of 513 bytes and more");
        for packets in Packets::ALL {
            for signature in [Signature { packets, ..dns }, Signature::for_packets(packets)] {
                assert_eq!(Signature::from_code(signature.code()), Some(signature));
            }
        }
        assert_eq!(Signature::from_code(0xff), None);
        assert!(
            Signature::for_packets(Packets::Unsolicited).covers(&dns)
                && !dns.covers(&Signature::for_packets(Packets::Unsolicited))
        );
        assert!(!Signature::default().covers(&dns), "another class of packets is stopped in another way");
        assert_eq!(size_of::<Signature>(), 4);
    }
}
