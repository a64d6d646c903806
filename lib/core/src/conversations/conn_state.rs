//! The state of a connection in Zeek's terms.

use crate::net::Protocol;
use std::fmt;

/// The state of a connection as in Zeek's `conn.log`. UDP has only `S0`, `SF`, `SHR` and `OTH`, other protocols only
/// `OTH`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConnState {
    /// Attempt without an answer.
    S0,
    /// Established, not ended.
    S1,
    /// Established and closed normally.
    Sf,
    /// Attempt that was refused.
    Rej,
    /// Established; the initiator closed, the other side did not.
    S2,
    /// Established; the other side closed, the initiator did not.
    S3,
    /// Established, then reset by the initiator.
    Rsto,
    /// Established, then reset by the other side.
    Rstr,
    /// SYN and RST of the initiator, no SYN-ACK.
    RstoS0,
    /// SYN-ACK and RST of the other side, no SYN.
    Rstrh,
    /// SYN and FIN of the initiator, no SYN-ACK.
    Sh,
    /// SYN-ACK and FIN of the other side, no SYN.
    Shr,
    /// No SYN: the connection was picked up in its middle and has not ended.
    Oth,
}

impl ConnState {
    /// Whether this is a state of a TCP connection whose complete handshake was seen.
    pub const fn is_established(self) -> bool {
        matches!(self, Self::S1 | Self::Sf | Self::S2 | Self::S3 | Self::Rsto | Self::Rstr)
    }

    /// Returns Zeek's name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::S0 => "S0",
            Self::S1 => "S1",
            Self::Sf => "SF",
            Self::Rej => "REJ",
            Self::S2 => "S2",
            Self::S3 => "S3",
            Self::Rsto => "RSTO",
            Self::Rstr => "RSTR",
            Self::RstoS0 => "RSTOS0",
            Self::Rstrh => "RSTRH",
            Self::Sh => "SH",
            Self::Shr => "SHR",
            Self::Oth => "OTH",
        }
    }

    /// Returns the state of a flow that is not TCP, by which sides sent anything.
    pub fn from_datagrams(protocol: Protocol, initiator_sent: bool, other_sent: bool) -> Self {
        match (protocol, initiator_sent, other_sent) {
            (Protocol::UDP, true, true) => Self::Sf,
            (Protocol::UDP, true, false) => Self::S0,
            (Protocol::UDP, false, true) => Self::Shr,
            _ => Self::Oth,
        }
    }
}

impl fmt::Display for ConnState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
