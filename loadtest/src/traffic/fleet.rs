//! The hosts of the fleet, their roles and their addresses.

use super::frame::MacAddress;
use netguard_core::{evidence::MonitoredAddresses, net::Prefix};
use netguard_detect::evidence::MonitoredNetworks;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// A host of the fleet, by its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Host(pub(crate) u8);

/// The load balancer in front of the web servers.
pub(crate) const BALANCER: Host = Host(0);
/// The monitoring server. It connects to all hosts and collects their metrics.
pub(crate) const MONITOR: Host = Host(1);
pub(crate) const RESOLVER: Host = Host(2);
pub(crate) const MAIL: Host = Host(3);
pub(crate) const DATABASE: Host = Host(4);
/// The host for logins of people, for configuration management, and for repositories.
pub(crate) const ADMIN_HOST: Host = Host(5);
/// The server for logs and backups.
pub(crate) const LOG_AND_BACKUP_SERVER: Host = Host(6);
/// A host with virtual machines of customers in a separate network. It is also the endpoint of calls and
/// tunnels.
pub(crate) const VIRTUAL_MACHINE_HOST: Host = Host(7);
/// All further hosts are web servers.
const FIRST_WEB: u8 = 8;

/// The smallest fleet with all roles and some web servers.
pub(crate) const MIN_HOSTS: u8 = 12;
/// The largest fleet whose hosts differ in the last byte of their addresses, beside the routers.
pub(crate) const MAX_HOSTS: u8 = 240;
/// The last byte in the addresses of the first host.
const FIRST_LAST_BYTE: u8 = 10;

/// The address of the default gateway, and the two routers that may have it.
pub(crate) const GATEWAY: Ipv4Addr = Ipv4Addr::new(10, 20, 0, 1);
pub(crate) const ROUTERS: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 20, 0, 2), Ipv4Addr::new(10, 20, 0, 3)];
/// A virtual machine on [`VIRTUAL_MACHINE_HOST`].
pub(crate) const VIRTUAL_MACHINE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 168, 122, 50));

impl Host {
    pub(crate) fn ipv4(self) -> Ipv4Addr {
        Ipv4Addr::new(10, 20, 0, FIRST_LAST_BYTE + self.0)
    }

    fn ipv6(self) -> Ipv6Addr {
        Ipv6Addr::new(0x2a0c, 0xb380, 0x20, 0, 0, 0, 0, u16::from(FIRST_LAST_BYTE + self.0))
    }

    pub(crate) fn address(self, is_v6: bool) -> IpAddr {
        if is_v6 { self.ipv6().into() } else { self.ipv4().into() }
    }

    /// Returns the networks that the host's sensor monitors.
    pub(crate) fn monitored_networks(self) -> MonitoredNetworks {
        let addresses = [self.address(false), self.address(true)];
        let mut networks =
            vec![Prefix::containing(self.address(false), 24), Prefix::containing(self.address(true), 64)];
        if self == VIRTUAL_MACHINE_HOST {
            networks.push(Prefix::containing(VIRTUAL_MACHINE, 24));
        }
        MonitoredNetworks::Known(MonitoredAddresses { addresses: addresses.into(), networks })
    }
}

/// A number of hosts on one network segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fleet {
    pub(crate) size: u8,
}

impl Fleet {
    pub(crate) fn hosts(self) -> impl Iterator<Item = Host> {
        (0..self.size).map(Host)
    }

    pub(crate) fn web_servers(self) -> impl Iterator<Item = Host> {
        (FIRST_WEB..self.size).map(Host)
    }

    /// Returns the host whose sensor sees the traffic of this address.
    pub(crate) fn host_of(self, address: IpAddr) -> Option<Host> {
        if address == VIRTUAL_MACHINE {
            return Some(VIRTUAL_MACHINE_HOST);
        }
        let number = match address {
            IpAddr::V4(address) => address.octets()[3],
            IpAddr::V6(address) => address.octets()[15],
        };
        let host = Host(number.checked_sub(FIRST_LAST_BYTE).filter(|number| *number < self.size)?);
        (host.address(address.is_ipv6()) == address).then_some(host)
    }
}

/// Returns the MAC address in frames from or to this IP address. For addresses outside the segment it is the
/// virtual MAC address of the two routers (RFC 9568 section 7.3).
pub(crate) fn mac_address(address: IpAddr) -> MacAddress {
    match address {
        IpAddr::V4(address) => match address.octets() {
            [10, 20, 0, last] if last != GATEWAY.octets()[3] => [2, 0, 0, 0, 0, last],
            _ => [0, 0, 0x5e, 0, 1, 1],
        },
        IpAddr::V6(address) => match address.segments() {
            [0x2a0c, 0xb380, 0x20, 0, ..] => [2, 0, 0, 0, 0, address.octets()[15]],
            _ => [0, 0, 0x5e, 0, 2, 1],
        },
    }
}
