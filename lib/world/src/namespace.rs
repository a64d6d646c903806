//! A network namespace: its addresses, and how commands and threads run in it.

use super::tools;
use anyhow::Context;
use netguard_testkit::{
    network::{self, try_ip},
    programs::output_of,
};
use std::{
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream},
    process::{Command, Stdio},
    time::Duration,
};

/// A named network namespace with one interface, `eth0`.
#[derive(Debug, Clone)]
pub struct Namespace {
    name: String,
    last_byte: u8,
    /// The process whose mount namespace commands use, instead of the machine's.
    mount_namespace_of: Option<u32>,
}

/// Time limit of a connection inside one namespace.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The name of the interface in every namespace.
pub const INTERFACE: &str = "eth0";

impl Namespace {
    pub(super) fn new(name: String, last_byte: u8) -> Self {
        Self { name, last_byte, mount_namespace_of: None }
    }

    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    #[must_use]
    pub fn address(&self) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, 0, self.last_byte)
    }

    #[must_use]
    pub fn address6(&self) -> Ipv6Addr {
        Ipv6Addr::new(0xfd77, 0, 0, 0, 0, 0, 0, u16::from(self.last_byte))
    }

    /// Returns the same namespace, in which commands use the mount namespace of this process.
    #[must_use]
    pub fn with_mount_namespace_of(&self, process: u32) -> Self {
        Self { mount_namespace_of: Some(process), ..self.clone() }
    }

    /// Returns a command that runs inside. It receives SIGKILL when the thread that started it ends, for
    /// whatever reason.
    #[must_use]
    pub fn command(&self, program: &str) -> Command {
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL"]);
        match self.mount_namespace_of {
            None => command.args(["ip", "netns", "exec", &self.name, program]),
            Some(process) => {
                let (mounts, network) =
                    (format!("--mount=/proc/{process}/ns/mnt"), format!("--net=/proc/{process}/ns/net"));
                command.args(["nsenter", &mounts, &network, "--", program])
            }
        };
        command.stdin(Stdio::null()).env("PATH", tools::PATH);
        // The daemons also read settings from the environment. Those of the caller are not meant for them.
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"NETGUARD_") {
                command.env_remove(name);
            }
        }
        command
    }

    /// Runs a command inside and returns its standard output.
    ///
    /// Errors: the command cannot be started or fails. The message contains its output.
    pub fn run(&self, program: &str, args: &[&str]) -> anyhow::Result<String> {
        Ok(output_of(self.command(program).args(args), &format!("{program} {}", args.join(" ")), None)?)
    }

    /// Runs a command inside with this standard input, and returns its standard output.
    pub fn run_with_input(&self, program: &str, args: &[&str], input: &str) -> anyhow::Result<String> {
        Ok(output_of(self.command(program).args(args), program, Some(input))?)
    }

    /// Adds another address of the world's network to the interface.
    pub fn add_address(&self, address: Ipv4Addr) -> anyhow::Result<()> {
        try_ip(&self.name, &format!("addr add {address}/24 dev {INTERFACE}"))?;
        Ok(())
    }

    /// Adds permanent neighbour entries for `peer`, so that no ARP or neighbour discovery is needed, which a
    /// firewall might drop.
    pub fn add_permanent_neighbour(&self, peer: &Self) -> anyhow::Result<()> {
        let link = try_ip(&peer.name, &format!("link show dev {INTERFACE}"))?;
        let mac = link.split_whitespace().skip_while(|word| *word != "link/ether").nth(1);
        let mac = mac.context("the interface has no MAC address")?;
        for address in [peer.address().to_string(), peer.address6().to_string()] {
            try_ip(
                &self.name,
                &format!("neigh replace {address} lladdr {mac} nud permanent dev {INTERFACE}"),
            )?;
        }
        Ok(())
    }

    /// Moves the calling thread into the namespace. Everything that it opens or starts afterwards is inside.
    pub fn enter(&self) -> anyhow::Result<()> {
        network::enter(&self.name).with_context(|| format!("cannot enter the namespace {}", self.name))
    }

    /// Whether a program inside accepts connections at this port of the loopback address.
    #[must_use]
    pub fn listens(&self, port: u16) -> bool {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let connects = self.within(|| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok());
        connects.unwrap_or(false)
    }

    /// Runs `work` in a new thread inside the namespace, and waits for it.
    pub fn within<T: Send>(&self, work: impl FnOnce() -> T + Send) -> anyhow::Result<T> {
        std::thread::scope(|scope| {
            let thread = scope.spawn(|| self.enter().map(|()| work()));
            thread.join().map_err(|_| anyhow::anyhow!("a thread in {} panicked", self.name))?
        })
    }
}
