//! Reasons why a frame cannot be decoded.

/// Why a frame could not be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("frame shorter than its link-layer header")]
    TooShort,
    #[error("neither IP nor ARP: another ethertype or address family")]
    NotIp,
    #[error("unsupported link type")]
    UnsupportedLinkType,
    #[error("more than 8 layers of tags, labels, extension headers and tunnels")]
    TooDeep,
    #[error("invalid IP version, header length or total length")]
    BadIp,
    #[error("IP header cut off")]
    IpTruncated,
    #[error("transport header cut off by the capture")]
    TransportTruncated,
    #[error("transport header does not fit into its packet")]
    BadTransport,
    #[error("ARP packet cut off")]
    ArpTruncated,
    #[error("tunnel header cut off")]
    TunnelTruncated,
    #[error("invalid tunnel header, or an unsupported version of it")]
    BadTunnel,
}

impl DecodeError {
    pub const ALL: &'static [Self] = &[
        Self::TooShort,
        Self::NotIp,
        Self::UnsupportedLinkType,
        Self::TooDeep,
        Self::BadIp,
        Self::IpTruncated,
        Self::TransportTruncated,
        Self::BadTransport,
        Self::ArpTruncated,
        Self::TunnelTruncated,
        Self::BadTunnel,
    ];

    /// Returns the name of the counter for this error. Names are stable.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        match self {
            Self::TooShort => "decode.too_short",
            Self::NotIp => "decode.not_ip",
            Self::UnsupportedLinkType => "decode.link_type",
            Self::TooDeep => "decode.too_deep",
            Self::BadIp => "decode.bad_ip",
            Self::IpTruncated => "decode.ip_truncated",
            Self::TransportTruncated => "decode.transport_truncated",
            Self::BadTransport => "decode.bad_transport",
            Self::ArpTruncated => "decode.arp_truncated",
            Self::TunnelTruncated => "decode.tunnel_truncated",
            Self::BadTunnel => "decode.bad_tunnel",
        }
    }

    /// Returns whether traffic was lost to analysis. Protocols other than IP and ARP are skipped on purpose.
    #[must_use]
    pub const fn is_loss(self) -> bool {
        !matches!(self, Self::NotIp)
    }
}
