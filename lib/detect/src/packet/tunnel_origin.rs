//! Describes the tunnel that carried a packet.

use netguard_core::net::Prefix;
use std::net::IpAddr;

/// The tunnel that carried a packet. Anybody can send such packets with forged inner addresses, so the inner
/// packet proves nothing unless both endpoints of the tunnel are trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Tunnel {
    /// Type of the outermost tunnel. All other fields except `depth` describe that tunnel too.
    pub kind: TunnelKind,
    /// VXLAN or Geneve network identifier, GRE key or ERSPAN session; 0 if there is none.
    pub id: u32,
    /// Source and destination of the outer packet, in canonical form.
    pub source: IpAddr,
    pub destination: IpAddr,
    /// Number of nested tunnels, at least 1. Inner tunnel headers come from the sender of the packets in the
    /// outer tunnel.
    pub depth: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TunnelKind {
    /// RFC 2784, RFC 2890; also with Ethernet frames inside (NVGRE, RFC 7637).
    Gre,
    /// Mirrored Ethernet frames inside GRE.
    Erspan,
    /// IPv4 or IPv6 in IPv4 or IPv6 (RFC 2003, RFC 4213, RFC 2473).
    Ip,
    /// RFC 7348.
    Vxlan,
    /// RFC 8926.
    Geneve,
    /// MPLS in IP (RFC 4023).
    Mpls,
}

impl Tunnel {
    /// Whether both of its ends are among the trusted endpoints.
    #[must_use]
    pub fn is_trusted(&self, endpoints: &[Prefix]) -> bool {
        let trusted = |address| endpoints.iter().any(|prefix| prefix.contains(address));
        // A sender who may use the tunnel also wrote any further tunnel inside it.
        self.depth == 1 && trusted(self.source) && trusted(self.destination)
    }
}

impl TunnelKind {
    /// Returns the name that records use. Names are stable.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Gre => "gre",
            Self::Erspan => "erspan",
            Self::Ip => "ip",
            Self::Vxlan => "vxlan",
            Self::Geneve => "geneve",
            Self::Mpls => "mpls",
        }
    }
}
