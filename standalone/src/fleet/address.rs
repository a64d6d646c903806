//! Finds the addresses at which the hosts of a fleet reach each other.

use anyhow::Context as _;
use netguard_cluster::node::{HostPort, InvalidHostPort};
use netguard_console::config::ConsoleConfig;
use netguard_daemon::host::{Files, gateways_v4};
use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};
use tokio::{net::TcpStream, time::timeout};

/// Time for a name server and three SYNs.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Parses `HOST` or `HOST:PORT`. Port 0 stands for a missing one.
pub(super) fn parse(text: &str) -> Result<HostPort, InvalidHostPort> {
    match text.parse::<IpAddr>() {
        Ok(address) => SocketAddr::new(address, 0).to_string().parse(),
        Err(_) if text.contains(':') && !text.ends_with(']') => text.parse(),
        Err(_) => format!("{text}:0").parse(),
    }
}

/// Returns the addresses for agents and for coordinators: with the named port and the next one, or else with `ports`.
pub(super) fn pair(address: &HostPort, ports: [u16; 2]) -> anyhow::Result<[HostPort; 2]> {
    let ports = match address.port() {
        0 => ports,
        port => {
            [port, port.checked_add(1).context("coordinators need the next port too: choose a lower one")?]
        }
    };
    let host = parse(address.host())?;
    Ok(ports.map(|port| host.clone().with_bound_port(port)))
}

/// Returns the address of this host in the network of its gateway, or else its first one, IPv4 before IPv6.
pub(crate) fn of_this_host() -> Option<IpAddr> {
    let gateways = gateways_v4(&Files::with_root("/").network_table("route"));
    let watched = netguard_sensor::interfaces::default_selection();
    let interfaces = pnet_datalink::interfaces().into_iter().filter(|found| watched.contains(&found.name));
    let networks = interfaces.flat_map(|interface| interface.ips).filter(|network| match network.ip() {
        IpAddr::V4(address) => !address.is_link_local(),
        IpAddr::V6(address) => !address.is_unicast_link_local(),
    });
    let best = networks.min_by_key(|network| {
        (!gateways.iter().any(|gateway| network.contains(*gateway)), network.is_ipv6())
    });
    best.map(|network| network.ip())
}

/// Returns the address to listen on, so that both this host and the clients of `advertised` can connect.
pub(super) fn listener_for(advertised: &HostPort) -> IpAddr {
    match advertised.address() {
        Some(address) if address.is_loopback() => address,
        Some(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        _ => Ipv4Addr::UNSPECIFIED.into(),
    }
}

/// Returns the address of this host without a port.
pub(super) fn guess() -> Option<HostPort> {
    parse(&of_this_host()?.to_string()).ok()
}

/// Returns whether a name or an address is one of this host.
pub(super) fn is_own(address: &HostPort) -> bool {
    std::net::UdpSocket::bind((address.host(), 0)).is_ok()
}

/// Returns whether a name or an address is one of another machine. A name that cannot be resolved is neither own nor foreign.
pub(super) fn is_foreign(address: &HostPort) -> bool {
    std::net::UdpSocket::bind((address.host(), 0))
        .is_err_and(|error| error.kind() == std::io::ErrorKind::AddrNotAvailable)
}

/// Returns the first coordinator that accepts a connection, and the address from which this host reaches it.
pub(super) async fn reach(servers: &[String]) -> anyhow::Result<(&str, IpAddr)> {
    anyhow::ensure!(
        !servers.is_empty(),
        "this token names no coordinator: add --server HOST:7443, or create a token for a whole host by `netguard token create`"
    );
    let mut failures = Vec::new();
    for server in servers {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect(server)).await {
            Ok(Ok(stream)) => return Ok((server, stream.local_addr()?.ip())),
            Ok(Err(error)) => failures.push(format!("{server}: {error}")),
            Err(_) => failures.push(format!("{server}: no answer")),
        }
    }
    anyhow::bail!(
        "no coordinator can be reached ({}): check `netguard status` there, open that TCP port in the firewalls, or name another address with --server. No token was used",
        failures.join("; ")
    )
}

/// Returns the address that people open, on the coordinator with the `advertised` address.
pub(super) fn console_url(console: &ConsoleConfig, advertised: &HostPort) -> anyhow::Result<String> {
    if let Some(url) = &console.public_url {
        return Ok(url.clone());
    }
    let mut listen = console.listen;
    let scheme = if listen.ip().is_loopback() && console.tls.is_none() { "http" } else { "https" };
    if listen.ip().is_unspecified() {
        // Without `public_url`, the console answers at no name.
        listen.set_ip(advertised.address().or_else(of_this_host).context("this host has no address")?);
    }
    Ok(format!("{scheme}://{listen}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_needs_no_port() {
        let both = |text| anyhow::Ok(pair(&parse(text)?, [7443, 7444])?.map(String::from).join(" "));
        assert_eq!(both("C1.example").unwrap(), "c1.example:7443 c1.example:7444");
        assert_eq!(both("192.0.2.1:8000").unwrap(), "192.0.2.1:8000 192.0.2.1:8001");
        for text in ["2001:db8::1", "[2001:db8::1]", "[2001:db8::1]:7443"] {
            assert_eq!(both(text).unwrap(), "[2001:db8::1]:7443 [2001:db8::1]:7444");
        }
        for text in ["", "0.0.0.0", "c1:65535", "https://c1", "192.0.2.256"] {
            assert!(both(text).is_err(), "{text}");
        }
    }
}
