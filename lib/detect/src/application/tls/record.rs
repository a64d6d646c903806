//! The fields of a TLS handshake.

use super::Ja4;
use crate::application::Text;

/// The unencrypted part of a TLS handshake.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tls {
    /// The highest version offered, as on the wire: 0x0304 is TLS 1.3.
    pub offered_version: Option<u16>,
    /// The version and cipher suite chosen by the server.
    pub version: Option<u16>,
    pub cipher: Option<u16>,
    /// The requested server name (SNI) as sent.
    pub server_name: Text,
    pub name_flags: NameFlags,
    /// The client's preferred application protocol.
    pub alpn: Text,
    /// The application protocol chosen by the server. TLS 1.3 encrypts it.
    pub server_alpn: Text,
    pub ja4: Option<Ja4>,
    /// The client sent an Encrypted ClientHello extension, real or as GREASE.
    pub encrypted_hello: bool,
    /// The server requested another ClientHello.
    pub has_retried: bool,
    /// The server rejected the handshake with this alert.
    pub alert: Option<u8>,
    /// A hello was captured only partially, so there is no fingerprint.
    pub is_truncated: bool,
}

/// Unusual properties of a server name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NameFlags {
    /// Contains a NUL, a control character or a blank.
    pub control: bool,
    /// Contains a byte beyond ASCII. Names on the wire have to be ASCII (RFC 6066 section 3).
    pub not_ascii: bool,
    /// Contains a label with `xn--`, whose letters may look like others.
    pub punycode: bool,
    /// Exceeds the maximum length of a name.
    pub too_long: bool,
    /// Is an IP address, which RFC 6066 forbids.
    pub address: bool,
}

impl NameFlags {
    pub(super) fn of(name: &Text) -> Self {
        let bytes = name.bytes();
        let text = std::str::from_utf8(bytes).unwrap_or_default();
        Self {
            control: bytes.iter().any(|byte| *byte <= b' ' || *byte == 0x7f),
            not_ascii: !bytes.is_ascii(),
            punycode: bytes
                .split(|byte| *byte == b'.')
                .any(|label| label.get(..4).is_some_and(|begin| begin.eq_ignore_ascii_case(b"xn--"))),
            too_long: name.full_length() > 253,
            address: text.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok(),
        }
    }

    /// Returns the stable names of the properties that are set.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        [
            (self.control, "control"),
            (self.not_ascii, "not_ascii"),
            (self.punycode, "punycode"),
            (self.too_long, "too_long"),
            (self.address, "address"),
        ]
        .into_iter()
        .filter_map(|(is_set, name)| is_set.then_some(name))
    }
}
