//! A machine without systemd on which `netguard` sets a fleet up.

use anyhow::Context as _;
use netguard_testkit::waiting;
use netguard_world::{World, namespace::Namespace};
use serde_json::Value;
use std::{path::PathBuf, time::Duration};

pub(crate) const NETGUARD: &str = env!("CARGO_BIN_EXE_netguard");
pub(crate) const ATTACKER: &str = "203.0.113.7";

/// A network namespace with a host name and a directory of its own.
pub(crate) struct Machine<'a> {
    pub(crate) network: &'a Namespace,
    name: &'a str,
    pub(crate) directory: PathBuf,
}

impl<'a> Machine<'a> {
    pub(crate) fn new(world: &World, network: &'a Namespace, name: &'a str) -> Self {
        Self { network, name, directory: world.scratch().join(network.name()) }
    }

    pub(crate) fn run(&self, arguments: &str) -> anyhow::Result<String> {
        let (name, directory) = (self.name, self.directory.display());
        let script =
            format!("hostname {name} && NETGUARD_DATA_DIR='{directory}' exec '{NETGUARD}' {arguments}");
        self.network.run("unshare", &["--uts", "sh", "-c", &script])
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
