//! The fields of an SSH handshake.

use crate::application::Text;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ssh {
    /// `SSH-2.0-OpenSSH_9.6 …`, without the line terminator; empty if it was not seen.
    pub client: Text,
    pub server: Text,
    /// Whether both endpoints sent their algorithms.
    pub key_exchange: bool,
}

impl Ssh {
    /// Returns the name and version of the software in a banner: `OpenSSH_9.6`.
    #[must_use]
    pub fn software(banner: &Text) -> &[u8] {
        let version = banner.bytes().strip_prefix(b"SSH-").unwrap_or_default();
        let software = version.splitn(2, |byte| *byte == b'-').nth(1).unwrap_or_default();
        software.split(|byte| *byte == b' ').next().unwrap_or_default()
    }
}
