//! CrowdSec as it runs on a host: an agent that follows an access log, and Debian's bouncer with the settings of
//! its package, which writes decisions into nftables.

use super::crowdsec::CrowdSec;
use crate::world::{namespace::Namespace, process::Process, tap};
use anyhow::{Context, bail};
use std::{
    fs::{self, File},
    io::Write as _,
    net::Ipv4Addr,
    path::Path,
    time::{Duration, Instant},
};

const START_DEADLINE: Duration = Duration::from_secs(60);
/// Time limit for one block. The bouncer requests decisions every ten seconds.
const DEADLINE: Duration = Duration::from_secs(60);
/// Interval at which the kernel's rules are read.
const INTERVAL: Duration = Duration::from_millis(10);

/// A running agent and bouncer.
#[derive(Debug)]
pub(crate) struct LiveCrowdSec<'a> {
    namespace: &'a Namespace,
    log: File,
    agent: Process,
    bouncer: Process,
}

impl<'a> LiveCrowdSec<'a> {
    /// Starts both. The agent follows the log of nginx at `path`.
    pub(crate) async fn start(
        crowdsec: &CrowdSec<'_>,
        namespace: &'a Namespace,
        path: &Path,
    ) -> anyhow::Result<Self> {
        let directory = crowdsec.directory();
        let log = File::options().create(true).append(true).open(path)?;
        let acquisition = format!("filenames: ['{}']\nlabels: {{ type: nginx }}\n", path.display());
        let mut agent = crowdsec.follow(&acquisition)?;
        let started = || fs::read_to_string(directory.join("agent.log")).unwrap_or_default();
        let is_reading = || started().contains("Starting processing data");
        agent.wait_until(START_DEADLINE, "CrowdSec follows its log", is_reading).await?;
        let config = directory.join("bouncer.yaml");
        fs::write(&config, bouncer_settings(&crowdsec.add_bouncer()?))?;
        let arguments = [Path::new("-c"), &config];
        let mut bouncer =
            Process::start(namespace, directory, "bouncer", "crowdsec-firewall-bouncer", &arguments)?;
        let has_rules = || blocked(namespace).is_some();
        bouncer.wait_until(START_DEADLINE, "the bouncer has its rules", has_rules).await?;
        Ok(Self { namespace, log, agent, bouncer })
    }

    /// Returns the agent and the bouncer.
    pub(crate) fn into_processes(self) -> Vec<Process> {
        vec![self.agent, self.bouncer]
    }

    /// Writes lines about a source. Returns the milliseconds until the kernel blocks it.
    pub(super) async fn block(&mut self, source: Ipv4Addr, lines: &str) -> anyhow::Result<f64> {
        let (written, source) = (tap::now(), source.to_string());
        self.log.write_all(lines.as_bytes())?;
        let deadline = Instant::now() + DEADLINE;
        let is_listed = |rules: String| {
            rules.split(|c: char| !c.is_ascii_digit() && c != '.').any(|address| address == source)
        };
        while !blocked(self.namespace).is_some_and(is_listed) {
            self.agent.check()?;
            self.bouncer.check()?;
            if Instant::now() >= deadline {
                bail!("CrowdSec has not blocked {source} after {DEADLINE:?}");
            }
            tokio::time::sleep(INTERVAL).await;
        }
        Ok(crate::figures::milliseconds(written, tap::now()))
    }
}

/// Returns the set of blocked addresses, or `None` if there is none yet.
fn blocked(namespace: &Namespace) -> Option<String> {
    namespace.run("nft", &["list", "set", "ip", "crowdsec", "crowdsec-blacklists"]).ok()
}

fn bouncer_settings(key: &str) -> String {
    format!(
        "mode: nftables
update_frequency: 10s
log_mode: stdout
log_level: info
api_url: http://127.0.0.1:8080/
api_key: {key}
deny_action: DROP
blacklists_ipv4: crowdsec-blacklists
nftables:
  ipv4: {{ enabled: true, set-only: false, table: crowdsec, chain: crowdsec-chain }}
  ipv6: {{ enabled: false }}
"
    )
}

/// Returns varying pauses between blocks, so that the lines are written at different times between two requests of
/// the bouncer.
pub(super) fn pause(number: u32) -> Duration {
    Duration::from_millis(u64::from(number * 3_700 % 10_000))
}

/// Returns the namespace in which CrowdSec runs alone.
pub(super) fn namespace(world: &crate::world::World) -> anyhow::Result<&Namespace> {
    world.attackers.last().context("the world has no namespace for CrowdSec")
}
