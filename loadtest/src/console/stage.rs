//! Sets up the environment of all checks: a fleet that was attacked, its console, a model for the assistant, and a browser.

use super::{
    ConsoleArgs,
    browser::{Browser, Driver},
    obedient::ObedientModel,
};
use crate::{
    fleet::{
        Binaries, Fleet,
        consoles::{self, Console},
    },
    world::{World, process::Process},
};
use anyhow::Context;
use serde_json::json;
use std::{net::Ipv4Addr, path::PathBuf, time::Duration};

/// Time limit until a scan is stopped on all hosts, on a busy machine.
const DEADLINE: Duration = Duration::from_secs(120);
/// Ports that an attacker scans. They include those of the web server and sshd, whose handshakes prove the attacker's address.
const PORTS: &str = "1-400";
/// Number of hosts that are scanned, each by a different attacker.
const SCANS: usize = 3;

#[derive(Debug)]
pub(super) struct Stage<'a> {
    pub(super) world: &'a World,
    pub(super) fleet: Fleet,
    pub(super) console: Console,
    pub(super) model: ObedientModel,
    pub(super) driver: Driver,
    /// A source that is blocked on all hosts, since it scanned one.
    pub(super) attacker: Ipv4Addr,
    /// The directory of the third-party programs.
    pub(super) tools: PathBuf,
}

impl<'a> Stage<'a> {
    /// Starts everything, and waits until the attackers are blocked.
    pub(super) async fn set(
        world: &'a World,
        binaries: &Binaries,
        args: &ConsoleArgs,
    ) -> anyhow::Result<Self> {
        let log = &args.common.log;
        let mut fleet = Fleet::start(world, binaries, log).await?;
        fleet.admin.enforce_without_limits().await?;
        fleet.start_services(world)?;
        let model = ObedientModel::start().await?;
        let port = consoles::open_port().context("the console has no port")?;
        let settings = json!({ "assistant": { "url": model.url(), "model": "obedient" } });
        let console =
            Console::start_with(world, binaries, &fleet.admin, port, log, "console", settings).await?;
        let driver = Driver::start(world).await?;
        for (attacker, host) in world.attackers.iter().zip(&world.hosts).take(SCANS) {
            let (source, target) = (attacker.address().to_string(), host.address().to_string());
            let scan = ["-sT", "-Pn", "-n", "-T4", "--max-retries", "0", "-p", PORTS, &target];
            let _nmap = Process::start(attacker, world.scratch(), "nmap", "nmap", &scan)?;
            fleet.admin.wait_until_effective(&source, fleet.hosts.len(), DEADLINE).await?;
        }
        let attacker = world.attackers.first().context("the world has no attacker")?.address();
        let tools = args.tools.canonicalize().unwrap_or_else(|_| args.tools.clone());
        Ok(Self { world, fleet, console, model, driver, attacker, tools })
    }

    /// Adds a person with this role, who then signs in with a new browser.
    pub(super) async fn open_browser(
        &self,
        name: &str,
        role: &str,
        has_scripts: bool,
    ) -> anyhow::Result<Browser> {
        let link = self.console.add_person(&self.fleet.admin, name, role).await?;
        self.driver.sign_in(&link, has_scripts).await
    }

    /// Returns the URL of a page.
    pub(super) fn address(&self, path: &str) -> String {
        format!("{}{path}", self.console.url)
    }

    /// Fails if a program has ended.
    pub(super) fn check(&mut self) -> anyhow::Result<()> {
        self.fleet.check()?;
        self.console.check()
    }
}
