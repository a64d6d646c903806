//! Protocol violations.

/// A protocol violation that no honest network stack causes. EVE calls the event `anomaly`, Zeek `weird`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Anomaly {
    /// The same part of a stream was sent twice with different bytes, so that two readers may see different
    /// data.
    OverlapConflict,
    DnsMalformed,
    DnsPointerLoop,
    DnsLabelTooLong,
    DnsNameTooLong,
    HttpMalformed,
    TlsMalformed,
    /// A ClientHello of more than the maximum length.
    TlsHelloTooLong,
    DhcpMalformed,
}

impl Anomaly {
    /// Returns whether a message violates the format of DNS.
    pub(crate) const fn is_dns(self) -> bool {
        matches!(
            self,
            Self::DnsMalformed | Self::DnsPointerLoop | Self::DnsLabelTooLong | Self::DnsNameTooLong
        )
    }

    /// Returns the stable name, `stage.reason`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::OverlapConflict => "stream.overlap_conflict",
            Self::DnsMalformed => "dns.malformed",
            Self::DnsPointerLoop => "dns.pointer_loop",
            Self::DnsLabelTooLong => "dns.label_too_long",
            Self::DnsNameTooLong => "dns.name_too_long",
            Self::HttpMalformed => "http.malformed",
            Self::TlsMalformed => "tls.malformed",
            Self::TlsHelloTooLong => "tls.hello_too_long",
            Self::DhcpMalformed => "dhcp.malformed",
        }
    }
}
