//! A machine without systemd on which `netguard` sets a fleet up.

use anyhow::Context as _;
use netguard_testkit::waiting;
use netguard_world::{World, namespace::Namespace};
use serde_json::Value;
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

pub(crate) const NETGUARD: &str = env!("CARGO_BIN_EXE_netguard");
pub(crate) const ATTACKER: &str = "203.0.113.7";

/// A network namespace with a host name and a directory of its own.
pub(crate) struct Machine<'a> {
    pub(crate) network: &'a Namespace,
    name: &'a str,
    pub(crate) directory: PathBuf,
    /// Where the programs see the directory.
    place: PathBuf,
}

impl<'a> Machine<'a> {
    pub(crate) fn new(world: &World, network: &'a Namespace, name: &'a str) -> Self {
        let directory = world.scratch().join(network.name());
        Self { network, name, place: directory.clone(), directory }
    }

    /// Returns a machine with an id of its own, whose directory has the same path as that of every other such machine. So its disk can
    /// be copied.
    pub(crate) fn with_own_disk(
        world: &World,
        network: &'a Namespace,
        name: &'a str,
    ) -> anyhow::Result<Self> {
        let machine = Self { place: world.scratch().join("disk"), ..Self::new(world, network, name) };
        for directory in [&machine.directory, &machine.place, &machine.own_etc()] {
            fs::create_dir_all(directory)?;
        }
        fs::write(machine.id_file(), network.name())?;
        Ok(machine)
    }

    fn own_etc(&self) -> PathBuf {
        self.directory.with_extension("etc")
    }

    pub(crate) fn id_file(&self) -> PathBuf {
        self.own_etc().join("machine-id")
    }

    /// Runs a line of the shell, in which `netguard` is a command.
    pub(crate) fn shell(&self, line: &str) -> anyhow::Result<String> {
        let programs = Path::new(NETGUARD).parent().context("no directory")?;
        let mut script = format!("set -e; hostname {}; PATH={programs:?}:$PATH", self.name);
        if self.place == self.directory {
            return self.network.run("unshare", &["--uts", "sh", "-c", &format!("{script}; {line}")]);
        }
        let (directory, place, etc) = (&self.directory, &self.place, self.own_etc());
        script += &format!("; mount --bind {directory:?} {place:?}");
        // A container may have no such file to mount over.
        script += &if Path::new("/etc/machine-id").exists() {
            format!("; mount --bind {:?} /etc/machine-id", self.id_file())
        } else {
            format!("; mount -t overlay -o lowerdir={etc:?}:/etc overlay /etc")
        };
        self.network.run("unshare", &["--uts", "--mount", "sh", "-c", &format!("{script}; {line}")])
    }

    /// Runs a line in which `netguard` finds its directory by itself.
    pub(crate) fn shell_in_place(&self, line: &str) -> anyhow::Result<String> {
        self.shell(&format!("export NETGUARD_DATA_DIR={:?}; {line}", self.place))
    }

    pub(crate) fn run(&self, arguments: &str) -> anyhow::Result<String> {
        self.shell_in_place(&format!("exec netguard {arguments}"))
    }

    pub(crate) fn set_up(&self, arguments: &str) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&self.run(&format!("{arguments} --wait 10m -o json"))?)?)
    }

    #[track_caller]
    pub(crate) fn refuses(&self, arguments: &str, reason: &str) {
        let result = format!("{:?}", self.set_up(arguments));
        assert!(result.starts_with("Err") && result.contains(reason), "{result}");
    }

    /// Waits until the attacker is in the firewall.
    pub(crate) async fn blocks(&self) -> anyhow::Result<()> {
        self.wait_until("a block", || self.has_rule()).await
    }

    pub(crate) fn has_rule(&self) -> bool {
        self.network.run("nft", &["list", "ruleset"]).is_ok_and(|rules| rules.contains(ATTACKER))
    }

    /// Returns all that a command prints, also if it fails.
    pub(crate) fn output(&self, arguments: &str) -> String {
        self.run(&format!("{arguments} 2>&1 | cat")).unwrap_or_default()
    }

    /// Waits until a command prints a text.
    pub(crate) async fn shows(&self, arguments: &str, text: &str) -> anyhow::Result<()> {
        self.wait_until(text, || self.output(arguments).contains(text))
            .await
            .with_context(|| self.output(arguments))
    }

    pub(crate) async fn wait_until(&self, what: &str, holds: impl Fn() -> bool) -> anyhow::Result<()> {
        waiting::poll(Duration::from_secs(600), async || holds().then_some(()))
            .await
            .with_context(|| format!("{what}: {}", self.output("status")))
    }
}
