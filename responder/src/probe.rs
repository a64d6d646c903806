//! Sends test packets through this host's firewall, to see whether our rules drop them.
//!
//! A probe consists of two datagrams over loopback to a socket of this process. The first comes from a source
//! address that no host has and that is blocked for the moment; the second comes from the loopback address,
//! as a control. If only the control arrives and the counter increases, our hook is active, sees packets
//! before other rules drop them, and finds sources in the same sets that store decisions.
//!
//! Invariants: no packet leaves the host, since loopback is used and dropped packets are not answered. No
//! decision can contain the source addresses. The IPv4 source is in 127.0.0.0/8, which the kernel accepts
//! from no other interface, and which no filter against forged sources drops on loopback. The IPv6 source is
//! in the discard-only block (RFC 6666).

use netguard_core::{
    decision::Target,
    net::{Prefix, test_clients},
    plan::{Action, Element},
};
use rustix::net::{AddressFamily, SocketFlags, SocketType, sockopt::set_ipv6_freebind};
use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};
use tokio::{net::UdpSocket, time::timeout};

/// 127.78.103.1, with the ASCII codes of "Ng" in the middle.
pub(crate) const SOURCE4: Ipv4Addr = Ipv4Addr::new(127, 78, 103, 1);
/// 100::6e67.
pub(crate) const SOURCE6: Ipv6Addr = Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0, 0x6e67);

/// The control arrives at once, unless it was dropped.
const CONTROL_TIMEOUT: Duration = Duration::from_millis(300);
const CONTROL: &[u8] = b"netguard control";
const PROBE: &[u8] = b"netguard probe";

/// Which of the two datagrams arrived.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Arrived {
    pub(crate) probe: bool,
    pub(crate) control: bool,
}

/// The source addresses, IPv4 first.
pub(crate) const SOURCES: [IpAddr; 2] = [IpAddr::V4(SOURCE4), IpAddr::V6(SOURCE6)];

/// Returns the element that blocks a probe's source.
pub(crate) fn element_for(source: IpAddr) -> Element {
    Element::block(Prefix::host(source))
}

/// Whether an action concerns a probe's source, which is never part of a decision.
pub(crate) fn is_probe_action(action: &Action) -> bool {
    match action {
        Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } => {
            is_probe(element)
        }
        Action::SetThrottle { .. } => false,
    }
}

pub(crate) fn is_probe(element: &Element) -> bool {
    matches!(element.target, Target::Source(prefix)
        if prefix.is_host() && (SOURCES.contains(&prefix.address()) || test_clients::contains(prefix.address())))
}

/// Sends a probe and its control.
///
/// Errors: this host has no loopback address of this IP version, or the process lacks a permission.
pub(crate) async fn send(source: IpAddr) -> io::Result<Arrived> {
    let loopback: IpAddr =
        if source.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
    let receiver = UdpSocket::bind((loopback, 0)).await?;
    let to = receiver.local_addr()?;
    socket_from(source)?.send_to(PROBE, to).await?;
    socket_from(loopback)?.send_to(CONTROL, to).await?;
    let mut arrived = Arrived::default();
    let mut buffer = [0; 64];
    // Loopback keeps the order of packets, so a probe that did not arrive before the control was dropped.
    while !arrived.control {
        let Ok(received) = timeout(CONTROL_TIMEOUT, receiver.recv(&mut buffer)).await else { break };
        match buffer.get(..received?) {
            Some(PROBE) => arrived.probe = true,
            Some(CONTROL) => arrived.control = true,
            _ => {}
        }
    }
    Ok(arrived)
}

/// Opens a socket that sends from `source`, even if the host does not have this address.
fn socket_from(source: IpAddr) -> io::Result<UdpSocket> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let family = if source.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = rustix::net::socket_with(family, SocketType::DGRAM, flags, None)?;
    if source.is_ipv6() {
        set_ipv6_freebind(&socket, true)?;
    }
    rustix::net::bind(&socket, &SocketAddr::new(source, 0))?;
    UdpSocket::from_std(socket.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::time::Timestamp;

    #[tokio::test]
    async fn both_datagrams_arrive_without_a_firewall() {
        let arrived = send(SOURCE4.into()).await.unwrap();
        assert_eq!(arrived, Arrived { probe: true, control: true });
    }

    #[test]
    fn only_the_exact_probe_sources_are_recognised() {
        let expires_at = Timestamp::from_secs(1);
        let add = |text: &str| Action::Add { element: Element::block(text.parse().unwrap()), expires_at };
        assert!(is_probe_action(&add("127.78.103.1")) && is_probe_action(&add("100::6e67")));
        assert!(!is_probe_action(&add("127.78.103.0/24")) && !is_probe_action(&add("192.0.2.1")));
        assert!(!is_probe_action(&Action::SetThrottle { per_minute: 1 }));
    }
}
