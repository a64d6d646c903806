//! A network namespace from which only this host can be reached (linux/rtnetlink.h).
//!
//! Only an open file of this process keeps it. The kernel removes it with its interfaces and routes, however the
//! process ends.

use anyhow::Context as _;
use netguard_core::net::{Prefix, test_clients};
use netguard_netlink::{
    ROUTE, Socket,
    message::{put, put_nested, put_text, u32_at},
};
use nix::sched::{CloneFlags, setns, unshare};
use std::{
    fs::File,
    io::{self, ErrorKind},
    net::IpAddr,
    os::fd::AsRawFd as _,
    thread,
};

const NEW_LINK: u16 = 16;
const DELETE_LINK: u16 = 17;
const GET_LINK: u16 = 18;
const NEW_ADDRESS: u16 = 20;
const NEW_ROUTE: u16 = 24;
/// `NLM_F_CREATE` and `NLM_F_EXCL`.
const CREATE: u16 = 0x600;
const LINK_ADDRESS: u16 = 1;
const LINK_NAME: u16 = 3;
const LINK_INFO: u16 = 18;
const LINK_NAMESPACE: u16 = 28;
const INFO_KIND: u16 = 1;
const INFO_DATA: u16 = 2;
const VETH_PEER: u16 = 1;
const ADDRESS_LOCAL: u16 = 2;
const NO_DUPLICATE_DETECTION: u8 = 2;
const ROUTE_DESTINATION: u16 = 1;
const ROUTE_INTERFACE: u16 = 4;
/// The main table, a static route, the scope of a link, and unicast.
const ROUTE_KIND: [u8; 4] = [254, 4, 253, 1];
const UP_WITHOUT_ARP: u32 = 0x81;
/// Without ARP, frames go to the sender's own address, so both ends have this one. The host then needs no IP address there.
const MAC_ADDRESS: [u8; 6] = [2, 0, 0, 0, 0x6e, 0x67];

#[derive(Debug)]
pub(super) struct Namespace {
    file: File,
    host: Socket,
}

impl Namespace {
    /// Creates one that has the addresses of the test's clients, and routes to these addresses of the host.
    pub(super) fn create(servers: &[IpAddr]) -> anyhow::Result<Self> {
        let enter = || -> io::Result<(File, Socket)> {
            unshare(CloneFlags::CLONE_NEWNET)?;
            Ok((File::open("/proc/thread-self/ns/net")?, Socket::open(ROUTE)?))
        };
        let (file, mut inside) = finished(thread::spawn(enter).join()).context(
            "the test needs CAP_SYS_ADMIN for its network namespace: with Compose, see docs/install-container.md",
        )?;
        let mut host = Socket::open(ROUTE)?;
        match add_pair(&mut host, &file) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                anyhow::bail!("another test is running")
            }
            added => added.context("cannot create a pair of veth interfaces")?,
        }
        let outer = set_up(&mut host)?;
        let inner = set_up(&mut inside)?;
        let has_version =
            |address: &IpAddr| servers.iter().any(|server| server.is_ipv6() == address.is_ipv6());
        for client in (0..test_clients::COUNT).flat_map(test_clients::numbered).filter(has_version) {
            add_address(&mut inside, inner, client).context("cannot add an address")?;
        }
        for network in test_clients::networks().into_iter().filter(|it| has_version(&it.address())) {
            add_route(&mut host, outer, network)
                .with_context(|| format!("cannot add a route to {network}"))?;
        }
        for server in servers {
            add_route(&mut inside, inner, Prefix::host(*server))
                .with_context(|| format!("cannot add a route to {server}"))?;
        }
        Ok(Self { file, host })
    }

    /// Runs a job for all items at once, inside the namespace.
    pub(super) fn for_each<T: Send>(&self, items: &mut [T], job: impl Fn(&mut T) + Sync) -> io::Result<()> {
        let run = |item: &mut T| setns(&self.file, CloneFlags::CLONE_NEWNET).map(|()| job(item));
        thread::scope(|scope| {
            let threads: Vec<_> = items.iter_mut().map(|item| scope.spawn(|| run(item))).collect();
            threads.into_iter().try_for_each(|thread| Ok(finished(thread.join())?))
        })
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // The kernel would remove the interface a moment later.
        let _ = request(&mut self.host, DELETE_LINK, 0, &link(0));
    }
}

fn finished<T>(joined: thread::Result<T>) -> T {
    joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn request(socket: &mut Socket, kind: u16, flags: u16, body: &[u8]) -> io::Result<()> {
    socket.exchange(kind, flags, body, &mut |_| {}).map(drop)
}

/// Returns a `struct ifinfomsg` that names the interface and sets these flags.
fn link(flags: u32) -> Vec<u8> {
    let mut body = [0, 0, flags, flags].map(u32::to_ne_bytes).concat();
    put_text(&mut body, LINK_NAME, test_clients::INTERFACE);
    body
}

fn add_pair(host: &mut Socket, namespace: &File) -> io::Result<()> {
    let mut body = link(0);
    put(&mut body, LINK_ADDRESS, &MAC_ADDRESS);
    let mut peer = body.clone();
    put(&mut peer, LINK_NAMESPACE, &namespace.as_raw_fd().to_ne_bytes());
    put_nested(&mut body, LINK_INFO, |info| {
        put_text(info, INFO_KIND, "veth");
        put_nested(info, INFO_DATA, |data| put(data, VETH_PEER, &peer));
    });
    request(host, NEW_LINK, CREATE, &body)
}

/// Sets one end up, and returns its index.
fn set_up(socket: &mut Socket) -> anyhow::Result<u32> {
    request(socket, NEW_LINK, 0, &link(UP_WITHOUT_ARP)).context("cannot set the interface up")?;
    let mut index = None;
    socket.exchange(GET_LINK, 0, &link(0), &mut |answer| index = u32_at(answer, 4))?;
    index.context("the interface has disappeared")
}

fn family_and_bytes(address: IpAddr) -> (u8, Vec<u8>) {
    match address {
        IpAddr::V4(address) => (2, address.octets().to_vec()),
        IpAddr::V6(address) => (10, address.octets().to_vec()),
    }
}

fn add_address(socket: &mut Socket, interface: u32, address: IpAddr) -> io::Result<()> {
    let (family, bytes) = family_and_bytes(address);
    let mut body =
        [[family, Prefix::host(address).prefix_len(), NO_DUPLICATE_DETECTION, 0], interface.to_ne_bytes()]
            .concat();
    put(&mut body, ADDRESS_LOCAL, &bytes);
    request(socket, NEW_ADDRESS, CREATE, &body)
}

fn add_route(socket: &mut Socket, interface: u32, network: Prefix) -> io::Result<()> {
    let (family, bytes) = family_and_bytes(network.address());
    let mut body = [[family, network.prefix_len(), 0, 0], ROUTE_KIND, [0; 4]].concat();
    put(&mut body, ROUTE_DESTINATION, &bytes);
    put(&mut body, ROUTE_INTERFACE, &interface.to_ne_bytes());
    request(socket, NEW_ROUTE, CREATE, &body)
}
