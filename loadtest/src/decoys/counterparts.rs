//! Starts the real servers, another honeypot or a decoy, each at 127.0.0.1 of a namespace without links.

use crate::{fleet::Binaries, world::process::Process};
use anyhow::ensure;
use netguard_testkit::{network::Network, waiting::TIMEOUT};
use std::{
    env, fs,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};
use tempfile::TempDir;

pub(super) const HOST_NAME: &str = "nas01";
const WORKSPACE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const REAL: &str = "the real servers";

/// Servers that listen until this is dropped.
pub(super) struct Counterpart {
    pub(super) name: &'static str,
    pub(super) namespace: String,
    pub(super) ports: Vec<u16>,
    pub(super) process: Process,
    _place: (Network, TempDir),
}

impl Counterpart {
    /// Starts the servers of Debian.
    pub(super) fn real() -> anyhow::Result<Self> {
        Self::scripted(REAL, "real", &[21, 22, 23, 80, 443, 445, 3306])
    }

    pub(super) fn cowrie() -> anyhow::Result<Self> {
        Self::peer("Cowrie", &[22, 23])
    }

    pub(super) fn open_canary() -> anyhow::Result<Self> {
        Self::peer("OpenCanary", &[21, 22, 23, 80, 443, 3306])
    }

    /// Starts `netguard-decoy try` with options and listeners, such as `ssh:22`.
    pub(super) fn decoy(arguments: &[&str]) -> anyhow::Result<Self> {
        let binaries = Binaries::find(env::var_os("NETGUARD_LAB_BIN").as_deref().map(Path::new))?;
        let program =
            [&binaries.path("netguard-decoy")?, "try", "--data-dir", "decoy", "--host-name", HOST_NAME];
        let ports = arguments.iter().filter_map(|listener| listener.rsplit_once(':')?.1.parse().ok());
        Self::start("NetGuard", &[&program, arguments].concat(), ports.collect())
    }

    /// Returns a command that runs in the namespace.
    pub(super) fn command(&self, program: &str) -> Command {
        command_in(&self.namespace, &[program])
    }

    fn peer(name: &'static str, ports: &[u16]) -> anyhow::Result<Self> {
        let package = name.to_lowercase();
        let is_installed =
            fs::exists(format!("{WORKSPACE}/target/tools/console/{package}/requirements.txt"))?;
        ensure!(is_installed, "{name} is missing: run scripts/peers/decoys.sh");
        Self::scripted(name, &package, ports)
    }

    fn scripted(name: &'static str, servers: &str, ports: &[u16]) -> anyhow::Result<Self> {
        let script = format!("{WORKSPACE}/scripts/peers/counterparts.sh");
        Self::start(name, &[&script, servers, HOST_NAME], ports.to_vec())
    }

    fn start(name: &'static str, words: &[&str], ports: Vec<u16>) -> anyhow::Result<Self> {
        let (mut network, directory) = (Network::default(), TempDir::new()?);
        let namespace = network.add_host("counterpart");
        let mut command = command_in(&namespace, words);
        command.stdin(Stdio::null());
        let process = Process::spawn(command, directory.path(), name)?;
        let mut started = Self { name, namespace, ports, process, _place: (network, directory) };
        let deadline = Instant::now() + TIMEOUT;
        while !started.listens()? {
            started.process.check()?;
            ensure!(Instant::now() < deadline, "a port of {name} stays closed: {}", started.process.output());
            thread::park_timeout(Duration::from_millis(100));
        }
        Ok(started)
    }

    fn listens(&self) -> anyhow::Result<bool> {
        let listeners = String::from_utf8(self.command("ss").arg("-ltn").output()?.stdout)?;
        Ok(self.ports.iter().all(|port| listeners.contains(&format!(":{port} "))))
    }
}

impl Drop for Counterpart {
    fn drop(&mut self) {
        // Their parent is `unshare`, which ignores SIGTERM.
        if self.name == REAL {
            self.process.kill();
        }
    }
}

fn command_in(namespace: &str, words: &[&str]) -> Command {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace]).args(words);
    command
}
