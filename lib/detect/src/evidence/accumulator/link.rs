//! Evidence from the local link: ARP messages about the owners of addresses, and DHCP clients.

use super::{
    hosts::{DHCP_SERVER, HostPacket, PacketKind},
    *,
};
use crate::{
    evidence::arp_claims::ForeignClaims,
    packet::{Arp, ArpOperation, DhcpClient},
};

impl Accumulator {
    /// Counts an ARP message: as a foreign claim, or as a search for a host.
    pub fn observe_arp(&mut self, arp: &Arp, at: Timestamp) {
        let flow = FiveTuple {
            source: arp.sender.into(),
            destination: arp.target.into(),
            protocol: Protocol::ARP,
            source_port: 0,
            destination_port: 0,
        };
        let observation =
            Observation { at, since: at, flow, event: FlowEvent::Unanswered, packets: 1, bytes: 0 };
        if let Some(ForeignClaims { address, hardware, count }) = self.arp_claims.observe(arp, at)
            && self.monitored.is_target(address.into())
        {
            let claimed = ServiceKey::new(address_to_number(address.into()), Protocol::ARP, 0);
            let kind = PacketKind::ArpClaim(hardware, count);
            self.hosts.count(kind, &HostPacket::on_link(claimed, at), self.limits.max_services);
        }
        let searches = arp.operation == ArpOperation::Request && arp.sender != arp.target;
        if searches && !arp.sender.is_unspecified() && self.arp_searches.is_search(arp.sender, arp.target, at)
        {
            self.observe_host_search(&observation, Fact::ArpRequest);
        }
    }

    /// Counts a message of a DHCP client. Clients usually broadcast, so each sensor on the link receives the same
    /// messages.
    pub fn observe_dhcp(&mut self, client: DhcpClient, at: Timestamp) {
        let Some(link) = self.monitored.link() else { return };
        let server = ServiceKey::new(address_to_number(link), Protocol::UDP, DHCP_SERVER);
        self.hosts.count(
            PacketKind::DhcpMessage(client),
            &HostPacket::on_link(server, at),
            self.limits.max_services,
        );
    }
}
