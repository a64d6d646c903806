//! The input and the result of decoding a transport header.

use super::{DecodeError, Transport};

/// The data after the IP headers: the captured bytes, and their number on the wire.
#[derive(Debug, Clone, Copy)]
pub(super) struct IpPayload<'a> {
    pub(super) captured: &'a [u8],
    pub(super) length: u32,
    pub(super) length_is_stated: bool,
}

impl IpPayload<'_> {
    /// Returns the error for a header of `needed` bytes that is not there: cut off by the capture, or too
    /// long for its packet.
    pub(super) fn truncation_error(&self, needed: usize) -> DecodeError {
        let available = usize::try_from(self.length).unwrap_or(usize::MAX);
        if available < needed && self.length_is_stated {
            DecodeError::BadTransport
        } else {
            DecodeError::TransportTruncated
        }
    }
}

/// A decoded transport header and its position.
#[derive(Debug, Clone, Copy)]
pub(super) struct DecodedTransport {
    pub(super) transport: Transport,
    /// Length of the header in bytes, options included.
    pub(super) header: usize,
    /// Number of bytes after the header on the wire.
    pub(super) payload: u32,
}
