//! What the packets of a flood have in common.

/// Packets with one source port. Port 0 stands for all packets that are in no other group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PacketPattern {
    pub source_port: u16,
    /// Range of the IP packets' lengths in bytes, without the eighth that is farthest out.
    pub shortest: u16,
    pub longest: u16,
    /// Number of packets among those analysed.
    pub packets: u32,
}

impl PacketPattern {
    pub fn merge(&mut self, other: &Self) {
        self.shortest = self.shortest.min(other.shortest);
        self.longest = self.longest.max(other.longest);
        self.packets = self.packets.saturating_add(other.packets);
    }
}
