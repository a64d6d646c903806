//! After a reboot, a host enforces its stored blocks before its coordinator is ready.

use crate::{outcomes::repeat_until, unprotected::Host};
use anyhow::ensure;
use netguard_testkit::requirements::has_root;
use netguard_world::in_world;
use std::{fs, net::TcpListener, time::Duration};

const BLOCKED: &str = "203.0.113.7";
const OTHER: &str = "203.0.113.16";
const STOP_TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test]
async fn stored_blocks_hold_although_the_coordinator_cannot_start() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let mut host = Host::start(world, "{}").await?;
        let namespace = host.namespace;
        let is_blocked =
            || namespace.run("nft", &["list ruleset"]).is_ok_and(|rules| rules.contains(BLOCKED));
        host.admin(&["block", OTHER])?;
        host.admin(&["block", BLOCKED])?;
        repeat_until(&host, is_blocked).await?;
        let start = |options: &[&str]| {
            let mut start = namespace.command(env!("CARGO_BIN_EXE_netguard"));
            start
                .args(["run", "--enforce"])
                .args(options)
                .arg("--config")
                .arg(world.scratch().join("standalone.yaml"));
            start.arg("--data-dir").arg(world.scratch().join("data")).output()
        };
        let second = start(&["--listen-agents", "127.0.0.1:17443", "--backend", "iptables"])?;
        let sets = namespace.run("ipset", &["list"])?;
        ensure!(!second.status.success() && !sets.contains(BLOCKED), "a second start has left rules: {sets}");

        host.netguard.terminate(STOP_TIMEOUT).await?;
        namespace.run("nft", &["flush ruleset"])?;

        let _port_of_peers = namespace.within(|| TcpListener::bind("127.0.0.1:7444"))??;
        let output = start(&[])?;
        ensure!(
            !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("7444"),
            "{output:?}"
        );
        ensure!(is_blocked(), "the block is not restored");

        fs::write(world.scratch().join("standalone.yaml"), "never_block: [203.0.113.0/28]")?;
        namespace.run("nft", &["flush ruleset"])?;
        ensure!(!start(&[])?.status.success());
        let rules = namespace.run("nft", &["list ruleset"])?;
        ensure!(rules.contains(OTHER) && !rules.contains(BLOCKED), "never_block is ignored: {rules}");
        Ok(())
    })
    .await
}
