//! The state of decoding a frame, which each layer reads and extends.

use super::{DecodeError, MAX_LAYERS, Tunnel};

/// Facts collected from the layers decoded so far.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Walk {
    pub(super) layers: u32,
    pub(super) vlan: Option<u16>,
    pub(super) tunnel: Option<Tunnel>,
    pub(super) frame_source: Option<[u8; 6]>,
}

impl Walk {
    /// Counts one more layer.
    pub(super) fn count_layer(&mut self) -> Result<(), DecodeError> {
        self.layers += 1;
        if self.layers > MAX_LAYERS { Err(DecodeError::TooDeep) } else { Ok(()) }
    }
}
