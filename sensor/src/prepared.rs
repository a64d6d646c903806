//! What the sensor opens before it gives up its capabilities.

use crate::capture::PacketSockets;
use netguard_detect::fragments::MalformedFragment;
use std::io;

/// What needs a capability and was done before the sensor gave it up. By default nothing: then the sensor does it when it
/// needs it.
#[derive(Debug, Clone, Default)]
pub struct Prepared {
    pub(crate) sockets: PacketSockets,
    pub(crate) malformed_fragments: Option<MalformedFragment>,
}

impl Prepared {
    /// Encodes this for [`Self::take_over`].
    ///
    /// Errors: the sockets cannot be passed on.
    pub(crate) fn hand_over(&self) -> io::Result<String> {
        let fragments = match self.malformed_fragments {
            Some(MalformedFragment::DropsDatagram) => "datagram",
            Some(MalformedFragment::DropsFragment) => "fragment",
            None => "unknown",
        };
        Ok(format!("{fragments}:{}", self.sockets.hand_over()?))
    }

    /// Takes over what this process has prepared before it started again; `None` if it did not.
    pub(crate) fn take_over(encoded: &str) -> Option<Self> {
        let (fragments, sockets) = encoded.split_once(':')?;
        let malformed_fragments = match fragments {
            "datagram" => Some(MalformedFragment::DropsDatagram),
            "fragment" => Some(MalformedFragment::DropsFragment),
            _ => None,
        };
        Some(Self { sockets: PacketSockets::take_over(sockets).ok()?, malformed_fragments })
    }
}
