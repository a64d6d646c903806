//! A protocol and the address at which a decoy offers it.

use anyhow::{anyhow, ensure};
use netguard_core::escape::{beginning, one_line};
use netguard_imitation::Protocol;
use rustix::io::Errno;
use serde::Deserialize;
use serde_json::Value;
use socket2::{Domain, Socket, Type};
use std::{
    fmt, fs, io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener},
    str::FromStr,
};

/// Connections that wait for `accept`. It is the kernel's default limit.
const BACKLOG: i32 = 4_096;
/// The bits of `net.ipv4.tcp_fastopen` with which every listener accepts connections before their handshake has ended.
const FAST_OPEN_EVERYWHERE: u32 = 0x402;

/// `ssh`, `ssh:2222`, `ssh:192.0.2.7` or `ssh:192.0.2.7:22`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
pub struct Listener {
    pub protocol: Protocol,
    pub address: SocketAddr,
}

impl Listener {
    /// Returns a listener on all addresses of the host.
    pub(crate) fn on_port(protocol: Protocol, port: u16) -> Self {
        Self { protocol, address: (Ipv6Addr::UNSPECIFIED, port).into() }
    }

    pub(super) fn overlaps(&self, other: &Self) -> bool {
        let (own, other) = (self.address, other.address);
        own.port() != 0
            && own.port() == other.port()
            && (own == other || own.ip().is_unspecified() || other.ip().is_unspecified())
    }

    /// Errors: why the port cannot be opened, with the remedy.
    pub(crate) fn bind(&self) -> anyhow::Result<TcpListener> {
        let fast_open: u32 = fs::read_to_string("/proc/sys/net/ipv4/tcp_fastopen")
            .ok()
            .and_then(|text| text.trim().parse().ok())
            .unwrap_or(0);
        ensure!(
            fast_open & FAST_OPEN_EVERYWHERE != FAST_OPEN_EVERYWHERE,
            "every listener of this host uses TCP Fast Open, so sources could be forged: set net.ipv4.tcp_fastopen to 3 or less"
        );
        let (name, port) = (self.protocol.name(), self.address.port());
        let bound = listen(self.address).or_else(|error| match Errno::from_io_error(&error) {
            Some(Errno::AFNOSUPPORT) if self.address.ip().is_unspecified() => {
                listen((Ipv4Addr::UNSPECIFIED, port).into())
            }
            _ => Err(error),
        });
        bound.map_err(|error| match error.kind() {
            io::ErrorKind::AddrInUse => anyhow!(
                "port {port} is in use by another program: give the decoy a free one, as in `{name}:PORT`"
            ),
            io::ErrorKind::PermissionDenied => {
                anyhow!("port {port} needs CAP_NET_BIND_SERVICE: grant that, or choose a port above 1023")
            }
            io::ErrorKind::AddrNotAvailable => anyhow!(
                "this host does not have the address {}: add it, and restart the decoy",
                self.address.ip()
            ),
            _ => anyhow!("port {port} cannot be opened: {error}"),
        })
    }
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    // Accepted sockets inherit this. The worker may set no option.
    socket.set_tcp_nodelay(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

impl FromStr for Listener {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let shown = one_line(beginning(text, 80));
        let (name, place) =
            text.split_once(':').map_or((text, None), |(name, place)| (name, Some(place.trim())));
        let protocol = Protocol::from_name(&name.trim().to_ascii_lowercase()).ok_or_else(|| {
            format!("`{shown}` is no decoy: there are {}", Protocol::ALL.map(Protocol::name).join(", "))
        })?;
        let Some(place) = place else { return Ok(Self::on_port(protocol, protocol.default_port())) };
        let address = place
            .parse()
            .or_else(|_| place.parse().map(|address| SocketAddr::new(address, protocol.default_port())));
        address
            .map(|address| Self { protocol, address })
            .or_else(|_| place.parse().map(|port| Self::on_port(protocol, port)))
            .map_err(|_| {
                format!(
                    "`{shown}` has no valid port or address: write it as `ssh:2222` or `ssh:192.0.2.7:22`"
                )
            })
    }
}

impl TryFrom<Value> for Listener {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        // YAML reads `ssh: 2222`, with a space, as a map.
        value.to_string().replace(['"', '{', '}'], "").parse()
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.address.ip().is_unspecified() {
            write!(formatter, "{}:{}", self.protocol.name(), self.address.port())
        } else {
            write!(formatter, "{}:{}", self.protocol.name(), self.address)
        }
    }
}
