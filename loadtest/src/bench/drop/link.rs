//! A sender, and a host that receives its datagrams over a veth pair.

use crate::cpu_time::cpu_time_of_this_thread;
use anyhow::Context as _;
use netguard_testkit::{
    network::{Network, inside, ip},
    packets,
};
use rustix::net::{AddressFamily, SendFlags, SocketType, ipproto, sendto, socket, sockopt};
use std::{
    fs,
    net::{Ipv4Addr, SocketAddrV4, UdpSocket},
    os::fd::OwnedFd,
};

/// Name and index of the receiver's interface.
pub(super) const INTERFACE: &str = "uplink";
pub(super) const INTERFACE_INDEX: u32 = 100;
const SERVICE: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 2), 9);
const MAC: &str = "02:00:00:00:00:02";

pub(super) fn datagram(source: Ipv4Addr) -> Vec<u8> {
    packets::with_checksums(packets::udp((source, 40_000), (*SERVICE.ip(), SERVICE.port()), &[0; 18]))
}

pub(super) struct Link {
    sender: OwnedFd,
    receiver: String,
    /// Its buffer stays full, so the kernel counts and discards each datagram that reaches it.
    _service: UdpSocket,
    _network: Network,
}

impl Link {
    pub(super) fn create() -> anyhow::Result<Self> {
        let mut network = Network::default();
        let [sender, receiver] = ["sender", "receiver"].map(|name| network.add_host(name));
        let address = SERVICE.ip();
        let setup = format!(
            "link add {INTERFACE} index {INTERFACE_INDEX} address {MAC} type veth peer name out netns {sender}\n\
             addr add {address}/30 dev {INTERFACE}\nlink set {INTERFACE} up\nroute add default dev {INTERFACE}"
        );
        ip(&receiver, &setup);
        ip(
            &sender,
            &format!(
                "addr add 198.18.0.1/30 dev out\nlink set out up\nneigh add {address} lladdr {MAC} dev out"
            ),
        );
        let service = inside(&receiver, || UdpSocket::bind(SERVICE))?;
        sockopt::set_socket_recv_buffer_size(&service, 1)?;
        let sender = inside(&sender, || socket(AddressFamily::INET, SocketType::RAW, Some(ipproto::RAW)))?;
        let link = Self { sender, receiver, _service: service, _network: network };
        link.send(&vec![datagram(Ipv4Addr::new(198, 18, 0, 1)); 100])?;
        Ok(link)
    }

    /// Runs `work` in a thread of its own in the receiver's namespace.
    pub(super) fn at_receiver<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        inside(&self.receiver, work)
    }

    /// Sends packets, and returns the nanoseconds of processor time for each.
    pub(super) fn send(&self, packets: &[Vec<u8>]) -> anyhow::Result<f64> {
        let start = cpu_time_of_this_thread();
        for packet in packets {
            sendto(&self.sender, packet, SendFlags::empty(), &SERVICE)?;
        }
        Ok((cpu_time_of_this_thread() - start).as_secs_f64() * 1e9 / packets.len() as f64)
    }

    /// Returns the number of datagrams that have reached the service: the last column of its socket.
    pub(super) fn delivered(&self) -> anyhow::Result<u64> {
        let sockets = self.at_receiver(|| fs::read_to_string("/proc/thread-self/net/udp"))?;
        Ok(sockets.split_whitespace().next_back().context("the kernel lists no sockets")?.parse()?)
    }
}
